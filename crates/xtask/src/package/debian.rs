//! Generates the control file of the Debian package: its architecture and dependencies.

use super::contents::File;
use super::platform::Version;

/// Debian's name for a CPU architecture.
pub(super) fn debian_architecture(machine: &str) -> Result<&'static str, String> {
    match machine {
        "x86_64" => Ok("amd64"),
        "aarch64" => Ok("arm64"),
        other => Err(format!("packaging for {other} is not supported yet; add its Debian architecture name to xtask")),
    }
}

pub(super) fn control(tree: &[File], version: &str, architecture: &str, glibc: Version) -> String {
    let bytes: usize = tree.iter().map(|file| file.bytes.len()).sum();
    let dependencies = format!("libc6 (>= {}.{}), libgcc-s1", glibc.0, glibc.1);
    format!(
        "Package: topology\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: The topology contributors\n\
         Installed-Size: {}\nDepends: {dependencies}\nRecommends: ca-certificates, build-essential\nSection: devel\nPriority: optional\n\
         Description: declarative event-driven systems on Apache Kafka\n \
         Checks, generates, plans, applies and runs what one manifest declares.\n \
         Building Rust services needs Rust too, which rustup installs.\n",
        bytes.div_ceil(1024)
    )
}
