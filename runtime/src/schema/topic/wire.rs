//! The settings that the producers of a topic must agree on with its other clients.

use std::ffi::CStr;

use crate::librdkafka::partitions::{crc32_partition_of, partition_of};

/// The hash that selects the partition of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Partitioner {
    /// The default of the Java client.
    Murmur2,
    /// The default of librdkafka.
    Crc32,
}

/// The codec with which a producer compresses its batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// No compression, which every client can read.
    None,
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4,
    /// Zstandard, which needs the feature `zstd`.
    Zstd,
}

impl Partitioner {
    /// The partition of a key among `count` partitions.
    #[inline]
    pub(crate) fn partition_of(self, key: &[u8], count: i32) -> i32 {
        match self {
            Self::Murmur2 => partition_of(key, count),
            Self::Crc32 => crc32_partition_of(key, count),
        }
    }
}

impl Compression {
    /// The value of librdkafka's `compression.codec`.
    pub(crate) const fn codec(self) -> &'static CStr {
        match self {
            Self::None => c"none",
            Self::Gzip => c"gzip",
            Self::Snappy => c"snappy",
            Self::Lz4 => c"lz4",
            Self::Zstd => c"zstd",
        }
    }
}
