//! Global tables: topics that every instance holds in full, so that a record can be joined with any row.
//!
//! Other tables are partitioned, and move with their partitions. A global table is shared by all tasks and is outside
//! any transaction: a record sees the rows that the table has when the record is processed. [`candidates`] decides between
//! the rows that a key has in several partitions.

mod candidates;
pub(crate) mod follow;

use std::any::Any;
use std::borrow::Borrow as _;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};
use std::{fmt, io};

use crate::engine::failure::Side;
use crate::engine::{Failure, RawRecord};
use crate::schema::format::{Format, Nothing};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::drops::DropReason;
use crate::service::metrics::Metrics;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::scratch::ScratchStore;
use crate::streams::state::key::Key;
use candidates::{Candidate, Candidates};

/// How long a tombstone is retained after the initial load, because a lagging partition may have an earlier row.
const TOMBSTONE_RETENTION: Duration = Duration::from_mins(10);
/// The maximum number of warnings that one call of `report_undeleted` logs.
const MAX_LOGGED: usize = 100;

/// A value of the topic's value type.
type Row = Arc<dyn Any + Send + Sync>;
/// Decodes a record into its key, in state-store encoding, and its value; `None` for a tombstone.
type Read = Box<dyn Fn(&RawRecord<'_>) -> Result<(Vec<u8>, Option<Row>), Failure> + Send + Sync>;

#[derive(Debug, Default)]
pub(crate) struct Globals(pub(crate) Vec<GlobalTable>);

pub(crate) struct GlobalTable {
    pub(crate) schemas: TopicSchemas,
    read: Read,
    /// The value of a record that has its schema id in a header, in a form that needs no header.
    prefixed: fn(&RawRecord<'_>, &TopicSchemas) -> Option<Vec<u8>>,
    rows: Rows,
    /// Held while a row changes.
    writer: Mutex<Writer>,
}

/// The state that the tasks following the partitions share.
#[derive(Default)]
struct Writer {
    /// The partition count of the topic; unknown in a test.
    partitions: Option<i32>,
    /// Whether all partitions have been read to their ends once.
    is_loaded: bool,
    /// The keys that were deleted since the table was loaded, each with the time of its deletion.
    deleted: VecDeque<(Instant, Vec<u8>)>,
    /// Deleted keys that still have a row in another partition, with its partition and timestamp, until reported.
    undeleted: HashMap<Vec<u8>, (i32, i64)>,
}

enum Rows {
    Memory(RwLock<HashMap<Vec<u8>, Candidates<Row>>>),
    /// Stores the values encoded as in the topic, so each lookup decodes its value.
    Disk(ScratchStore),
}

impl Globals {
    pub(crate) fn get(&self, topic: &str) -> Option<&GlobalTable> {
        self.0.iter().find(|table| table.schemas.topic == topic)
    }

    pub(crate) fn look_up<K: Key, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
    ) -> io::Result<Option<Arc<V::Value>>> {
        let Some(table) = self.0.iter().find(|table| table.schemas.declared == topic.name()) else { return Ok(None) };
        let mut bytes = Vec::new();
        K::write(key, &mut bytes);
        match &table.rows {
            Rows::Memory(rows) => {
                let row =
                    rows.read().unwrap_or_else(PoisonError::into_inner).get(&bytes).and_then(Candidates::row).cloned();
                Ok(row.and_then(|row| row.downcast().ok()))
            }
            Rows::Disk(store) => {
                let decode = |row: &Vec<u8>| V::decode(Some(row), &table.schemas.value).map(Arc::new);
                let row = store.get(&bytes, |bytes| Candidates::read(bytes).ok()?.row().map(decode).transpose().ok());
                row.map(Option::flatten)
            }
        }
    }

    /// The first error of any table on disk.
    pub(crate) fn check(&self) -> io::Result<()> {
        self.0.iter().try_for_each(|table| if let Rows::Disk(store) = &table.rows { store.check() } else { Ok(()) })
    }
}

impl GlobalTable {
    pub(crate) fn of<K: Key, V: Format>(topic: Topic<K, V>) -> Self {
        let schemas = TopicSchemas::of(topic);
        let (own, keys) = (schemas.clone(), Topic::<K, Nothing>::new(topic.name()));
        let read = move |raw: &RawRecord<'_>| {
            let mut key = Vec::new();
            K::write(raw.decode(&keys, &own)?.key.borrow(), &mut key);
            let row = match raw.value {
                None => None,
                Some(_) => Some(Arc::new(raw.decode(&topic, &own)?.value) as Row),
            };
            Ok((key, row))
        };
        let prefixed = |raw: &RawRecord<'_>, schemas: &TopicSchemas| raw.prefixed::<V>(Side::Value, &schemas.value);
        Self {
            schemas,
            read: Box::new(read),
            prefixed,
            rows: Rows::Memory(RwLock::default()),
            writer: Mutex::default(),
        }
    }

    /// Moves an empty table to disk.
    pub(crate) fn attach(&mut self, directory: &StateDirectory) -> io::Result<()> {
        self.rows = Rows::Disk(ScratchStore::open(directory, &format!("{}.global", self.schemas.topic))?);
        Ok(())
    }

    /// Applies the next record of a partition. Returns whether it is the latest of its key.
    pub(crate) fn put(&self, raw: &RawRecord<'_>) -> Result<bool, Failure> {
        let (key, row) = (self.read)(raw)?;
        let mut writer = self.writer();
        if writer.is_loaded && row.is_none() {
            let now = Instant::now();
            self.expire_tombstones(&mut writer, now);
            writer.deleted.push_back((now, key.clone()));
        }
        let (partition, timestamp) = (raw.partition, raw.timestamp.unwrap_or(i64::MIN));
        let own_partition = || Some(self.schemas.partitioner.partition_of(raw.key?, writer.partitions?));
        let (is_latest, undeleted) = match &self.rows {
            Rows::Memory(rows) => {
                let mut rows = rows.write().unwrap_or_else(PoisonError::into_inner);
                let all = rows.entry(key.clone()).or_default();
                (all.put(Candidate { partition, timestamp, row }, own_partition), all.undeleted())
            }
            Rows::Disk(store) => {
                let mut all = stored(store, &key);
                let row = (self.prefixed)(raw, &self.schemas).or_else(|| raw.value.map(<[u8]>::to_vec));
                let is_latest = all.put(Candidate { partition, timestamp, row }, own_partition);
                store.put(&key, Some(&all.to_bytes()));
                (is_latest, all.undeleted())
            }
        };
        match undeleted {
            Some(row) => writer.undeleted.insert(key, row),
            None => writer.undeleted.remove(&key),
        };
        Ok(is_latest)
    }

    /// Counts and logs the rows that are hidden only by a tombstone in another partition. Once compaction removes that
    /// tombstone, such a row reappears and looks valid. The service cannot delete the row itself, because it may not
    /// write to the topic.
    fn report_undeleted(&self, metrics: &Metrics) {
        let (topic, undeleted) = (self.schemas.topic, std::mem::take(&mut self.writer().undeleted));
        for (number, (partition, timestamp)) in undeleted.into_values().enumerate() {
            metrics.dropped(topic, DropReason::UndeletedRow, timestamp);
            if number < MAX_LOGGED {
                // A key can be personal data, so it is not logged.
                tracing::warn!(
                    topic,
                    partition,
                    timestamp,
                    "this row of a deleted key needs a tombstone in its partition"
                );
            }
        }
    }

    /// Removes the keys deleted `TOMBSTONE_RETENTION` ago, unless a tombstone hides a row of another partition.
    fn expire_tombstones(&self, writer: &mut Writer, now: Instant) {
        while let Some((_, key)) = writer.deleted.pop_front_if(|(time, _)| *time + TOMBSTONE_RETENTION <= now) {
            match &self.rows {
                Rows::Memory(rows) => {
                    let mut rows = rows.write().unwrap_or_else(PoisonError::into_inner);
                    if rows.get(&key).is_some_and(Candidates::has_only_tombstones) {
                        rows.remove(&key);
                    }
                }
                Rows::Disk(store) if stored(store, &key).has_only_tombstones() => store.put(&key, None),
                Rows::Disk(_) => {}
            }
        }
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The candidates of a key on disk. If they cannot be read, the store fails every later lookup.
fn stored(store: &ScratchStore, key: &[u8]) -> Candidates<Vec<u8>> {
    store.get(key, |bytes| Candidates::read(bytes).ok()).ok().flatten().unwrap_or_default()
}

impl fmt::Debug for GlobalTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GlobalTable").field("topic", &self.schemas.topic).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::record::owned::OwnedRecord;
    use crate::schema::format::{Nullable, Utf8};
    use crate::streams::state::disk::tests::{TempDirectory, files};

    const NAMES: Topic<Utf8, Nullable<Utf8>> = Topic::new("names");
    const KEYS: usize = 3000;

    /// Some keys are too long to be stored on disk under their own bytes.
    fn key(number: usize) -> String {
        format!("{number:0width$}", width = number % 40)
    }

    /// A table that is many times its budget, in which every third row was deleted and the others were updated.
    fn filled(folder: &TempDirectory) -> Globals {
        let mut table = GlobalTable::of(NAMES);
        table.attach(folder.directory()).expect("the folder is writable");
        let updates = (0..KEYS).map(|number| (number, (number % 3 > 0).then(|| format!("name {number}"))));
        for (number, value) in (0..KEYS).map(|number| (number, Some("old".to_owned()))).chain(updates) {
            let (key, value) = (Some(key(number).into_bytes()), value.map(String::into_bytes));
            let record = OwnedRecord { partition: 0, offset: 0, timestamp: None, key, value, headers: Vec::new() };
            table.put(&RawRecord::from_owned(&record)).expect("it is text");
        }
        Globals(vec![table])
    }

    fn check_row(globals: &Globals, number: usize) -> io::Result<()> {
        let row = globals.look_up(&NAMES, &key(number))?.and_then(|row| (*row).clone());
        assert_eq!(row, (!number.is_multiple_of(3)).then(|| format!("name {number}")));
        Ok(())
    }

    #[test]
    fn a_table_on_disk_has_the_latest_rows_and_leaves_no_files() {
        let folder = TempDirectory::new("global", 256 << 10);
        let globals = filled(&folder);
        (0..KEYS).try_for_each(|number| check_row(&globals, number)).expect("the files are intact");
        assert!(!files(folder.path()).is_empty());
        drop(globals);
        assert_eq!(files(folder.path()).len(), 0);
    }

    fn both(folder: &TempDirectory) -> [Globals; 2] {
        let mut on_disk = GlobalTable::of(NAMES);
        on_disk.attach(folder.directory()).expect("the folder is writable");
        [GlobalTable::of(NAMES), on_disk].map(|table| Globals(vec![table]))
    }

    /// A partition, a timestamp and a value.
    type Record = (i32, i64, Option<&'static str>);

    /// Applies records of a key, and returns its row.
    fn apply(globals: &Globals, key: &str, records: impl IntoIterator<Item = Record>) -> Option<String> {
        for (partition, time, value) in records {
            let (key, value) = (Some(key.into()), value.map(Into::into));
            let record = OwnedRecord { partition, timestamp: Some(time), key, value, ..OwnedRecord::default() };
            globals.0[0].put(&RawRecord::from_owned(&record)).expect("it is text");
        }
        globals.look_up(&NAMES, key).expect("the files are intact").and_then(|row| (*row).clone())
    }

    #[test]
    fn the_latest_row_wins_in_any_order_of_partitions() {
        let cases: [(&[Record], Record, Option<&str>); 5] = [
            (&[(0, 1, Some("old"))], (2, 5, Some("new")), Some("new")),
            (&[(1, 1, Some("old"))], (0, 5, Some("new")), Some("new")),
            (&[(0, 1, Some("old"))], (2, 5, None), None),
            (&[(0, 1, Some("old")), (0, 2, None)], (2, 5, Some("new")), Some("new")),
            // Within a partition the offset decides.
            (&[(0, 9, Some("older")), (0, 1, Some("old"))], (2, 5, Some("new")), Some("new")),
        ];
        let folder = TempDirectory::new("global-grown", 256 << 10);
        for globals in both(&folder) {
            for (number, (old, new, expected)) in cases.into_iter().enumerate() {
                for position in 0..=old.len() {
                    let mut records = old.to_vec();
                    records.insert(position, new);
                    let row = apply(&globals, &format!("{number} {position}"), records.clone());
                    assert_eq!(row.as_deref(), expected, "{records:?}");
                }
            }
        }
    }

    #[test]
    fn of_equal_timestamps_the_row_in_the_partition_of_its_key_wins() {
        let globals = Globals(vec![GlobalTable::of(NAMES)]);
        globals.0[0].writer().partitions = Some(3);
        for key in (0..20).map(key) {
            let own = crate::librdkafka::partitions::partition_of(key.as_bytes(), 3);
            let records = (0..3).map(|partition| (partition, 1, Some(if partition == own { "new" } else { "old" })));
            assert_eq!(apply(&globals, &key, records).as_deref(), Some("new"));
        }
    }

    #[test]
    fn a_tombstone_expires_unless_it_hides_a_row() {
        let folder = TempDirectory::new("global-deleted", 256 << 10);
        for globals in both(&folder) {
            let table = &globals.0[0];
            table.writer().is_loaded = true;
            apply(&globals, "moved", [(0, 1, Some("old")), (2, 5, None)]);
            apply(&globals, "deleted", [(2, 5, None)]);
            apply(&globals, "again", [(2, 5, None), (2, 6, Some("new"))]);
            table.expire_tombstones(&mut table.writer(), Instant::now() + TOMBSTONE_RETENTION);
            let rows = ["moved", "deleted", "again"].map(|key| apply(&globals, key, [(0, 1, Some("old"))]));
            assert_eq!(rows, [None, Some("old".to_owned()), Some("new".to_owned())]);
        }
    }

    #[test]
    fn a_row_that_only_the_tombstone_of_another_partition_hides_is_counted_once() {
        let (old, deletion) = ((0, 1, Some("old")), (2, 5, None));
        let cases: [(&[Record], u64); 6] = [
            (&[old, deletion], 1),
            (&[deletion, old], 1),
            (&[old, deletion, (0, 6, None)], 0),
            (&[old, deletion, (2, 6, Some("new"))], 0),
            (&[old, (0, 5, None)], 0),
            (&[old, (2, 5, Some("new"))], 0),
        ];
        let folder = TempDirectory::new("global-undeleted", 256 << 10);
        for globals in both(&folder) {
            for (number, (records, expected)) in cases.into_iter().enumerate() {
                let metrics = Metrics::new();
                apply(&globals, &key(number), records.iter().copied());
                (0..2).for_each(|_| globals.0[0].report_undeleted(&metrics));
                let counted = metrics.drops("names", DropReason::UndeletedRow).load(Ordering::Relaxed);
                assert_eq!(counted, expected, "{records:?}");
            }
        }
    }

    #[test]
    fn a_damaged_table_fails_a_lookup_instead_of_missing_a_row() {
        let folder = TempDirectory::new("global-damaged", 64 << 10);
        let globals = filled(&folder);
        for file in files(folder.path()) {
            let damaged: Vec<u8> = fs::read(&file).expect("it exists").iter().map(|byte| byte ^ 1).collect();
            fs::write(file, damaged).expect("it is writable");
        }
        assert!((0..KEYS).try_for_each(|number| check_row(&globals, number)).is_err());
        assert!(globals.check().is_err());
    }
}
