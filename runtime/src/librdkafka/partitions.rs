//! Where things are: the partition of a key, and what a group has noted beside its positions.

use std::ptr;
use std::time::Duration;

use rdkafka::bindings::{self, rd_kafka_resp_err_t};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;

use super::offsets::Offsets;
use super::write::milliseconds;

/// The partition that producers choose for a key, ours and Java's.
pub(crate) fn partition_of(key: &[u8], count: i32) -> i32 {
    let nobody = ptr::null_mut();
    // SAFETY: it reads the key and nothing else.
    unsafe {
        bindings::rd_kafka_msg_partitioner_murmur2(ptr::null(), key.as_ptr().cast(), key.len(), count, nobody, nobody)
    }
}

/// What whoever has committed these partitions last has noted; none where nobody has. Blocks.
pub(crate) fn notes<C: ConsumerContext>(
    consumer: &BaseConsumer<C>,
    partitions: &[(&str, i32)],
    timeout: Duration,
) -> Result<Vec<Option<String>>, KafkaError> {
    let partitions: Vec<_> = partitions.iter().map(|(topic, partition)| (*topic, *partition, 0)).collect();
    let asked = Offsets::of(&partitions);
    // SAFETY: the client and the list are alive; the list is filled before this returns, or not at all.
    let code =
        unsafe { bindings::rd_kafka_committed(consumer.client().native_ptr(), asked.as_ptr(), milliseconds(timeout)) };
    match code {
        rd_kafka_resp_err_t::RD_KAFKA_RESP_ERR_NO_ERROR => Ok(asked.notes()),
        code => Err(KafkaError::OffsetFetch(code.into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_has_the_partition_that_java_gives_it() {
        // As `Utils.murmur2` of Kafka's client has it.
        assert_eq!(["tea", "rice", "foobar"].map(|key| partition_of(key.as_bytes(), 12)), [2, 5, 6]);
    }
}
