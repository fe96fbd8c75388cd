//! Two checkouts of one project that share a directory of cargo never get each other's code.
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

fn each_builds_its_own_code(variable: &str, words: &[&str]) {
    let (shared, checkouts) = (tempfile::tempdir().unwrap(), ["one", "other"].map(|text| (checkout(text), text)));
    for (checkout, text) in checkouts.iter().chain(&checkouts) {
        let own = checkout.path().join("target");
        let variables = [("CARGO_TARGET_DIR", own.as_path()), (variable, shared.path())];
        let variables = variables.map(|(name, path)| (name, path.to_str().unwrap()));
        let built = binary::run_with(checkout.path(), words, &variables).expect_code(0);
        let program = Path::new(built.stdout.trim().strip_prefix("writer\t").unwrap());
        assert_eq!(String::from_utf8(Command::new(program).output().unwrap().stdout).unwrap(), *text);
    }
}

#[test]
fn a_release_build_takes_nothing_from_a_shared_target_directory() {
    each_builds_its_own_code("CARGO_TARGET_DIR", &["build", "--release"]);
}

#[test]
fn a_build_takes_nothing_from_a_shared_build_directory() {
    each_builds_its_own_code("CARGO_BUILD_BUILD_DIR", &["build"]);
}
