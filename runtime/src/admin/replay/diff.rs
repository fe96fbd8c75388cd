//! Compares rebuilt state with the state on the cluster, key by key, in changelogs and output tables.
//!
//! A running service keeps writing while the two sides are read, so the comparison runs in rounds. A row that changed
//! on either side in the last round may differ only transiently, and is counted separately.

mod partial;

use std::collections::BTreeMap;
use std::io;
use std::iter::Sum;
use std::path::PathBuf;

use topology_codec::admin::TopicDiff;
use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use super::spill::{Entry, SpillMap};
use crate::admin::writer::StateRecord;
use crate::engine::RawRecord;
use crate::processor::stateful::offline::OfflineState;
use crate::record::owned::OwnedRecord;
use crate::streams::checkpoint::is_reserved;
use crate::streams::state::store::RESERVED_PREFIX;
use crate::streams::state::time_indexed::undated;
use crate::streams::watermark::checkpoint::{self, Checkpoint};
pub(super) use partial::ComparedRow;

/// The number of bytes of rows held in memory before they spill to disk.
const MAX_BUFFER_BYTES: usize = 48 << 20;

/// The rebuilt and stored rows of some topics, and the current round.
pub(super) struct StateDiff {
    topics: Vec<Topic>,
    /// The changelogs whose rows are not compared.
    kept: Vec<&'static str>,
    /// Keyed by topic index, partition and record key.
    rows: SpillMap<Row>,
    /// Keyed by changelog and partition. Checkpoints always differ, so they are not compared as rows.
    checkpoints: BTreeMap<(&'static str, i32), Checkpoints>,
    /// The latest timestamp of the output for each topic that is not compared.
    discarded: BTreeMap<&'static str, i64>,
    round: i64,
    /// The first I/O error of the spill files.
    error: Option<io::Error>,
    /// A reusable buffer for the key of `rows`.
    key: Vec<u8>,
}

#[derive(Clone, Copy)]
struct Topic {
    name: &'static str,
    is_changelog: bool,
    /// Whether each value includes the entry's age at write time, so that equal entries can have different bytes.
    is_dated: bool,
}

/// The event-time progress of a store, in the replay and on the cluster.
#[derive(Clone, Debug, Default)]
struct Checkpoints {
    rebuilt: Option<Checkpoint>,
    stored: Option<Checkpoint>,
    /// The latest timestamp in the changelog. It serves as the stream time if the store has no checkpoint.
    latest: Option<i64>,
}

/// The rebuilt and stored versions of a row. A side is `None` if it has no record for the key.
#[derive(Debug, Default)]
struct Row {
    rebuilt: Option<RowVersion>,
    stored: Option<RowVersion>,
}

/// The latest record for a key on one side.
#[derive(Clone, Debug)]
struct RowVersion {
    /// `None` for a tombstone.
    value: Option<Vec<u8>>,
    time: Option<i64>,
    /// Whether the value includes the entry's age, relative to `time`.
    is_dated: bool,
    /// The round in which the value last changed.
    round: i64,
}

/// Which of the two states has a row.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Stored,
    Rebuilt,
}

/// How many rows of a topic differ, and how.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Difference {
    /// The number of rebuilt rows.
    pub(super) rows: u64,
    pub(super) changed: u64,
    pub(super) added: u64,
    pub(super) removed: u64,
    /// Rows that differ and changed in this round.
    pub(super) moving: u64,
    /// The size of the records needed to replace the differing rows.
    pub(super) bytes: u64,
}

impl StateDiff {
    /// Creates a diff of the changelogs of a processor, and of these tables. The names of spill files start with `path`.
    pub(super) fn of(state: &OfflineState, tables: &[&'static str], path: PathBuf) -> Self {
        let topic = |is_changelog| {
            move |&name: &&'static str| Topic { name, is_changelog, is_dated: state.dated.contains(&name) }
        };
        let mut topics: Vec<Topic> =
            state.changelogs.iter().map(topic(true)).chain(tables.iter().map(topic(false))).collect();
        topics.sort_unstable_by_key(|topic| topic.name);
        Self {
            topics,
            kept: Vec::new(),
            rows: SpillMap::new(path, MAX_BUFFER_BYTES),
            checkpoints: BTreeMap::new(),
            discarded: BTreeMap::new(),
            round: 0,
            error: None,
            key: Vec::new(),
        }
    }

    pub(super) fn topics(&self) -> impl Iterator<Item = &'static str> {
        self.topics.iter().map(|topic| topic.name)
    }

    pub(super) fn has(&self, topic: &str) -> bool {
        self.topics().any(|name| name == topic)
    }

    pub(super) fn is_changelog(&self, topic: &str) -> bool {
        self.topics.iter().any(|other| other.is_changelog && other.name == topic) || self.kept.contains(&topic)
    }

    /// Adds a record that the flow produced. Stream output is ignored, because the service has already emitted it.
    pub(super) fn add_rebuilt(&mut self, topic: &'static str, record: OwnedRecord) {
        if !self.has(topic) {
            let latest = self.discarded.entry(topic).or_insert(i64::MIN);
            *latest = record.timestamp.unwrap_or(i64::MAX).max(*latest);
            return;
        }
        if self.is_changelog(topic) && record.key.as_deref() == Some(checkpoint::KEY) {
            let rebuilt = record.value.and_then(|value| Checkpoint::read(&value).ok());
            self.checkpoints.entry((topic, record.partition)).or_default().rebuilt = rebuilt;
            return;
        }
        let key = record.key.as_deref().unwrap_or_default();
        let rebuilt = self.version((topic, key), record.value, record.timestamp);
        self.add(topic, record.partition, key, Row { rebuilt: Some(rebuilt), stored: None });
    }

    pub(super) fn add_stored(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        if self.is_changelog(topic) {
            if raw.key.is_some_and(is_reserved) {
                return;
            }
            let checkpoints = self.checkpoints.entry((topic, raw.partition)).or_default();
            if raw.key == Some(checkpoint::KEY) {
                checkpoints.stored = raw.value.and_then(|value| Checkpoint::read(value).ok());
                return;
            }
            checkpoints.latest = checkpoints.latest.max(raw.timestamp);
        }
        let key = raw.key.unwrap_or_default();
        let stored = self.version((topic, key), raw.value.map(<[u8]>::to_vec), raw.timestamp);
        self.add(topic, raw.partition, key, Row { rebuilt: None, stored: Some(stored) });
    }

    /// The watermark that a store has reached in the service.
    pub(super) fn watermark(&self, changelog: &'static str, partition: i32) -> Option<i64> {
        let checkpoints = self.checkpoints.get(&(changelog, partition))?;
        checkpoints.stored.as_ref().map_or(checkpoints.latest, |stored| stored.watermark)
    }

    /// The watermark that the service's task of a partition has sent to a shuffle.
    pub(super) fn sent_watermark(&self, shuffle: &str, partition: i32) -> Option<i64> {
        let of_partition = self.checkpoints.iter().filter(|((_, number), _)| *number == partition);
        of_partition.filter_map(|(_, both)| both.stored.as_ref()?.sent_watermark(shuffle)).min()
    }

    /// A partition whose task stopped after emitting only some of its due results, if there is one.
    pub(super) fn interrupted(&self) -> Option<i32> {
        let mut all = self.checkpoints.iter();
        all.find(|(_, both)| both.stored.as_ref().is_some_and(|stored| stored.is_interrupted))
            .map(|((_, partition), _)| *partition)
    }

    /// The changelog, partition and value of each checkpoint that must be written with the rows.
    pub(super) fn checkpoints(&self) -> impl Iterator<Item = (&'static str, i32, Option<Vec<u8>>)> {
        let all = self.checkpoints.iter().filter(|(_, both)| both.rebuilt.is_some() || both.stored.is_some());
        all.map(|((topic, partition), both)| {
            (*topic, *partition, both.rebuilt.clone().map(|rebuilt| rebuilt.without_offsets().to_bytes()))
        })
    }

    fn version(&self, (topic, key): (&str, &[u8]), value: Option<Vec<u8>>, time: Option<i64>) -> RowVersion {
        let is_dated =
            !key.starts_with(RESERVED_PREFIX) && self.topics.iter().any(|other| other.is_dated && other.name == topic);
        RowVersion { value, time, is_dated, round: self.round }
    }

    fn add(&mut self, topic: &'static str, partition: i32, key: &[u8], row: Row) {
        let index = self.topics().position(|name| name == topic).map(u16::try_from);
        let Some(Ok(index)) = index else { return };
        self.key.clear();
        self.key.extend_from_slice(&index.to_be_bytes());
        self.key.extend_from_slice(&partition.to_be_bytes());
        self.key.extend_from_slice(key);
        if let Err(error) = self.rows.add(&self.key, row) {
            self.error.get_or_insert(error);
        }
    }

    /// Takes the first I/O error since the last call. After an error, the caller must stop.
    pub(super) fn take_error(&mut self) -> Option<io::Error> {
        self.error.take()
    }

    /// Starts the next round: earlier changes no longer count as transient.
    pub(super) fn next_round(&mut self) {
        self.round += 1;
    }

    pub(super) fn differences(&mut self) -> io::Result<Vec<(&'static str, Difference)>> {
        let mut differences: Vec<_> = self.topics().map(|topic| (topic, Difference::default())).collect();
        let round = self.round;
        self.rows.each(|key, row| {
            if let Some((_, difference)) = split_key(key).and_then(|(topic, ..)| differences.get_mut(topic)) {
                difference.count(row, round, key.len());
            }
            Ok(())
        })?;
        Ok(differences)
    }

    /// The latest timestamp of the stream output that the replay has ignored for a topic.
    pub(super) fn latest_discarded(&self, topic: &str) -> Option<i64> {
        self.discarded.get(topic).copied()
    }

    /// Visits the partition and the key of each row of a topic, once for each side that has the row.
    pub(super) fn each_key(&mut self, topic: &str, mut visit: impl FnMut(Side, i32, &[u8])) -> io::Result<()> {
        let wanted = self.topics().position(|name| name == topic);
        self.rows.each(|key, row| {
            let Some((index, partition, key)) = split_key(key) else { return Ok(()) };
            for (side, value) in [(Side::Stored, row.stored()), (Side::Rebuilt, row.rebuilt())] {
                if Some(index) == wanted && value.is_some() && !key.starts_with(RESERVED_PREFIX) {
                    visit(side, partition, key);
                }
            }
            Ok(())
        })
    }

    /// Like [`replacements`](Self::replacements), but each record has the later timestamp of both sides, because a
    /// versioned table ignores an update that goes back in time. No value may include its age.
    pub(super) fn updates(&mut self, mut visit: impl FnMut(StateRecord<'_>) -> io::Result<()>) -> io::Result<()> {
        let topics = &self.topics;
        self.rows.each(|key, row| {
            let (Some((topic, partition, key)), true) = (split_key(key), row.differs()) else { return Ok(()) };
            let timestamp = [&row.rebuilt, &row.stored].into_iter().flatten().filter_map(|side| side.time).max();
            visit(StateRecord {
                topic: topics[topic].name,
                partition: Some(partition),
                key,
                value: row.rebuilt(),
                timestamp,
            })
        })
    }

    /// Visits the record that replaces each differing row, including those that changed in this round.
    pub(super) fn replacements(&mut self, mut visit: impl FnMut(StateRecord<'_>) -> io::Result<()>) -> io::Result<()> {
        let topics = &self.topics;
        self.rows.each(|key, row| {
            let (Some((topic, partition, key)), true) = (split_key(key), row.differs()) else { return Ok(()) };
            let (topic, value) = (topics[topic].name, row.rebuilt());
            let timestamp = value.and(row.rebuilt.as_ref().and_then(|rebuilt| rebuilt.time));
            visit(StateRecord { topic, partition: Some(partition), key, value, timestamp })
        })
    }
}

/// Splits a key of `rows` into topic index, partition and record key.
fn split_key(key: &[u8]) -> Option<(usize, i32, &[u8])> {
    let (topic, rest) = key.split_first_chunk()?;
    let (partition, key) = rest.split_first_chunk()?;
    Some((u16::from_be_bytes(*topic).into(), i32::from_be_bytes(*partition), key))
}

impl Difference {
    fn count(&mut self, row: &Row, round: i64, key: usize) {
        self.rows += u64::from(row.rebuilt().is_some());
        if !row.differs() {
            return;
        }
        self.bytes += (key + row.rebuilt().map_or(0, <[u8]>::len)) as u64;
        let is_moving = [&row.rebuilt, &row.stored].into_iter().flatten().any(|side| side.round == round);
        let count = match (row.rebuilt(), row.stored()) {
            _ if is_moving => &mut self.moving,
            (Some(_), Some(_)) => &mut self.changed,
            (Some(_), None) => &mut self.added,
            (None, _) => &mut self.removed,
        };
        *count += 1;
    }

    pub(super) fn differing_rows(self) -> u64 {
        self.changed + self.added + self.removed + self.moving
    }

    pub(super) fn to_message(self, topic: &str) -> TopicDiff {
        let Self { rows, changed, added, removed, moving, .. } = self;
        TopicDiff { topic: topic.to_owned(), rows, changed, added, removed, moving }
    }
}

impl Sum for Difference {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, other| Self {
            rows: sum.rows + other.rows,
            changed: sum.changed + other.changed,
            added: sum.added + other.added,
            removed: sum.removed + other.removed,
            moving: sum.moving + other.moving,
            bytes: sum.bytes + other.bytes,
        })
    }
}

impl Row {
    fn rebuilt(&self) -> Option<&[u8]> {
        self.rebuilt.as_ref()?.value.as_deref()
    }

    fn stored(&self) -> Option<&[u8]> {
        self.stored.as_ref()?.value.as_deref()
    }

    fn differs(&self) -> bool {
        let [rebuilt, stored] = [&self.rebuilt, &self.stored].map(|side| side.as_ref()?.content());
        rebuilt != stored
    }
}

impl RowVersion {
    /// The parts of the value that do not depend on its write time; `None` for a tombstone.
    fn content(&self) -> Option<(&[u8], i64, &[u8])> {
        let value = self.value.as_deref()?;
        Some(self.time.filter(|_| self.is_dated).and_then(|time| undated(value, time)).unwrap_or((&[], 0, value)))
    }
}

impl Entry for Row {
    fn size(&self) -> usize {
        let values = [self.rebuilt(), self.stored()].into_iter().flatten();
        size_of::<Self>() + values.map(<[u8]>::len).sum::<usize>()
    }

    fn add(&mut self, later: Self) {
        for (side, later) in [(&mut self.rebuilt, later.rebuilt), (&mut self.stored, later.stored)] {
            let Some(mut later) = later else { continue };
            // A repeated value is not a change.
            if let Some(side) = side.as_ref().filter(|side| side.content() == later.content()) {
                later.round = side.round;
            }
            *side = Some(later);
        }
    }
}

impl Encode for Row {
    fn encode(&self, out: &mut Vec<u8>) {
        self.rebuilt.encode(out);
        self.stored.encode(out);
    }
}

impl Decode for Row {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { rebuilt: Decode::decode(cursor)?, stored: Decode::decode(cursor)? })
    }
}

impl Encode for RowVersion {
    fn encode(&self, out: &mut Vec<u8>) {
        encode::option(self.value.as_ref(), out, |value, out| encode::bytes(value, out));
        self.time.encode(out);
        self.is_dated.encode(out);
        self.round.encode(out);
    }
}

impl Decode for RowVersion {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let value = cursor.option("option", Cursor::bytes)?;
        Ok(Self {
            value,
            time: Decode::decode(cursor)?,
            is_dated: Decode::decode(cursor)?,
            round: Decode::decode(cursor)?,
        })
    }
}
