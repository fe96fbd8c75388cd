//! Checks that a stage which drops late records does not read a topic that another processor writes out of event-time order.
//!
//! Watermarks cross only the internal topics of one processor. In a declared topic, the order of a partition is all that a reader has.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{
    Aggregate, EventTime, FlowRole, Join, Operation, Processor, Service, Stage, StageId, Topic, TopicId, Topology,
    Watermark, WindowShape,
};

/// A manifest in which one processor copies clicks, and another counts the copies.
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
    summary: "A window or stream-stream join over a topic that a processor writes out of event-time order.",
    why: "Watermarks do not cross declared topics. If several tasks write one partition, each at its own pace, a backlog \
          is out of order by as much as they are apart, and most of its records are dropped as late.",
    example: copies!("2"),
    fix: copies!("4"),
};

pub(super) const RULES: &[Rule] = &[UNORDERED];

/// A sink of a processor.
#[derive(Clone, Copy)]
struct Writer<'t> {
    service: &'t Service,
    processor: &'t Processor,
    sink: StageId,
}

/// Why the partitions of a topic are out of order.
enum Disorder {
    /// The sink chooses partitions by new keys or by an expression, or follows an internal topic without watermarks.
    Repartitioned,
    /// The topic's partition count is not a multiple of this one.
    Partitions(u32),
    /// Several tasks write the same partition from different inputs.
    Writers,
    /// Stages delay some records by up to this long.
    Delayed(Duration),
    /// The reader merges partitions, and the task that writes one of them can be down for longer than the default producer delay.
    Failover,
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut writers: BTreeMap<TopicId, Vec<Writer<'_>>> = BTreeMap::new();
    for (service, processor) in topology.processors() {
        for (index, stage) in processor.flow.iter().enumerate() {
            for topic in stage.operation.sinks() {
                writers.entry(topic.value).or_default().push(Writer { service, processor, sink: StageId(index) });
            }
        }
    }
    for (_, processor) in topology.processors() {
        for (index, stage) in processor.flow.iter().enumerate().filter(|(_, stage)| drops_late(stage)) {
            // A stage behind another one that drops late records has the same remedy.
            let upstream = processor.walk_back(StageId(index), |other| other.name == stage.name || !drops_late(other));
            let sources = upstream.iter().map(|id| processor.stage(*id));
            let sources: Vec<&Stage> = sources.filter(|it| matches!(it.operation, Operation::Source { .. })).collect();
            let is_repartitioned = processor.repartitions().values().flatten().any(|reader| upstream.contains(reader));
            let found = sources.iter().find_map(|source| {
                let topic = source.operation.source()?;
                let kind = topology[topic.value].config.get("message.timestamp.type").filter(|_| source.time.is_none());
                let is_ordered = kind.is_some_and(|kind| kind.value == "LogAppendTime");
                if is_ordered {
                    return None;
                }
                unordered(topology, &writers, stage, topic.value).or_else(|| {
                    let (writer, topic) = (writers.get(&topic.value)?.first()?, &topology[topic.value]);
                    let is_merged = sources.len() > 1 || (is_repartitioned && writer.tasks(topology) != Some(1));
                    (is_merged && processor.max_producer_delay.is_none())
                        .then(|| finding(stage, topic, *writer, &Disorder::Failover))
                })
            });
            findings.extend(found);
        }
    }
}

/// The first writer of a topic, or of the topics that it is derived from, whose records are too far out of order for `reader`.
fn unordered(
    topology: &Topology,
    writers: &BTreeMap<TopicId, Vec<Writer<'_>>>,
    reader: &Stage,
    topic: TopicId,
) -> Option<Diagnostic> {
    let (mut seen, mut open) = (BTreeSet::from([topic]), vec![topic]);
    while let Some(id) = open.pop() {
        let all = writers.get(&id).map(Vec::as_slice).unwrap_or_default();
        for writer in all {
            if let Some(disorder) = writer.interleaving(topology, &topology[id], all).or_else(|| writer.delay(reader)) {
                return Some(finding(reader, &topology[id], *writer, &disorder));
            }
            // Such a stage has a finding of its own.
            if !writer.upstream().any(drops_late) {
                open.extend(writer.sources().into_iter().filter(|source| seen.insert(*source)));
            }
        }
    }
    None
}

fn drops_late(stage: &Stage) -> bool {
    matches!(
        stage.operation,
        Operation::Aggregate(Aggregate { window: Some(_), .. }) | Operation::Join(Join { within: Some(_), .. })
    )
}

/// The size of a stage's windows, if they are tumbling ones from the Unix epoch.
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

    /// How many tasks run the sink, if that is known.
    fn tasks(&self, topology: &Topology) -> Option<u32> {
        let counts = self.sources().into_iter().map(|source| topology[source].known_partitions().map(u32::from));
        counts.collect::<Option<Vec<u32>>>()?.into_iter().max()
    }

    /// Why more than one task writes a partition of `topic`, if that is so. `all` are the topic's writers.
    fn interleaving(&self, topology: &Topology, topic: &Topic, all: &[Self]) -> Option<Disorder> {
        let (processor, sources) = (self.processor, self.sources());
        let is_other = |other: &Self| other.service.name != self.service.name || other.sources() != sources;
        // Without state, each source topic has tasks of its own.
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

    /// By how much the sink's records are out of order, if that is more than `reader` waits for.
    fn delay(&self, reader: &Stage) -> Option<Disorder> {
        let mut delaying = self.upstream().filter(|stage| stage.operation.holds_back().is_some());
        // Final windows are emitted in the order of their ends, so none is late for a window that consists of whole ones.
        let is_nested = |stage: &Stage| {
            tumbling(stage).zip(tumbling(reader)).is_some_and(|(inner, outer)| outer.is_multiple_of(inner))
        };
        let lag = self.processor.lags(Duration::ZERO)[self.sink.0];
        let delay = if delaying.all(is_nested) { lag.disorder } else { lag.delay.saturating_add(lag.disorder) };
        let delay = delay.saturating_add(self.lead_of_joins());
        (delay > reader.operation.grace()?).then_some(Disorder::Delayed(delay))
    }

    /// How far the pairs of stream-stream joins can be ahead of later ones. If one side is repartitioned from the other, that one does not
    /// wait for it, and a pair can take the time of any record in the join window.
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

fn finding(stage: &Stage, topic: &Topic, writer: Writer<'_>, disorder: &Disorder) -> Diagnostic {
    let (name, service) = (&topic.name, &writer.service.name);
    let moved = format!("move stage `{}` into processor `{service}`, where watermarks reach it", stage.name);
    let (label, help) = match disorder {
        Disorder::Repartitioned => ("records of several partitions are interleaved here".to_owned(), moved),
        Disorder::Partitions(tasks) => (
            format!("{tasks} tasks write the {} partitions", topic.partitions.value),
            format!("give topic `{name}` {tasks} partitions or a multiple of that, or {moved}"),
        ),
        Disorder::Writers => (
            "tasks with other inputs write the same partitions".to_owned(),
            format!("write each input to a separate topic, and `merge` those ahead of stage `{}`", stage.name),
        ),
        Disorder::Delayed(delay) => (
            format!("records are out of order by up to {delay:?} here"),
            format!("give stage `{}` a `grace` of at least {delay:?}, or {moved}", stage.name),
        ),
        Disorder::Failover => (
            "a task can stop writing here while other partitions continue".to_owned(),
            format!(
                "{moved}; or set `max_producer_delay` next to its `flow` to the longest time for which a task of `{service}` \
                 can be down, such as `1m`"
            ),
        ),
    };
    UNORDERED
        .finding(format!(
            "stage `{}` depends on topic `{name}`, which processor `{service}` writes out of event-time order",
            stage.name
        ))
        .label(stage.declared, "this stage drops late records")
        .label(writer.processor.stage(writer.sink).declared, label)
        .note("Watermarks do not cross declared topics, so records are dropped as late, most of all on a backlog.")
        .help(help)
}
