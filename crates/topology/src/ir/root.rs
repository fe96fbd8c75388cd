//! Keys and values whose Avro schema has a root without a name, such as `"string"` or a union.

use schema::avro::Type;

use super::{Payload, Service, TopicId, Topology};

impl Topology {
    /// The root of a payload's Avro schema, if that root has no name.
    pub fn unnamed_root(&self, payload: Payload) -> Option<&Type> {
        let Payload::Schema(schema) = payload else { return None };
        self.avro.wrapped(self[schema].avro_root()?)
    }

    /// Whether expressions see the value of a payload's wrapper instead of the wrapper: for `double`, and for an inferred
    /// type that is no record.
    pub fn is_unwrapped(&self, payload: Payload) -> bool {
        matches!(payload, Payload::Schema(schema) if self[schema].is_built_in()) && self.unnamed_root(payload).is_some()
    }

    /// The Avro encoding of null, if a payload's schema allows null at its root. Confluent's serializers write that
    /// value as a null key or value, without a schema id.
    pub fn null_encoding(&self, payload: Payload) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        match self.unnamed_root(payload)? {
            Type::Null => {}
            Type::Union(branches) => {
                codec::encode::index(branches.iter().position(|branch| *branch == Type::Null)?, &mut bytes);
            }
            _ => return None,
        }
        Some(bytes)
    }

    /// As [`null_encoding`](Self::null_encoding), for the keys of a topic in one service. A processor with internal
    /// topics reads no null keys: they are in any partition, so each task would have a part of their state.
    pub fn null_key_encoding(&self, service: &Service, topic: TopicId) -> Option<Vec<u8>> {
        let null = self.null_encoding(self[topic].key.value)?;
        let is_read = service.reads().any(|input| input.value == topic);
        (!is_read || self.flow_topics(service).is_empty()).then_some(null)
    }
}
