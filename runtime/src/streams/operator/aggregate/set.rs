//! The accumulator of `collect_set`. It never spills, because it is about as large as its result.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

/// `collect_set(...)`: the distinct values, sorted.
///
/// All calls must pass the same `order`, which appends bytes that identify a value and sort as it does.
#[derive(Clone, Debug, PartialEq)]
pub struct CollectSet<T> {
    /// Each value after its number of occurrences, so that it stays until the last of them is retracted.
    entries: Vec<(i64, T)>,
}

impl<T> Default for CollectSet<T> {
    fn default() -> Self {
        Self { entries: Vec::new() }
    }
}

impl<T: Clone> CollectSet<T> {
    /// Adds an occurrence of a value.
    pub fn add(&mut self, value: impl Into<T>, order: fn(&T, &mut Vec<u8>)) {
        self.change((1, value.into()), order);
    }

    /// Retracts an occurrence of a value, if there is one.
    pub fn remove(&mut self, value: impl Into<T>, order: fn(&T, &mut Vec<u8>)) {
        self.change((-1, value.into()), order);
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self, order: fn(&T, &mut Vec<u8>)) {
        other.entries.into_iter().for_each(|entry| self.change(entry, order));
    }

    /// The distinct values, in ascending order.
    pub fn value(&self) -> Vec<T> {
        self.entries.iter().map(|(_, value)| value.clone()).collect()
    }

    fn change(&mut self, (change, value): (i64, T), order: fn(&T, &mut Vec<u8>)) {
        let (mut wanted, mut bytes) = (Vec::new(), Vec::new());
        order(&value, &mut wanted);
        let found = self.entries.binary_search_by(|(_, own)| {
            bytes.clear();
            order(own, &mut bytes);
            bytes.cmp(&wanted)
        });
        match found {
            Ok(position) if self.entries[position].0 + change > 0 => self.entries[position].0 += change,
            Ok(position) => drop(self.entries.remove(position)),
            Err(position) if change > 0 => self.entries.insert(position, (change, value)),
            Err(_) => {}
        }
    }
}

impl<T: Encode> Encode for CollectSet<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.entries.encode(out);
    }
}

impl<T: Decode> Decode for CollectSet<T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { entries: Decode::decode(cursor)? })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::Rank;
    use super::super::collection::{encoded, read_element};
    use super::*;
    use crate::streams::state::disk::tests::rng;

    #[test]
    fn the_set_equals_its_remaining_rows_after_retractions_merges_and_restores() {
        let (mut set, mut rows, mut rng) = (CollectSet::<String>::default(), Vec::<String>::new(), rng(1));
        for _ in 0..2000 {
            let value = rng(30).to_string();
            match rng(5) {
                0 => {
                    set.add(value.clone(), Rank::write_rank);
                    rows.push(value);
                }
                1 => {
                    let mut session = CollectSet::default();
                    (0..2).for_each(|_| session.add(value.clone(), Rank::write_rank));
                    set.merge(session, Rank::write_rank);
                    rows.extend([value.clone(), value]);
                }
                _ => {
                    rows.iter().position(|row| *row == value).map(|position| rows.remove(position));
                    set.remove(value, Rank::write_rank);
                }
            }
            set = read_element(&encoded(&set));
            assert!(set.value().iter().eq(rows.iter().collect::<BTreeSet<_>>()), "{set:?}");
        }
    }

    #[test]
    fn the_state_has_format_1() {
        let mut set = CollectSet::<String>::default();
        ["b", "a", "b"].into_iter().for_each(|value| set.add(value, Rank::write_rank));
        assert_eq!(encoded(&set), b"\x04\x02\x02a\x04\x02b\0");
    }
}
