//! What a client says of the records that it has taken: many at a time, each with the receipt that was given with it.

use std::ffi::c_void;
use std::marker::PhantomData;
use std::ptr;
use std::ptr::NonNull;
use std::slice;

use rdkafka::bindings::{self, rd_kafka_event_t, rd_kafka_message_t, rd_kafka_topic_t};
use rdkafka::error::RDKafkaErrorCode;
use rdkafka::types::RDKafkaRespErr;

use super::headers::{Header, Headers};
use super::outgoing::{Compaction, Outgoing};

/// What comes back with the report of a record.
#[derive(Debug)]
pub(crate) enum Receipt<T> {
    /// Nobody waits for this record alone.
    None,
    /// A number, of which the highest bit is lost.
    Number(usize),
    /// Whatever somebody waits with.
    Ticket(Box<T>),
}

impl<T> Receipt<T> {
    /// Tickets are pointers, which are even; numbers are made odd.
    pub(super) fn into_opaque(self) -> *mut c_void {
        const { assert!(align_of::<T>() > 1, "the lowest bit of a pointer to a ticket is free") };
        match self {
            Self::None => ptr::null_mut(),
            Self::Number(number) => ptr::without_provenance_mut((number << 1) | 1),
            Self::Ticket(ticket) => Box::into_raw(ticket).cast(),
        }
    }

    /// # Safety
    ///
    /// `opaque` must be of [`into_opaque`](Self::into_opaque), and each is taken back once.
    pub(super) unsafe fn from_opaque(opaque: *mut c_void) -> Self {
        match opaque.addr() {
            0 => Self::None,
            number if number & 1 == 1 => Self::Number(number >> 1),
            // SAFETY: the caller's promise, and neither of the other two.
            _ => Self::Ticket(unsafe { Box::from_raw(opaque.cast()) }),
        }
    }
}

/// The reports of one batch or more. Each has to be taken: dropping this takes the rest.
pub(crate) struct Reports<'a, T> {
    event: *mut rd_kafka_event_t,
    topics: &'a [NonNull<rd_kafka_topic_t>],
    tickets: PhantomData<T>,
}

impl<'a, T> Reports<'a, T> {
    /// # Safety
    ///
    /// `event` must be one about records, and alive for `'a`.
    pub(super) unsafe fn of(event: *mut rd_kafka_event_t, topics: &'a [NonNull<rd_kafka_topic_t>]) -> Self {
        Self { event, topics, tickets: PhantomData }
    }
}

impl<'a, T> Iterator for Reports<'a, T> {
    type Item = (Report<'a>, Receipt<T>);

    fn next(&mut self) -> Option<Self::Item> {
        // SAFETY: the event is alive for `'a`, and gives each message once.
        unsafe {
            let message = NonNull::new(bindings::rd_kafka_event_message_next(self.event).cast_mut())?;
            let timestamp = timestamp_if_failed(message.as_ptr());
            let message = message.as_ref();
            let receipt = Receipt::from_opaque(message._private);
            let topic = self.topics.iter().position(|topic| topic.as_ptr() == message.rkt);
            Some((Report { topic: topic.unwrap_or_default(), timestamp, message }, receipt))
        }
    }
}

/// The timestamp of a record that was not written. librdkafka tells it only of a message without an error.
///
/// # Safety
///
/// `message` must be alive, and nothing else may refer to it.
unsafe fn timestamp_if_failed(message: *mut rd_kafka_message_t) -> Option<i64> {
    let mut kind = bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    // SAFETY: the caller's promise; `err` is a public field, and has its value again afterwards.
    unsafe {
        let error = (*message).err;
        if error == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
            return None;
        }
        (*message).err = RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR;
        let timestamp = bindings::rd_kafka_message_timestamp(message, &raw mut kind);
        (*message).err = error;
        Some(timestamp)
    }
}

impl<T> Drop for Reports<'_, T> {
    fn drop(&mut self) {
        self.for_each(drop);
    }
}

/// What became of one record.
#[derive(Clone, Copy)]
pub(crate) struct Report<'a> {
    /// The number of its topic.
    pub(crate) topic: usize,
    /// Known if it was not written.
    timestamp: Option<i64>,
    message: &'a rd_kafka_message_t,
}

impl<'a> Report<'a> {
    /// Its partition and offset, or why it has none.
    pub(crate) fn outcome(self) -> Result<(i32, i64), RDKafkaErrorCode> {
        match RDKafkaErrorCode::from(self.message.err) {
            RDKafkaErrorCode::NoError => Ok((self.message.partition, self.message.offset)),
            code => Err(code),
        }
    }

    /// The headers of the record, for [`record`](Self::record).
    pub(crate) fn headers(self) -> Vec<Header<'a>> {
        // SAFETY: the message is alive for `'a`, and only the thread that polls sees it.
        unsafe { Headers::of(self.message) }.iter().collect()
    }

    /// The record itself, to be written once more into the same partition.
    pub(crate) fn record<'h>(self, headers: &'h [Header<'h>]) -> Outgoing<'h>
    where
        'a: 'h,
    {
        let message = self.message;
        // SAFETY: the message is alive for `'a`; a key or payload that is not null has its length.
        unsafe {
            let bytes = |start: *mut c_void, length| {
                (!start.is_null()).then(|| slice::from_raw_parts(start.cast_const().cast(), length))
            };
            Outgoing {
                topic: self.topic,
                partition: Some(message.partition),
                key: bytes(message.key, message.key_len),
                value: bytes(message.payload, message.len),
                timestamp: self.timestamp,
                headers,
                earlier: Compaction::Stays,
            }
        }
    }
}
