//! The changelog entries of the record in flight, which are checked before its changes are final.

use topology_codec::{Decode, Encode};

use super::{Dated, SortKey, TimeIndexedStore};
use crate::streams::state::store::ChangeSink;

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    /// See [`Store::uncommitted`](crate::streams::state::store::Store::uncommitted).
    pub(in crate::streams) fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        for (number, place) in self.before.iter().map(|before| before.place) {
            let Some(entry) = self.entries.get((number, place)) else { continue };
            let Some(value) = &entry.value else { continue };
            self.key.clear();
            self.key.extend_from_slice(self.interner.key(number));
            place.write(&mut self.key);
            let now = self.clock.timestamp(entry.time);
            self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
            sink(&self.key, Some(&self.value), now);
        }
    }
}
