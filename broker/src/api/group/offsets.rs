//! Committed offsets, which are held in memory with their group and persisted in `__consumer_offsets`.

pub(crate) mod commit;
pub(crate) mod delete;
pub(crate) mod expire;
pub(crate) mod fetch;
pub(crate) mod transactional;

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::TopicName;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::api::machine::Machine;
use crate::protocol::Timestamp;

pub(crate) use commit::offset_commit;
pub(crate) use delete::offset_delete;
pub(crate) use fetch::offset_fetch;
pub(crate) use transactional::txn_offset_commit;

/// A committed offset, like Kafka's `OffsetAndMetadata`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Committed {
    pub(crate) offset: i64,
    /// −1 if the consumer did not send one.
    pub(crate) leader_epoch: i32,
    pub(crate) metadata: String,
    pub(crate) timestamp: Timestamp,
    /// The expiry time. Only older clients, which send a retention time, set it.
    pub(crate) expires: Option<Timestamp>,
    pub(crate) topic: Uuid,
    /// The offset of the commit's record. If a transactional and a plain commit overlap, the later record wins.
    pub(crate) record_offset: i64,
}

/// Since version 10, requests identify topics by id. Fills in the name for that id, or fails with `UNKNOWN_TOPIC_ID`.
fn name_topic(machine: &Machine, version: i16, id: Uuid, name: &mut TopicName) -> Result<(), ResponseError> {
    if version >= 10 {
        let topic = machine.metadata.topic_by_id(id).ok_or(ResponseError::UnknownTopicId)?;
        *name = TopicName(StrBytes::from_string(topic.name.clone()));
    }
    Ok(())
}

/// A partition, identified by topic name and partition index.
pub(crate) type NamedPartition = (String, i32);

pub(crate) type Offsets = BTreeMap<NamedPartition, Committed>;
