//! Finds stateful stages that would process records twice, because one of their source topics is replaced by a topic
//! that has the same records, or results of them.
//!
//! A source that is only added is not reported: a fresh computation would also read both topics.

use super::identity::{predecessor, same_stage};
use super::links::{Link, TopicGraph, links, names, record_sources};
use crate::diagnostic::Diagnostic;
use crate::ir::{Operation, Processor, Service, Stage, Start, Topic, Topology};
use crate::rule::STATE_CHANGED;

/// A stateful stage that no longer reads one topic, and reads another for which its group has no offsets.
struct Switch<'t> {
    service: &'t Service,
    stage: &'t Stage,
    from: &'t Topic,
    to: &'t Topic,
}

/// Reports the first such stage of each processor.
pub(super) fn duplicates(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let earlier = links(old);
    // A new link passes on the existing records of its input only if it reads that topic from the beginning.
    let backfills = links(new).into_iter().filter(|Link { input, service, .. }| {
        service.processor().is_some_and(|own| own.reading.start == Start::Earliest && !has_offsets(old, own, input))
    });
    let before = TopicGraph::upstream(earlier.iter().copied());
    let after = TopicGraph::upstream(earlier.iter().copied().chain(backfills));
    let finding = |(service, processor): (&Service, &Processor)| {
        switches((new, old), service, processor).into_iter().find_map(|switch| {
            let processed = before.reachable(names(switch.from));
            let origin = after.reachable(names(switch.to)).into_iter().find(|topic| processed.contains(topic))?;
            match processor.reading.start {
                Start::Earliest => Some(switch.refusal(origin)),
                Start::Latest => {
                    before.reachable(names(switch.to)).is_disjoint(&processed).then(|| switch.race(origin))
                }
            }
        })
    };
    new.processors().filter(|(service, _)| !service.is_aggregate()).filter_map(finding).collect()
}

/// The replaced sources of the stages that keep their state. Tables are omitted, because their identity covers their
/// topics.
fn switches<'t>(
    (new, old): (&'t Topology, &'t Topology),
    service: &'t Service,
    processor: &'t Processor,
) -> Vec<Switch<'t>> {
    let Some((_, before)) = predecessor(old, processor) else { return Vec::new() };
    let (earlier, mut found) = (record_sources(before), Vec::new());
    for (stage, sources) in processor.flow.iter().zip(record_sources(processor)) {
        let accumulates = stage.operation.has_state() && !matches!(stage.operation, Operation::Table { .. });
        let same = same_stage(before, stage).filter(|id| accumulates && before.stage(*id).operation.has_state());
        let sources = || sources.iter().map(|topic| &new[*topic]);
        let previous = same.into_iter().flat_map(|id| &earlier[id.0]).map(|topic| &old[*topic]);
        for from in previous.filter(|from| !sources().any(|topic| is_same(topic, from))) {
            let added = sources().filter(|topic| !has_offsets(old, processor, topic));
            found.extend(added.map(|to| Switch { service, stage, from, to }));
        }
    }
    found
}

/// Whether the group of a processor has read a topic in the earlier revision.
fn has_offsets(old: &Topology, processor: &Processor, topic: &Topic) -> bool {
    predecessor(old, processor)
        .is_some_and(|(earlier, _)| earlier.reads_as_group().any(|read| is_same(topic, &old[read.value])))
}

fn is_same(now: &Topic, before: &Topic) -> bool {
    names(now).any(|name| name == before.name.as_str())
}

impl Switch<'_> {
    /// The help names a reset and not a replay, because a replay that finds no differing row commits no offsets for the
    /// new source.
    fn refusal(&self, origin: &str) -> Diagnostic {
        let (service, to) = (&self.service.name, &self.to.name);
        Diagnostic::error(STATE_CHANGED, self.message("would"))
            .label(self.stage.declared, "this stage keeps its state")
            .note(format!(
                "The records of both topics come from `{origin}`. The state already includes them, and `{to}` is read \
                 from its earliest offset. `plan` does not detect this."
            ))
            .help(format!(
                "revert the edit. To keep the edit, add `allow: {{ {STATE_CHANGED}: REASON }}` and run `topology apply`. Then \
                 run `topology processors reset {service}` before the new flow starts. This rebuilds the state from \
                 `{to}`, and repeats earlier results"
            ))
    }

    /// The finding for a processor that skips the existing records of a topic that has yet to be filled.
    fn race(&self, origin: &str) -> Diagnostic {
        let (service, to) = (&self.service.name, &self.to.name);
        Diagnostic::warning(STATE_CHANGED, self.message("may"))
            .label(self.stage.declared, "this stage keeps its state")
            .note(format!(
                "This edit fills `{to}` from the earliest offsets of `{origin}`, and `start: latest` skips only the \
                 records that are written before `{service}` starts."
            ))
            .help(format!("deploy the processors that write `{to}` first, and this flow when they have no lag"))
    }

    fn message(&self, verb: &str) -> String {
        let Self { service, stage, from, to } = self;
        format!(
            "stage `{}` of `{}` {verb} process records twice: its source changes from topic `{}` to `{}`",
            stage.name, service.name, from.name, to.name
        )
    }
}
