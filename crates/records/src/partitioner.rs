//! The default partitioner of generated services and of the Java client.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ptr;

use rdkafka::bindings;

/// The partition of `key` among `count` partitions, or `None` if there are no partitions.
pub fn partition_of(key: &[u8], count: i32) -> Option<i32> {
    let nobody = ptr::null_mut();
    // SAFETY: it reads the key and nothing else, and divides by a number above 0.
    (count > 0).then(|| unsafe {
        bindings::rd_kafka_msg_partitioner_murmur2(ptr::null(), key.as_ptr().cast(), key.len(), count, nobody, nobody)
    })
}
