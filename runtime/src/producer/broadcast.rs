//! Control records that are written once, at the end of a transaction: watermark markers and checkpoints.

use std::ops::Range;

use super::{Producer, Tally};
use crate::error::SendError;
use crate::native::{Header, Outgoing};

/// A control record for some partitions of a topic.
#[derive(Debug)]
pub(crate) struct Broadcast {
    pub(crate) topic: &'static str,
    pub(crate) partitions: Range<i32>,
    /// Identifies the sender. A transaction has only the last broadcast of each sender to a topic.
    pub(crate) sender: (u32, i32),
    pub(crate) content: BroadcastContent,
}

/// What a control record carries: a header without a key or a value, or a key and a value.
#[derive(Debug)]
#[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only stateful processors write control records"))]
pub(crate) enum BroadcastContent {
    Header { name: &'static str, value: Vec<u8> },
    Keyed { key: Vec<u8>, value: Vec<u8> },
}

impl Broadcast {
    /// The record for each partition. `topic` is the producer's number for the topic.
    pub(super) fn records<'a>(&'a self, topic: usize, headers: &'a [Header<'a>]) -> impl Iterator<Item = Outgoing<'a>> {
        let (key, value) = match &self.content {
            BroadcastContent::Header { .. } => (None, None),
            BroadcastContent::Keyed { key, value } => (Some(key.as_slice()), Some(value.as_slice())),
        };
        let record =
            move |partition| Outgoing { topic, partition: Some(partition), key, value, headers, ..Outgoing::default() };
        self.partitions.clone().map(record)
    }

    pub(super) fn headers(&self) -> Vec<Header<'_>> {
        match &self.content {
            BroadcastContent::Header { name, value } => vec![(name.as_bytes(), Some(value.as_slice()))],
            BroadcastContent::Keyed { .. } => Vec::new(),
        }
    }
}

impl Tally {
    /// Adds a control record to the transaction that commits this tally.
    #[cfg(feature = "streams")]
    pub(crate) fn broadcast(&mut self, broadcast: Broadcast) {
        self.broadcasts.push(broadcast);
    }
}

impl Producer {
    /// Writes broadcasts after all other records of `tally`.
    #[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only stateful processors have watermarks"))]
    pub(crate) async fn broadcast(&self, broadcasts: Vec<Broadcast>, tally: &mut Tally) -> Result<(), SendError> {
        if self.shared.is_transactional {
            tally.broadcasts = broadcasts;
            return Ok(());
        }
        for broadcast in &broadcasts {
            let headers = broadcast.headers();
            for record in broadcast.records(self.number(broadcast.topic)?, &headers) {
                self.write_for(&record, tally).await?;
            }
        }
        Ok(())
    }
}
