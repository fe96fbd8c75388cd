//! The event-time progress of a task, stored under a reserved key in each of its changelogs.
//!
//! A checkpoint is written in the same transaction as the state that it describes. Every changelog has a copy, so the
//! checkpoint survives the removal of any stage. The copy with the highest sequence number is current. The value is a
//! version byte followed by Avro data.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::channel::Progress;
use super::{UNBOUNDED, UNKNOWN};
use crate::engine::pack::{PackProgress, PartlyProcessed};
use crate::engine::watermark::{Marker, TaskId};
use crate::streams::checkpoint::placement::{self, Placement};
use crate::streams::checkpoint::{STORE_KEY, is_reserved};
use crate::streams::erased::{AnyState, StateType};
use crate::streams::state::disk::Disk;
use crate::streams::state::disk::checkpoint::LocalStore;
use crate::streams::state::evolution::{SchemaCatalog, is_schema_key};
use crate::streams::state::identity::{self, IdentityRecord, LOCAL_ORDER_KEY};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Store};

/// The key of the checkpoint in a changelog. No string key begins with these bytes.
pub(crate) const KEY: &[u8] = b"\xff\xfftopology-checkpoint";
const VERSION: u8 = 1;
/// The version byte of a checkpoint with `is_interrupted` set. The other fields are the same.
const INTERRUPTED: u8 = 2;
/// Added to either version if `may_have_packs` is set.
const WITH_PACKS: u8 = 2;
/// A partly processed pack is stored as a channel of this task, which does not exist.
const PACK_TASK: TaskId = TaskId { writer: 0, partition: -2 };

/// The copy of the checkpoint in one changelog.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Checkpoint {
    /// The watermark of this changelog's store, if it has one.
    pub(crate) watermark: Option<i64>,
    /// Whether results were due and not yet emitted, because there were too many for one commit.
    pub(crate) is_interrupted: bool,
    /// Whether the processor has begun to use packs. An earlier release, whose `on_error` could skip a pack as one
    /// record, cannot restore such a checkpoint.
    pub(crate) may_have_packs: bool,
    pub(super) sequence: i64,
    /// The progress of each input, by topic.
    pub(super) inputs: Vec<(String, InputProgress)>,
    /// The last marker of each output, by topic, with the number of partitions that it was written to.
    pub(super) markers: Vec<(String, (Vec<u8>, i64))>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InputProgress {
    /// The latest event time.
    pub(super) time: i64,
    /// The committed offset.
    pub(super) position: i64,
    pub(super) channels: Vec<Progress>,
    pub(super) packs: PartlyProcessed,
}

impl Default for InputProgress {
    fn default() -> Self {
        Self { time: UNKNOWN, position: 0, channels: Vec::new(), packs: PartlyProcessed::default() }
    }
}

impl Checkpoint {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let version = if self.is_interrupted { INTERRUPTED } else { VERSION };
        let mut out = vec![if self.may_have_packs { version + WITH_PACKS } else { version }];
        self.watermark.encode(&mut out);
        self.sequence.encode(&mut out);
        self.inputs.encode(&mut out);
        self.markers.encode(&mut out);
        out
    }

    pub(crate) fn read(bytes: &[u8]) -> Result<Self, IncompatibleState> {
        let (&version, fields) = bytes.split_first().ok_or(IncompatibleState)?;
        let may_have_packs = version > INTERRUPTED;
        let is_interrupted = match if may_have_packs { version - WITH_PACKS } else { version } {
            VERSION => false,
            INTERRUPTED => true,
            _ => return Err(IncompatibleState),
        };
        let mut cursor = Cursor::new(fields);
        let read = |cursor: &mut Cursor<'_>| -> Result<Self, DecodeError> {
            let (watermark, sequence) = Decode::decode(cursor)?;
            Ok(Self {
                watermark,
                is_interrupted,
                may_have_packs,
                sequence,
                inputs: Decode::decode(cursor)?,
                markers: Decode::decode(cursor)?,
            })
        };
        let checkpoint = read(&mut cursor).map_err(|_| IncompatibleState)?;
        cursor.finish().map(|()| checkpoint).map_err(|_| IncompatibleState)
    }

    /// The watermark that the task has last sent to a shuffle.
    pub(crate) fn sent_watermark(&self, shuffle: &str) -> Option<i64> {
        let (_, (marker, _)) = self.markers.iter().find(|(topic, _)| topic == shuffle)?;
        Some(Marker::read(marker)?.stamp.watermark)
    }

    /// Makes the task send its watermarks again.
    pub(crate) fn without_markers(self) -> Self {
        Self { markers: Vec::new(), ..self }
    }

    /// Adapts the checkpoint for a task that starts at the end of its shuffles, as it does after a replay.
    pub(crate) fn without_offsets(mut self) -> Self {
        self.markers.clear();
        self.inputs.iter_mut().for_each(|(_, input)| input.packs.0.clear());
        for (_, input) in self.inputs.iter_mut().filter(|(_, input)| !input.channels.is_empty()) {
            input.position = 0;
            input.channels.iter_mut().for_each(|channel| channel.next = 0);
        }
        self
    }

    /// Adapts the checkpoint for a cluster on which each input continues at `offset`. Upstream tasks report their new
    /// positions with their first markers.
    pub(crate) fn on_other_cluster(self, offset: impl Fn(&str) -> Option<i64>) -> Self {
        let mut checkpoint = self.without_offsets();
        for (topic, input) in &mut checkpoint.inputs {
            input.position = offset(topic).unwrap_or_default();
            input.channels.iter_mut().for_each(|channel| channel.position = 0);
        }
        checkpoint
    }

    /// Adapts the checkpoint for a new partition, which takes over some keys and reads its inputs from the start.
    pub(crate) fn for_added_partition(self) -> Self {
        let mut checkpoint = self.without_offsets();
        checkpoint.inputs.iter_mut().for_each(|(_, input)| input.position = 0);
        checkpoint
    }
}

impl Encode for InputProgress {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.time, self.position).encode(out);
        let packs = self.packs.0.iter().map(|pack| Progress {
            task: PACK_TASK,
            next: pack.offset + 1,
            time: UNKNOWN,
            watermark: pack.checksum,
            hold: UNBOUNDED,
            position: i64::try_from(pack.processed).unwrap_or(i64::MAX),
        });
        self.channels.iter().copied().chain(packs).collect::<Vec<_>>().encode(out);
    }
}

impl Decode for InputProgress {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (time, position) = Decode::decode(cursor)?;
        let mut channels: Vec<Progress> = Decode::decode(cursor)?;
        let packs = channels.extract_if(.., |channel| channel.task == PACK_TASK).map(|channel| PackProgress {
            offset: channel.next.saturating_sub(1),
            checksum: channel.watermark,
            processed: usize::try_from(channel.position).unwrap_or_default(),
        });
        let packs = PartlyProcessed(packs.collect());
        Ok(Self { time, position, channels, packs })
    }
}

impl Encode for Progress {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.task.writer.cast_signed(), self.task.partition).encode(out);
        [self.next, self.time, self.watermark, self.hold, self.position].iter().for_each(|number| number.encode(out));
    }
}

impl Decode for Progress {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (writer, partition): (i32, i32) = Decode::decode(cursor)?;
        let (task, mut long) = (TaskId { writer: writer.cast_unsigned(), partition }, || i64::decode(cursor));
        Ok(Self { task, next: long()?, time: long()?, watermark: long()?, hold: long()?, position: long()? })
    }
}

/// The state of a task with its checkpoints: everything that changelogs, snapshots and standby replicas store.
pub(crate) struct Checkpointed {
    pub(crate) state_type: StateType,
    pub(crate) state: AnyState,
    /// For each store, its copy of the checkpoint.
    pub(crate) checkpoints: Vec<Option<Checkpoint>>,
    /// For each store, the encoded checkpoint of its input offsets.
    pub(crate) offsets: Vec<Option<Vec<u8>>>,
    /// For each store, its files if it is on disk.
    pub(crate) disks: Vec<Option<LocalStore>>,
    /// For each store, its schemas if it has any.
    pub(crate) catalogs: Vec<Option<SchemaCatalog>>,
    /// For each store, the placement that its changelog has recorded.
    pub(crate) placements: Vec<Option<Placement>>,
    /// For each store, its identity if it has one.
    pub(crate) identities: Vec<Option<IdentityRecord>>,
}

impl Checkpointed {
    pub(crate) fn new(state_type: StateType) -> Self {
        let (mut state, schemas, mut catalogs) = (state_type.create(), state_type.schemas(), Vec::new());
        let (declared, mut identities) = (state_type.identities(), Vec::new());
        state.each(&mut |changelog, _| {
            identities.push(declared.iter().find(|own| own.changelog == changelog).cloned().map(IdentityRecord::new));
            catalogs.push(schemas.iter().find(|schema| schema.changelog == changelog).cloned().map(SchemaCatalog::new));
        });
        let (stores, disks) = (catalogs.len(), catalogs.iter().map(|_| None).collect());
        Self {
            state_type,
            state,
            checkpoints: vec![None; stores],
            offsets: vec![None; stores],
            disks,
            catalogs,
            placements: vec![None; stores],
            identities,
        }
    }

    pub(crate) fn has_schemas(&self, changelog: &str) -> bool {
        self.catalogs.iter().flatten().any(|catalog| catalog.changelog() == changelog)
    }

    /// Records that a changelog has been searched for schemas up to its end.
    pub(crate) fn end_schema_search(&mut self, changelog: &str) {
        self.catalogs
            .iter_mut()
            .flatten()
            .filter(|catalog| catalog.changelog() == changelog)
            .for_each(SchemaCatalog::mark_complete);
    }

    /// Visits every store together with the reserved keys of its changelog.
    pub(crate) fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        let progress = self.checkpoints.iter_mut().zip(&mut self.offsets);
        let mut reserved = progress.zip(self.catalogs.iter_mut().zip(&mut self.placements)).zip(&mut self.identities);
        self.state.each(&mut |changelog, store| {
            if let Some((((checkpoint, offsets), (catalog, placement)), identity)) = reserved.next() {
                visit(changelog, &mut WithCheckpoint { store, checkpoint, offsets, catalog, placement, identity });
            }
        });
    }
}

/// A store with the reserved keys of its changelog.
#[derive(Debug)]
struct WithCheckpoint<'a> {
    store: &'a mut dyn Store,
    checkpoint: &'a mut Option<Checkpoint>,
    offsets: &'a mut Option<Vec<u8>>,
    catalog: &'a mut Option<SchemaCatalog>,
    placement: &'a mut Option<Placement>,
    identity: &'a mut Option<IdentityRecord>,
}

impl WithCheckpoint<'_> {
    /// Applies a regular changelog record to the store, converted to its schemas and function order.
    fn restore_entry(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let Some(catalog) = self.catalog.as_mut() else { return self.store.restore(key, value, time) };
        let value = value.map(|value| catalog.convert(key, value)).transpose()?;
        let Some(order) = catalog.order() else { return self.store.restore(key, value.as_deref(), time) };
        let (key, value) = order.to_own(key, value.as_deref())?;
        self.store.restore(&key, value.as_deref(), time)
    }
}

impl Store for WithCheckpoint<'_> {
    fn keep(&mut self) {
        self.store.keep();
    }

    fn undo(&mut self) {
        self.store.undo();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        self.store.changes(sink);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        self.store.all(sink);
        self.checkpoint.iter().for_each(|checkpoint| sink(KEY, Some(&checkpoint.to_bytes()), 0));
        self.offsets.iter().for_each(|offsets| sink(STORE_KEY, Some(offsets), 0));
        // The identity comes first, because schemas are compared in the function order that it records.
        self.identity.iter().for_each(|identity| identity.emit_all(sink));
        self.catalog.iter().for_each(|catalog| catalog.emit_all(sink));
        self.placement.iter().for_each(|placement| sink(placement::KEY, Some(&placement.to_bytes()), 0));
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        if key == KEY {
            *self.checkpoint = value.map(Checkpoint::read).transpose()?;
        } else if key == STORE_KEY {
            *self.offsets = value.map(<[u8]>::to_vec);
        } else if key == placement::KEY {
            *self.placement = value.map(|value| Placement::read(value).ok_or(IncompatibleState)).transpose()?;
        } else if key == identity::KEY {
            let is_empty = self.store.logged_len() == 0;
            self.identity.iter_mut().for_each(|identity| identity.restore(value, is_empty, self.catalog));
        } else if key == LOCAL_ORDER_KEY {
            let (identity, value) = self.identity.as_mut().zip(value).ok_or(IncompatibleState)?;
            return identity.restore_order(value, self.catalog);
        } else if is_schema_key(key) {
            return self.catalog.as_mut().map_or(Ok(()), |catalog| catalog.restore(key, value));
        } else if !is_reserved(key) {
            // A migration that empties a store also deletes keys that its new operation cannot parse.
            return self.restore_entry(key, value, time).or_else(|error| value.map_or(Ok(()), |_| Err(error)));
        }
        Ok(())
    }

    fn expect(&mut self, keys: usize) {
        self.store.expect(keys);
    }

    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if key == identity::KEY {
            // A snapshot has its values before its identity, so the store is not empty even if its length is still 0.
            self.identity.iter_mut().for_each(|identity| identity.restore(Some(value), false, self.catalog));
            Ok(())
        } else if key == KEY || key == LOCAL_ORDER_KEY || is_reserved(key) || is_schema_key(key) {
            self.restore(key, Some(value), time)
        } else {
            self.store.load(key, value, time)
        }
    }

    fn loaded(&mut self) {
        self.store.loaded();
    }

    fn is_on_disk(&self) -> bool {
        self.store.is_on_disk()
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.store.attach(disk)
    }

    fn checkpoint(&mut self) {
        self.store.checkpoint();
    }

    fn has_clock(&self) -> bool {
        self.store.has_clock()
    }

    fn len(&self) -> usize {
        self.store.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let bytes = [1, 2, 20, 4, 2, 2, b't', 18, 6, 2, 8, 2, 10, 18, 16, 22, 24, 0, 0, 2, 2, b'o', 2, 9, 0, 12, 0];
        let task = TaskId { writer: 4, partition: 1 };
        let channels = vec![Progress { task, next: 5, time: 9, watermark: 8, hold: 11, position: 12 }];
        let checkpoint = Checkpoint {
            watermark: Some(10),
            is_interrupted: false,
            may_have_packs: false,
            sequence: 2,
            inputs: vec![(
                "t".to_owned(),
                InputProgress { time: 9, position: 3, channels, ..InputProgress::default() },
            )],
            markers: vec![("o".to_owned(), (vec![9], 6))],
        };
        assert_eq!(checkpoint.to_bytes(), bytes);
        assert_eq!(Checkpoint::read(&bytes).as_ref(), Ok(&checkpoint));
        let with_version = |version| Checkpoint::read(&[&[version], &bytes[1..]].concat());
        for (version, is_interrupted, may_have_packs) in [(2, true, false), (3, false, true), (4, true, true)] {
            let other = Checkpoint { is_interrupted, may_have_packs, ..checkpoint.clone() };
            assert_eq!((other.to_bytes()[0], with_version(version)), (version, Ok(other)));
        }
        assert_eq!([0, 5].map(with_version), [Err(IncompatibleState), Err(IncompatibleState)]);
    }

    #[test]
    fn a_partly_processed_pack_is_stored_as_a_channel_that_holds_nothing_back() {
        let packs = PartlyProcessed(vec![PackProgress { offset: 4, checksum: -7, processed: 3 }]);
        let (input, mut bytes) = (InputProgress { packs, ..InputProgress::default() }, Vec::new());
        input.encode(&mut bytes);
        assert_eq!(InputProgress::decode(&mut Cursor::new(&bytes)).ok(), Some(input));
        let (_, channels): ((i64, i64), Vec<Progress>) = Decode::decode(&mut Cursor::new(&bytes)).unwrap();
        let task = TaskId { writer: 0, partition: -2 };
        assert_eq!(channels, [Progress { next: 5, watermark: -7, position: 3, ..Progress::new(task) }]);
    }
}
