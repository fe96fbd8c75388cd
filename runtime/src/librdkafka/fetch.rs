//! Takes fetched records in batches.
//!
//! The Rust client returns one record per call and allocates for each. Here every assigned partition has its own queue,
//! so its records bypass the polling thread, which sees only events. Records are read in place from the client's
//! buffers.
//!
//! librdkafka's `INTRODUCTION.md` says that batch calls from several threads are undefined during a seek, a pause or a
//! rebalance. Two effects are known in 2.16.0, and `engine/queue/fetched.rs` corrects both: a batch that races with a
//! rebalance is fetched again, and the position at which a rebalance resumes never moves back without a seek.
//! `Cargo.toml` pins that version.

use std::any::Any;
use std::ffi::{CString, c_void};
use std::fmt;
use std::ops::Deref;
use std::ptr;
use std::ptr::NonNull;
use std::slice;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rdkafka::bindings::{self, rd_kafka_message_t, rd_kafka_queue_t, rd_kafka_t};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::RDKafkaErrorCode;
use rdkafka::types::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR as NO_ERROR;
use tokio::sync::Notify;

use super::gauge::QueueGauge;
use super::headers::Headers;
use super::offsets::Offsets;
use super::write::milliseconds;

/// A type-erased reference that keeps a client alive.
type Client = Arc<dyn Any + Send + Sync>;

/// The prefetched records of one assigned partition.
pub(crate) struct PartitionQueue {
    queue: NonNull<rd_kafka_queue_t>,
    listeners: Arc<QueueListeners>,
    topic: CString,
    partition: i32,
    /// The handle of `client`.
    handle: *mut rd_kafka_t,
    client: Client,
}

/// Notified by the client when a queue becomes non-empty.
struct QueueListeners {
    filled: Arc<Notify>,
    gauge: Arc<QueueGauge>,
}

// SAFETY: librdkafka locks its queues and clients, and hands each record out once.
unsafe impl Send for PartitionQueue {}
// SAFETY: as above.
unsafe impl Sync for PartitionQueue {}

impl PartitionQueue {
    /// Gives a partition its own queue, separate from the queue that `client` polls. Call this before the partition is
    /// assigned. The separation persists across later assignments.
    pub(crate) fn open<C: ConsumerContext + 'static>(
        client: &Arc<impl Deref<Target = BaseConsumer<C>> + Send + Sync + 'static>,
        topic: &str,
        partition: i32,
    ) -> Option<Self> {
        let topic = CString::new(topic).ok()?;
        let handle = client.client().native_ptr();
        // SAFETY: the client is alive, and copies the name.
        let queue = unsafe { bindings::rd_kafka_queue_get_partition(handle, topic.as_ptr(), partition) };
        let queue = NonNull::new(queue)?;
        // SAFETY: `drop` closes the gauge before it releases the queue and the client.
        let gauge = Arc::new(unsafe { QueueGauge::new(queue, handle) });
        let listeners = Arc::new(QueueListeners { filled: Arc::default(), gauge });
        // SAFETY: we own the queue until `drop`, which unregisters the callback before `listeners` can be freed.
        unsafe {
            bindings::rd_kafka_queue_forward(queue.as_ptr(), ptr::null_mut());
            let opaque = Arc::as_ptr(&listeners).cast_mut().cast();
            bindings::rd_kafka_queue_cb_event_enable(queue.as_ptr(), Some(notify_filled), opaque);
        }
        Some(Self { queue, listeners, topic, partition, handle, client: Arc::clone(client) as Client })
    }

    /// Takes up to `limit` available records. Never waits.
    pub(crate) fn take(&self, limit: usize) -> Batch {
        let mut messages: Vec<*mut rd_kafka_message_t> = Vec::with_capacity(limit);
        // SAFETY: the vector has capacity for `limit` pointers, and the call returns how many it has written.
        unsafe {
            let count = bindings::rd_kafka_consume_batch_queue(self.queue.as_ptr(), 0, messages.as_mut_ptr(), limit);
            messages.set_len(usize::try_from(count).unwrap_or_default());
        }
        let mut batch = Batch { messages, headers: OnceLock::new(), _client: Arc::clone(&self.client) };
        self.listeners.gauge.note_taken(&mut batch);
        batch
    }

    pub(crate) fn gauge(&self) -> Arc<QueueGauge> {
        Arc::clone(&self.listeners.gauge)
    }

    pub(crate) fn none(&self) -> Batch {
        Batch { messages: Vec::new(), headers: OnceLock::new(), _client: Arc::clone(&self.client) }
    }

    /// Resolves when records have arrived since the queue was last found empty. Cancel-safe.
    pub(crate) async fn filled(&self) {
        self.listeners.filled.notified().await;
    }

    /// A handle that resolves [`filled`](Self::filled) without a record.
    pub(crate) fn waker(&self) -> Arc<Notify> {
        Arc::clone(&self.listeners.filled)
    }

    /// The offset after the last record or transaction marker that was taken; none before the first, and after a seek.
    pub(crate) fn position(&self) -> Option<i64> {
        let list = Offsets::of(&[(self.topic.to_str().ok()?, self.partition, -1)]);
        // SAFETY: the client and the list are alive.
        unsafe { bindings::rd_kafka_position(self.handle, list.as_ptr()) };
        list.first()
    }

    /// The log start offset in the last fetch response.
    pub(crate) fn cached_log_start(&self) -> Option<i64> {
        self.cached_watermarks().map(|(low, _)| low).filter(|low| *low >= 0)
    }

    /// The log start offset and the high watermark in the last fetch response. Each is negative if it is unknown.
    pub(crate) fn cached_watermarks(&self) -> Option<(i64, i64)> {
        let (topic, mut low, mut high) = (self.topic.as_ptr(), -1, -1);
        // SAFETY: the client and the name are alive, and the two numbers are only written during the call.
        let code = unsafe {
            bindings::rd_kafka_get_watermark_offsets(self.handle, topic, self.partition, &raw mut low, &raw mut high)
        };
        (code == NO_ERROR).then_some((low, high))
    }

    /// The log start offset that the leader reports now. Blocks.
    pub(crate) fn query_log_start(&self, timeout: Duration) -> Option<i64> {
        let (topic, timeout, mut low, mut high) = (self.topic.as_ptr(), milliseconds(timeout), -1, -1);
        // SAFETY: as above.
        let code = unsafe {
            let (low, high) = (&raw mut low, &raw mut high);
            bindings::rd_kafka_query_watermark_offsets(self.handle, topic, self.partition, low, high, timeout)
        };
        (code == NO_ERROR && low >= 0).then_some(low)
    }
}

impl fmt::Debug for PartitionQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PartitionQueue").finish_non_exhaustive()
    }
}

impl Drop for PartitionQueue {
    fn drop(&mut self) {
        self.listeners.gauge.close();
        // SAFETY: the queue was acquired in `open` and is released once. Unregistering the callback waits for a running
        // call.
        unsafe {
            bindings::rd_kafka_queue_cb_event_enable(self.queue.as_ptr(), None, ptr::null_mut());
            bindings::rd_kafka_queue_destroy(self.queue.as_ptr());
        }
    }
}

/// Called by the client's threads.
unsafe extern "C" fn notify_filled(_: *mut rd_kafka_t, listeners: *mut c_void) {
    // SAFETY: `open` passes listeners that outlive the callback.
    let listeners = unsafe { &*listeners.cast::<QueueListeners>() };
    listeners.filled.notify_one();
    listeners.gauge.wake_observer();
}

/// Records that were taken together, in the order of their offsets.
pub(crate) struct Batch {
    messages: Vec<*mut rd_kafka_message_t>,
    /// The headers of each message. librdkafka parses them on first access without a lock, so the `OnceLock` lets only
    /// one thread do that. Despite `'static`, they live only as long as the messages.
    headers: OnceLock<Vec<Headers<'static>>>,
    /// Records must not outlive their client.
    _client: Client,
}

// SAFETY: the batch owns the messages. The only write to them initialises `headers`, and changes a field that nothing
// else reads. The client's reference counts are atomic.
unsafe impl Send for Batch {}
// SAFETY: as above.
unsafe impl Sync for Batch {}

impl Batch {
    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    pub(crate) fn get(&self, index: usize) -> Option<Fetched<'_>> {
        Some(Fetched { message: *self.messages.get(index)?, batch: self, index })
    }

    /// Releases the messages for which `is_wanted` is false. It is called for the messages in order.
    pub(crate) fn retain(&mut self, is_wanted: impl FnMut(Fetched<'_>) -> bool) {
        let wanted: Vec<bool> = (0..self.len()).filter_map(|index| self.get(index)).map(is_wanted).collect();
        let mut wanted = wanted.into_iter();
        self.headers.take();
        self.messages.retain(|&message| {
            let is_retained = wanted.next() == Some(true);
            if !is_retained {
                // SAFETY: the batch owns the message, and removes it here, so it is destroyed once.
                unsafe { bindings::rd_kafka_message_destroy(message) };
            }
            is_retained
        });
    }

    #[inline]
    fn headers(&self) -> &[Headers<'_>] {
        let unpack = |fetched: Fetched<'_>| match fetched.error() {
            // SAFETY: the message lives until `retain` or `drop`, both of which end every borrow of the headers. The
            // `OnceLock` runs this on one thread.
            None => unsafe { Headers::of(fetched.message) },
            Some(_) => Headers::NONE,
        };
        self.headers.get_or_init(|| {
            let mut headers = Vec::with_capacity(self.len());
            headers.extend((0..self.len()).filter_map(|index| self.get(index)).map(unpack));
            headers
        })
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch").field("len", &self.len()).finish_non_exhaustive()
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        for message in self.messages.drain(..) {
            // SAFETY: each message was handed out to us once, and is released once.
            unsafe { bindings::rd_kafka_message_destroy(message) };
        }
    }
}

/// One record of a batch, or a partition error in its place.
#[derive(Clone, Copy)]
pub(crate) struct Fetched<'a> {
    message: *const rd_kafka_message_t,
    batch: &'a Batch,
    index: usize,
}

// SAFETY: a `Fetched` only reads what its batch owns, and the batch is `Sync`.
unsafe impl Send for Fetched<'_> {}
// SAFETY: as above.
unsafe impl Sync for Fetched<'_> {}

impl<'a> Fetched<'a> {
    fn message(self) -> &'a rd_kafka_message_t {
        // SAFETY: the batch owns the message and lives for `'a`.
        unsafe { &*self.message }
    }

    /// The error, if this is not a record.
    #[inline]
    pub(crate) fn error(self) -> Option<RDKafkaErrorCode> {
        let code = self.message().err;
        (code != NO_ERROR).then(|| code.into())
    }

    pub(crate) fn partition(self) -> i32 {
        self.message().partition
    }

    pub(crate) fn offset(self) -> i64 {
        self.message().offset
    }

    /// The id of the broker that has served the record.
    pub(crate) fn broker(self) -> i32 {
        // SAFETY: the message is alive.
        unsafe { bindings::rd_kafka_message_broker_id(self.message) }
    }

    /// The timestamp in milliseconds since the Unix epoch, if the record has one.
    #[inline]
    pub(crate) fn timestamp(self) -> Option<i64> {
        let mut kind = bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
        // SAFETY: the message is alive.
        let time = unsafe { bindings::rd_kafka_message_timestamp(self.message, &raw mut kind) };
        (time != -1 && kind != bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE).then_some(time)
    }

    #[inline]
    pub(crate) fn key(self) -> Option<&'a [u8]> {
        let message = self.message();
        // SAFETY: a key that is not null has this length and belongs to the message.
        (!message.key.is_null()).then(|| unsafe { slice::from_raw_parts(message.key.cast(), message.key_len) })
    }

    #[inline]
    pub(crate) fn value(self) -> Option<&'a [u8]> {
        let message = self.message();
        // SAFETY: a payload that is not null has this length and belongs to the message.
        (!message.payload.is_null()).then(|| unsafe { slice::from_raw_parts(message.payload.cast(), message.len) })
    }

    /// The headers, without parsing those of the whole batch.
    ///
    /// # Safety
    ///
    /// This must be a record, and no other thread may use its batch.
    pub(super) unsafe fn own_headers(self) -> Headers<'a> {
        // SAFETY: guaranteed by the caller.
        unsafe { Headers::of(self.message) }
    }

    #[inline]
    pub(crate) fn headers(self) -> Headers<'a> {
        self.batch.headers()[self.index]
    }
}
