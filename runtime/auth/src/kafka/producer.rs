//! A librdkafka producer for all transactional writers. A delayed request cannot affect its later transactions.
//!
//! It replaces the Rust client's producers, which do not support the interceptors that [`epoch`](super::epoch) needs.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ffi::CStr;
use std::ptr::{self, NonNull};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, iter};

use rdkafka::bindings::{self, rd_kafka_error_t, rd_kafka_event_t, rd_kafka_queue_t, rd_kafka_vu_t};
use rdkafka::client::{Client, ClientContext};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::{Headers as _, OwnedHeaders};
use rdkafka::types::RDKafkaType;

use super::epoch::EpochWatch;
use super::{Authenticated, ClientConfig, c_string};

/// A producer. Another thread must poll it while a transaction is committed or aborted.
pub struct RawProducer<C: ClientContext> {
    queue: NonNull<rd_kafka_queue_t>,
    client: Authenticated<Client<C>>,
    // Declared last, so that it is dropped after the client that points to it.
    epoch: Arc<EpochWatch>,
}

// SAFETY: librdkafka locks its clients and queues.
unsafe impl<C: ClientContext> Send for RawProducer<C> {}
// SAFETY: as above.
unsafe impl<C: ClientContext> Sync for RawProducer<C> {}

/// The error of a transactional call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct TransactionError {
    /// The error of the broker or of the client.
    pub code: RDKafkaErrorCode,
    /// The description.
    pub reason: String,
    /// The client is permanently unusable.
    pub is_fatal: bool,
    /// The call can be retried.
    pub is_retryable: bool,
}

impl TransactionError {
    /// Converts the error that a librdkafka call has returned, and frees it.
    ///
    /// # Safety
    ///
    /// `error` must be null, or an error that the caller owns.
    pub unsafe fn check(error: *mut rd_kafka_error_t) -> Result<(), Self> {
        if error.is_null() {
            return Ok(());
        }
        // SAFETY: the error is alive until it is destroyed here; its message is copied first.
        unsafe {
            let converted = Self {
                code: bindings::rd_kafka_error_code(error).into(),
                reason: CStr::from_ptr(bindings::rd_kafka_error_string(error)).to_string_lossy().into_owned(),
                is_fatal: bindings::rd_kafka_error_is_fatal(error) != 0,
                is_retryable: bindings::rd_kafka_error_is_retriable(error) != 0,
            };
            bindings::rd_kafka_error_destroy(error);
            Err(converted)
        }
    }
}

impl<C: ClientContext> RawProducer<C> {
    /// Creates a producer. `context` receives its errors, statistics and log lines while it is polled.
    pub fn new(config: &ClientConfig, context: C) -> KafkaResult<Self> {
        let epoch = Arc::<EpochWatch>::default();
        let client = config.create_with(|config| {
            let native = config.create_native_config()?;
            let events = bindings::RD_KAFKA_EVENT_DR | bindings::RD_KAFKA_EVENT_STATS | bindings::RD_KAFKA_EVENT_ERROR;
            // SAFETY: the configuration is alive, and the client that takes ownership of it is dropped before `epoch`.
            unsafe {
                bindings::rd_kafka_conf_set_events(native.ptr(), events);
                epoch.install(&native);
            }
            Client::new(config, native, RDKafkaType::RD_KAFKA_PRODUCER, context)
        })?;
        // SAFETY: the client is alive; its main queue always exists, and is released in `drop`.
        let queue = unsafe { NonNull::new_unchecked(bindings::rd_kafka_queue_get_main(client.native_ptr())) };
        Ok(Self { queue, client, epoch })
    }

    /// The underlying client.
    pub fn client(&self) -> &Client<C> {
        &self.client
    }

    /// Fences any earlier producer with the same transactional id, and ends its open transaction.
    pub fn init_transactions(&self, timeout: Duration) -> Result<(), TransactionError> {
        let (client, timeout) = (self.client.native_ptr(), milliseconds(timeout));
        // SAFETY: the client is alive, and we own the result.
        unsafe { TransactionError::check(bindings::rd_kafka_init_transactions(client, timeout)) }
    }

    /// Whether a request of an earlier transaction may still reach a broker. The next transaction then needs a new producer
    /// with the same transactional id, whose epoch makes the brokers refuse that request.
    pub fn needs_new_epoch(&self) -> bool {
        self.epoch.is_retired()
    }

    /// Begins a transaction. Fails if the producer [needs a new epoch](Self::needs_new_epoch).
    pub fn begin_transaction(&self) -> Result<(), TransactionError> {
        if self.needs_new_epoch() {
            let reason = "a request of the last transaction may still reach a broker, so the next one needs a new producer epoch";
            let (code, reason) = (RDKafkaErrorCode::State, reason.to_owned());
            return Err(TransactionError { code, reason, is_fatal: true, is_retryable: false });
        }
        // SAFETY: the client is alive, and we own the result.
        unsafe { TransactionError::check(bindings::rd_kafka_begin_transaction(self.client.native_ptr())) }?;
        self.epoch.begin_transaction();
        Ok(())
    }

    /// Commits the open transaction. After a timeout, another call continues to wait.
    pub fn commit_transaction(&self, timeout: Duration) -> Result<(), TransactionError> {
        let (client, timeout) = (self.client.native_ptr(), milliseconds(timeout));
        // SAFETY: the client is alive, and we own the result.
        unsafe { TransactionError::check(bindings::rd_kafka_commit_transaction(client, timeout)) }
    }

    /// Aborts the open transaction. After a timeout, another call continues to wait.
    pub fn abort_transaction(&self, timeout: Duration) -> Result<(), TransactionError> {
        let (client, timeout) = (self.client.native_ptr(), milliseconds(timeout));
        // SAFETY: the client is alive, and we own the result.
        unsafe { TransactionError::check(bindings::rd_kafka_abort_transaction(client, timeout)) }
    }

    /// Copies a record into the client's queue. [`poll_offsets`](Self::poll_offsets) reports its delivery.
    pub fn send(
        &self,
        (topic, partition): (&str, i32),
        key: &[u8],
        value: Option<&[u8]>,
        headers: Option<&OwnedHeaders>,
    ) -> KafkaResult<()> {
        use bindings::rd_kafka_vtype_t as Type;
        type Value = bindings::rd_kafka_vu_s__bindgen_ty_1;
        let memory = |bytes: Option<&[u8]>| {
            let (ptr, size) = bytes.map_or((ptr::null(), 0), |bytes| (bytes.as_ptr(), bytes.len()));
            bindings::rd_kafka_vu_s__bindgen_ty_1__bindgen_ty_1 { ptr: ptr.cast_mut().cast(), size }
        };
        let topic = c_string(topic);
        let headers = headers.into_iter().flat_map(|headers| headers.iter());
        let headers: Vec<_> = headers.map(|header| (c_string(header.key), memory(header.value))).collect();
        let fields = [
            (Type::RD_KAFKA_VTYPE_TOPIC, Value { cstr: topic.as_ptr() }),
            (Type::RD_KAFKA_VTYPE_PARTITION, Value { i32_: partition }),
            (Type::RD_KAFKA_VTYPE_MSGFLAGS, Value { i: bindings::RD_KAFKA_MSG_F_COPY }),
            (Type::RD_KAFKA_VTYPE_KEY, Value { mem: memory(Some(key)) }),
            (Type::RD_KAFKA_VTYPE_VALUE, Value { mem: memory(value) }),
        ];
        let header_fields = headers.iter().map(|(name, value)| {
            let (name, val, size) = (name.as_ptr(), value.ptr.cast_const(), value.size.cast_signed());
            let header = bindings::rd_kafka_vu_s__bindgen_ty_1__bindgen_ty_2 { name, val, size };
            (Type::RD_KAFKA_VTYPE_HEADER, Value { header })
        });
        let fields: Vec<_> =
            fields.into_iter().chain(header_fields).map(|(vtype, u)| rd_kafka_vu_t { vtype, u }).collect();
        // SAFETY: everything that the fields point to is alive during the call, which copies it. We own the result.
        let sent = unsafe {
            TransactionError::check(bindings::rd_kafka_produceva(
                self.client.native_ptr(),
                fields.as_ptr(),
                fields.len(),
            ))
        };
        sent.map_err(|error| KafkaError::MessageProduction(error.code))
    }

    /// Like [`poll`](Self::poll), and passes the offset or the error of each reported record to `delivered`.
    pub fn poll_offsets(&self, timeout: Duration, delivered: impl FnMut(KafkaResult<i64>)) {
        self.poll(timeout, |event| {
            // SAFETY: the event is alive, and owns its messages.
            let messages = iter::from_fn(|| unsafe { bindings::rd_kafka_event_message_next(event).as_ref() });
            let outcomes = messages.map(|message| match RDKafkaErrorCode::from(message.err) {
                RDKafkaErrorCode::NoError => Ok(message.offset),
                code => Err(KafkaError::MessageProduction(code)),
            });
            outcomes.for_each(delivered);
        });
    }

    /// Waits for the next event. Passes delivery reports to `reported`, and other events to the context. The event
    /// pointer is valid only while `reported` runs.
    pub fn poll(&self, timeout: Duration, reported: impl FnOnce(*mut rd_kafka_event_t)) {
        let context = self.client.context();
        // SAFETY: the queue is alive. We own the event, and destroy it last. Each event type has the fields that are read from it.
        unsafe {
            let event = bindings::rd_kafka_queue_poll(self.queue.as_ptr(), milliseconds(timeout));
            if event.is_null() {
                return;
            }
            match bindings::rd_kafka_event_type(event) {
                bindings::RD_KAFKA_EVENT_DR => reported(event),
                bindings::RD_KAFKA_EVENT_ERROR => {
                    let code = RDKafkaErrorCode::from(bindings::rd_kafka_event_error(event));
                    let reason = CStr::from_ptr(bindings::rd_kafka_event_error_string(event)).to_string_lossy();
                    context.error(KafkaError::Global(code), reason.trim());
                }
                bindings::RD_KAFKA_EVENT_STATS => {
                    context.stats_raw(CStr::from_ptr(bindings::rd_kafka_event_stats(event)).to_bytes());
                }
                bindings::RD_KAFKA_EVENT_LOG => {
                    let (mut facility, mut line, mut level) = (ptr::null(), ptr::null(), 0);
                    if bindings::rd_kafka_event_log(event, &raw mut facility, &raw mut line, &raw mut level) == 0 {
                        let [facility, line] = [facility, line].map(|text| CStr::from_ptr(text).to_string_lossy());
                        context.log(log_level(level), facility.trim(), line.trim());
                    }
                }
                _ => {}
            }
            bindings::rd_kafka_event_destroy(event);
        }
    }

    /// Interrupts a blocked [`poll`](Self::poll).
    pub fn wake(&self) {
        // SAFETY: the queue is alive.
        unsafe { bindings::rd_kafka_queue_yield(self.queue.as_ptr()) };
    }

    /// An upper bound of the records in flight: librdkafka also counts queued events, such as statistics and log lines.
    pub fn in_flight(&self) -> usize {
        // SAFETY: the client is alive.
        let count = unsafe { bindings::rd_kafka_outq_len(self.client.native_ptr()) };
        usize::try_from(count).unwrap_or_default()
    }

    /// Fails all unacknowledged records.
    pub fn purge(&self) {
        let all = bindings::RD_KAFKA_PURGE_F_QUEUE | bindings::RD_KAFKA_PURGE_F_INFLIGHT;
        // SAFETY: the client is alive.
        unsafe { bindings::rd_kafka_purge(self.client.native_ptr(), all) };
    }
}

impl<C: ClientContext> fmt::Debug for RawProducer<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RawProducer").field("epoch", &self.epoch).finish_non_exhaustive()
    }
}

impl<C: ClientContext> Drop for RawProducer<C> {
    fn drop(&mut self) {
        // SAFETY: the queue was acquired in `new`, and is released once.
        unsafe { bindings::rd_kafka_queue_destroy(self.queue.as_ptr()) };
    }
}

fn milliseconds(time: Duration) -> i32 {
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
