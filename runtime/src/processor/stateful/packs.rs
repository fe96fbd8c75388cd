//! Decides which repartition topics get [packs](topology_codec::pack).
//!
//! An instance of an earlier release takes a pack for one record whose key cannot be decoded, and must not skip it. The
//! [`FormatGate`](crate::client::producer::format_gate::FormatGate) ensures that it never reads one. Every stateful task
//! reads packs, whatever is decided here.

use std::sync::Arc;

use topology_codec::pack::may_hold_packs;

use super::Definition;
use crate::client::producer::Producer;
use crate::client::producer::packing::PACK_BYTES;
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
        self.internal.push((schemas, Box::new(move |raw, schemas| raw.lend(&topic, schemas, |_, _| Ok(())))));
    }
}

/// The formats of the repartition topics that stateful tasks read. Only those have a checkpoint for their progress within a pack.
pub(crate) struct RepartitionFormats {
    format: WriteFormat,
    topics: Vec<&'static str>,
    pub(crate) packed: Vec<&'static str>,
}

impl Processor {
    pub(crate) fn repartition_formats(&self, format: WriteFormat) -> RepartitionFormats {
        let Self { application, streams, .. } = self;
        let stateful =
            streams.topics.iter().filter(|topics| !topics.changelogs.is_empty() && format != WriteFormat::Plain);
        let is_own = |topic: &&'static str| may_hold_packs(topic) && application.own_topics.contains(topic);
        let topics: Vec<_> = stateful.flat_map(|topics| topics.inputs.iter().copied()).filter(is_own).collect();
        let packed = streams.packable.iter().copied().filter(|topic| topics.contains(topic)).collect();
        RepartitionFormats { format, topics, packed }
    }
}

impl RepartitionFormats {
    /// Makes `producer` write the new formats to each partition once `recovery` has found that this is safe.
    pub(super) fn start(&self, producer: &Producer, recovery: &Recovery) {
        self.topics.iter().for_each(|topic| producer.close_to_new_formats(topic));
        self.packed.iter().for_each(|topic| producer.pack(topic, PACK_BYTES));
        let gate = producer.format_gate();
        if self.format == WriteFormat::Plain {
            gate.keep_plain();
        }
        recovery.set_format_gate(Arc::clone(gate));
    }
}
