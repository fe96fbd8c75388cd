//! A page: consecutive rows of one key, encoded in one allocation.
//!
//! The pages of a key divide its positions among themselves. Each has those up to its own bound, and the last has the rest.

use std::iter::from_fn;
use std::ops::RangeInclusive;

/// The size above which a page is split. A change of one row reads and writes a whole page.
const MAX_SIZE: usize = if cfg!(test) { 48 } else { 1024 };
/// The bytes before the value of a row: its position, its length and its flags.
const HEADER_SIZE: usize = 17;

/// The time of a row, and its sequence number among the rows with that key and time.
pub(crate) type Position = (i64, u32);

pub(super) const FIRST: Position = (i64::MIN, 0);
pub(super) const LAST: Position = (i64::MAX, u32::MAX);
pub(super) const EVERYWHERE: RangeInclusive<Position> = FIRST..=LAST;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Row<V> {
    pub(crate) is_matched: bool,
    pub(super) status: Status,
    pub(crate) value: V,
}

/// What the changelog has of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Logged,
    /// An earlier version.
    Changed,
    /// Nothing.
    New,
}

#[derive(Clone)]
pub(super) struct Page {
    /// The page has all rows in `from..=to`. It may also have earlier positions, if the page before it was removed.
    pub(super) from: Position,
    pub(super) to: Position,
    /// Whether it has changed since it was last written back.
    pub(super) is_changed: bool,
    /// Whether the disk has a version of it.
    pub(super) is_stored: bool,
    pub(super) bytes: Vec<u8>,
}

impl Page {
    /// The only page of a key without rows.
    pub(super) const EMPTY: Self =
        Self { from: FIRST, to: LAST, is_changed: false, is_stored: false, bytes: Vec::new() };

    pub(super) fn rows(&self) -> impl Iterator<Item = (Position, Row<&[u8]>)> {
        self.rows_with_offsets().map(|(_, position, row)| (position, row))
    }

    fn rows_with_offsets(&self) -> impl Iterator<Item = (usize, Position, Row<&[u8]>)> {
        let mut next = 0;
        from_fn(move || {
            let (offset, (position, row)) = (next, read(&self.bytes[next..])?);
            next += row.size();
            Some((offset, position, row))
        })
    }

    /// Sets or removes a row. Returns the status of the row that it replaces.
    pub(super) fn set(&mut self, position: Position, row: Option<Row<&[u8]>>) -> Option<Status> {
        let next = self.rows_with_offsets().find(|(_, other, _)| *other >= position);
        let start = next.map_or(self.bytes.len(), |(offset, ..)| offset);
        let old = next.filter(|(_, other, _)| *other == position).map(|(.., old)| (old.size(), old.status));
        self.bytes.drain(start..start + old.map_or(0, |(size, _)| size));
        if let Some(row) = row {
            let length = u32::try_from(row.value.len()).expect("a row is smaller than 4 GiB");
            self.bytes.reserve(row.size());
            self.bytes.extend_from_slice(&position.0.to_le_bytes());
            self.bytes.extend_from_slice(&position.1.to_le_bytes());
            self.bytes.extend_from_slice(&length.to_le_bytes());
            self.bytes.push(row.flags());
            self.bytes.extend_from_slice(row.value);
            self.bytes[start..].rotate_right(row.size());
        }
        old.map(|(_, status)| status)
    }

    /// Removes at most `limit` rows before `horizon`, and visits them. Returns their number.
    pub(super) fn expire(&mut self, horizon: i64, limit: usize, mut visit: impl FnMut(Position, Status)) -> usize {
        let (mut count, mut end) = (0, 0);
        for (position, row) in self.rows().take(limit).take_while(|((time, _), _)| *time < horizon) {
            visit(position, row.status);
            (count, end) = (count + 1, end + row.size());
        }
        self.bytes.drain(..end);
        count
    }

    /// Moves the first rows of a page that is too large to a new page. Rows mostly arrive in order, so the new page is
    /// filled if the row at `added` is the last.
    pub(super) fn split(&mut self, added: Position) -> Option<Self> {
        if self.bytes.len() <= MAX_SIZE {
            return None;
        }
        let wanted = if self.rows().last()?.0 == added { MAX_SIZE } else { self.bytes.len() / 2 };
        let ends = self.rows_with_offsets().map(|(offset, position, row)| (offset, offset + row.size(), position));
        let (_, end, to) =
            ends.take_while(|(offset, end, _)| *end < self.bytes.len() && (*offset == 0 || *end <= wanted)).last()?;
        let bytes = self.bytes.drain(..end).as_slice().to_vec();
        Some(Self { from: std::mem::replace(&mut self.from, after(to)), to, bytes, ..Self::EMPTY })
    }

    /// Visits the rows that the changelog lacks, and marks them as logged.
    pub(super) fn log(&mut self, mut visit: impl FnMut(Position, Row<&[u8]>)) {
        let mut offset = 0;
        while let Some((position, row)) = read(&self.bytes[offset..]) {
            if row.status != Status::Logged {
                visit(position, row);
            }
            let (flags, size) = (Row { status: Status::Logged, ..row }.flags(), row.size());
            self.bytes[offset + HEADER_SIZE - 1] = flags;
            offset += size;
        }
    }
}

impl Row<&[u8]> {
    pub(super) fn to_owned(self) -> Row<Box<[u8]>> {
        Row { is_matched: self.is_matched, status: self.status, value: self.value.into() }
    }

    pub(super) fn size(self) -> usize {
        HEADER_SIZE + self.value.len()
    }

    fn flags(self) -> u8 {
        (self.status as u8) << 1 | u8::from(self.is_matched)
    }
}

impl Row<Box<[u8]>> {
    pub(super) fn borrowed(&self) -> Row<&[u8]> {
        Row { is_matched: self.is_matched, status: self.status, value: &self.value }
    }
}

/// The position that follows the bound of a page other than the last.
pub(super) fn after((time, number): Position) -> Position {
    number.checked_add(1).map_or((time.saturating_add(1), 0), |number| (time, number))
}

#[inline]
fn read(bytes: &[u8]) -> Option<(Position, Row<&[u8]>)> {
    let (header, rest) = bytes.split_first_chunk::<HEADER_SIZE>()?;
    let [time @ .., n0, n1, n2, n3, l0, l1, l2, l3, flags] = *header;
    let status = match flags >> 1 {
        0 => Status::Logged,
        1 => Status::Changed,
        _ => Status::New,
    };
    let value = rest.get(..u32::from_le_bytes([l0, l1, l2, l3]) as usize)?;
    let position = (i64::from_le_bytes(time), u32::from_le_bytes([n0, n1, n2, n3]));
    Some((position, Row { is_matched: flags & 1 == 1, status, value }))
}
