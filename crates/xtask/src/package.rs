//! Builds a `.tar.gz` archive for any Linux and a `.deb`, each with the binary, completions, manual pages and licences.
//!
//! Both have the layout of `/usr`, so the archive can be unpacked into `/usr/local` or `~/.local`. Building them needs
//! no tool except Cargo. Each package gets a checksum file, `NAME.sha256`, for `sha256sum --check`.
//!
//! * [`contents`]: the files to install.
//! * [`debian`]: the control file, including the dependencies.
//! * [`archive`]: the two archive formats.

mod contents;
mod debian;
mod archive;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::{fs, io};

use sha2::{Digest as _, Sha256};

use crate::shell;

/// Builds `topology` with this cargo profile and packs it into `target/package`.
pub(crate) fn run(profile: &str) -> Result<(), String> {
    let build = ["build", "--locked", "--package", "topology-cli", "--profile", profile];
    shell::step("build", shell::cargo().args(build))?;
    // Cargo writes the profile `dev` to `target/debug`.
    let directory = if profile == "dev" { "debug" } else { profile };
    let binary = shell::target().join(directory).join("topology");
    let tree = contents::tree(&binary)?;

    let target = shell::target().join("package");
    fs::create_dir_all(&target).map_err(|error| format!("cannot create `{}`: {error}", target.display()))?;
    let (version, machine) = (env!("CARGO_PKG_VERSION"), std::env::consts::ARCH);
    let name = archive_name(version, machine);
    write(&target, &format!("{name}.tar.gz"), archive::tar_gz(&tree, &name))?;
    let architecture = debian::debian_architecture(machine)?;
    let control = debian::control(&tree, version, architecture);
    write(&target, &format!("topology_{version}_{architecture}.deb"), archive::deb(&tree, &control))
}

/// The archive's name without its extension. The archive's top-level directory has the same name.
///
/// The `cargo binstall` metadata in `cli/Cargo.toml` and the release workflow depend on this name.
fn archive_name(version: &str, machine: &str) -> String {
    format!("topology-{version}-linux-{machine}")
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
    format!("{:x}  {name}\n", Sha256::digest(bytes))
}
