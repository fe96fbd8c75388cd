//! Derives the contents of an aggregation's accumulator, and the schema changes that it supports.
//!
//! The values that a function only retains, such as those of `last`, are converted to a new schema like the rows of a
//! table. Two kinds of values have a fixed type:
//!
//! * Values that can be retracted, because they are looked up by their bytes. An instance of an earlier version would
//!   change those bytes by dropping a new field.
//! * Hashes and ranks, which cannot be converted.

mod inputs;

use std::collections::BTreeMap;

use codec::state_schema::{self, Accumulator, Definition};
use schema::avro::{NamedKind, Type};

use crate::internal::ir::{Aggregate, Function, Outcome, Payload, Processor, StageId, StoredAccumulator, Topology};
use crate::internal::rust::record;

impl Topology {
    /// Describes the accumulator of an aggregation; `None` if no schema change can affect it.
    pub(super) fn stored_accumulator(
        &self,
        processor: &Processor,
        id: StageId,
        aggregate: &Aggregate,
    ) -> Option<StoredAccumulator> {
        let retracts = processor.applies_retractions(id, &processor.changelog_modes());
        let (mut definition, mut functions, mut values) = (Vec::new(), Vec::new(), Vec::new());
        for (field, outcome) in aggregate.results.iter() {
            let Outcome::Function { function, input, argument, ranking, .. } = outcome else { continue };
            let (into, field) = (aggregate.into.value, field.map(|field| &*field.value));
            let value = self.value_type(into, field, outcome);
            let is_converted = match function {
                Function::First | Function::Last | Function::Fold => true,
                Function::Collect | Function::MinBy | Function::MaxBy => !retracts,
                _ => false,
            };
            let is_converted = is_converted && value.as_ref().is_some_and(|value| self.is_stored_as_avro(value));
            let fixed_type = (!is_converted).then(|| self.type_name(into, field, value.as_ref()));
            let row = processor.inputs(processor.stage(id)).nth(*input)?.value;
            let inputs = match (function, argument, ranking) {
                (Function::CountDistinct, Some(argument), _) => self.hashed_inputs(row, argument, retracts),
                (_, _, Some(ranking)) => self.ranked_inputs(row, &ranking.by),
                _ => BTreeMap::new(),
            };
            let of_rows = if processor.stores_all_values(id, outcome) { " of rows" } else { "" };
            let is_nullable = aggregate.nullable_fields.iter().any(|nullable| Some(&**nullable) == field);
            let or_null = if is_nullable { " or null" } else { "" };
            definition.push(format!("{}{}{of_rows}{or_null}", function.name(), outcome.selection()));
            functions.push(state_schema::Function { name: function.name().to_owned(), fixed_type, inputs });
            values.push(value.map(|value| self.definition(&value, *function)));
        }
        definition.extend(aggregate.window.iter().map(|window| {
            let zone = window.time_zone.as_ref().map_or("UTC", |zone| zone.name());
            format!("{:?} + {} {zone}", window.shape, window.offset.as_millis())
        }));
        let has_schema = !functions.is_empty() && !self.schemas_of(aggregate.into.value).is_empty();
        (has_schema || functions.iter().any(|function| !function.inputs.is_empty())).then(|| StoredAccumulator {
            accumulator: Accumulator { definition: definition.join(", "), functions },
            values,
        })
    }

    /// The Avro type of the values that a function stores: its result type, or the item type if the result is a list.
    fn value_type(&self, into: Payload, field: Option<&str>, outcome: &Outcome) -> Option<Type> {
        let root = self.avro_row(into)?;
        let Some(field) = field else { return Some(root) };
        let result = not_null(self.field_types(&root).find(|(name, _)| *name == field)?.1);
        let is_list = outcome.typed_as() == Some(Function::Collect);
        Some(match result {
            Type::Array(item) if is_list => (**item).clone(),
            _ => result.clone(),
        })
    }

    fn type_name(&self, into: Payload, field: Option<&str>, value: Option<&Type>) -> String {
        match (value, into, field) {
            (Some(value), ..) => format!("{:x}", self.avro.fingerprint(value)),
            (None, Payload::Schema(schema), Some(field)) => {
                let rust_type = record::aggregated_type(&self[schema], &self.avro, field);
                rust_type.map_or_default(|rust_type| format!("{rust_type:?}"))
            }
            (None, Payload::Schema(schema), None) => self.record_name(schema).unwrap_or_default(),
            (None, ..) => into.primitive_name().unwrap_or_default().to_owned(),
        }
    }

    fn definition(&self, value: &Type, function: Function) -> Definition {
        let name = if let Type::Named(id) = value { &self.avro.get(*id).name.to_string() } else { function.name() };
        Definition::avro(name, &self.avro.self_contained(value))
    }

    /// Whether an accumulator stores a value of this type in Avro's encoding. The fields of a record always use that
    /// encoding, whatever their types.
    fn is_stored_as_avro(&self, value: &Type) -> bool {
        match value {
            Type::Boolean | Type::Int | Type::Long | Type::Float | Type::Double | Type::String => true,
            Type::Named(id) => !matches!(self.avro.get(*id).kind, NamedKind::Fixed { .. }),
            Type::Array(item) | Type::Map(item) => self.is_stored_as_avro(item),
            Type::Union(branches) => matches!(&branches[..], [Type::Null, other] if self.is_stored_as_avro(other)),
            Type::Null | Type::Bytes | Type::Logical(_) => false,
        }
    }

    fn avro_row(&self, row: Payload) -> Option<Type> {
        let Payload::Schema(schema) = row else { return None };
        self[schema].avro_root().map(Type::Named)
    }

    fn field_types<'t>(&'t self, record: &Type) -> impl Iterator<Item = (&'t str, &'t Type)> + use<'t> {
        let kind = if let Type::Named(id) = record { Some(&self.avro.get(*id).kind) } else { None };
        let fields = if let Some(NamedKind::Record(fields)) = kind { &fields[..] } else { &[] };
        fields.iter().map(|field| (&*field.name, &field.schema))
    }
}

/// A type without the union that makes it nullable.
fn not_null(schema: &Type) -> &Type {
    match schema {
        Type::Union(branches) => match &branches[..] {
            [Type::Null, other] | [other, Type::Null] => other,
            _ => schema,
        },
        _ => schema,
    }
}
