//! `generated/topology.lock`: what was generated, by which version, as hashes.
//!
//! A reviewer sees in its diff which schemas changed their meaning, and a merge that mixes two generations conflicts
//! here instead of compiling by chance. The manifest's own text is not hashed: a comment in it changes nothing that
//! is generated.

use std::collections::BTreeMap;
use std::fmt::Write;

use serde::Serialize;
use sha2::{Digest, Sha256};
use topology::Topology;

use crate::file::File;
use crate::render::HEADER;

/// The path of the lock.
pub const PATH: &str = "generated/topology.lock";

#[derive(Serialize)]
struct Lock<'a> {
    /// The version of this format.
    version: u32,
    /// The version of the generator.
    generator: &'static str,
    /// By the schema's name in the manifest: the CRC-64-AVRO of an Avro schema's canonical form, the SHA-256 of any other
    /// schema's normalised form.
    schemas: BTreeMap<&'a str, String>,
    /// The SHA-256 of each generated file, by path.
    files: BTreeMap<&'a str, String>,
    /// The SHA-256 of what a service's own files begin as, by path: it tells whether a person has worked on them.
    scaffolds: BTreeMap<&'a str, String>,
}

/// What the services' own files began as, by path, as an earlier lock says; empty where it does not.
pub fn scaffolds(lock: &str) -> BTreeMap<String, String> {
    let lock: serde_json::Value = serde_json::from_str(lock).unwrap_or_default();
    let hashes = lock["scaffolds"].as_object().into_iter().flatten();
    hashes.filter_map(|(path, hash)| Some((path.clone(), hash.as_str()?.to_owned()))).collect()
}

/// Whether the generator wrote a file: it begins with the header, `lock` lists it with its hash, or it is the lock.
///
/// The lock is searched as text, because a merge may have left conflict markers in it.
pub fn is_generated(lock: &str, path: &str, text: &str) -> bool {
    let is_listed = |text: &str| lock.contains(&format!("\"{path}\": \"{}\"", sha256(text)));
    text.lines().next().is_some_and(|line| line.ends_with(HEADER))
        || is_listed(text)
        || is_listed(&text.replace("\r\n", "\n"))
        || (path == PATH && text.contains("\"generator\": "))
}

/// Whether a lock is from a release whose services record no identity with their state.
pub fn predates_identities(lock: &str) -> bool {
    let lock: serde_json::Value = serde_json::from_str(lock).unwrap_or_default();
    lock["generator"].as_str().is_some_and(|version| version.starts_with("0.1."))
}

/// The lock of these files, of which a person owns the scaffolds.
///
/// # Panics
///
/// Never: what it writes as JSON are texts in maps.
pub fn file(topology: &Topology, files: &[File], scaffolds: &[File]) -> File {
    let of_services = scaffolds.iter().filter(|file| file.path.starts_with("services/"));
    let lock = Lock {
        version: 1,
        generator: env!("CARGO_PKG_VERSION"),
        schemas: topology.schemas.iter().map(|node| (node.name.as_str(), fingerprint(topology, node))).collect(),
        files: files.iter().map(|file| (file.path.as_str(), sha256(&file.text))).collect(),
        scaffolds: of_services.map(|file| (file.path.as_str(), sha256(&file.text))).collect(),
    };
    let mut text = serde_json::to_string_pretty(&lock).expect("maps of strings are JSON");
    text.push('\n');
    File::generated(PATH, text)
}

fn fingerprint(topology: &Topology, node: &topology::ir::Schema) -> String {
    match node.avro_root() {
        Some(root) => format!("{:016x}", topology.avro.fingerprint(&schema::avro::Type::Named(root))),
        None => sha256(&node.document.normalized()),
    }
}

/// The SHA-256 of a text as the lock writes it.
pub fn sha256(text: &str) -> String {
    Sha256::digest(text.as_bytes()).iter().fold(String::new(), |mut hex, byte| {
        write!(hex, "{byte:02x}").expect("a String takes everything");
        hex
    })
}
