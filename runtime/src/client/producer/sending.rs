//! The builder of a record, which is awaited for its acknowledgement or only queued.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::sync::oneshot;

use super::{Delivery, Queueing};
use crate::record::error::SendError;
use crate::schema::format::Format;

/// A record to send. `.await` returns its partition and offset once all in-sync replicas have it.
///
/// ```no_run
/// # use topology_runtime::producer::Payload::Lent;
/// # use topology_runtime::{Producer, SendError, Topic, format::Utf8};
/// # const CLICKS: Topic<Utf8, Utf8> = Topic::new("clicks");
/// # async fn click(producer: Producer) -> Result<(), SendError> {
/// let delivery = producer.record(&CLICKS, Lent("page-1"), Lent("{}")).header("source", "web").await?;
/// producer.record(&CLICKS, Lent("page-2"), Lent("{}")).queue().await
/// # }
/// ```
///
/// Records with the same key keep the order in which they were first polled, unless the client's queue is full (50,000
/// records or 32 MiB). A record then waits for space, and a concurrent one may overtake it. Dropping the future does
/// not withdraw a queued record. A record that is dropped earlier, or that fails afterwards, is logged as a warning.
#[must_use = "the record is sent by `.await`, or queued by `.queue().await`"]
pub struct Sending<'a, K: Format, V: Format> {
    record: Queueing<'a, K, V>,
    /// Set once the client has the record.
    delivery: Option<oneshot::Receiver<Result<Delivery, SendError>>>,
    /// Whether the client has the record, or the caller an error.
    is_settled: bool,
}

impl<'a, K: Format, V: Format> Sending<'a, K, V> {
    pub(super) fn new(record: Queueing<'a, K, V>) -> Self {
        Self { record, delivery: None, is_settled: false }
    }

    /// Adds a header. Names may repeat.
    pub fn header(mut self, name: &'a str, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.record.headers.push((name.as_bytes(), Some(value.as_ref())));
        self
    }

    /// Sets the record's timestamp, in milliseconds since the Unix epoch. Default: the current time.
    pub fn timestamp(mut self, milliseconds: i64) -> Self {
        self.record.timestamp = Some(milliseconds);
        self
    }

    /// Sets the partition. Default: the partition of the key.
    pub fn partition(mut self, partition: i32) -> Self {
        self.record.partition = Some(partition);
        self
    }

    /// Queues the record without waiting for its acknowledgement. Use this method to send many records in sequence.
    ///
    /// # Errors
    ///
    /// Fails if this record is refused at once, or an earlier one was lost. A later failure of this record is reported by
    /// the next `queue`, by [`flush`](super::Producer::flush), or by the shutdown of the service.
    pub async fn queue(mut self) -> Result<(), SendError> {
        if self.is_settled {
            return (&mut self).await.map(drop);
        }
        let outcome = (&mut self.record).await;
        self.is_settled = true;
        outcome
    }
}

impl<K: Format, V: Format> Future for Sending<'_, K, V> {
    type Output = Result<Delivery, SendError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Self { record, delivery, is_settled } = &mut *self;
        let delivery = if let Some(delivery) = delivery {
            delivery
        } else {
            let written = ready!(record.poll_write(context, Queueing::try_send));
            *is_settled = true;
            delivery.insert(written?)
        };
        let closed = |_| Err(SendError::Closed { topic: record.topic.cluster_name().to_owned() });
        let outcome = ready!(Pin::new(delivery).poll(context)).unwrap_or_else(closed);
        #[cfg(feature = "opentelemetry")]
        record.span.take().iter().for_each(|span| span.record_delivery(&outcome));
        Poll::Ready(outcome)
    }
}

impl<K: Format, V: Format> Drop for Sending<'_, K, V> {
    fn drop(&mut self) {
        if !self.is_settled {
            warn_unsent(self.record.topic.name());
        }
    }
}

impl<K: Format, V: Format> fmt::Debug for Sending<'_, K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sending").field("topic", &self.record.topic).finish_non_exhaustive()
    }
}

#[cold]
fn warn_unsent(topic: &str) {
    tracing::warn!(
        "a record for topic `{topic}` was not sent, because it was dropped before the client had accepted it"
    );
}
