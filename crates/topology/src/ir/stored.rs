//! Describes the contents of state stores. `compatibility` derives these descriptions, and decides to which schema
//! changes the contents can be migrated.

use codec::state_schema::{Accumulator, Definition, Layout};

use super::{Payload, Processor, Topic, Topology};

/// A state store whose contents depend on a schema: whole rows, or the accumulators of an aggregation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredRows {
    /// The kind of store.
    pub layout: Layout,
    /// The types of its rows. A stream-stream join has one type for each side.
    pub rows: Vec<Payload>,
    /// Whether a later version of the processor may convert the rows to another schema.
    pub can_evolve: bool,
    /// Whether a downstream stage retracts its values. If so, a conversion must not change them, because that stage has
    /// already received the old values.
    pub is_retracted: bool,
    /// What an aggregation stores in place of rows.
    pub accumulator: Option<StoredAccumulator>,
}

/// The state of an aggregation whose results, or whose compared input values, have a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredAccumulator {
    /// The description of the aggregate functions, as recorded in the changelog.
    pub accumulator: Accumulator,
    /// For each function, the schema of its values if that is Avro.
    pub values: Vec<Option<Definition>>,
}

impl Topology {
    /// Whether a processor writes table updates and foreign-key join responses to its internal topics with schema ids.
    /// It does so only if one of its declared topics has a schema, because otherwise there may be no registry.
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
