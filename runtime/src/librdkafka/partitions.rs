//! The partition of a key, and the metadata of a group's committed offsets.

use std::ptr;
use std::time::Duration;

use rdkafka::bindings::{self, rd_kafka_resp_err_t};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;

use super::offsets::Offsets;
use super::write::milliseconds;

/// The partition that the Java producer chooses for a key, as this runtime's producers do by default.
pub(crate) fn partition_of(key: &[u8], count: i32) -> i32 {
    let no_opaque = ptr::null_mut();
    // SAFETY: the call reads only the key.
    unsafe {
        bindings::rd_kafka_msg_partitioner_murmur2(
            ptr::null(),
            key.as_ptr().cast(),
            key.len(),
            count,
            no_opaque,
            no_opaque,
        )
    }
}

/// The partition that librdkafka's default partitioner chooses for a key.
pub(crate) fn crc32_partition_of(key: &[u8], count: i32) -> i32 {
    let unused = ptr::null_mut();
    // SAFETY: the call reads only the key.
    unsafe {
        bindings::rd_kafka_msg_partitioner_consistent(
            ptr::null(),
            key.as_ptr().cast(),
            key.len(),
            count,
            unused,
            unused,
        )
    }
}

/// The metadata of the last commit in each partition; `None` for a partition without a commit. Blocks.
pub(crate) fn offset_metadata<C: ConsumerContext>(
    consumer: &BaseConsumer<C>,
    partitions: &[(&str, i32)],
    timeout: Duration,
) -> Result<Vec<Option<String>>, KafkaError> {
    let partitions: Vec<_> = partitions.iter().map(|(topic, partition)| (*topic, *partition, 0)).collect();
    let request = Offsets::of(&partitions);
    // SAFETY: the client and the list are alive; the list is filled before this returns, or not at all.
    let code = unsafe {
        bindings::rd_kafka_committed(consumer.client().native_ptr(), request.as_ptr(), milliseconds(timeout))
    };
    match code {
        rd_kafka_resp_err_t::RD_KAFKA_RESP_ERR_NO_ERROR => Ok(request.committed_metadata()),
        code => Err(KafkaError::OffsetFetch(code.into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_match_the_java_partitioner() {
        // The expected values are those of the Java client's `Utils.murmur2`.
        assert_eq!(["tea", "rice", "foobar"].map(|key| partition_of(key.as_bytes(), 12)), [2, 5, 6]);
    }
}
