//! The examples of 0.4.0 compile against this runtime, before and after `topology generate`.
//!
//! They are checked as one Cargo workspace, which needs changes to paths and to one package name, but to no Rust source.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::project::{RuntimeFeatures, edit, share_dependencies};
use topology_tests::{binary, released};

/// Uses the profile of the examples, so that build scripts such as librdkafka's do not run again.
const WORKSPACE: &str = r#"[workspace]
resolver = "3"
members = ["*/generated/*", "*/services/*", "services/*"]

[profile.dev]
debug = "line-tables-only"

[profile.dev.package."*"]
debug = false
"#;

#[test]
fn released_examples_compile_without_warnings_before_and_after_regeneration() {
    let root = binary::repository().join("target/it-released");
    let examples = extract(&root);
    check(&root, &examples, "the released generated code");
    for example in &examples {
        binary::run(example, &["generate"]).expect_code(0);
    }
    check(&root, &examples, "regenerated code");
}

/// Extracts the examples into a fresh workspace that uses this repository's runtime, and returns their directories.
fn extract(root: &Path) -> Vec<PathBuf> {
    if root.exists() {
        fs::remove_dir_all(root).expect("the directory is writable");
    }
    released::unpack(&released::fixture("0.4.0/examples.tar.gz"), root);
    let examples = entries(root);
    share_dependencies(root, RuntimeFeatures::Shared);
    // The shop also has a package called `board`.
    edit(&root.join("bank/services/board/Cargo.toml"), "name = \"board\"", "name = \"balances\"");
    // The examples are one directory deeper here than in the repository.
    for example in &examples {
        edit(&example.join("topology.yaml"), "path: ../..", "path: ../../..");
        for package in entries(&example.join("generated")) {
            let file = package.join("Cargo.toml");
            if file.exists() {
                edit(&file, "\"../../../../", "\"../../../../../");
            }
        }
    }
    fs::write(root.join("Cargo.toml"), WORKSPACE).expect("the directory is writable");
    examples
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the directory can be listed");
    entries.map(|entry| entry.expect("the directory can be listed").path()).collect()
}

/// Asserts that `cargo check` succeeds without a warning.
fn check(root: &Path, examples: &[PathBuf], case: &str) {
    let rename = |from: &str, to: &str| {
        for example in examples {
            fs::rename(example.join(from), example.join(to)).expect("each example has a workspace manifest");
        }
    };
    rename("Cargo.toml", "workspace.toml");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--workspace", "--all-targets", "--quiet", "--color", "never"]).env("CARGO_INCREMENTAL", "0");
    let output = cargo.current_dir(root).env("CARGO_TARGET_DIR", binary::target()).output().expect("cargo starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let has_warnings = stderr.lines().any(|line| line.starts_with("warning"));
    assert!(output.status.success() && !has_warnings, "{case}:\n{stderr}");
    rename("workspace.toml", "Cargo.toml");
}
