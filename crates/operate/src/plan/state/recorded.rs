//! Checks the schemas of a store against those that its changelog has recorded.
//!
//! A value stays in its old schema until its key changes, so the last commit does not show which schemas are in use. The whole
//! changelog is read, as the service would read it. That happens only until the new version has committed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use codec::state_identity::{self, StateIdentity};
use codec::state_schema::{Chunk, ELEMENT_KEY, Mismatch, SCHEMA_KEY, StateSchema, are_equivalent};
use codegen::internal::services::Store;
use provision::Connection;
use provision::internal::Observed;
use provision::plan::Notice;
use records::Record;
use records::partitions::PartitionId;
use topology::internal::compatibility::{RowSchemas, Unreadable};
use topology::internal::ir::{StoredRows, Topology};

use crate::log;
use crate::operations::plan::read;
use crate::operations::plan::sample::CHECKPOINT;

/// The time limit for one changelog.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// What remains of a changelog partition after compaction.
#[derive(Default)]
struct PartitionContent {
    /// The recorded schemas, by record key.
    schemas: BTreeMap<Vec<u8>, StateSchema>,
    /// The fingerprint of each value that differs from the store's current fingerprint, by a hash of the value's key.
    outdated: HashMap<u64, Option<u32>>,
    identity: Option<StateIdentity>,
    hasher: RandomState,
}

/// The notice about what happens to a store's state at its next start; `None` if the state is read unchanged.
pub(super) async fn check(
    (topology, store, rows): (&Topology, &Store<'_>, &StoredRows),
    identity: Option<&StateIdentity>,
    observed: &Observed,
    connection: &Connection,
) -> Option<Notice> {
    let topic = store.changelog.to_string();
    let partitions = read::partitions([topic.as_str()].into_iter(), observed, usize::MAX);
    let Ok(Ok(mut contents)) = tokio::time::timeout(READ_TIMEOUT, contents(store, &partitions, connection)).await
    else {
        return Some(Notice::StateSchemaNotChecked { topic });
    };
    // The functions of an aggregation are compared in the order of the manifest.
    for PartitionContent { schemas, identity: recorded, .. } in contents.values_mut() {
        let order = recorded.as_ref().zip(identity).and_then(|(recorded, own)| recorded.order_of(own));
        for schema in schemas.values_mut() {
            schema.reorder(order.as_deref().unwrap_or_default());
        }
    }
    if contents.values().any(|content| content.has_unknown_schema(store)) {
        return Some(super::notice(store));
    }
    let reader = topology.row_schemas(rows);
    // Most partitions record the same schemas, which are parsed only once.
    let mut versions: Vec<(&StateSchema, RowSchemas)> = Vec::new();
    for recorded in contents.values().flat_map(|content| content.schemas.values()) {
        if versions.iter().all(|(known, _)| *known != recorded) {
            versions.push((recorded, RowSchemas::recorded(recorded)));
        }
    }
    let writers: Vec<&StateSchema> = contents.values().flat_map(|content| content.writers(store.form)).collect();
    let mut incompatibility = None;
    for (writer, schemas) in versions.iter().filter(|(version, _)| writers.contains(version)) {
        let is_unconverted = are_equivalent(writer.fingerprint, store.form);
        let outcome = if is_unconverted { reader.reads_unconverted(schemas) } else { reader.reads(schemas) };
        let aliases = |_| versions.iter().try_for_each(|(_, renamer)| reader.retains_aliases(schemas, renamer));
        let reason = match outcome.and_then(aliases) {
            // The flow has changed, not a schema.
            Err(Unreadable::Accumulator(Mismatch::Definition)) => return Some(super::notice(store)),
            Err(Unreadable::Layout) if rows.accumulator.is_some() => return Some(super::notice(store)),
            Err(reason) => Some(reason.to_string()),
            Ok(()) if writer.can_evolve || is_unconverted => None,
            Ok(()) => Some("the flow retracts or joins these rows in their serialized form".to_owned()),
        };
        incompatibility = incompatibility.or(reason);
    }
    let is_converted =
        contents.values().any(|content| content.outdated.values().any(|fingerprint| content.is_recorded(*fingerprint)));
    let stage = (!store.service.is_aggregate()).then(|| store.stage.name.to_string());
    (is_converted || incompatibility.is_some()).then(|| Notice::StateSchemaChanged {
        service: store.service.name.to_string(),
        stage,
        incompatibility,
    })
}

async fn contents(
    store: &Store<'_>,
    partitions: &[PartitionId],
    connection: &Connection,
) -> Result<BTreeMap<i32, PartitionContent>, records::Error> {
    let mut reader = log::read_from(partitions, connection, |_, bounds| bounds.first)?;
    let mut contents = BTreeMap::<i32, PartitionContent>::new();
    while let Some(record) = reader.next().await? {
        contents.entry(record.place.partition).or_default().add(record, store);
    }
    Ok(contents)
}

impl PartitionContent {
    fn add(&mut self, Record { key, value, .. }: Record, store: &Store<'_>) {
        let key = key.unwrap_or_default();
        if key.starts_with(SCHEMA_KEY) {
            match value.as_deref().and_then(StateSchema::read) {
                Some(schema) => self.schemas.insert(key, schema),
                None => self.schemas.remove(&key),
            };
        } else if key == state_identity::KEY {
            self.identity = value.as_deref().and_then(StateIdentity::read);
        } else if key.starts_with(ELEMENT_KEY) {
            let fingerprint = value.and_then(|value| Chunk::split(&value).fingerprint);
            match fingerprint.filter(|fingerprint| !are_equivalent(*fingerprint, store.form)) {
                Some(fingerprint) => self.outdated.insert(self.hasher.hash_one(&key), Some(fingerprint)),
                None => self.outdated.remove(&self.hasher.hash_one(&key)),
            };
        } else if !key.starts_with(CHECKPOINT) {
            let hash = self.hasher.hash_one(&key);
            match value.filter(|value| !store.can_read(value)) {
                Some(value) => self.outdated.insert(hash, value.first_chunk().copied().map(u32::from_be_bytes)),
                None => self.outdated.remove(&hash),
            };
        }
    }

    fn fingerprints(&self) -> BTreeSet<Option<u32>> {
        self.outdated.values().copied().collect()
    }

    fn is_recorded(&self, fingerprint: Option<u32>) -> bool {
        let has_it = |schema: &StateSchema| fingerprint.is_some_and(|own| are_equivalent(own, schema.fingerprint));
        self.schemas.values().any(has_it)
    }

    fn has_unknown_schema(&self, store: &Store<'_>) -> bool {
        let is_known = |fingerprint: Option<u32>| {
            self.is_recorded(fingerprint) || fingerprint.is_some_and(|fingerprint| store.is_unversioned(fingerprint))
        };
        !self.fingerprints().into_iter().all(is_known)
    }

    /// The schemas that the values of this partition may have been written with.
    fn writers(&self, own: u32) -> impl Iterator<Item = &StateSchema> {
        let used: Vec<u32> = self.fingerprints().into_iter().flatten().chain([own]).collect();
        self.schemas.values().filter(move |schema| used.iter().any(|used| are_equivalent(*used, schema.fingerprint)))
    }
}
