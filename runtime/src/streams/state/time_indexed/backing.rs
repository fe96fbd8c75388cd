//! The entries of a time-indexed store on disk.
//!
//! Each key has a header, followed by its entries in sort key order. A range scan cannot use Bloom filters, so if a key
//! has few entries, its header lists their sort keys for point lookups. A new key costs one filter check.

use std::ops::RangeInclusive;

use hashbrown::HashMap;
use topology_codec::{Cursor, Decode, Encode};

use super::SortKey;
use crate::streams::state::disk::time_index::{Item, TimeIndex};
use crate::streams::state::disk::{self, Disk, ENTRIES, Slice};

/// The maximum number of sort keys that a header lists. Beyond that, the header only counts them.
const MAX_LISTED: usize = if cfg!(test) { 3 } else { 16 };
/// The byte after a key's local name, which distinguishes its header from its entries.
const HEADER: u8 = 0;
const ENTRY: u8 = 1;

pub(super) struct Backing<P> {
    /// The disk section of the whole store, and the subsection that holds its entries.
    pub(super) store: Disk,
    entries: Disk,
    /// The time index. Each of its keys is a record key followed by a sort key.
    pub(super) index: TimeIndex,
    /// The cursor of `next_between` in `index`.
    pub(super) position: Option<Item>,
    headers: HashMap<Box<[u8]>, Header<P>>,
    /// The estimated size of the cache.
    pub(super) cached_bytes: usize,
}

/// The sort keys that a key has on disk, or only their number.
#[derive(Clone)]
enum Header<P> {
    Listed(Vec<P>),
    Counted(i64),
}

/// The sort keys in a range, each with its record if that has been read already.
pub(super) type Candidates<P> = Box<dyn DoubleEndedIterator<Item = (P, Option<Slice>)>>;

impl<P: SortKey> Backing<P> {
    pub(super) fn new(store: Disk) -> Self {
        let (entries, index) = (store.section(&[ENTRIES]), TimeIndex::on(&store));
        Self { store, entries, index, position: None, headers: HashMap::new(), cached_bytes: 0 }
    }

    pub(super) fn is_cache_full(&self) -> bool {
        self.cached_bytes > self.store.cache_limit()
    }

    pub(super) fn empty_cache(&mut self) {
        (self.headers, self.cached_bytes) = (HashMap::new(), 0);
    }

    pub(super) fn get(&self, key: &[u8], sort_key: P) -> Option<Slice> {
        self.entries.get(&self.entry_key(key, sort_key))
    }

    /// Adds an entry to the time index.
    pub(super) fn schedule(&mut self, due: i64, key: &[u8], sort_key: P) {
        self.index.insert(due, &with_sort_key(key.to_vec(), sort_key));
    }

    pub(super) fn unschedule(&mut self, due: i64, key: &[u8], sort_key: P) {
        self.index.remove(due, &with_sort_key(key.to_vec(), sort_key));
    }

    /// The entries of a key in a range.
    pub(super) fn candidates(&mut self, key: &[u8], sort_keys: RangeInclusive<P>) -> Candidates<P> {
        let listed: Vec<P> = match self.header(key) {
            Header::Listed(all) => all.iter().copied().filter(|sort_key| sort_keys.contains(sort_key)).collect(),
            Header::Counted(_) if sort_keys.is_empty() => Vec::new(),
            Header::Counted(_) if sort_keys.start() == sort_keys.end() => {
                let record = self.get(key, *sort_keys.start());
                return Box::new(record.map(|record| (*sort_keys.start(), Some(record))).into_iter());
            }
            Header::Counted(_) => {
                return Box::new(self.range(key, sort_keys).map(|(sort_key, record)| (sort_key, Some(record))));
            }
        };
        Box::new(listed.into_iter().map(|sort_key| (sort_key, None)))
    }

    /// Scans the entries of a key. `sort_keys` must not be empty.
    pub(super) fn range(
        &self,
        key: &[u8],
        sort_keys: RangeInclusive<P>,
    ) -> impl DoubleEndedIterator<Item = (P, Slice)> + use<P> {
        let [first, last] = [sort_keys.start(), sort_keys.end()].map(|sort_key| self.entry_key(key, *sort_key));
        self.entries.range(&first, &last).filter_map(|(full_key, record)| Some((split::<P>(&full_key)?.1, record)))
    }

    /// Scans all entries, each with its key.
    pub(super) fn all(&self) -> impl Iterator<Item = (Vec<u8>, P, Slice)> {
        self.entries.scan(&[]).filter_map(|(full_key, record)| {
            let (length, rest) = full_key.split_first_chunk()?;
            let (name, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
            let (_, sort_key) = split(rest.strip_prefix(&[ENTRY])?)?;
            Some((self.entries.key_of(name).into_owned(), sort_key, record))
        })
    }

    /// Writes or removes an entry. `existed` is whether the entry was already on disk.
    pub(super) fn write(&mut self, (key, sort_key): (&[u8], P), record: Option<&[u8]>, existed: bool) {
        let entry = self.entry_key(key, sort_key);
        match record {
            Some(record) => self.entries.put(&entry, record),
            None if existed => self.entries.remove(&entry),
            None => {}
        }
        if record.is_some() == existed {
            return;
        }
        let header = self.header(key);
        if existed {
            header.remove(sort_key)
        } else {
            header.insert(sort_key)
        }
        match (header.to_bytes(), self.prefix(key, HEADER)) {
            (Some(bytes), header) => self.entries.put(&header, &bytes),
            (None, header) => self.entries.remove(&header),
        }
    }

    fn header(&mut self, key: &[u8]) -> &mut Header<P> {
        if !self.headers.contains_key(key) {
            let bytes = self.entries.get(&self.prefix(key, HEADER));
            let header = bytes.and_then(|bytes| self.entries.check(Header::read(&bytes)));
            self.headers.insert(key.into(), header.unwrap_or(Header::Listed(Vec::new())));
            self.cached_bytes += disk::cached_size::<Header<P>>(key.len());
        }
        self.headers.get_mut(key).expect("the header was just loaded")
    }

    fn prefix(&self, key: &[u8], kind: u8) -> Vec<u8> {
        let name = self.entries.name(key);
        let length = u16::try_from(name.len()).expect("local names are short");
        let mut prefix = Vec::with_capacity(name.len() + 16);
        prefix.extend_from_slice(&length.to_be_bytes());
        prefix.extend_from_slice(&name);
        prefix.push(kind);
        prefix
    }

    fn entry_key(&self, key: &[u8], sort_key: P) -> Vec<u8> {
        with_sort_key(self.prefix(key, ENTRY), sort_key)
    }
}

impl<P: SortKey> Header<P> {
    fn insert(&mut self, sort_key: P) {
        match self {
            Self::Listed(all) if all.len() < MAX_LISTED => {
                all.insert(all.partition_point(|other| *other < sort_key), sort_key)
            }
            Self::Listed(all) => *self = Self::Counted(i64::try_from(all.len() + 1).unwrap_or(i64::MAX)),
            Self::Counted(count) => *count += 1,
        }
    }

    fn remove(&mut self, sort_key: P) {
        match self {
            Self::Listed(all) => all.retain(|other| *other != sort_key),
            Self::Counted(..=1) => *self = Self::Listed(Vec::new()),
            Self::Counted(count) => *count -= 1,
        }
    }

    /// Encodes the header: the number of listed sort keys followed by the sort keys, or else the negated count. Returns
    /// `None` for a key without entries.
    fn to_bytes(&self) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        match self {
            Self::Listed(all) => {
                i64::try_from(all.len()).ok().filter(|count| *count > 0)?.encode(&mut out);
                all.iter().rev().for_each(|sort_key| sort_key.write(&mut out));
            }
            Self::Counted(count) => (-count).encode(&mut out),
        }
        Some(out)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes);
        let (count, mut rest) = (i64::decode(&mut cursor).ok()?, cursor.rest());
        let next = |_| {
            let sort_key;
            (rest, sort_key) = P::split(rest)?;
            Some(sort_key)
        };
        if count < 0 {
            Some(Self::Counted(-count))
        } else {
            (0..count).map(next).collect::<Option<_>>().map(Self::Listed)
        }
    }
}

/// Appends a sort key in an encoding that preserves its order: the sign bit of its leading time is inverted.
fn with_sort_key<P: SortKey>(mut key: Vec<u8>, sort_key: P) -> Vec<u8> {
    let start = key.len();
    sort_key.write(&mut key);
    key.get_mut(start).into_iter().for_each(|sign| *sign ^= 0x80);
    key
}

/// The inverse of [`with_sort_key`].
pub(super) fn split<P: SortKey>(full_key: &[u8]) -> Option<(&[u8], P)> {
    let (key, _) = P::split(full_key)?;
    let mut sort_key = full_key[key.len()..].to_vec();
    sort_key.first_mut().into_iter().for_each(|sign| *sign ^= 0x80);
    Some((key, P::split(&sort_key)?.1))
}
