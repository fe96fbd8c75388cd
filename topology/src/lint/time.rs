//! Stages that go by time: whether their windows are what somebody means, and whether time passes for them as it should.

use std::time::Duration;

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{
    Aggregate, Join, Lateness, Operation, Processor, Service, Stage, StageId, Then, Topology, Window, WindowShape,
};

/// A manifest that counts clicks in windows.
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
    summary: "Hopping windows whose length is no multiple of `every`.",
    why: "Some records are in one window more than others, by when they come: totals of several windows count them unevenly.",
    example: windows!("hopping: 5m, every: 2m", ""),
    fix: windows!("hopping: 6m, every: 2m", ""),
};

const LONG_GRACE: Rule = Rule {
    code: "flow::grace-longer-than-window",
    severity: Severity::Warning,
    summary: "Windows that take late records for longer than they last.",
    why: "The two are easily mistaken for each other. All windows within the grace are open at once, and in memory, and \
          `emit: final` waits for all of it.",
    example: windows!("tumbling: 10s, grace: 1m", ""),
    fix: windows!("tumbling: 1m, grace: 10s", ""),
};

const NO_LETTERS: Rule = Rule {
    code: "flow::late-without-dlq",
    severity: Severity::Error,
    summary: "`late: dead_letter` in a processor that has no dead letters, or beside a stage that reads what is late.",
    why: "A late record fails then. It would stop the service or be skipped, and no stage gets what has failed.",
    example: windows!("tumbling: 1m, late: dead_letter", ""),
    fix: windows!("tumbling: 1m, late: dead_letter", "    on_error: { then: dead_letter }\n"),
};

const WAITS: Rule = Rule {
    code: "flow::waits-for-records",
    severity: Severity::Advice,
    summary: "A stage that waits for time to pass, in a processor without `idle`.",
    why: "Time is that of the records. While none comes to a partition, its last window does not end, what is held back stays, and \
          no timer rings.",
    example: windows!("tumbling: 1m, emit: final", ""),
    fix: windows!("tumbling: 1m, emit: final", "    idle: 30s\n"),
};

const NEEDLESS_IDLE: Rule = Rule {
    code: "flow::nothing-waits",
    severity: Severity::Warning,
    summary: "`idle` of a processor in which no stage waits for time to pass.",
    why: "It lets windows with `emit: final` end, `suppress` and joins of streams pass on what has waited, and timers ring. Other \
          stages pass on at once.",
    example: windows!("tumbling: 1m", "    idle: 30s\n"),
    fix: windows!("tumbling: 1m, emit: final", "    idle: 30s\n"),
};

const APPEND_TIME: Rule = Rule {
    code: "flow::append-time",
    severity: Severity::Warning,
    summary: "Windows or joins by time over a topic whose brokers set the time of each record.",
    why: "With `LogAppendTime`, a record has the time at which it arrived. One that was on its way for long, or is written again, \
          counts in another window than the one in which it happened.",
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

const FORGOTTEN: Rule = Rule {
    code: "flow::window-outlasts-topic",
    severity: Severity::Warning,
    summary: "Windows or joins that last longer, with their grace, than the topic keeps records.",
    why: "What is kept of them does not depend on the topic. But `replay` and `processors reset` make it anew from there, and would \
          not find all records of even one window.",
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

pub(super) const RULES: &[Rule] = &[UNEVEN, LONG_GRACE, NO_LETTERS, WAITS, NEEDLESS_IDLE, APPEND_TIME, FORGOTTEN];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors() {
        findings.extend(idleness(service, processor));
        for (index, stage) in processor.flow.iter().enumerate() {
            if let Operation::Aggregate(Aggregate { window: Some(window), .. }) = &stage.operation {
                findings.extend(uneven(stage, window));
                findings.extend(long_grace(stage, window));
                findings.extend(no_letters(processor, stage, window));
            }
            let Some(span) = span(stage) else { continue };
            for source in sources(processor, StageId(index)) {
                findings.extend(append_time(topology, stage, source));
                findings.extend(forgotten(topology, (stage, span), source));
            }
        }
    }
}

/// What keeps late records from becoming the dead letters that a window asks for.
fn no_letters(processor: &Processor, stage: &Stage, window: &Window) -> Option<Diagnostic> {
    if window.late.value != Lateness::DeadLetter {
        return None;
    }
    let finding = |message: String| NO_LETTERS.finding(message).label(window.late.location, "late records fail");
    let reads_late = |other: &&Stage| {
        matches!(other.operation, Operation::Late) && processor.inputs(other).any(|read| read.name == stage.name)
    };
    if let Some(reader) = processor.flow.iter().find(reads_late) {
        let finding = finding(format!("stage `{}` gets none of the late records of `{}`", reader.name, stage.name));
        return Some(
            finding.label(reader.declared, "so none comes here").help("remove this stage, or `late` of the window"),
        );
    }
    (processor.reading.on_error.then != Then::DeadLetter).then(|| {
        finding(format!("late records of stage `{}` cannot become dead letters", stage.name))
            .note("What becomes of a record that fails is up to `on_error` of its processor.")
            .help("write `on_error: { then: dead_letter }` beside `flow`")
    })
}

/// For how long records belong together in a stage, if that goes by their times.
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

/// The sources whose records come to a stage.
fn sources(processor: &Processor, stage: StageId) -> impl Iterator<Item = &Stage> {
    let before = processor.leading_to(stage).into_iter().map(|id| processor.stage(id));
    before.filter(|stage| matches!(stage.operation, Operation::Source { .. }))
}

fn uneven(stage: &Stage, window: &Window) -> Option<Diagnostic> {
    let WindowShape::Regular { size, every } = window.shape else { return None };
    let fewest = size.as_millis().checked_div(every.as_millis())?;
    (every < size && !size.as_millis().is_multiple_of(every.as_millis())).then(|| {
        UNEVEN
            .finding(format!("records are in {fewest} or in {} windows of stage `{}`", fewest + 1, stage.name))
            .label(window.declared, format!("{size:?} long, every {every:?}"))
            .note("Totals of several windows count them unevenly.")
            .help("make the length a multiple of `every`")
    })
}

fn long_grace(stage: &Stage, window: &Window) -> Option<Diagnostic> {
    let (length, grace) = (window.length(), window.grace);
    (grace > length).then(|| {
        LONG_GRACE
            .finding(format!("windows of stage `{}` are shorter than their grace", stage.name))
            .label(window.declared, format!("{length:?} long, and open for {grace:?} more"))
            .note("All windows within the grace are open at once, and in memory.")
            .help(format!("if records do come so late, say so with `allow: {{ {}: REASON }}`", LONG_GRACE.code))
    })
}

fn idleness(service: &Service, processor: &Processor) -> Option<Diagnostic> {
    // Whether a process sets timers, only its code knows.
    let holds_back = |stage: &&Stage| stage.operation.holds_back().is_some();
    let surely_waits = |stage: &&Stage| stage.operation.holds_back().is_some_and(|time| !time.is_zero());
    match &processor.idle {
        None => processor.flow.iter().find(surely_waits).map(|stage| {
            WAITS
                .finding(format!("stage `{}` passes on nothing while no records come", stage.name))
                .label(stage.declared, "it waits for a later record")
                .note("Time is that of the records, so the last results of a quiet partition wait with it.")
                .help(format!(
                    "add `idle: 1m` to processor `{}`, to let time pass after a minute without records",
                    service.name
                ))
        }),
        Some(idle) => processor.flow.iter().find(holds_back).is_none().then(|| {
            NEEDLESS_IDLE
                .finding(format!("nothing in processor `{}` waits for time to pass", service.name))
                .label(idle.location, "no stage follows this")
                .note("Windows pass on every change at once, unless they have `emit: final`.")
                .help("remove `idle`")
        }),
    }
}

fn append_time(topology: &Topology, stage: &Stage, source: &Stage) -> Option<Diagnostic> {
    let topic = &topology[source.operation.source().filter(|_| source.time.is_none())?.value];
    let kind = topic.config.get("message.timestamp.type").filter(|kind| kind.value == "LogAppendTime")?;
    Some(
        APPEND_TIME
            .finding(format!("stage `{}` goes by when records have arrived in `{}`", stage.name, topic.name))
            .label(stage.declared, "this stage goes by time")
            .label(kind.location, "brokers replace the time of each record")
            .note("A record that was on its way for long counts in another window than the one in which it happened.")
            .help(format!("give stage `{}` the time of the event, such as `time: created_at`", source.name)),
    )
}

fn forgotten(topology: &Topology, (stage, span): (&Stage, Duration), source: &Stage) -> Option<Diagnostic> {
    let topic = &topology[source.operation.source()?.value];
    let retention = topic.config.get("retention.ms")?;
    let kept = Duration::from_millis(retention.value.parse().ok()?);
    (kept < span).then(|| {
        FORGOTTEN
            .finding(format!("stage `{}` goes over more time than topic `{}` keeps", stage.name, topic.name))
            .label(stage.declared, format!("{span:?}, with the grace"))
            .label(retention.location, format!("{kept:?}"))
            .note("`replay` and `processors reset` would not find all records of even one window.")
            .help("let the topic keep its records for longer")
    })
}
