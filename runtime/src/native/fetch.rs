//! Takes what partitions have fetched, many records at a time.
//!
//! The Rust client hands out one record a call and allocates for each. Here every assigned partition keeps a queue of its
//! own, so that its records never pass through the thread that polls the client: that one sees events only. Records stay
//! where the client has put them, and are read from there.

use std::any::Any;
use std::ffi::{CString, c_void};
use std::marker::PhantomData;
use std::ptr::{self, NonNull};
use std::sync::Arc;
use std::{fmt, slice};

use rdkafka::bindings::{self, rd_kafka_message_t, rd_kafka_queue_t, rd_kafka_t};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::Notify;

use super::headers::Headers;

/// What keeps a client alive, whatever its context is.
type Client = Arc<dyn Any + Send + Sync>;

/// The records of one assigned partition that are fetched and not taken yet.
pub(crate) struct PartitionQueue {
    queue: NonNull<rd_kafka_queue_t>,
    /// Rung by the client when records come into the empty queue.
    filled: Arc<Notify>,
    client: Client,
}

// SAFETY: librdkafka locks its queues, and hands each record out once.
unsafe impl Send for PartitionQueue {}
// SAFETY: as above.
unsafe impl Sync for PartitionQueue {}

impl PartitionQueue {
    /// Keeps the records of a partition out of the queue that `client` polls. To be called before the client is told to
    /// fetch the partition; the client remembers it for later assignments.
    pub(crate) fn open<C: ConsumerContext + 'static>(
        client: &Arc<BaseConsumer<C>>,
        topic: &str,
        partition: i32,
    ) -> Option<Self> {
        let topic = CString::new(topic).ok()?;
        // SAFETY: the client is alive, and copies the name.
        let queue =
            unsafe { bindings::rd_kafka_queue_get_partition(client.client().native_ptr(), topic.as_ptr(), partition) };
        let queue = NonNull::new(queue)?;
        let filled = Arc::new(Notify::new());
        // SAFETY: the queue is ours until `drop`, which takes the callback back before `filled` can go.
        unsafe {
            bindings::rd_kafka_queue_forward(queue.as_ptr(), ptr::null_mut());
            let opaque = Arc::as_ptr(&filled).cast_mut().cast();
            bindings::rd_kafka_queue_cb_event_enable(queue.as_ptr(), Some(ring), opaque);
        }
        Some(Self { queue, filled, client: Arc::clone(client) as Client })
    }

    /// Up to `limit` records that are there. Never waits.
    pub(crate) fn take(&self, limit: usize) -> Batch {
        let mut messages: Vec<*mut rd_kafka_message_t> = Vec::with_capacity(limit);
        // SAFETY: there is room for `limit` pointers, and as many are written as the call says.
        unsafe {
            let count = bindings::rd_kafka_consume_batch_queue(self.queue.as_ptr(), 0, messages.as_mut_ptr(), limit);
            messages.set_len(usize::try_from(count).unwrap_or_default());
        }
        Batch { messages, _client: Arc::clone(&self.client) }
    }

    /// Resolves when records have come since the queue was last found empty. Cancel-safe.
    pub(crate) async fn filled(&self) {
        self.filled.notified().await;
    }
}

impl fmt::Debug for PartitionQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PartitionQueue").finish_non_exhaustive()
    }
}

impl Drop for PartitionQueue {
    fn drop(&mut self) {
        // SAFETY: the queue was got in `open` and is given back once. Taking the callback back waits for one that runs.
        unsafe {
            bindings::rd_kafka_queue_cb_event_enable(self.queue.as_ptr(), None, ptr::null_mut());
            bindings::rd_kafka_queue_destroy(self.queue.as_ptr());
        }
    }
}

/// Called by the client's threads.
unsafe extern "C" fn ring(_: *mut rd_kafka_t, filled: *mut c_void) {
    // SAFETY: `open` passes a `Notify` that outlives the callback.
    unsafe { &*filled.cast::<Notify>() }.notify_one();
}

/// Records that were taken together, in the order of their offsets.
pub(crate) struct Batch {
    messages: Vec<*mut rd_kafka_message_t>,
    /// Records must not outlive their client.
    _client: Client,
}

// SAFETY: the messages are owned by the batch and never written to; the client counts references to them atomically.
unsafe impl Send for Batch {}
// SAFETY: as above.
unsafe impl Sync for Batch {}

impl Batch {
    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    pub(crate) fn get(&self, index: usize) -> Option<Fetched<'_>> {
        let message = *self.messages.get(index)?;
        Some(Fetched { message, batch: PhantomData })
    }

    /// Gives back to the client what is not wanted.
    pub(crate) fn retain(&mut self, is_wanted: impl Fn(Fetched<'_>) -> bool) {
        self.messages.retain(|&message| {
            let stays = is_wanted(Fetched { message, batch: PhantomData });
            if !stays {
                // SAFETY: it was handed out to us once, and leaves the batch here.
                unsafe { bindings::rd_kafka_message_destroy(message) };
            }
            stays
        });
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
            // SAFETY: each was handed out to us once, and is given back once.
            unsafe { bindings::rd_kafka_message_destroy(message) };
        }
    }
}

/// One record of a batch, or what went wrong with the partition in its place.
#[derive(Clone, Copy)]
pub(crate) struct Fetched<'a> {
    message: *const rd_kafka_message_t,
    batch: PhantomData<&'a Batch>,
}

// SAFETY: it reads what its batch owns and nobody writes.
unsafe impl Send for Fetched<'_> {}
// SAFETY: as above.
unsafe impl Sync for Fetched<'_> {}

impl<'a> Fetched<'a> {
    fn message(self) -> &'a rd_kafka_message_t {
        // SAFETY: the batch owns the message and lives for `'a`.
        unsafe { &*self.message }
    }

    /// What went wrong, if this is no record.
    pub(crate) fn error(self) -> Option<RDKafkaErrorCode> {
        let code = RDKafkaErrorCode::from(self.message().err);
        (code != RDKafkaErrorCode::NoError).then_some(code)
    }

    pub(crate) fn partition(self) -> i32 {
        self.message().partition
    }

    pub(crate) fn offset(self) -> i64 {
        self.message().offset
    }

    /// Milliseconds since 1970, if the record has a time.
    pub(crate) fn timestamp(self) -> Option<i64> {
        let mut kind = bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
        // SAFETY: the message is alive.
        let time = unsafe { bindings::rd_kafka_message_timestamp(self.message, &raw mut kind) };
        (time != -1 && kind != bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE).then_some(time)
    }

    pub(crate) fn key(self) -> Option<&'a [u8]> {
        let message = self.message();
        // SAFETY: a key that is not null has this length and belongs to the message.
        (!message.key.is_null()).then(|| unsafe { slice::from_raw_parts(message.key.cast(), message.key_len) })
    }

    pub(crate) fn value(self) -> Option<&'a [u8]> {
        let message = self.message();
        // SAFETY: a payload that is not null has this length and belongs to the message.
        (!message.payload.is_null()).then(|| unsafe { slice::from_raw_parts(message.payload.cast(), message.len) })
    }

    pub(crate) fn headers(self) -> Headers<'a> {
        // SAFETY: the message is alive for `'a`, and read by one task only.
        unsafe { Headers::of(self.message) }
    }
}
