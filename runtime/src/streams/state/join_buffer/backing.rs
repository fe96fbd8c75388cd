//! The pages of a join buffer on disk.
//!
//! The key of a record is the length and the local name of the record key, followed by the page's bound. Its value is the
//! position of the key's earliest row, the start of the page and the page's rows. A key with rows always has a last page, so
//! a key without rows costs one filter check.

use super::page::{LAST, Page, Position};
use crate::streams::state::disk::time_index::TimeIndex;
use crate::streams::state::disk::{self, Disk, ENTRIES};

/// Both sides of a join share the cache budget of their store.
const SIDES: usize = 2;
const POSITION_SIZE: usize = 12;

pub(super) struct Backing {
    pages: Disk,
    /// The time of the earliest row of each key.
    pub(super) index: TimeIndex,
    /// The estimated size of the cache.
    pub(super) cached_bytes: usize,
}

impl Backing {
    pub(super) fn new(disk: &Disk) -> Self {
        Self { pages: disk.section(&[ENTRIES]), index: TimeIndex::on(disk), cached_bytes: 0 }
    }

    pub(super) fn is_cache_full(&self) -> bool {
        self.cached_bytes > self.pages.cache_limit() / SIDES
    }

    pub(super) fn count_cached(&mut self, bytes: usize) {
        self.cached_bytes += disk::cached_size::<Page>(0) + bytes;
    }

    /// The position of the earliest row of a key, and its last page.
    pub(super) fn last_page(&self, key: &[u8]) -> Option<(Position, Page)> {
        let record = self.pages.get(&self.page_key(key, LAST))?;
        self.pages.check(decode(&record, LAST))
    }

    /// The first page of a key whose bound is in `from..before`.
    pub(super) fn page(&self, key: &[u8], from: Position, before: Position) -> Option<Page> {
        let (full_key, record) = self.pages.range(&self.page_key(key, from), &self.page_key(key, before)).next()?;
        let found = full_key.last_chunk().and_then(|to| decode(&record, read_position(*to)));
        self.pages.check(found).map(|(_, page)| page).filter(|page| page.to < before)
    }

    pub(super) fn write(&self, key: &[u8], first: Position, page: &mut Page) {
        let record = [&write_position(first)[..], &write_position(page.from), &page.bytes].concat();
        self.pages.put(&self.page_key(key, page.to), &record);
        page.is_stored = true;
    }

    pub(super) fn remove(&self, key: &[u8], page: &Page) {
        if page.is_stored {
            self.pages.remove(&self.page_key(key, page.to));
        }
    }

    pub(super) fn report_missing(&self) {
        self.pages.check::<()>(None);
    }

    fn page_key(&self, key: &[u8], to: Position) -> Vec<u8> {
        let name = self.pages.name(key);
        let length = u16::try_from(name.len()).expect("local names are short");
        [&length.to_be_bytes()[..], &name, &write_position(to)].concat()
    }
}

fn decode(record: &[u8], to: Position) -> Option<(Position, Page)> {
    let (first, rest) = record.split_first_chunk()?;
    let (from, bytes) = rest.split_first_chunk()?;
    let page = Page { from: read_position(*from), to, is_changed: false, is_stored: true, bytes: bytes.to_vec() };
    Some((read_position(*first), page))
}

/// Encodes a position so that the bytes sort as the positions do.
fn write_position((time, number): Position) -> [u8; POSITION_SIZE] {
    let mut bytes = [0; POSITION_SIZE];
    let (start, end) = bytes.split_at_mut(size_of::<i64>());
    start.copy_from_slice(&disk::sortable(time));
    end.copy_from_slice(&number.to_be_bytes());
    bytes
}

fn read_position([time @ .., n0, n1, n2, n3]: [u8; POSITION_SIZE]) -> Position {
    (disk::from_sortable(time), u32::from_be_bytes([n0, n1, n2, n3]))
}
