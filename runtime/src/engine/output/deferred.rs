//! The updates that a task emits when its batch ends, once for each changed key.
//!
//! They are emitted in the order of each key's last record, with the headers of that record. So the transaction has the same records as if
//! every update had been written, and all but the last of each key discarded.

use std::any::Any;
use std::hash::BuildHasher as _;
use std::ops::Range;

use hashbrown::{DefaultHashBuilder, HashTable};

use super::Output;
use crate::client::producer::Producer;
use crate::engine::RawRecord;
use crate::record::bytes::is_same_key;
use crate::record::error::HandlerError;
use crate::record::owned::OwnedRecord;

/// The number of keys at which a batch ends. It bounds the output of the batch.
const MAX_KEYS: usize = 20_000;

/// Emits the update of one key, given the state of the task.
pub(crate) type EmitUpdate = Box<dyn FnOnce(&mut dyn Any, &mut Output) -> Result<(), HandlerError> + Send + Sync>;

#[derive(Default)]
pub(crate) struct DeferredUpdates {
    updates: Vec<DeferredUpdate>,
    /// The indexes into `updates`, by name: the number of the stage, followed by the key.
    by_name: HashTable<usize>,
    hasher: DefaultHashBuilder,
    names: Vec<u8>,
    /// The index and the event time of each update of the step in flight.
    pub(super) pending: Vec<(usize, i64)>,
    /// How many updates have been deferred.
    count: u64,
}

pub(crate) struct DeferredUpdate {
    name: Range<usize>,
    pub(crate) emit: EmitUpdate,
    /// The value of `count` after the last update; 0 if every step that updated the key has failed.
    sequence: u64,
    /// The event time of the last update, and the headers of its input record.
    pub(crate) origin: OwnedRecord,
}

impl Output {
    /// Whether updates are deferred. They are not if each must be traced or checked against the limits of its topic, or without
    /// transactions. A batch that has deferred one update defers all, so that none overtakes another.
    #[inline]
    pub(crate) fn defers(&self) -> bool {
        let is_unchecked = |producer: &Producer| !self.watches_any() && !producer.is_traced();
        !self.deferred.updates.is_empty() || self.producer.as_ref().is_some_and(is_unchecked)
    }
}

impl DeferredUpdates {
    /// Defers an update of the key that `write_key` encodes. `first` receives that encoding if the key is new to the batch.
    /// Returns false if `first` fails.
    #[inline]
    pub(crate) fn add(
        &mut self,
        (stage, time): (u32, i64),
        write_key: impl FnOnce(&mut Vec<u8>),
        first: impl FnOnce(&[u8]) -> Option<EmitUpdate>,
    ) -> bool {
        let Self { updates, by_name, hasher, names, pending, .. } = self;
        let start = names.len();
        names.extend_from_slice(&stage.to_le_bytes());
        write_key(names);
        let (name, hash) = (&names[start..], hasher.hash_one(&names[start..]));
        if let Some(index) = by_name.find(hash, |index| is_same_key(&names[updates[*index].name.clone()], name)) {
            pending.push((*index, time));
            names.truncate(start);
            return true;
        }
        let Some(emit) = first(&name[size_of::<u32>()..]) else { return false };
        let index = updates.len();
        updates.push(DeferredUpdate { name: start..names.len(), emit, sequence: 0, origin: OwnedRecord::default() });
        by_name.insert_unique(hash, index, |index| hasher.hash_one(&names[updates[*index].name.clone()]));
        pending.push((index, time));
        true
    }

    /// Confirms the updates of a step that has succeeded.
    #[inline]
    pub(crate) fn commit(&mut self, raw: Option<&RawRecord<'_>>) {
        if !self.pending.is_empty() {
            self.commit_pending(raw);
        }
    }

    fn commit_pending(&mut self, raw: Option<&RawRecord<'_>>) {
        let headers = raw.map(RawRecord::headers).unwrap_or_default();
        for &(index, time) in &self.pending {
            self.count += 1;
            let DeferredUpdate { sequence, origin, .. } = &mut self.updates[index];
            (*sequence, origin.timestamp) = (self.count, Some(time));
            if !(headers.is_empty() && origin.headers.is_empty()) {
                origin.headers.clear();
                origin.headers.extend(headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))));
            }
        }
        self.pending.clear();
    }

    pub(crate) fn is_full(&self) -> bool {
        self.updates.len() >= MAX_KEYS
    }

    /// Takes the confirmed updates, in the order in which they are emitted.
    pub(crate) fn take(&mut self) -> Vec<DeferredUpdate> {
        let next = Vec::with_capacity(self.updates.len());
        let mut updates = std::mem::replace(&mut self.updates, next);
        self.by_name.clear();
        self.names.clear();
        self.pending.clear();
        updates.retain(|update| update.sequence > 0);
        updates.sort_by_cached_key(|update| update.sequence);
        updates
    }
}
