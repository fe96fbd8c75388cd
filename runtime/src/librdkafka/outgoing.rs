//! An outgoing record, and its conversion to the arguments of `rd_kafka_produceva`.

use std::ffi::c_void;
use std::ptr;
use std::ptr::NonNull;

use rdkafka::bindings::{self, rd_kafka_topic_t, rd_kafka_vu_t};
use rdkafka::types::RDKafkaRespErr;

use super::headers::Header;

/// An encoded record to enqueue.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Outgoing<'a> {
    /// The index of the topic among those that the writer was created with.
    pub(crate) topic: usize,
    /// `None` lets the partitioner decide.
    pub(crate) partition: Option<i32>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    /// `None` means the current time.
    pub(crate) timestamp: Option<i64>,
    pub(crate) headers: &'a [Header<'a>],
    /// How the record affects an earlier buffered record with the same key.
    pub(crate) earlier: Compaction,
}

/// What happens to a buffered record when another record with its key arrives.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Compaction {
    /// Both are written.
    #[default]
    Keep,
    /// The new record replaces it.
    Replace,
}

impl Outgoing<'_> {
    /// The approximate size in bytes.
    #[inline]
    pub(crate) fn bytes(&self) -> usize {
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        // Each header has two length prefixes of up to 5 bytes.
        let headers = self.headers.iter().map(|(name, value)| name.len() + length(*value) + 10);
        length(self.key) + length(self.value) + headers.sum::<usize>()
    }
}

/// The arguments of one call that writes a record.
pub(super) struct Values {
    pub(super) list: [rd_kafka_vu_t; 8],
    pub(super) count: usize,
}

impl Values {
    pub(super) fn of(
        topic: *mut rd_kafka_topic_t,
        record: &Outgoing<'_>,
        headers: Option<&HeaderList>,
        opaque: *mut c_void,
    ) -> Self {
        use bindings::rd_kafka_vtype_t as Type;
        type Value = bindings::rd_kafka_vu_s__bindgen_ty_1;
        let end = rd_kafka_vu_t { vtype: Type::RD_KAFKA_VTYPE_END, u: Value { i: 0 } };
        let mut values = Self { list: [end; 8], count: 0 };
        values.push(Type::RD_KAFKA_VTYPE_RKT, Value { rkt: topic });
        values.push(Type::RD_KAFKA_VTYPE_MSGFLAGS, Value { i: bindings::RD_KAFKA_MSG_F_COPY });
        values.push(Type::RD_KAFKA_VTYPE_VALUE, Value { mem: memory(record.value) });
        values.push(Type::RD_KAFKA_VTYPE_KEY, Value { mem: memory(record.key) });
        values.push(Type::RD_KAFKA_VTYPE_OPAQUE, Value { ptr: opaque });
        if let Some(partition) = record.partition {
            values.push(Type::RD_KAFKA_VTYPE_PARTITION, Value { i32_: partition });
        }
        if let Some(timestamp) = record.timestamp {
            // The client would replace timestamp 0 with the current time, which moves the record into today's windows.
            values.push(Type::RD_KAFKA_VTYPE_TIMESTAMP, Value { i64_: if timestamp == 0 { 1 } else { timestamp } });
        }
        if let Some(headers) = headers {
            values.push(Type::RD_KAFKA_VTYPE_HEADERS, Value { headers: headers.0.as_ptr() });
        }
        values
    }

    fn push(&mut self, vtype: bindings::rd_kafka_vtype_t, u: bindings::rd_kafka_vu_s__bindgen_ty_1) {
        self.list[self.count] = rd_kafka_vu_t { vtype, u };
        self.count += 1;
    }
}

fn memory(bytes: Option<&[u8]>) -> bindings::rd_kafka_vu_s__bindgen_ty_1__bindgen_ty_1 {
    let (ptr, size) = bytes.map_or((ptr::null_mut(), 0), |bytes| (bytes.as_ptr().cast_mut().cast(), bytes.len()));
    bindings::rd_kafka_vu_s__bindgen_ty_1__bindgen_ty_1 { ptr, size }
}

pub(super) struct HeaderList(NonNull<bindings::rd_kafka_headers_t>);

impl HeaderList {
    pub(super) fn of(headers: &[Header<'_>]) -> Option<Self> {
        if headers.is_empty() {
            return None;
        }
        // SAFETY: a new list is never null; names and values are copied.
        unsafe {
            let list = Self(NonNull::new_unchecked(bindings::rd_kafka_headers_new(headers.len())));
            for (name, value) in headers {
                let value = memory(*value);
                let [name_length, length] = [name.len(), value.size].map(|length| length.cast_signed());
                let code = bindings::rd_kafka_header_add(
                    list.0.as_ptr(),
                    name.as_ptr().cast(),
                    name_length,
                    value.ptr,
                    length,
                );
                debug_assert_eq!(code, RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR, "only a read-only list refuses");
            }
            Some(list)
        }
    }

    /// Releases ownership, because the client has taken the list over.
    pub(super) fn taken(self) {
        std::mem::forget(self);
    }
}

impl Drop for HeaderList {
    fn drop(&mut self) {
        // SAFETY: the list was created in `of`, and its ownership was not transferred.
        unsafe { bindings::rd_kafka_headers_destroy(self.0.as_ptr()) };
    }
}
