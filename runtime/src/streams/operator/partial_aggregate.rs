//! Partial aggregation: combines the records of one key before they are repartitioned.
//!
//! An aggregation needs only what its functions take from a record. So the task that writes the repartition topic evaluates
//! them, and one record there represents all records of a key and window in one batch. `engine::output::combiner` holds
//! them until then. The topic also has plain records: those of earlier releases, and those that cannot be combined.
//!
//! After the mark, a partial aggregate has its version:
//!
//! * Version 1, which the generated code of earlier releases writes: a fingerprint, and the stored accumulator.
//! * Version 2: the ids of the stage and of each function, the number of records, and an accumulator for each function.
//!   Earlier releases cannot decode it, and stop.
//! * Version 3, for a session: the same, with the event time of the earliest record after the number of records.

use std::panic::{AssertUnwindSafe, catch_unwind};

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::local_time::LocalTime;
use super::window::{TimeWindows, WindowGrid};
use crate::engine::output::{Combinable, Group, Output};
use crate::record::error::HandlerError;
use crate::record::partial_aggregate::MARK;
use crate::schema::format::Format;
use crate::schema::topic::Topic;

/// A stored accumulator that arrives as a partial aggregate of version 1. Generated code implements it.
pub trait Total: Encode + Decode + Send + Sync + 'static {
    /// The fingerprint of its definition, which differs between incompatible encodings.
    const FORM: u32;

    /// Merges another accumulator into this one.
    fn merge(&mut self, other: Self);
}

/// The accumulators in a partial aggregate, one for each function. Generated code implements it.
pub trait PartialFunctions: Encode + Default + Send + Sync + 'static {
    /// The id of the stage and its windows.
    const STAGE: u32;
    /// For each function in the order of the encoding, its id followed by its ids under the earlier names of its field.
    const FUNCTIONS: &'static [&'static [u32]];

    /// Adds the accumulators of later records.
    fn merge(&mut self, later: Self);

    /// The sum of [`encoded_growth`](super::aggregate::encoded_growth) over the accumulators, if it is implemented.
    #[doc(hidden)]
    fn growth(&self, _scratch: &mut Vec<u8>) -> Option<usize> {
        None
    }

    /// Decodes the accumulator of the function at a position of [`FUNCTIONS`](Self::FUNCTIONS).
    fn decode_function(&mut self, position: usize, cursor: &mut Cursor<'_>) -> Result<(), DecodeError>;
}

/// A value in a repartition topic that may hold partial aggregates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subtotal<V, T> {
    /// A single record.
    One(V),
    /// The partial aggregate of several records.
    Of(T),
}

/// The partial aggregate of one or more records.
#[derive(Clone, Debug)]
pub struct Partial<P> {
    /// The number of records.
    pub records: i64,
    /// The earliest event time of the records, if they belong to a session. The latest is the timestamp.
    pub first: Option<i64>,
    /// The accumulators.
    pub functions: P,
}

/// Which records of a key are combined.
#[derive(Clone, Copy, Debug)]
pub enum Grouping {
    /// All of them.
    Key,
    /// Those of the same tumbling window.
    Tumbling {
        /// The size of the windows, in milliseconds.
        size: i64,
        /// The offset of their starts, in milliseconds.
        offset: i64,
    },
    /// Those of one session that are close enough for none to become late by waiting for the others.
    Session {
        /// The inactivity gap, in milliseconds.
        gap: i64,
        /// The grace period, in milliseconds.
        grace: i64,
    },
    /// None of them. Each record is still reduced to what the functions take from it.
    Record,
}

impl Grouping {
    /// The end of the group of a record with this event time, if it has a group.
    #[inline]
    fn end(self, time: i64) -> Option<i64> {
        match self {
            Self::Key => Some(i64::MAX),
            Self::Tumbling { size, offset } => {
                let windows = TimeWindows { size, every: size, grace: 0 };
                let grid = WindowGrid { windows, local: LocalTime { transitions: &[], shift: offset } };
                grid.containing(time).next().map(|window| window.end.0)
            }
            // Records within the gap are in one session. A group takes records only until the task's event time, which
            // bounds the downstream watermark, reaches its end. Within the grace period, no session near them closes.
            Self::Session { gap, grace } => {
                let size = gap.min(grace).saturating_add(1);
                Some((time - time.rem_euclid(size)).saturating_add(size))
            }
            Self::Record => None,
        }
    }
}

impl Output {
    /// Writes a record to a repartition topic as a partial aggregate. `add` adds the record, with its event time, to empty
    /// accumulators. `stage` is the number under which the aggregation [counts](Self::count) its records.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    #[inline]
    pub fn combine<K: Format, V: Format, P: PartialFunctions>(
        &mut self,
        topic: &Topic<K, V>,
        (key, value): (&K::Borrowed, &V::Borrowed),
        (stage, grouping): (usize, Grouping),
        add: impl FnOnce(&mut P, i64),
    ) -> Result<(), HandlerError> {
        let time = self.time();
        // Kafka replaces a timestamp of 0.
        if self.writes_plain_records() || time <= 0 {
            return self.send_whole(topic, key, value);
        }
        let first = matches!(grouping, Grouping::Session { .. }).then_some(time);
        let empty = || Partial { records: 1, first, functions: P::default() };
        // A record whose argument panics must fail in the aggregation, as a plain record does.
        let fill = |it: &mut Partial<P>| catch_unwind(AssertUnwindSafe(|| add(&mut it.functions, time))).is_ok();
        let has_earlier_windows = matches!(grouping, Grouping::Tumbling { .. }) && self.precedes_window_boundary(time);
        let window_end = grouping.end(time).filter(|_| !has_earlier_windows);
        let group = window_end.map(|window_end| Group { window_end, stage: Some(stage) });
        if self.stage_partial((topic, key), group, (empty, fill))? {
            Ok(())
        } else {
            self.send_whole(topic, key, value)
        }
    }

    /// Writes a record to a repartition topic whose reader needs only the last record of each key, by event time. `stage` is
    /// as in [`combine`](Self::combine).
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    #[inline]
    pub fn send_latest<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        (key, value): (&K::Borrowed, &V::Borrowed),
        stage: usize,
    ) -> Result<(), HandlerError> {
        self.send(topic, key, value)?;
        if self.time() > 0 {
            self.hold(Group { window_end: i64::MAX, stage: Some(stage) }, Latest);
        }
        Ok(())
    }

    /// Writes a partial aggregate of version 1. The partial aggregates of one key in a batch are combined into one record.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    pub fn subtotal<K: Format, V: Format, T: Total>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        total: T,
    ) -> Result<(), HandlerError> {
        let total = Subtotal::Of(total);
        self.stage(&topic.with_subtotals::<T>(), key, &total)?;
        if let Subtotal::Of(total) = total {
            self.hold(Group { window_end: i64::MAX, stage: None }, Version1(total));
        }
        Ok(())
    }
}

/// A plain record that replaces the earlier ones of its key.
struct Latest;

impl Combinable for Latest {
    const REPLACES: bool = true;

    fn merge(&mut self, _: Self) {}

    fn write(&self, _: &mut Vec<u8>) {}
}

struct Version1<T>(T);

impl<T: Total> Combinable for Version1<T> {
    fn merge(&mut self, later: Self) {
        self.0.merge(later.0);
    }

    fn write(&self, out: &mut Vec<u8>) {
        write_total(&self.0, out);
    }
}

pub(crate) fn write_total<T: Total>(total: &T, out: &mut Vec<u8>) {
    write_head(1, T::FORM, out);
    total.encode(out);
}

/// Whether a value starts like a partial aggregate of version 1, which identifies functions of one type only by their positions.
#[inline]
pub(crate) fn is_total(value: Option<&[u8]>) -> bool {
    value.and_then(|value| value.strip_prefix(&MARK)).is_some_and(|rest| rest.starts_with(&[1]))
}

/// Decodes a partial aggregate of version 1; `None` if the bytes are not one with the fingerprint of `T`.
pub(crate) fn read_total<T: Total>(bytes: &[u8]) -> Option<T> {
    let mut cursor = read_head(1, T::FORM, bytes)?;
    T::decode(&mut cursor).ok().filter(|_| cursor.finish().is_ok())
}

impl<P: PartialFunctions> Combinable for Partial<P> {
    const PREFIX_LENGTH: usize = MARK.len() + 1 + size_of::<u32>() * (1 + P::FUNCTIONS.len());
    // The longest encoding for its size in memory is that of a UUID, with 37 bytes for 16.
    const FIXED_SIZE: usize = Self::PREFIX_LENGTH + 3 * size_of::<Self>();

    #[inline]
    fn growth(&self, scratch: &mut Vec<u8>) -> Option<usize> {
        self.functions.growth(scratch)
    }

    #[inline]
    fn merge(&mut self, later: Self) {
        (self.records, self.first) = (self.records + later.records, self.first.min(later.first));
        self.functions.merge(later.functions);
    }

    #[inline]
    fn write(&self, out: &mut Vec<u8>) {
        write_head(if self.first.is_some() { 3 } else { 2 }, P::STAGE, out);
        i64::try_from(P::FUNCTIONS.len()).unwrap_or_default().encode(out);
        // Without a check of the capacity for each id, this compiles to the copy of a constant.
        let start = out.len();
        out.resize(start + size_of::<u32>() * P::FUNCTIONS.len(), 0);
        for (bytes, ids) in out[start..].as_chunks_mut().0.iter_mut().zip(P::FUNCTIONS) {
            *bytes = ids[0].to_be_bytes();
        }
        self.records.encode(out);
        self.first.iter().for_each(|first| first.encode(out));
        self.functions.encode(out);
    }
}

/// A partial aggregate of version 2 or 3, as far as it can be decoded without the types of its functions.
pub(crate) struct Envelope<'b> {
    pub(crate) stage: u32,
    ids: &'b [[u8; 4]],
    records: i64,
    first: Option<i64>,
    /// The encoded accumulators.
    pub(crate) functions: &'b [u8],
}

impl<'b> Envelope<'b> {
    #[inline]
    pub(crate) fn read(bytes: &'b [u8]) -> Option<Self> {
        let (&[version @ (2 | 3), stage @ ..], rest) = bytes.strip_prefix(&MARK)?.split_first_chunk::<5>()? else {
            return None;
        };
        let mut cursor = Cursor::new(rest);
        let count = usize::try_from(cursor.long().ok()?).ok()?;
        let (ids, body) = cursor.rest().split_at_checked(count.checked_mul(size_of::<u32>())?)?;
        let mut cursor = Cursor::new(body);
        let (records, first) = (cursor.long().ok()?, (version == 3).then(|| cursor.long()).transpose().ok()?);
        Some(Self {
            stage: u32::from_be_bytes(stage),
            ids: ids.as_chunks().0,
            records,
            first,
            functions: cursor.rest(),
        })
    }

    /// The id of each function, in the order of the accumulators.
    #[inline]
    pub(crate) fn ids(&self) -> impl Iterator<Item = u32> {
        self.ids.iter().copied().map(u32::from_be_bytes)
    }

    /// The same records without any accumulator.
    #[inline]
    pub(crate) fn empty<P: PartialFunctions>(&self) -> Partial<P> {
        Partial { records: self.records, first: self.first, functions: P::default() }
    }
}

/// Decodes a partial aggregate of version 2 or 3; `None` unless the bytes are one with the functions of `P`, in any order.
pub(crate) fn read<P: PartialFunctions>(bytes: &[u8]) -> Option<Partial<P>> {
    let envelope = Envelope::read(bytes).filter(|it| it.stage == P::STAGE && it.ids.len() == P::FUNCTIONS.len())?;
    let is_in_order = envelope.ids().eq(P::FUNCTIONS.iter().map(|own| own[0]));
    let positions = if is_in_order { Vec::new() } else { positions(envelope.ids(), P::FUNCTIONS)? };
    let mut cursor = Cursor::new(envelope.functions);
    let mut partial = envelope.empty::<P>();
    for index in 0..P::FUNCTIONS.len() {
        partial.functions.decode_function(positions.get(index).copied().unwrap_or(index), &mut cursor).ok()?;
    }
    cursor.finish().is_ok().then_some(partial)
}

/// The position of each id among `functions`, if each has one of its own. A field's name takes precedence over an alias.
pub(crate) fn positions(ids: impl Iterator<Item = u32>, functions: &[&[u32]]) -> Option<Vec<usize>> {
    let mut positions = Vec::new();
    for id in ids {
        let named = functions.iter().position(|own| own[0] == id);
        let position = named.or_else(|| functions.iter().position(|own| own.contains(&id)));
        positions.push(position.filter(|position| !positions.contains(position))?);
    }
    Some(positions)
}

#[inline]
fn write_head(version: u8, id: u32, out: &mut Vec<u8>) {
    out.extend_from_slice(&MARK);
    out.push(version);
    out.extend_from_slice(&id.to_be_bytes());
}

#[inline]
fn read_head(version: u8, id: u32, bytes: &[u8]) -> Option<Cursor<'_>> {
    Some(Cursor::new(bytes.strip_prefix(&MARK)?.strip_prefix(&[version])?.strip_prefix(&id.to_be_bytes())?))
}

/// The failure of a partial aggregate that no stage can merge. It stops the service, whatever its `on_error`.
pub(crate) fn unmergeable() -> HandlerError {
    HandlerError::fatal(crate::record::partial_aggregate::Unmergeable)
}

#[cfg(test)]
mod tests;
