//! The headers of consumed records as bytes. Brokers do not validate header names, and the Rust client panics on a name
//! that is not UTF-8.

use std::ffi::CStr;
use std::marker::PhantomData;
use std::ptr;
use std::slice;

use rdkafka::bindings;
use rdkafka::types::RDKafkaRespErr;

pub(crate) type Header<'a> = (&'a [u8], Option<&'a [u8]>);

/// The headers of one record, in order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Headers<'a> {
    /// Null if the record has no headers.
    list: *mut bindings::rd_kafka_headers_t,
    record: PhantomData<&'a [u8]>,
}

// SAFETY: the list is only read; it belongs to a message that its batch keeps alive.
unsafe impl Send for Headers<'_> {}
// SAFETY: as above.
unsafe impl Sync for Headers<'_> {}

impl<'a> Headers<'a> {
    pub(super) const NONE: Self = Self { list: ptr::null_mut(), record: PhantomData };

    pub(crate) fn is_empty(self) -> bool {
        self.list.is_null()
    }

    /// The headers of a message, which the client parses on first access.
    ///
    /// # Safety
    ///
    /// `message` must be a record that is alive for `'a`, and no other call may request its headers at the same time.
    pub(super) unsafe fn of(message: *const bindings::rd_kafka_message_t) -> Self {
        let mut list = ptr::null_mut();
        // SAFETY: guaranteed by the caller.
        if unsafe { has_none(message) } {
            return Self::NONE;
        }
        // SAFETY: guaranteed by the caller; the list belongs to the message and is only read.
        let code = unsafe { bindings::rd_kafka_message_headers(message, &raw mut list) };
        let has_some = code == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR;
        Self { list: if has_some { list } else { ptr::null_mut() }, record: PhantomData }
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Header<'a>> {
        (0..).map_while(move |index| self.get(index))
    }

    fn get(self, index: usize) -> Option<Header<'a>> {
        if self.list.is_null() {
            return None;
        }
        let (mut name, mut value, mut length) = (ptr::null(), ptr::null(), 0);
        // SAFETY: the list belongs to a message that is alive for `'a`; an index beyond its end only returns an error.
        let code = unsafe {
            bindings::rd_kafka_header_get_all(self.list, index, &raw mut name, &raw mut value, &raw mut length)
        };
        if code != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
            return None;
        }
        // SAFETY: a name ends with a zero byte, a value that is not null has `length` bytes, and both live as long as
        // the message.
        unsafe {
            let value = (!value.is_null()).then(|| slice::from_raw_parts(value.cast(), length));
            Some((CStr::from_ptr(name).to_bytes(), value))
        }
    }
}

/// Whether a record certainly has no headers. Asking the client costs several allocations per record, which is a
/// seventh of a consumer's work, though negligible for values of many kilobytes.
///
/// This reads the header count directly. A message's value points into the fetched batch, and in record format v2 (the
/// only one with a leader epoch) the value follows its length and precedes the header count. librdkafka does not
/// guarantee such pointers, so `Cargo.toml` pins the version that was checked.
///
/// # Safety
///
/// `message` must be alive, and a record rather than an error.
unsafe fn has_none(message: *const bindings::rd_kafka_message_t) -> bool {
    // SAFETY: guaranteed by the caller.
    let (epoch, value, length) =
        unsafe { (bindings::rd_kafka_message_leader_epoch(message), (*message).payload.cast::<u8>(), (*message).len) };
    if epoch < 0 || value.is_null() {
        return false;
    }
    // Lengths are zigzag varints: doubled, seven bits per byte, least significant first.
    let twice = length << 1;
    // SAFETY: a value in a batch is preceded by its length. If those bytes match the length, the value is inside the
    // batch, so the header count after it can be read.
    unsafe {
        let is_in_place = match length {
            1..64 => usize::from(*value.sub(1)) == twice,
            64..8192 => usize::from(*value.sub(2)) == twice & 0x7f | 0x80 && usize::from(*value.sub(1)) == twice >> 7,
            _ => false,
        };
        is_in_place && *value.add(length) == 0
    }
}
