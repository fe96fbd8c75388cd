//! Global tables: topics that every instance holds in full, so that a record can be joined with any row.
//!
//! Other tables are partitioned, and move with their partitions. A global table is shared by all tasks and is outside
//! any transaction: a record sees the rows that the table has when the record is processed.

pub(crate) mod follow;

use std::any::Any;
use std::borrow::Borrow as _;
use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::{fmt, io};

use crate::engine::{Failure, RawRecord};
use crate::schema::format::{Format, Nothing};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::scratch::ScratchStore;
use crate::streams::state::key::Key;

/// A value of the topic's value type.
type Row = Arc<dyn Any + Send + Sync>;
/// Decodes a record into its key, in state-store encoding, and its value; `None` for a tombstone.
type Read = Box<dyn Fn(&RawRecord<'_>) -> Result<(Vec<u8>, Option<Row>), Failure> + Send + Sync>;

/// All global tables of a service.
#[derive(Debug, Default)]
pub(crate) struct Globals(pub(crate) Vec<GlobalTable>);

/// A topic that is held in full.
pub(crate) struct GlobalTable {
    pub(crate) schemas: TopicSchemas,
    read: Read,
    rows: Rows,
}

enum Rows {
    Memory(RwLock<HashMap<Vec<u8>, Row>>),
    /// The values as they are in the topic. Each lookup decodes one.
    Disk(ScratchStore),
}

impl Globals {
    pub(crate) fn get(&self, topic: &str) -> Option<&GlobalTable> {
        self.0.iter().find(|table| table.schemas.topic == topic)
    }

    /// The row of a key, if there is one.
    pub(crate) fn look_up<K: Key, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
    ) -> io::Result<Option<Arc<V::Value>>> {
        let Some(table) = self.get(topic.name()) else { return Ok(None) };
        let mut bytes = Vec::new();
        K::write(key, &mut bytes);
        match &table.rows {
            Rows::Memory(rows) => {
                let row = rows.read().unwrap_or_else(PoisonError::into_inner).get(&bytes).cloned();
                Ok(row.and_then(|row| row.downcast().ok()))
            }
            Rows::Disk(store) => {
                store.get(&bytes, |value| V::decode(Some(value), &table.schemas.value).ok().map(Arc::new))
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
        Self { schemas, read: Box::new(read), rows: Rows::Memory(RwLock::default()) }
    }

    /// Moves an empty table to disk.
    pub(crate) fn attach(&mut self, directory: &StateDirectory) -> io::Result<()> {
        self.rows = Rows::Disk(ScratchStore::open(directory, &format!("{}.global", self.schemas.topic))?);
        Ok(())
    }

    /// Applies the next record of the topic.
    pub(crate) fn put(&self, raw: &RawRecord<'_>) -> Result<(), Failure> {
        let (key, row) = (self.read)(raw)?;
        match &self.rows {
            Rows::Disk(store) => store.put(&key, raw.value),
            Rows::Memory(rows) => {
                let mut rows = rows.write().unwrap_or_else(PoisonError::into_inner);
                drop(if let Some(row) = row { rows.insert(key, row) } else { rows.remove(&key) });
            }
        }
        Ok(())
    }
}

impl fmt::Debug for GlobalTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GlobalTable").field("topic", &self.schemas.topic).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::record::owned::OwnedRecord;
    use crate::schema::format::{Nullable, Utf8};
    use crate::streams::state::disk::tests::{Folder, files};

    const NAMES: Topic<Utf8, Nullable<Utf8>> = Topic::new("names");
    const KEYS: usize = 3000;

    /// Some keys are too long to be their own names on disk.
    fn key(number: usize) -> String {
        format!("{number:0width$}", width = number % 40)
    }

    /// A table that is many times its budget, in which every third row was deleted and the others were updated.
    fn filled(folder: &Folder) -> Globals {
        let mut table = GlobalTable::of(NAMES);
        table.attach(folder.directory()).expect("the folder is writable");
        let updates = (0..KEYS).map(|number| (number, (number % 3 > 0).then(|| format!("name {number}"))));
        for (number, value) in (0..KEYS).map(|number| (number, Some("old".to_owned()))).chain(updates) {
            let (key, value) = (Some(key(number).into_bytes()), value.map(String::into_bytes));
            let record = OwnedRecord { partition: 0, offset: 0, timestamp: None, key, value, headers: Vec::new() };
            table.put(&RawRecord::given(&record)).expect("it is text");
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
        let folder = Folder::new("global", 256 << 10);
        let globals = filled(&folder);
        (0..KEYS).try_for_each(|number| check_row(&globals, number)).expect("the files are intact");
        assert!(!files(folder.path()).is_empty());
        drop(globals);
        assert_eq!(files(folder.path()).len(), 0);
    }

    #[test]
    fn a_damaged_table_fails_a_lookup_instead_of_missing_a_row() {
        let folder = Folder::new("global-damaged", 64 << 10);
        let globals = filled(&folder);
        for file in files(folder.path()) {
            let damaged: Vec<u8> = fs::read(&file).expect("it exists").iter().map(|byte| byte ^ 1).collect();
            fs::write(file, damaged).expect("it is writable");
        }
        assert!((0..KEYS).try_for_each(|number| check_row(&globals, number)).is_err());
        assert!(globals.check().is_err());
    }
}
