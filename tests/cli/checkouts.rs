//! Checks that two checkouts of one project never get each other's code, even if they share a Cargo directory.
#![cfg(test)]

use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::{binary, project};

/// A project with one service, whose program only prints `text` and so compiles no dependency.
fn checkout(text: &str) -> tempfile::TempDir {
    let repository = binary::repository();
    let checkout = project::manifest(&format!(
        "topology: twins\nversion: 1\nruntime: {{ path: '{}' }}\ntopics:\n  notes: {{ key: string, value: string }}\n\
         producers:\n  writer: {{ topics: [notes] }}\n",
        repository.display()
    ));
    project::lock(checkout.path());
    binary::run(checkout.path(), &["generate"]).expect_code(0);
    let service = checkout.path().join("services/writer");
    fs::write(service.join("Cargo.toml"), "[package]\nname = 'writer'\nedition = '2024'\n").unwrap();
    fs::write(service.join("src/main.rs"), format!("fn main() {{ print!({text:?}) }}")).unwrap();
    checkout
}

fn assert_each_checkout_builds_its_own_code(variable: &str, args: &[&str]) {
    let (shared, checkouts) = (tempfile::tempdir().unwrap(), ["one", "other"].map(|text| (checkout(text), text)));
    for (checkout, text) in checkouts.iter().chain(&checkouts) {
        let own = checkout.path().join("target");
        let variables = [("CARGO_TARGET_DIR", own.as_path()), (variable, shared.path())];
        let variables = variables.map(|(name, path)| (name, path.to_str().unwrap()));
        let built = binary::run_with(checkout.path(), args, &variables).expect_code(0);
        let program = Path::new(built.stdout.trim().strip_prefix("writer\t").unwrap());
        assert_eq!(String::from_utf8(Command::new(program).output().unwrap().stdout).unwrap(), *text);
    }
}

#[test]
fn release_builds_do_not_reuse_a_shared_target_directory() {
    assert_each_checkout_builds_its_own_code("CARGO_TARGET_DIR", &["build", "--release"]);
}

#[test]
fn builds_do_not_reuse_a_shared_build_directory() {
    assert_each_checkout_builds_its_own_code("CARGO_BUILD_BUILD_DIR", &["build"]);
}
