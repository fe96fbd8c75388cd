//! Checks that aggregates have a complete, permanent event log and a decider.

mod skeleton;

use std::iter;

use schema::compatibility::Level;

use super::topic_users::TopicUsers;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Operation, Payload, Processor, Schema, Service, Stage, Topic, TopicId, Topology, Upcast};
use crate::internal::rust::aggregate;
use crate::rule::Rule;
use skeleton::skeleton;

/// An example manifest with an aggregate, given the key type, extra settings of the event topic, and extra topics of
/// the producer.
macro_rules! accounts {
    ($key:literal, $events:literal, $writer:literal) => {
        concat!(
            "schemas:\n",
            "  order: schemas/order.avsc\n",
            "  payment: { file: schemas/payment.avsc, compatibility: full_transitive }\n",
            "  revenue: schemas/revenue.avsc\n",
            "topics:\n",
            "  commands: { key: ",
            $key,
            ", value: order }\n",
            "  history: { key: ",
            $key,
            ", value: payment",
            $events,
            " }\n",
            "producers: { web: { topics: [commands",
            $writer,
            "] } }\n",
            "aggregates:\n",
            "  account: { commands: commands, events: history, state: revenue, functions: account.rs }\n",
            "consumers: { log: { topics: [history] } }\n",
        )
    };
}

const EVENTS_EXPIRE: Rule = Rule {
    code: "aggregate::events-expire",
    severity: Severity::Error,
    summary: "An aggregate whose event topic deletes or compacts records.",
    why: "The events are the aggregate's source of truth. Once events are deleted, its state cannot be rebuilt or \
          audited.",
    example: accounts!("string", "", ""),
    fix: accounts!("string", ", retention: forever", ""),
};

const FOREIGN_WRITER: Rule = Rule {
    code: "aggregate::events-of-others",
    severity: Severity::Error,
    summary: "Another service that writes to the event topic of an aggregate.",
    why: "An aggregate applies only the events that it emits itself, so its state would diverge from its event log.",
    example: accounts!("string", ", retention: forever", ", history"),
    fix: accounts!("string", ", retention: forever", ""),
};

const NO_ID: Rule = Rule {
    code: "aggregate::no-id",
    severity: Severity::Error,
    summary: "Commands without a key.",
    why: "The key is the aggregate id: it identifies the account, order or basket that a command is for.",
    example: accounts!("none", ", retention: forever", ""),
    fix: accounts!("string", ", retention: forever", ""),
};

const NOT_TRANSITIVE: Rule = Rule {
    code: "aggregate::events-outgrown",
    severity: Severity::Warning,
    summary: "Event schemas whose compatibility level checks only the latest version.",
    why: "A replay reads the event log from the start, so a schema must be able to read every earlier version. Only a \
          transitive compatibility level checks this.",
    example: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { commands: { key: string, value: order }, history: { key: string, value: payment, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: order, functions: account.rs } }
consumers: { log: { topics: [history] } }
",
    fix: "\
schemas:
  order: schemas/order.avsc
  payment: { file: schemas/payment.avsc, compatibility: backward_transitive }
topics: { commands: { key: string, value: order }, history: { key: string, value: payment, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: order, functions: account.rs } }
consumers: { log: { topics: [history] } }
",
};

const NO_DECIDER: Rule = Rule {
    code: "aggregate::no-decider",
    severity: Severity::Error,
    summary: "An aggregate whose `functions` file has no `impl Aggregate` for it.",
    why: "That implementation is the decider: it turns commands into events and applies events to the state.",
    example: "\
topics: { commands: { key: string, value: long }, history: { key: string, value: long, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: long, functions: long.rs } }
consumers: { log: { topics: [history] } }
",
    fix: "\
topics: { commands: { key: string, value: long }, history: { key: string, value: long, retention: forever } }
producers: { web: { topics: [commands] } }
aggregates: { account: { commands: commands, events: history, state: long, functions: account.rs } }
consumers: { log: { topics: [history] } }
",
};

/// An example manifest with two event schemas, one of which is upcast to the other.
macro_rules! upcast {
    ($old:literal) => {
        concat!(
            "schemas:\n",
            "  order: schemas/order.avsc\n",
            "  payment: { file: schemas/payment.avsc, compatibility: full_transitive }\n",
            "  revenue: { file: schemas/revenue.avsc, compatibility: full_transitive }\n",
            "topics:\n",
            "  commands: { key: string, value: order }\n",
            "  history: { key: string, value: [payment, revenue], subject_name_strategy: topic_record, retention: forever }\n",
            "producers: { web: { topics: [commands] } }\n",
            "aggregates:\n",
            "  account:\n",
            "    { commands: commands, events: history, state: long, functions: account.rs, upcast: { ",
            $old,
            ": payment } }\n",
            "consumers: { log: { topics: [history] } }\n",
        )
    };
}

const UPCAST: Rule = Rule {
    code: "aggregate::upcast",
    severity: Severity::Error,
    summary: "An `upcast` between schemas that are not events of the aggregate, or a cycle of upcasts.",
    why: "An upcast converts an old event type to a newer one on read. The event topic must list both types for as \
          long as it holds old events.",
    example: upcast!("order"),
    fix: upcast!("revenue"),
};

pub(super) const RULES: &[Rule] = &[EVENTS_EXPIRE, FOREIGN_WRITER, NO_ID, NOT_TRANSITIVE, NO_DECIDER, UPCAST];

pub(super) fn check(topology: &Topology, users: &TopicUsers, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors().filter(|(service, _)| service.is_aggregate()) {
        findings.extend(no_decider(topology, service, processor));
        for stage in &processor.flow {
            match &stage.operation {
                Operation::Source { topic } => findings.extend(no_id(service, stage, &topology[topic.value])),
                Operation::Sink(sink) => {
                    let topic = &sink.topics[0];
                    findings.extend(expires(service, stage, &topology[topic.value]));
                    findings.extend(foreign_writers(topology, service, topic.value, users));
                    findings.extend(not_transitive(topology, service, &topology[topic.value]));
                    findings.extend(upcast(topology, service, processor, &topology[topic.value]));
                }
                _ => {}
            }
        }
    }
}

fn no_decider(topology: &Topology, service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let functions = processor.functions.as_ref()?;
    let (name, found) = (aggregate(&service.name), functions.aggregates.as_ref()?);
    if found.contains(&name) {
        return None;
    }
    let finding = NO_DECIDER
        .finding(format!("file `{}` has no decider for aggregate `{}`", functions.path, service.name))
        .label(functions.declared, format!("this file has no `impl Aggregate for {name}`"));
    Some(match (found.first(), skeleton(topology, processor, &name)) {
        (Some(other), _) => finding.help(format!("replace `{other}` with `{name}`")),
        (None, Some(skeleton)) => finding.help(format!("begin with this in `{}`:\n\n{skeleton}", functions.path)),
        (None, None) => finding,
    })
}

/// Reports the first invalid `upcast` of an aggregate.
fn upcast(topology: &Topology, service: &Service, processor: &Processor, events: &Topic) -> Option<Diagnostic> {
    let (upcasts, known) = (processor.upcasts(), topology.schemas_of(events.value.value));
    let finding =
        |what: &str, place| UPCAST.finding(format!("{what} aggregate `{}`", service.name)).label(place, "named here");
    let mut named = upcasts.iter().flat_map(|upcast| [&upcast.old, &upcast.new]);
    if let Some(other) = named.find(|schema| known.len() < 2 || !known.contains(&schema.value)) {
        let name = &topology[other.value].name;
        let finding = finding(&format!("schema `{name}` is not in the list of event types of"), other.location);
        let help = format!("add it to the list in `value` of topic `{}`", events.name);
        return Some(finding.help(help));
    }
    let comes_back = |upcast: &&Upcast| {
        let next = |schema| upcasts.iter().find(|upcast| upcast.old.value == schema).map(|upcast| upcast.new.value);
        iter::successors(Some(upcast.new.value), |schema| next(*schema))
            .take(upcasts.len())
            .any(|new| new == upcast.old.value)
    };
    let first = upcasts.iter().find(comes_back)?;
    let name = &topology[first.old.value].name;
    let finding = finding(&format!("event `{name}` is upcast to itself in"), first.old.location);
    Some(finding.help("upcast only from older event types to newer ones"))
}

fn no_id(service: &Service, stage: &Stage, commands: &Topic) -> Option<Diagnostic> {
    let (location, label, help) = match commands.key.value {
        Payload::Nothing => {
            (commands.key.location, "no key", "add `key: string` to the command topic and the event topic")
        }
        _ => (commands.null_keys?, "the key may be null", "remove `null_keys`"),
    };
    let message = format!("commands of aggregate `{}` have no key to identify the aggregate", service.name);
    Some(NO_ID.finding(message).label(location, label).label(stage.declared, "the commands are read here").help(help))
}

fn expires(service: &Service, stage: &Stage, events: &Topic) -> Option<Diagnostic> {
    let setting = |name: &str| events.config.get(name);
    // `plan` checks the retention of an external topic.
    if events.external.is_some() && !events.tombstones {
        return None;
    }
    let compacted = setting("cleanup.policy").filter(|policy| policy.value.contains("compact"));
    let limited = || setting("retention.bytes").filter(|bytes| bytes.value != "-1");
    let finding = EVENTS_EXPIRE.finding(format!("events of aggregate `{}` are not retained forever", service.name));
    let finding = match (compacted.or_else(limited), setting("retention.ms")) {
        (Some(setting), _) => finding.label(setting.location, "old events are eventually deleted"),
        (None, Some(retention)) if retention.value == "-1" => return None,
        (None, Some(retention)) => finding.label(retention.location, "older events are deleted"),
        (None, None) => finding.label(events.declared, "Kafka deletes records after 7 days by default"),
    };
    Some(
        finding
            .label(stage.declared, "the events are written here")
            .note("The events are the aggregate's source of truth, and deleted events cannot be replayed.")
            .help("write `retention: forever`, without compaction"),
    )
}

/// Reports event schemas whose compatibility level does not guarantee that old events stay readable.
fn not_transitive(topology: &Topology, service: &Service, events: &Topic) -> Option<Diagnostic> {
    let reads_all = |schema: &Schema| {
        let level = schema.settings.compatibility.as_ref().map(|level| level.value);
        matches!(level, Some(Level::BackwardTransitive | Level::FullTransitive))
    };
    let schemas = topology.schemas_of(events.value.value).into_iter().map(|schema| &topology[schema]);
    let schemas: Vec<&Schema> = schemas.filter(|schema| !reads_all(schema)).collect();
    let (first, others) = schemas.split_first()?;
    let names: Vec<String> = schemas.iter().map(|schema| format!("`{}`", schema.name)).collect();
    let (noun, need) = if others.is_empty() { ("schema", "needs") } else { ("schemas", "need") };
    let finding = NOT_TRANSITIVE.finding(format!(
        "{noun} {} of the events of aggregate `{}` {need} to be compatible only with the latest version",
        names.join(", "),
        service.name
    ));
    let place =
        |schema: &Schema| schema.settings.compatibility.as_ref().map_or(schema.declared, |level| level.location);
    Some(
        finding
            .label(place(first), "a later version may be unable to read the oldest events")
            .label(service.declared, "this aggregate replays its events from the start")
            .help("write `compatibility: backward_transitive`"),
    )
}

fn foreign_writers(topology: &Topology, service: &Service, events: TopicId, users: &TopicUsers) -> Option<Diagnostic> {
    let mut writers = users.writers[events.index()].iter().map(|(id, place)| (&topology[*id], place));
    let (other, place) = writers.find(|(writer, _)| writer.name != service.name)?;
    Some(
        FOREIGN_WRITER
            .finding(format!(
                "{} `{}` writes to the event topic of aggregate `{}`",
                other.noun(),
                other.name,
                service.name
            ))
            .label(*place, "the topic is written here")
            .label(service.declared, "this aggregate would never apply those events")
            .note("An aggregate applies only the events that it emits itself.")
            .help("send commands to the aggregate instead"),
    )
}
