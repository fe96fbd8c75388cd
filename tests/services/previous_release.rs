//! Builds processors with the runtime and the generated code of the previous release, to run them beside ours.
//!
//! The runtime comes from the Git history. Building the CLI of that release would take too long, so `cargo xtask record`
//! stores what it generates from two fixtures in `processors.tar.gz`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary::{self, repository};
use topology_tests::project::{self, FEATURES_PACKAGE, RuntimeFeatures};
use topology_tests::released;

const RELEASE: &str = "0.4.0";
const COMMIT: &str = "a75d35c86";
const ARCHIVE: &str = "processors.tar.gz";

/// Each processor, with its fixture.
const PROCESSORS: [(&str, &str); 2] = [("tally", "watermarks"), ("summed", "rollback")];

/// The directory with the executables.
pub(crate) fn fixture() -> PathBuf {
    project::once("services-previous-release", || {
        let _lock = project::build_lock();
        let checkout = repository().join(format!("target/services-{COMMIT}"));
        if checkout.exists() {
            fs::remove_dir_all(&checkout).expect("an old copy can be removed");
        }
        extract_runtime(&checkout);
        // At this depth, the relative paths in the generated code lead to the extracted runtime.
        released::unpack(&released::fixture(RELEASE).join(ARCHIVE), &checkout.join("target"));
        for (processor, fixture) in PROCESSORS {
            build(&checkout.join("target").join(fixture), processor, &checkout);
        }
        checkout.join("debug")
    })
}

pub(crate) fn record() {
    let archive = tempfile::tempdir().expect("a temporary directory can be created");
    for (_, fixture) in PROCESSORS {
        let folder = project::fixture(fixture, &format!("services-recorded-{fixture}"));
        fs::remove_dir_all(folder.join("services")).expect("the copy is writable");
        fs::remove_file(folder.join("Cargo.lock")).expect("the copy is writable");
        binary::run(&folder, &["generate"]).expect_code(0);
        project::copy(&folder, &archive.path().join(fixture));
    }
    released::pack(archive.path(), ARCHIVE);
}

fn build(folder: &Path, processor: &str, artifacts: &Path) {
    project::share_dependencies(folder, RuntimeFeatures::Own);
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--package", processor, "--package", FEATURES_PACKAGE]).current_dir(folder);
    cargo.env("CARGO_TARGET_DIR", artifacts).env("CARGO_BUILD_BUILD_DIR", binary::target());
    let output = cargo.env("CARGO_INCREMENTAL", "0").output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The extracted files have the modification time of the commit, so Cargo compiles them only once.
fn extract_runtime(checkout: &Path) {
    let git = Command::new("git").args(["archive", COMMIT, "runtime", "codec"]).current_dir(repository()).output();
    let output = git.expect("git starts");
    assert!(
        output.status.success(),
        "this test builds the runtime of commit {COMMIT}, which is not in the Git history of this checkout; in a shallow \
         clone, run `git fetch --unshallow`\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    tar::Archive::new(output.stdout.as_slice()).unpack(checkout).expect("the target directory is writable");
}
