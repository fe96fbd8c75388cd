//! Equality and hashing of floating-point numbers that satisfy the contracts of [`Eq`] and [`Hash`].
//!
//! NaN equals itself. All other numbers compare as usual, so 0.0 equals -0.0. Every generated type can therefore be a
//! map key, whichever fields are added to its schema.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// A value that contains floating-point numbers.
pub trait Same {
    /// Compares two values, treating NaN as equal to itself.
    fn same(&self, other: &Self) -> bool;

    /// Hashes the value consistently with [`Same::same`].
    fn hash_same<H: Hasher>(&self, state: &mut H);
}

macro_rules! numbers {
    ($($number:ty)*) => {$(
        impl Same for $number {
            fn same(&self, other: &Self) -> bool {
                self == other || self.is_nan() && other.is_nan()
            }

            fn hash_same<H: Hasher>(&self, state: &mut H) {
                // Adding 0.0 normalizes -0.0 to 0.0.
                let number = if self.is_nan() { Self::NAN } else { self + 0.0 };
                number.to_bits().hash(state);
            }
        }
    )*};
}

numbers!(f32 f64);

impl<T: Same> Same for Option<T> {
    fn same(&self, other: &Self) -> bool {
        match (self, other) {
            (Some(value), Some(other)) => value.same(other),
            (None, None) => true,
            _ => false,
        }
    }

    fn hash_same<H: Hasher>(&self, state: &mut H) {
        self.is_some().hash(state);
        self.iter().for_each(|value| value.hash_same(state));
    }
}

impl<T: Same> Same for Vec<T> {
    fn same(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().zip(other).all(|(value, other)| value.same(other))
    }

    fn hash_same<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|value| value.hash_same(state));
    }
}

impl<K: Eq + Hash, T: Same> Same for BTreeMap<K, T> {
    fn same(&self, other: &Self) -> bool {
        let mut pairs = self.iter().zip(other);
        self.len() == other.len()
            && pairs.all(|((key, value), (other, other_value))| key == other && value.same(other_value))
    }

    fn hash_same<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        for (key, value) in self {
            key.hash(state);
            value.hash_same(state);
        }
    }
}

/// Compares two sequences of messages whose type does not implement [`Same`]. `bytes` encodes one message.
///
/// Two messages match if they are equal, or if both contain NaN and have the same encoding.
pub fn by_bytes<'a, T: PartialEq + 'a>(
    ours: impl IntoIterator<Item = &'a T>,
    theirs: impl IntoIterator<Item = &'a T>,
    bytes: impl Fn(&T) -> Vec<u8>,
) -> bool {
    let (mut ours, mut theirs) = (ours.into_iter(), theirs.into_iter());
    let equals_itself = |value: &T| {
        let same = value;
        value == same
    };
    loop {
        match (ours.next(), theirs.next()) {
            (Some(value), Some(other)) if value == other => {}
            (Some(value), Some(other)) if !equals_itself(value) && bytes(value) == bytes(other) => {}
            (None, None) => return true,
            _ => return false,
        }
    }
}

/// Hashes messages consistently with [`by_bytes`].
pub fn hash_bytes<'a, T: 'a, H: Hasher>(
    values: impl IntoIterator<Item = &'a T>,
    bytes: impl Fn(&T) -> Vec<u8>,
    state: &mut H,
) {
    for value in values {
        let mut bytes = bytes(value);
        // -0.0 equals 0.0, but their encodings differ in the highest bit of one byte.
        bytes.iter_mut().for_each(|byte| *byte &= 0x7f);
        bytes.hash(state);
    }
}

#[cfg(test)]
mod tests;
