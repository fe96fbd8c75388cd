//! The accumulator of `count_distinct` over a stream.
//!
//! A large set is part of the [`log`] of its accumulator, or else a linear hash table whose buckets are elements. In a table, a value
//! costs one lookup and rewrites one bucket, and the number of buckets depends only on the number of values.

mod log;

use std::hash::Hash;
use std::mem::take;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use super::collection::{Collection, Owner, read_element, read_spilled, write_spilled};
use super::{Number, PartialDistinct, hash};
use crate::record::nullable::Nullable;
use crate::streams::state::elements::ElementStore;
use log::Member;
pub(crate) use log::{DistinctLogs, LogPolicy};

/// The largest set that stays in the accumulator.
const MAX_INLINE: usize = 128;
/// The average number of hashes in a bucket. It is part of the stored format.
const BUCKET_SIZE: u64 = 16;

/// `count_distinct(...)`: the number of distinct values. It stores an 8-byte hash of each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CountDistinct {
    /// The inline hashes, in ascending order.
    hashes: Vec<u64>,
    /// The table of spilled hashes, if there is one.
    table: Option<HashTable>,
    /// The tables of the sessions that the record in flight merges into this one.
    merged: Vec<HashTable>,
    /// Replaces `table` if the accumulator has a log.
    member: Option<Member>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct HashTable {
    origin: i64,
    len: u64,
}

impl CountDistinct {
    /// Adds a value.
    pub fn add(&mut self, value: impl Hash) {
        let hash = hash(value);
        if let Err(position) = self.hashes.binary_search(&hash) {
            self.hashes.insert(position, hash);
        }
    }

    /// Adds a value unless it is null.
    pub fn add_nullable(&mut self, value: Nullable<impl Hash>) {
        match value {
            Nullable::Required(value) => self.add(value),
            // Earlier releases hashed the whole `Option`. Hash values the same way, and remove the hash of null.
            Nullable::Optional(value) => {
                if let Ok(position) = self.hashes.binary_search(&null()) {
                    self.hashes.remove(position);
                }
                if value.is_some() {
                    self.add(value);
                }
            }
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        debug_assert!(other.member.is_none(), "sessions and partial aggregates have no log");
        self.merged.extend(other.table.into_iter().chain(other.merged));
        self.hashes.extend(other.hashes);
        self.hashes.sort_unstable();
        self.hashes.dedup();
    }

    /// Adds the values of a partial aggregate.
    pub fn add_partial(&mut self, partial: &PartialDistinct) {
        if partial.is_nullable() {
            self.add_nullable(Nullable::Optional(None::<()>));
        }
        if partial.len() > 0 {
            self.hashes.reserve(partial.len());
            partial.each(|hash| self.hashes.push(hash));
            self.hashes.sort_unstable();
            self.hashes.dedup();
        }
    }

    /// Returns the largest table after a merge, and moves the hashes of the other tables into `hashes`.
    fn largest_table(&mut self, owner: Owner<'_>, elements: &mut ElementStore) -> Option<HashTable> {
        if self.merged.is_empty() {
            return self.table;
        }
        let mut tables: Vec<HashTable> = self.table.into_iter().chain(take(&mut self.merged)).collect();
        tables.sort_by_key(|table| table.len);
        let largest = tables.pop();
        for smaller in tables {
            let buckets = elements.take(&owner.prefix(smaller.origin));
            self.hashes.extend(buckets.iter().flat_map(|(_, bucket)| read_element::<Vec<u64>>(bucket)));
        }
        largest
    }

    /// The inline hashes, without the hash of null; `None` if the set has spilled.
    pub(super) fn into_inline(mut self) -> Option<Vec<u64>> {
        self.hashes.retain(|hash| *hash != null());
        (self.table.is_none() && self.member.is_none()).then_some(self.hashes)
    }

    /// The number of distinct values.
    pub fn value<T: Number>(&self) -> T {
        let spilled = self.table.map(|table| table.len).or(self.member.as_ref().map(|member| member.len));
        let len = self.hashes.len() as u64 + spilled.unwrap_or_default();
        T::of_count(i64::try_from(len).unwrap_or(i64::MAX))
    }
}

/// The hash of null. It never spills, so that `add_nullable` can remove it.
#[inline]
fn null() -> u64 {
    hash(None::<()>)
}

impl Collection for CountDistinct {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        let inline = if self.table.is_some() { 0 } else { MAX_INLINE };
        if self.merged.is_empty() && self.hashes.len() <= inline {
            return;
        }
        let mut table = self.largest_table(owner, elements).unwrap_or(HashTable { origin, len: 0 });
        let (mut buckets, null) = (Buckets::new(owner.prefix(table.origin), elements), null());
        let has_null = self.hashes.extract_if(.., |hash| *hash == null).count() > 0;
        table.insert(&mut self.hashes, &mut buckets);
        self.hashes.clear();
        self.hashes.extend(has_null.then_some(null));
        // Room for one record's hash saves an allocation per record.
        self.hashes.shrink_to(4);
        self.table = Some(table);
    }

    fn origin(&self) -> Option<i64> {
        self.table.map(|table| table.origin).or_else(|| Some(self.member.as_ref()?.log.as_ref()?.origin))
    }

    fn set_origin(&mut self, origin: i64) {
        self.table.iter_mut().for_each(|table| table.origin = origin);
    }

    fn as_distinct(&mut self) -> Option<&mut CountDistinct> {
        Some(self)
    }
}

impl HashTable {
    /// Adds hashes, with one read and one write for all those of a bucket.
    fn insert(&mut self, hashes: &mut [u64], buckets: &mut Buckets<'_>) {
        let before = self.bucket_count();
        // In the order of their names, consecutive buckets are in the same block on disk.
        hashes.sort_by_cached_key(|hash| name_order(bucket_of(*hash, before)));
        for added in hashes.chunk_by(|one, other| bucket_of(*one, before) == bucket_of(*other, before)) {
            self.len += buckets.insert(bucket_of(added[0], before), added);
        }
        for count in before..self.bucket_count() {
            // Split a bucket: the new bucket, number `count`, takes over the hashes that now map to it.
            let mut moved = Vec::new();
            buckets.change(bucket_of(count, count), |hashes| {
                moved.extend(hashes.extract_if(.., |hash| bucket_of(*hash, count + 1) == count));
                !moved.is_empty()
            });
            buckets.change(count, |hashes| {
                *hashes = moved;
                !hashes.is_empty()
            });
        }
    }

    fn bucket_count(self) -> u64 {
        self.len / BUCKET_SIZE + 1
    }
}

/// The bucket of a hash: its lowest bits, or one bit fewer if those bits select a bucket that does not exist yet.
fn bucket_of(hash: u64, count: u64) -> u64 {
    let mask = (count + 1).next_power_of_two() - 1;
    if hash & mask < count { hash & mask } else { hash & (mask >> 1) }
}

/// Sorts bucket numbers like their names, which end with the number as an Avro `long`: seven bits at a time, lowest first.
fn name_order(number: u64) -> [u8; 10] {
    let mut rest = number << 1;
    std::array::from_fn(|_| {
        let [low, ..] = rest.to_le_bytes();
        rest >>= 7;
        if rest == 0 { low } else { low | 0x80 }
    })
}

struct Buckets<'e> {
    /// The element name of the last bucket that was used. Its first `prefix_length` bytes are the same for all buckets.
    name: Vec<u8>,
    prefix_length: usize,
    elements: &'e mut ElementStore,
}

impl<'e> Buckets<'e> {
    fn new(prefix: Vec<u8>, elements: &'e mut ElementStore) -> Self {
        Self { prefix_length: prefix.len(), name: prefix, elements }
    }

    /// Adds hashes to a bucket, and returns how many are new. Most hashes are known, so the search avoids decoding.
    fn insert(&mut self, number: u64, added: &[u64]) -> u64 {
        self.select(number);
        let stored = self.elements.get(&self.name);
        if stored.as_deref().is_some_and(|bucket| added.iter().all(|hash| contains(bucket, *hash))) {
            return 0;
        }
        let mut hashes: Vec<u64> = stored.as_deref().map(read_element).unwrap_or_default();
        let (existed, before) = (stored.is_some(), hashes.len());
        hashes.extend_from_slice(added);
        hashes.sort();
        hashes.dedup();
        self.elements.set(self.name.clone(), Some(bucket(&hashes)), existed);
        (hashes.len() - before) as u64
    }

    /// Applies `change` to a bucket, and stores the bucket if `change` returns true.
    fn change(&mut self, number: u64, change: impl FnOnce(&mut Vec<u64>) -> bool) {
        self.select(number);
        let stored = self.elements.get(&self.name);
        let (existed, mut hashes) = (stored.is_some(), stored.as_deref().map(read_element).unwrap_or_default());
        if change(&mut hashes) {
            self.elements.set(self.name.clone(), (!hashes.is_empty()).then(|| bucket(&hashes)), existed);
        }
    }

    fn select(&mut self, number: u64) {
        self.name.truncate(self.prefix_length);
        number.cast_signed().encode(&mut self.name);
    }
}

/// Encodes a bucket in one allocation.
fn bucket(hashes: &[u64]) -> Vec<u8> {
    let mut out = Vec::with_capacity(size_of_val(hashes) + 4);
    encode::array(hashes, &mut out, u64::encode);
    out
}

/// Whether an encoded bucket contains a hash. A bucket is one Avro array block: a count, the items, and a zero byte.
fn contains(bucket: &[u8], hash: u64) -> bool {
    let mut cursor = Cursor::new(bucket);
    cursor.long().is_ok() && cursor.rest().as_chunks().0.contains(&hash.to_le_bytes())
}

impl Encode for CountDistinct {
    fn encode(&self, out: &mut Vec<u8>) {
        if let Some(member) = &self.member {
            log::MARKER.encode(out);
            member.encode(out);
        }
        write_spilled(self.table.map(|table| (table.origin, table.len.cast_signed())).as_ref(), out);
        self.hashes.encode(out);
    }
}

impl Decode for CountDistinct {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let has_log = cursor.clone().long()? == log::MARKER;
        let member = if has_log { Some(<(i64, Member)>::decode(cursor)?.1) } else { None };
        let table = read_spilled::<(i64, i64)>(cursor)?;
        let table = table.map(|(origin, len)| HashTable { origin, len: len.cast_unsigned() });
        Ok(Self { table, member, merged: Vec::new(), hashes: Decode::decode(cursor)? })
    }
}
