//! The contents of a state store. `compatibility` derives them, and decides which changes they can follow.

use codec::state_schema::{Accumulator, Definition, Layout};

use super::{Payload, Processor, Topic, Topology};

/// A state store that holds whole rows, some of which have a schema, or accumulators that depend on a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredRows {
    /// The kind of store.
    pub layout: Layout,
    /// The type of its rows; both sides of a stream-stream join.
    pub rows: Vec<Payload>,
    /// Whether a later version may convert them to another schema.
    pub can_evolve: bool,
    /// Whether a downstream stage retracts its values. If so, a conversion must not change them, because that stage has
    /// already received the old values.
    pub is_retracted: bool,
    /// What an aggregation stores in place of rows.
    pub accumulator: Option<StoredAccumulator>,
}

/// The state of an aggregation whose results or compared inputs have a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredAccumulator {
    /// The description of its functions that its changelog records.
    pub accumulator: Accumulator,
    /// For each function, the schema of its values if that is Avro.
    pub values: Vec<Option<Definition>>,
}

impl Topology {
    /// Whether the changes of tables and the responses of foreign-key joins carry schema ids in the internal topics of a processor.
    /// They do if its declared topics have a schema, because otherwise it may have no registry.
    pub fn frames_rows(&self, processor: &Processor) -> bool {
        let has_schema =
            |topic: &Topic| [topic.key.value, topic.value.value].iter().any(|side| !self.schemas_of(*side).is_empty());
        let mut topics =
            processor.flow.iter().flat_map(|stage| stage.operation.source().into_iter().chain(stage.operation.sinks()));
        topics.any(|topic| has_schema(&self[topic.value]))
    }
}

impl Payload {
    /// The name under which a changelog records a row type without a schema.
    pub fn primitive_name(self) -> Option<&'static str> {
        Some(match self {
            Self::Nothing => "null",
            Self::Bytes => "bytes",
            Self::String => "string",
            Self::Int => "int",
            Self::Long => "long",
            Self::Schema(_) | Self::OneOf(_) => return None,
        })
    }
}
