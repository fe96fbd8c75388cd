//! Loads one registered JSON Schema as a project of its own, which determines its generated type.

use std::collections::BTreeMap;
use std::io;

use serde_json::{Map, json};

use super::catalog::{Catalog, VersionKey};
use crate::internal::ir::{SchemaId, Topology};

/// A project whose only topic has this version of a JSON Schema as its key, and that schema.
pub fn json_key_project<'a>(catalog: &'a Catalog, key: VersionKey<'a>) -> Option<(Topology, SchemaId)> {
    let mut versions = vec![key];
    let mut schemas = Map::new();
    let mut files = BTreeMap::new();
    while let Some(&version) = versions.get(schemas.len()) {
        let mut references = BTreeMap::new();
        for (name, target) in catalog.references(version).ok()? {
            if !versions.contains(&target) {
                versions.push(target);
            }
            references.insert(name, format!("s{}", versions.iter().position(|known| *known == target)?));
        }
        let name = format!("s{}", schemas.len());
        let file = format!("{name}.json");
        schemas.insert(name, json!({ "file": file, "references": references }));
        files.insert(file, catalog.version(version).schema.as_bytes().to_vec());
    }
    let topics = json!({ "keyed": { "key": "s0", "value": "bytes" } });
    let manifest = format!("topology: keys\nversion: 1\nschemas: {}\ntopics: {topics}\n", json!(schemas));
    let read = |path: &str| files.get(path).cloned().ok_or_else(|| io::Error::from(io::ErrorKind::NotFound));
    let topology = crate::internal::load::load("topology.yaml", manifest.as_str(), &read).topology?;
    let schema = *topology.schemas_of(topology.topics.first()?.key.value).first()?;
    Some((topology, schema))
}
