//! Finds the edits that would strand pending results: results that a stage has buffered, or rows that a store has
//! written to a compacted topic and must delete later.
//!
//! A stage with pending results must keep its name. Its results must also keep reaching the same topics, for as long as
//! the processor writes those topics, or feeds them through other processors.

use std::collections::BTreeSet;

use codec::offset_metadata::{PendingResults, rows_of};

use super::identity::{predecessor, row_holders, topic_names, undeleted_rows};
use super::links::{Link, TopicGraph, links, names};
use crate::diagnostic::Diagnostic;
use crate::ir::{FlowRole, FlowTopic, Join, Operation, Processor, Service, Stage, StageId, Start, TopicId, Topology};
use crate::name::GroupId;
use crate::rule::STATE_CHANGED;
use crate::source::Spanned;

impl Topology {
    /// The stages of a processor that have pending results, as its offset metadata records them.
    pub fn pending_results(&self, service: &Service, processor: &Processor) -> PendingResults {
        let internal = self.flow_topics(service);
        let names = |topic: &Spanned<TopicId>| topic_names(&self[topic.value]);
        let (mut holders, rows) = (BTreeSet::new(), row_holders(self, service));
        for (id, stage) in processor.flow.iter().enumerate().map(|(index, stage)| (StageId(index), stage)) {
            let sinks = stage.operation.sinks().iter().map(|topic| &self[topic.value]);
            let sinks = sinks.flat_map(|topic| topic_names(topic).map(|name| (name, topic.tombstones)));
            let changelog = internal.iter().filter(|topic| topic.role == FlowRole::Changelog(id));
            for (topic, is_compacted) in sinks.chain(changelog.map(|topic| (&topic.name, true))) {
                let upstream = results_reaching(processor, id).into_iter();
                let upstream = upstream.filter_map(|upstream| holder(processor.stage(upstream)));
                let rows = rows.get(&id).filter(|_| is_compacted).into_iter().flatten().cloned();
                holders.extend(upstream.chain(rows).map(|holder| (topic.to_string(), holder)));
            }
        }
        let name = |topic: &FlowTopic| topic.name.to_string();
        let sources = service.reads_as_group().flat_map(names).map(ToString::to_string);
        let sinks = service.writes().flat_map(names).map(ToString::to_string);
        PendingResults {
            service: service.name.to_string(),
            has_state: processor.has_state(),
            inputs: sources.chain(internal.iter().filter(|topic| !topic.role.is_changelog()).map(name)).collect(),
            outputs: sinks.chain(internal.iter().map(name)).collect(),
            holders,
            is_unknown: false,
        }
    }
}

/// A finding for each processor that would refuse the offsets of its earlier revision, whose sink has moved to another
/// processor, or whose results would no longer reach the sink of a downstream processor.
pub(super) fn stranded(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let with_new_writer = topics_with_new_writer(new, old);
    let graphs = [new, old].map(|topology| TopicGraph::downstream(links(topology)));
    let finding = |(service, processor): (&Service, &Processor)| {
        let (earlier, before) = predecessor(old, processor).filter(|(_, before)| before.has_state())?;
        let (own, recorded) = (new.pending_results(service, processor), old.pending_results(earlier, before));
        let (reason, note, help) = if let Some(reason) = own.stranded_among(holders(&recorded)) {
            let help =
                format!("revert the edit, or write `was` if the stage was renamed. {}", keep_edit(&own.remedy()));
            let reason = with_stage_names(reason, &new.flow_topics(service), processor);
            (reason, "Their source offsets are already committed, so the service refuses to continue from them.", help)
        } else if let Some((topic, reason)) = moved(&own, &recorded, &with_new_writer) {
            let help = format!("revert the edit. {}", keep_edit(&recomputation((new, old), topic)));
            let note = "Another processor writes that topic now, and does not take over the state. Neither `plan` nor the services detect this.";
            (reason, note, help)
        } else {
            let reason = chained(&own, &graphs[0]).stranded_among(holders(&chained(&recorded, &graphs[1])))?;
            let help = format!("revert the edit. {}", keep_edit(&own.remedy()));
            let note = "This processor still feeds that topic through other processors. Neither `plan` nor the services detect this.";
            (reason, note, help)
        };
        let finding =
            Diagnostic::error(STATE_CHANGED, format!("processor `{}` would lose results: {reason}", service.name));
        Some(finding.label(service.declared, "this flow has changed").note(note).help(help))
    };
    let removed = old.processors().filter(|(_, before)| before.has_state() && predecessor(new, before).is_none());
    let taken_over = removed.filter_map(|earlier| taken_over((new, old), earlier, &with_new_writer));
    new.processors().filter_map(finding).chain(taken_over).collect()
}

fn keep_edit(remedy: &str) -> String {
    format!("To keep the edit, add `allow: {{ {STATE_CHANGED}: REASON }}` and run `topology apply`. Then {remedy}")
}

/// Replaces a changelog in a reason by its stage, which the offset metadata does not record.
fn with_stage_names(reason: String, internal: &[FlowTopic], processor: &Processor) -> String {
    internal.iter().fold(reason, |reason, topic| {
        let FlowRole::Changelog(id) = topic.role else { return reason };
        reason
            .replace(&format!("topic `{}`", topic.name), &format!("the state of stage `{}`", processor.stage(id).name))
    })
}

fn holders(pending: &PendingResults) -> impl Iterator<Item = (&str, &str)> {
    pending.holders.iter().map(|(topic, holder)| (topic.as_str(), holder.as_str()))
}

/// The first topic that has a new writer and would lose results, with the reason.
fn moved<'r>(
    own: &PendingResults,
    recorded: &'r PendingResults,
    with_new_writer: &BTreeSet<String>,
) -> Option<(&'r str, String)> {
    let others = PendingResults { outputs: with_new_writer.clone(), ..own.clone() };
    holders(recorded).find_map(|(topic, holder)| Some((topic, others.stranded_among([(topic, holder)].into_iter())?)))
}

/// Tells the user how the new writer of a topic computes all its results. An input of that writer lacks the earlier
/// records if it has a new writer too, so that processor must also be reset.
fn recomputation((new, old): (&Topology, &Topology), topic: &str) -> String {
    let (earlier, mut added) = (writers(old), links(new));
    added.retain(|link| {
        let group = link.service.reading().map(|reading| &reading.group);
        group.is_some_and(|group| !names(link.output).any(|name| earlier.contains(&(name, group))))
    });
    let graph = TopicGraph::upstream(added.iter().copied());
    let upstream = graph.reachable([topic]);
    added.retain(|link| names(link.output).any(|name| upstream.contains(name)));
    let reset = |link: &Link<'_>| format!("`topology processors reset {}`", link.service.name);
    let resets = Vec::from_iter(added.iter().map(reset).collect::<BTreeSet<_>>()).join(" and ");
    let last = added.iter().find(|link| names(link.output).any(|name| name == topic));
    let rows = match last.filter(|link| link.output.tombstones) {
        None => String::new(),
        Some(Link { service, output, .. })
            if service.processor().is_some_and(Processor::has_state)
                && new.rebuilt_tables(service).contains(&output.name.as_str()) =>
        {
            format!(". To delete the outdated rows, run `topology replay {}` afterwards", service.name)
        }
        Some(_) => ". A reset deletes no rows from a compacted topic".to_owned(),
    };
    format!(
        "run {resets} before the new flows start. This computes the results for `{topic}` from the earliest offsets, \
         and repeats earlier results{rows}"
    )
}

/// The outputs and the buffering stages of a processor, extended to the topics that other processors derive from those
/// outputs. Output rows are omitted, because the identity of a downstream table protects them.
fn chained(own: &PendingResults, downstream: &TopicGraph<'_>) -> PendingResults {
    let outputs = downstream.reachable(own.outputs.iter().map(String::as_str)).into_iter().map(str::to_owned).collect();
    let mut reached = BTreeSet::new();
    for (topic, holder) in holders(own).filter(|(_, holder)| !holder.starts_with(&rows_of(""))) {
        reached.extend(downstream.reachable([topic]).into_iter().map(|topic| (topic.to_owned(), holder.to_owned())));
    }
    PendingResults { outputs, holders: reached, ..PendingResults::default() }
}

/// Reports a removed processor whose sink topic is now written by another processor.
///
/// A new processor that starts at the earliest offsets recomputes the buffered results. However, it deletes only the
/// rows that it wrote itself, so the rows of the removed processor can remain.
fn taken_over(
    (new, old): (&Topology, &Topology),
    (earlier, before): (&Service, &Processor),
    with_new_writer: &BTreeSet<String>,
) -> Option<Diagnostic> {
    let recorded = old.pending_results(earlier, before);
    new.processors().find_map(|(service, processor)| {
        let mut own = new.pending_results(service, processor);
        own.outputs.retain(|topic| with_new_writer.contains(topic));
        let mut holders: Vec<(&str, &str)> =
            holders(&recorded).filter(|(topic, _)| own.outputs.contains(*topic)).collect();
        let is_new = predecessor(old, processor).is_none();
        if is_new && processor.reading.start == Start::Earliest {
            holders.retain(|(_, holder)| holder.starts_with(&rows_of("")));
        } else {
            own.holders.clear();
        }
        if holders.is_empty() {
            return None;
        }
        let reason =
            own.stranded_among(holders.into_iter()).or_else(|| undeleted_rows((new, service), (old, earlier)))?;
        let message = if is_new {
            format!(
                "processor `{}` replaces group `{}` and would lose results: {reason}",
                service.name, before.reading.group
            )
        } else {
            format!("removing processor `{}` would lose results: {reason}", earlier.name)
        };
        let help = format!("revert the edit. {}", keep_edit(&own.remedy()));
        let finding =
            Diagnostic::error(STATE_CHANGED, message).label(service.declared, "this processor writes that topic now");
        Some(finding.note("It does not take over the state. Neither `plan` nor the services detect this.").help(help))
    })
}

fn topics_with_new_writer(new: &Topology, old: &Topology) -> BTreeSet<String> {
    writers(new).difference(&writers(old)).map(|&(topic, _)| topic.to_owned()).collect()
}

/// Each name of a topic, paired with the group of each processor that writes the topic.
fn writers(topology: &Topology) -> BTreeSet<(&str, &GroupId)> {
    let mut all = BTreeSet::new();
    for (service, processor) in topology.processors() {
        let topics = service.writes().flat_map(|topic| names(&topology[topic.value]));
        all.extend(topics.map(|topic| (topic, &processor.reading.group)));
    }
    all
}

/// The upstream stages whose results reach a stage. A window is not included through its `late` stage, which receives
/// only the input records that the window drops.
fn results_reaching(processor: &Processor, id: StageId) -> BTreeSet<StageId> {
    let on_the_way = processor.leading_to(id).into_iter().map(|upstream| processor.stage(upstream));
    let readers = on_the_way.filter(|stage| !matches!(stage.operation, Operation::Late));
    readers.flat_map(|stage| &stage.inputs).map(|input| input.value).collect()
}

/// Describes a stage that buffers results, for the offset metadata; `None` for any other stage. An inner stream-stream
/// join is described too, so that changing the `kind` of a join keeps its description.
fn holder(stage: &Stage) -> Option<String> {
    let kind = match &stage.operation {
        Operation::Join(Join { within: Some(_), .. }) => "a stream-stream join",
        operation if operation.holds_back().is_none() => return None,
        Operation::Aggregate(_) => "a final window",
        Operation::Process { .. } => "a `process`",
        _ => return Some(format!("stage `{}`", stage.origin())),
    };
    Some(format!("{kind} (stage `{}`)", stage.origin()))
}
