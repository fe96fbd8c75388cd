//! Determines the oldest system on which a binary runs, and refuses a binary that needs more than the system's libraries.
//!
//! The facts come from `readelf` or `otool`, which are installed with the linker.

use std::path::Path;
use std::process::Command;

use crate::shell;

/// The libraries of glibc and libgcc. The manylinux policy (PEP 600) allows them, and the Debian package depends on both.
const LINUX_LIBRARIES: [&str; 9] = [
    "ld-linux-aarch64.so.1",
    "ld-linux-x86-64.so.2",
    "libc.so.6",
    "libdl.so.2",
    "libgcc_s.so.1",
    "libm.so.6",
    "libpthread.so.0",
    "librt.so.1",
    "libutil.so.1",
];

const MACOS_DIRECTORIES: [&str; 2] = ["/usr/lib/", "/System/Library/"];

/// A major and a minor version.
pub(super) type Version = (u32, u32);

/// The oldest system on which a binary runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Platform {
    Linux { glibc: Version },
    MacOs { version: Version },
}

impl Platform {
    /// Inspects a binary that was built for this machine.
    pub(super) fn of(binary: &Path) -> Result<Self, String> {
        let inspect = |tool: &str, options: &[&str]| {
            shell::output(Command::new(tool).args(options).arg(binary).env("LC_ALL", "C"))
        };
        let platform = if cfg!(target_os = "macos") {
            Self::from_otool(&inspect("otool", &["-l"])?)
        } else {
            Self::from_readelf(&inspect("readelf", &["--wide", "--dynamic", "--version-info"])?)
        };
        platform.map_err(|reason| format!("`{}` cannot be packaged: {reason}", binary.display()))
    }

    /// The name of the system in a Rust target, which `cargo binstall` calls `target-family`.
    pub(super) fn system(self) -> &'static str {
        match self {
            Self::Linux { .. } => "linux",
            Self::MacOs { .. } => "darwin",
        }
    }

    /// The platform tag of a wheel for this CPU architecture.
    pub(super) fn wheel_tag(self, machine: &str) -> String {
        match self {
            Self::Linux { glibc: (major, minor) } => format!("manylinux_{major}_{minor}_{machine}"),
            // Installers accept only the minor version 0 since macOS 11, so a later one is rounded up.
            Self::MacOs { version: (major, minor) } => {
                format!("macosx_{}_0_{}", major + u32::from(minor > 0), machine.replace("aarch64", "arm64"))
            }
        }
    }

    fn from_readelf(output: &str) -> Result<Self, String> {
        let libraries = words_after("library:", output).map(|name| name.trim_matches(['[', ']']));
        refuse(libraries.filter(|name| !LINUX_LIBRARIES.contains(name)))?;
        let versions = words_after("Name:", output).filter_map(|name| match name.strip_prefix("GLIBC_")? {
            "ABI_DT_RELR" => Some((2, 36)),
            number => parse_version(number),
        });
        Ok(Self::Linux { glibc: versions.max().ok_or("it is not linked with glibc")? })
    }

    fn from_otool(output: &str) -> Result<Self, String> {
        let is_foreign = |path: &&str| !MACOS_DIRECTORIES.iter().any(|directory| path.starts_with(directory));
        refuse(words_after("name", output).filter(is_foreign))?;
        let version = words_after("minos", output).find_map(parse_version);
        Ok(Self::MacOs { version: version.ok_or("it names no minimum version of macOS")? })
    }
}

fn words_after<'a>(label: &'a str, output: &'a str) -> impl Iterator<Item = &'a str> {
    output.lines().filter_map(move |line| line.split_whitespace().skip_while(|word| *word != label).nth(1))
}

fn parse_version(text: &str) -> Option<Version> {
    let mut numbers = text.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

fn refuse<'a>(libraries: impl Iterator<Item = &'a str>) -> Result<(), String> {
    let names = libraries.collect::<Vec<_>>().join(", ");
    if names.is_empty() {
        return Ok(());
    }
    Err(format!(
        "it needs shared libraries that other machines may lack: {names}\n  help: link them statically in \
         crates/xtask/src/package/build.rs"
    ))
}

#[cfg(test)]
mod tests {
    use super::Platform;

    #[test]
    fn the_linux_tag_has_the_newest_symbol_version() {
        let output = " 0x01 (NEEDED)  Shared library: [libc.so.6]\n 0x10: Name: GLIBC_2.2.5  Flags: none\n \
                      0x20: Name: GLIBC_2.34  Flags: none\n 0x30: Name: GLIBC_2.9  Flags: none\n 0x40: Name: GCC_4.2.0\n";
        assert_eq!(Platform::from_readelf(output).unwrap().wheel_tag("x86_64"), "manylinux_2_34_x86_64");
    }

    #[test]
    fn a_macos_binary_may_load_only_libraries_of_the_system() {
        let output =
            "  segname __TEXT\n    minos 15.0\n      sdk 15.5\n     name /usr/lib/libSystem.B.dylib (offset 24)\n";
        assert_eq!(Platform::from_otool(output).unwrap().wheel_tag("aarch64"), "macosx_15_0_arm64");
        let homebrew = "/opt/homebrew/opt/openssl@3/lib/libssl.3.dylib";
        assert!(Platform::from_otool(&format!("{output} name {homebrew} (offset 24)")).unwrap_err().contains(homebrew));
    }
}
