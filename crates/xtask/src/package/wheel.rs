//! Lays out a Python wheel that contains the binary and no Python code, so that `uv`, `pipx` and `pip` can install it.
//!
//! The format is Python's "Binary distribution format". An installer puts the files of `.data/scripts` on the `PATH`.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest as _, Sha256};

use super::contents::File;
use super::licences;

/// The distribution `topology-cli`, as file names spell it. The generated distribution of a project is always
/// `NAME-topology`, so the two cannot collide.
const NAME: &str = "topology_cli";

pub(super) struct Wheel {
    version: String,
    tag: String,
}

impl Wheel {
    /// The wheel for a Cargo version and a platform tag.
    pub(super) fn new(version: &str, platform: &str) -> Result<Self, String> {
        let version = python_version(version).ok_or_else(|| {
            format!(
                "a wheel cannot have the version `{version}`\n  help: name a pre-release `alpha.N`, `beta.N` or `rc.N`"
            )
        })?;
        Ok(Self { version, tag: format!("py3-none-{platform}") })
    }

    pub(super) fn file_name(&self) -> String {
        format!("{NAME}-{}-{}.whl", self.version, self.tag)
    }

    /// The files of `tree` at their paths in the wheel, followed by the metadata.
    pub(super) fn files(&self, tree: &[File]) -> Vec<File> {
        let stem = format!("{NAME}-{}", self.version);
        let place = |file: &File| match file.path.strip_prefix(licences::DIRECTORY) {
            Some(name) => format!("{stem}.dist-info/licenses/{name}"),
            None if file.is_program => format!("{stem}.data/scripts/topology"),
            None => format!("{stem}.data/data/{}", file.path),
        };
        let mut files: Vec<File> = tree.iter().map(|file| File { path: place(file), ..file.clone() }).collect();
        let format = format!("Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\nTag: {}\n", self.tag);
        files.push(File::text(format!("{stem}.dist-info/WHEEL"), format.into_bytes()));
        files.push(File::text(format!("{stem}.dist-info/METADATA"), self.metadata(tree).into_bytes()));
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files.push(record(format!("{stem}.dist-info/RECORD"), &files));
        files
    }

    fn metadata(&self, tree: &[File]) -> String {
        let names = tree.iter().filter_map(|file| file.path.strip_prefix(licences::DIRECTORY));
        let licence_files: String = names.map(|name| format!("License-File: {name}\n")).collect();
        format!(
            "Metadata-Version: 2.4\nName: {}\nVersion: {}\nSummary: Declarative event-driven systems on Apache Kafka\n\
             License-Expression: {}\n{licence_files}Description-Content-Type: text/plain\n\n\
             The command `topology` checks, generates, plans, applies and runs what one manifest declares.\n",
            NAME.replace('_', "-"),
            self.version,
            env!("CARGO_PKG_LICENSE")
        )
    }
}

/// The list of all files, with their hashes and sizes.
fn record(path: String, files: &[File]) -> File {
    let line = |file: &File| {
        format!("{},sha256={},{}\n", file.path, URL_SAFE_NO_PAD.encode(Sha256::digest(&file.bytes)), file.bytes.len())
    };
    let text: String = files.iter().map(line).chain([format!("{path},,\n")]).collect();
    File::text(path, text.into_bytes())
}

/// The normal form of a version in PEP 440: `0.3.0b2` for `0.3.0-beta.2`.
fn python_version(version: &str) -> Option<String> {
    let Some((release, suffix)) = version.split_once('-') else { return Some(version.to_owned()) };
    let (phase, number) = suffix.split_once('.').unwrap_or((suffix, "0"));
    let phase = match phase {
        "alpha" => "a",
        "beta" => "b",
        "rc" => "rc",
        "dev" => ".dev",
        _ => return None,
    };
    Some(format!("{release}{phase}{}", number.parse::<u32>().ok()?))
}

#[cfg(test)]
mod tests {
    #[test]
    fn pre_releases_are_spelled_as_python_spells_them() {
        let versions = ["0.3.0", "0.3.0-beta", "0.3.0-rc.2", "0.3.0-nightly"].map(super::python_version);
        assert_eq!(versions.map(Option::unwrap_or_default), ["0.3.0", "0.3.0b0", "0.3.0rc2", ""]);
    }
}
