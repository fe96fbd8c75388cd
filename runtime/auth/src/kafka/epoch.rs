//! Detects whether a request of the producer's current epoch may still reach a broker.
//!
//! In version 1 of Kafka's transaction protocol, a request names its producer and epoch, but not its transaction
//! (KIP-890). After a timeout or a disconnect, librdkafka resends a request without telling the caller. If the first
//! copy then arrives late, it acts on whichever transaction is open: an `EndTxn` commits or aborts a part of it, and a
//! `TxnOffsetCommit` or a `Produce` adds to it. Brokers refuse that copy once the producer has a newer epoch.
//!
//! librdkafka calls this module's two interceptors on the connection's thread, before it retries or completes a
//! request. So `is_retired` is up to date when a commit or an abort returns, and needs no extra request.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rdkafka::bindings::{self, rd_kafka_conf_t, rd_kafka_t};
use rdkafka::config::NativeClientConfig;
use rdkafka::types::RDKafkaRespErr;

const INTERCEPTOR: &CStr = c"topology-epoch";
const NO_ERROR: RDKafkaRespErr = RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR;

/// The API keys of the requests that act on the open transaction.
const PRODUCE: i16 = 0;
const ADD_PARTITIONS_TO_TXN: i16 = 24;
const ADD_OFFSETS_TO_TXN: i16 = 25;
const END_TXN: i16 = 26;
const TXN_OFFSET_COMMIT: i16 = 28;

/// Tracks the transactional requests of one client.
#[derive(Debug, Default)]
pub(super) struct EpochWatch {
    /// Whether an `EndTxn` was sent since the last transaction began.
    has_sent_end: AtomicBool,
    is_retired: AtomicBool,
}

impl EpochWatch {
    /// Watches the client that is created from `config`.
    ///
    /// # Safety
    ///
    /// The watch must outlive that client.
    pub(super) unsafe fn install(self: &Arc<Self>, config: &NativeClientConfig) {
        let watch = Arc::as_ptr(self).cast_mut().cast();
        // SAFETY: the configuration is alive, and copies the name. The call fails only for a duplicate name.
        unsafe {
            bindings::rd_kafka_conf_interceptor_add_on_new(config.ptr(), INTERCEPTOR.as_ptr(), Some(on_new), watch)
        };
    }

    /// Whether the epoch must not be used again, because a request got no response or an `EndTxn` was sent twice.
    pub(super) fn is_retired(&self) -> bool {
        self.is_retired.load(Ordering::SeqCst)
    }

    /// Records that the next `EndTxn` belongs to a new transaction.
    pub(super) fn begin_transaction(&self) {
        self.has_sent_end.store(false, Ordering::SeqCst);
    }
}

unsafe extern "C" fn on_new(
    client: *mut rd_kafka_t,
    _: *const rd_kafka_conf_t,
    watch: *mut c_void,
    _: *mut c_char,
    _: usize,
) -> RDKafkaRespErr {
    // SAFETY: the client is being created, which is when it accepts interceptors.
    unsafe {
        bindings::rd_kafka_interceptor_add_on_request_sent(client, INTERCEPTOR.as_ptr(), Some(on_request), watch);
        bindings::rd_kafka_interceptor_add_on_response_received(client, INTERCEPTOR.as_ptr(), Some(on_response), watch)
    }
}

/// Retires the epoch if an `EndTxn` is resent. Even after an error response, a proxy may have forwarded the first copy.
unsafe extern "C" fn on_request(
    _: *mut rd_kafka_t,
    _: c_int,
    _: *const c_char,
    _: i32,
    api: i16,
    _: i16,
    _: i32,
    _: usize,
    watch: *mut c_void,
) -> RDKafkaRespErr {
    // SAFETY: `install` has registered this pointer, and the watch outlives the client.
    let watch = unsafe { &*watch.cast::<EpochWatch>() };
    if api == END_TXN && watch.has_sent_end.swap(true, Ordering::SeqCst) {
        watch.is_retired.store(true, Ordering::SeqCst);
    }
    NO_ERROR
}

/// Retires the epoch if a transactional request gets no response. `error` is a client-side error, never a broker's.
unsafe extern "C" fn on_response(
    _: *mut rd_kafka_t,
    _: c_int,
    _: *const c_char,
    _: i32,
    api: i16,
    _: i16,
    _: i32,
    _: usize,
    _: i64,
    error: RDKafkaRespErr,
    watch: *mut c_void,
) -> RDKafkaRespErr {
    // `PURGE_QUEUE` means that an abort has discarded the request before it was sent.
    let is_unanswered = !matches!(error, NO_ERROR | RDKafkaRespErr::RD_KAFKA_RESP_ERR__PURGE_QUEUE);
    if is_unanswered
        && matches!(api, PRODUCE | ADD_PARTITIONS_TO_TXN | ADD_OFFSETS_TO_TXN | END_TXN | TXN_OFFSET_COMMIT)
    {
        // SAFETY: as above.
        unsafe { &*watch.cast::<EpochWatch>() }.is_retired.store(true, Ordering::SeqCst);
    }
    NO_ERROR
}
