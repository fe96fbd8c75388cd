//! Checks the schemas of a store against those that its changelog has recorded.
//!
//! A value stays in its old schema until its key changes, so the last commit does not show which schemas are in use. The whole
//! changelog is read, as the service would read it. That happens only until the new version has committed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use codec::state_schema::{SCHEMA_KEY, StateSchema};
use codegen::services::Store;
use provision::plan::Notice;
use provision::{Connection, Observed};
use records::Record;
use records::partitions::PartitionId;
use topology::Topology;
use topology::compatibility::RowSchemas;
use topology::ir::StoredRows;

use crate::planning::latest::CHECKPOINT;
use crate::planning::read;

/// The time limit for one changelog.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// What remains of a changelog partition after compaction.
#[derive(Default)]
struct Content {
    /// By the keys of their records.
    schemas: BTreeMap<Vec<u8>, StateSchema>,
    /// The fingerprint of each value that does not have the store's own, by a hash of its key.
    outdated: HashMap<u64, Option<u32>>,
    hasher: RandomState,
}

/// What happens to the state of a store at its next start; `None` if it is read as it is.
pub(super) async fn check(
    (topology, store, rows): (&Topology, &Store<'_>, &StoredRows),
    observed: &Observed,
    connection: &Connection,
) -> Option<Notice> {
    let topic = store.changelog.to_string();
    let partitions = read::partitions([topic.as_str()].into_iter(), observed, usize::MAX);
    let Ok(Ok(contents)) = tokio::time::timeout(READ_TIMEOUT, contents(store, &partitions, connection)).await else {
        return Some(Notice::StateSchemaNotChecked { topic });
    };
    if contents.values().any(Content::has_unknown_schema) {
        return Some(super::notice(store));
    }
    let reader = RowSchemas::declared(topology, rows);
    let writers: BTreeMap<_, _> = contents.values().flat_map(|content| content.writers(store.form)).collect();
    let incompatibility = writers.values().find_map(|writer| match reader.reads(&RowSchemas::recorded(writer)) {
        Err(reason) => Some(reason.to_string()),
        Ok(_) if writer.can_evolve || writer.fingerprint == store.form => None,
        Ok(_) => Some("the flow retracts or joins these rows in their serialized form".to_owned()),
    });
    let is_converted = contents.values().any(|content| !content.outdated.is_empty());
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
) -> Result<BTreeMap<i32, Content>, records::Error> {
    let mut reader = read::open(partitions, connection, |_, bounds| bounds.first)?;
    let mut contents = BTreeMap::<i32, Content>::new();
    while let Some(record) = reader.next().await? {
        contents.entry(record.place.partition).or_default().add(record, store);
    }
    Ok(contents)
}

impl Content {
    fn add(&mut self, Record { key, value, .. }: Record, store: &Store<'_>) {
        let key = key.unwrap_or_default();
        if key.starts_with(SCHEMA_KEY) {
            match value.as_deref().and_then(StateSchema::read) {
                Some(schema) => self.schemas.insert(key, schema),
                None => self.schemas.remove(&key),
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

    fn has_unknown_schema(&self) -> bool {
        let is_recorded = |fingerprint| self.schemas.values().any(|schema| Some(schema.fingerprint) == fingerprint);
        !self.fingerprints().into_iter().all(is_recorded)
    }

    /// The schemas that its values may have, by their keys.
    fn writers(&self, own: u32) -> impl Iterator<Item = (&Vec<u8>, &StateSchema)> {
        let used = self.fingerprints();
        self.schemas
            .iter()
            .filter(move |(_, schema)| schema.fingerprint == own || used.contains(&Some(schema.fingerprint)))
    }
}
