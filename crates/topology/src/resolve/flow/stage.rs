//! Reads one stage: its keys, its operation and the names of its inputs.

use std::time::Duration;

use super::super::fields::{Field, Fields, either, list, name};
use super::super::time;
use super::super::topic::Payloads;
use super::output::Output;
use super::{aggregate, enrich, join, mapping, sink};
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::grammar::stage::STAGE;
use crate::internal::ir::{EnrichInput, FieldMapping, Operation};
use crate::name::StageName;
use crate::source::{Location, Spanned};
use crate::syntax::Kind;

const OPERATIONS: [&str; 21] = [
    "source",
    "table",
    "global",
    "to_table",
    "to_stream",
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
    "sql",
    "sink",
];
/// The keys that apply only to some operations, each with those operations.
const COMPANIONS: &[(&str, &[&str])] = &[
    ("history", &["table", "to_table"]),
    ("ttl", &["table", "to_table", "aggregate", "sql"]),
    ("time", &["source", "table"]),
    ("choose", &["sink"]),
    ("partition", &["sink"]),
    ("headers", &["sink"]),
    ("into", &["map", "flat_map", "enrich", "key_by", "aggregate", "join", "process", "sql"]),
    ("carry", &["map", "join"]),
    ("state", &["process"]),
    ("cogroup", &["aggregate"]),
    ("window", &["aggregate"]),
    ("kind", &["join"]),
    ("on", &["join"]),
    ("within", &["join"]),
    ("grace", &["join", "process", "dedupe", "sql"]),
    ("emit", &["sql"]),
];
/// Operations that read a topic.
const SOURCES: [&str; 3] = ["source", "table", "global"];
/// The keys that name input stages in place of `from`.
const NAMING: [&str; 7] = ["to_table", "to_stream", "else", "merge", "late", "cogroup", "sql"];

/// A stage whose inputs are not yet resolved.
pub(super) struct Draft<'t> {
    pub(super) name: StageName,
    pub(super) declared: Location,
    pub(super) was: Option<Spanned<StageName>>,
    /// The fields that name the stages that it reads.
    pub(super) inputs: Vec<Field<'t>>,
    pub(super) operation: Operation,
    pub(super) time: Option<Expression>,
    pub(super) ttl: Option<Spanned<Duration>>,
    pub(super) headers: Vec<FieldMapping>,
    /// The `grace` of a `process` or a `dedupe`.
    pub(super) grace: Option<Duration>,
    /// The `map` that computes with the results of an aggregation.
    pub(super) result: Option<Operation>,
    /// Whether its output type could not be inferred, so that no stage can read it.
    pub(super) is_untyped: bool,
}

/// A stage that has exactly one operation.
pub(super) struct Checked<'t> {
    name: Option<StageName>,
    pub(super) fields: Fields<'t>,
    pub(super) operation: Field<'t>,
    /// The field that names its inputs, unless `from` does.
    reader: Field<'t>,
}

/// Finds the operation of a stage, and reports the keys that do not belong to it.
pub(super) fn checked<'t>(entry: &Field<'t>, findings: &mut Findings) -> Option<Checked<'t>> {
    let name = name("stage", entry.key.text(), entry.key.location(), findings);
    let fields = Fields::of_named(&STAGE, entry.key, entry.value, findings)?;
    let mut operations: Vec<_> = OPERATIONS.iter().filter_map(|key| fields.get(key)).collect();
    // The `map` of a join is its output mapping, not a second operation.
    if fields.get("join").is_some() {
        operations.retain(|operation| operation.key_name() != "map");
    }
    let [operation] = operations[..] else {
        report_operations(&fields, &operations, findings);
        return None;
    };
    let word = operation.key_name();
    let reader = fields.get("cogroup").filter(|_| word == "aggregate").unwrap_or(operation);
    if let Some(from) = fields.get("from").filter(|_| SOURCES.contains(&word) || NAMING.contains(&reader.key_name())) {
        findings.push(misplaced(&from, &reader));
    }
    let companions = COMPANIONS.iter().filter(|(_, operations)| !operations.contains(&word));
    for field in companions.filter_map(|(key, _)| fields.get(key)) {
        findings.push(misplaced(&field, &operation));
    }
    Some(Checked { name, fields, operation, reader })
}

pub(super) fn draft<'t>(
    entry: &Field<'t>,
    Checked { name, fields, operation, reader }: Checked<'t>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<Draft<'t>> {
    let (declared, word) = (entry.key.location(), operation.key_name());
    let inputs = inputs(&fields, reader, findings);
    let was = fields.get("was").and_then(|field| field.name("stage", findings));
    let time = fields.get("time").filter(|_| matches!(word, "source" | "table"));
    let time = time.and_then(|field| mapping::expression(&field, findings));
    let ttl = fields.get("ttl").filter(|_| matches!(word, "table" | "to_table" | "aggregate"));
    let ttl = ttl.and_then(|field| Some(Spanned::new(time::duration(&field, findings)?, field.key.location())));
    let headers = fields.get("headers").filter(|_| word == "sink");
    let headers = headers.map_or_default(|field| mapping::headers(&field, findings));
    let grace = fields
        .get("grace")
        .filter(|_| matches!(word, "process" | "dedupe"))
        .and_then(|field| time::duration(&field, findings));
    // The aggregate functions of a cogroup refer to its input stages by name, so pass those stages along.
    let members = if reader.key_name() == "cogroup" { inputs.as_deref()? } else { &[] };
    let operation = self::operation(&fields, (&operation, members), output, findings)?;
    let (result, is_untyped) = (output.result.take(), output.is_untyped(declared));
    let (name, inputs) = (name?, inputs?);
    Some(Draft { name, declared, was, inputs, operation, time, ttl, headers, grace, result, is_untyped })
}

/// The fields that name the input stages. `reader` is the stage's `cogroup` field if it has one, and otherwise its
/// operation.
fn inputs<'t>(fields: &Fields<'t>, reader: Field<'t>, findings: &mut Findings) -> Option<Vec<Field<'t>>> {
    match reader.key_name() {
        word if SOURCES.contains(&word) => Some(Vec::new()),
        "merge" | "cogroup" => several(&reader, findings),
        word if NAMING.contains(&word) => Some(vec![reader]),
        "join" => fields.require("from", "STAGE", findings).map(|from| vec![from, reader]),
        _ => fields.require("from", "STAGE", findings).map(|from| vec![from]),
    }
}

/// Reads the operation of a stage. `members` are the stages of a `cogroup`.
fn operation<'t>(
    fields: &Fields<'t>,
    (operation, members): (&Field<'t>, &[Field<'t>]),
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<Operation> {
    let scope = output.scope;
    Some(match operation.key_name() {
        "source" => Operation::Source { topic: scope.declared.find(operation, findings)? },
        "global" => Operation::Global { topic: scope.declared.find(operation, findings)? },
        word @ ("table" | "to_table") => {
            let topic = if word == "table" { scope.declared.find(operation, findings).map(Some) } else { Some(None) };
            let history = fields.get("history").map(|field| time::duration(&field, findings));
            Operation::Table { topic: topic?, history: history.map_or(Some(None), |history| history.map(Some))? }
        }
        "to_stream" => Operation::ToStream,
        "join" => Operation::Join(join::resolve(fields, output, findings)?),
        "filter" => Operation::Filter { predicate: mapping::expression(operation, findings)? },
        "else" => Operation::Else,
        "peek" => Operation::Peek { effect: mapping::expression(operation, findings)? },
        "sink" => Operation::Sink(sink::resolve(fields, operation, scope.declared, findings)?),
        "merge" => Operation::Merge,
        "late" => Operation::Late,
        "dedupe" => Operation::Dedupe { within: time::duration(operation, findings)? },
        "suppress" => Operation::Suppress { wait: time::duration(operation, findings)? },
        "key_by" => {
            let (key, into) = mapping::key(fields, operation, output, findings)?;
            Operation::KeyBy { key, into }
        }
        "flat_map" => {
            let into = output.payload(fields, findings);
            Operation::FlatMap { values: mapping::expression(operation, findings)?, into: into? }
        }
        "enrich" => Operation::Enrich(enrich::resolve(fields, operation, output, findings)?, EnrichInput::Source),
        "process" => {
            let keeps = mapping::state(fields, scope.contracts, findings);
            let into = match fields.get("into").filter(|field| matches!(field.value.kind(), Kind::Sequence(_))) {
                Some(list) => Payloads { contracts: scope.contracts, choices: &mut scope.choices.borrow_mut() }
                    .read(&list, findings),
                None => output.payload(fields, findings),
            };
            Operation::Process { step: mapping::expression(operation, findings)?, keeps: keeps?, into: into? }
        }
        "aggregate" => Operation::Aggregate(aggregate::resolve(fields, (operation, members), output, findings)?),
        _ => {
            let (mapping, into) = mapping::resolve(fields, operation, output, findings)?;
            Operation::Map { mapping, into }
        }
    })
}

/// Reads the list of input stages of a `merge` or `cogroup`.
fn several<'t>(operation: &Field<'t>, findings: &mut Findings) -> Option<Vec<Field<'t>>> {
    const EXPECTED: &str = "a list of at least two stages";
    let items = operation.items(EXPECTED, findings)?;
    let inputs: Vec<Field<'t>> = items.iter().map(|value| Field { value, ..*operation }).collect();
    if inputs.len() < 2 {
        return operation.mismatch(EXPECTED, findings);
    }
    Some(inputs)
}

fn report_operations(fields: &Fields<'_>, operations: &[Field<'_>], findings: &mut Findings) {
    const NOTE: &str =
        "A stage is a `source`, or reads other stages (`from`, or `merge` for several) and applies one operation.";
    if operations.is_empty() {
        // Report nothing more if an unknown key may be a misspelt operation, because that key already has an error.
        let mut may_be_one = |key: &str| {
            let nearest = findings.nearest(key, STAGE.names());
            nearest.is_none_or(|nearest| OPERATIONS.contains(&nearest))
        };
        if fields.has_later_key(&STAGE) || fields.unknown_keys(&STAGE).any(&mut may_be_one) {
            return;
        }
        findings.push_absence(
            Diagnostic::error("flow::no-operation", format!("{} has no operation", fields.subject))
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
    findings.push(finding.help("use one stage per operation, and connect the stages with `from`"));
}

fn misplaced(field: &Field<'_>, operation: &Field<'_>) -> Diagnostic {
    let (key, operation_key) = (field.key_name(), operation.key_name());
    let finding = Diagnostic::error(
        "flow::misplaced-key",
        format!("`{key}` of {} cannot be used with `{operation_key}`", field.subject),
    )
    .label(field.key.location(), "this key")
    .label(operation.key.location(), "the operation of the stage");
    match alias::current_key(STAGE.noun, key) {
        "from" if NAMING.contains(&operation_key) => {
            finding.note(format!("`{operation_key}` already names the input of the stage.")).help("remove `from`")
        }
        "from" => finding.note("A source reads a topic, not a stage.").help("remove `from`"),
        "history" => {
            finding.note("`history` sets how long a versioned table retains old values.").help("remove `history`")
        }
        "ttl" if operation_key == "global" => finding
            .note("A global table has no event time, and always has the current rows of its topic.")
            .help("remove `ttl`, and delete old rows with tombstones; or read the topic as a `table`"),
        "ttl" => finding
            .note("`ttl` sets how long a `table`, a `to_table` or an `aggregate` retains a row.")
            .help("remove `ttl`, or move it to such a stage"),
        "time" => finding
            .note("The event time of a record is assigned where its topic is read.")
            .help("move `time` to the `source`"),
        "headers" => finding.note("Headers are added where a record is written.").help("move `headers` to the `sink`"),
        "choose" | "partition" => {
            finding.note("This key selects where a sink writes a record.").help(format!("move `{key}` to the `sink`"))
        }
        "cogroup" => finding
            .note("`cogroup` lists the inputs of an `aggregate`.")
            .help("use `from`, or `merge` the stages upstream"),
        "carry" => finding.note("`carry` copies fields in a `map` or a `join`.").help("remove `carry`"),
        "window" => finding.note("Only an `aggregate` can have a window.").help("remove `window`"),
        "state" if matches!(field.value.text(), "disk" | "memory") => finding
            .note("`state` declares the state type of a `process`. `store` selects where a processor stores its state.")
            .help(format!("remove `{key}`, and write `store: {}` on the processor", field.value.text())),
        "state" => finding.note("`state` declares the state type of a `process`.").help(format!("remove `{key}`")),
        "grace" => finding
            .note("On a stage, `grace` configures a stream-table join, a `process`, a `dedupe` or a query.")
            .help("remove `grace`, or move it into the `window` of an aggregate"),
        "emit" => finding
            .note("On a stage, `emit` configures the windows of a query.")
            .help("remove `emit`, or move it into the `window` of an aggregate"),
        "kind" | "on" | "within" => finding.note("This key configures a `join`.").help(format!("remove `{key}`")),
        _ => finding
            .note("`into` declares the output type of a stage that transforms its records.")
            .help("remove `into`"),
    }
}
