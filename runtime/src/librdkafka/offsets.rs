//! Partition offsets in librdkafka's list format.

use std::ffi::CString;
use std::ptr::NonNull;

use rdkafka::bindings::{self, rd_kafka_topic_partition_list_t};

/// An offset to commit, and the metadata that brokers store with it.
#[derive(Debug)]
pub(crate) struct OffsetCommit<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) metadata: String,
}

pub(super) struct Offsets(NonNull<rd_kafka_topic_partition_list_t>);

impl Offsets {
    pub(super) fn of(offsets: &[(&str, i32, i64)]) -> Self {
        Self::new(offsets.iter().map(|&(topic, partition, offset)| (topic, partition, offset, "")))
    }

    pub(super) fn with_metadata(offsets: &[OffsetCommit<'_>]) -> Self {
        Self::new(offsets.iter().map(|one| (one.topic, one.partition, one.offset, one.metadata.as_str())))
    }

    fn new<'o>(offsets: impl Iterator<Item = (&'o str, i32, i64, &'o str)>) -> Self {
        // SAFETY: the list is created here, and copies the names. It frees the metadata with the allocator that
        // allocated it.
        unsafe {
            let list = bindings::rd_kafka_topic_partition_list_new(0);
            for (topic, partition, offset, offset_metadata) in offsets {
                // Kafka does not allow a zero byte in a topic name.
                let topic = CString::new(topic).unwrap_or_default();
                let added = bindings::rd_kafka_topic_partition_list_add(list, topic.as_ptr(), partition);
                (*added).offset = offset;
                if !offset_metadata.is_empty() {
                    let copy = bindings::rd_kafka_mem_malloc(std::ptr::null_mut(), offset_metadata.len());
                    std::ptr::copy_nonoverlapping(offset_metadata.as_ptr(), copy.cast(), offset_metadata.len());
                    ((*added).metadata, (*added).metadata_size) = (copy, offset_metadata.len());
                }
            }
            Self(NonNull::new(list).expect("librdkafka aborts when it is out of memory"))
        }
    }

    /// The metadata of each element, in order; `None` for an element without an offset.
    pub(super) fn committed_metadata(&self) -> Vec<Option<String>> {
        // SAFETY: the list is alive and has `cnt` elements, each with `metadata_size` bytes of metadata.
        unsafe {
            let list = self.0.as_ref();
            let count = usize::try_from(list.cnt).unwrap_or_default();
            let offset_metadata = |index| {
                let element = &*list.elems.add(index);
                let offset_metadata = if element.metadata.is_null() {
                    String::new()
                } else {
                    let bytes = std::slice::from_raw_parts(element.metadata.cast::<u8>(), element.metadata_size);
                    String::from_utf8_lossy(bytes).into_owned()
                };
                (element.offset >= 0).then_some(offset_metadata)
            };
            (0..count).map(offset_metadata).collect()
        }
    }

    /// The offset of the first element, unless it is a logical offset such as `Beginning`.
    pub(super) fn first(&self) -> Option<i64> {
        // SAFETY: the list is alive and has `cnt` elements.
        let offset = unsafe { (self.0.as_ref().cnt > 0).then(|| (*self.0.as_ref().elems).offset) };
        offset.filter(|offset| *offset >= 0)
    }

    pub(super) fn as_ptr(&self) -> *mut rd_kafka_topic_partition_list_t {
        self.0.as_ptr()
    }
}

impl Drop for Offsets {
    fn drop(&mut self) {
        // SAFETY: the list was created in `new` and is released once.
        unsafe { bindings::rd_kafka_topic_partition_list_destroy(self.0.as_ptr()) };
    }
}
