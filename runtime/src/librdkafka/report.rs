//! Batched delivery reports, each with the receipt that was passed with its record.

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

/// A value that is passed with a record and returned with its delivery report.
#[derive(Debug)]
pub(crate) enum Receipt<T> {
    /// A record of the runtime that is not awaited individually.
    None,
    /// A number. Its highest bit is lost, because the encoding needs a tag bit.
    Number(usize),
    /// The number of a record that `queue` has accepted. Its two highest bits are lost.
    Queued(usize),
    /// The channel of a waiting sender.
    Ticket(Box<T>),
}

impl<T> Receipt<T> {
    /// Encodes the receipt as a pointer. Tickets are aligned, so the two lowest bits can tag the numbers.
    pub(super) fn into_opaque(self) -> *mut c_void {
        const { assert!(align_of::<T>() > 2, "the two lowest bits of a pointer to a ticket are free") };
        match self {
            Self::None => ptr::null_mut(),
            Self::Number(number) => ptr::without_provenance_mut((number << 1) | 1),
            Self::Queued(number) => ptr::without_provenance_mut((number << 2) | 2),
            Self::Ticket(ticket) => Box::into_raw(ticket).cast(),
        }
    }

    /// # Safety
    ///
    /// `opaque` must come from [`into_opaque`](Self::into_opaque), and each value must be converted back once.
    pub(super) unsafe fn from_opaque(opaque: *mut c_void) -> Self {
        match opaque.addr() {
            0 => Self::None,
            number if number & 1 == 1 => Self::Number(number >> 1),
            number if number & 2 == 2 => Self::Queued(number >> 2),
            // SAFETY: guaranteed by the caller, and the value is neither null nor a number.
            _ => Self::Ticket(unsafe { Box::from_raw(opaque.cast()) }),
        }
    }
}

/// The delivery reports of one or more batches. Every report must be consumed, so dropping this consumes the rest.
pub(crate) struct Reports<'a, T> {
    event: *mut rd_kafka_event_t,
    topics: &'a [NonNull<rd_kafka_topic_t>],
    tickets: PhantomData<T>,
}

impl<'a, T> Reports<'a, T> {
    /// # Safety
    ///
    /// `event` must be a delivery report event, and alive for `'a`.
    pub(super) unsafe fn of(event: *mut rd_kafka_event_t, topics: &'a [NonNull<rd_kafka_topic_t>]) -> Self {
        Self { event, topics, tickets: PhantomData }
    }
}

impl<'a, T> Iterator for Reports<'a, T> {
    type Item = (Report<'a>, Receipt<T>);

    fn next(&mut self) -> Option<Self::Item> {
        // SAFETY: the event is alive for `'a`, and yields each message once.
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

/// The timestamp of a failed record. librdkafka returns a timestamp only for a message without an error.
///
/// # Safety
///
/// `message` must be alive, and nothing else may refer to it.
unsafe fn timestamp_if_failed(message: *mut rd_kafka_message_t) -> Option<i64> {
    let mut kind = bindings::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    // SAFETY: guaranteed by the caller; `err` is a public field, and is restored afterwards.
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

/// The delivery report of one record.
#[derive(Clone, Copy)]
pub(crate) struct Report<'a> {
    /// The index of its topic.
    pub(crate) topic: usize,
    /// Known only if the delivery failed.
    timestamp: Option<i64>,
    message: &'a rd_kafka_message_t,
}

impl<'a> Report<'a> {
    /// The record's partition and offset, or the error.
    ///
    /// A success without an offset is one that librdkafka has inferred from that of a later batch. That is wrong if the
    /// broker did not know the producer, so the outcome is as uncertain as after a timeout.
    pub(crate) fn outcome(self) -> Result<(i32, i64), RDKafkaErrorCode> {
        match RDKafkaErrorCode::from(self.message.err) {
            RDKafkaErrorCode::NoError if self.message.offset == i64::from(bindings::RD_KAFKA_OFFSET_INVALID) => {
                Err(RDKafkaErrorCode::RequestTimedOut)
            }
            RDKafkaErrorCode::NoError => Ok((self.message.partition, self.message.offset)),
            code => Err(code),
        }
    }

    pub(crate) fn partition(self) -> i32 {
        self.message.partition
    }

    pub(crate) fn value_len(self) -> usize {
        self.message.len
    }

    /// The headers of the record, for [`record`](Self::record).
    pub(crate) fn headers(self) -> Vec<Header<'a>> {
        // SAFETY: the message is alive for `'a`, and only the polling thread sees it.
        unsafe { Headers::of(self.message) }.iter().collect()
    }

    /// The record itself, for resending to the same partition.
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
                earlier: Compaction::Keep,
            }
        }
    }
}
