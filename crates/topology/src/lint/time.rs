//! Checks stages that depend on event time: windows, grace periods and idle timeouts.

use std::time::Duration;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Aggregate, Join, Lateness, Operation, Processor, Service, Stage, StageId, Then, Topology, Window, WindowShape,
};
use crate::rule::Rule;

/// An example manifest that counts clicks in windows.
macro_rules! windows {
    ($window:literal, $more:literal) => {
        concat!(
            "topics: { clicks: { key: string, value: string }, counts: { key: string, value: long } }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n  count:\n",
            $more,
            "    flow:\n      clicks: { source: clicks }\n",
            "      counts: { from: clicks, window: { ",
            $window,
            " }, aggregate: count(), into: long }\n",
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

const UNEVEN: Rule = Rule {
    code: "flow::uneven-windows",
    severity: Severity::Warning,
    summary: "Hopping windows whose size is not a multiple of `every`.",
    why: "Depending on their timestamp, some records fall into one more window than others, so totals across windows \
          weight them unevenly.",
    example: windows!("hopping: 5m, every: 2m", ""),
    fix: windows!("hopping: 6m, every: 2m", ""),
};

const LONG_GRACE: Rule = Rule {
    code: "flow::grace-longer-than-window",
    severity: Severity::Warning,
    summary: "A window whose grace period is longer than its size.",
    why: "The two values are easily swapped. All windows within the grace period are open at once, and \
          `emit: final` waits for the whole grace period.",
    example: windows!("tumbling: 10s, grace: 1m", ""),
    fix: windows!("tumbling: 1m, grace: 10s", ""),
};

const NO_DLQ: Rule = Rule {
    code: "flow::late-without-dlq",
    severity: Severity::Error,
    summary: "`late: dead_letter` in a processor without a dead-letter topic, or together with a `late` stage.",
    why: "With `late: dead_letter`, a late record fails. Without a dead-letter topic it stops the service or is \
          skipped, and a `late` stage never receives failed records.",
    example: windows!("tumbling: 1m, late: dead_letter", ""),
    fix: windows!("tumbling: 1m, late: dead_letter", "    on_error: { then: dead_letter }\n"),
};

const WAITS: Rule = Rule {
    code: "flow::waits-for-records",
    severity: Severity::Advice,
    summary: "A stage that waits for stream time to advance, in a processor without `idle`.",
    why: "Stream time (the watermark) advances only when records arrive. On an idle partition the last window stays \
          open, suppressed results are not emitted, and timers do not fire.",
    example: windows!("tumbling: 1m, emit: final", ""),
    fix: windows!("tumbling: 1m, emit: final", "    idle: 30s\n"),
};

const NEEDLESS_IDLE: Rule = Rule {
    code: "flow::nothing-waits",
    severity: Severity::Warning,
    summary: "`idle` on a processor in which no stage waits for stream time to advance.",
    why: "The idle timeout closes windows with `emit: final`, releases records buffered by `suppress` and \
          stream-stream joins, and fires timers. All other stages emit immediately.",
    example: windows!("tumbling: 1m", "    idle: 30s\n"),
    fix: windows!("tumbling: 1m, emit: final", "    idle: 30s\n"),
};

const APPEND_TIME: Rule = Rule {
    code: "flow::append-time",
    severity: Severity::Warning,
    summary: "A window or time-based join over a topic with broker-assigned timestamps.",
    why: "With `LogAppendTime`, a record's timestamp is its ingestion time, not its event time. A delayed or \
          rewritten record is then assigned to the wrong window.",
    example: "\
topics:
  clicks: { key: string, value: long, config: { message.timestamp.type: LogAppendTime } }
  counts: { key: string, value: long }
producers: { web: { topics: [clicks] } }
processors:
  count:
    flow:
      clicks: { source: clicks }
      counts: { from: clicks, window: { tumbling: 1m }, aggregate: count(), into: long }
      out: { from: counts, sink: counts }
consumers: { log: { topics: [counts] } }
",
    fix: "\
topics:
  clicks: { key: string, value: long, config: { message.timestamp.type: LogAppendTime } }
  counts: { key: string, value: long }
producers: { web: { topics: [clicks] } }
processors:
  count:
    flow:
      clicks: { source: clicks, time: event }
      counts: { from: clicks, window: { tumbling: 1m }, aggregate: count(), into: long }
      out: { from: counts, sink: counts }
consumers: { log: { topics: [counts] } }
",
};

const OUTLASTS_TOPIC: Rule = Rule {
    code: "flow::window-outlasts-topic",
    severity: Severity::Warning,
    summary: "A window or join whose duration, including grace, exceeds the retention of its source topic.",
    why: "Existing state does not depend on the source topic. But `replay` and `processors reset` rebuild state from \
          that topic, which would not hold all records of even one window.",
    example: "\
topics: { clicks: { key: string, value: string, retention: 1d }, counts: { key: string, value: long } }
producers: { web: { topics: [clicks] } }
processors:
  count:
    flow:
      clicks: { source: clicks }
      counts: { from: clicks, window: { tumbling: 7d }, aggregate: count(), into: long }
      out: { from: counts, sink: counts }
consumers: { log: { topics: [counts] } }
",
    fix: "\
topics: { clicks: { key: string, value: string, retention: 14d }, counts: { key: string, value: long } }
producers: { web: { topics: [clicks] } }
processors:
  count:
    flow:
      clicks: { source: clicks }
      counts: { from: clicks, window: { tumbling: 7d }, aggregate: count(), into: long }
      out: { from: counts, sink: counts }
consumers: { log: { topics: [counts] } }
",
};

pub(super) const RULES: &[Rule] = &[UNEVEN, LONG_GRACE, NO_DLQ, WAITS, NEEDLESS_IDLE, APPEND_TIME, OUTLASTS_TOPIC];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors() {
        findings.extend(idleness(service, processor));
        for (index, stage) in processor.flow.iter().enumerate() {
            if let Operation::Aggregate(Aggregate { window: Some(window), .. }) = &stage.operation {
                findings.extend(uneven(stage, window));
                let is_required =
                    || super::ordering::required_grace(topology, processor, StageId(index)) > window.length();
                findings.extend(long_grace(stage, window).filter(|_| !is_required()));
                findings.extend(no_dlq(processor, stage, window));
            }
            let Some(span) = span(stage) else { continue };
            for source in sources(processor, StageId(index)) {
                findings.extend(append_time(topology, stage, source));
                findings.extend(outlasts_topic(topology, (stage, span), source));
            }
        }
    }
}

/// Reports a window with `late: dead_letter` whose late records cannot be dead-lettered.
fn no_dlq(processor: &Processor, stage: &Stage, window: &Window) -> Option<Diagnostic> {
    if window.late.value != Lateness::DeadLetter {
        return None;
    }
    let finding = |message: String| NO_DLQ.finding(message).label(window.late.location, "late records fail");
    let reads_late = |other: &&Stage| {
        matches!(other.operation, Operation::Late) && processor.inputs(other).any(|read| read.name == stage.name)
    };
    if let Some(reader) = processor.flow.iter().find(reads_late) {
        let finding = finding(format!("stage `{}` never receives the late records of `{}`", reader.name, stage.name));
        return Some(
            finding
                .label(reader.declared, "so none reaches this stage")
                .help("remove this stage, or remove `late` from the window"),
        );
    }
    (processor.reading.on_error.then != Then::DeadLetter).then(|| {
        finding(format!("late records of stage `{}` cannot be dead-lettered", stage.name))
            .note("The processor's `on_error` determines what happens to a failed record.")
            .help("add `on_error: { then: dead_letter }` to the processor")
    })
}

/// The time span of a stage's window or join, if it is time-based.
fn span(stage: &Stage) -> Option<Duration> {
    match &stage.operation {
        Operation::Aggregate(Aggregate { window: Some(window), .. }) => {
            Some(window.length().saturating_add(window.grace))
        }
        Operation::Join(Join { within: Some(within), .. }) => {
            Some(within.before.max(within.after).saturating_add(within.grace))
        }
        _ => None,
    }
}

/// The source stages whose records reach a stage.
fn sources(processor: &Processor, stage: StageId) -> impl Iterator<Item = &Stage> {
    let before = processor.leading_to(stage).into_iter().map(|id| processor.stage(id));
    before.filter(|stage| matches!(stage.operation, Operation::Source { .. }))
}

fn uneven(stage: &Stage, window: &Window) -> Option<Diagnostic> {
    let WindowShape::Regular { size, every } = window.shape else { return None };
    let fewest = size.as_millis().checked_div(every.as_millis())?;
    (every < size && !size.as_millis().is_multiple_of(every.as_millis())).then(|| {
        UNEVEN
            .finding(format!("records fall into either {fewest} or {} windows of stage `{}`", fewest + 1, stage.name))
            .label(window.declared, format!("size {size:?}, advancing every {every:?}"))
            .note("Totals across windows weight records unevenly.")
            .help("make the window size a multiple of `every`")
    })
}

fn long_grace(stage: &Stage, window: &Window) -> Option<Diagnostic> {
    let (length, grace) = (window.length(), window.grace);
    (grace > length).then(|| {
        LONG_GRACE
            .finding(format!("windows of stage `{}` are shorter than their grace period", stage.name))
            .label(window.declared, format!("size {length:?}, grace period {grace:?}"))
            .note("All windows within the grace period are open at once.")
            .help(format!("if records do arrive this late, add `allow: {{ {}: REASON }}`", LONG_GRACE.code))
    })
}

fn idleness(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    // A `process` waits only if its code sets timers, so it neither requires `idle` nor makes `idle` needless.
    // A `ttl` requires it only if other tasks wait for the deletions, because state does not grow without records.
    let holds_back = |stage: &&Stage| stage.fires();
    let is_awaited = |stage: &Stage| {
        let writers = processor.event_time().shuffles.into_iter().flat_map(|shuffle| shuffle.writers);
        writers.flat_map(|writer| writer.after).any(|id| processor.stage(id).name == stage.name)
    };
    let surely_waits = |stage: &&Stage| {
        stage.operation.holds_back().is_some_and(|time| !time.is_zero()) || (stage.ttl.is_some() && is_awaited(stage))
    };
    match &processor.idle {
        None => processor.flow.iter().find(surely_waits).map(|stage| {
            WAITS
                .finding(format!("stage `{}` emits nothing while its input is idle", stage.name))
                .label(stage.declared, "this stage waits for stream time to advance")
                .note(
                    "Stream time advances only when records arrive, so the last results of an idle partition are \
                     delayed.",
                )
                .help(format!(
                    "add `idle: 1m` to processor `{}` to advance stream time after a minute without records",
                    service.name
                ))
        }),
        Some(idle) => processor.flow.iter().find(holds_back).is_none().then(|| {
            NEEDLESS_IDLE
                .finding(format!(
                    "`idle` has no effect: no stage of processor `{}` waits for stream time",
                    service.name
                ))
                .label(idle.location, "no stage uses this setting")
                .note("Windows emit every update immediately, unless they have `emit: final`.")
                .help("remove `idle`")
        }),
    }
}

fn append_time(topology: &Topology, stage: &Stage, source: &Stage) -> Option<Diagnostic> {
    let topic = &topology[source.operation.source().filter(|_| source.time.is_none())?.value];
    let kind = topic.config.get("message.timestamp.type").filter(|kind| kind.value == "LogAppendTime")?;
    Some(
        APPEND_TIME
            .finding(format!(
                "stage `{}` uses the ingestion time of topic `{}` instead of event time",
                stage.name, topic.name
            ))
            .label(stage.declared, "this stage depends on timestamps")
            .label(kind.location, "brokers overwrite the timestamp of each record")
            .note("A delayed record is assigned to a window by its arrival time, not by its event time.")
            .help(format!("set the event time on stage `{}`, such as `time: created_at`", source.name)),
    )
}

fn outlasts_topic(topology: &Topology, (stage, span): (&Stage, Duration), source: &Stage) -> Option<Diagnostic> {
    let topic = &topology[source.operation.source()?.value];
    let retention = topic.config.get("retention.ms")?;
    let retained = Duration::from_millis(retention.value.parse().ok()?);
    (retained < span).then(|| {
        OUTLASTS_TOPIC
            .finding(format!("stage `{}` spans more time than topic `{}` retains", stage.name, topic.name))
            .label(stage.declared, format!("{span:?}, including the grace period"))
            .label(retention.location, format!("{retained:?}"))
            .note("`replay` and `processors reset` would not find all records of even one window.")
            .help("increase the retention of the topic")
    })
}
