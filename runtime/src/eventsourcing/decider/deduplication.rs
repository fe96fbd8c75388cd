//! The ids of recent commands that no longer fit into the state of their aggregate.
//!
//! An aggregate stores the ids of its last 100 commands. A busy aggregate evicts them quickly, while a retry may still
//! be in flight, so evicted ids stay here for the deduplication window. The changelog stores them in segments under
//! reserved keys: one record for the ids of a commit, and a tombstone when they expire.
//!
//! [Fencing tokens](super::fencing) are stored and expire in the same way, in the place of a version.

use std::collections::BTreeMap;

use hashbrown::HashMap;
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::record::time;
use crate::streams::state::store::{ChangeSink, IncompatibleState, StateFingerprint};

/// The deduplication window in milliseconds. The runtime's own retries of a command end within a minute.
pub(super) const WINDOW: i64 = 5 * 60 * 1000;
/// The prefix of a segment's key, which ends with the format version. The segment's sequence number follows.
const PREFIX: &[u8] = b"\xff\xfftopology-commands\x01";
/// The maximum number of ids in a segment, which keeps its record below 10 kB.
const MAX_SEGMENT_IDS: usize = 400;

/// Up to this many ids, a partition also keeps expired ids for one window of wall-clock time. Producers set the
/// timestamps, so on a backlog a timestamp that is ahead could expire ids before their duplicates arrive.
const MAX_HELD: usize = 500_000;

/// The fingerprints of an aggregate's key and of a command's id.
pub(super) type CommandKey = (u64, u64);

/// The evicted command ids of one partition.
#[derive(Debug)]
pub(super) struct OlderCommands {
    /// The state's fingerprint. Every changelog value starts with it, because `plan` reads it from the last record.
    fingerprint: StateFingerprint,
    /// The version of the aggregate after each command.
    versions: HashMap<CommandKey, u64>,
    segments: BTreeMap<u64, CommandSegment>,
    /// The commands that are not in a segment yet.
    unwritten: Vec<OlderCommand>,
    /// The command that the current record has evicted, until the record succeeds or is rolled back.
    staged: Option<OlderCommand>,
    /// The latest command timestamp. Expiry follows it, so that a backlog is deduplicated like live traffic.
    clock: i64,
}

#[derive(Debug)]
struct CommandSegment {
    time: i64,
    /// The wall-clock time at which this process wrote or restored the segment.
    since: i64,
    commands: Vec<OlderCommand>,
}

#[derive(Clone, Copy, Debug)]
struct OlderCommand {
    key: CommandKey,
    version: u64,
}

impl OlderCommands {
    pub(super) fn new(fingerprint: StateFingerprint) -> Self {
        let (versions, segments) = (HashMap::new(), BTreeMap::new());
        Self { fingerprint, versions, segments, unwritten: Vec::new(), staged: None, clock: 0 }
    }

    /// Whether a changelog key belongs to a segment.
    pub(super) fn owns(key: &[u8]) -> bool {
        key.starts_with(PREFIX)
    }

    /// The version of the aggregate after a command, if the command is known.
    pub(super) fn version(&self, key: CommandKey) -> Option<u64> {
        self.versions.get(&key).copied()
    }

    /// Advances the clock to a command's timestamp, capped at the wall clock: a future time must not expire every id.
    pub(super) fn observe(&mut self, timestamp: i64) {
        if timestamp > self.clock {
            self.clock = timestamp.min(time::now()).max(self.clock);
        }
    }

    /// Stages a command, which `commit` adds and `rollback` discards.
    pub(super) fn stage(&mut self, key: CommandKey, version: u64) {
        self.staged = Some(OlderCommand { key, version });
    }

    pub(super) fn commit(&mut self) {
        if let Some(command) = self.staged.take() {
            self.insert(command.key, command.version);
        }
    }

    /// Adds or replaces an entry, whether or not the current record succeeds.
    pub(super) fn insert(&mut self, key: CommandKey, version: u64) {
        if self.versions.insert(key, version) != Some(version) {
            self.unwritten.push(OlderCommand { key, version });
        }
    }

    pub(super) fn rollback(&mut self) {
        self.staged = None;
    }

    /// Emits the new segments, and a tombstone for each expired segment.
    pub(super) fn changes(&mut self, sink: ChangeSink<'_>) {
        for commands in std::mem::take(&mut self.unwritten).chunks(MAX_SEGMENT_IDS) {
            let number = self.segments.last_key_value().map_or(0, |(last, _)| last + 1);
            let segment = CommandSegment { time: self.clock, since: time::now(), commands: commands.to_vec() };
            self.emit(number, &segment, sink);
            self.segments.insert(number, segment);
        }
        while let Some((&number, oldest)) = self.segments.first_key_value()
            && oldest.time.saturating_add(WINDOW) < self.clock
            && (oldest.since + WINDOW < time::now() || self.versions.len() > MAX_HELD)
        {
            self.remove(number);
            sink(&key(number), None, self.clock);
        }
    }

    pub(super) fn all(&self, sink: ChangeSink<'_>) {
        self.segments.iter().for_each(|(number, segment)| self.emit(*number, segment, sink));
    }

    /// Applies a changelog record. Its fingerprint is ignored, because segments survive a change of the state schema.
    pub(super) fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let number = key.strip_prefix(PREFIX).and_then(|number| number.try_into().ok()).ok_or(IncompatibleState)?;
        let number = u64::from_be_bytes(number);
        self.remove(number);
        let Some(value) = value else { return Ok(()) };
        let mut cursor = Cursor::new(value.get(size_of::<StateFingerprint>()..).ok_or(IncompatibleState)?);
        let commands: Vec<OlderCommand> = Decode::decode(&mut cursor).map_err(|_| IncompatibleState)?;
        self.versions.extend(commands.iter().map(|command| (command.key, command.version)));
        self.segments.insert(number, CommandSegment { time, since: time::now(), commands });
        self.clock = self.clock.max(time);
        Ok(())
    }

    fn emit(&self, number: u64, segment: &CommandSegment, sink: ChangeSink<'_>) {
        let mut value = Vec::new();
        self.fingerprint.write(&segment.commands, &mut value);
        sink(&key(number), Some(&value), segment.time);
    }

    fn remove(&mut self, number: u64) {
        for command in self.segments.remove(&number).into_iter().flat_map(|segment| segment.commands) {
            // A later segment may have replaced the entry.
            if self.version(command.key) == Some(command.version) {
                self.versions.remove(&command.key);
            }
        }
    }
}

fn key(number: u64) -> Vec<u8> {
    [PREFIX, &number.to_be_bytes()].concat()
}

impl Encode for OlderCommand {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.key.0.to_le_bytes());
        out.extend_from_slice(&self.key.1.to_le_bytes());
        self.version.cast_signed().encode(out);
    }
}

impl Decode for OlderCommand {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let key = (u64::from_le_bytes(cursor.fixed()?), u64::from_le_bytes(cursor.fixed()?));
        Ok(Self { key, version: cursor.long()?.cast_unsigned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_expire_once_their_window_has_passed_by_timestamps_and_by_the_clock() {
        let mut older = OlderCommands::new(StateFingerprint(1));
        older.observe(1);
        older.stage((1, 2), 3);
        older.commit();
        let mut is_known_after = |timestamp, waited| {
            older.observe(timestamp);
            older.segments.values_mut().for_each(|segment| segment.since -= waited);
            older.changes(&mut |_, _, _| {});
            older.version((1, 2)).is_some()
        };
        assert!(is_known_after(1, 0) && is_known_after(2 * WINDOW, 0));
        assert!(!is_known_after(2 * WINDOW, WINDOW + 1));
    }

    #[test]
    fn a_replaced_entry_outlives_its_first_segment() {
        let mut older = OlderCommands::new(StateFingerprint(1));
        for token in [3, 4] {
            older.insert((1, 2), token);
            older.changes(&mut |_, _, _| {});
        }
        older.remove(0);
        assert_eq!(older.version((1, 2)), Some(4));
        older.remove(1);
        assert_eq!(older.version((1, 2)), None);
    }
}
