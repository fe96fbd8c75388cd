//! Stages that keep something for each key: whether they have keys, and topics of their own to keep it in.

use std::collections::BTreeMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Aggregate, Medium, Operation, Payload, Processor, Reading, Service, Stage, Topology, WindowShape};
use crate::name::TopicName;

/// Kafka's limit for names of topics.
const LONGEST_NAME: usize = 249;

/// A manifest that counts clicks, with something in the place of the stage that does.
macro_rules! clicks {
    ($key:literal, $counts:literal, $more:literal) => {
        concat!(
            "topics: { clicks: { key: ",
            $key,
            ", value: string }, counts: { key: string, value: long } }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n",
            "  count:\n",
            $more,
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            $counts,
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

const NO_KEY: Rule = Rule {
    code: "flow::no-key",
    severity: Severity::Error,
    summary: "An `aggregate`, a `dedupe`, a `suppress`, a `process` or a `to_table` over records without a key.",
    why: "They keep something for each key.",
    example: clicks!("none", "      counts: { from: clicks, aggregate: count(), into: long }\n", ""),
    fix: clicks!(
        "none",
        "      pages: { from: clicks, key_by: event }\n      counts: { from: pages, aggregate: count(), into: long }\n",
        ""
    ),
};

const GAPS: Rule = Rule {
    code: "flow::gaps-between-windows",
    severity: Severity::Warning,
    summary: "Hopping windows that begin later than the last one ended.",
    why: "Records between two windows are in none, and nobody counts them.",
    example: clicks!(
        "string",
        "      counts: { from: clicks, window: { hopping: 1m, every: 5m }, aggregate: count(), into: long }\n",
        ""
    ),
    fix: clicks!(
        "string",
        "      counts: { from: clicks, window: { hopping: 5m, every: 1m }, aggregate: count(), into: long }\n",
        ""
    ),
};

const SUPPRESSED: Rule = Rule {
    code: "flow::suppressed-windows",
    severity: Severity::Error,
    summary: "A second `suppress` behind an aggregate over windows.",
    why: "It keeps one value for each key, and a key has one in each window: only that of the last window would be left. The first \
          one knows the windows.",
    example: clicks!(
        "string",
        "      minutes: { from: clicks, window: { tumbling: 1m }, aggregate: count(), into: long }\n      few: { from: minutes, suppress: 5s }\n      counts: { from: few, suppress: 5s }\n",
        ""
    ),
    fix: clicks!(
        "string",
        "      minutes: { from: clicks, window: { tumbling: 1m }, aggregate: count(), into: long }\n      counts: { from: minutes, suppress: 10s }\n",
        "    idle: 1m\n"
    ),
};

const TRIED_LATER: Rule = Rule {
    code: "flow::state-out-of-order",
    severity: Severity::Error,
    summary: "`retry_topics` of a processor that keeps state.",
    why: "A record that is tried again after others would change state as if it had come after them.",
    example: clicks!(
        "string",
        "      counts: { from: clicks, aggregate: count(), into: long }\n",
        "    on_error: { retry_topics: [1m] }\n"
    ),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", ""),
};

const OWN_TOPIC: Rule = Rule {
    code: "flow::own-topic",
    severity: Severity::Error,
    summary: "A topic that a flow keeps for itself, whose name is too long or another topic's.",
    why: "A processor writes what it keeps to topics that are called after its group and the stage.",
    example: "\
topics: { clicks: { key: string, value: string }, t-count-counts-changelog: { key: string, value: long } }
producers: { web: { topics: [clicks] } }
processors:
  count:
    group: t-count
    flow:
      clicks: { source: clicks }
      counts: { from: clicks, aggregate: count(), into: long }
      out: { from: counts, sink: t-count-counts-changelog }
consumers: { log: { topics: [t-count-counts-changelog] } }
",
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", ""),
};

const NOT_ON_DISK: Rule = Rule {
    code: "flow::nothing-on-disk",
    severity: Severity::Warning,
    summary: "`store: disk` of a processor that has nothing to put there.",
    why: "On disk are tables, and aggregates without windows. What only lasts a while is always in memory.",
    example: clicks!(
        "string",
        "      counts: { from: clicks, window: { tumbling: 1m }, aggregate: count(), into: long }\n",
        "    store: disk\n"
    ),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", "    store: disk\n"),
};

const STANDBY_WITHOUT_STATE: Rule = Rule {
    code: "flow::standby-without-state",
    severity: Severity::Warning,
    summary: "`standby: true` of a processor that keeps nothing.",
    why: "Every instance then has a copy of what the others keep, so that it can go on at once where one of them ends.",
    example: clicks!("string", "      counts: { from: clicks, into: long, map: \"1\" }\n", "    standby: true\n"),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", "    standby: true\n"),
};

pub(super) const RULES: &[Rule] = &[NO_KEY, GAPS, SUPPRESSED, TRIED_LATER, OWN_TOPIC, NOT_ON_DISK, STANDBY_WITHOUT_STATE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    shared_topics(topology, findings);
    for (service, processor) in topology.processors() {
        own_topics(topology, service, processor, findings);
        findings.extend(not_on_disk(service, processor));
        findings.extend(standby_without_state(service, processor));
    }
    for (service, processor) in topology.processors().filter(|(_, processor)| processor.has_state()) {
        findings.extend(tried_later(service, &processor.reading));
        for stage in &processor.flow {
            if matches!(
                stage.operation,
                Operation::Table { .. }
                    | Operation::Aggregate(_)
                    | Operation::Dedupe { .. }
                    | Operation::Suppress { .. }
                    | Operation::Process { .. }
            ) {
                findings.extend(no_key(processor, stage));
            }
            if matches!(stage.operation, Operation::Suppress { .. }) {
                findings.extend(suppressed(processor, stage));
            }
            let Operation::Aggregate(aggregate) = &stage.operation else { continue };
            findings.extend(gaps(stage, aggregate));
        }
    }
}

fn not_on_disk(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let state = processor.state.as_ref().filter(|state| state.value == Medium::Disk)?;
    let fits = processor.flow.iter().any(|stage| stage.operation.fits_on_disk());
    (!fits).then(|| {
        NOT_ON_DISK
            .finding(format!("processor `{}` has nothing to put on disk", service.name))
            .label(state.location, "no stage follows this")
            .note("On disk are tables, and aggregates without windows. What only lasts a while is always in memory.")
            .help("remove `store`")
    })
}

fn standby_without_state(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let standby = processor.standby.filter(|_| !processor.has_state())?;
    Some(
        STANDBY_WITHOUT_STATE
            .finding(format!("processor `{}` keeps nothing that there could be copies of", service.name))
            .label(standby, "no stage follows this")
            .note("It is ready at once on any instance as it is.")
            .help("remove `standby`"),
    )
}

fn no_key(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let from = processor.inputs(stage).next().filter(|from| from.key == Payload::Nothing)?;
    Some(
        NO_KEY
            .finding(format!("records of stage `{}` have no key to be told apart by", from.name))
            .label(stage.declared, "this stage needs keys")
            .label(from.declared, "nothing is a key here")
            .help(format!("put a stage before it such as `keyed: {{ from: {}, key_by: ... }}`", from.name)),
    )
}

fn gaps(stage: &Stage, aggregate: &Aggregate) -> Option<Diagnostic> {
    let window = aggregate.window.as_ref()?;
    let WindowShape::Regular { size, every } = window.shape else { return None };
    (every > size).then(|| {
        GAPS.finding(format!("windows of stage `{}` leave gaps", stage.name))
            .label(window.declared, format!("{size:?} long, every {every:?}"))
            .note("Records between two windows are in none.")
            .help("let a window begin at least as often as one is long")
    })
}

fn suppressed(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let (_, first) = processor.mapped_from(stage)?;
    let (_, window) =
        processor.windows_before(first).filter(|_| matches!(first.operation, Operation::Suppress { .. }))?;
    Some(
        SUPPRESSED
            .finding(format!("stage `{}` would leave out windows", stage.name))
            .label(stage.declared, "one value for each key")
            .label(window.declared, "but a key has one in each window")
            .note("Of several windows only the value of the last one would be left.")
            .help(format!("remove the stage, and let `{}` wait for longer", first.name)),
    )
}

fn tried_later(service: &Service, reading: &Reading) -> Option<Diagnostic> {
    (!reading.on_error.retry_topics.is_empty()).then(|| {
        TRIED_LATER
            .finding(format!("processor `{}` keeps state and cannot try records again later", service.name))
            .label(service.declared, "this processor has `retry_topics`")
            .note("A record that comes after others would change state as if it had been written after them.")
            .help("leave `retry_topics` out; `retries` try a record again before the next one")
    })
}

/// Stages whose state or records would be in one topic.
fn shared_topics(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut owners: BTreeMap<TopicName, &Stage> = BTreeMap::new();
    for (service, processor) in topology.processors() {
        for own in topology.flow_topics(service) {
            let (stage, name) = (processor.stage(own.role.stage()), own.name.clone());
            let Some(first) = owners.insert(own.name, stage) else { continue };
            findings.push(
                OWN_TOPIC
                    .finding(format!("stages `{}` and `{}` would both have the topic `{name}`", first.name, stage.name))
                    .label(first.declared, "this stage")
                    .label(stage.was.as_ref().map_or(stage.declared, |was| was.location), "and this one")
                    .note("Topics of a stage are called after the group, and after the stage or what it `was`.")
                    .help("give one of the two another name, or its processor another `group`"),
            );
        }
    }
}

fn own_topics(topology: &Topology, service: &Service, processor: &Processor, findings: &mut Vec<Diagnostic>) {
    let longest = processor.own_topic_names().into_iter().max_by_key(String::len);
    if let Some(name) = longest.filter(|name| name.len() > LONGEST_NAME) {
        findings.push(
            OWN_TOPIC
                .finding(format!("names of processor `{}` and its stages are too long", service.name))
                .label(service.declared, format!("a topic of its own would have {} characters", name.len()))
                .note(format!("Names of topics have at most {LONGEST_NAME} characters."))
                .help("write a shorter `group`, or shorter names of stages"),
        );
    }
    for own in topology.flow_topics(service) {
        let taken = topology.topics.iter().find(|topic| topic.name == own.name);
        findings.extend(taken.map(|topic| {
            OWN_TOPIC
                .finding(format!("topic `{}` has the name of one that processor `{}` keeps", topic.name, service.name))
                .label(topic.declared, "this topic")
                .label(service.declared, "this processor makes its own")
                .help("rename the topic, or give the processor another `group`")
        }));
    }
}
