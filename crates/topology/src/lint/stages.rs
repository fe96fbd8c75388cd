//! Checks that the output of every stage is used, and matches the type of its destination.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Operation, Payload, Processor, Service, Stage, Topic, TopicId, Topology};
use crate::rule::Rule;
use crate::source::Spanned;

const SINK_MISMATCH: Rule = Rule {
    code: "flow::sink-mismatch",
    severity: Severity::Error,
    summary: "A sink whose input has a different key or value type than its topic.",
    why: "Consumers deserialize records with the types that the topic declares.",
    example: "\
topics: { clicks: { value: string }, counts: { value: long } }
producers: { web: { topics: [clicks] } }
processors: { count: { flow: { in: { source: clicks }, out: { from: in, sink: counts } } } }
consumers: { log: { topics: [counts] } }
",
    fix: "\
topics: { clicks: { value: string }, counts: { value: string } }
producers: { web: { topics: [clicks] } }
processors: { count: { flow: { in: { source: clicks }, out: { from: in, sink: counts } } } }
consumers: { log: { topics: [counts] } }
",
};

const UNUSED_STAGE: Rule = Rule {
    code: "flow::unused-stage",
    severity: Severity::Warning,
    summary: "A stage that no other stage reads and that is not a sink.",
    why: "Its output is computed and then discarded.",
    example: "\
topics: { clicks: { value: string }, copies: { value: string } }
producers: { web: { topics: [clicks] } }
processors:
  copy:
    flow:
      in: { source: clicks }
      long: { from: in, filter: \"event.len() > 80\" }
      out: { from: in, sink: copies }
consumers: { log: { topics: [copies] } }
",
    fix: "\
topics: { clicks: { value: string }, copies: { value: string } }
producers: { web: { topics: [clicks] } }
processors:
  copy:
    flow:
      in: { source: clicks }
      long: { from: in, filter: \"event.len() > 80\" }
      out: { from: long, sink: copies }
consumers: { log: { topics: [copies] } }
",
};

const NO_SINK: Rule = Rule {
    code: "flow::no-sink",
    severity: Severity::Warning,
    summary: "A processor with neither a sink nor queryable state.",
    why: "The processor consumes records but has no output. A service that only acts on records should be a consumer.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
processors: { count: { flow: { in: { source: clicks } } } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { count: { topics: [clicks] } }
",
};

/// An example manifest that reads the late records of a stage.
macro_rules! late {
    ($stage:literal) => {
        concat!(
            "topics:\n",
            "  clicks: { key: string, value: string }\n",
            "  counts: { key: string, value: long }\n",
            "  missed: { key: string, value: string }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n",
            "  count:\n",
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            "      minutes: { from: clicks, window: { tumbling: 1m }, into: long, aggregate: count() }\n",
            "      counts: { from: minutes, sink: counts }\n",
            "      late: { late: ",
            $stage,
            " }\n",
            "      missed: { from: late, sink: missed }\n",
            "consumers: { log: { topics: [counts, missed] } }\n",
        )
    };
}

const LATE: Rule = Rule {
    code: "flow::never-late",
    severity: Severity::Error,
    summary: "A `late` stage whose input is not a windowed aggregate.",
    why: "Only a windowed aggregate has late records: those that arrive after their window has closed.",
    example: late!("clicks"),
    fix: late!("minutes"),
};

/// An example manifest that splits orders into branches.
macro_rules! orders {
    ($rest:literal) => {
        concat!(
            "topics: { totals: { value: long }, large: { value: long }, small: { value: long } }\n",
            "producers: { checkout: { topics: [totals] } }\n",
            "processors:\n",
            "  sort:\n",
            "    flow:\n",
            "      totals: { source: totals }\n",
            "      large: { from: totals, filter: event > 1000 }\n",
            "      large-out: { from: large, sink: large }\n",
            "      rest: { else: ",
            $rest,
            " }\n",
            "      rest-out: { from: rest, sink: small }\n",
            "consumers: { billing: { topics: [large, small] } }\n",
        )
    };
}

const ELSE: Rule = Rule {
    code: "flow::else-without-filter",
    severity: Severity::Error,
    summary: "An `else` stage whose input is not a filter.",
    why: "`else` emits the records that a filter rejects, and no other stage has such records.",
    example: orders!("totals"),
    fix: orders!("large"),
};

pub(super) const RULES: &[Rule] = &[SINK_MISMATCH, UNUSED_STAGE, NO_SINK, LATE, ELSE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors() {
        for stage in &processor.flow {
            let read = processor.inputs(stage).next();
            let is_routed = matches!(&stage.operation, Operation::Sink(sink) if sink.routes_by_type());
            let topics = stage.operation.sinks().iter();
            findings.extend(topics.filter_map(|topic| mismatch(topology, read?, topic, is_routed)));
            findings.extend(read.and_then(|read| match stage.operation {
                Operation::Late => never_late(read, stage),
                Operation::Else => no_filter(processor, read, stage),
                _ => None,
            }));
        }
        if processor.flow.iter().any(|stage| stage.operation.is_an_end()) {
            unused_stages(service, processor, findings);
        } else if !processor.flow.is_empty() {
            findings.push(no_sink(service));
        }
    }
}

/// Reports a `late` stage whose input `read` has no late records.
fn never_late(read: &Stage, stage: &Stage) -> Option<Diagnostic> {
    let has_windows = matches!(&read.operation, Operation::Aggregate(aggregate) if aggregate.window.is_some());
    (!has_windows).then(|| {
        LATE.finding(format!("stage `{}` has no late records", read.name))
            .label(stage.declared, "this stage emits late records")
            .label(read.declared, "not an aggregate with a `window`")
            .help("name an aggregate that has a `window`")
    })
}

/// Reports an `else` stage whose input `read` is not a filter.
fn no_filter(processor: &Processor, read: &Stage, stage: &Stage) -> Option<Diagnostic> {
    if let Operation::Filter { .. } = read.operation {
        return None;
    }
    let finding = ELSE
        .finding(format!("stage `{}` is not a filter, so `else` cannot read it", read.name))
        .label(stage.declared, "this stage emits the records that a filter rejects")
        .label(read.declared, format!("this is `{}`, not `filter`", read.operation.word()));
    let filter = processor.inputs(read).next().filter(|_| matches!(read.operation, Operation::Else));
    Some(match filter {
        Some(filter) => finding.help(format!(
            "the records that `{}` rejects are in stage `{}`; read that stage with `from`",
            read.name, filter.name
        )),
        None => finding.help("name a stage with `filter`"),
    })
}

/// Reports a type mismatch between `source` and the topic that it is written to. If values are routed by type
/// (`is_routed`), the module `sinks` checks them instead.
fn mismatch(topology: &Topology, source: &Stage, topic: &Spanned<TopicId>, is_routed: bool) -> Option<Diagnostic> {
    let target = &topology[topic.value];
    let (what, made, declared) = if !is_routed && !is_same(topology, source.value, target.value.value) {
        ("values", source.value, &target.value)
    } else if !is_same(topology, source.key, target.key.value) && !topology.is_same_key(source.key, target.key.value) {
        ("keys", source.key, &target.key)
    } else {
        return None;
    };
    let finding = SINK_MISMATCH
        .finding(format!("{what} of stage `{}` do not match topic `{}`", source.name, target.name))
        .label(topic.location, format!("{what} here are {}", describe(topology, made)))
        .label(declared.location, format!("the topic has {}", describe(topology, declared.value)))
        .label(source.declared, "the stage");
    Some(help(finding, topology, what, target, declared))
}

fn help(
    finding: Diagnostic,
    topology: &Topology,
    what: &str,
    target: &Topic,
    declared: &Spanned<Payload>,
) -> Diagnostic {
    match declared.value {
        Payload::Schema(id) if what == "values" => {
            finding.help(format!("put a `map` with `into: {}` before the sink", topology[id].name))
        }
        _ if what == "keys" => finding.note("Keys are unchanged unless a `key_by` replaces them.").help(format!(
            "put a `key_by` before the sink, or give topic `{}` the key type of this stage",
            target.name
        )),
        _ => finding.help("put a `map` before the sink, with the topic's value type as its `into`"),
    }
}

/// Whether the output type `left` can be written as the declared type `right`. Two schemas that define the same record
/// match, and `right` may list several schemas.
fn is_same(topology: &Topology, left: Payload, right: Payload) -> bool {
    match (left, right) {
        (Payload::Schema(left), Payload::Schema(right)) => topology.is_same_record(left, right),
        (Payload::Schema(_) | Payload::OneOf(_), Payload::OneOf(_)) => {
            let (made, declared) = (topology.schemas_of(left), topology.schemas_of(right));
            made.iter().all(|made| declared.iter().any(|declared| topology.is_same_record(*made, *declared)))
        }
        _ => left == right,
    }
}

fn describe(topology: &Topology, payload: Payload) -> String {
    match payload {
        Payload::Nothing => "none".to_owned(),
        Payload::Bytes => "`bytes`".to_owned(),
        Payload::String => "`string`".to_owned(),
        Payload::Int => "`int`".to_owned(),
        Payload::Long => "`long`".to_owned(),
        Payload::Schema(id) => format!("`{}`", topology[id].name),
        Payload::OneOf(choice) => {
            let names = topology[choice].schemas.iter().map(|schema| format!("`{}`", topology[schema.value].name));
            format!("one of {}", names.collect::<Vec<_>>().join(", "))
        }
    }
}

fn unused_stages(service: &Service, processor: &Processor, findings: &mut Vec<Diagnostic>) {
    let mut is_used = vec![false; processor.flow.len()];
    for input in processor.flow.iter().flat_map(|stage| &stage.inputs) {
        is_used[input.value.0] = true;
    }
    for (stage, is_used) in processor.flow.iter().zip(is_used) {
        if !is_used && !stage.operation.is_an_end() {
            findings.push(
                UNUSED_STAGE
                    .finding(format!(
                        "the output of stage `{}` of processor `{}` is not used",
                        stage.name, service.name
                    ))
                    .label(stage.declared, "no stage reads it")
                    .note("Its output is computed and then discarded.")
                    .help("remove the stage, or read it with `from` in another stage"),
            );
        }
    }
}

fn no_sink(service: &Service) -> Diagnostic {
    NO_SINK
        .finding(format!("processor `{}` writes no topic", service.name))
        .label(service.declared, "its flow has no sink")
        .note("The processor consumes records but has no output.")
        .help("add a stage with `sink`, or declare the service as a consumer")
}
