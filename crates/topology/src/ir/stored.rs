//! The rows that a state store holds, and whether their schemas can change without a rebuild.

use std::collections::BTreeSet;

use codec::state_schema::Layout;
use schema::avro::{NamedKind, Type, TypeId};

use super::{Gives, Join, Operation, Payload, Processor, StageId, StoredAccumulator, Topic, Topology, WindowShape};

/// A state store that holds whole rows, some of which have a schema, or accumulators that depend on a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredRows {
    /// The kind of store.
    pub layout: Layout,
    /// The type of its rows; both sides of a stream-stream join.
    pub rows: Vec<Payload>,
    /// Whether a later version may convert them to another schema.
    pub can_evolve: bool,
    /// Whether a later stage retracts its values. A conversion must not change them then, because that stage has seen the old ones.
    pub is_retracted: bool,
    /// What an aggregation stores in place of rows.
    pub accumulator: Option<StoredAccumulator>,
}

impl Topology {
    /// What the store of a stage holds; `None` if that depends on no schema.
    pub fn stored_rows(&self, processor: &Processor, id: StageId) -> Option<StoredRows> {
        let (stage, retractions) = (processor.stage(id), self.retractions(processor));
        let is_retracted = processor.flow.iter().enumerate().any(|(index, reader)| {
            reader.inputs.iter().any(|input| input.value == id) && retractions.are_consumed_by(StageId(index))
        });
        let (layout, rows) = match &stage.operation {
            Operation::Table { history: Some(_), .. } => (Layout::VersionedTable, vec![stage.value]),
            Operation::Table { .. } => (Layout::Table, vec![stage.value]),
            operation if operation.refers() => (Layout::Table, vec![stage.value]),
            Operation::Suppress { .. } if processor.windows_before(stage).is_some() => {
                (Layout::WindowedSuppress, vec![stage.value])
            }
            Operation::Suppress { .. } => (Layout::Suppress, vec![stage.value]),
            Operation::Process { keeps, .. } => (Layout::Process, vec![keeps.value]),
            Operation::Decide { state, .. } => (Layout::Aggregate, vec![state.value]),
            Operation::Join(Join { within: Some(_), .. }) => {
                (Layout::StreamJoin, processor.inputs(stage).map(|side| side.value).collect())
            }
            Operation::Join(Join { grace: Some(_), .. }) => {
                (Layout::StreamJoin, vec![processor.inputs(stage).next()?.value])
            }
            Operation::Aggregate(aggregate) => {
                let layout = match aggregate.window.as_ref().map(|window| window.shape) {
                    None | Some(WindowShape::Regular { .. }) => Layout::Aggregation,
                    Some(WindowShape::Sliding(_) | WindowShape::Session(_)) => Layout::DatedAggregation,
                };
                let accumulator = Some(self.stored_accumulator(processor, id, aggregate)?);
                return Some(StoredRows { layout, rows: Vec::new(), can_evolve: true, is_retracted, accumulator });
            }
            _ => return None,
        };
        rows.iter().find(|row| !self.schemas_of(**row).is_empty())?;
        let fixed = self.fixed_encodings(processor);
        let can_evolve =
            !rows.iter().any(|row| fixed.contains(row)) && self.avro_types(&rows).is_disjoint(&self.avro_types(&fixed));
        Some(StoredRows { layout, rows, can_evolve, is_retracted, accumulator: None })
    }

    /// Whether the changes of tables and the responses of foreign-key joins carry schema ids in the internal topics of a processor.
    /// They do if its declared topics have a schema, because otherwise it may have no registry.
    pub fn frames_rows(&self, processor: &Processor) -> bool {
        let has_schema =
            |topic: &Topic| [topic.key.value, topic.value.value].iter().any(|side| !self.schemas_of(*side).is_empty());
        let mut topics =
            processor.flow.iter().flat_map(|stage| stage.operation.source().into_iter().chain(stage.operation.sinks()));
        topics.any(|topic| has_schema(&self[topic.value]))
    }

    /// The types whose bytes a flow relies on outside the store that holds them. Without schema ids, only the same schema can read a
    /// row in an internal topic, and a foreign-key join identifies a row by a hash.
    fn fixed_encodings(&self, processor: &Processor) -> Vec<Payload> {
        if self.frames_rows(processor) {
            return Vec::new();
        }
        let gives = processor.gives();
        let raw = processor.repartitions().into_keys().filter(|id| gives[id.0] != Gives::Records);
        let joins = processor.flow.iter().filter(|stage| stage.operation.refers());
        let inputs = joins.flat_map(|stage| processor.inputs(stage));
        raw.map(|id| processor.stage(id)).chain(inputs).map(|stage| stage.value).collect()
    }

    /// The named Avro types that payloads consist of.
    pub(crate) fn avro_types(&self, payloads: &[Payload]) -> BTreeSet<TypeId> {
        let schemas = payloads.iter().flat_map(|payload| self.schemas_of(*payload));
        let roots: Vec<Type> = schemas.filter_map(|schema| self[schema].avro_root()).map(Type::Named).collect();
        self.named_types(&roots)
    }

    /// The named types among these Avro types and their parts.
    pub(crate) fn named_types(&self, roots: &[Type]) -> BTreeSet<TypeId> {
        let (mut found, mut unvisited) = (BTreeSet::new(), Vec::from_iter(roots));
        while let Some(next) = unvisited.pop() {
            match next {
                Type::Array(item) | Type::Map(item) => unvisited.push(item),
                Type::Union(branches) => unvisited.extend(branches),
                Type::Named(id) if found.insert(*id) => {
                    if let NamedKind::Record(fields) = &self.avro.get(*id).kind {
                        unvisited.extend(fields.iter().map(|field| &field.schema));
                    }
                }
                _ => {}
            }
        }
        found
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
