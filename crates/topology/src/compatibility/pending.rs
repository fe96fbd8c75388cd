//! Lists the pending results of a flow: results that a stage has buffered, or rows that a store has written to a
//! compacted topic and must delete later.
//!
//! A stage with pending results must keep its name. Its results must also keep reaching the same topics, for as long as
//! any processor writes those topics.

use std::collections::BTreeSet;

use codec::offset_metadata::PendingResults;

use super::identity::{row_holders, topic_names};
use crate::internal::ir::{
    FlowRole, FlowTopic, Join, Operation, Processor, Service, Stage, StageId, TopicId, Topology,
};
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
