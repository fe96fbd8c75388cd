//! An imported project in Git, and the jobs of its workflow.

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};

use crate::folder::{commit_all, folder, git, write};
use crate::workflows::{Job, bash, run};

/// The most lines that a review may have. A schema of eight topics has the longest.
const REVIEW_LINES: usize = 45;

pub(super) struct Repository {
    home: TempDir,
    /// Whether the reviews are compared with their snapshots, which depend on the size of the estate.
    has_snapshots: bool,
    pub(super) merged: usize,
}

impl Repository {
    pub(super) fn import(servers: &str, registry: &str, has_snapshots: bool) -> Self {
        let repository = Self { home: folder(&[]), has_snapshots, merged: 0 };
        let import = ["import", "estate", "--bootstrap-servers", servers, "--registry-url", registry];
        binary::run(repository.home.path(), &import).expect_code(0);
        commit_all(&repository.root());
        repository
    }

    pub(super) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.root().join(path)).expect("the project has the file")
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        write(&self.root(), path, text);
    }

    #[track_caller]
    pub(super) fn edit(&self, old: &str, new: &str) {
        let manifest = self.read("topology.yaml");
        assert!(manifest.contains(old), "{old} is not in {manifest}");
        self.write("topology.yaml", &manifest.replacen(old, new, 1));
    }

    pub(super) fn run(&self, arguments: &[&str]) -> Outcome {
        binary::run(&self.root(), arguments)
    }

    /// Reviews the edits as a pull request, commits them, and returns the output of the job `apply`.
    #[track_caller]
    pub(super) fn merge(&mut self, title: &str, code: i32) -> String {
        git(&self.root(), &["update-ref", "refs/remotes/origin/main", "HEAD"]);
        git(&self.root(), &["commit", "--quiet", "--all", "--message", title]);
        self.merged += 1;
        self.run(&["lint", "--format", "github", "--against", "origin/main"]).expect_code(0);
        self.job("plan").expect_code(code);
        let review = self.read("plan.md");
        let varies = |line: &&str| line.starts_with("Target: ") || line.contains(" a month");
        let review: Vec<&str> = review.lines().filter(|line| !varies(line)).collect();
        assert!(review.len() <= REVIEW_LINES, "{}", review.join("\n"));
        if self.has_snapshots {
            insta::assert_snapshot!(format!("{:02}_{}", self.merged, title.replace(' ', "_")), review.join("\n"));
        }
        self.apply(code)
    }

    #[track_caller]
    pub(super) fn apply(&self, code: i32) -> String {
        self.job("apply").expect_code(code).transcript()
    }

    /// Runs the step that has the name of its job.
    fn job(&self, name: &str) -> Outcome {
        let job = Job::read(&self.root().join(".github/workflows/ci.yml"), name);
        let mut command = bash(&format!("topology() {{ \"$PROGRAM\" \"$@\"; }}\n{}", job.script(name)));
        command.current_dir(self.root()).env("PROGRAM", binary::path()).env("RUNNER_TEMP", self.home.path());
        command.env("GITHUB_STEP_SUMMARY", self.home.path().join("summary")).env("GITHUB_BASE_REF", "main");
        run(command.env("TOPOLOGY_ENV", "live"))
    }

    fn root(&self) -> PathBuf {
        self.home.path().join("estate")
    }
}
