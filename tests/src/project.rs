//! Creates copies of projects that a test may change.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::binary::{repository, target};
use crate::file_lock;

/// The package that [`share_dependencies`] adds to a workspace. A cargo command that selects packages must select it too.
pub const FEATURES_PACKAGE: &str = "topology-test-features";

const FEATURES_DIRECTORY: &str = "services/test-features";

/// The options with which a JVM that runs for seconds uses the least CPU time.
pub const JVM_OPTIONS: &str = "-Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1";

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

/// Creates a fresh copy of `examples/shop` at `target/<name>`.
pub fn shop(name: &str) -> PathBuf {
    example("shop", name)
}

/// Creates a fresh copy of an example at `target/<name>`. The copy is at the same depth in the repository as the
/// original, so its relative paths still resolve.
pub fn example(example: &str, name: &str) -> PathBuf {
    fresh(&repository().join("examples").join(example), name)
}

/// Creates a fresh copy of a project in `tests/fixtures` at `target/<name>`. It has no generated code yet.
pub fn fixture(fixture: &str, name: &str) -> PathBuf {
    fresh(&repository().join("tests/fixtures").join(fixture), name)
}

/// Like [`fixture`], for a test of the core. In the build without TLS, the project has only its own features,
/// and so reuses the runtime that `cargo demo` has compiled.
pub fn core_fixture(name: &str) -> PathBuf {
    let folder = fixture(name, name);
    if !cfg!(feature = "tls") {
        fs::remove_dir_all(folder.join(FEATURES_DIRECTORY)).expect("the directory is writable");
    }
    folder
}

/// Makes the workspace in `folder` reuse the third-party crates that were compiled for the tests.
///
/// It gets the repository's lock file, and a copy of `tests/features` as the member `services/test-features`.
pub fn share_dependencies(folder: &Path, runtime: RuntimeFeatures) {
    let manifest =
        fs::read_to_string(repository().join("tests/features/Cargo.toml")).expect("the manifest is in the repository");
    let is_kept = |line: &&str| {
        let is_runtime = RUNTIME_CRATES.iter().any(|name| line.starts_with(name));
        !line.contains("path = \"../../") || is_runtime && runtime == RuntimeFeatures::Shared
    };
    let manifest = manifest.lines().filter(is_kept).collect::<Vec<_>>().join("\n");
    let manifest = manifest.replace("\"../..", &format!("\"{}", repository().display()));
    let member = folder.join(FEATURES_DIRECTORY);
    fs::create_dir_all(&member).expect("the directory is writable");
    fs::write(member.join("Cargo.toml"), manifest).expect("the directory is writable");
    fs::copy(repository().join("Cargo.lock"), folder.join("Cargo.lock")).expect("the directory is writable");
}

/// Calls `create` once for each state of the sources, or without `cargo xtask` once for each process. Later calls return the
/// directory of the first.
pub fn once(name: &str, create: impl FnOnce() -> PathBuf) -> PathBuf {
    let _lock = file_lock::acquire(name);
    let run = std::env::var("TOPOLOGY_TEST_RUN").unwrap_or_else(|_| std::process::id().to_string());
    let record = Path::new(&target()).join(format!("{name}.made"));
    if let Some(folder) = fs::read_to_string(&record).unwrap_or_default().strip_prefix(&format!("{run}\n")) {
        return folder.into();
    }
    assert!(
        std::env::var_os("TOPOLOGY_TEST_NO_BUILDS").is_none(),
        "`{name}` is not built; give the module of this test the option `fixture` in tests/tiers.txt"
    );
    // An interruption must not leave the old record for a half-built directory.
    fs::write(&record, "").expect("the target directory is writable");
    let folder = create();
    fs::write(record, format!("{run}\n{}", folder.display())).expect("the target directory is writable");
    folder
}

/// Keeps other tests from building until the lock is dropped. For projects whose executables have the same names.
pub fn build_lock() -> File {
    file_lock::acquire("project-build")
}

/// The virtual environment that the Python services of all test projects share.
pub fn virtual_environment() -> PathBuf {
    Path::new(&target()).join("python-services")
}

/// Pins a project's third-party crates to the versions that the examples use, and changes nothing else.
pub fn lock(folder: &Path) {
    let versions = repository().join("examples/shop/Cargo.lock");
    fs::copy(versions, folder.join("Cargo.lock")).expect("the directory is writable");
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

/// Creates a temporary directory that contains only this manifest.
pub fn manifest(text: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    fs::write(folder.path().join("topology.yaml"), text).expect("the temporary directory is writable");
    folder
}

/// Replaces the first occurrence of `old` in a file. Panics if there is none.
#[track_caller]
pub fn edit(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).expect("the file can be read");
    assert!(text.contains(old), "{} does not contain {old:?}", file.display());
    fs::write(file, text.replacen(old, new, 1)).expect("the file can be written");
}

/// Copies a directory recursively, without `target` and `.topology`.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the directory can be created");
    for entry in fs::read_dir(from).expect("the directory can be listed") {
        let entry = entry.expect("the directory can be listed");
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
