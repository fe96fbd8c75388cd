//! Offsets of partitions, as librdkafka takes them.

use std::ffi::CString;
use std::ptr::NonNull;

use rdkafka::bindings::{self, rd_kafka_topic_partition_list_t};

/// A list that is the caller's.
pub(super) struct Offsets(NonNull<rd_kafka_topic_partition_list_t>);

impl Offsets {
    pub(super) fn of(offsets: &[(&str, i32, i64)]) -> Self {
        Self::noted(offsets, "")
    }

    /// The same with a note, which brokers keep beside an offset that is committed.
    pub(super) fn noted(offsets: &[(&str, i32, i64)], note: &str) -> Self {
        // SAFETY: the list is made here, and copies the names. It frees the notes with the allocator that they are from.
        unsafe {
            let list = bindings::rd_kafka_topic_partition_list_new(0);
            for (topic, partition, offset) in offsets {
                // Names of topics hold no zero byte; Kafka would not take them.
                let topic = CString::new(*topic).unwrap_or_default();
                let added = bindings::rd_kafka_topic_partition_list_add(list, topic.as_ptr(), *partition);
                (*added).offset = *offset;
                if !note.is_empty() {
                    let copy = bindings::rd_kafka_mem_malloc(std::ptr::null_mut(), note.len());
                    std::ptr::copy_nonoverlapping(note.as_ptr(), copy.cast(), note.len());
                    ((*added).metadata, (*added).metadata_size) = (copy, note.len());
                }
            }
            Self(NonNull::new(list).expect("librdkafka ends the process when there is no memory"))
        }
    }

    /// The notes beside the offsets, in their order; none where there is no offset.
    pub(super) fn notes(&self) -> Vec<Option<String>> {
        // SAFETY: the list is alive, and has as many elements as it says, with as many bytes beside each.
        unsafe {
            let list = self.0.as_ref();
            let count = usize::try_from(list.cnt).unwrap_or_default();
            let note = |place| {
                let element = &*list.elems.add(place);
                let note = if element.metadata.is_null() {
                    String::new()
                } else {
                    let bytes = std::slice::from_raw_parts(element.metadata.cast::<u8>(), element.metadata_size);
                    String::from_utf8_lossy(bytes).into_owned()
                };
                (element.offset >= 0).then_some(note)
            };
            (0..count).map(note).collect()
        }
    }

    /// The offset of the first element, unless it is a logical one.
    pub(super) fn first(&self) -> Option<i64> {
        // SAFETY: the list is alive, and has as many elements as it says.
        let offset = unsafe { (self.0.as_ref().cnt > 0).then(|| (*self.0.as_ref().elems).offset) };
        offset.filter(|offset| *offset >= 0)
    }

    pub(super) fn as_ptr(&self) -> *mut rd_kafka_topic_partition_list_t {
        self.0.as_ptr()
    }
}

impl Drop for Offsets {
    fn drop(&mut self) {
        // SAFETY: it was made in `noted` and is given back once.
        unsafe { bindings::rd_kafka_topic_partition_list_destroy(self.0.as_ptr()) };
    }
}
