//! One side of a stream-stream join: encodes the rows for its buffer, and decodes those that match.

use std::hash::BuildHasher as _;
use std::ops::RangeInclusive;
use std::sync::Arc;

use hashbrown::DefaultHashBuilder;
use topology_codec::{Cursor, Decode, Encode};

use super::Partner;
use crate::streams::state::join_buffer::JoinBuffer;

/// How many decoded rows are cached, and the maximum encoded size of each.
const CACHED_ROWS: usize = if cfg!(test) { 2 } else { 128 };
const MAX_CACHED_SIZE: usize = 1024;

pub(super) struct Side<T> {
    pub(super) buffer: JoinBuffer,
    /// Whether the join emits the unmatched rows of this side.
    pub(super) emits_unmatched: bool,
    /// How long after its event time a row expires, in milliseconds.
    retention: i64,
    /// Recently matched rows, each with its encoding. A row is used only if the encoding is equal, so none is ever stale.
    decoded: Vec<Option<(Vec<u8>, Arc<T>)>>,
    hasher: DefaultHashBuilder,
    /// A reusable buffer for an encoded row.
    value: Vec<u8>,
}

/// The partners of a record. One partner needs no allocation.
pub(super) struct Partners<T> {
    first: Option<Partner<T>>,
    others: Vec<Partner<T>>,
}

impl<T> Partners<T> {
    pub(super) fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    #[inline]
    pub(super) fn push(&mut self, partner: Partner<T>) {
        if self.is_empty() { self.first = Some(partner) } else { self.others.push(partner) }
    }

    #[inline]
    pub(super) fn in_order(self) -> impl Iterator<Item = Partner<T>> {
        self.first.into_iter().chain(self.others)
    }
}

impl<T: Encode + Decode> Side<T> {
    pub(super) fn new(first_number: u32, retention: i64, emits_unmatched: bool) -> Self {
        let (buffer, hasher) = (JoinBuffer::new(first_number), DefaultHashBuilder::default());
        Self { buffer, emits_unmatched, retention, decoded: Vec::new(), hasher, value: Vec::new() }
    }

    /// The partners of a record at `time`: the rows of its key in a range of times. Marks them as matched.
    pub(super) fn partners(&mut self, key: &[u8], time: i64, times: RangeInclusive<i64>) -> Partners<T> {
        let mut partners = Partners { first: None, others: Vec::new() };
        self.buffer.match_all(key, times, &mut |position, value| {
            if self.decoded.is_empty() {
                self.decoded.resize_with(CACHED_ROWS, || None);
            }
            let slot = usize::try_from(self.hasher.hash_one((key, position)) % CACHED_ROWS as u64).unwrap_or_default();
            let row = match &mut self.decoded[slot] {
                Some((encoded, row)) if encoded[..] == *value => Arc::clone(row),
                _ if value.len() > MAX_CACHED_SIZE => Arc::new(decode(value)),
                other => Arc::clone(&other.insert((value.to_vec(), Arc::new(decode(value)))).1),
            };
            partners.push(Partner { row: Some(row), time: time.max(position.0) });
        });
        partners
    }

    /// Buffers a row. If it will never be emitted alone, it counts as matched at once, so that no match has to change it.
    pub(super) fn push(&mut self, key: &[u8], time: i64, row: &T, is_matched: bool) {
        self.value.clear();
        row.encode(&mut self.value);
        if self.retention <= 0 && !self.emits_unmatched {
            self.buffer.push_short_lived(key, time, &mut self.value);
        } else {
            self.buffer.push(key, time, is_matched || !self.emits_unmatched, &self.value);
        }
    }

    /// Removes the rows before `horizon`, and visits the unmatched ones, if the join emits them.
    pub(super) fn each_unmatched(&mut self, horizon: i64, mut visit: impl FnMut(&[u8], T, i64)) {
        while self.emits_unmatched
            && let Some((key, time, row)) = self.buffer.next_due(horizon)
        {
            if !row.is_matched {
                visit(key, decode(row.value), time);
            }
        }
    }

    /// Commits the record in flight. Removes the rows before `horizon`, unless they have to be emitted.
    #[inline]
    pub(super) fn commit(&mut self, horizon: i64) {
        if !self.emits_unmatched {
            self.buffer.expire(horizon);
        }
        self.buffer.commit();
    }
}

fn decode<T: Decode>(value: &[u8]) -> T {
    T::decode(&mut Cursor::new(value))
        .unwrap_or_else(|error| panic!("cannot decode a row that a join has buffered: {error}"))
}
