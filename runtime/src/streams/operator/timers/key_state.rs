//! The state of one key in a `process` stage: its timers and its value.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

/// The name of the timer that [`set_timer`](crate::stream::ProcessContext::set_timer) sets.
pub(crate) const UNNAMED: &str = "";

/// The format version, written before the named timers of a [`KeyState`]. Format 1 ends after the value.
const FORMAT: i32 = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyTimers {
    unnamed: Option<i64>,
    /// Sorted by name.
    named: Vec<(String, i64)>,
}

#[derive(Clone)]
pub(super) struct KeyState<V> {
    pub(super) timers: KeyTimers,
    pub(super) value: Option<V>,
}

impl KeyTimers {
    pub(crate) fn get(&self, name: &str) -> Option<i64> {
        if name == UNNAMED { self.unnamed } else { self.search(name).ok().map(|position| self.named[position].1) }
    }

    pub(crate) fn set(&mut self, name: &str, time: Option<i64>) {
        match (self.search(name), time) {
            _ if name == UNNAMED => self.unnamed = time,
            (Ok(position), Some(time)) => self.named[position].1 = time,
            (Ok(position), None) => drop(self.named.remove(position)),
            (Err(position), Some(time)) => self.named.insert(position, (name.to_owned(), time)),
            (Err(_), None) => {}
        }
    }

    /// The names and times, in the order of the names.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, i64)> {
        let named = self.named.iter().map(|(name, time)| (name.as_str(), *time));
        self.unnamed.map(|time| (UNNAMED, time)).into_iter().chain(named)
    }

    /// The timers that `other` does not have, or has with another time.
    pub(super) fn without<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a str, i64)> {
        self.iter().filter(|(name, time)| other.get(name) != Some(*time))
    }

    fn search(&self, name: &str) -> Result<usize, usize> {
        self.named.binary_search_by(|(other, _)| other.as_str().cmp(name))
    }
}

impl<V: Encode> Encode for KeyState<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.timers.unnamed.encode(out);
        self.value.encode(out);
        if !self.timers.named.is_empty() {
            FORMAT.encode(out);
            self.timers.named.encode(out);
        }
    }
}

impl<V: Decode> Decode for KeyState<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (unnamed, value) = Decode::decode(cursor)?;
        // The bytes of another format remain unread, which the store reports as incompatible state.
        let has_named = i32::decode(&mut cursor.clone()).is_ok_and(|format| format == FORMAT);
        let named = if has_named { <(i32, Vec<(String, i64)>)>::decode(cursor)?.1 } else { Vec::new() };
        Ok(Self { timers: KeyTimers { unnamed, named }, value })
    }
}
