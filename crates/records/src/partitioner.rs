//! The default partitioner of generated services and of the Java client.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ptr;

use rdkafka::bindings;

/// The partition of `key` among `count` partitions, or `None` if there are no partitions.
pub fn partition_of(key: &[u8], count: i32) -> Option<i32> {
    let unused = ptr::null_mut();
    // SAFETY: the function reads only the key, and its divisor `count` is positive.
    (count > 0).then(|| unsafe {
        bindings::rd_kafka_msg_partitioner_murmur2(ptr::null(), key.as_ptr().cast(), key.len(), count, unused, unused)
    })
}

/// Like [`partition_of`], for the default partitioner of librdkafka.
#[doc(hidden)]
pub fn crc32_partition_of(key: &[u8], count: i32) -> Option<i32> {
    let unused = ptr::null_mut();
    // SAFETY: the function reads only the key, and its divisor `count` is positive.
    (count > 0).then(|| unsafe {
        bindings::rd_kafka_msg_partitioner_consistent(
            ptr::null(),
            key.as_ptr().cast(),
            key.len(),
            count,
            unused,
            unused,
        )
    })
}
