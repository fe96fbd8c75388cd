//! Resolves processors and the stages of their flows.
//!
//! Stages may be written in any order. They are sorted topologically here, so that later passes can walk a flow once
//! from front to back.
//!
//! * [`stage`]: the keys of a stage and its operation.
//! * [`output`]: `into` and `carry`; [`mapping`]: expressions and `map`.
//! * [`mod@aggregate`]: aggregate functions and windows; [`results`]: arithmetic over those functions.
//! * [`join`]: stream and table joins.
//! * [`enrich`]: calls to external systems.
//! * [`query`]: stages that have `sql`.
//! * [`sink`]: output topics and partitions.
//! * [`functions`]: the `functions` file.
//! * [`event_sourced`]: event-sourced aggregates, which have a fixed flow.
//! * [`order`]: the topological order; [`derived`]: the stages that other stages need.
//! * [`mod@test`]: manifest tests.

mod aggregate;
mod arguments;
mod derived;
mod event_sourced;
mod enrich;
mod functions;
mod join;
mod mapping;
mod order;
mod output;
mod query;
mod results;
mod sink;
mod stage;
mod test;

use std::cell::RefCell;

pub(super) use event_sourced::aggregate;
use indexmap::IndexMap;
use order::Order;
use output::{Output, Owner};
use stage::Checked;

use super::contract::{Contracts, Project};
use super::declared::Declared;
use super::fields::{Field, Fields};
use super::outputs::Outputs;
use super::service::reading;
use super::{dependency, time};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Choice, Processor, Query, ServiceKind, Stage, Topic, TopicId};
use crate::name::{ServiceName, TopologyName};
use crate::source::{Location, Spanned};
use crate::syntax::Value;

/// The declarations that flows can refer to.
#[derive(Debug)]
pub(super) struct Scope<'s, 't> {
    pub(super) topology: &'s TopologyName,
    pub(super) contracts: &'s Contracts<'t>,
    pub(super) topics: &'s [Topic],
    pub(super) declared: &'s Declared<'t, TopicId>,
    /// The lists of schemas, to which a `process` can add its output types.
    pub(super) choices: &'s RefCell<Vec<Choice>>,
    pub(super) outputs: &'s Outputs,
}

pub(super) fn processor<'t>(
    fields: &Fields<'t>,
    name: Option<&ServiceName>,
    (scope, project): (&Scope<'_, 't>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<ServiceKind> {
    let flow = fields.require("flow", "{ STAGE: { source: TOPIC } }", findings);
    let functions = fields.get("functions").map(|field| functions::resolve(&field, project, findings));
    let owner = Owner {
        name: fields.subject.name.unwrap_or_default(),
        functions: functions.as_ref().and_then(|functions| Some(&functions.as_ref()?.names)),
    };
    let flow = flow.and_then(|field| flow_of(&field, (scope, owner, project), findings));
    let reading = reading(fields, scope.topology, name, findings);
    let state = fields.get("store").and_then(|field| field.word(findings));
    let standby = standby(fields, findings);
    let idle = fields.get("idle");
    let idle = idle.and_then(|field| Some(Spanned::new(time::duration(&field, findings)?, field.key.location())));
    let mut limit = |key: &str, max: &str, why: &str| time::at_most(&fields.get(key)?, max, why, findings);
    let max_producer_delay =
        limit("max_producer_delay", "1h", "A partition without new records holds back all results for this long.");
    let max_clock_skew =
        limit("max_clock_skew", "1d", "A record that is more than a day ahead of the wall clock fails.");
    let unknown_fields = fields.get("unknown_fields").and_then(|field| field.word(findings)).map(|word| word.value);
    let dependencies = dependency::of_service(fields, findings);
    let (reading, (flow, queries, is_whole)) = (reading?, flow?);
    // The tests of a broken flow would be blamed for the topics of its missing stages.
    let tests = fields.get("tests").filter(|_| is_whole).map(|field| {
        let subject =
            test::Subject { processor: fields.subject.name.unwrap_or_default(), flow: &flow, reading: &reading, scope };
        test::tests(&field, &subject, findings)
    });
    let (tests, stubs) = tests.unwrap_or_default();
    Some(ServiceKind::Processor(Processor {
        reading,
        flow,
        queries,
        functions: functions.map_or(Some(None), |functions| functions.map(Some))?,
        dependencies,
        state,
        standby,
        idle,
        max_producer_delay,
        max_clock_skew,
        unknown_fields,
        tests,
        stubs,
    }))
}

fn standby(fields: &Fields<'_>, findings: &mut Findings) -> Option<Location> {
    let field = fields.get("standby")?;
    field.flag(findings)?.then(|| field.key.location())
}

/// The valid stages, the queries that some of them compute, and whether those stages are all.
fn flow_of<'t>(
    field: &Field<'t>,
    (scope, owner, project): (&Scope<'_, 't>, Owner<'_>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<(Vec<Stage>, Vec<Query>, bool)> {
    let entries = field.named_entries(findings)?;
    if entries.is_empty() {
        findings.push(
            Diagnostic::error("flow::empty", format!("{} has an empty flow", field.subject))
                .label(field.key.location(), "no stages")
                .note("A processor without stages has nothing to do.")
                .help("add a stage such as `orders: { source: orders }`, or remove the processor"),
        );
        return None;
    }
    let names: Vec<&str> = entries.iter().map(|entry| entry.key.text()).collect();
    let checked: Vec<_> = entries.iter().map(|entry| stage::checked(entry, findings)).collect();
    let expand = |(entry, checked): (&Field<'t>, &Option<Checked<'t>>)| {
        query::expand((entry, &checked.as_ref()?.fields), &names, (scope, owner, project), findings)
    };
    let expansions: Vec<_> = entries.iter().zip(&checked).map(expand).collect();
    let mut all = Vec::with_capacity(entries.len());
    for ((entry, checked), expansion) in entries.iter().zip(checked).zip(&expansions) {
        match (checked, expansion) {
            (Some(checked), Some(query)) => {
                all.extend(query.drafts((entry, &checked.fields), (scope, owner), findings));
            }
            (Some(checked), None) if checked.operation.key_name() != "sql" => {
                let output = Output::new(scope, owner, entry.key.text());
                all.push((*entry, stage::draft(entry, checked, &output, findings)));
            }
            _ => all.push((*entry, None)),
        }
    }
    let mut drafts = IndexMap::with_capacity(all.len());
    let mut functions = IndexMap::with_capacity(all.len());
    for (entry, draft) in all {
        if let Some(first) = functions.insert(entry.key.text().replace('-', "_"), entry.key) {
            findings.push(same_function(entry.key, first));
        }
        let is_unique = !drafts.contains_key(entry.key.text());
        drafts.insert(entry.key.text(), (entry.key, draft.filter(|_| is_unique)));
    }
    for (name, (key, draft)) in &drafts {
        let derived = draft.as_ref().and_then(|draft| draft.result.as_ref()).map(|_| results::stage_name(name));
        if let Some(other) = derived.and_then(|derived| functions.get(&derived.replace('-', "_"))) {
            findings.push(results::name_taken(*key, *other));
        }
    }
    let stages = Order::new(&drafts, scope, findings).run();
    let is_whole = stages.iter().filter(|stage| drafts.contains_key(stage.name.as_str())).count() == drafts.len();
    let stages = derived::insert(stages, &drafts, findings);
    let queries = expansions.iter().flatten().filter_map(|expansion| expansion.lowered.clone()).collect();
    (!stages.is_empty()).then_some((stages, queries, is_whole))
}

fn same_function(second: Value<'_>, first: Value<'_>) -> Diagnostic {
    if first.text() == second.text() {
        return Diagnostic::error("name::taken", format!("two stages have the name `{}`", first.text()))
            .label(second.location(), "this stage")
            .label(first.location(), "the other stage")
            .note("The stages of a query are named after its own stage and its aliases.")
            .help("rename one of the two");
    }
    let message = format!("stages `{}` and `{}` map to the same Rust function name", first.text(), second.text());
    Diagnostic::error("name::taken", message)
        .label(second.location(), "this stage")
        .label(first.location(), "the other stage")
        .note("A `-` in the name of a stage becomes `_` in the generated code.")
        .help("rename one of the two")
}
