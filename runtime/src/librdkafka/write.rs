//! A producer with batched delivery reports.
//!
//! The Rust client allocates the topic name as a C string for each record, and updates a reference count for each
//! acknowledgement. Here a topic is looked up once, and the reports of a whole batch arrive in one call.

use std::ffi::{CStr, CString};
use std::fmt;
use std::ptr;
use std::ptr::NonNull;
use std::time::{Duration, Instant};

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::bindings::{self, rd_kafka_event_t, rd_kafka_queue_t, rd_kafka_topic_t};
use rdkafka::client::{Client, ClientContext};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::types::RDKafkaType;

use super::outgoing::{HeaderList, Outgoing, Values};
use super::report::{Receipt, Reports};

/// How long a dropped client waits for the delivery reports of purged records.
const PURGE_TIMEOUT: Duration = Duration::from_millis(500);

/// A record that the client did not accept, with its receipt.
#[derive(Debug)]
pub(crate) struct Refused<T> {
    pub(crate) code: RDKafkaErrorCode,
    pub(crate) receipt: Receipt<T>,
}

/// The callbacks of a writer: those of any client, and delivery reports.
pub(crate) trait WriterContext: ClientContext {
    /// The value that accompanies an awaited record.
    type Ticket: Send;

    /// Receives delivery reports, on the polling thread.
    fn settled(&self, reports: Reports<'_, Self::Ticket>);
}

/// A producer for a fixed set of topics.
pub(crate) struct Writer<C: WriterContext> {
    topics: Vec<NonNull<rd_kafka_topic_t>>,
    queue: NonNull<rd_kafka_queue_t>,
    client: Authenticated<Client<C>>,
}

// SAFETY: librdkafka locks its clients, topics and queues.
unsafe impl<C: WriterContext> Send for Writer<C> {}
// SAFETY: as above.
unsafe impl<C: WriterContext> Sync for Writer<C> {}

impl<C: WriterContext> Writer<C> {
    pub(crate) fn connect(config: &ClientConfig, topics: &[&str], context: C) -> KafkaResult<Self> {
        let client = config.create_with(|config| {
            let native = config.create_native_config()?;
            let events = bindings::RD_KAFKA_EVENT_DR | bindings::RD_KAFKA_EVENT_STATS | bindings::RD_KAFKA_EVENT_ERROR;
            // SAFETY: the configuration is alive; the client that is created from it takes ownership.
            unsafe { bindings::rd_kafka_conf_set_events(native.ptr(), events) };
            Client::new(config, native, RDKafkaType::RD_KAFKA_PRODUCER, context)
        })?;
        // SAFETY: the client is alive; its main queue always exists, and is released in `drop`.
        let queue = unsafe { NonNull::new_unchecked(bindings::rd_kafka_queue_get_main(client.native_ptr())) };
        let mut writer = Self { topics: Vec::with_capacity(topics.len()), queue, client };
        for topic in topics {
            writer.topics.push(writer.open(topic)?);
        }
        Ok(writer)
    }

    fn open(&self, topic: &str) -> KafkaResult<NonNull<rd_kafka_topic_t>> {
        let refused = || KafkaError::ClientCreation(format!("`{topic}` is not a valid topic name"));
        let name = CString::new(topic).map_err(|_| refused())?;
        // SAFETY: the client is alive, copies the name, and uses its default topic configuration for null.
        let opened = unsafe { bindings::rd_kafka_topic_new(self.client.native_ptr(), name.as_ptr(), ptr::null_mut()) };
        NonNull::new(opened).ok_or_else(refused)
    }

    /// The underlying client, for metadata requests.
    pub(crate) fn client(&self) -> &Client<C> {
        &self.client
    }

    pub(crate) fn context(&self) -> &C {
        self.client.context()
    }

    /// Copies a record into the client's queue. Never waits.
    pub(crate) fn write(&self, record: &Outgoing<'_>, receipt: Receipt<C::Ticket>) -> Result<(), Refused<C::Ticket>> {
        let Some(topic) = self.topics.get(record.topic) else {
            return Err(Refused { code: RDKafkaErrorCode::UnknownTopic, receipt });
        };
        let headers = HeaderList::of(record.headers);
        let opaque = receipt.into_opaque();
        let values = Values::of(topic.as_ptr(), record, headers.as_ref(), opaque);
        // SAFETY: topic, key, value and headers are alive during the call, which copies the bytes; it takes ownership
        // of the headers if, and only if, it accepts the record.
        let code = unsafe {
            let error = bindings::rd_kafka_produceva(self.client.native_ptr(), values.list.as_ptr(), values.count);
            let code = bindings::rd_kafka_error_code(error);
            bindings::rd_kafka_error_destroy(error);
            RDKafkaErrorCode::from(code)
        };
        if code == RDKafkaErrorCode::NoError {
            if let Some(headers) = headers {
                headers.taken();
            }
            return Ok(());
        }
        // SAFETY: the opaque pointer was created above, and the client did not take it.
        Err(Refused { code, receipt: unsafe { Receipt::from_opaque(opaque) } })
    }

    /// Waits for the next event of the client and hands it to the context.
    pub(crate) fn poll(&self, timeout: Duration) {
        // SAFETY: the queue is alive; we own the event, and destroy it after all callbacks have read it.
        unsafe {
            let event = bindings::rd_kafka_queue_poll(self.queue.as_ptr(), milliseconds(timeout));
            if !event.is_null() {
                self.dispatch(event);
                bindings::rd_kafka_event_destroy(event);
            }
        }
    }

    /// # Safety
    ///
    /// `event` must be alive and belong to this client.
    unsafe fn dispatch(&self, event: *mut rd_kafka_event_t) {
        // SAFETY: guaranteed by the caller; each event type has the fields that are read from it.
        unsafe {
            match bindings::rd_kafka_event_type(event) {
                bindings::RD_KAFKA_EVENT_DR => {
                    self.context().settled(Reports::of(event, &self.topics));
                }
                bindings::RD_KAFKA_EVENT_ERROR => {
                    let code = RDKafkaErrorCode::from(bindings::rd_kafka_event_error(event));
                    let reason = CStr::from_ptr(bindings::rd_kafka_event_error_string(event)).to_string_lossy();
                    self.context().error(KafkaError::Global(code), reason.trim());
                }
                bindings::RD_KAFKA_EVENT_STATS => {
                    self.context().stats_raw(CStr::from_ptr(bindings::rd_kafka_event_stats(event)).to_bytes());
                }
                bindings::RD_KAFKA_EVENT_LOG => {
                    let (mut facility, mut line, mut level) = (ptr::null(), ptr::null(), 0);
                    if bindings::rd_kafka_event_log(event, &raw mut facility, &raw mut line, &raw mut level) == 0 {
                        let [facility, line] = [facility, line].map(|text| CStr::from_ptr(text).to_string_lossy());
                        self.context().log(log_level(level), facility.trim(), line.trim());
                    }
                }
                _ => {}
            }
        }
    }

    /// Interrupts a blocked [`poll`](Self::poll).
    pub(crate) fn wake(&self) {
        // SAFETY: the queue is alive.
        unsafe { bindings::rd_kafka_queue_yield(self.queue.as_ptr()) };
    }

    /// Sends the queued records immediately, and waits for all delivery reports. Another thread must poll. Returns the
    /// number of records still in flight.
    pub(crate) fn flush(&self, timeout: Duration) -> usize {
        // SAFETY: the client is alive.
        let outcome = unsafe { bindings::rd_kafka_flush(self.client.native_ptr(), milliseconds(timeout)) };
        if outcome == bindings::rd_kafka_resp_err_t::RD_KAFKA_RESP_ERR_NO_ERROR { 0 } else { self.in_flight() }
    }

    /// Fails all unacknowledged records, so that every waiting sender gets a result.
    pub(crate) fn purge(&self) {
        let all = bindings::RD_KAFKA_PURGE_F_QUEUE | bindings::RD_KAFKA_PURGE_F_INFLIGHT;
        // SAFETY: the client is alive until after this method.
        unsafe { bindings::rd_kafka_purge(self.client.native_ptr(), all) };
    }

    /// An upper bound of the records in flight: librdkafka also counts queued events, such as statistics and log lines.
    pub(crate) fn in_flight(&self) -> usize {
        // SAFETY: the client is alive.
        let count = unsafe { bindings::rd_kafka_outq_len(self.client.native_ptr()) };
        usize::try_from(count).unwrap_or_default()
    }
}

impl<C: WriterContext> fmt::Debug for Writer<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Writer").field("topics", &self.topics.len()).finish_non_exhaustive()
    }
}

impl<C: WriterContext> Drop for Writer<C> {
    fn drop(&mut self) {
        self.purge();
        let deadline = Instant::now() + PURGE_TIMEOUT;
        while self.in_flight() > 0 && Instant::now() < deadline {
            self.poll(Duration::from_millis(10));
        }
        // SAFETY: the topics and the queue were acquired in `connect`, and are released once.
        unsafe {
            self.topics.drain(..).for_each(|topic| bindings::rd_kafka_topic_destroy(topic.as_ptr()));
            bindings::rd_kafka_queue_destroy(self.queue.as_ptr());
        }
    }
}

pub(super) fn milliseconds(time: Duration) -> i32 {
    i32::try_from(time.as_millis()).unwrap_or(i32::MAX)
}

/// Converts a syslog level.
fn log_level(level: i32) -> RDKafkaLogLevel {
    match level {
        0 => RDKafkaLogLevel::Emerg,
        1 => RDKafkaLogLevel::Alert,
        2 => RDKafkaLogLevel::Critical,
        3 => RDKafkaLogLevel::Error,
        4 => RDKafkaLogLevel::Warning,
        5 => RDKafkaLogLevel::Notice,
        6 => RDKafkaLogLevel::Info,
        _ => RDKafkaLogLevel::Debug,
    }
}
