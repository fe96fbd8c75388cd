//! The metadata that a member commits with every offset.

pub(crate) mod skips;
pub(crate) mod topic_id;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use topology_codec::flow_record::FlowRecord;
use topology_codec::offset_metadata::{PendingResults, RetiredChangelogs, sinks};

use crate::librdkafka::TopicId;
use crate::record::time::now;
use skips::RequestedSkips;
use topic_id::TopicIdPart;

/// The part of the metadata which says that the state of the partition's task has a checkpoint that earlier releases
/// refuse. The partition may then get packs and partial aggregates.
pub(crate) const READS_PACKS: &str = " packs1=";

/// The service's own metadata, which is set at startup, and the retired changelogs: those that the metadata of assigned
/// partitions lists, but the current flow no longer writes.
#[derive(Debug, Default)]
pub(crate) struct OffsetMetadata {
    /// Empty unless the service is a stateful processor.
    own: String,
    retired: Mutex<RetiredChangelogs>,
    /// The declared sinks, if the service is a stateless processor.
    sinks: Option<BTreeSet<String>>,
    /// Those that each of its sources reaches.
    reached: BTreeMap<&'static str, BTreeSet<String>>,
    /// Whether a store of another processor accumulates the records of those sinks.
    feeds_store: bool,
    pub(crate) topic_ids: TopicIdPart,
    pub(crate) skips: Arc<RequestedSkips>,
}

impl OffsetMetadata {
    pub(crate) fn new(own: &str) -> Self {
        Self { own: own.to_owned(), ..Self::default() }
    }

    /// Adds the sinks of a flow with these inputs.
    pub(crate) fn with_sinks(mut self, flow: Option<&FlowRecord>, inputs: impl Iterator<Item = &'static str>) -> Self {
        let Some(flow) = flow else { return self };
        if !flow.changelogs.is_empty() {
            sinks::insert(&mut self.own, &flow.sinks);
            return self;
        }
        let reached = inputs.filter_map(|topic| Some((topic, flow.sinks_from(topic)?))).collect();
        Self { sinks: Some(flow.sinks.clone()), reached, feeds_store: !flow.downstream_stores.is_empty(), ..self }
    }

    /// Whether the metadata describes this instance.
    pub(crate) fn has_own_part(&self) -> bool {
        !self.own.is_empty()
    }

    /// Marks as retired the changelogs that the offset metadata `earlier` lists and `flow` no longer writes.
    pub(crate) fn continue_from(&self, earlier: &str, flow: &PendingResults) {
        self.retired().add(earlier, flow.outputs.iter().map(String::as_str));
    }

    /// The metadata of an offset in the topic with this name and id.
    pub(crate) fn of_offset(&self, topic_offset: (&str, i64), id: Option<TopicId>) -> String {
        let mut text = self.text();
        if let Some(reached) = self.reached.get(topic_offset.0) {
            sinks::append_reached(&mut text, reached);
        }
        if self.feeds_store {
            sinks::append_time(&mut text, now());
        }
        self.topic_ids.insert(text, topic_offset, id)
    }

    /// The parts that all offsets have in common.
    pub(crate) fn text(&self) -> String {
        let mut text = self.retired().to_metadata(&self.own);
        self.sinks.iter().for_each(|own| sinks::append(&mut text, own));
        text
    }

    fn retired(&self) -> MutexGuard<'_, RetiredChangelogs> {
        self.retired.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
