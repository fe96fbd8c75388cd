//! The metadata that a member commits with every offset.

pub(crate) mod skips;
pub(crate) mod topic_id;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use topology_codec::flow_record::FlowRecord;
use topology_codec::internal::offset_metadata::{OffsetMetadata, name_hashes};
use topology_codec::offset_metadata::{PendingResults, RetiredChangelogs};

use crate::librdkafka::TopicId;
use crate::record::time::now;
use skips::RequestedSkips;
use topic_id::TopicIdPart;

/// The service's own metadata, which is set at startup, and the retired changelogs: those that the metadata of assigned
/// partitions lists, but the current flow no longer writes.
#[derive(Debug, Default)]
pub(crate) struct MemberMetadata {
    own: OffsetMetadata,
    retired: Mutex<RetiredChangelogs>,
    /// The sinks that each source reaches, if the service is a stateless processor.
    reached: BTreeMap<&'static str, BTreeSet<String>>,
    /// Whether a store of another processor accumulates the records of those sinks.
    feeds_store: bool,
    pub(crate) topic_ids: TopicIdPart,
    pub(crate) skips: Arc<RequestedSkips>,
}

impl MemberMetadata {
    pub(crate) fn new(own: OffsetMetadata) -> Self {
        Self { own, ..Self::default() }
    }

    /// Lists the inputs of a stateful processor, because the group may assign only one of them.
    pub(crate) fn with_inputs(mut self, inputs: impl Iterator<Item = &'static str>) -> Self {
        let inputs: BTreeSet<String> = inputs.map(str::to_owned).collect();
        self.own.inputs = (self.own.changelogs.is_some() && inputs.len() > 1).then(|| name_hashes(&inputs));
        self
    }

    /// Adds the sinks of a flow with these inputs.
    pub(crate) fn with_sinks(mut self, flow: Option<&FlowRecord>, inputs: impl Iterator<Item = &'static str>) -> Self {
        let Some(flow) = flow else { return self };
        if !flow.changelogs.is_empty() {
            self.own.stateful_sinks = self.own.pending.is_some().then(|| name_hashes(&flow.sinks));
            return self;
        }
        let reached = inputs.filter_map(|topic| Some((topic, flow.sinks_from(topic)?))).collect();
        self.own.sinks = Some(name_hashes(&flow.sinks));
        Self { reached, feeds_store: !flow.downstream_stores.is_empty(), ..self }
    }

    /// Whether the metadata describes this instance.
    pub(crate) fn has_own_part(&self) -> bool {
        !self.own.address.is_empty() || self.own.changelogs.is_some()
    }

    /// Marks as retired the changelogs that the offset metadata `earlier` lists and `flow` no longer writes.
    pub(crate) fn continue_from(&self, earlier: &str, flow: &PendingResults) {
        self.retired().add(earlier, flow.outputs.iter().map(String::as_str));
    }

    /// The metadata of an offset in the topic with this name and id.
    pub(crate) fn of_offset(&self, topic_offset: (&str, i64), id: Option<TopicId>) -> OffsetMetadata {
        let mut metadata =
            OffsetMetadata { retired: self.retired().clone(), time: self.feeds_store.then(now), ..self.own.clone() };
        if let Some(reached) = self.reached.get(topic_offset.0) {
            metadata.set_reached(reached);
        }
        self.topic_ids.insert(metadata, topic_offset, id)
    }

    fn retired(&self) -> MutexGuard<'_, RetiredChangelogs> {
        self.retired.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
