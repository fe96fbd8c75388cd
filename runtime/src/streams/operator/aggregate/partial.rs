//! The accumulators of a partial aggregate for the functions whose stored accumulators cannot be used there.

use std::hash::Hash;

use hashbrown::HashTable;
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::{Number, hash};
use crate::record::nullable::Nullable;

/// The hashes of the values of a `count_distinct`. One value needs no allocation.
#[derive(Clone, Debug, Default)]
pub struct PartialDistinct {
    first: Option<u64>,
    others: HashTable<u64>,
    /// Whether the argument is an `Option`.
    is_nullable: bool,
}

impl PartialDistinct {
    /// Adds a value unless it is null.
    #[inline]
    pub fn add_nullable(&mut self, value: Nullable<impl Hash>) {
        match value {
            Nullable::Required(value) => self.insert(hash(value)),
            Nullable::Optional(value) => {
                self.is_nullable = true;
                if value.is_some() {
                    self.insert(hash(value));
                }
            }
        }
    }

    /// Adds the values of later records.
    #[inline]
    pub fn merge(&mut self, later: Self) {
        self.is_nullable |= later.is_nullable;
        let Some(first) = later.first else { return };
        self.insert(first);
        if !later.others.is_empty() {
            later.others.into_iter().for_each(|hash| self.insert(hash));
        }
    }

    #[inline]
    pub(super) fn hashes(&self) -> impl Iterator<Item = u64> {
        self.first.iter().chain(&self.others).copied()
    }

    pub(super) fn is_nullable(&self) -> bool {
        self.is_nullable
    }

    #[inline]
    fn insert(&mut self, hash: u64) {
        if *self.first.get_or_insert(hash) != hash {
            self.others.entry(hash, |other| *other == hash, |other| *other).or_insert(hash);
        }
    }
}

impl Encode for PartialDistinct {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        let count = self.others.len() + usize::from(self.first.is_some());
        (2 * i64::try_from(count).unwrap_or_default() + i64::from(self.is_nullable)).encode(out);
        let Some(first) = self.first else { return };
        first.encode(out);
        if !self.others.is_empty() {
            self.others.iter().for_each(|hash| hash.encode(out));
        }
    }
}

impl Decode for PartialDistinct {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let head = cursor.long()?;
        let count = usize::try_from(head / 2).unwrap_or(usize::MAX);
        let others = HashTable::with_capacity(count.min(cursor.rest().len() / size_of::<u64>()).saturating_sub(1));
        let mut distinct = Self { first: None, others, is_nullable: head % 2 == 1 };
        for _ in 0..count {
            distinct.insert(u64::decode(cursor)?);
        }
        Ok(distinct)
    }
}

/// The values of an `avg`, in order, because the rounding of their sum depends on it. One value needs no allocation.
#[derive(Clone, Debug, Default)]
pub struct PartialAverage {
    first: Option<f64>,
    others: Vec<f64>,
}

impl PartialAverage {
    /// Adds a value.
    #[inline]
    pub fn add(&mut self, value: impl Number) {
        match self.first {
            None => self.first = Some(value.as_f64()),
            Some(_) => self.others.push(value.as_f64()),
        }
    }

    /// Adds the values of later records.
    #[inline]
    pub fn merge(&mut self, later: Self) {
        later.first.into_iter().chain(later.others).for_each(|value| self.add(value));
    }

    /// The values.
    pub fn values(&self) -> impl Iterator<Item = f64> {
        self.first.iter().chain(&self.others).copied()
    }
}

impl Encode for PartialAverage {
    fn encode(&self, out: &mut Vec<u8>) {
        self.first.encode(out);
        self.others.encode(out);
    }
}

impl Decode for PartialAverage {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { first: Decode::decode(cursor)?, others: Decode::decode(cursor)? })
    }
}
