//! Builds a processor with the runtime and the generated code of an earlier release, and checks that Cargo can combine
//! that runtime with the current one.
//!
//! The runtime comes from the Git history. Building the CLI of that release would take too long, so its generated code is in
//! `tests/fixtures/released/RELEASE/PROCESSOR.tar.gz`. After a change to the flow of the processor, run that CLI in a copy of the fixture in `target`:
//!
//! ```text
//! topology generate
//! tar czf tally.tar.gz Cargo.toml visit.rs generated/events generated/tally services/tally
//! ```

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use flate2::read::GzDecoder;
use topology_tests::binary::{self, repository};
use topology_tests::project::{self, FEATURES_PACKAGE, RuntimeFeatures};

const COMMITS: [(&str, &str); 2] = [("0.2.0-beta", "81ac2068"), ("0.3.0", "69491645")];

/// Returns the path of the executable.
pub(crate) fn build(release: &str, processor: &str) -> PathBuf {
    let commit = commit(release);
    let _lock = project::build_lock();
    let checkout = repository().join(format!("target/services-{commit}"));
    if checkout.exists() {
        fs::remove_dir_all(&checkout).expect("an old copy can be removed");
    }
    extract_runtime(commit, &checkout);

    // At this depth, the relative path in the generated code leads to the extracted runtime.
    let folder = checkout.join("target/watermarks");
    let file = File::open(repository().join(format!("tests/fixtures/released/{release}/{processor}.tar.gz")));
    let mut generated = tar::Archive::new(GzDecoder::new(file.expect("the archive is in the repository")));
    // With the archived timestamps, Cargo would not notice a new archive.
    generated.set_preserve_mtime(false);
    generated.unpack(&folder).expect("the target directory is writable");
    project::share_dependencies(&folder, RuntimeFeatures::Own);

    // The releases pin an earlier `lsm-tree` than the copied lock file has, and it does not compile with a later `sfa`.
    cargo(&folder, &["update", "lsm-tree"]);
    cargo(&folder, &["update", "sfa", "--precise", "1.0.0"]);
    cargo(&folder, &["build", "--quiet", "--package", processor, "--package", FEATURES_PACKAGE]);
    folder.join("target/debug").join(processor)
}

/// Cargo selects one version of a dependency for both runtimes, so their version requirements must overlap.
pub(crate) fn processors_of_0_3_0_and_of_today_share_a_workspace() {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let folder = folder.path();
    extract_runtime(commit("0.3.0"), &folder.join("released"));
    let manifest = format!(
        r#"
        [package]
        name = "both"
        edition = "2024"

        [lib]
        path = "lib.rs"

        [dependencies]
        released = {{ package = "topology-runtime", path = "../released/runtime", features = ["streams"] }}
        current = {{ package = "topology-runtime", path = "{}/runtime", features = ["streams"] }}
        "#,
        repository().display()
    );
    let workspace = folder.join("both");
    fs::create_dir(&workspace).expect("the temporary directory is writable");
    fs::write(workspace.join("Cargo.toml"), manifest).expect("the temporary directory is writable");

    cargo(&workspace, &["generate-lockfile"]);

    let lock = fs::read_to_string(workspace.join("Cargo.lock")).expect("Cargo has written it");
    assert_eq!(lock.matches("name = \"topology-runtime\"").count(), 2);
}

fn commit(release: &str) -> &'static str {
    COMMITS.into_iter().find(|(name, _)| *name == release).expect("the release is listed").1
}

fn cargo(folder: &Path, arguments: &[&str]) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(arguments).current_dir(folder);
    cargo.env("CARGO_TARGET_DIR", folder.join("target")).env("CARGO_BUILD_BUILD_DIR", binary::target());
    let output = cargo.env("CARGO_INCREMENTAL", "0").output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The extracted files have the modification time of the commit, so Cargo compiles them only once.
fn extract_runtime(commit: &str, checkout: &Path) {
    let git = Command::new("git").args(["archive", commit, "runtime", "codec"]).current_dir(repository()).output();
    let output = git.expect("git starts");
    assert!(
        output.status.success(),
        "this test builds the runtime of commit {commit}, which is not in the Git history of this checkout; in a shallow \
         clone, run `git fetch --unshallow`\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    tar::Archive::new(output.stdout.as_slice()).unpack(checkout).expect("the target directory is writable");
}
