//! Finds stages that depend on event-time order, but read a topic that another processor writes out of order.
//!
//! Watermarks are passed on only through a processor's internal topics. The reader of a declared topic can rely only on
//! the order within each partition.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Aggregate, EventTime, FlowRole, Join, Operation, Processor, Service, Stage, StageId, Topic, TopicId, Topology,
    Watermark, WindowShape, format_duration,
};
use crate::rule::Rule;

/// An example manifest in which one processor copies clicks, and another counts the copies.
macro_rules! copies {
    ($partitions:literal) => {
        concat!(
            "topics:\n  clicks: { key: string, value: string, partitions: 4 }\n",
            "  copies: { key: string, value: string, partitions: ",
            $partitions,
            " }\n  counts: { key: string, value: long }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n  copy:\n    flow:\n      clicks: { source: clicks }\n",
            "      out: { from: clicks, sink: copies }\n",
            "  count:\n    flow:\n      copies: { source: copies }\n",
            "      counts: { from: copies, window: { tumbling: 1m }, aggregate: count(), into: long }\n",
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

const UNORDERED: Rule = Rule {
    code: "flow::unordered-source",
    severity: Severity::Warning,
    summary: "A window, join, `dedupe` or `process` over a topic that a processor writes out of event-time order.",
    why: "Watermarks do not cross declared topics. If several tasks write one partition, their event times drift \
          apart while they process a backlog. Most records are then dropped as late, or are joined with the wrong \
          rows.",
    example: copies!("2"),
    fix: copies!("4"),
};

pub(super) const RULES: &[Rule] = &[UNORDERED];

/// The default of `max_producer_delay`. It does not cover a failover, because the session timeout alone takes this
/// long.
const DEFAULT_PRODUCER_DELAY: Duration = Duration::from_secs(10);
const MAX_PRODUCER_DELAY: Duration = Duration::from_hours(1);
/// The duration that the help text suggests for `max_producer_delay` and for `idle`.
const SUGGESTED_WAIT: Duration = Duration::from_mins(1);

type Writers<'t> = BTreeMap<TopicId, Vec<Writer<'t>>>;

/// A sink of a processor.
#[derive(Clone, Copy)]
struct Writer<'t> {
    service: &'t Service,
    processor: &'t Processor,
    sink: StageId,
}

/// A stage whose result depends on the order of its input.
struct Reader<'t> {
    processor: &'t Processor,
    stage: &'t Stage,
    /// The stage and its upstream stages. The search stops at the next order-dependent stage, whose own finding has the
    /// same remedy.
    upstream: BTreeSet<StageId>,
    grace: Duration,
}

/// The reason why the records of a topic are out of order. The variants are ordered by severity: a later variant, or a
/// longer duration, needs a stronger remedy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Disorder {
    /// The reader merges partitions, and the task that writes one of them can be down. Even a running task can trail
    /// the other tasks by this duration.
    Failover(Duration),
    /// The reader merges partitions, and an idle task does not emit its last results.
    Quiet,
    /// Stages delay some records by up to this duration.
    Delayed(Duration),
    /// The topic's partition count is not a multiple of this number of tasks.
    Partitions(u32),
    /// Several tasks write the same partition from different inputs.
    Writers,
    /// The sink partitions by new keys or by an expression, or is downstream of an internal topic that carries no
    /// watermarks.
    Repartitioned,
    /// The sink writes the late records of a window.
    Late,
}

/// A cause of disorder in a topic that a reader depends on.
struct Cause<'t> {
    disorder: Disorder,
    topic: &'t Topic,
    writer: Writer<'t>,
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let writers = writers(topology);
    for (service, processor) in topology.processors() {
        if !service.reads().any(|topic| writers.contains_key(&topic.value)) {
            continue;
        }
        let lookups = processor.event_time().lookups;
        let needs_order = |stage: &Stage| {
            drops_late(stage)
                || stage.ttl.is_some()
                || matches!(stage.operation, Operation::Dedupe { .. } | Operation::Process { .. })
                || lookups.iter().any(|lookup| processor.stage(*lookup).name == stage.name)
        };
        for (index, stage) in processor.flow.iter().enumerate().filter(|(_, stage)| needs_order(stage)) {
            let is_alike: &dyn Fn(&Stage) -> bool = if drops_late(stage) { &drops_late } else { &needs_order };
            let reader = Reader::new(processor, StageId(index), is_alike);
            findings.extend(finding(stage, reader.causes(topology, &writers)));
        }
    }
}

/// The grace period that a window needs because other processors delay its input.
pub(super) fn required_grace(topology: &Topology, processor: &Processor, window: StageId) -> Duration {
    let reader = Reader { grace: Duration::ZERO, ..Reader::new(processor, window, &drops_late) };
    let delay = |cause: Cause<'_>| if let Disorder::Delayed(delay) = cause.disorder { Some(delay) } else { None };
    reader.causes(topology, &writers(topology)).into_iter().filter_map(delay).max().unwrap_or_default()
}

fn writers(topology: &Topology) -> Writers<'_> {
    let mut writers = Writers::new();
    for (service, processor) in topology.processors() {
        for (index, stage) in processor.flow.iter().enumerate() {
            for topic in stage.operation.sinks() {
                writers.entry(topic.value).or_default().push(Writer { service, processor, sink: StageId(index) });
            }
        }
    }
    writers
}

impl<'t> Reader<'t> {
    fn new(processor: &'t Processor, id: StageId, is_alike: &dyn Fn(&Stage) -> bool) -> Self {
        let stage = processor.stage(id);
        let upstream = processor.walk_back(id, |other| other.name == stage.name || !is_alike(other));
        Self { processor, stage, upstream, grace: stage.operation.grace().unwrap_or_default() }
    }

    /// Every cause of disorder in the reader's source topics, and in the topics from which those are derived.
    fn causes(&self, topology: &'t Topology, writers: &Writers<'t>) -> Vec<Cause<'t>> {
        let stages = self.upstream.iter().map(|id| self.processor.stage(*id));
        let sources: Vec<&Stage> = stages.filter(|it| matches!(it.operation, Operation::Source { .. })).collect();
        let is_repartitioned = self.processor.repartitions().values().flatten().any(|id| self.upstream.contains(id));
        let unordered = |source: &&Stage| {
            let topic = source.operation.source()?.value;
            let kind = topology[topic].config.get("message.timestamp.type").filter(|_| source.time.is_none());
            kind.is_none_or(|kind| kind.value != "LogAppendTime").then_some(topic)
        };
        let mut seen: BTreeSet<TopicId> = sources.iter().filter_map(unordered).collect();
        let (mut open, mut causes) = (seen.iter().copied().collect::<Vec<_>>(), Vec::new());
        while let Some(id) = open.pop() {
            let (topic, all) = (&topology[id], writers.get(&id).map_or_default(Vec::as_slice));
            for &writer in all {
                let mut disorders = Vec::from_iter(writer.interleaving(topology, topic, all));
                if drops_late(self.stage) {
                    // Several writers count as merged inputs, because the suggested remedy is to `merge` their topics.
                    let is_merged = sources.len() > 1
                        || disorders.contains(&Disorder::Writers)
                        || (is_repartitioned && writer.tasks(topology) != Some(1));
                    disorders.extend(self.delays(writer, is_merged));
                }
                causes.extend(disorders.into_iter().map(|disorder| Cause { disorder, topic, writer }));
                // Do not continue upstream of a writer with a window or a stream-stream join, because that stage gets
                // its own finding.
                if !writer.upstream().any(drops_late) {
                    open.extend(writer.sources().into_iter().filter(|source| seen.insert(*source)));
                }
            }
        }
        causes
    }

    /// The delays of a writer that the reader's settings do not cover. `is_merged` is whether the reader combines
    /// several partitions or topics.
    fn delays(&self, writer: Writer<'_>, is_merged: bool) -> Vec<Disorder> {
        let (mut delay, mut trail) = writer.delay(self.stage);
        let mut found = Vec::from_iter(writer.has_late_records().then_some(Disorder::Late));
        if is_merged {
            if writer.upstream().any(|stage| stage.operation.holds_back().is_some_and(|time| !time.is_zero())) {
                let idle = writer.processor.idle.as_ref().map(|idle| idle.value);
                found.extend(idle.is_none().then_some(Disorder::Quiet));
                trail = trail.saturating_add(idle.unwrap_or(SUGGESTED_WAIT));
            }
            if trail.saturating_add(SUGGESTED_WAIT) > MAX_PRODUCER_DELAY {
                (delay, trail) = (delay.saturating_add(trail), Duration::ZERO);
            }
            let trail = trail.saturating_sub(self.grace.saturating_sub(delay));
            let declared = self.processor.max_producer_delay.unwrap_or(DEFAULT_PRODUCER_DELAY);
            found.extend((declared <= DEFAULT_PRODUCER_DELAY + trail).then_some(Disorder::Failover(trail)));
        }
        found.extend((delay > self.grace).then_some(Disorder::Delayed(delay)));
        found
    }
}

fn drops_late(stage: &Stage) -> bool {
    matches!(
        stage.operation,
        Operation::Aggregate(Aggregate { window: Some(_), .. })
            | Operation::Join(Join { within: Some(_), .. })
            | Operation::Reorder { .. }
    )
}

/// The size of a stage's windows, if they are tumbling and aligned with the Unix epoch.
fn tumbling(stage: &Stage) -> Option<u128> {
    let Operation::Aggregate(Aggregate { window: Some(window), .. }) = &stage.operation else { return None };
    let WindowShape::Regular { size, every } = window.shape else { return None };
    (size == every && window.is_aligned()).then_some(size.as_millis())
}

impl Writer<'_> {
    fn upstream(&self) -> impl Iterator<Item = &Stage> {
        self.processor.leading_to(self.sink).into_iter().map(|id| self.processor.stage(id))
    }

    /// The partitioned topics whose records reach the sink.
    fn sources(&self) -> BTreeSet<TopicId> {
        let partitioned = self.upstream().filter(|stage| !matches!(stage.operation, Operation::Global { .. }));
        partitioned.filter_map(|stage| Some(stage.operation.source()?.value)).collect()
    }

    /// The number of tasks that run the sink, if it is known.
    fn tasks(&self, topology: &Topology) -> Option<u32> {
        let counts = self.sources().into_iter().map(|source| topology[source].known_partitions().map(u32::from));
        counts.collect::<Option<Vec<u32>>>()?.into_iter().max()
    }

    /// The reason why several tasks write the same partition of `topic`; `None` if each partition has one writing task.
    /// `all` lists all writers of the topic.
    fn interleaving(&self, topology: &Topology, topic: &Topic, all: &[Self]) -> Option<Disorder> {
        let (processor, sources) = (self.processor, self.sources());
        let is_other = |other: &Self| other.service.name != self.service.name || other.sources() != sources;
        // In a stateless sub-topology, each source topic has its own tasks.
        let is_merged = sources.len() == 1 || self.upstream().any(|stage| stage.operation.has_state());
        if !is_merged || all.iter().any(is_other) {
            return Some(Disorder::Writers);
        }
        let tasks = self.tasks(topology);
        if tasks == Some(1) {
            return None;
        }
        let (upstream, shuffles) = (processor.leading_to(self.sink), processor.event_time().shuffles);
        let is_unordered = |(from, readers): (&StageId, &Vec<StageId>)| {
            readers.iter().any(|reader| upstream.contains(reader))
                && shuffles.iter().all(|shuffle| shuffle.role != FlowRole::Repartition(*from))
        };
        if processor.with_new_keys()[self.sink.0]
            || matches!(&processor.stage(self.sink).operation, Operation::Sink(sink) if sink.partition.is_some())
            || self.upstream().any(|stage| stage.operation.refers())
            || processor.repartitions().iter().any(is_unordered)
        {
            return Some(Disorder::Repartitioned);
        }
        let partitions = topic.known_partitions()?.get();
        tasks.filter(|tasks| !partitions.is_multiple_of(*tasks)).map(Disorder::Partitions)
    }

    /// Whether late records reach the sink without another window or join on the way.
    fn has_late_records(&self) -> bool {
        let upstream = self.processor.walk_back(self.sink, |stage| !drops_late(stage));
        upstream.into_iter().any(|id| matches!(self.processor.stage(id).operation, Operation::Late))
    }

    /// Returns two durations: how far out of order the sink's records are for `reader`, and how much further they trail
    /// the records of other topics.
    fn delay(&self, reader: &Stage) -> (Duration, Duration) {
        let delaying = || self.upstream().filter(|stage| stage.operation.holds_back().is_some());
        // Final windows are emitted in the order of their end times. If the reader's window size is a multiple of
        // theirs, their results are therefore never late.
        let is_nested = |stage: &Stage| {
            tumbling(stage).zip(tumbling(reader)).is_some_and(|(inner, outer)| outer.is_multiple_of(inner))
        };
        let lag = self.processor.lags(Duration::ZERO)[self.sink.0];
        let disorder = lag.disorder.saturating_add(self.lead_of_joins());
        if delaying().all(is_nested) {
            let graces = delaying().filter_map(|stage| stage.operation.grace());
            return (disorder, graces.fold(Duration::ZERO, Duration::saturating_add));
        }
        (disorder.saturating_add(lag.delay), Duration::ZERO)
    }

    /// How far out of order the stream-stream joins upstream of the sink can emit their results. If one side of a join
    /// is repartitioned from the other, the task cannot merge the sides by event time. A result can then have the
    /// timestamp of any record in the join window.
    fn lead_of_joins(&self) -> Duration {
        let (upstream, EventTime { watermarks, waits, .. }) =
            (self.processor.leading_to(self.sink), self.processor.event_time());
        let lead = |watermark: &Watermark| {
            let operation = &self.processor.stage(watermark.stage).operation;
            let Operation::Join(Join { within: Some(within), .. }) = operation else { return None };
            let inputs = &watermark.dependencies.inputs;
            let mut waits = waits.iter().filter(|(input, _)| inputs.contains(input));
            let is_merged = waits.all(|(_, awaited)| inputs.iter().all(|input| awaited.contains(input)));
            (!is_merged).then(|| within.before.max(within.after))
        };
        let leads = watermarks.iter().filter(|watermark| upstream.contains(&watermark.stage)).filter_map(lead);
        leads.fold(Duration::ZERO, Duration::saturating_add)
    }
}

/// Combines the causes into one finding, whose help lists all the remedies that the stage needs.
fn finding(stage: &Stage, mut causes: Vec<Cause<'_>>) -> Option<Diagnostic> {
    causes.sort_by_key(|cause| Reverse(cause.disorder));
    // Keep only the longest delay and the longest failover, whose remedies also cover the shorter ones.
    causes.dedup_by(|shorter, longer| {
        matches!(
            (shorter.disorder, longer.disorder),
            (Disorder::Delayed(_), Disorder::Delayed(_)) | (Disorder::Failover(_), Disorder::Failover(_))
        )
    });
    let Cause { disorder, topic, writer } = causes.first()?;
    let (name, service) = (&topic.name, &writer.service.name);
    let mut steps: Vec<String> = causes.iter().filter_map(|cause| cause.remedy(stage)).collect();
    steps.dedup();
    let moved = format!("move stage `{}` into processor `{service}`, where watermarks reach it", stage.name);
    let help = match disorder {
        Disorder::Late => format!(
            "no `grace` covers late records: aggregate them without a window, or give the window in `{service}` a longer `grace`"
        ),
        Disorder::Repartitioned => moved,
        Disorder::Writers => steps.join(", and "),
        _ => format!("{}; or {moved}", steps.join(", and ")),
    };
    let (effect, note) = if drops_late(stage) {
        ("this stage drops late records", "are dropped as late")
    } else {
        ("this stage depends on the order of its records", "are processed against state from a different event time")
    };
    Some(
        UNORDERED
            .finding(format!(
                "stage `{}` depends on topic `{name}`, which processor `{service}` writes out of event-time order",
                stage.name
            ))
            .label(stage.declared, effect)
            .label(writer.processor.stage(writer.sink).declared, causes[0].label())
            .note(format!("Watermarks do not cross declared topics, so records {note}, especially on a backlog."))
            .help(help),
    )
}

impl Cause<'_> {
    fn label(&self) -> String {
        match self.disorder {
            Disorder::Late => "late records are written here".to_owned(),
            Disorder::Repartitioned => "records of several partitions are interleaved here".to_owned(),
            Disorder::Writers => "tasks with different inputs write the same partitions".to_owned(),
            Disorder::Partitions(tasks) => {
                format!("{tasks} tasks write the {} partitions", self.topic.partitions.value)
            }
            Disorder::Delayed(delay) => format!("records are out of order by up to {delay:?} here"),
            Disorder::Quiet => "an idle task does not emit its last results here".to_owned(),
            Disorder::Failover(_) => "a task can stop writing here while other partitions continue".to_owned(),
        }
    }

    /// The remedy for this cause; `None` if the only remedy is to move or replace the reading stage.
    fn remedy(&self, reader: &Stage) -> Option<String> {
        let (stage, topic, service) = (&reader.name, &self.topic.name, &self.writer.service.name);
        Some(match self.disorder {
            Disorder::Late | Disorder::Repartitioned => return None,
            Disorder::Writers => {
                format!("write each input to a separate topic, and `merge` those topics upstream of stage `{stage}`")
            }
            Disorder::Partitions(tasks) => {
                format!("give topic `{topic}` {tasks} partitions or a multiple of that number")
            }
            Disorder::Delayed(delay) => {
                let rebuild =
                    if reader.window().is_some() { " (existing state then needs a `topology replay`)" } else { "" };
                format!("give stage `{stage}` a `grace` of at least {delay:?}{rebuild}")
            }
            Disorder::Quiet => format!("add `idle: {}` to processor `{service}`", format_duration(SUGGESTED_WAIT)),
            Disorder::Failover(trail) => format!(
                "set `max_producer_delay` next to the `flow` of stage `{stage}` to the longest time for which a task of `{service}` \
                 can be down{}, such as `{}`",
                if trail.is_zero() { String::new() } else { format!(" plus {}", format_duration(trail)) },
                format_duration(trail + SUGGESTED_WAIT)
            ),
        })
    }
}
