//! Limits a request to the resources of `--target`, or to those that its problems do not block.
//!
//! `provision` limits the steps. This module limits the checks of processors, which apply to a processor only if one of
//! its internal topics or ACLs is selected.

use std::borrow::Cow;
use std::collections::BTreeSet;

use provision::claims::Claimed;
use provision::internal::{Desired, Selection, Selector};
use provision::plan::{Change, Notice};
use provision::{Connection, Plan};
use topology::internal::ir::{OnProblem, Service, Topology};

use super::state::RefusalMarks;
use super::{PlanReport, PlanRequest};
use crate::failure::Failure;

/// Limits the plans of a request to these resources and their dependencies, unless the list is empty.
pub fn select(request: &mut PlanRequest<'_>, selectors: Vec<Selector>) {
    request.selectors = selectors;
}

/// Lets the plans of a request leave out the steps that their problems block, unless the manifest has `on_problem: stop`.
pub fn continue_after_problems(request: &mut PlanRequest<'_>) {
    request.can_continue = request.topology.apply_defaults.on_problem == OnProblem::Continue;
}

/// The internal topics and the ACLs of the processors that use a topic with a problem.
pub(super) fn of_blocked_processors(topology: &Topology, plan: &Plan) -> Vec<Claimed> {
    let paths = plan.problems.iter().filter_map(|problem| problem.about.strip_prefix("topic/"));
    let topics: Vec<&str> = paths.map(|path| path.split_once('/').map_or(path, |(name, _)| name)).collect();
    let mut blocked = Vec::new();
    for (service, _) in topology.processors().filter(|(it, _)| topics.iter().any(|topic| uses(topology, it, topic))) {
        blocked.extend(topology.flow_topics(service).iter().map(|topic| Claimed::Topic(topic.name.to_string())));
        let principal = topology.principal(service);
        blocked.extend(plan.steps.iter().filter_map(|step| match &step.change {
            Change::GrantRight(acl) if acl.principal == principal.as_str() => Some(Claimed::Right(acl.clone())),
            _ => None,
        }));
    }
    blocked
}

/// The selectors with which a plan was made.
pub fn selectors_of(plan: &Plan) -> Result<Vec<Selector>, Failure> {
    let targets = plan.notices.iter().filter_map(|notice| match notice {
        Notice::Partial { targets } => Some(targets),
        _ => None,
    });
    let selectors: Result<Vec<Selector>, &str> = targets.flatten().map(|target| target.parse()).collect();
    selectors.map_err(|why| provision::Error::SavedPlan { detail: why.to_owned() }.into())
}

/// Fails if a selector matches nothing.
pub fn require_matches(report: &PlanReport) -> Result<(), Failure> {
    let Some(selector) = report.selection.iter().flat_map(Selection::unmatched).next() else { return Ok(()) };
    let message = format!("`--target {selector}` matches no resource that this manifest declares or owns");
    Err(Failure::usage(message).help(
        "write `KIND:NAME`, where the kind is topic, subject, acl, user, quota or connector, and `*` matches any \
         characters; `topology plan` lists the resources that have changes",
    ))
}

/// Whether a plan can be applied before the remedy of a refused flow: it is partial, deletes nothing, and grants no ACL
/// that would let the flow start.
pub fn can_precede_remedy(request: &PlanRequest<'_>, plan: &Plan) -> bool {
    let grants = plan.steps.iter().any(|step| matches!(step.change, Change::GrantRight(_)));
    !request.selectors.is_empty() && request.deletion.is_none() && !grants
}

/// The connection without Kafka Connect, if the plan does not need it. A deletion can affect any connector.
pub(super) fn connection<'c>(
    request: &PlanRequest<'_>,
    desired: &Desired,
    full: &'c Connection,
) -> Cow<'c, Connection> {
    let is_selected = |name: &String| {
        let connector = Claimed::Connector(name.clone());
        request.selectors.iter().any(|selector| selector.matches(&connector, request.topology.prefix()))
    };
    if request.selectors.is_empty() || request.deletion.is_some() || desired.connectors.keys().any(is_selected) {
        return Cow::Borrowed(full);
    }
    Cow::Owned(full.clone().skipping_connectors())
}

/// Marks a plan as partial, and drops what would block it because of processors that it does not affect.
pub(super) fn restrict(request: &PlanRequest<'_>, selection: &Selection, plan: &mut Plan, marks: &mut RefusalMarks) {
    let topology = request.topology;
    let principals = selection.resources().iter().filter_map(|resource| match resource {
        Claimed::Right(acl) => Some(acl.principal.as_str()),
        _ => None,
    });
    let principals: BTreeSet<&str> = principals.collect();
    let affected = topology.processors().map(|(service, _)| service).filter(|service| {
        principals.contains(topology.principal(service).as_str())
            || topology.flow_topics(service).iter().any(|topic| selection.has_topic(topic.name.as_str()))
    });
    let affected: Vec<&Service> = affected.collect();
    let is_affected = |name: &str| affected.iter().any(|service| service.name.as_str() == name);
    plan.problems.retain(|problem| {
        let is_used = |topic: &str| affected.iter().any(|service| uses(topology, service, topic));
        selection.is_blocked_by(problem) || problem.about.strip_prefix("topic/").is_some_and(is_used)
    });
    let registers = plan.steps.iter().any(|step| matches!(step.change, Change::RegisterSchema(_)));
    plan.notices.retain(|notice| match notice {
        Notice::ResultsStranded { processor, .. }
        | Notice::BackfillAvailable { processor, .. }
        | Notice::SourceTruncated { processor, .. }
        | Notice::RecordsRepeated { processor, .. }
        | Notice::PathNotRecorded { processor, .. }
        | Notice::RebuildRequired { processor, .. }
        | Notice::StoreChanged { processor, .. }
        | Notice::StateMustMove { processor, .. } => is_affected(processor),
        Notice::PathChanged { processors, .. } => processors.iter().any(|name| is_affected(name)),
        Notice::StateSchemaChanged { service, .. } => registers || is_affected(service),
        Notice::EncodingChanges(encoding) => registers || selection.has_topic(&encoding.topic),
        _ => true,
    });
    marks.retain(is_affected);
    plan.notices.push(Notice::Partial { targets: request.selectors.iter().map(ToString::to_string).collect() });
}

/// Whether a topic is a source of a processor, or one of its current or earlier internal topics.
fn uses(topology: &Topology, service: &Service, topic: &str) -> bool {
    service.reads().any(|source| topology[source.value].name.as_str() == topic)
        || topology.flow_topics(service).iter().any(|internal| internal.name.as_str() == topic)
        || service.reading().is_some_and(|reading| topic.starts_with(&format!("{}-", reading.group)))
}
