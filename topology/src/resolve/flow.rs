//! Processors: their flows, stage by stage.
//!
//! Stages may be written in any order. Here they are put in the order of reading, so that everything downstream
//! walks a flow from front to back once.
//!
//! * [`mapping`]: expressions, and what a `map` makes.
//! * [`aggregate`]: what the records of a key come to, and over which time.
//! * [`join`]: what a record is put beside.
//! * [`enrich`]: how other systems are asked.
//! * [`functions`]: a file with functions of its own.
//! * [`decided`]: aggregates, whose flow is always the same.
//! * [`order`]: every stage after those that it reads.
//! * [`mod@test`]: what a processor is to make of which records.

mod aggregate;
mod decided;
mod enrich;
mod functions;
mod join;
mod mapping;
mod order;
mod test;

pub(super) use decided::aggregates;
use indexmap::IndexMap;
use order::Order;

use super::contract::{Contracts, Project};
use super::declared::Declared;
use super::fields::{Field, Fields, Shape, either, list, name};
use super::service::{ServiceNames, instances, principal, reading, was};
use super::setting::settings;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::ir::{FieldMapping, Operation, Processor, Service, ServiceKind, Stage, Topic, TopicId};
use crate::name::{StageName, TopologyName};
use crate::source::{Location, Spanned};
use crate::syntax::Value;

const PROCESSOR: Shape = Shape {
    noun: "processor",
    keys: &[
        "doc",
        "was",
        "principal",
        "group",
        "start",
        "instances",
        "guarantee",
        "settings",
        "on_error",
        "functions",
        "state",
        "standby",
        "idle",
        "flow",
        "tests",
        "allow",
    ],
    later: &["config", "port"],
};
const STAGE: Shape = Shape {
    noun: "stage",
    keys: &[
        "source",
        "table",
        "global",
        "history",
        "time",
        "from",
        "filter",
        "else",
        "peek",
        "map",
        "flat_map",
        "enrich",
        "key_by",
        "merge",
        "dedupe",
        "suppress",
        "aggregate",
        "window",
        "late",
        "join",
        "kind",
        "on",
        "within",
        "process",
        "keeps",
        "into",
        "sink",
        "headers",
        "was",
        "allow",
    ],
    later: &["doc"],
};
const OPERATIONS: [&str; 18] = [
    "source",
    "table",
    "global",
    "filter",
    "else",
    "peek",
    "map",
    "flat_map",
    "enrich",
    "key_by",
    "merge",
    "dedupe",
    "suppress",
    "aggregate",
    "late",
    "join",
    "process",
    "sink",
];
/// Keys that go with some operations only.
const COMPANIONS: [(&str, &[&str]); 9] = [
    ("history", &["table"]),
    ("time", &["source", "table"]),
    ("headers", &["sink"]),
    ("into", &["map", "flat_map", "enrich", "key_by", "aggregate", "join", "process"]),
    ("keeps", &["process"]),
    ("window", &["aggregate"]),
    ("kind", &["join"]),
    ("on", &["join"]),
    ("within", &["join"]),
];

/// What flows refer to.
#[derive(Debug)]
pub(super) struct Scope<'s, 't> {
    pub(super) topology: &'s TopologyName,
    pub(super) contracts: &'s Contracts<'t>,
    pub(super) topics: &'s [Topic],
    pub(super) declared: &'s Declared<'t, TopicId>,
}

/// A stage whose inputs have not been followed.
struct Draft<'t> {
    name: StageName,
    declared: Location,
    was: Option<Spanned<StageName>>,
    /// The fields that name the stages that it reads.
    inputs: Vec<Field<'t>>,
    operation: Operation,
    time: Option<Expression>,
    headers: Vec<FieldMapping>,
}

/// Reads `processors`.
pub(super) fn processors<'t>(
    field: Option<Field<'t>>,
    scope: &Scope<'_, 't>,
    project: &mut Project<'_>,
    names: &mut ServiceNames<'t>,
    findings: &mut Findings,
) -> Vec<Service> {
    let entries = field.and_then(|field| field.named_entries(findings)).unwrap_or_default();
    entries.iter().filter_map(|entry| processor(entry, scope, project, names, findings)).collect()
}

fn processor<'t>(
    entry: &Field<'t>,
    scope: &Scope<'_, 't>,
    project: &mut Project<'_>,
    names: &mut ServiceNames<'t>,
    findings: &mut Findings,
) -> Option<Service> {
    let name = names.claim("processor", entry, findings);
    let fields = Fields::of_named(&PROCESSOR, entry.key, entry.value, findings)?;
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let flow = fields.require("flow", "{ STAGE: { source: TOPIC } }", findings);
    let flow = flow.and_then(|field| flow_of(&field, scope, findings));
    let was = was(&fields, findings);
    let called = was.as_ref().map(|was| &was.value).or(name.as_ref());
    let reading = reading(&fields, scope.topology, called, findings);
    let principal = principal(&fields, findings);
    let instances = instances(&fields, findings);
    let settings = settings(&fields, findings);
    let state = fields.get("state").and_then(|field| field.word(findings));
    let standby = standby(&fields, findings);
    let idle = fields.get("idle");
    let idle = idle.and_then(|field| Some(Spanned::new(aggregate::duration(&field, findings)?, field.key.location())));
    let functions = fields.get("functions").map(|field| functions::resolve(&field, project, findings));
    let (reading, flow) = (reading?, flow?);
    let tests = fields.get("tests").map(|field| {
        let subject = test::Subject { processor: entry.key.text(), flow: &flow, reading: &reading, scope };
        test::tests(&field, &subject, findings)
    });
    let kind = ServiceKind::Processor(Processor {
        reading,
        flow,
        functions: functions.map_or(Some(None), |functions| functions.map(Some))?,
        state,
        standby,
        idle,
        tests: tests.unwrap_or_default(),
    });
    Some(Service { name: name?, declared: entry.key.location(), doc, was, principal, instances, settings, kind })
}

fn standby(fields: &Fields<'_>, findings: &mut Findings) -> Option<Location> {
    let field = fields.get("standby")?;
    field.flag(findings)?.then(|| field.key.location())
}

fn flow_of<'t>(field: &Field<'t>, scope: &Scope<'_, 't>, findings: &mut Findings) -> Option<Vec<Stage>> {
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
    let mut drafts = IndexMap::with_capacity(entries.len());
    let mut functions = IndexMap::with_capacity(entries.len());
    for entry in &entries {
        let draft = draft(entry, scope, findings);
        if let Some(first) = functions.insert(entry.key.text().replace('-', "_"), entry.key) {
            findings.push(same_function(entry.key, first));
        }
        drafts.insert(entry.key.text(), (entry.key, draft));
    }
    let stages = Order::new(&drafts, scope, findings).run();
    (!stages.is_empty()).then_some(stages)
}

fn same_function(second: Value<'_>, first: Value<'_>) -> Diagnostic {
    let message = format!("stages `{}` and `{}` become the same Rust function", first.text(), second.text());
    Diagnostic::error("name::taken", message)
        .label(second.location(), "this stage")
        .label(first.location(), "the other stage")
        .note("A `-` in the name of a stage becomes `_` in the generated code.")
        .help("rename one of the two")
}

fn draft<'t>(entry: &Field<'t>, scope: &Scope<'_, 't>, findings: &mut Findings) -> Option<Draft<'t>> {
    let declared = entry.key.location();
    let name = name("stage", entry.key.text(), declared, findings);
    let fields = Fields::of_named(&STAGE, entry.key, entry.value, findings)?;
    let mut operations: Vec<_> = OPERATIONS.iter().filter_map(|key| fields.get(key)).collect();
    // The `map` of a join says what it makes of both records.
    if fields.get("join").is_some() {
        operations.retain(|operation| operation.key_name() != "map");
    }
    let [operation] = operations[..] else {
        report_operations(&fields, &operations, findings);
        return None;
    };
    let word = operation.key_name();
    let reads_none = matches!(word, "source" | "table" | "global" | "merge" | "late" | "else");
    let misplaced_from = fields.get("from").filter(|_| reads_none);
    let companions = COMPANIONS.iter().filter(|(_, operations)| !operations.contains(&word));
    for field in misplaced_from.into_iter().chain(companions.filter_map(|(key, _)| fields.get(key))) {
        findings.push(misplaced(&field, &operation));
    }
    let inputs = match word {
        "source" | "table" | "global" => Some(Vec::new()),
        "join" => fields.require("from", "STAGE", findings).map(|from| vec![from, operation]),
        "merge" => merged(&operation, findings),
        "late" | "else" => Some(vec![operation]),
        _ => fields.require("from", "STAGE", findings).map(|from| vec![from]),
    };
    let was = fields.get("was").and_then(|field| field.name("stage", findings));
    let time = fields.get("time").filter(|_| matches!(word, "source" | "table"));
    let time = time.and_then(|field| mapping::expression(&field, findings));
    let headers = fields.get("headers").filter(|_| word == "sink");
    let headers = headers.map(|field| mapping::headers(&field, findings)).unwrap_or_default();
    let operation = match word {
        "source" => Operation::Source { topic: scope.declared.find(&operation, findings)? },
        "global" => Operation::Global { topic: scope.declared.find(&operation, findings)? },
        "table" => {
            let topic = scope.declared.find(&operation, findings);
            let history = fields.get("history").map(|field| aggregate::duration(&field, findings));
            Operation::Table { topic: topic?, history: history.map_or(Some(None), |history| history.map(Some))? }
        }
        "join" => Operation::Join(join::resolve(&fields, scope.contracts, findings)?),
        "filter" => Operation::Filter { predicate: mapping::expression(&operation, findings)? },
        "else" => Operation::Else,
        "peek" => Operation::Peek { effect: mapping::expression(&operation, findings)? },
        "sink" => Operation::Sink { topic: scope.declared.find(&operation, findings)? },
        "merge" => Operation::Merge,
        "late" => Operation::Late,
        "dedupe" => Operation::Dedupe { within: aggregate::duration(&operation, findings)? },
        "suppress" => Operation::Suppress { wait: aggregate::duration(&operation, findings)? },
        "key_by" => {
            let (key, into) = mapping::key(&fields, &operation, scope.contracts, findings)?;
            Operation::KeyBy { key, into }
        }
        "flat_map" => {
            let into = mapping::into(&fields, scope.contracts, findings);
            Operation::FlatMap { values: mapping::expression(&operation, findings)?, into: into? }
        }
        "enrich" => Operation::Enrich(enrich::resolve(&fields, &operation, scope.contracts, findings)?),
        "process" => {
            let keeps = mapping::keeps(&fields, scope.contracts, findings);
            let into = mapping::into(&fields, scope.contracts, findings);
            Operation::Process { step: mapping::expression(&operation, findings)?, keeps: keeps?, into: into? }
        }
        "aggregate" => Operation::Aggregate(aggregate::resolve(&fields, &operation, scope.contracts, findings)?),
        _ => {
            let (mapping, into) = mapping::resolve(&fields, &operation, scope.contracts, findings)?;
            Operation::Map { mapping, into }
        }
    };
    Some(Draft { name: name?, declared, was, inputs: inputs?, operation, time, headers })
}

/// The fields that name the stages of a `merge`.
fn merged<'t>(operation: &Field<'t>, findings: &mut Findings) -> Option<Vec<Field<'t>>> {
    const EXPECTED: &str = "a list of two stages or more";
    let items = operation.items(EXPECTED, findings)?;
    let inputs: Vec<Field<'t>> = items.iter().map(|value| Field { value, ..*operation }).collect();
    if inputs.len() < 2 {
        return operation.mismatch(EXPECTED, findings);
    }
    Some(inputs)
}

fn report_operations(fields: &Fields<'_>, operations: &[Field<'_>], findings: &mut Findings) {
    const NOTE: &str = "A stage is a `source`, or reads others (`from`, or `merge` for several) and does one thing with their records.";
    if operations.is_empty() {
        // A key that is reported as unknown may be the operation, misspelt.
        let mut may_be_one = |key: &str| {
            let nearest = findings.nearest(key, STAGE.keys.iter().copied());
            nearest.is_none_or(|nearest| OPERATIONS.contains(&nearest))
        };
        if fields.has_later_key(&STAGE) || fields.unknown_keys(&STAGE).any(&mut may_be_one) {
            return;
        }
        findings.push_absence(
            Diagnostic::error("flow::no-operation", format!("{} does nothing", fields.subject))
                .label(fields.place, "no operation here")
                .note(NOTE)
                .help(format!("add {}", either(&OPERATIONS))),
        );
        return;
    }
    let names: Vec<_> = operations.iter().map(Field::key_name).collect();
    let message = format!("{} has {} operations: {}", fields.subject, names.len(), list(&names));
    let finding = Diagnostic::error("flow::two-operations", message).note(NOTE);
    let place = |finding: Diagnostic, field: &Field<'_>| finding.label(field.key.location(), "an operation");
    let finding = operations.iter().fold(finding, place);
    findings.push(finding.help("make a stage of each and join them with `from`"));
}

fn misplaced(field: &Field<'_>, operation: &Field<'_>) -> Diagnostic {
    let (key, operation_key) = (field.key_name(), operation.key_name());
    let finding = Diagnostic::error(
        "flow::misplaced-key",
        format!("`{key}` of {} does not go with `{operation_key}`", field.subject),
    )
    .label(field.key.location(), "this key")
    .label(operation.key.location(), "the operation of the stage");
    match key {
        "from" if matches!(operation_key, "merge" | "late" | "else") => {
            finding.note(format!("`{operation_key}` itself names what it reads.")).help("remove `from`")
        }
        "from" => finding.note("A source reads a topic and no stage.").help("remove `from`"),
        "history" => finding.note("It says for how long a table knows its old values.").help("remove `history`"),
        "time" => finding.note("A record has its time from where it is read.").help("move `time` to the `source`"),
        "headers" => finding.note("They are added where a record is written.").help("move `headers` to the `sink`"),
        "window" => finding.note("A window says over which time an `aggregate` goes.").help("remove `window`"),
        "keeps" => finding.note("It says what a `process` remembers for each key.").help("remove `keeps`"),
        "kind" | "on" | "within" => finding.note("It says how a `join` finds records.").help(format!("remove `{key}`")),
        _ => finding.note("`into` says what a stage makes that changes its records.").help("remove `into`"),
    }
}
