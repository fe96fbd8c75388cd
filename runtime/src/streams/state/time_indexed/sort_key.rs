//! The sort keys of a time-indexed store, and their encoding in changelog keys.

/// Orders the values of one key.
pub trait SortKey: Copy + Ord + Send + Sync + 'static {
    /// The lowest sort key. Tombstones that only carry the stream time use it, with an empty record key.
    const NOWHERE: Self;

    /// Appends the sort key to a changelog key.
    fn write(self, key: &mut Vec<u8>);

    /// Splits the sort key off the end of a changelog key.
    fn split(key: &[u8]) -> Option<(&[u8], Self)>;
}

/// For keys with a single value.
impl SortKey for () {
    const NOWHERE: Self = ();

    fn write(self, _: &mut Vec<u8>) {}

    fn split(key: &[u8]) -> Option<(&[u8], ())> {
        Some((key, ()))
    }
}

/// A time.
impl SortKey for i64 {
    const NOWHERE: Self = i64::MIN;

    fn write(self, key: &mut Vec<u8>) {
        key.extend_from_slice(&self.to_be_bytes());
    }

    fn split(key: &[u8]) -> Option<(&[u8], Self)> {
        key.split_last_chunk().map(|(key, time)| (key, Self::from_be_bytes(*time)))
    }
}

/// A time, and a sequence number among the values with that time.
impl SortKey for (i64, u32) {
    const NOWHERE: Self = (i64::MIN, 0);

    fn write(self, key: &mut Vec<u8>) {
        self.0.write(key);
        key.extend_from_slice(&self.1.to_be_bytes());
    }

    fn split(key: &[u8]) -> Option<(&[u8], Self)> {
        let (key, key_id) = key.split_last_chunk()?;
        let (key, time) = i64::split(key)?;
        Some((key, (time, u32::from_be_bytes(*key_id))))
    }
}
