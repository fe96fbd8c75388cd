//! Reads and writes record headers whose names may be arbitrary bytes. The Rust wrapper of librdkafka panics on names
//! that are not UTF-8, and cannot write them.
//!
//! Each `unsafe` call is a documented librdkafka function, applied to pointers that the wrapper owns and keeps alive.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::borrow::Cow;
use std::ffi::CStr;
use std::{ptr, slice};

use rdkafka::bindings;
use rdkafka::message::{BorrowedHeaders, BorrowedMessage, OwnedHeaders};
use rdkafka::types::RDKafkaRespErr;

/// A header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The name, which is usually UTF-8.
    pub name: Vec<u8>,
    /// Its value, which may be null.
    pub value: Option<Vec<u8>>,
}

impl Header {
    /// The name for display. Bytes that are not UTF-8 are replaced.
    pub fn name(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.name)
    }
}

/// The headers of a consumed record, in order.
pub(crate) fn headers(message: &BorrowedMessage<'_>) -> Vec<Header> {
    let mut headers = ptr::null_mut();
    // SAFETY: the message is alive, and only this call writes `headers`. The message owns the header list.
    let found = unsafe { bindings::rd_kafka_message_headers(message.ptr(), &raw mut headers) };
    if found != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
        return Vec::new();
    }
    // SAFETY: `headers` points to the list of the message, which is still alive.
    let count = unsafe { bindings::rd_kafka_header_cnt(headers) };
    (0..count).filter_map(|index| header(headers, index)).collect()
}

fn header(headers: *const bindings::rd_kafka_headers_t, index: usize) -> Option<Header> {
    let (mut name, mut value, mut length) = (ptr::null(), ptr::null(), 0);
    // SAFETY: the caller's message keeps `headers` alive, and only this call writes the three output variables.
    let found =
        unsafe { bindings::rd_kafka_header_get_all(headers, index, &raw mut name, &raw mut value, &raw mut length) };
    if found != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
        return None;
    }
    // SAFETY: the name is NUL-terminated, a non-null value has `length` bytes, and both are copied immediately.
    unsafe {
        let value = (!value.is_null()).then(|| slice::from_raw_parts(value.cast::<u8>(), length).to_vec());
        Some(Header { name: CStr::from_ptr(name).to_bytes().to_vec(), value })
    }
}

/// Converts headers for the producer, preserving their order.
pub(crate) fn to_kafka_headers(headers: &[Header]) -> OwnedHeaders {
    let list = OwnedHeaders::new_with_capacity(headers.len());
    // The cast below requires that `BorrowedHeaders` is an opaque, zero-sized view of librdkafka's header list.
    const { assert!(size_of::<BorrowedHeaders>() == 0) };
    let native = ptr::from_ref(list.as_borrowed()).cast_mut().cast::<bindings::rd_kafka_headers_t>();
    for Header { name, value } in headers {
        let (data, length) = value.as_ref().map_or((ptr::null(), 0), |value| (value.as_ptr(), value.len()));
        // SAFETY: `list` is alive and not shared. The name and value have these lengths, and are copied.
        let added = unsafe {
            bindings::rd_kafka_header_add(
                native,
                name.as_ptr().cast(),
                name.len().cast_signed(),
                data.cast(),
                length.cast_signed(),
            )
        };
        debug_assert_eq!(added, RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR, "adding to a new header list cannot fail");
    }
    list
}
