//! The partition that producers choose for a key: ours, and Java's.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ptr;

use rdkafka::bindings;

/// Which of `count` partitions that is; none if there are none.
pub fn partition_of(key: &[u8], count: i32) -> Option<i32> {
    let nobody = ptr::null_mut();
    // SAFETY: it reads the key and nothing else, and divides by a number above 0.
    (count > 0).then(|| unsafe {
        bindings::rd_kafka_msg_partitioner_murmur2(ptr::null(), key.as_ptr().cast(), key.len(), count, nobody, nobody)
    })
}
