//! New projects of one user, each with a target directory of its own.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use topology_tests::binary::{self, Outcome};
use topology_tests::project::edit;

use crate::scenario::Scenario;

/// A directory outside the repository, whose Cargo configuration would apply.
struct Home(tempfile::TempDir);

impl Home {
    fn cache(&self) -> PathBuf {
        self.0.path().join("cache")
    }

    /// Creates the project `shop` in a directory. The source of `billing` contains that directory's name.
    fn project(&self, directory: &str) -> PathBuf {
        let parent = self.0.path().join(directory);
        fs::create_dir(&parent).expect("the directory is writable");
        binary::run(&parent, &["new", "shop"]).expect_code(0);
        binary::run(&parent.join("shop"), &["generate"]).expect_code(0);
        let main = parent.join("shop/services/billing/src/main.rs");
        edit(&main, "fn main() -> ExitCode {", &format!("fn main() -> ExitCode {{ println!(\"in {directory}\");"));
        parent.join("shop")
    }

    fn build(&self, project: &Path, variables: &[(&str, &str)]) -> Outcome {
        let (cache, target) = (self.cache(), project.join("target"));
        let own = [("XDG_CACHE_HOME", &*cache.to_string_lossy()), ("CARGO_TARGET_DIR", &*target.to_string_lossy())];
        binary::run_with(project, &["build"], &[&own, variables].concat())
    }

    fn archive(&self) -> PathBuf {
        let entries = fs::read_dir(self.cache().join("topology/dependencies/debug")).expect("the cache exists");
        let files: Vec<PathBuf> = entries.map(|entry| entry.expect("the cache can be listed").path()).collect();
        assert_eq!(files.len(), 1, "{files:?}");
        files[0].clone()
    }
}

/// The crates from a registry that the last build compiled.
fn compiled_dependencies(project: &Path) -> Vec<String> {
    let log = fs::read_to_string(project.join(".topology/build.log")).expect("the build has a log");
    assert!(log.contains("Compiling billing"), "{log}");
    log.lines().filter(|line| line.contains("Compiling ") && !line.contains('(')).map(str::to_owned).collect()
}

fn assert_runs_its_own_binary(built: &Outcome, directory: &str) {
    let path = built.stdout.lines().find_map(|line| line.strip_prefix("billing\t")).expect("billing is built");
    let output = Command::new(path).arg("--help").output().expect("billing starts");
    binary::assert_contains(&String::from_utf8_lossy(&output.stdout), &[&format!("in {directory}\n")]);
}

pub(crate) fn later_projects_compile_no_third_party_crate(_: &mut Scenario) {
    let home = Home(tempfile::tempdir().expect("a temporary directory can be created"));
    let first = home.project("first");
    home.build(&first, &[]).expect_code(0);
    assert!(compiled_dependencies(&first).len() > 50);
    let lock = fs::read_to_string(first.join("Cargo.lock")).expect("the project has a lock file");
    assert!(lock.contains("name = \"rdkafka\"") && !lock.contains("name = \"topology-cli\""), "{lock}");
    fs::remove_dir_all(first).expect("the directory is writable");

    thread::scope(|scope| {
        for directory in ["second", "third"] {
            let (home, project) = (&home, home.project(directory));
            scope.spawn(move || {
                assert_runs_its_own_binary(&home.build(&project, &[]).expect_code(0), directory);
                assert_eq!(compiled_dependencies(&project), [""; 0]);
            });
        }
    });

    // Plain Cargo continues from there, and needs no cache.
    let (archive, second) = (home.archive(), home.0.path().join("second/shop"));
    let content = fs::read(&archive).expect("the archive can be read");
    fs::remove_file(&archive).expect("the cache is writable");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--locked", "--workspace"]).current_dir(&second).env_remove("CARGO_TARGET_DIR");
    let output = cargo.output().expect("cargo starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && !stderr.contains("Compiling tokio"), "{stderr}");

    // A damaged archive is reported, not used, and replaced.
    fs::write(&archive, &content[..=content.len() / 2]).expect("the cache is writable");
    let fourth = home.project("fourth");
    let built = home.build(&fourth, &[]).expect_code(0);
    binary::assert_contains(&built.stderr, &["compiled dependencies", "cannot be reused"]);
    assert_runs_its_own_binary(&built, "fourth");
    assert!(fs::metadata(home.archive()).is_ok_and(|archive| archive.len() > content.len() as u64 * 3 / 4));
}

pub(crate) fn a_cache_that_cannot_be_written_fails_no_build(_: &mut Scenario) {
    let home = Home(tempfile::tempdir().expect("a temporary directory can be created"));
    // Root could write to a read-only directory.
    fs::write(home.cache(), "").expect("the directory is writable");
    let project = home.project("only");

    // A build that ends before Cargo has chosen the versions leaves no lock file.
    let manifest = project.join("services/billing/Cargo.toml");
    edit(&manifest, "[dependencies]", "[dependencies]\ntokio-util = \"999\"");
    home.build(&project, &[]).expect_code(1);
    assert!(!project.join("Cargo.lock").exists());
    edit(&manifest, "\ntokio-util = \"999\"", "");

    let built = home.build(&project, &[]).expect_code(0);
    binary::assert_contains(&built.stderr, &["compiled dependencies", "cannot be saved"]);
    assert_runs_its_own_binary(&built, "only");
}
