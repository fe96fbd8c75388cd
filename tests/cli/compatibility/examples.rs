//! The examples of every release compile against this runtime, before and after `topology generate`.
//!
//! The fixture has the examples with committed generated code.
//!
//! The examples of a release are checked as one Cargo workspace, which needs changes to paths and to one package name,
//! but to no Rust source. All releases use the same directory, lock file and runtime features, so the runtime and its
//! dependencies are checked only once, and a crate is checked again only if it differs from the previous case.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::project::{RuntimeFeatures, copy, edit, share_dependencies};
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
    if released::is_recording() {
        return record();
    }
    let staging = binary::repository().join("target/it-released-next");
    let files = released::files("examples.tar.gz");
    // In this order, each case differs the least from the previous one.
    for file in &files {
        let examples = extract(file, &staging);
        check(&staging, &examples, &format!("{}, with the released generated code", file.display()));
    }
    for file in files.iter().rev() {
        let examples = extract(file, &staging);
        for example in &examples {
            binary::run(example, &["generate"]).expect_code(0);
        }
        check(&staging, &examples, &format!("{}, with regenerated code", file.display()));
    }
}

fn record() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    for example in entries(&released::source().join("examples")) {
        if example.join("generated/topology.lock").exists() {
            let target = folder.path().join(example.file_name().expect("an entry has a name"));
            copy(&example, &target);
            remove(&target.join("Cargo.lock"));
        }
    }
    released::pack(folder.path(), "examples.tar.gz");
}

/// Extracts an archive into a fresh workspace that uses this repository's runtime. Returns the directories of the
/// examples.
fn extract(file: &Path, root: &Path) -> Vec<PathBuf> {
    remove(root);
    released::unpack(file, root);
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

fn remove(path: &Path) {
    if path.exists() {
        let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
        removed.expect("the directory is writable");
    }
}

/// Makes `to` equal to `from`. Unchanged files keep their modification time, by which Cargo recognizes them.
fn synchronize(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir_all(to).expect("the directory is writable");
        let paths = [entries(from), entries(to)].concat();
        for name in paths.iter().filter_map(|path| path.file_name()).collect::<BTreeSet<_>>() {
            synchronize(&from.join(name), &to.join(name));
        }
    } else if let Ok(bytes) = fs::read(from) {
        if !fs::read(to).is_ok_and(|old| old == bytes) {
            fs::write(to, bytes).expect("the directory is writable");
        }
    } else {
        remove(to);
    }
}

/// Asserts that `cargo check` succeeds without a warning.
fn check(staging: &Path, examples: &[PathBuf], case: &str) {
    for example in examples {
        fs::remove_file(example.join("Cargo.toml")).expect("each example has a workspace manifest");
    }
    let root = binary::repository().join("target/it-released");
    synchronize(staging, &root);
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--workspace", "--all-targets", "--quiet", "--color", "never"]).env("CARGO_INCREMENTAL", "0");
    let output = cargo.current_dir(root).env("CARGO_TARGET_DIR", binary::target()).output().expect("cargo starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let has_warnings = stderr.lines().any(|line| line.starts_with("warning"));
    assert!(output.status.success() && !has_warnings, "{case}:\n{stderr}");
}
