//! Adds the properties from which [`verdict`](codec::internal::migration::verdict) learns which fields of an aggregation
//! a migration may add or drop.
//!
//! Each of them is either present with the same value or absent, so none makes two identities incompatible.

use codec::internal::migration::{COMPARED_FIELD, COMPARED_TYPE, MIGRATABLE, NEEDS_A_RECORD, NULLABLE_SUM};
use codec::internal::reported::{DERIVABLE, steps};
use codec::state_identity::{DependencyKind, StateIdentity};
use schema::avro::{NamedKind, Type};

use super::Analysis;
use crate::internal::compatibility::derivable::reads_values;
use crate::internal::ir::{Aggregate, Function, Operation, Outcome, Payload, Results, Stage, StageId};

impl Analysis<'_> {
    /// Completes the identity of a store, which must already have its dependencies.
    pub(super) fn mark_migratable(&self, id: StageId, identity: &mut StateIdentity) {
        let stage = self.processor.stage(id);
        let Operation::Aggregate(aggregate) = &stage.operation else { return };
        for (field, outcome) in aggregate.results.iter() {
            if let Outcome::Function { function: Function::CountDistinct, .. }
            | Outcome::Function { ranking: Some(_), .. } = outcome
            {
                let name = field.map_or("", |field| field.value.as_str());
                identity.properties.insert(format!("{COMPARED_FIELD}{name}"), String::new());
            }
        }
        let Results::Fields(fields) = &aggregate.results else { return };
        if identity.fields.is_empty() || self.retractions.are_consumed_by(id) || are_rows_recomputed(stage, identity) {
            return;
        }
        identity.properties.insert(MIGRATABLE.to_owned(), String::new());
        for (field, outcome) in fields {
            if matches!(outcome, Outcome::Function { function: Function::Sum, .. })
                && self.is_optional(aggregate, &field.value)
            {
                identity.properties.insert(format!("{NULLABLE_SUM}{}", field.value), String::new());
            }
            if outcome.typed_as().is_some_and(Function::needs_a_record) && !self.is_optional(aggregate, &field.value) {
                identity.properties.insert(format!("{NEEDS_A_RECORD}{}", field.value), String::new());
            }
        }
        for dependency in identity.dependencies.values_mut().filter(|one| one.kind == DependencyKind::Comparisons) {
            let types = self.processor.inputs(stage).filter_map(|input| input.value.primitive_name());
            dependency.properties.extend(types.map(|name| (format!("{COMPARED_TYPE}{name}"), String::new())));
        }
    }

    /// Whether a field is null while its accumulator is empty. In a union of more than two types, null is just a value.
    fn is_optional(&self, aggregate: &Aggregate, name: &str) -> bool {
        let Payload::Schema(schema) = aggregate.into.value else { return false };
        let kind = self.topology[schema].avro_root().map(|root| &self.topology.avro.get(root).kind);
        let fields = if let Some(NamedKind::Record(fields)) = kind { &fields[..] } else { &[] };
        let is_choice = |schema: &Type| matches!(schema, Type::Union(branches) if branches.len() != 2);
        aggregate.nullable_fields.iter().any(|field| field == name)
            && !fields.iter().any(|field| *field.name == *name && is_choice(&field.schema))
    }
}

/// Whether a result that cannot be derived depends on the values of the stage's old rows.
fn are_rows_recomputed(stage: &Stage, identity: &StateIdentity) -> bool {
    let is_derivable = |name: &str| steps(identity, DERIVABLE).unwrap_or_default().iter().any(|step| step.0 == name);
    identity.dependencies.iter().any(|(name, one)| reads_values(one, stage) && !is_derivable(name))
}
