//! What `plan` and `apply` make of a cluster and a registry.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome, repository};

use crate::fixtures::Standalone;

/// A folder with a manifest, and a cluster with a registry that it describes.
struct Project {
    folder: TempDir,
    registry: Standalone,
}

impl Project {
    /// The files of a folder beside these tests.
    fn of(fixture: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let files = fs::read_dir(repository().join("tests/registry").join(fixture)).expect("the fixture is there");
        for file in files.map(|file| file.expect("it can be listed")) {
            fs::copy(file.path(), folder.path().join(file.file_name())).expect("a temporary folder is writable");
        }
        Self { folder, registry: Standalone::start(&[]) }
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.folder.path().join(name)
    }

    fn run(&self, words: &[&str]) -> Outcome {
        let places = [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", self.registry.servers()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url()),
        ];
        binary::run_with(self.folder.path(), words, &places)
    }
}

/// The plan of `topology plan --output`, made for this cluster and registry.
fn make_for(project: &Project, path: &Path) {
    let read = |path: &Path| -> Value {
        serde_json::from_str(&fs::read_to_string(path).expect("the plan is there")).expect("it is JSON")
    };
    project.run(&["plan", "--output", "here.json"]).expect_code(0);
    let (mut plan, here) = (read(path), read(&project.path("here.json")));
    for place in ["cluster_id", "registry"] {
        plan[place] = here[place].clone();
    }
    fs::write(path, plan.to_string()).expect("the folder is writable");
}

#[test]
fn a_plan_that_the_first_release_saved_applies() {
    let project = Project::of("released_plan");
    project.run(&["--manifest", "before.yaml", "apply", "--yes"]).expect_code(0);
    make_for(&project, &project.path("plan.json"));
    let applied = project.run(&["apply", "plan.json"]).expect_code(0);
    assert!(applied.stderr.contains("8 of 8 steps done"), "{}", applied.transcript());
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}
