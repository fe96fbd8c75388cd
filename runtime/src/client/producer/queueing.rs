//! The future that enqueues a record.

use std::borrow::Borrow as _;
use std::cell::RefCell;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::sync::oneshot;

use super::Producer;
use super::delivery::{Delivery, Ticket};
use super::startup::Turn;
use crate::librdkafka::{Compaction, Outgoing, Receipt};
use crate::record::error::SendError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;

/// The encoding buffer is freed if it grows beyond this size.
const MAX_RETAINED_BYTES: usize = 64 << 10;

thread_local! {
    /// The encoding buffer. The client copies each record from it.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// A wait for the producer's startup, or for space in the client's queue.
type Wait<'a> = Pin<Box<dyn Future<Output = Result<Option<Turn>, SendError>> + Send + Sync + 'a>>;

/// The key or the value of a record to queue, either borrowed or owned.
pub enum Payload<'a, F: Format> {
    /// A borrowed key or value.
    Lent(&'a F::Borrowed),
    /// An owned key or value.
    Given(F::Value),
}

impl<F: Format> Payload<'_, F> {
    fn get(&self) -> &F::Borrowed {
        match self {
            Self::Lent(payload) => payload,
            Self::Given(payload) => payload.borrow(),
        }
    }
}

impl<F: Format> fmt::Debug for Payload<'_, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lent(_) => "Lent",
            Self::Given(_) => "Given",
        })
    }
}

/// A future that adds a record to the client's queue.
///
/// ```no_run
/// # use topology_runtime::producer::Payload::Lent;
/// # use topology_runtime::{Producer, SendError, Topic, format::Utf8};
/// # const CLICKS: Topic<Utf8, Utf8> = Topic::new("clicks");
/// # async fn click(producer: Producer) -> Result<(), SendError> {
/// producer.queue(&CLICKS, Lent("page-1"), Lent("{}")).header("source", "web").await
/// # }
/// ```
#[must_use = "the record is queued by `.await`"]
pub struct Queueing<'a, K: Format, V: Format> {
    producer: &'a Producer,
    pub(super) topic: Topic<K, V>,
    key: Payload<'a, K>,
    value: Payload<'a, V>,
    pub(super) partition: Option<i32>,
    pub(super) timestamp: Option<i64>,
    pub(super) headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
    wait: Option<Wait<'a>>,
    /// Started by the first attempt, so that it includes the wait for space.
    #[cfg(feature = "opentelemetry")]
    pub(super) span: Option<super::spans::RecordSpan>,
}

impl<'a, K: Format, V: Format> Queueing<'a, K, V> {
    pub(crate) fn new(producer: &'a Producer, topic: Topic<K, V>, key: Payload<'a, K>, value: Payload<'a, V>) -> Self {
        Self {
            producer,
            topic,
            key,
            value,
            partition: None,
            timestamp: None,
            headers: Vec::new(),
            wait: None,
            #[cfg(feature = "opentelemetry")]
            span: None,
        }
    }

    /// Adds a header. Names may repeat.
    pub fn header(mut self, name: &'a str, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.headers.push((name.as_bytes(), Some(value.as_ref())));
        self
    }

    /// Sets the record's timestamp, in milliseconds since the Unix epoch. Default: the current time.
    pub fn timestamp(mut self, milliseconds: i64) -> Self {
        self.timestamp = Some(milliseconds);
        self
    }

    /// Sets the partition. Default: the partition of the key.
    pub fn partition(mut self, partition: i32) -> Self {
        self.partition = Some(partition);
        self
    }

    /// Repeats `attempt` until the client has accepted the record.
    #[inline]
    pub(super) fn poll_write<T>(
        &mut self,
        context: &mut Context<'_>,
        attempt: impl Fn(&mut Self) -> Result<Option<T>, SendError>,
    ) -> Poll<Result<T, SendError>> {
        let producer = self.producer;
        loop {
            let mut turn = None;
            if let Some(wait) = &mut self.wait {
                let outcome = ready!(wait.as_mut().poll(context));
                self.wait = None;
                turn = outcome?;
            }
            if turn.is_none() && producer.needs_turn() {
                self.wait = Some(Box::pin(producer.await_turn(self.topic.cluster_name())));
            } else if let Some(accepted) = attempt(self)? {
                return Poll::Ready(Ok(accepted));
            } else {
                self.wait = Some(Box::pin(async move {
                    producer.shared.client.queue_space().await;
                    Ok(turn)
                }));
            }
        }
    }

    /// Enqueues the record with a channel for its result. Returns `None` if the queue is full.
    pub(super) fn try_send(&mut self) -> Result<Option<oneshot::Receiver<Result<Delivery, SendError>>>, SendError> {
        let (ticket, delivery) = oneshot::channel();
        Ok(self.try_write(Some(ticket))?.then_some(delivery))
    }

    fn try_queue(&mut self) -> Result<Option<()>, SendError> {
        self.producer.report_lost()?;
        Ok(self.try_write(None)?.then_some(()))
    }

    /// Returns `false` if the queue is full. A record without a ticket is one that flushes wait for.
    fn try_write(&mut self, ticket: Option<Ticket>) -> Result<bool, SendError> {
        BUFFER.with_borrow_mut(|buffer| {
            buffer.clear();
            let (number, key, value) = self.producer.encode(&self.topic, self.key.get(), self.value.get(), buffer)?;
            let constants = self.producer.constant_headers::<V>(number, self.value.get());
            let all = (!constants.is_empty()).then(|| [constants, &self.headers].concat());
            let record = Outgoing {
                topic: number,
                partition: self.partition,
                key: key.of(buffer),
                value: value.of(buffer),
                timestamp: self.timestamp,
                headers: all.as_ref().unwrap_or(&self.headers),
                earlier: Compaction::Keep,
            };
            #[cfg(feature = "opentelemetry")]
            let start = if ticket.is_some() { Producer::send_span } else { Producer::create_span };
            #[cfg(feature = "opentelemetry")]
            let (span, mut headers) = (self.span.get_or_insert_with(|| start(self.producer, &record)), Vec::new());
            #[cfg(feature = "opentelemetry")]
            let record = span.inject(&record, &mut headers);
            let receipt = match ticket {
                Some(ticket) => Receipt::Ticket(Box::new(ticket)),
                None => Receipt::Queued(self.producer.shared.client.queued().add()),
            };
            let written = self.producer.try_write(&record, receipt);
            #[cfg(feature = "opentelemetry")]
            span.record(&written);
            let queued = written?.is_ok();
            if buffer.capacity() > MAX_RETAINED_BYTES {
                *buffer = Vec::new();
            }
            Ok(queued)
        })
    }
}

// The future is not self-referential.
impl<K: Format, V: Format> Unpin for Queueing<'_, K, V> {}

impl<K: Format, V: Format> Future for Queueing<'_, K, V> {
    type Output = Result<(), SendError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.poll_write(context, Self::try_queue)
    }
}

impl<K: Format, V: Format> fmt::Debug for Queueing<'_, K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queueing").field("topic", &self.topic).finish_non_exhaustive()
    }
}
