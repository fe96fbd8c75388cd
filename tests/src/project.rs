//! Copies of projects that a test may change.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::binary::{repository, target};
use crate::file_lock;

/// The package that [`share_dependencies`] adds to a workspace. A cargo command that selects packages must select it too.
pub const FEATURES_PACKAGE: &str = "topology-test-features";

/// The crates of this repository that services link.
const RUNTIME_CRATES: [&str; 3] = ["topology-runtime ", "topology-client-auth ", "topology-codec "];

/// The features with which a test project compiles the runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuntimeFeatures {
    /// Those of all tests, so that the runtime of this repository is compiled once for all projects.
    Shared,
    /// Only those that the project enables. This is the only choice for a vendored runtime.
    Own,
}

/// A fresh copy of `examples/shop` at `target/<name>`.
///
/// # Panics
///
/// If the disk refuses.
pub fn shop(name: &str) -> PathBuf {
    example("shop", name)
}

/// A fresh copy of an example at `target/<name>`, which is as deep below the repository as the original, so that its
/// relative paths hold.
///
/// # Panics
///
/// If the disk refuses.
pub fn example(example: &str, name: &str) -> PathBuf {
    fresh(&repository().join("examples").join(example), name)
}

/// A fresh copy of a project of `tests/fixtures` at `target/<name>`. What is generated is not there yet.
///
/// # Panics
///
/// If the disk refuses.
pub fn fixture(fixture: &str, name: &str) -> PathBuf {
    fresh(&repository().join("tests/fixtures").join(fixture), name)
}

/// Makes the workspace in `folder` use the third-party crates that the build of the tests has compiled.
///
/// It gets the repository's lock file, and a copy of `tests/features` as the member `services/test-features`.
///
/// # Panics
///
/// If the disk refuses.
pub fn share_dependencies(folder: &Path, runtime: RuntimeFeatures) {
    let manifest = fs::read_to_string(repository().join("tests/features/Cargo.toml")).expect("it is committed");
    let is_kept = |line: &&str| {
        let is_runtime = RUNTIME_CRATES.iter().any(|name| line.starts_with(name));
        !line.contains("path = \"../../") || is_runtime && runtime == RuntimeFeatures::Shared
    };
    let manifest = manifest.lines().filter(is_kept).collect::<Vec<_>>().join("\n");
    let manifest = manifest.replace("\"../..", &format!("\"{}", repository().display()));
    let member = folder.join("services/test-features");
    fs::create_dir_all(&member).expect("the folder is writable");
    fs::write(member.join("Cargo.toml"), manifest).expect("the folder is writable");
    fs::copy(repository().join("Cargo.lock"), folder.join("Cargo.lock")).expect("the folder is writable");
}

/// Calls `make` once for each run of `cargo xtask test`, or else once for each process. Returns the folder that it returned.
///
/// # Panics
///
/// If the disk refuses.
pub fn once(name: &str, make: impl FnOnce() -> PathBuf) -> PathBuf {
    let _lock = file_lock::acquire(name);
    let run = std::env::var("TOPOLOGY_TEST_RUN").unwrap_or_else(|_| std::process::id().to_string());
    let record = Path::new(&target()).join(format!("{name}.made"));
    if let Some(folder) = fs::read_to_string(&record).unwrap_or_default().strip_prefix(&format!("{run}\n")) {
        return folder.into();
    }
    let folder = make();
    fs::write(record, format!("{run}\n{}", folder.display())).expect("the target directory is writable");
    folder
}

/// Excludes other tests from building until it is dropped, for projects whose executables have the same names.
pub fn build_lock() -> File {
    file_lock::acquire("project-build")
}

/// Gives a project the versions of public crates that the examples have, and changes nothing else.
///
/// # Panics
///
/// If the disk refuses.
pub fn lock(folder: &Path) {
    let versions = repository().join("examples/shop/Cargo.lock");
    fs::copy(versions, folder.join("Cargo.lock")).expect("the folder is writable");
}

fn fresh(project: &Path, name: &str) -> PathBuf {
    let folder = repository().join("target").join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("an old copy can be removed");
    }
    copy(project, &folder);
    share_dependencies(&folder, RuntimeFeatures::Shared);
    folder
}

/// A folder with one manifest, for tests that only read.
///
/// # Panics
///
/// If the disk refuses.
pub fn manifest(text: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    fs::write(folder.path().join("topology.yaml"), text).expect("a temporary folder is writable");
    folder
}

/// Replaces `old`, which must be there, in a file.
///
/// # Panics
///
/// If `old` is not in the file, or the disk refuses.
#[track_caller]
pub fn edit(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).expect("the file can be read");
    assert!(text.contains(old), "{} does not contain {old:?}", file.display());
    fs::write(file, text.replacen(old, new, 1)).expect("the file can be written");
}

/// Copies a folder without what builds and runs leave in it.
///
/// # Panics
///
/// If the disk refuses.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder can be made");
    for entry in fs::read_dir(from).expect("the folder can be listed") {
        let entry = entry.expect("the folder can be listed");
        let name = entry.file_name();
        if name == "target" || name == ".topology" {
            continue;
        }
        let (from, to) = (entry.path(), to.join(&name));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            fs::copy(&from, &to).expect("a file can be copied");
        }
    }
}
