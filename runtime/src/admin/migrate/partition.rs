//! Migrates one changelog partition: collects the latest value of each key in a temporary store, and converts those.
//!
//! Records keep their timestamps, which are part of the state.

mod rewrite;
pub(super) mod windows;

use std::collections::BTreeMap;
use std::io;

use topology_codec::internal::migration::{Migration, NULLABLE_SUM, field_sources};
use topology_codec::state_identity::{self, StateIdentity};
use topology_codec::state_schema::{SCHEMA_KEY, StateSchema, WRITER_KEY};

use super::{disk_error, needs_rebuild};
use crate::admin::driver::error;
use crate::admin::replay::BaseRows;
use crate::admin::writer::StateRecord;
use crate::engine::RawRecord;
use crate::service::ServiceError;
use crate::streams::checkpoint::{STORE_KEY, with_added_keys};
use crate::streams::erased::StateType;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::scratch::ScratchStore;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::evolution::partials::{PartialLayout, PartialType};
use crate::streams::state::evolution::{FieldMigration, StoreSchema};
use crate::streams::state::key::KeyLayout;
use crate::streams::state::store::RESERVED_PREFIX;
use crate::streams::watermark::checkpoint::{self, Checkpoint};

/// A store as this build declares it.
#[derive(Clone)]
pub(in crate::admin) struct DeclaredStore {
    pub(in crate::admin) changelog: &'static str,
    pub(super) identity: StateIdentity,
    pub(super) schema: Option<StoreSchema>,
    pub(super) keys: Option<KeyLayout>,
    /// The state that has the store, if other stages can be derived from its rows.
    pub(super) base_type: Option<StateType>,
    pub(super) window_fingerprint: Option<u32>,
    pub(super) partials: Option<PartialType>,
    pub(super) partial_topics: Vec<&'static str>,
    /// The topics that its sub-topology reads.
    pub(super) inputs: Vec<&'static str>,
}

pub(in crate::admin) struct PartitionMigration {
    pub(in crate::admin) store: DeclaredStore,
    pub(in crate::admin) partition: i32,
    pub(in crate::admin) migration: Migration,
    pub(super) recorded: StateIdentity,
    /// The layouts of the partial aggregates in flight that its task must convert, and the latest time of any.
    pub(super) earlier_partials: Vec<PartialLayout>,
    pub(super) latest_in_flight: Option<i64>,
    content: StoredContent,
}

/// The content of a changelog partition, as far as it has been read.
#[derive(Default)]
struct StoredContent {
    /// The accumulators and elements, each preceded by its timestamp; `None` unless they are rewritten.
    entries: Option<ScratchStore>,
    /// The rows for a derivation, if they are not rewritten.
    rows: Option<BaseRows>,
    log: rewrite::LogSummary,
    has_elements: bool,
    schemas: BTreeMap<Vec<u8>, StateSchema>,
    last_fingerprint: Option<u32>,
    checkpoint: Checkpoint,
    /// The offset checkpoint, which has the number of keys.
    offsets: Option<Vec<u8>>,
    /// The latest timestamp of an accumulator, which is the stream time of a store without a watermark.
    stream_time: Option<i64>,
}

type RecordSink<'s> = &'s mut dyn FnMut(StateRecord<'_>) -> Result<(), ServiceError>;

impl PartitionMigration {
    pub(super) fn new(store: DeclaredStore, partition: i32, recorded: StateIdentity, migration: Migration) -> Self {
        let content = StoredContent::default();
        Self { store, partition, migration, recorded, earlier_partials: Vec::new(), latest_in_flight: None, content }
    }

    /// The migration that only writes the identity of a partition again.
    pub(super) fn unchanged(store: DeclaredStore, partition: i32, recorded: Option<StateIdentity>) -> Self {
        let recorded = recorded.unwrap_or_else(|| StateIdentity { is_empty: true, ..store.identity.clone() });
        let migration = Migration { fields: Vec::new(), ..Migration::keeping(&store.identity) };
        Self::new(store, partition, recorded, migration)
    }

    /// The schema of the last value that was read.
    pub(super) fn last_schema(&self) -> Option<&StateSchema> {
        self.content.schemas.values().find(|schema| Some(schema.fingerprint) == self.content.last_fingerprint)
    }

    /// Creates the temporary store, if this one of `count` partitions needs one. Call it before the first record.
    pub(super) fn open(&mut self, directory: &StateDirectory, count: usize) -> io::Result<()> {
        if self.migration.rewrites_values() {
            let name = format!("{}-{}.migrate", self.store.changelog, self.partition);
            self.content.entries = Some(ScratchStore::open(directory, &name)?);
        } else if let Some(state_type) = self.store.base_type.filter(|_| self.migration.derivation.is_some()) {
            // The derived stores need the other half of the memory.
            let rows = BaseRows::new((self.store.changelog, state_type), self.partition, directory, 2 * count);
            self.content.rows = Some(rows);
        }
        Ok(())
    }

    /// The unchanged rows, if they were collected for a derivation.
    pub(in crate::admin) fn take_rows(&mut self) -> Option<BaseRows> {
        self.content.rows.take()
    }

    /// Takes over what `earlier` has read of the same partition, in place of [`open`](Self::open).
    pub(super) fn continue_from(&mut self, earlier: Self) {
        self.content = earlier.content;
    }

    pub(super) fn observe(&mut self, raw: &RawRecord<'_>) -> Result<(), ServiceError> {
        let key = raw.key.unwrap_or_default();
        self.content.log.observe(raw);
        if let Some(rows) = &mut self.content.rows {
            rows.observe(key, raw.value, raw.timestamp);
        }
        if key == checkpoint::KEY {
            let checkpoint = raw.value.map(Checkpoint::read).transpose().map_err(|_| self.unreadable())?;
            self.content.checkpoint = checkpoint.unwrap_or_default();
        } else if key == STORE_KEY {
            self.content.offsets = raw.value.map(<[u8]>::to_vec);
        } else if key.starts_with(SCHEMA_KEY) {
            self.content.schemas.remove(key);
            self.content.schemas.extend(raw.value.and_then(StateSchema::read).map(|schema| (key.to_vec(), schema)));
        } else if ElementStore::owns(key) {
            self.content.has_elements = true;
            self.content.put(key, raw);
        } else if !key.starts_with(RESERVED_PREFIX) {
            let fingerprint = raw.value.and_then(<[u8]>::first_chunk).map(|bytes| u32::from_be_bytes(*bytes));
            self.content.last_fingerprint = fingerprint.or(self.content.last_fingerprint);
            self.content.stream_time = self.content.stream_time.max(raw.timestamp);
            self.content.put(key, raw);
        }
        Ok(())
    }

    /// Fails if windows have closed whose results the old flow has yet to emit, and the new flow would close others.
    pub(super) fn check_due_results(&self) -> Result<(), ServiceError> {
        let Migration { window, longer_grace, .. } = &self.migration;
        if !self.content.checkpoint.is_interrupted || (window.is_none() && longer_grace.is_none()) {
            return Ok(());
        }
        Err(error(
            format!("the instances stopped while they emitted the due results of partition {}", self.partition),
            "run the previous version until it has emitted them, then run the command again; nothing was changed",
        ))
    }

    /// Passes the records of the migration to `sink`, and returns the number of accumulators among them.
    pub(in crate::admin) fn convert(&self, sink: RecordSink<'_>) -> Result<u64, ServiceError> {
        let mut count = 0;
        if let Some((entries, fingerprint)) = self.content.entries.as_ref().zip(self.fingerprint_without_schema()) {
            count = self.replace_fingerprints(entries, fingerprint, sink)?;
        } else if let Some(entries) = &self.content.entries {
            let own = self.store.schema.as_ref();
            self.content.schemas.keys().try_for_each(|key| sink(self.record(key, None, None)))?;
            own.map_or(Ok(()), |own| sink(self.record(&own.key(), Some(&own.to_record()), None)))?;
            count = if self.migration.is_emptied {
                self.delete_entries(entries, sink)?
            } else {
                self.convert_entries(entries, own.ok_or_else(|| self.unreadable())?, sink)?
            };
            sink(self.record(WRITER_KEY, own.map(|own| own.id.to_be_bytes().to_vec()).as_deref(), None))?;
        }
        let watermark = self.content.checkpoint.watermark.or(self.content.stream_time).unwrap_or(i64::MIN);
        let identity = self.migration.identity(&self.store.identity, &self.recorded, watermark);
        let mut identity = identity.map_err(needs_rebuild)?;
        PartialLayout::record(&self.earlier_partials, &mut identity);
        sink(self.record(state_identity::KEY, Some(&identity.to_bytes()), None))?;
        Ok(count)
    }

    fn convert_entries(
        &self,
        entries: &ScratchStore,
        own: &StoreSchema,
        sink: RecordSink<'_>,
    ) -> Result<u64, ServiceError> {
        let sources = field_sources(&self.store.identity, &self.recorded);
        let mut fields = FieldMigration::new(own, sources, &self.content.schemas, self.content.last_fingerprint);
        let identity = &self.store.identity;
        let is_null = |name: &str| identity.properties.contains_key(&format!("{NULLABLE_SUM}{name}"));
        fields.nullable_sums = identity.fields.iter().map(|field| is_null(&field.name)).collect();
        let mut added = 0;
        // The tombstones come first, because an element can move to the old key of another.
        if self.content.has_elements {
            each_entry(entries, |key, _, time| {
                let is_obsolete = ElementStore::owns(key) && fields.element_key(key).as_deref() != Some(key);
                if is_obsolete { sink(self.record(key, None, Some(time))) } else { Ok(()) }
            })?;
        }
        let mut count = 0;
        each_entry(entries, |key, value, time| {
            if ElementStore::owns(key) {
                let Some(key) = fields.element_key(key) else {
                    added -= 1;
                    return Ok(());
                };
                let value = fields.element(&key, value).ok_or_else(|| self.unreadable())?;
                return sink(self.record(&key, Some(&value), Some(time)));
            }
            let record_key = self.store.keys.and_then(|layout| layout.record_key(key)).unwrap_or_default();
            let (value, moved) = fields.accumulator(record_key, value).ok_or_else(|| self.unreadable())?;
            for (old, new) in moved {
                added += 1;
                let (time, element) =
                    entries.get(&old, decode).map_err(disk_error)?.ok_or_else(|| self.unreadable())?;
                sink(self.record(&new, Some(&element), Some(time)))?;
            }
            count += 1;
            sink(self.record(key, Some(&value), Some(time)))
        })?;
        self.recount(added, sink).map(|()| count)
    }

    fn delete_entries(&self, entries: &ScratchStore, sink: RecordSink<'_>) -> Result<u64, ServiceError> {
        let mut count = 0;
        let mut added = 0;
        each_entry(entries, |key, _, time| {
            count += u64::from(!ElementStore::owns(key));
            added -= 1;
            sink(self.record(key, None, Some(time)))
        })?;
        self.recount(added, sink).map(|()| count)
    }

    /// Corrects the key count, with which a restore verifies a copy of the partition on another cluster.
    fn recount(&self, added: i64, sink: RecordSink<'_>) -> Result<(), ServiceError> {
        let checkpoint =
            self.content.offsets.as_deref().filter(|_| added != 0).and_then(|old| with_added_keys(old, added));
        checkpoint.map_or(Ok(()), |checkpoint| sink(self.record(STORE_KEY, Some(&checkpoint), None)))
    }

    fn record<'r>(&self, key: &'r [u8], value: Option<&'r [u8]>, timestamp: Option<i64>) -> StateRecord<'r> {
        StateRecord { topic: self.store.changelog, partition: Some(self.partition), key, value, timestamp }
    }

    fn unreadable(&self) -> ServiceError {
        needs_rebuild(format!(
            "cannot migrate stage `{}`: partition {} of `{}` has a value whose schema is unknown or has changed incompatibly",
            self.migration.stage, self.partition, self.store.changelog
        ))
    }
}

impl StoredContent {
    fn put(&self, key: &[u8], raw: &RawRecord<'_>) {
        let Some(entries) = &self.entries else { return };
        let time = raw.timestamp.unwrap_or_default().to_be_bytes();
        entries.put(key, raw.value.map(|value| [&time[..], value].concat()).as_deref());
    }
}

fn each_entry(
    entries: &ScratchStore,
    mut visit: impl FnMut(&[u8], &[u8], i64) -> Result<(), ServiceError>,
) -> Result<(), ServiceError> {
    entries.each(decode, |key, (time, value)| visit(key, &value, time).map_err(io::Error::other)).map_err(disk_error)
}

fn decode(entry: &[u8]) -> Option<(i64, Vec<u8>)> {
    entry.split_first_chunk().map(|(time, value)| (i64::from_be_bytes(*time), value.to_vec()))
}
