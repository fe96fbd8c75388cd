//! A producer with batched delivery reports.
//!
//! The Rust client allocates the topic name as a C string for each record, and updates a reference count for each
//! acknowledgement. Here a topic is looked up once, and the reports of a whole batch arrive in one call.

use std::ffi::{CStr, CString};
use std::fmt;
use std::ptr::NonNull;
use std::time::{Duration, Instant};

use auth::kafka::{ClientConfig, RawProducer};
use rdkafka::bindings::{self, rd_kafka_conf_res_t, rd_kafka_topic_t};
use rdkafka::client::{Client, ClientContext};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};

use super::offsets::Offsets;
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

/// A topic of a writer, with the topic properties in which it differs from the client.
#[derive(Debug)]
pub(crate) struct TopicConfig {
    pub(crate) name: &'static str,
    pub(crate) properties: Vec<(&'static CStr, &'static CStr)>,
}

/// A producer for a fixed set of topics.
pub(crate) struct Writer<C: WriterContext> {
    topics: Vec<NonNull<rd_kafka_topic_t>>,
    pub(crate) raw: RawProducer<C>,
}

// SAFETY: librdkafka locks its clients and topics.
unsafe impl<C: WriterContext> Send for Writer<C> {}
// SAFETY: as above.
unsafe impl<C: WriterContext> Sync for Writer<C> {}

impl<C: WriterContext> Writer<C> {
    pub(crate) fn connect(config: &ClientConfig, topics: &[TopicConfig], context: C) -> KafkaResult<Self> {
        let mut writer = Self { topics: Vec::with_capacity(topics.len()), raw: RawProducer::new(config, context)? };
        for topic in topics {
            writer.topics.push(writer.open(topic)?);
        }
        Ok(writer)
    }

    /// If a topic is listed twice, the properties of its first entry apply.
    fn open(&self, topic: &TopicConfig) -> KafkaResult<NonNull<rd_kafka_topic_t>> {
        let refused = |why: &str| KafkaError::ClientCreation(format!("cannot write to topic `{}`: {why}", topic.name));
        let name = CString::new(topic.name).map_err(|_| refused("its name is not valid"))?;
        let (client, mut error) = (self.client().native_ptr(), [0_u8; 256]);
        // SAFETY: the client is alive, and the calls copy the strings. The copy of the configuration is either
        // destroyed or passed to `rd_kafka_topic_new`, which takes ownership of it.
        let opened = unsafe {
            let config = bindings::rd_kafka_default_topic_conf_dup(client);
            for (property, value) in &topic.properties {
                let (text, size) = (error.as_mut_ptr().cast(), error.len());
                let outcome = bindings::rd_kafka_topic_conf_set(config, property.as_ptr(), value.as_ptr(), text, size);
                if outcome != rd_kafka_conf_res_t::RD_KAFKA_CONF_OK {
                    bindings::rd_kafka_topic_conf_destroy(config);
                    return Err(refused(&CStr::from_bytes_until_nul(&error).unwrap_or_default().to_string_lossy()));
                }
            }
            bindings::rd_kafka_topic_new(client, name.as_ptr(), config)
        };
        NonNull::new(opened).ok_or_else(|| refused("its name is not valid"))
    }

    pub(crate) fn client(&self) -> &Client<C> {
        self.raw.client()
    }

    pub(crate) fn context(&self) -> &C {
        self.client().context()
    }

    /// The index that delivery reports have for a topic: the first one, if the topic is listed twice.
    pub(crate) fn reported_index(&self, topic: usize) -> usize {
        self.topics.iter().position(|other| Some(other) == self.topics.get(topic)).unwrap_or(topic)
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
            let error = bindings::rd_kafka_produceva(self.client().native_ptr(), values.list.as_ptr(), values.count);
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

    /// Runs `write` while the client sends nothing to a partition. The client notices the end with the next flush.
    pub(crate) fn while_paused(&self, topic: &str, partition: i32, write: impl FnOnce()) {
        let partitions = Offsets::of(&[(topic, partition, 0)]);
        // SAFETY: the client and the list are alive. The call skips an unknown partition.
        unsafe { bindings::rd_kafka_pause_partitions(self.client().native_ptr(), partitions.as_ptr()) };
        write();
        // SAFETY: as above.
        unsafe { bindings::rd_kafka_resume_partitions(self.client().native_ptr(), partitions.as_ptr()) };
    }

    /// Waits for the next event of the client and hands it to the context.
    pub(crate) fn poll(&self, timeout: Duration) {
        // SAFETY: the event is alive during the call, and has delivery reports of this client.
        self.raw.poll(timeout, |event| self.context().settled(unsafe { Reports::of(event, &self.topics) }));
    }

    /// Interrupts a blocked [`poll`](Self::poll).
    pub(crate) fn wake(&self) {
        self.raw.wake();
    }

    /// Sends the queued records immediately, and waits for all delivery reports. Another thread must poll. Returns the
    /// number of records still in flight.
    pub(crate) fn flush(&self, timeout: Duration) -> usize {
        // SAFETY: the client is alive.
        let outcome = unsafe { bindings::rd_kafka_flush(self.client().native_ptr(), milliseconds(timeout)) };
        if outcome == bindings::rd_kafka_resp_err_t::RD_KAFKA_RESP_ERR_NO_ERROR { 0 } else { self.in_flight() }
    }

    /// Fails all unacknowledged records, so that every waiting sender gets a result.
    pub(crate) fn purge(&self) {
        self.raw.purge();
    }

    /// An upper bound of the records in flight: librdkafka also counts queued events, such as statistics and log lines.
    pub(crate) fn in_flight(&self) -> usize {
        self.raw.in_flight()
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
        // SAFETY: the topics were acquired in `connect`, and are released once.
        self.topics.drain(..).for_each(|topic| unsafe { bindings::rd_kafka_topic_destroy(topic.as_ptr()) });
    }
}

pub(super) fn milliseconds(time: Duration) -> i32 {
    i32::try_from(time.as_millis()).unwrap_or(i32::MAX)
}
