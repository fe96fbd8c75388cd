//! A stage whose accumulator spills: two distinct counts that share a log, and a maximum that retracts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::stream::aggregate::{Accumulator, Collection, CountDistinct, MaxOfRows};
use crate::streams::tests::simulation::event::mixed;

#[derive(Clone, Debug, Default)]
pub(super) struct Collections {
    distinct: CountDistinct,
    max: MaxOfRows<i64>,
    filtered: CountDistinct,
}

/// The values that a record adds. A few records are enough to spill.
fn added(value: i64) -> Range<i64> {
    let first = value.rem_euclid(41) * 20;
    first..first + 50
}

/// The values that a record retracts first, if present.
fn retracted(value: i64) -> Range<i64> {
    added(value.rem_euclid(41) * 7)
}

impl Collections {
    pub(super) fn apply(&mut self, value: i64) {
        retracted(value).for_each(|value| self.max.remove(value));
        added(value).filter(|_| value % 2 == 0).for_each(|value| self.filtered.add(value));
        for value in added(value) {
            self.distinct.add(value);
            self.max.add(value);
        }
    }

    pub(super) fn result(&self) -> i64 {
        mixed(mixed(self.distinct.value(), self.filtered.value()), self.max.value())
    }
}

/// The expected result after records with these values.
pub(super) fn reference(values: impl Iterator<Item = i64>) -> i64 {
    let (mut distinct, mut counts) = (BTreeSet::new(), BTreeMap::<i64, u32>::new());
    let mut filtered = BTreeSet::new();
    for value in values {
        filtered.extend(added(value).filter(|_| value % 2 == 0));
        for value in retracted(value) {
            counts.entry(value).and_modify(|count| *count = count.saturating_sub(1));
        }
        distinct.extend(added(value));
        added(value).for_each(|value| *counts.entry(value).or_default() += 1);
    }
    let max = counts.into_iter().rfind(|(_, count)| *count > 0).map_or(-1, |(value, _)| value);
    let [distinct, filtered] = [distinct, filtered].map(|set| set.len().try_into().unwrap_or_default());
    mixed(mixed(distinct, filtered), max)
}

impl Accumulator for Collections {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        visit(&mut self.distinct);
        visit(&mut self.max);
        visit(&mut self.filtered);
    }
}

impl Encode for Collections {
    fn encode(&self, out: &mut Vec<u8>) {
        self.distinct.encode(out);
        self.max.encode(out);
        self.filtered.encode(out);
    }
}

impl Decode for Collections {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Decode::decode(cursor).map(|((distinct, max), filtered)| Self { distinct, max, filtered })
    }
}
