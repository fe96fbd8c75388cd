//! Derives the rows that a state store holds, and whether their schemas can change without a rebuild.

use std::collections::BTreeSet;

use codec::state_schema::Layout;
use schema::avro::{NamedKind, Type, TypeId};

use crate::internal::ir::{Gives, Join, Operation, Payload, Processor, StageId, StoredRows, Topology, WindowShape};

impl Topology {
    /// The contents of a stage's store; `None` if they depend on no schema.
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
            // Both store two numbers and a value that may be null.
            Operation::Suppress { .. } | Operation::Reorder { .. } => (Layout::Suppress, vec![stage.value]),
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

    /// The row types whose encoding must not change, because the flow uses their bytes outside their store. This
    /// happens only without schema ids: a row in an internal topic can then be read only with its original schema, and
    /// a foreign-key join identifies a row by a hash of its bytes.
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

    /// The named types that are reachable from `roots`, including the roots themselves.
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
