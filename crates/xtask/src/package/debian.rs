//! Generates the control file of the Debian package: its architecture and dependencies.

use super::contents::File;

/// The shared libraries that the binary may link, and their Debian packages. Ubuntu 24.04 and Debian 13 have renamed
/// `libssl3`.
const LIBRARIES: [(&str, &str); 4] = [
    ("libssl.so.3", "libssl3t64 | libssl3"),
    ("libz.so.1", "zlib1g"),
    ("libgcc_s.so.1", "libgcc-s1"),
    ("libstdc++.so.6", "libstdc++6"),
];

/// Debian's name for a CPU architecture.
pub(super) fn debian_architecture(machine: &str) -> Result<&'static str, String> {
    match machine {
        "x86_64" => Ok("amd64"),
        "aarch64" => Ok("arm64"),
        other => Err(format!("packaging for {other} is not supported yet; add its Debian architecture name to xtask")),
    }
}

pub(super) fn control(tree: &[File], version: &str, architecture: &str) -> String {
    let bytes: usize = tree.iter().map(|file| file.bytes.len()).sum();
    let program = tree.iter().find(|file| file.is_program);
    let dependencies = program.map(|file| dependencies(&file.bytes)).unwrap_or_default().join(", ");
    format!(
        "Package: topology\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: The topology contributors\n\
         Installed-Size: {}\nDepends: {dependencies}\nRecommends: ca-certificates, build-essential\nSection: devel\nPriority: optional\n\
         Description: declarative event-driven systems on Apache Kafka\n \
         Checks, generates, plans, applies and runs what one manifest declares.\n \
         Building services needs Rust too, which rustup installs.\n",
        bytes.div_ceil(1024)
    )
}

/// Derives the Debian dependencies of a binary by searching its strings for library names and glibc symbol versions.
fn dependencies(program: &[u8]) -> Vec<String> {
    let names: Vec<&str> = program.split(|byte| *byte == 0).filter_map(|name| std::str::from_utf8(name).ok()).collect();
    let versions = names.iter().filter_map(|name| {
        let (major, minor) = name.strip_prefix("GLIBC_")?.split_once('.')?;
        Some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?))
    });
    let libc = versions.max().map(|(major, minor)| format!("libc6 (>= {major}.{minor})"));
    let others =
        LIBRARIES.iter().filter(|(library, _)| names.contains(library)).map(|(_, package)| (*package).to_owned());
    libc.into_iter().chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::dependencies;

    #[test]
    fn dependencies_are_derived_from_the_strings_of_a_binary() {
        let program = b"\x7fELF\0libssl.so.3\0libc.so.6\0GLIBC_2.2.5\0GLIBC_2.34\0GLIBC_2.9\0GLIBC_PRIVATE\0\xff\xfe\0";
        assert_eq!(dependencies(program), ["libc6 (>= 2.34)", "libssl3t64 | libssl3"]);
    }
}
