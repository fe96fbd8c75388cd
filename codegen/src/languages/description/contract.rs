//! A schema in the form in which `apply` registers it, and in which services look up its id.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::Format;
use topology::Topology;
use topology::ir::{SchemaFile, SchemaId, SchemaKind};
use topology::source::FileId;

/// A registered schema.
#[derive(Clone, Debug)]
pub struct Contract<'t> {
    /// Its format.
    pub format: Format,
    /// The full name of the Avro record or Protobuf message, or the title of the JSON Schema, which may be empty.
    pub name: String,
    /// The registered text.
    pub text: Arc<str>,
    /// The names of its direct references.
    pub refers_to: Vec<&'t str>,
    /// Its transitive references, each after those that it refers to.
    pub references: Vec<Reference<'t>>,
    /// The message indexes of a Protobuf message in the wire format; empty for other formats.
    pub indexes: &'t [u32],
    /// An Avro schema with all its types inlined; empty for other formats.
    pub definition: String,
}

/// A schema that another schema refers to.
#[derive(Clone, Debug)]
pub struct Reference<'t> {
    /// The name of the reference.
    pub name: &'t str,
    /// The registered text.
    pub text: Arc<str>,
    /// The names of its direct references.
    pub refers_to: Vec<&'t str>,
}

impl<'t> Contract<'t> {
    pub(crate) fn new(topology: &'t Topology, id: SchemaId) -> Self {
        let schema = &topology[id];
        let indexes = match &schema.kind {
            SchemaKind::Protobuf { indexes, .. } => indexes.as_slice(),
            SchemaKind::Avro { .. } | SchemaKind::Json { .. } => &[],
        };
        let definition = schema.avro_root().map(|root| topology.avro.self_contained(&schema::avro::Type::Named(root)));
        let mut files = with_references(topology, schema.source);
        let refers_to = files.pop().map(|(_, file)| names(file)).unwrap_or_default();
        let references = files.into_iter().map(|(name, file)| {
            let owner = topology.schemas().find(|(_, schema)| topology.files[&schema.source].path == file.path);
            let text = owner.map_or_else(|| file.text.clone(), |(id, _)| topology.registered_text(id));
            Reference { name, text, refers_to: names(file) }
        });
        Self {
            format: schema.format(),
            name: topology.record_name(id).unwrap_or_default(),
            text: topology.registered_text(id),
            refers_to,
            references: references.collect(),
            indexes,
            definition: definition.unwrap_or_default(),
        }
    }
}

fn names(file: &SchemaFile) -> Vec<&str> {
    file.references.iter().map(|reference| reference.name.as_str()).collect()
}

/// A file and its transitive references in dependency order. The file itself is last, and unnamed.
fn with_references(topology: &Topology, root: FileId) -> Vec<(&str, &SchemaFile)> {
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut work = vec![("", root, false)];
    while let Some((name, id, is_expanded)) = work.pop() {
        let Some(file) = topology.files.get(&id) else { continue };
        if is_expanded {
            found.push((name, file));
        } else if seen.insert(name) {
            work.push((name, id, true));
            let inner = file.references.iter().rev();
            work.extend(inner.map(|reference| (reference.name.as_str(), reference.file, false)));
        }
    }
    found
}
