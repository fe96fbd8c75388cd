//! The accumulators of a partial aggregate for the functions whose stored accumulators cannot be used there.

use std::hash::Hash;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::{Number, hash};
use crate::record::nullable::Nullable;

/// The size of the smallest table of hashes, which is one line of the CPU cache.
const MIN_SLOTS: usize = 8;

/// How many bytes an accumulator can add to the encoding of another that it is merged into. One that owns no memory has a
/// bounded encoding, and counts as 0. It may use the spare capacity of `scratch`.
#[doc(hidden)]
#[inline]
pub fn encoded_growth<T: Encode>(accumulator: &T, scratch: &mut Vec<u8>) -> usize {
    if !std::mem::needs_drop::<T>() {
        return 0;
    }
    let start = scratch.len();
    accumulator.encode(scratch);
    scratch.drain(start..).len()
}

/// The hashes of the values of a `count_distinct`. One value needs no allocation.
#[derive(Clone, Debug, Default)]
pub struct PartialDistinct {
    /// The number of hashes.
    len: u32,
    first: u64,
    /// The other hashes, in a table with linear probing that is at most half full. A free slot holds `first`.
    others: Box<[u64]>,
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
        if later.len > 0 {
            self.insert(later.first);
        }
        if !later.others.is_empty() {
            self.insert_all(&later);
        }
    }

    #[inline(never)]
    fn insert_all(&mut self, later: &Self) {
        later.each(|hash| self.insert(hash));
    }

    /// Its [`encoded_growth`], without encoding it.
    #[doc(hidden)]
    #[inline]
    pub fn growth(&self) -> usize {
        self.len() * size_of::<u64>()
    }

    /// Visits the hashes, in no particular order.
    #[inline]
    pub(super) fn each(&self, mut visit: impl FnMut(u64)) {
        if self.len > 0 {
            visit(self.first);
        }
        for hash in &self.others {
            if *hash != self.first {
                visit(*hash);
            }
        }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len as usize
    }

    #[inline]
    pub(super) fn is_nullable(&self) -> bool {
        self.is_nullable
    }

    #[inline]
    fn insert(&mut self, hash: u64) {
        if self.len == 0 {
            (self.first, self.len) = (hash, 1);
        } else if hash != self.first {
            self.insert_other(hash);
        }
    }

    #[inline(never)]
    fn insert_other(&mut self, hash: u64) {
        self.reserve(self.len());
        self.len += u32::from(place(hash, &mut self.others, self.first));
    }

    /// Makes room for this many hashes besides the first, which must be set.
    #[inline]
    fn reserve(&mut self, others: usize) {
        if 2 * others > self.others.len() {
            self.grow((2 * others).next_power_of_two().max(MIN_SLOTS));
        }
    }

    #[cold]
    fn grow(&mut self, slots: usize) {
        let mut larger = vec![self.first; slots].into_boxed_slice();
        for hash in self.others.iter().filter(|hash| **hash != self.first) {
            place(*hash, &mut larger, self.first);
        }
        self.others = larger;
    }
}

/// Puts a hash into a table that has a free slot. Returns whether the hash is new.
#[inline]
fn place(hash: u64, slots: &mut [u64], free: u64) -> bool {
    let mask = slots.len() - 1;
    let mut slot = usize::try_from(hash & mask as u64).unwrap_or_default();
    while slots[slot] != free && slots[slot] != hash {
        slot = (slot + 1) & mask;
    }
    std::mem::replace(&mut slots[slot], hash) == free
}

impl Encode for PartialDistinct {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        (2 * i64::from(self.len) + i64::from(self.is_nullable)).encode(out);
        self.each(|hash| hash.encode(out));
    }
}

impl Decode for PartialDistinct {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let head = cursor.long()?;
        let count = usize::try_from(head / 2).unwrap_or(usize::MAX);
        let others = count.min(cursor.rest().len() / size_of::<u64>()).saturating_sub(1);
        let mut distinct = Self { is_nullable: head % 2 == 1, ..Self::default() };
        for _ in 0..count {
            distinct.insert(u64::decode(cursor)?);
            distinct.reserve(others);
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
