//! Checks that `generate` continues from the directory `generated` of each release, and from its `topology.lock`.

use std::fs;
use std::path::Path;

use serde_json::Value;
use topology_tests::{binary, project, released};

#[test]
fn generate_replaces_released_code_and_keeps_the_names_of_its_types() {
    released::sample("examples.tar.gz", record, |folder| {
        for example in fs::read_dir(folder).expect("the directory can be listed").flatten() {
            let example = example.path();
            let runtime = format!("path: {}", binary::repository().display());
            project::edit(&example.join("topology.yaml"), "path: ../..", &runtime);
            let before = names(&example);
            binary::run(&example, &["generate"]).expect_code(0);
            binary::run(&example, &["generate", "--check"]).expect_code(0);
            let after = names(&example);
            for (name, owner) in before.as_object().into_iter().flatten() {
                assert_eq!(&after[name], owner, "{name} in {}", example.display());
            }
        }
    });
}

fn names(project: &Path) -> Value {
    let lock = fs::read_to_string(project.join("generated/topology.lock")).expect("the example has generated code");
    lock.parse::<Value>().expect("valid JSON")["names"].take()
}

/// Copies the examples whose generated code is committed.
fn record(folder: &Path) {
    for example in fs::read_dir(released::source().join("examples")).expect("the release has examples").flatten() {
        if example.path().join("generated/topology.lock").exists() {
            let copy = folder.join(example.file_name());
            project::copy(&example.path(), &copy);
            fs::remove_file(copy.join("Cargo.lock")).expect("the directory is writable");
        }
    }
}
