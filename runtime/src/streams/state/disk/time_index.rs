//! An ordered set of due times, each with a key, in memory or on disk.
//!
//! An index on disk writes every change through, and caches its first items in memory. So the earliest time is known
//! without I/O, and scans never pass over the tombstones of items that were removed from the front.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::{Arc, Mutex, PoisonError};

use super::{Disk, TIME_INDEX, from_sortable, sortable};

/// How many items are read from the disk at once. A cached page can grow to twice this size.
const PAGE: usize = if cfg!(test) { 2 } else { 256 };

/// A due time and a key. On disk, the key is its local name.
pub(crate) type Item = (i64, Arc<[u8]>);

/// Keys in the order of their due times. A key can have several due times.
#[derive(Debug, Default)]
pub(crate) struct TimeIndex {
    disk: Option<Disk>,
    /// The first items. Empty only if the whole index is empty.
    front: Page,
    /// The position of the last [`seek`](Self::seek), and the page of items that follows it.
    sought: Mutex<Option<(Item, Page)>>,
}

/// A cached run of consecutive items.
#[derive(Debug, Default)]
struct Page {
    items: BTreeSet<Item>,
    /// The exclusive end of the cached range; `None` if no items follow on disk.
    end: Option<Item>,
}

impl TimeIndex {
    pub(crate) fn on(store: &Disk) -> Self {
        let disk = store.section(&[TIME_INDEX]);
        Self { front: Page::from(&disk, first_at(i64::MIN)), disk: Some(disk), sought: Mutex::default() }
    }

    pub(crate) fn insert(&mut self, time: i64, key: &[u8]) {
        let item = self.item(time, key);
        let Some(disk) = &self.disk else { return self.front.items.extend([item]) };
        disk.put(&encode(&item), &[]);
        if let Some((_, page)) = unlocked(&mut self.sought).as_mut().filter(|(start, _)| *start <= item) {
            page.insert(item.clone());
        }
        self.front.insert(item);
    }

    pub(crate) fn remove(&mut self, time: i64, key: &[u8]) {
        self.remove_item(&self.item(time, key));
    }

    pub(crate) fn contains(&self, time: i64, key: &[u8]) -> bool {
        let item = self.item(time, key);
        match &self.disk {
            Some(disk) if !self.front.covers(&item) => disk.get(&encode(&item)).is_some(),
            _ => self.front.items.contains(&item),
        }
    }

    pub(crate) fn first(&self) -> Option<i64> {
        self.front.items.first().map(|(time, _)| *time)
    }

    /// Removes and returns the first item, with its key.
    pub(crate) fn pop_first(&mut self) -> Option<(i64, Arc<[u8]>)> {
        let item = self.front.items.first()?.clone();
        self.remove_item(&item);
        Some((item.0, self.key_of(item.1)))
    }

    /// All items in order, with their keys.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i64, Arc<[u8]>)> {
        let on_disk = self.disk.iter().zip(&self.front.end).flat_map(|(disk, end)| read_from(disk, end));
        self.front.items.iter().cloned().chain(on_disk).map(|(time, name)| (time, self.key_of(name)))
    }

    /// The first item at or after `position`. Calls with increasing positions need the fewest disk reads.
    pub(crate) fn seek(&self, position: &Item) -> Option<Item> {
        let Some(disk) = &self.disk else {
            return self.front.items.range((Bound::Included(position), Bound::Unbounded)).next().cloned();
        };
        let mut sought = self.sought.lock().unwrap_or_else(PoisonError::into_inner);
        let mut page = match sought.take() {
            Some((start, page)) if start <= *position && page.covers(position) => page,
            _ => Page::from(disk, position.clone()),
        };
        while page.items.first().is_some_and(|first| first < position) {
            page.items.pop_first();
        }
        page.refill(disk);
        sought.insert((position.clone(), page)).1.items.first().cloned()
    }

    /// Converts the local name in an item from [`seek`](Self::seek) to its key.
    pub(crate) fn key_of(&self, name: Arc<[u8]>) -> Arc<[u8]> {
        match self.disk.as_ref().map(|disk| disk.key_of(&name)) {
            Some(std::borrow::Cow::Owned(key)) => key.into(),
            _ => name,
        }
    }

    fn item(&self, time: i64, key: &[u8]) -> Item {
        (time, self.disk.as_ref().map_or_else(|| key.into(), |disk| (*disk.name(key)).into()))
    }

    fn remove_item(&mut self, item: &Item) {
        self.front.items.remove(item);
        let Some(disk) = &self.disk else { return };
        disk.remove(&encode(item));
        self.front.refill(disk);
        if let Some((_, page)) = unlocked(&mut self.sought) {
            page.items.remove(item);
        }
    }
}

impl Page {
    fn from(disk: &Disk, start: Item) -> Self {
        let mut page = Self { items: BTreeSet::new(), end: Some(start) };
        page.refill(disk);
        page
    }

    fn covers(&self, item: &Item) -> bool {
        self.end.as_ref().is_none_or(|end| item < end)
    }

    fn insert(&mut self, item: Item) {
        if self.covers(&item) && self.items.insert(item) && self.items.len() > 2 * PAGE {
            self.end = self.items.pop_last();
        }
    }

    /// Reads the next items from the disk if the page is empty.
    fn refill(&mut self, disk: &Disk) {
        let Some(start) = self.end.take_if(|_| self.items.is_empty()) else { return };
        let mut items = read_from(disk, &start);
        self.items = items.by_ref().take(PAGE).collect();
        self.end = items.next();
    }
}

/// The position before all items of a time.
pub(crate) fn first_at(time: i64) -> Item {
    (time, Arc::default())
}

/// The position right after an item.
pub(crate) fn after((time, name): &Item) -> Item {
    (*time, [&**name, &[0]].concat().into())
}

fn encode((time, name): &Item) -> Vec<u8> {
    [&sortable(*time), &**name].concat()
}

fn read_from(disk: &Disk, start: &Item) -> impl Iterator<Item = Item> + use<> {
    disk.tail(&encode(start)).filter_map(|(key, _)| {
        let (time, name) = key.split_first_chunk()?;
        Some((from_sortable(*time), name.into()))
    })
}

fn unlocked<T>(mutex: &mut Mutex<T>) -> &mut T {
    mutex.get_mut().unwrap_or_else(PoisonError::into_inner)
}
