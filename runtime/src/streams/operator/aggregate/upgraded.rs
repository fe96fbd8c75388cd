//! Accumulators that also read the state of release 0.1.0, in which they could not retract the results of another
//! aggregation.
//!
//! That state has only the result, or the hashes of `count_distinct`. The result or each hash becomes one row, so the
//! upgrade does not change the result. It still includes intermediate upstream values until a replay corrects it, which
//! `plan` reports.

use std::ops::{Deref, DerefMut};

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::collection::{Collection, Owner};
use super::{CountDistinct, DistinctRows, Max, MaxOfRows, Min, MinOfRows};
use crate::streams::state::elements::ElementStore;

/// The prefix of format 2. Format 1 starts with the variant index of an `Option` or the length of an array.
const MARKER: i64 = i64::MIN + 1;

/// A retracting accumulator that replaces one without retractions, under the same fingerprint.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Upgraded<A>(A);

/// An accumulator that can read the state of its non-retracting predecessor. Only types of this crate implement it.
pub trait Upgrade: Sized {
    /// Decodes the state of the predecessor.
    #[doc(hidden)]
    fn decode_format_1(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError>;
}

impl<T: Decode + PartialOrd + Clone> Upgrade for MinOfRows<T> {
    fn decode_format_1(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Min::decode(cursor).map(|min| Self::of(min.0))
    }
}

impl<T: Decode + PartialOrd + Clone> Upgrade for MaxOfRows<T> {
    fn decode_format_1(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Max::decode(cursor).map(|max| Self::of(max.0))
    }
}

impl Upgrade for DistinctRows {
    fn decode_format_1(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let offset = cursor.offset();
        let spilled = DecodeError::UnknownBranch { offset, name: "the format of an accumulator", index: 0 };
        CountDistinct::decode(cursor)?.into_inline().map(Self::of_hashes).ok_or(spilled)
    }
}

impl<A> Deref for Upgraded<A> {
    type Target = A;

    fn deref(&self) -> &A {
        &self.0
    }
}

impl<A> DerefMut for Upgraded<A> {
    fn deref_mut(&mut self) -> &mut A {
        &mut self.0
    }
}

impl<T: PartialOrd + Clone, const IS_MAX: bool> Upgraded<super::Extreme<T, IS_MAX>> {
    /// Adds a partial result that an earlier release has left in a repartition topic.
    pub fn merge(&mut self, other: Self) {
        other.0.into_inline().for_each(|value| self.0.add(value));
    }
}

impl<A: Collection> Collection for Upgraded<A> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        self.0.settle(owner, origin, elements);
    }

    fn origin(&self) -> Option<i64> {
        self.0.origin()
    }

    fn set_origin(&mut self, origin: i64) {
        self.0.set_origin(origin);
    }
}

impl<A: Encode> Encode for Upgraded<A> {
    fn encode(&self, out: &mut Vec<u8>) {
        MARKER.encode(out);
        self.0.encode(out);
    }
}

impl<A: Decode + Upgrade> Decode for Upgraded<A> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        if cursor.clone().long()? != MARKER {
            return A::decode_format_1(cursor).map(Self);
        }
        <(i64, A)>::decode(cursor).map(|(_, accumulator)| Self(accumulator))
    }
}

#[cfg(test)]
mod tests {
    use super::super::collection::{encoded, read_element};
    use super::*;
    use crate::record::nullable::Nullable;

    #[test]
    fn a_maximum_of_format_1_has_the_same_result_and_can_be_retracted() {
        let mut max: Upgraded<MaxOfRows<i64>> = read_element(b"\x02\x0e");
        assert_eq!(max.value(), 7);
        max.add(3);
        max.remove(7);
        assert_eq!(read_element::<Upgraded<MaxOfRows<i64>>>(&encoded(&max)).value(), 3);
        assert!(read_element::<Upgraded<MinOfRows<i64>>>(b"\x00").is_empty());
    }

    #[test]
    fn a_distinct_count_of_format_1_keeps_its_values() {
        let mut released = CountDistinct::default();
        (0..1000).for_each(|value| released.add(value));
        let mut distinct: Upgraded<DistinctRows> = read_element(&encoded(&released));
        distinct.add_nullable(Nullable::Required(7));
        distinct.remove_nullable(Nullable::Required(8));
        assert_eq!(distinct.value::<i64>(), 999);
        assert!(CountDistinct::decode(&mut Cursor::new(&encoded(&distinct))).is_err());
    }
}
