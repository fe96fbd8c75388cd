//! Decides which repartition topics get [packs](topology_codec::pack).
//!
//! An instance of an earlier release takes a pack for one record whose key cannot be decoded, and must not skip it. No
//! packs are written while the group has an offset of such an instance. One that starts later cannot restore the
//! checkpoints, and `then: stop` covers the time until those are written. Every stateful task reads packs, whatever is
//! decided here.

use std::sync::atomic::Ordering;

use topology_codec::pack::may_hold_packs;

use super::Definition;
use crate::client::producer::Producer;
use crate::client::producer::packing::PACK_BYTES;
use crate::engine::policy::Then;
use crate::processor::Processor;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::settings::WriteFormat;
use crate::streams::checkpoint::Recovery;

impl Definition {
    /// Registers an internal topic, which can hold packs if their null key distinguishes them from its records.
    pub(in crate::processor) fn add_internal<K: Format, V: Format>(&mut self, topic: Topic<K, V>) {
        let schemas = TopicSchemas::of(topic);
        if may_hold_packs(schemas.topic) && K::decode(None, &schemas.key).is_err() {
            self.packable.push(schemas.topic);
        }
    }
}

impl Processor {
    /// The topics whose records are packed.
    pub(crate) fn packed_topics(&self, format: WriteFormat) -> Vec<&'static str> {
        let Self { application, streams, .. } = self;
        let stops = application.on_error.then == Then::Stop && application.failure_topics.is_empty();
        let is_allowed = format == WriteFormat::Packed || (format == WriteFormat::Automatic && stops);
        // Only a stateful task has a checkpoint for its progress within a pack.
        let is_stateful = |topic: &&str| {
            streams.topics.iter().any(|topics| topics.inputs.contains(topic) && !topics.changelogs.is_empty())
        };
        streams.packable.iter().copied().filter(|topic| is_allowed && is_stateful(topic)).collect()
    }
}

/// Makes `producer` pack the records of `topics`, unless the processor turns out to take over from an earlier release.
pub(super) fn start(producer: &Producer, topics: &[&'static str], format: WriteFormat, recovery: &Recovery) {
    topics.iter().for_each(|topic| producer.pack(topic, PACK_BYTES));
    match format {
        WriteFormat::Automatic | WriteFormat::Packed => {
            recovery.set_on_upgrade(producer.plain_records_flag());
        }
        WriteFormat::Plain => producer.plain_records_flag().store(true, Ordering::Relaxed),
    }
}
