//! Reads from a plan which processors need a migration, and whether their new flows could start after it.
//!
//! The old flow cannot run on migrated state, so every other reason to refuse the new flow must be found first.

use std::collections::BTreeSet;

use codec::internal::migration::{Effect, remedy};
use provision::Plan;
use provision::internal::is_empty_state_risk;
use provision::plan::{Change, Notice};
use topology::internal::ir::{Operation, Service, Topology};

use crate::failure::Failure;

/// The processors that have an aggregation or a table, or that need a savepoint, upstream first.
pub fn candidates<'t>(topology: &'t Topology, plan: &Plan) -> Vec<&'t Service> {
    let mut remaining: Vec<&Service> = topology.processors().map(|(service, _)| service).collect();
    let mut ordered = Vec::new();
    let feeds = |writer: &Service, reader: &Service| {
        writer.name != reader.name
            && writer.writes().any(|sink| reader.reads().any(|source| source.value == sink.value))
    };
    while !remaining.is_empty() {
        let first = remaining.iter().position(|reader| !remaining.iter().any(|writer| feeds(writer, reader)));
        // Any order is correct, so a cycle can start anywhere.
        ordered.push(remaining.remove(first.unwrap_or(0)));
    }
    ordered.retain(|service| {
        let mut stages = service.processor().into_iter().flat_map(|processor| &processor.flow);
        needs_savepoint(plan, service)
            || stages.any(|stage| matches!(stage.operation, Operation::Aggregate(_) | Operation::Table { .. }))
    });
    ordered
}

/// Whether the old flow of a processor must stop at a savepoint.
pub fn needs_savepoint(plan: &Plan, service: &Service) -> bool {
    plan.notices.iter().any(|notice| {
        matches!(notice, Notice::StoreChanged { processor, needs_savepoint: true, .. } | Notice::AbandonedTopicInUse { processor, .. }
            if processor == service.name.as_str())
    })
}

/// Whether the new flow of a processor does not start until its state is converted.
pub fn needs_conversion(plan: &Plan, service: &Service) -> bool {
    plan.notices.iter().any(|notice| {
        matches!(notice, Notice::StoreChanged { processor, needs_migration: true, .. } if processor == service.name.as_str())
    })
}

/// Whether a plan has a path that needs a migration.
pub fn changes_paths(plan: &Plan) -> bool {
    plan.notices.iter().any(|notice| matches!(notice, Notice::PathChanged { .. }))
}

/// Whether the new flow of a processor must wait for that migration.
pub fn is_on_new_path(plan: &Plan, service: &Service) -> bool {
    let name = service.name.to_string();
    plan.notices
        .iter()
        .any(|notice| matches!(notice, Notice::PathChanged { processors, .. } if processors.contains(&name)))
}

/// Fails if a processor also has an edit that no migration covers.
pub fn require_no_rebuild(plan: &Plan, service: &Service) -> Result<(), Failure> {
    let refusal = plan.notices.iter().find(|notice| match notice {
        Notice::ResultsStranded { processor, .. }
        | Notice::RecordsRepeated { processor, .. }
        | Notice::RebuildRequired { processor, .. }
        | Notice::StageOutdated { processor, .. }
        | Notice::StateOutdated { aggregate: processor }
        | Notice::StateSchemaChanged { service: processor, incompatibility: Some(_), .. } => {
            processor == service.name.as_str()
        }
        _ => false,
    });
    let Some(notice) = refusal else { return Ok(()) };
    if let Notice::RebuildRequired { processor, stage, reason } = notice {
        return Err(cannot_migrate(processor, stage, reason));
    }
    Err(Failure::findings(format!("cannot migrate `{}`; nothing was changed", service.name)).help(notice.to_string()))
}

/// Fails if a processor has an edit that `--force` does not override either, because no store is the cause.
pub fn require_no_conflict(plan: &Plan, service: &Service) -> Result<(), Failure> {
    let mut plan = plan.clone();
    plan.notices.retain(|notice| matches!(notice, Notice::ResultsStranded { .. } | Notice::RecordsRepeated { .. }));
    require_no_rebuild(&plan, service)
}

/// The refusal of an edit that no migration covers.
pub(crate) fn cannot_migrate(processor: &str, stage: &str, reason: &str) -> Failure {
    Failure::findings(format!("cannot migrate stage `{stage}` of `{processor}`: {reason}")).help(remedy(processor))
}

/// The stages of a processor whose values include an edit only from now on.
pub fn stages_from_now(plan: &Plan, topology: &Topology, service: &Service) -> BTreeSet<String> {
    let Some(own) = service.processor().filter(|_| !service.is_aggregate()) else { return BTreeSet::new() };
    let is_from_now = |line: &String| Effect::of(line).applies_from_now();
    let edited = plan.notices.iter().filter_map(|notice| {
        let Notice::StoreChanged { processor, stage, verbs, .. } = notice else { return None };
        (processor == service.name.as_str() && verbs.iter().any(is_from_now)).then(|| stage.clone())
    });
    let added =
        plan.steps.iter().filter(|step| step.risks.iter().any(|risk| is_empty_state_risk(risk))).filter_map(|step| {
            let Change::CreateTopic(new) = &step.change else { return None };
            let topics = topology.flow_topics(service);
            let changelog = topics.iter().find(|topic| topic.name.as_str() == new.topic.as_str())?;
            Some(own.stage(changelog.role.stage()).name.to_string())
        });
    edited.chain(added).collect()
}
