//! Derives the [parts of an identity](codec::internal::reported) whose edits are reported, but never refused.
//!
//! Changelogs record them, so the hashed strings must never change. They omit the bodies of functions and the values of
//! settings, because generated code must not change with those.

use std::collections::BTreeSet;

use codec::internal::reported::{LATE_RECORDS, PARTIALS, TTL, UPSTREAM, UPSTREAM_CODE, record};
use codec::state_identity::{DependencyKind, digest, tokens};
use schema::avro::{NamedKind, Type};

use super::{Analysis, StateIdentities, properties};
use crate::internal::ir::{
    Aggregate, ExpressionRole, FlowRole, Input, Lateness, Operation, Payload, Stage, StageId, format_duration,
};

impl Analysis<'_> {
    pub(super) fn add_reported(&self, all: &mut StateIdentities) {
        let parts = self.processor.parts();
        for (id, identity) in all {
            let stage = self.processor.stage(*id);
            if !stage.inputs.is_empty() {
                record(identity, UPSTREAM, self.upstream_digests(*id));
            }
            if let Some(ttl) = &stage.ttl {
                record(identity, TTL, vec![(format_duration(ttl.value), String::new())]);
            }
            if let Some(names) = self.upstream_functions(*id) {
                record(identity, UPSTREAM_CODE, Vec::new());
                identity.dependencies.entry(UPSTREAM_CODE.to_owned()).and_modify(|part| part.names = Some(names));
            }
            let is_repartitioned = |input: &Input| matches!(input, Input::Own(FlowRole::Repartition(from)) if stage.inputs.iter().any(|own| own.value == *from));
            if let Operation::Aggregate(aggregate) = &stage.operation
                && !self.retractions.are_consumed_by(*id)
                && parts
                    .iter()
                    .filter(|part| part.stages.contains(id))
                    .flat_map(|part| &part.inputs)
                    .any(is_repartitioned)
            {
                let mut details = self.number_types(aggregate);
                details.extend(
                    self.needs_late_records(*id, aggregate).map(|it| (LATE_RECORDS.to_owned(), it.to_string())),
                );
                record(identity, PARTIALS, details);
            }
        }
    }

    /// The stages between a store and the sources or the previous stores, which report their own inputs.
    fn upstream(&self, id: StageId) -> BTreeSet<StageId> {
        let own = self.processor.stage(id);
        self.processor.walk_back(id, |stage| stage.name == own.name || !stage.operation.has_state())
    }

    /// The items of `functions` that the expressions of those stages name.
    fn upstream_functions(&self, id: StageId) -> Option<BTreeSet<String>> {
        if self.processor.functions.is_none() && self.processor.dependencies.crates().is_empty() {
            return None;
        }
        let expressions = self.upstream(id).into_iter().flat_map(|id| {
            let own = self.processor.stage(id).expressions().into_iter();
            own.filter(|(_, role)| !matches!(role, ExpressionRole::Peek)).map(move |(expression, _)| (id, expression))
        });
        let (names, _) = properties::of_expressions(self, &expressions.collect::<Vec<_>>(), DependencyKind::Topic);
        names.filter(|names| !names.is_empty())
    }

    fn upstream_digests(&self, id: StageId) -> Vec<(String, String)> {
        let stages = self.upstream(id).into_iter().map(|id| self.processor.stage(id));
        stages.filter_map(|stage| Some((stage.name.to_string(), definition(stage)?))).collect()
    }

    /// The type of each numeric result. State is converted to a wider type, but a partial aggregate is not.
    fn number_types(&self, aggregate: &Aggregate) -> Vec<(String, String)> {
        let Payload::Schema(schema) = aggregate.into.value else { return Vec::new() };
        let kind = self.topology[schema].avro_root().map(|root| &self.topology.avro.get(root).kind);
        let Some(NamedKind::Record(fields)) = kind else { return Vec::new() };
        let functions = aggregate.results.iter().filter(|(_, outcome)| outcome.input().is_some());
        let types = functions.filter_map(|(name, _)| {
            let name = &name?.value;
            let field = fields.iter().find(|field| *field.name == **name)?;
            Some((name.clone(), number_type(&field.schema)?.to_owned()))
        });
        types.collect()
    }

    /// Whether a window forwards or dead-letters its late records, which a partial aggregate does not contain.
    fn needs_late_records(&self, id: StageId, aggregate: &Aggregate) -> Option<bool> {
        let mut outputs = self.processor.flow.iter().filter(|stage| matches!(stage.operation, Operation::Late));
        let is_dropped = aggregate.window.as_ref()?.late.value == Lateness::Drop;
        Some(!is_dropped || outputs.any(|stage| stage.inputs.iter().any(|input| input.value == id)))
    }
}

/// A digest of the expressions that determine the output of a stage, if it has any. Aggregate functions have their own.
fn definition(stage: &Stage) -> Option<String> {
    let expressions = stage.expressions().into_iter().filter_map(|(expression, role)| {
        let name = match role {
            ExpressionRole::Peek | ExpressionRole::Aggregate => return None,
            ExpressionRole::Field { name, .. } => name.value.as_str(),
            _ => stage.operation.word(),
        };
        Some(digest([name].into_iter().chain(tokens(&expression.text))))
    });
    let digests: BTreeSet<String> = expressions.collect();
    (!digests.is_empty()).then(|| digest(digests))
}

fn number_type(schema: &Type) -> Option<&'static str> {
    match schema {
        Type::Int => Some("int"),
        Type::Long => Some("long"),
        Type::Float => Some("float"),
        Type::Double => Some("double"),
        Type::Array(item) => number_type(item),
        Type::Union(branches) => branches.iter().find_map(number_type),
        _ => None,
    }
}
