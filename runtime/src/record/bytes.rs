//! Compares the bytes of keys.

/// Whether two keys are equal. Most keys are short, and a call of `memcmp` would cost more than their comparison.
#[inline]
pub(crate) fn is_same_key(one: &[u8], other: &[u8]) -> bool {
    if one.len() == other.len() && (8..=16).contains(&one.len()) {
        return one.first_chunk::<8>() == other.first_chunk() && one.last_chunk::<8>() == other.last_chunk();
    }
    one == other
}
