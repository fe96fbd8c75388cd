//! Measures a partition's prefetch queue from another thread, and changes the fetch limits of its running client.
//!
//! librdkafka documents the configuration of a running client as read-only. In 2.16.0, which `Cargo.toml` pins, each
//! [`FetchLimit`] is a plain `int` that `rdkafka_fetcher.c` reads again for every request, and every value in its range
//! yields a valid request. The limits decide only when records are fetched, never which.

use std::ffi::CString;
use std::ptr::NonNull;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::Thread;

use rdkafka::bindings::{self, rd_kafka_queue_t, rd_kafka_t};

use super::{Batch, Fetched};

/// How many records of a batch are measured.
const SAMPLED_RECORDS: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(crate) enum FetchLimit {
    ResponseBytes,
    QueuedRecords,
    WaitMilliseconds,
}

/// The state of a queue.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct QueueReading {
    /// The records in the queue and in the batch that was taken last.
    pub(crate) held: usize,
    /// The records that were taken since the previous reading.
    pub(crate) taken: usize,
    /// The mean size of recently taken records; `None` before the first.
    pub(crate) record_bytes: Option<usize>,
}

/// A view of a queue that keeps neither the queue nor its client alive.
#[derive(Debug)]
pub(crate) struct QueueGauge {
    /// `None` once the queue is released.
    open: Mutex<Option<OpenQueue>>,
    observer: OnceLock<Thread>,
}

#[derive(Debug)]
struct OpenQueue {
    queue: NonNull<rd_kafka_queue_t>,
    client: *mut rd_kafka_t,
    /// Excludes the records in the queue.
    reading: QueueReading,
}

// SAFETY: librdkafka's queues and clients may be used from any thread.
unsafe impl Send for OpenQueue {}

impl QueueGauge {
    /// # Safety
    ///
    /// The queue and the client must be alive until [`close`](Self::close) has returned.
    pub(super) unsafe fn new(queue: NonNull<rd_kafka_queue_t>, client: *mut rd_kafka_t) -> Self {
        let open = OpenQueue { queue, client, reading: QueueReading::default() };
        Self { open: Mutex::new(Some(open)), observer: OnceLock::new() }
    }

    /// Unparks `observer` whenever the queue becomes non-empty, or records are taken.
    pub(crate) fn report_to(&self, observer: &Thread) {
        self.observer.get_or_init(|| observer.clone());
    }

    /// `None` once the queue is released.
    pub(crate) fn read(&self) -> Option<QueueReading> {
        let mut guard = self.lock();
        let OpenQueue { queue, reading, .. } = guard.as_mut()?;
        // SAFETY: the queue is alive while the lock is held.
        let queued = unsafe { bindings::rd_kafka_queue_length(queue.as_ptr()) };
        let taken = std::mem::take(&mut reading.taken);
        Some(QueueReading { held: reading.held + queued, taken, record_bytes: reading.record_bytes })
    }

    /// Sets a limit for all partitions of the client. A value outside the property's range is ignored.
    pub(crate) fn set(&self, limit: FetchLimit, value: usize) {
        /// librdkafka also marks the property as modified, in a bit set without a lock.
        static WRITER: Mutex<()> = Mutex::new(());
        let name = match limit {
            FetchLimit::ResponseBytes => c"fetch.max.bytes",
            FetchLimit::QueuedRecords => c"queued.min.messages",
            FetchLimit::WaitMilliseconds => c"fetch.wait.max.ms",
        };
        let value = CString::new(value.to_string()).expect("a number has no zero byte");
        let mut error = [0; 256];
        let _writer = WRITER.lock();
        if let Some(open) = &*self.lock() {
            // SAFETY: the client is alive while the lock is held. The call stores one aligned `int` and frees nothing, so
            // the client's threads read either the old or the new value.
            unsafe {
                let config = bindings::rd_kafka_conf(open.client).cast_mut();
                bindings::rd_kafka_conf_set(config, name.as_ptr(), value.as_ptr(), error.as_mut_ptr(), error.len());
            }
        }
    }

    pub(super) fn note_taken(&self, batch: &mut Batch) {
        let size = mean_size(batch);
        if let Some(OpenQueue { reading, .. }) = &mut *self.lock() {
            reading.held = batch.len();
            reading.taken = reading.taken.saturating_add(batch.len());
            if let Some(size) = size {
                // Larger records count at once, and smaller ones gradually.
                reading.record_bytes = Some(size.max((reading.record_bytes.unwrap_or(0) * 3 + size) / 4));
                self.wake_observer();
            }
        }
    }

    /// Takes no lock, because the client calls it with the queue locked.
    pub(super) fn wake_observer(&self) {
        self.observer.get().into_iter().for_each(Thread::unpark);
    }

    pub(super) fn close(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> MutexGuard<'_, Option<OpenQueue>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn mean_size(batch: &mut Batch) -> Option<usize> {
    let sample = (0..batch.len()).step_by(batch.len() / SAMPLED_RECORDS + 1).filter_map(|index| batch.get(index));
    let mut records = sample.filter(|fetched| fetched.error().is_none()).peekable();
    let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    // Parsing headers is expensive, so those of one record stand for all.
    // SAFETY: this is a record, and its batch is borrowed exclusively.
    let headers = unsafe { records.peek()?.own_headers() };
    let header_bytes: usize = headers.iter().map(|(name, value)| name.len() + length(value)).sum();
    let sizes = records.map(|record: Fetched<'_>| length(record.key()) + length(record.value()));
    let (count, bytes) = sizes.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
    Some(bytes / count + header_bytes)
}
