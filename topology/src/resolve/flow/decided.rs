//! Resolves `aggregates`, each with its commands, events and state.
//!
//! An aggregate is a processor with a fixed flow: it reads commands, runs the decider on each, and writes the events.
//! Everything that applies to processors therefore applies to aggregates.

use super::super::contract::Contracts;
use super::super::declared::Declared;
use super::super::fields::{Field, Fields, Shape};
use super::super::service::{ServiceNames, instances, principal, reading, was};
use super::super::setting::settings;
use super::{Project, Scope, functions, mapping, standby, test};
use crate::findings::Findings;
use crate::ir::{Operation, Processor, Service, ServiceKind, Sink, Stage, StageId, Topic, TopicId, Upcast};
use crate::source::{Location, Spanned};

const AGGREGATE: Shape = Shape {
    noun: "aggregate",
    keys: &[
        "doc",
        "was",
        "principal",
        "commands",
        "events",
        "state",
        "upcast",
        "functions",
        "standby",
        "group",
        "instances",
        "settings",
        "on_error",
        "tests",
        "allow",
    ],
    later: &["port"],
};

/// Reads `aggregates`.
pub(in crate::resolve) fn aggregates<'t>(
    field: Option<Field<'t>>,
    scope: &Scope<'_, 't>,
    project: &mut Project<'_>,
    names: &mut ServiceNames<'t>,
    findings: &mut Findings,
) -> Vec<Service> {
    let entries = field.and_then(|field| field.named_entries(findings)).unwrap_or_default();
    entries.iter().filter_map(|entry| aggregate(entry, scope, project, names, findings)).collect()
}

fn aggregate<'t>(
    entry: &Field<'t>,
    scope: &Scope<'_, 't>,
    project: &mut Project<'_>,
    names: &mut ServiceNames<'t>,
    findings: &mut Findings,
) -> Option<Service> {
    let name = names.claim("aggregate", entry, findings);
    let fields = Fields::of_named(&AGGREGATE, entry.key, entry.value, findings)?;
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let flow = flow(&fields, scope, findings);
    let was = was(&fields, findings);
    let called = was.as_ref().map(|was| &was.value).or(name.as_ref());
    let reading = reading(&fields, scope.topology, called, findings);
    let principal = principal(&fields, findings);
    let instances = instances(&fields, findings);
    let settings = settings(&fields, findings);
    let standby = standby(&fields, findings);
    let functions = fields.require("functions", "FILE.rs", findings);
    let functions = functions.and_then(|field| functions::resolve(&field, project, findings));
    let (reading, flow) = (reading?, flow?);
    let tests = fields.get("tests").map(|field| {
        let subject = test::Subject { processor: entry.key.text(), flow: &flow, reading: &reading, scope };
        test::tests(&field, &subject, findings)
    });
    let tests = tests.unwrap_or_default();
    let kind = ServiceKind::Processor(Processor {
        reading,
        flow,
        functions: Some(functions?),
        state: None,
        standby,
        idle: None,
        tests,
    });
    Some(Service { name: name?, declared: entry.key.location(), doc, was, principal, instances, settings, kind })
}

/// The three stages that every aggregate has.
fn flow<'t>(fields: &Fields<'t>, scope: &Scope<'_, 't>, findings: &mut Findings) -> Option<Vec<Stage>> {
    let commands = topic(fields, "commands", scope.declared, findings);
    let events = topic(fields, "events", scope.declared, findings);
    let state = fields.require("state", "SCHEMA", findings);
    let state = state.and_then(|field| Some((mapping::payload(&field, scope.contracts, findings)?, field)));
    let upcasts = upcasts(fields, scope.contracts, findings);
    let ((commands, commands_place), (events, events_place), (state, state_field)) = (commands?, events?, state?);
    let [read, written] = [&commands, &events].map(|topic| &scope.topics[topic.value.index()]);
    let stage = |name: &str, declared, inputs: &[usize], operation, value: &Topic| Stage {
        name: name.parse().expect("each is the name of a stage"),
        declared,
        was: None,
        inputs: inputs.iter().map(|input| Spanned::new(StageId(*input), declared)).collect(),
        operation,
        time: None,
        headers: Vec::new(),
        key: read.key.value,
        value: value.value.value,
    };
    let sink = Sink { topics: vec![events], choice: None, partition: None };
    Some(vec![
        stage("commands", commands_place, &[], Operation::Source { topic: commands }, read),
        stage("state", state_field.key.location(), &[0], Operation::Decide { state, upcasts: upcasts? }, written),
        stage("history", events_place, &[1], Operation::Sink(sink), written),
    ])
}

/// Which old events read as others: `{ OLD: NEW }`.
fn upcasts<'t>(fields: &Fields<'t>, contracts: &Contracts<'t>, findings: &mut Findings) -> Option<Vec<Upcast>> {
    let Some(field) = fields.get("upcast") else { return Some(Vec::new()) };
    let entries = field.named_entries(findings)?;
    let upcasts: Vec<Option<Upcast>> = entries
        .iter()
        .map(|entry| {
            let old = contracts.declared.find(&Field { value: entry.key, ..*entry }, findings);
            let new = contracts.declared.find(entry, findings);
            Some(Upcast { old: old?, new: new? })
        })
        .collect();
    upcasts.into_iter().collect()
}

/// The topic that a key names, and where the key is.
fn topic<'t>(
    fields: &Fields<'t>,
    key: &str,
    topics: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<(Spanned<TopicId>, Location)> {
    let field = fields.require(key, "TOPIC", findings)?;
    Some((topics.find(&field, findings)?, field.key.location()))
}
