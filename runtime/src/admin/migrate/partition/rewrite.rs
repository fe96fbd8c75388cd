//! Writes the records before and after the converted entries, so that a restore can [start there](rewrite_start).

use std::collections::BTreeMap;

use topology_codec::flow_record;
use topology_codec::internal::wanted_flow;

use super::{PartitionMigration, RecordSink, each_entry};
use crate::admin::migrate::survey::INSTANCES_KEY;
use crate::admin::migrate::transaction::Size;
use crate::engine::RawRecord;
use crate::librdkafka::TopicId;
use crate::service::ServiceError;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::identity::describes_values;
use crate::streams::state::rewrite_start;
use crate::streams::state::store::RESERVED_PREFIX;

/// No restore reads these keys, and `apply` may change the wanted flow during the migration.
const NOT_REPEATED: [&[u8]; 3] = [rewrite_start::KEY, wanted_flow::KEY, INSTANCES_KEY];

/// What a rewrite needs to know about a changelog partition, apart from its entries.
#[derive(Default)]
pub(super) struct LogSummary {
    /// The value and the timestamp of each reserved key that a conversion does not write.
    reserved: BTreeMap<Vec<u8>, (Vec<u8>, Option<i64>)>,
    /// The topic id, and the offset up to which the partition has been read.
    end: Option<(TopicId, i64)>,
    /// At least the size of the entries.
    size: Size,
}

impl LogSummary {
    pub(super) fn observe(&mut self, raw: &RawRecord<'_>) {
        let key = raw.key.unwrap_or_default();
        if !key.starts_with(RESERVED_PREFIX) || ElementStore::owns(key) {
            self.size.add(key, raw.value.unwrap_or_default());
        } else if !describes_values(key) && !NOT_REPEATED.contains(&key) {
            self.reserved.remove(key);
            self.reserved.extend(raw.value.map(|value| (key.to_vec(), (value.to_vec(), raw.timestamp))));
        }
    }
}

impl PartitionMigration {
    pub(in crate::admin::migrate) fn set_end(&mut self, topic: Option<TopicId>, offset: i64) {
        self.content.log.end = topic.zip(Some(offset));
    }

    /// Makes [`size`](Self::size) exact, by leaving out the values that were overwritten. Blocks.
    pub(in crate::admin::migrate) fn measure(&mut self) -> Result<(), ServiceError> {
        let Some(entries) = &self.content.entries else { return Ok(()) };
        let size = &mut self.content.log.size;
        *size = Size::default();
        each_entry(entries, |key, value, _| {
            size.add(key, value);
            Ok(())
        })
    }

    /// The size of the entries that are written again.
    pub(in crate::admin::migrate) fn size(&self) -> Size {
        self.content.entries.as_ref().map_or_else(Size::default, |_| self.content.log.size)
    }

    /// Repeats the reserved keys. They must come first in the transaction, which may give them other values.
    pub(in crate::admin::migrate) fn begin_rewrite(&self, sink: RecordSink<'_>) -> Result<(), ServiceError> {
        let mut reserved = self.content.log.reserved.iter().filter(|_| self.content.entries.is_some());
        reserved.try_for_each(|(key, (value, time))| sink(self.record(key, Some(value), *time)))
    }

    /// Writes the records that are searched for only near the end of the partition.
    pub(in crate::admin::migrate) fn end_rewrite(&self, sink: RecordSink<'_>) -> Result<(), ServiceError> {
        if let Some((value, time)) = self.content.log.reserved.get(flow_record::KEY) {
            sink(self.record(flow_record::KEY, Some(value), *time))?;
        }
        let Some((topic, offset)) = self.content.entries.as_ref().and(self.content.log.end) else { return Ok(()) };
        sink(self.record(rewrite_start::KEY, Some(&rewrite_start::value(topic, offset)), None))
    }
}
