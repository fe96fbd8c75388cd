//! The partition count that a changelog records for the keys of its state store.

use crate::{Cursor, Decode, Encode};

/// The record key of a [`Placement`]. It shares the prefix of recorded offsets, which every release skips during a
/// restore.
pub const KEY: &[u8] = b"\xff\xfftopology-offsets-partitions";
const VERSION: u8 = 1;

/// The partition count by which the keys in a changelog partition are distributed. Its record value is a version byte
/// followed by Avro data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Placement {
    /// The number of partitions.
    pub count: i32,
    /// The initial partition count, if the state has been moved since. That move verified that murmur2 partitions the
    /// keys.
    pub original: Option<i32>,
}

impl Placement {
    /// Encodes the record value.
    pub fn to_bytes(self) -> Vec<u8> {
        let mut out = vec![VERSION];
        (self.count, self.original).encode(&mut out);
        out
    }

    /// Decodes a record value; `None` if it is corrupt or has a later format.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes.strip_prefix(&[VERSION])?);
        let (count, original): (i32, Option<i32>) = Decode::decode(&mut cursor).ok()?;
        (count > 0 && original.is_none_or(|original| original > 0)).then_some(Self { count, original })
    }

    /// Whether the partition count of the inputs, now `count`, has changed since the state was created.
    pub fn has_grown(self, count: i32) -> bool {
        self.original.is_some() || self.count != count
    }

    /// The placement after the keys have moved to `count` partitions.
    #[must_use]
    pub fn moved_to(self, count: i32) -> Self {
        Self { count, original: Some(self.original.unwrap_or(self.count)).filter(|original| count % original == 0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let placement = Placement { count: 3, original: None }.moved_to(6).moved_to(24);
        assert_eq!(placement.to_bytes(), [1, 48, 2, 6]);
        assert_eq!(Placement::read(&[1, 48, 2, 6]), Some(Placement { count: 24, original: Some(3) }));
        assert_eq!((Placement::read(&[2, 48, 2, 6]), Placement::read(&[1, 0, 0])), (None, None));
    }
}
