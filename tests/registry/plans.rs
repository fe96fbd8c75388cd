//! Checks that a plan saved by an earlier release still applies to a cluster and a registry.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{Outcome, repository};
use topology_tests::project;

use crate::fixtures::Standalone;

/// A directory with a manifest, and the cluster and registry that it is applied to.
struct Project {
    folder: TempDir,
    registry: Standalone,
}

impl Project {
    /// Copies the fixture directory `tests/registry/FIXTURE`, and starts a registry.
    fn from_fixture(fixture: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        project::copy(&repository().join("tests/registry").join(fixture), folder.path());
        Self { folder, registry: Standalone::start(&[]) }
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.folder.path().join(name)
    }

    fn run(&self, args: &[&str]) -> Outcome {
        self.registry.run(self.folder.path(), args)
    }
}

/// Rewrites a saved plan so that it targets the cluster and the registry of this project.
fn retarget(project: &Project, path: &Path) {
    let read = |path: &Path| -> Value {
        serde_json::from_str(&fs::read_to_string(path).expect("the plan exists")).expect("valid JSON")
    };
    project.run(&["plan", "--output", "here.json"]).expect_code(0);
    let (mut plan, current) = (read(path), read(&project.path("here.json")));
    for field in ["cluster_id", "registry"] {
        plan[field] = current[field].clone();
    }
    fs::write(path, plan.to_string()).expect("the directory is writable");
}

#[test]
fn a_plan_that_the_first_release_saved_applies() {
    let project = Project::from_fixture("released_plan");
    project.run(&["--manifest", "before.yaml", "apply", "--yes"]).expect_code(0);
    retarget(&project, &project.path("plan.json"));
    let applied = project.run(&["apply", "plan.json"]).expect_code(0);
    assert!(applied.stderr.contains("8 of 8 steps done"), "{}", applied.transcript());
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}
