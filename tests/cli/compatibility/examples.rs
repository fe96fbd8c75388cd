//! The examples of every release compile against this runtime, before and after `topology generate`.
//!
//! The fixture has the examples with committed generated code:
//!
//! ```text
//! git archive COMMIT:examples -- EXAMPLE... ':!*/Cargo.lock' | gzip -9n > examples.tar.gz
//! ```
//!
//! The examples of a release are checked as one Cargo workspace, which needs changes to paths and to one package name,
//! but to no Rust source. All releases use the same directory, lock file and runtime features, so the runtime and its
//! dependencies are checked only once.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary;
use topology_tests::project::{RuntimeFeatures, edit, share_dependencies};

use super::{archive, released};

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
    // Releases have the same package names, so Cargo tells them apart only by modification time. Each release must be
    // extracted after the previous one was checked.
    for file in released("examples.tar.gz") {
        let examples = extract(&file, &root);
        check(&root, &examples, &format!("{}, with the released generated code", file.display()));
        for example in &examples {
            binary::run(example, &["generate"]).expect_code(0);
        }
        check(&root, &examples, &format!("{}, with regenerated code", file.display()));
    }
}

/// Extracts an archive into a fresh workspace that uses this repository's runtime. Returns the directories of the
/// examples.
fn extract(file: &Path, root: &Path) -> Vec<PathBuf> {
    if root.exists() {
        fs::remove_dir_all(root).expect("an old copy can be removed");
    }
    let mut archive = archive(file);
    // With the archived timestamps, Cargo would reuse the results of the previous release or run.
    archive.set_preserve_mtime(false);
    archive.unpack(root).expect("the directory is writable");
    let examples = entries(root);
    fs::write(root.join("Cargo.toml"), WORKSPACE).expect("the directory is writable");
    share_dependencies(root, RuntimeFeatures::Own);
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
    examples
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the directory can be listed");
    entries.map(|entry| entry.expect("the directory can be listed").path()).collect()
}

/// Asserts that `cargo check` succeeds without a warning.
fn check(root: &Path, examples: &[PathBuf], case: &str) {
    for example in examples {
        fs::remove_file(example.join("Cargo.toml")).expect("each example has a workspace manifest");
    }
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--workspace", "--all-targets", "--quiet", "--color", "never"]).env("CARGO_INCREMENTAL", "0");
    let output = cargo.current_dir(root).env("CARGO_TARGET_DIR", binary::target()).output().expect("cargo starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let has_warnings = stderr.lines().any(|line| line.starts_with("warning"));
    assert!(output.status.success() && !has_warnings, "{case}:\n{stderr}");
}
