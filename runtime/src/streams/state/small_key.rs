//! The bytes of a key. Most keys are short and stored inline, which saves an allocation and a cache miss per lookup.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

/// The maximum length of an inline key, chosen so that a [`SmallKey`] is 24 bytes.
const MAX_INLINE: usize = 22;

#[derive(Clone)]
pub(crate) enum SmallKey {
    Short { length: u8, bytes: [u8; MAX_INLINE] },
    Long(Box<[u8]>),
}

impl Default for SmallKey {
    fn default() -> Self {
        Self::Short { length: 0, bytes: [0; MAX_INLINE] }
    }
}

impl From<&[u8]> for SmallKey {
    #[inline]
    fn from(key: &[u8]) -> Self {
        let mut bytes = [0; MAX_INLINE];
        match (bytes.get_mut(..key.len()), u8::try_from(key.len())) {
            (Some(inline), Ok(length)) => {
                inline.copy_from_slice(key);
                Self::Short { length, bytes }
            }
            _ => Self::Long(key.into()),
        }
    }
}

impl Deref for SmallKey {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Short { length, bytes } => &bytes[..usize::from(*length)],
            Self::Long(key) => key,
        }
    }
}

impl Borrow<[u8]> for SmallKey {
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl PartialEq for SmallKey {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for SmallKey {}

impl PartialOrd for SmallKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for SmallKey {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl Hash for SmallKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_round_trip() {
        assert_eq!(size_of::<SmallKey>(), 24);
        for length in [0, 1, MAX_INLINE, MAX_INLINE + 1, 300] {
            let key: Vec<u8> = (0..=255).cycle().take(length).collect();
            assert_eq!(*SmallKey::from(key.as_slice()), *key);
        }
    }
}
