//! Builds a Python wheel, a `.tar.gz` archive and, on Linux, a `.deb`. All have the same binary, with completions, manual
//! pages and licences.
//!
//! The archive has the layout of `/usr`, so it can be unpacked into `/usr/local` or `~/.local`. Each package gets a
//! checksum file, `NAME.sha256`, for `sha256sum --check`.
//!
//! * [`build`]: the binary, with its C libraries linked statically.
//! * [`platform`]: the oldest system on which that binary runs.
//! * [`contents`] and [`licences`]: the files to install.
//! * [`debian`] and [`wheel`]: the metadata of these two formats.
//! * [`archive`] and [`zip`]: the archive formats.

mod build;
mod platform;
mod contents;
mod licences;
mod debian;
mod wheel;
mod archive;
#[path = "../../../cli/src/packaging/zip.rs"]
mod zip;
#[cfg(test)]
mod tests;

use std::env::consts::ARCH;
use std::path::Path;
use std::{fs, io};

use sha2::{Digest as _, Sha256};

use self::platform::Platform;
use self::wheel::Wheel;
use crate::shell;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Builds `topology` with this cargo profile and packs it into `target/package`.
pub(crate) fn run(profile: &str) -> Result<(), String> {
    pack(&build::binary(profile)?, &shell::target().join("package"))
}

/// Writes all packages of a binary into a directory.
fn pack(binary: &Path, directory: &Path) -> Result<(), String> {
    let platform = Platform::of(binary)?;
    let wheel = Wheel::new(VERSION, &platform.wheel_tag(ARCH))?;
    fs::create_dir_all(directory).map_err(|error| format!("cannot create `{}`: {error}", directory.display()))?;
    let tree = contents::tree(binary, directory)?;

    let files = wheel.files(&tree);
    let entries =
        files.iter().map(|file| zip::Entry { path: &file.path, bytes: &file.bytes, is_program: file.is_program });
    write(directory, &wheel.file_name(), zip::pack(&entries.collect::<Vec<_>>()))?;
    let name = archive_name(VERSION, platform.system(), ARCH);
    write(directory, &format!("{name}.tar.gz"), archive::tar_gz(&tree, &name))?;
    let Platform::Linux { glibc } = platform else { return Ok(()) };
    let architecture = debian::debian_architecture(ARCH)?;
    let control = debian::control(&tree, VERSION, architecture, glibc);
    write(directory, &format!("topology_{VERSION}_{architecture}.deb"), archive::deb(&tree, &control))
}

/// The archive's name without its extension. The archive's top-level directory has the same name.
///
/// The `cargo binstall` metadata in `cli/Cargo.toml` and the release workflow depend on this name.
fn archive_name(version: &str, system: &str, machine: &str) -> String {
    format!("topology-{version}-{system}-{machine}")
}

/// Writes a package and its checksum file.
fn write(directory: &Path, name: &str, bytes: io::Result<Vec<u8>>) -> Result<(), String> {
    let unwritable = |path: &Path, error: io::Error| format!("`{}` cannot be written: {error}", path.display());
    let (package, checksum) = (directory.join(name), directory.join(format!("{name}.sha256")));
    let bytes = bytes.map_err(|error| unwritable(&package, error))?;
    fs::write(&package, &bytes).map_err(|error| unwritable(&package, error))?;
    fs::write(&checksum, checksum_line(name, &bytes)).map_err(|error| unwritable(&checksum, error))?;
    println!("{} ({:.1} MB)\n{}", package.display(), bytes.len() as f64 / 1e6, checksum.display());
    Ok(())
}

/// The line that `sha256sum` prints for a file with this name and content.
fn checksum_line(name: &str, bytes: &[u8]) -> String {
    format!("{}  {name}\n", hex::encode(Sha256::digest(bytes)))
}
