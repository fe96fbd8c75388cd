//! Embeds the source of the crates that generated services link.
//!
//! `generate` copies the parts that a project needs into it, so that it builds anywhere with only public crates besides
//! them. The manifest's `runtime` can name another source instead.

use std::path::Path;

use codegen::File;
use codegen::internal::project::{is_vendored, vendored_crates, without_tests};
use include_dir::{Dir, include_dir};
use sha2::{Digest as _, Sha256};
use topology::internal::ir::{RuntimeSource, Topology};
use worktree::Files;

use crate::dependents;
use crate::failure::Failure;

static RUNTIME: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../runtime/src");
static AUTH: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../runtime/auth/src");
static CODEC: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../codec/src");

const RUNTIME_MANIFEST: &str = "generated/runtime/Cargo.toml";
/// The last line of [`RUNTIME_MANIFEST`] in a copy that stays whole. Later releases read it.
const STAYS_WHOLE: &str =
    "# This copy keeps all features. For a smaller one, delete this directory and run `topology generate`.";

/// The project's copy of the crates; empty if it needs none.
///
/// A copy from before 0.3.0 stays whole, because applications outside the project may use any part of it.
pub(crate) fn vendored(root: &Path, topology: &Topology) -> Vec<File> {
    if !is_vendored(topology) || !topology.as_declared().has_rust_package() {
        return Vec::new();
    }
    let existing = Files::of(root).read_text(RUNTIME_MANIFEST);
    let stays_whole = existing.is_ok_and(|text| !text.contains("@generated") || text.contains(STAYS_WHOLE));
    if !stays_whole {
        return vendored_crates(topology, files(), &dependents::used_crates(root));
    }
    let mut copy =
        vendored_crates(topology, files(), &["generated/runtime", "generated/codec"].map(str::to_owned).into());
    if let Some(manifest) = copy.iter_mut().find(|file| file.path == RUNTIME_MANIFEST) {
        manifest.text += &format!("\n{STAYS_WHOLE}\n");
    }
    copy
}

/// The crates with all features and without tests, under `generated/runtime/` and `generated/codec/`.
pub(crate) fn files() -> Vec<File> {
    let mut files = package("generated/runtime", include_str!("../../runtime/Cargo.toml"), &RUNTIME);
    // Nested, because `generated/auth/` may be a service.
    files.extend(package("generated/runtime/auth", include_str!("../../runtime/auth/Cargo.toml"), &AUTH));
    files.extend(package("generated/codec", include_str!("../../codec/Cargo.toml"), &CODEC));
    files
}

/// Fails if Rust services need the runtime from a directory that lacks it, as in a copy of an example.
pub(crate) fn check_path(root: &Path, topology: &Topology) -> Result<(), Failure> {
    let RuntimeSource::Path(path) = &topology.runtime else { return Ok(()) };
    let package = root.join(path).join("runtime/Cargo.toml");
    if package.exists() || topology.as_declared().rust_libraries().next().is_none() {
        return Ok(());
    }
    let message = format!(
        "the Rust services cannot be built: the manifest has `runtime: {{ path: {path} }}`, but `{}` does not exist",
        package.display()
    );
    Err(Failure::findings(message).help(
        "delete the key `runtime` from the manifest to use the runtime that is built into `topology`, or set its `path` \
         to a clone of topology's repository",
    ))
}

fn package(path: &str, manifest: &str, source: &Dir<'_>) -> Vec<File> {
    let mut files = Vec::new();
    add(source, &format!("{path}/src"), &mut files);
    let mut files = without_tests(files);
    files.insert(0, File::generated(format!("{path}/Cargo.toml"), with_digest(manifest, &files)));
    files
}

/// Adds an empty feature that is named after the package's source.
///
/// In a target directory that projects share, cargo would otherwise link the copy that another version of `topology`
/// generated: name, version and relative path are the same, and it compares only modification times. It does rebuild a
/// package whose declared features differ.
fn with_digest(manifest: &str, source: &[File]) -> String {
    let hash = source.iter().fold(Sha256::new(), |hash, file| hash.chain_update(&file.text));
    let digest = hex::encode(hash.finalize());
    let feature = format!("# Makes cargo rebuild this package when its source differs.\nsource-{} = []", &digest[..16]);
    manifest.replacen("[features]\n", &format!("[features]\n{feature}\n"), 1)
}

fn add(folder: &Dir<'_>, prefix: &str, files: &mut Vec<File>) {
    for file in folder.files() {
        let path = format!("{prefix}/{}", file.path().display());
        files.extend(file.contents_utf8().map(|text| File::generated(path, text)));
    }
    for inner in folder.dirs() {
        add(inner, prefix, files);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_declares_other_features_when_its_source_differs() {
        for manifest in [include_str!("../../runtime/Cargo.toml"), include_str!("../../codec/Cargo.toml")] {
            let with = |text: &str| with_digest(manifest, &[File::generated("src/lib.rs", text)]);
            assert_eq!(with("fn a() {}"), with("fn a() {}"));
            assert_ne!(with("fn a() {}"), with("fn b() {}"));
        }
    }
}
