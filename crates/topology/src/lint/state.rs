//! Checks stateful stages: their keys, internal topics and state store settings.

use std::collections::BTreeMap;

use super::MAX_NAME_LENGTH;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Aggregate, Medium, Operation, Payload, Processor, Service, Stage, Topology, WindowShape};
use crate::name::TopicName;
use crate::rule::Rule;

/// An example manifest that counts clicks with the given stage.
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
    why: "These stages store their state per key.",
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
    summary: "Hopping windows that advance by more than their size.",
    why: "Records in the gap between two windows are not aggregated.",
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
    summary: "A second `suppress` downstream of a windowed aggregate.",
    why: "Only the first `suppress` distinguishes windows. The second buffers one value per key, so only the result \
          of the last window would be emitted.",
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

const RETRY_TOPICS: Rule = Rule {
    code: "flow::state-out-of-order",
    severity: Severity::Error,
    summary: "`retry_topics` on a stateful processor.",
    why: "A retry topic delivers a record after later records, so state would be updated out of order.",
    example: clicks!(
        "string",
        "      counts: { from: clicks, aggregate: count(), into: long }\n",
        "    on_error: { retry_topics: [1m] }\n"
    ),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", ""),
};

const INTERNAL_TOPIC_NAME: Rule = Rule {
    code: "flow::own-topic",
    severity: Severity::Error,
    summary: "An internal topic of a flow whose name is taken or too long.",
    why: "Changelog and repartition topics are named after the processor's group and the stage.",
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
    summary: "`store: disk` on a processor that has no state stores.",
    why: "`store: disk` moves global tables and the state stores of stateful stages to disk.",
    example: clicks!("string", "      counts: { from: clicks, into: long, map: \"1\" }\n", "    store: disk\n"),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", "    store: disk\n"),
};

const STANDBY_WITHOUT_STATE: Rule = Rule {
    code: "flow::standby-without-state",
    severity: Severity::Warning,
    summary: "`standby: true` on a stateless processor.",
    why: "Standby replicas copy state to other instances for fast failover. A stateless processor has no state to \
          copy.",
    example: clicks!("string", "      counts: { from: clicks, into: long, map: \"1\" }\n", "    standby: true\n"),
    fix: clicks!("string", "      counts: { from: clicks, aggregate: count(), into: long }\n", "    standby: true\n"),
};

pub(super) const RULES: &[Rule] =
    &[NO_KEY, GAPS, SUPPRESSED, RETRY_TOPICS, INTERNAL_TOPIC_NAME, NOT_ON_DISK, STANDBY_WITHOUT_STATE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    shared_topics(topology, findings);
    for (service, processor) in topology.processors() {
        internal_topic_names(topology, service, processor, findings);
        findings.extend(not_on_disk(service, processor));
        findings.extend(standby_without_state(service, processor));
    }
    for (service, processor) in topology.processors().filter(|(_, processor)| processor.has_state()) {
        findings.extend(stateful_retry_topics(service, processor));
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
    let fits = processor.flow.iter().any(|stage| stage.operation.fits_on_disk()) || processor.has_globals_on_disk();
    (!fits).then(|| {
        NOT_ON_DISK
            .finding(format!(
                "`store: disk` has no effect: processor `{}` has no state that can be stored on disk",
                service.name
            ))
            .label(state.location, "no stage uses this setting")
            .note("`store: disk` moves global tables and the state stores of stateful stages to disk.")
            .help("remove `store`")
    })
}

fn standby_without_state(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let standby = processor.standby.filter(|_| !processor.has_state())?;
    Some(
        STANDBY_WITHOUT_STATE
            .finding(format!("`standby` has no effect: processor `{}` is stateless", service.name))
            .label(standby, "no stage uses this setting")
            .note("A stateless processor fails over without restoring state.")
            .help("remove `standby`"),
    )
}

fn no_key(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let from = processor.written_input(stage).filter(|from| from.key == Payload::Nothing)?;
    Some(
        NO_KEY
            .finding(format!("stage `{}` has no keys, but a stateful stage reads it", from.name))
            .label(stage.declared, "this stage needs keys")
            .label(from.declared, "these records have no key")
            .help(format!("add an upstream stage such as `keyed: {{ from: {}, key_by: ... }}`", from.name)),
    )
}

fn gaps(stage: &Stage, aggregate: &Aggregate) -> Option<Diagnostic> {
    let window = aggregate.window.as_ref()?;
    let WindowShape::Regular { size, every } = window.shape else { return None };
    (every > size).then(|| {
        GAPS.finding(format!("windows of stage `{}` leave gaps", stage.name))
            .label(window.declared, format!("size {size:?}, advancing every {every:?}"))
            .note("Records in the gap between two windows are not aggregated.")
            .help("make `every` no longer than the window size")
    })
}

fn suppressed(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let (_, first) = processor.mapped_from(stage)?;
    let (_, window) =
        processor.windows_before(first).filter(|_| matches!(first.operation, Operation::Suppress { .. }))?;
    Some(
        SUPPRESSED
            .finding(format!("stage `{}` would drop window results", stage.name))
            .label(stage.declared, "one value for each key")
            .label(window.declared, "but a key has one in each window")
            .note("Only the result of the last window of each key would be emitted.")
            .help(format!("remove the stage, and increase the duration of `{}`", first.name)),
    )
}

fn stateful_retry_topics(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    (!processor.reading.on_error.retry_topics.is_empty()).then(|| {
        let finding = RETRY_TOPICS
            .finding(format!("processor `{}` is stateful and cannot use retry topics", service.name))
            .label(service.declared, "this processor has `retry_topics`")
            .note("A retry topic delivers a record after later records, so state would be updated out of order.")
            .help("remove `retry_topics`; `retries` retries a record in place and preserves the order");
        let enrichers = processor.enrichers().map(|(id, _)| processor.stage(id));
        enrichers.filter(|stage| stage.operation.has_state()).fold(finding, |finding, stage| {
            finding.label(stage.declared, "this `enrich` is stateful, because it does not read a `source`")
        })
    })
}

fn shared_topics(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut owners: BTreeMap<TopicName, &Stage> = BTreeMap::new();
    for (service, processor) in topology.processors() {
        for own in topology.flow_topics(service) {
            let (stage, name) = (processor.stage(own.role.stage()), own.name.clone());
            let Some(first) = owners.insert(own.name, stage) else { continue };
            findings.push(
                INTERNAL_TOPIC_NAME
                    .finding(format!(
                        "stages `{}` and `{}` would share the internal topic `{name}`",
                        first.name, stage.name
                    ))
                    .label(first.declared, "this stage")
                    .label(stage.was.as_ref().map_or(stage.declared, |was| was.location), "and this one")
                    .note("Internal topics are named after the group and the stage, or the stage's `was`.")
                    .help("rename one of the stages, or give its processor another `group`"),
            );
        }
    }
}

fn internal_topic_names(topology: &Topology, service: &Service, processor: &Processor, findings: &mut Vec<Diagnostic>) {
    let longest = processor.flow_topic_names().into_iter().max_by_key(String::len);
    if let Some(name) = longest.filter(|name| name.len() > MAX_NAME_LENGTH) {
        findings.push(
            INTERNAL_TOPIC_NAME
                .finding(format!("internal topic names of processor `{}` are too long", service.name))
                .label(service.declared, format!("an internal topic name would have {} characters", name.len()))
                .note(format!("A topic name has at most {MAX_NAME_LENGTH} characters."))
                .help("use a shorter `group` or shorter stage names"),
        );
    }
    for own in topology.flow_topics(service) {
        let taken = topology.topics.iter().find(|topic| topic.name == own.name);
        findings.extend(taken.map(|topic| {
            INTERNAL_TOPIC_NAME
                .finding(format!(
                    "topic `{}` has the name of an internal topic of processor `{}`",
                    topic.name, service.name
                ))
                .label(topic.declared, "this topic")
                .label(service.declared, "this processor creates a topic with the same name")
                .help("rename the topic, or give the processor another `group`")
        }));
    }
}
