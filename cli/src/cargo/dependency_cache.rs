//! Lets the first build of a project reuse the third-party crates that the user's previous first build compiled.
//!
//! Their files are archived in the user's cache, and unpacked into the new build directory. Cargo then decides by its
//! own fingerprints which of them it can use. A build directory that projects share would save the copy, but they would
//! wait for each other's builds, and plain `cargo build` would confuse their packages of the same name.
//!
//! The cache only saves time, so no failure here fails a build.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, BufWriter};
use std::path::{Path, PathBuf};

use host::internal::user_cache;
use launch::command::Helper;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use worktree::Files;

use super::Profile;

/// The subdirectory in which Cargo keeps each unit of a build, with its fingerprint, as `PACKAGE/HASH`.
const UNITS: &str = "build";

/// The archive for a build directory that has no build of a profile yet.
#[derive(Debug)]
pub(super) struct DependencyCache {
    /// The profile's subdirectory of the build directory.
    artifacts: PathBuf,
    /// The directory of the archive. It keeps only one, which is named after the toolchain.
    directory: PathBuf,
    archive: PathBuf,
}

impl DependencyCache {
    /// Returns `None` unless this is a first build. `cargo` is the command to run in the project directory.
    pub(super) async fn for_first_build(build_directory: &Path, profile: Profile, cargo: Helper) -> Option<Self> {
        let artifacts = build_directory.join(profile.folder());
        if Files::NAMED.list(artifacts.join(UNITS)).is_ok_and(|crates| !crates.is_empty()) {
            return None;
        }
        let mut toolchain = Sha256::new();
        cargo.args(["--version", "--verbose"]).run(|_, line| toolchain.update(line)).await.ok()?;
        let directory = user_cache()?.join("topology/dependencies").join(profile.folder());
        let archive = directory.join(format!("{}.tar", hex::encode(&toolchain.finalize()[..8])));
        Some(Self { artifacts, directory, archive })
    }

    /// Unpacks the archive, if there is one. A build that has started meanwhile keeps its files.
    pub(super) fn restore(&self) -> io::Result<()> {
        let Ok(archive) = Files::TRUSTED.open_regular(&self.archive) else { return Ok(()) };
        let partial = self.artifacts.join(format!("partial-{}", std::process::id()));
        let restored = Files::NAMED
            .create_directory(&partial)
            .and_then(|()| tar::Archive::new(BufReader::new(archive)).unpack(&partial))
            .and_then(|()| Files::NAMED.rename(partial.join(UNITS), self.artifacts.join(UNITS)));
        drop(Files::NAMED.remove_tree(&partial));
        restored
    }

    /// Replaces the archive with the crates of a successful build, unless it had all of them.
    pub(super) fn save(&self, crates: &ThirdPartyCrates) -> io::Result<()> {
        if !crates.has_compiled_any {
            return Ok(());
        }
        Files::TRUSTED.create_directory(&self.directory)?;
        // This also removes what an interrupted build has left.
        for old in Files::TRUSTED.list(&self.directory)? {
            drop(Files::TRUSTED.remove_file(self.directory.join(old.name)));
        }
        let partial = self.archive.with_extension(format!("partial-{}", std::process::id()));
        let saved = self.pack(crates, &partial).and_then(|()| Files::TRUSTED.rename(&partial, &self.archive));
        drop(Files::TRUSTED.remove_file(&partial));
        saved
    }

    fn pack(&self, crates: &ThirdPartyCrates, path: &Path) -> io::Result<()> {
        let file = Files::TRUSTED.open_with(path, File::options().write(true).create_new(true))?;
        let mut archive = tar::Builder::new(BufWriter::new(file));
        archive.follow_symlinks(false);
        for unit in &crates.units {
            let name = Path::new(UNITS).join(unit);
            archive.append_dir_all(&name, self.artifacts.join(&name))?;
        }
        archive.into_inner()?.into_inner()?.sync_all()
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }
}

/// The crates of a build that come from a registry, and so never change.
#[derive(Debug, Default)]
pub(super) struct ThirdPartyCrates {
    /// The directory in [`UNITS`] of each library, each build script and each run of one.
    units: BTreeSet<PathBuf>,
    has_compiled_any: bool,
}

impl ThirdPartyCrates {
    /// Notes one of Cargo's JSON messages.
    pub(super) fn note(&mut self, message: &Value) {
        let package = message["package_id"].as_str().unwrap_or_default();
        if !package.starts_with("registry+") && !package.starts_with("sparse+") {
            return;
        }
        self.has_compiled_any |= message["fresh"] == false;
        let path = message["filenames"][0].as_str().or(message["out_dir"].as_str()).unwrap_or_default();
        self.units.extend(unit(Path::new(path)));
    }
}

/// The `PACKAGE/HASH` in a path such as `build/serde/0123456789abcdef/out/libserde-0123456789abcdef.rlib`.
fn unit(path: &Path) -> Option<PathBuf> {
    let unit = path.ancestors().find(|path| path.ends_with("out"))?.parent()?;
    let units = unit.ancestors().nth(2).filter(|path| path.ends_with(UNITS))?;
    unit.strip_prefix(units).ok().map(Path::to_owned)
}
