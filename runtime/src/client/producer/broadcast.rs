//! Control records that are written once, at the end of a transaction: watermark markers and checkpoints.

use std::ops::Range;

use super::{AckTracker, Producer};
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::SendError;

/// A control record for some partitions of a topic.
#[derive(Debug)]
pub(crate) struct Broadcast {
    pub(crate) topic: &'static str,
    pub(crate) partitions: Range<i32>,
    /// Identifies the sending task. A transaction writes only the last broadcast of each sender to each topic.
    pub(crate) sender: (u32, i32),
    pub(crate) content: BroadcastContent,
}

/// What a control record carries: headers without a key or a value, or a key and a value.
#[derive(Debug)]
pub(crate) enum BroadcastContent {
    Headers(Vec<(&'static str, Vec<u8>)>),
    Keyed { key: Vec<u8>, value: Vec<u8> },
}

impl Broadcast {
    /// The record for each partition. `topic` is the producer's index for the topic.
    pub(crate) fn records<'a>(&'a self, topic: usize, headers: &'a [Header<'a>]) -> impl Iterator<Item = Outgoing<'a>> {
        let (key, value) = match &self.content {
            BroadcastContent::Headers(_) => (None, None),
            BroadcastContent::Keyed { key, value } => (Some(key.as_slice()), Some(value.as_slice())),
        };
        let record =
            move |partition| Outgoing { topic, partition: Some(partition), key, value, headers, ..Outgoing::default() };
        self.partitions.clone().map(record)
    }

    pub(crate) fn headers(&self) -> Vec<Header<'_>> {
        match &self.content {
            BroadcastContent::Headers(headers) => {
                headers.iter().map(|(name, value)| (name.as_bytes(), Some(value.as_slice()))).collect()
            }
            BroadcastContent::Keyed { .. } => Vec::new(),
        }
    }
}

impl AckTracker {
    /// Adds a control record to the transaction that commits this tracker's records.
    pub(crate) fn broadcast(&mut self, broadcast: Broadcast) {
        self.broadcasts.push(broadcast);
    }
}

impl Producer {
    /// Writes broadcasts after all other records of `acks`.
    pub(crate) async fn broadcast(&self, broadcasts: Vec<Broadcast>, acks: &mut AckTracker) -> Result<(), SendError> {
        if self.shared.is_transactional {
            acks.broadcasts = broadcasts;
            return Ok(());
        }
        for broadcast in &broadcasts {
            let headers = broadcast.headers();
            for record in broadcast.records(self.number(broadcast.topic)?, &headers) {
                self.write_for(&record, acks).await?;
            }
        }
        Ok(())
    }
}
