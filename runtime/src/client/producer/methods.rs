//! The calls with which user code sends records.

use std::future::poll_fn;
use std::pin::pin;

use futures_core::Stream;

use super::{Delivery, Payload, Producer, Queueing, Sending};
use crate::record::error::SendError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;

impl Producer {
    /// Begins a record, which can get headers, a timestamp and a partition, and is then awaited or queued.
    pub fn record<'a, K: Format, V: Format>(
        &'a self,
        topic: &Topic<K, V>,
        key: Payload<'a, K>,
        value: Payload<'a, V>,
    ) -> Sending<'a, K, V> {
        Sending::new(self.queue(topic, key, value))
    }

    /// Enqueues one record without waiting for its acknowledgement. Use this method to send many records.
    ///
    /// Records with the same key keep the order in which they were queued. If the queue is full (50,000 records or 32
    /// MiB), the future waits for space. A later delivery failure is reported by the next call, by
    /// [`flush`](Self::flush), or by the exit code of the service. You can set headers, a timestamp and a partition
    /// before `.await`.
    pub fn queue<'a, K: Format, V: Format>(
        &'a self,
        topic: &Topic<K, V>,
        key: Payload<'a, K>,
        value: Payload<'a, V>,
    ) -> Queueing<'a, K, V> {
        Queueing::new(self, *topic, key, value)
    }

    /// Queues each record of an iterator, as [`queue`](Self::queue) does.
    ///
    /// # Errors
    ///
    /// Fails as `queue` does. The records before the error are queued; the rest are not.
    pub async fn queue_all<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        records: impl IntoIterator<Item = (K::Value, V::Value)>,
    ) -> Result<(), SendError> {
        for (key, value) in records {
            self.queue(topic, Payload::Given(key), Payload::Given(value)).await?;
        }
        Ok(())
    }

    /// Queues each record of a stream as it arrives, as [`queue`](Self::queue) does.
    ///
    /// # Errors
    ///
    /// Fails as [`queue_all`](Self::queue_all) does.
    pub async fn queue_stream<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        records: impl Stream<Item = (K::Value, V::Value)>,
    ) -> Result<(), SendError> {
        let mut records = pin!(records);
        while let Some((key, value)) = poll_fn(|context| records.as_mut().poll_next(context)).await {
            self.queue(topic, Payload::Given(key), Payload::Given(value)).await?;
        }
        Ok(())
    }

    /// Sends one record and resolves when all in-sync replicas have it.
    ///
    /// Records with the same key keep the order in which their `send` was first polled. If the client's queue is full
    /// (50,000 records or 32 MiB), the future waits for space. Dropping the future does not cancel a record that is
    /// already queued. Each awaited call costs a round trip; to send many records, use [`queue`](Self::queue).
    pub async fn send<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<Delivery, SendError> {
        self.record(topic, Payload::Lent(key), Payload::Lent(value)).await
    }
}
