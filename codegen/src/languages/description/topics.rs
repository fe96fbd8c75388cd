//! The binding of a topic: its name, and how its keys and values are encoded.

use topology::internal::ir::{
    Compression, Partitioner, Payload, SchemaId, SchemaKind, Side, SubjectNameStrategy, Topic, Topology,
};

use super::contract::Contract;
use super::plain_json;
use super::protobuf::Files;
use super::types::{DefinitionId, Types};

/// A schema of the manifest.
#[derive(Clone, Debug)]
pub struct Schema<'t> {
    /// Its name in the manifest.
    pub name: &'t str,
    /// Its description in the manifest.
    pub doc: Option<&'t str>,
    /// The type of its records. Several schemas may have the same.
    pub root: Root<'t>,
    /// Its registered form.
    pub contract: Contract<'t>,
}

/// The type of a schema's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Root<'t> {
    /// An Avro or JSON Schema type.
    Definition(DefinitionId),
    /// A Protobuf message.
    Message {
        /// An index into [`Description::proto_files`](super::Description::proto_files).
        file: usize,
        /// Its package, enclosing messages and name, separated by dots.
        full_name: &'t str,
    },
}

/// A topic.
#[derive(Clone, Debug)]
pub struct Binding<'t> {
    /// Its name.
    pub name: &'t str,
    /// Its description.
    pub doc: Option<&'t str>,
    /// The encoding of its keys.
    pub key: Codec,
    /// The encoding of its values.
    pub value: Codec,
    /// Whether a key may be null.
    pub null_keys: bool,
    /// Whether a value may be null, which deletes its key.
    pub tombstones: bool,
    /// Its `max.message.bytes`, if the manifest sets it.
    pub max_message_bytes: Option<u32>,
    /// The version of the key subject whose id its keys have, if the manifest sets it.
    pub key_version: Option<u32>,
    /// The names and values of the headers of each value schema, in order; empty if it declares none.
    pub headers: Vec<Vec<(&'t str, &'t str)>>,
    /// The header that selects among the value schemas, which then have no schema id.
    pub type_header: Option<&'t str>,
    /// The partitioner of its keys.
    pub partitioner: Partitioner,
    /// The codec of its producers, unless it is LZ4, the default of the runtimes.
    pub compression: Option<Compression>,
}

/// The encoding of keys or values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Codec {
    /// Always null.
    Nothing,
    /// Raw bytes.
    Bytes,
    /// UTF-8.
    String,
    /// 32 bits, big endian.
    Int,
    /// 64 bits, big endian.
    Long,
    /// A floating-point number of 64 bits, big endian.
    Double,
    /// JSON or Protobuf without a schema id.
    Unframed {
        /// An index into [`Description::schemas`](super::Description::schemas).
        schema: usize,
    },
    /// The Schema Registry wire format, unless the topic has a [type header](Binding::type_header).
    Registered {
        /// How the subjects are named.
        strategy: SubjectNameStrategy,
        /// The schemas that a record can have: at least one, and no two with the same [`Root`].
        alternatives: Vec<Alternative>,
    },
}

/// One schema of a topic's keys or values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alternative {
    /// An index into [`Description::schemas`](super::Description::schemas).
    pub schema: usize,
    /// The subject in which its id is looked up.
    pub subject: String,
}

pub(super) fn schemas<'t>(topology: &'t Topology, types: &Types<'t>, protobuf: &Files) -> Vec<Schema<'t>> {
    let schemas = topology.schemas().filter(|(_, schema)| schema.has_root()).map(|(id, schema)| {
        let root = match &schema.kind {
            SchemaKind::Protobuf { message, .. } => Root::Message { file: protobuf.roots[&id], full_name: message },
            SchemaKind::Avro { .. } | SchemaKind::Json { .. } => Root::Definition(types.roots[&id]),
        };
        Schema { name: schema.name.as_str(), doc: schema.doc.as_deref(), root, contract: Contract::new(topology, id) }
    });
    schemas.collect()
}

impl<'t> Binding<'t> {
    pub(super) fn new(topology: &Topology, topic: &'t Topic, schemas: &[Schema<'_>]) -> Self {
        let value = codec(topology, topic, Side::Value, schemas);
        let ids = topology.schemas_of(topic.value.value);
        let id_of =
            |it: &Alternative| ids.iter().copied().find(|id| position(topology, *id, schemas) == Some(it.schema));
        let written = match &value {
            _ if topic.headers.is_empty() => Vec::new(),
            Codec::Registered { alternatives, .. } => alternatives.iter().map(id_of).collect(),
            _ => vec![ids.first().copied()],
        };
        Self {
            name: topic.name.as_str(),
            doc: topic.doc.as_deref(),
            key: codec(topology, topic, Side::Key, schemas),
            value,
            headers: written.into_iter().map(|schema| topology.constant_headers(topic, schema)).collect(),
            type_header: topology.type_header(topic),
            null_keys: topic.has_null_keys(),
            tombstones: topic.tombstones,
            max_message_bytes: topic.config.get("max.message.bytes").and_then(|bytes| bytes.value.parse().ok()),
            key_version: topic.key_version(),
            partitioner: topic.partitioner(),
            compression: Some(topology.compression(topic)).filter(|codec| *codec != Compression::Lz4),
        }
    }
}

/// Schemas without a root are omitted, so the position can be lower than the id.
fn position(topology: &Topology, id: SchemaId, schemas: &[Schema<'_>]) -> Option<usize> {
    schemas.iter().take(id.index() + 1).rposition(|it| it.name == topology[id].name.as_str())
}

fn codec(topology: &Topology, topic: &Topic, side: Side, schemas: &[Schema<'_>]) -> Codec {
    match topic.payload(side).value {
        Payload::Nothing => Codec::Nothing,
        Payload::Bytes => Codec::Bytes,
        Payload::String => Codec::String,
        Payload::Int => Codec::Int,
        Payload::Long => Codec::Long,
        Payload::Schema(_) if side == Side::Value && topic.has_double_values => Codec::Double,
        Payload::Schema(id) if topic.is_unframed(side) => {
            let is_typed = side == Side::Key || plain_json::is_typed(topology, topic);
            position(topology, id, schemas)
                .filter(|_| is_typed)
                .map_or(Codec::String, |schema| Codec::Unframed { schema })
        }
        payload @ (Payload::Schema(_) | Payload::OneOf(_)) => {
            let mut alternatives: Vec<Alternative> = Vec::new();
            for id in topology.schemas_of(payload) {
                let Some(schema) = position(topology, id, schemas) else { continue };
                if alternatives.iter().all(|known| schemas[known.schema].root != schemas[schema].root) {
                    let subject = topology.subject_name(topic, side, id).unwrap_or_default();
                    alternatives.push(Alternative { schema, subject });
                }
            }
            Codec::Registered { strategy: topic.strategy(side), alternatives }
        }
    }
}
