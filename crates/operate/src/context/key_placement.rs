//! Compares the partitions of sampled keys with those that murmur2 and CRC32 give them.

use records::internal::crc32_partition_of;
use records::partitioner::partition_of;
use topology::import::internal::KeyPlacement;
use topology::internal::ir::Partitioner;

/// The partition of a key among `count` partitions; `None` unless there are any.
pub(crate) fn partition_by(partitioner: Partitioner, key: &[u8], count: i32) -> Option<i32> {
    match partitioner {
        Partitioner::Murmur2 => partition_of(key, count),
        Partitioner::Crc32 => crc32_partition_of(key, count),
    }
}

/// Counts a key that was found in one of `count` partitions.
pub(crate) fn add_placement(key: &[u8], partition: i32, count: i32, placement: &mut KeyPlacement) {
    // By default, librdkafka gives an empty key a random partition.
    if key.is_empty() {
        return;
    }
    placement.sampled += 1;
    placement.misplaced += usize::from(partition_of(key, count) != Some(partition));
    placement.contradicts_crc32 |= crc32_partition_of(key, count) != Some(partition);
    placement.partitions = count.unsigned_abs();
    if placement.distinct.len() < KeyPlacement::ENOUGH_KEYS {
        placement.distinct.extend(partition_of(key, i32::MAX));
    }
}
