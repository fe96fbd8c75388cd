//! `topology new --language`: each project runs, and passes the tests that its workflow runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;
use topology_tests::up::Up;

use crate::folder::{folder, write};
use crate::workflows::{Job, bash, run};

pub(crate) fn create(name: &str, language: &str) -> (TempDir, PathBuf) {
    let home = folder(&[]);
    binary::run(home.path(), &["new", name, "--language", language]).expect_code(0);
    let root = home.path().join(name);
    (home, root)
}

/// Runs a step of the job `check`, and returns its output.
fn step(root: &Path, name: &str) -> String {
    let job = Job::read(&root.join(".github/workflows/ci.yml"), "check");
    let programs = folder(&[]);
    std::os::unix::fs::symlink(binary::path(), programs.path().join("topology")).expect("the directory is writable");
    let path = format!("{}:{}", programs.path().display(), std::env::var("PATH").expect("there is a PATH"));
    let mut command = bash(job.script(name));
    run(command.current_dir(root).env("PATH", path).env("MAVEN_OPTS", project::JVM_OPTIONS)).expect_code(0).stdout
}

#[test]
fn a_project_in_another_language_has_no_findings_and_no_rust() {
    for (language, file) in [("python", "pyproject.toml"), ("java", "pom.xml"), ("none", "tests/smoke.sh")] {
        let (_home, root) = create("order-system", language);
        assert_eq!(binary::run(&root, &["lint"]).expect_code(0).stderr.trim(), "no findings");
        binary::run(&root, &["generate"]).expect_code(0);
        step(&root, "check that the generated code is up to date");
        step(&root, "run the tests of the manifest");
        assert!(root.join(file).exists() && !root.join("Cargo.toml").exists(), "{language}");
    }
}

#[test]
fn a_project_without_a_language_passes_its_test() {
    let (_home, root) = create("shop", "none");
    let mut up = Up::start(&root, &[]);
    up.wait_for("in another terminal shows more", 0, 120);
    assert_contains(&step(&root, "test the system"), &["PAID"]);
    up.stop();
}

#[test]
fn pyproject_is_written_only_with_the_first_python_service() {
    let (_home, root) = create("shop", "none");
    let manifest = root.join("topology.yaml");
    project::edit(&manifest, "external: true, topics: [payments]", "language: python, topics: [payments]");
    binary::run(&root, &["generate"]).expect_code(0);
    fs::remove_file(root.join("pyproject.toml")).expect("`generate` has written the file");
    binary::run(&root, &["generate"]).expect_code(0);
    assert!(!root.join("pyproject.toml").exists());
}

#[test]
fn the_services_follow_a_renamed_python_package() {
    let (_home, root) = create("shop", "python");
    binary::run(&root, &["generate"]).expect_code(0);
    write(&root, "generated/python/src/shop/__pycache__/topics.pyc", "");
    write(&root, "services/billing/rules.py", "import shop.topics\nfrom shopping import cart\n");
    let package = "version: 2\npackage: { python: { name: acme-events, module: acme } }\n";
    project::edit(&root.join("topology.yaml"), "version: 2\n", package);
    assert_contains(&binary::run(&root, &["generate"]).expect_code(1).stderr, &["rules.py", "use `acme` there"]);
    project::edit(&root.join("services/billing/rules.py"), "shop.topics", "acme.topics");
    binary::run(&root, &["generate"]).expect_code(0);

    let read = |path: &str| fs::read_to_string(root.join(path)).expect("the file exists");
    assert_contains(&read("pyproject.toml"), &["[\"acme-events\"]", "\"acme-events\" = { path"]);
    assert_contains(&read("services/revenue/test_revenue.py"), &["from acme import", "from acme.events import"]);
    assert_contains(&read("services/billing/rules.py"), &["from shopping import"]);
    assert!(!root.join("generated/python/src/shop").exists());
}

#[cfg(test)]
mod running {
    use super::*;

    #[test]
    fn a_java_project_shows_events_and_passes_its_workflow() {
        let (_home, root) = create("order-system", "java");
        let mut up = Up::start_with(&root, &[], &[("MAVEN_OPTS", project::JVM_OPTIONS)]);
        up.wait_for("orderId=order-1", 0, 900);
        up.stop();
        assert_contains(&step(&root, "test the Java services"), &["Tests run: 1, Failures: 0"]);
        let from_root = run(Command::new("mvn").args(["--batch-mode", "validate"]).current_dir(root));
        assert_contains(&from_root.expect_code(0).stdout, &["revenue"]);
    }

    #[test]
    fn a_python_project_shows_events_and_passes_its_workflow() {
        let (_home, root) = create("order-system", "python");
        let mut up = Up::start(&root, &[]);
        up.wait_for("order_id='order-1'", 0, 600);
        up.stop();
        assert_contains(&step(&root, "test the Python services"), &["2 passed", "no issues found in 5 source files"]);
    }

    #[test]
    fn pytest_passes_in_the_root_of_a_python_project() {
        // The generated package has the name that the module of `revenue` would have.
        let (_home, root) = create("revenue-service", "python");
        binary::run(&root, &["generate"]).expect_code(0);
        let tested = run(Command::new(crate::toolchains::python()).args(["-m", "pytest"]).current_dir(root));
        assert_contains(&tested.expect_code(0).stdout, &["2 passed"]);
    }
}
