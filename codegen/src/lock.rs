//! `generated/topology.lock`: the generator's version, the names of types, and the hashes of schemas and files.
//!
//! Its diff shows a reviewer which schemas changed semantically. A merge that mixes the output of two runs conflicts in
//! this file, instead of compiling by chance. The text of the manifest is not hashed, because editing a comment does
//! not change the output.

use std::collections::BTreeMap;
use std::fmt::Write;

use schema::internal::CollectMap as _;
use serde::Serialize;
use sha2::{Digest, Sha256};
use topology::internal::ir::Topology;

use crate::file::File;
use crate::render::HEADER;

/// The path of the lock file.
pub const PATH: &str = topology::internal::rust::LOCK_PATH;

#[derive(Serialize)]
struct Lock<'a> {
    /// The version of this format.
    version: u32,
    generator: &'static str,
    /// The hash of each schema, by its name in the manifest: the CRC-64-AVRO of the canonical form for Avro, and the
    /// SHA-256 of the normalised form otherwise.
    schemas: BTreeMap<&'a str, String>,
    /// The type that owns each generated name, which it keeps in the next generation.
    names: BTreeMap<String, String>,
    /// The SHA-256 of each generated file and of each vendored directory, by path.
    files: BTreeMap<&'a str, String>,
    /// The SHA-256 of each service scaffold, by path. It shows whether the user has edited the file.
    scaffolds: BTreeMap<&'a str, String>,
}

/// The hashes of the service scaffolds in a lock file, by path; empty if it has none.
pub fn scaffolds(lock: &str) -> BTreeMap<String, String> {
    section(lock, "scaffolds")
}

/// The type that owns each generated name in a lock file; empty if it has none.
pub fn names(lock: &str) -> BTreeMap<String, String> {
    section(lock, "names")
}

fn section(lock: &str, name: &str) -> BTreeMap<String, String> {
    let lock: serde_json::Value = serde_json::from_str(lock).unwrap_or_default();
    let entries = lock[name].as_object().into_iter().flatten();
    entries.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect_map()
}

/// Whether the generator wrote a file: the file starts with the header, `lock` lists it with its hash, or it is the
/// lock file.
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

/// Creates the lock file for the generated `files` and the user-owned `scaffolds`.
///
/// # Panics
///
/// Never: maps of strings can always be serialized as JSON.
pub fn file(topology: &Topology, files: &[File], scaffolds: &[File]) -> File {
    let of_services = scaffolds.iter().filter(|file| file.path.starts_with("services/"));
    let lock = Lock {
        version: 1,
        generator: env!("CARGO_PKG_VERSION"),
        schemas: topology.schemas.iter().map(|node| (node.name.as_str(), fingerprint(topology, node))).collect_map(),
        names: topology::internal::rust::recorded(topology),
        files: crate::vendor::hashes(files),
        scaffolds: of_services.map(|file| (file.path.as_str(), sha256(&file.text))).collect_map(),
    };
    let mut text = serde_json::to_string_pretty(&lock).expect("maps of strings are JSON");
    text.push('\n');
    File::generated(PATH, text)
}

fn fingerprint(topology: &Topology, node: &topology::internal::ir::Schema) -> String {
    match node.avro_root() {
        Some(root) => format!("{:016x}", topology.avro.fingerprint(&schema::avro::Type::Named(root))),
        None => sha256(&node.document.normalized()),
    }
}

/// The SHA-256 of a text, in hexadecimal as in the lock file.
pub fn sha256(text: &str) -> String {
    Sha256::digest(text.as_bytes()).iter().fold(String::new(), |mut hex, byte| {
        write!(hex, "{byte:02x}").expect("writing to a String cannot fail");
        hex
    })
}
