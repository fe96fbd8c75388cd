//! Finds internal topics that carried records at an earlier revision, and that the flow no longer reads.
//!
//! A repartition, subscription or response topic is named after a stage. Renaming, moving or removing that stage
//! strands the topic's unread records, because their source offsets are already committed. Only `plan` can tell whether
//! the topic has unread records.

use std::mem::discriminant;

use super::state::{described, described_key};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{FlowRole, FlowTopic, Gives, Processor, Service, Stage, Topology};
use crate::name::StageName;

/// The code of an internal topic that the flow no longer reads.
pub const TOPIC_ABANDONED: &str = "flow::topic-abandoned";

/// A processor at one revision.
#[derive(Clone, Copy)]
struct Flow<'t> {
    topology: &'t Topology,
    service: &'t Service,
    processor: &'t Processor,
}

pub(super) fn topics(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for now in Flow::all(new) {
        let has_group = |flow: &Flow<'_>| flow.processor.reading.group == now.processor.reading.group;
        let Some(before) = Flow::all(old).find(has_group) else { continue };
        findings.extend(now.reframed(before));
        let (mut added, removed) = (now.topics_not_in(before), before.topics_not_in(now));
        for topic in &removed {
            let candidates = added.iter().enumerate().filter(|(_, new)| now.can_read(new, before, topic));
            // Of equally similar candidates, the first is chosen, so that stages renamed together pair up in order.
            let best = candidates.rev().max_by_key(|(_, new)| now.resemblance(new, before, topic));
            let successor = best.map(|(index, _)| index).map(|index| now.stage(&added.remove(index)));
            findings.push(finding(now, before.stage(topic).origin(), topic, successor));
        }
    }
    findings
}

fn finding(flow: Flow<'_>, old: &StageName, topic: &FlowTopic, successor: Option<&Stage>) -> Diagnostic {
    let Flow { service, processor, .. } = flow;
    let (name, topic) = (&service.name, &topic.name);
    let finding = Diagnostic::warning(
        TOPIC_ABANDONED,
        format!("processor `{name}` no longer reads its topic `{topic}`"),
    )
    .note(
        "Records that are unread in it when the old flow stops are lost: their source offsets are already committed.",
    );
    if let Some((stage, (was, on))) = successor.and_then(|it| Some((it, processor.was_for(it, old.as_str())?))) {
        return finding
            .label(stage.declared, "this stage gets a new topic instead")
            .help(format!("write `was: {was}` on stage `{on}` to continue with the old topic"));
    }
    let limit =
        processor.queries.is_empty().then(|| format!("; `was: {old}` needs a stage with the same keys and values"));
    finding.label(service.declared, "this flow has changed").help(format!(
        "deploy this flow with `topology migrate {name}`, which drains the topic{}",
        limit.unwrap_or_default()
    ))
}

impl<'t> Flow<'t> {
    fn all(topology: &'t Topology) -> impl Iterator<Item = Self> {
        topology.processors().map(move |(service, processor)| Self { topology, service, processor })
    }

    /// The internal topics, except changelogs, that this flow has and `other` does not.
    fn topics_not_in(self, other: Flow<'_>) -> Vec<FlowTopic> {
        let (mut ours, theirs) = (self.topology.flow_topics(self.service), other.topology.flow_topics(other.service));
        ours.retain(|topic| !topic.role.is_changelog() && theirs.iter().all(|theirs| theirs.name != topic.name));
        ours
    }

    /// Reports an internal topic whose rows gain or lose their schema ids. The old and the new flow then cannot read
    /// each other's records.
    fn reframed(self, before: Flow<'_>) -> Option<Diagnostic> {
        if self.topology.frames_rows(self.processor) == before.topology.frames_rows(before.processor) {
            return None;
        }
        let (gives, earlier) = (self.processor.gives(), before.topology.flow_topics(before.service));
        let has_rows = |topic: &FlowTopic| match topic.role {
            FlowRole::Repartition(stage) => gives[stage.0] != Gives::Records,
            role => matches!(role, FlowRole::Answers(_)),
        };
        let mut topics = self.topology.flow_topics(self.service).into_iter().filter(has_rows);
        let (topic, name) =
            (topics.find(|topic| earlier.iter().any(|old| old.name == topic.name))?, &self.service.name);
        Some(
            Diagnostic::error(TOPIC_ABANDONED, format!("processor `{name}` changes the format of its topic `{}`", topic.name))
                .label(self.service.declared, "its declared topics gain their first schema, or lose their last")
                .note("Rows in internal topics carry schema ids only if the processor uses the registry anyway.")
                .help(format!(
                    "add `allow: {{ {TOPIC_ABANDONED}: REASON }}`; pause the producers until `topology offsets show {name}` has no \
                     lag, and stop all instances before you deploy"
                )),
        )
    }

    fn stage(self, topic: &FlowTopic) -> &'t Stage {
        self.processor.stage(topic.role.stage())
    }

    /// Whether the stage that reads `topic` in this flow could read the records of the topic `earlier` in the flow
    /// `before`.
    fn can_read(self, topic: &FlowTopic, before: Flow<'_>, earlier: &FlowTopic) -> bool {
        discriminant(&topic.role) == discriminant(&earlier.role) && self.records(topic) == before.records(earlier)
    }

    /// The key type and the value type of a topic, and whether it holds plain records rather than row updates.
    fn records(self, topic: &FlowTopic) -> (String, Option<String>, bool) {
        let stage = self.stage(topic);
        let value = match topic.role {
            FlowRole::Repartition(_) => Some(stage.value),
            FlowRole::Answers(_) => self.processor.inputs(stage).nth(1).map(|table| table.value),
            _ => None,
        };
        let are_records = self.processor.gives()[topic.role.stage().0] == Gives::Records;
        (described_key(self.topology, topic.key), value.map(|value| described(self.topology, value)), are_records)
    }

    /// Scores how likely `topic` is to replace `earlier`: the number of neighbours (inputs and readers) that their
    /// stages have in common.
    fn resemblance(self, topic: &FlowTopic, before: Flow<'_>, earlier: &FlowTopic) -> usize {
        let theirs = before.neighbours(earlier);
        self.neighbours(topic).iter().filter(|name| theirs.contains(name)).count()
    }

    fn neighbours(self, topic: &FlowTopic) -> Vec<&'t StageName> {
        let id = topic.role.stage();
        let readers = self.processor.flow.iter().filter(|stage| stage.inputs.iter().any(|input| input.value == id));
        self.processor.inputs(self.stage(topic)).chain(readers).map(Stage::origin).collect()
    }
}
