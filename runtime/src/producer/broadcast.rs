//! Control records that go to every partition of a topic at the end of a transaction.

use super::{Producer, Tally};
use crate::error::SendError;
use crate::native::{Header, Outgoing};

/// A record without a key or a value, whose content is a header.
#[derive(Debug)]
pub(crate) struct Broadcast {
    pub(crate) topic: &'static str,
    pub(crate) partitions: usize,
    /// Identifies the sender. A transaction has only the last broadcast of each sender to a topic.
    pub(crate) sender: (u32, i32),
    pub(crate) header: &'static str,
    pub(crate) value: Vec<u8>,
}

impl Broadcast {
    /// The record for each partition. `topic` is the producer's number for the topic.
    pub(super) fn records<'a>(&self, topic: usize, headers: &'a [Header<'a>]) -> impl Iterator<Item = Outgoing<'a>> {
        let record = move |partition| Outgoing { topic, partition: Some(partition), headers, ..Outgoing::default() };
        (0..).take(self.partitions).map(record)
    }

    pub(super) fn headers(&self) -> [Header<'_>; 1] {
        [(self.header.as_bytes(), Some(&self.value))]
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
