//! Resolves `aggregates`, each with its commands, events and state.
//!
//! An aggregate is a processor with a fixed flow: it reads commands, runs the decider on each, and writes the events.
//! Everything that applies to processors therefore applies to aggregates.

use super::super::contract::Contracts;
use super::super::declared::Declared;
use super::super::fields::Fields;
use super::super::service::reading;
use super::{Project, Scope, functions, mapping, standby, test};
use crate::findings::Findings;
use crate::internal::ir::{Operation, Processor, ServiceKind, Sink, Stage, StageId, Topic, TopicId, Upcast};
use crate::name::ServiceName;
use crate::source::{Location, Spanned};

pub(in crate::resolve) fn aggregate<'t>(
    fields: &Fields<'t>,
    name: Option<&ServiceName>,
    (scope, project): (&Scope<'_, 't>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<ServiceKind> {
    let flow = flow(fields, scope, findings);
    let reading = reading(fields, scope.topology, name, findings);
    let state = fields.get("store").and_then(|field| field.word(findings));
    let standby = standby(fields, findings);
    let functions = fields.require("functions", "FILE.rs", findings);
    let functions = functions.and_then(|field| functions::resolve(&field, project, findings));
    let dependencies = crate::resolve::dependency::of_service(fields, findings);
    let (reading, flow) = (reading?, flow?);
    let tests = fields.get("tests").map(|field| {
        let subject =
            test::Subject { processor: fields.subject.name.unwrap_or_default(), flow: &flow, reading: &reading, scope };
        test::tests(&field, &subject, findings)
    });
    let (tests, stubs) = tests.unwrap_or_default();
    Some(ServiceKind::Processor(Processor {
        reading,
        flow,
        queries: Vec::new(),
        functions: Some(functions?),
        dependencies,
        state,
        standby,
        unknown_fields: None,
        idle: None,
        max_producer_delay: None,
        max_clock_skew: None,
        tests,
        stubs,
    }))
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
        name: name.parse().expect("these are valid stage names"),
        declared,
        was: None,
        inputs: inputs.iter().map(|input| Spanned::new(StageId(*input), declared)).collect(),
        operation,
        time: None,
        ttl: None,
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

/// Reads the upcasts of legacy events: `{ OLD: NEW }`.
fn upcasts<'t>(fields: &Fields<'t>, contracts: &Contracts<'t>, findings: &mut Findings) -> Option<Vec<Upcast>> {
    let Some(field) = fields.get("upcast") else { return Some(Vec::new()) };
    let entries = field.named_entries(findings)?;
    let upcasts: Vec<Option<Upcast>> = entries
        .iter()
        .map(|entry| {
            let old = contracts.declared.find_key(entry, findings);
            let new = contracts.declared.find(entry, findings);
            Some(Upcast { old: old?, new: new? })
        })
        .collect();
    upcasts.into_iter().collect()
}

/// The topic that a key names, and the location of the key.
fn topic<'t>(
    fields: &Fields<'t>,
    key: &str,
    topics: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<(Spanned<TopicId>, Location)> {
    let field = fields.require(key, "TOPIC", findings)?;
    Some((topics.find(&field, findings)?, field.key.location()))
}
