//! Finds the edits that would strand results which a stage has held back.
//!
//! A stage that only delays records is identified by its name. The others are identified by their kind, so that renaming one still
//! starts it with empty state.

use std::collections::BTreeSet;

use codec::offset_metadata::PendingResults;

use super::identity::predecessor;
use super::state::STATE_CHANGED;
use crate::diagnostic::Diagnostic;
use crate::ir::{FlowRole, FlowTopic, Join, Operation, Processor, Service, Stage, StageId, TopicId, Topology};
use crate::source::Spanned;

impl Topology {
    /// Where a processor holds back results, as the metadata of its offsets records it.
    pub fn pending_results(&self, service: &Service, processor: &Processor) -> PendingResults {
        let internal = self.flow_topics(service);
        // Offsets can still have the earlier name of a renamed topic.
        let names = |topic: &Spanned<TopicId>| {
            let topic = &self[topic.value];
            [&topic.name].into_iter().chain(topic.was.as_ref().map(|was| &was.value))
        };
        let mut holders = BTreeSet::new();
        for (id, stage) in processor.flow.iter().enumerate().map(|(index, stage)| (StageId(index), stage)) {
            let sinks = stage.operation.sinks().iter().flat_map(names);
            let changelog = internal.iter().filter(|topic| topic.role == FlowRole::Changelog(id));
            for topic in sinks.chain(changelog.map(|topic| &topic.name)) {
                let upstream = processor.leading_to(id).into_iter().filter(|upstream| *upstream != id);
                let upstream = upstream.filter_map(|upstream| holder(processor.stage(upstream)));
                holders.extend(upstream.map(|holder| (topic.to_string(), holder)));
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

/// A finding for each processor that would refuse the offsets of its earlier revision.
pub(super) fn stranded(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let finding = |(service, processor): (&Service, &Processor)| {
        let (earlier, before) = predecessor(old, processor).filter(|(_, before)| before.has_state())?;
        let (own, recorded) = (new.pending_results(service, processor), old.pending_results(earlier, before).holders);
        let reason = own.stranded_among(recorded.iter().map(|(topic, holder)| (topic.as_str(), holder.as_str())))?;
        Some(
            Diagnostic::error(STATE_CHANGED, format!("processor `{}` would lose results: {reason}", service.name))
                .label(service.declared, "this flow has changed")
                .note("Their source offsets are already committed, so the service refuses to continue from them.")
                .help(format!("revert the edit; or add `allow: {{ {STATE_CHANGED}: REASON }}`, and {}", own.remedy())),
        )
    };
    new.processors().filter_map(finding).collect()
}

/// The stored description of a stage that holds back results. An inner join is one too, so that its `kind` can change.
fn holder(stage: &Stage) -> Option<String> {
    Some(match &stage.operation {
        Operation::Join(Join { within: Some(_), .. }) => "a stream-stream join".to_owned(),
        operation if operation.holds_back().is_none() => return None,
        Operation::Aggregate(_) => "a final window".to_owned(),
        Operation::Process { .. } => "a `process`".to_owned(),
        _ => format!("stage `{}`", stage.origin()),
    })
}
