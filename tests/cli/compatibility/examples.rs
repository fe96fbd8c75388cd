//! The examples of the last release compile against this runtime, before and after `topology generate`.
//!
//! The fixture is `git archive COMMIT:examples -- . ':!*/Cargo.lock' | gzip -9n > examples.tar.gz`. All examples are
//! checked as one Cargo workspace, so that the runtime and its dependencies are checked only once. That needs changes
//! to paths and to one package name, but to no Rust source.

use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::binary;
use topology_tests::project::{RuntimeFeatures, edit, share_dependencies};

use super::{archive, released};

const EXAMPLES: [&str; 4] = ["bank", "parcels", "shop", "warehouse"];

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
    extract(&root);
    check(&root, "with the released generated code");
    for example in EXAMPLES {
        binary::run(&root.join(example), &["generate"]).expect_code(0);
    }
    check(&root, "with regenerated code");
}

/// Extracts the examples into a fresh workspace that uses this repository's runtime.
fn extract(root: &Path) {
    if root.exists() {
        fs::remove_dir_all(root).expect("an old copy can be removed");
    }
    let mut examples = archive(&released("examples.tar.gz").pop().expect("there is a release"));
    // With the archived timestamps, Cargo would reuse the results of the previous run.
    examples.set_preserve_mtime(false);
    examples.unpack(root).expect("the directory is writable");
    fs::write(root.join("Cargo.toml"), WORKSPACE).expect("the directory is writable");
    share_dependencies(root, RuntimeFeatures::Own);
    // The shop also has a package called `board`.
    edit(&root.join("bank/services/board/Cargo.toml"), "name = \"board\"", "name = \"balances\"");
    // The examples are one directory deeper here than in the repository.
    for example in EXAMPLES.map(|example| root.join(example)) {
        edit(&example.join("topology.yaml"), "path: ../..", "path: ../../..");
        for package in fs::read_dir(example.join("generated")).expect("the directory can be listed") {
            let file = package.expect("the directory can be listed").path().join("Cargo.toml");
            if file.exists() {
                edit(&file, "\"../../../../", "\"../../../../../");
            }
        }
    }
}

/// Asserts that `cargo check` succeeds without a warning.
fn check(root: &Path, case: &str) {
    for example in EXAMPLES {
        fs::remove_file(root.join(example).join("Cargo.toml")).expect("each example has a workspace manifest");
    }
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--workspace", "--all-targets", "--quiet", "--color", "never"]).env("CARGO_INCREMENTAL", "0");
    let output = cargo.current_dir(root).env("CARGO_TARGET_DIR", binary::target()).output().expect("cargo starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let has_warnings = stderr.lines().any(|line| line.starts_with("warning"));
    assert!(output.status.success() && !has_warnings, "{case}:\n{stderr}");
}
