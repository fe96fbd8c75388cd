//! The rows that a state store holds, and whether their schemas can change without a rebuild.

use std::collections::BTreeSet;

use codec::state_schema::Layout;
use schema::avro::{NamedKind, Type, TypeId};

use super::{Function, Gives, Join, Operation, Payload, Processor, StageId, Topic, Topology};

/// A state store that holds whole rows, some of which have a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredRows {
    /// The kind of store.
    pub layout: Layout,
    /// The type of its rows; both sides of a stream-stream join.
    pub rows: Vec<Payload>,
    /// Whether a later version may convert them to another schema.
    pub can_evolve: bool,
}

impl Topology {
    /// What the store of a stage holds; `None` if that has no schema, or is not a row.
    pub fn stored_rows(&self, processor: &Processor, id: StageId) -> Option<StoredRows> {
        let stage = processor.stage(id);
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
            _ => return None,
        };
        rows.iter().find(|row| !self.schemas_of(**row).is_empty())?;
        let fixed = self.fixed_encodings(processor);
        let can_evolve =
            !rows.iter().any(|row| fixed.contains(row)) && self.avro_types(&rows).is_disjoint(&self.avro_types(&fixed));
        Some(StoredRows { layout, rows, can_evolve })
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

    /// The types whose bytes a flow relies on outside the store that holds them. An aggregation that stores the values of its rows, or
    /// hashes of them, finds a retracted one by its bytes. Without schema ids, only the same schema can read a row in an internal
    /// topic, and a foreign-key join identifies a row by a hash.
    fn fixed_encodings(&self, processor: &Processor) -> Vec<Payload> {
        let (retractions, gives, is_raw) =
            (self.retractions(processor), processor.gives(), !self.frames_rows(processor));
        let raw = processor.repartitions().into_keys().filter(|id| is_raw && gives[id.0] != Gives::Records);
        let compares_bytes = |(_, function): (&str, Function)| {
            matches!(function, Function::Collect | Function::CountDistinct | Function::MinBy | Function::MaxBy)
        };
        let readers = processor.flow.iter().enumerate().filter(|(index, stage)| {
            let is_retracting = stage.functions().any(compares_bytes) && retractions.are_consumed_by(StageId(*index));
            is_retracting || (is_raw && stage.operation.refers())
        });
        let inputs = readers.flat_map(|(_, stage)| processor.inputs(stage));
        raw.map(|id| processor.stage(id)).chain(inputs).map(|stage| stage.value).collect()
    }

    /// The named Avro types that payloads consist of.
    fn avro_types(&self, payloads: &[Payload]) -> BTreeSet<TypeId> {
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
