//! Finds the changelog partitions that need a migration, from the last identity in each.
//!
//! Each partition has its own verdict, because an idle one can still have the identity of an older flow.

use std::collections::BTreeMap;

use topology_codec::internal::migration::{MigrateRequest, verdict_of_record};
use topology_codec::state_identity::{KEY, StateIdentity};

use super::needs_rebuild;
use super::partition::{DeclaredStore, PartitionMigration, windows};
use crate::admin::driver::{Driver, Phase, blocking, error};
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::state::identity::{StoreIdentity, TAIL_LENGTH};
use crate::streams::state::store::RESERVED_PREFIX;

/// What has been read from one changelog partition.
#[derive(Default)]
struct Found {
    identity: Option<Vec<u8>>,
    has_entries: bool,
}

/// Fails if any store has to be rebuilt, because neither flow could run after a migration of only the others.
pub(super) async fn outdated(
    processor: &Processor,
    driver: &Driver<MigrateRequest>,
) -> Result<Vec<PartitionMigration>, ServiceError> {
    let changelogs: Vec<&'static str> = processor.streams.identities.iter().map(|store| store.changelog).collect();
    let all = read(&changelogs, driver).await?;
    let mut outdated = Vec::new();
    for store in processor.streams.identities.iter().map(|store| declared(processor, store)) {
        let before = outdated.len();
        let mut partitions = all.iter().filter(|((topic, _), _)| *topic == store.changelog);
        for ((_, partition), found) in partitions.clone() {
            let Some(record) = &found.identity else { continue };
            let migration = verdict_of_record(&store.identity, record).map_err(needs_rebuild)?;
            if let Some((migration, recorded)) = migration.zip(StateIdentity::read(record)) {
                outdated.push(PartitionMigration::new(store.clone(), *partition, recorded, migration));
            }
        }
        let unknown = partitions.find(|(_, found)| found.has_entries && found.identity.is_none());
        if let Some(((topic, partition), _)) = unknown.filter(|_| outdated.len() > before) {
            return Err(error(
                format!(
                    "partition {partition} of `{topic}` has state from before release 0.2.0, whose fields are unknown"
                ),
                "run the previous flow until it has processed a record of that partition; nothing was changed",
            ));
        }
    }
    let mut unused = driver.partitions(&changelogs)?;
    unused.retain(|partition| all.get(partition).is_none_or(|found| found.identity.is_none()));
    windows::add_unused(&mut outdated, &unused);
    Ok(outdated)
}

/// Reads the end of each partition, and then the whole of those that have no identity there.
async fn read(
    changelogs: &[&'static str],
    driver: &Driver<MigrateRequest>,
) -> Result<BTreeMap<(&'static str, i32), Found>, ServiceError> {
    let mut all: BTreeMap<(&'static str, i32), Found> = BTreeMap::new();
    let mut unknown = driver.partitions(changelogs)?;
    for length in [TAIL_LENGTH, i64::MAX] {
        if unknown.is_empty() {
            break;
        }
        let mut reader = blocking(|| MergingReader::open_tails(&driver.config, &unknown, length))?;
        let observe = |topic, raw: &RawRecord<'_>| {
            let found = all.entry((topic, raw.partition)).or_default();
            found.has_entries |= !raw.key.unwrap_or_default().starts_with(RESERVED_PREFIX);
            if raw.key == Some(KEY) {
                found.identity = raw.value.map(<[u8]>::to_vec);
            }
            Ok(())
        };
        driver.read(&mut reader, Phase::Comparing, observe).await?;
        unknown.retain(|partition| all.get(partition).is_none_or(|found| found.identity.is_none()));
    }
    Ok(all)
}

fn declared(processor: &Processor, store: &StoreIdentity) -> DeclaredStore {
    let changelog = store.changelog;
    let mut layouts = processor.streams.topics.iter().flat_map(|topics| &topics.changelogs);
    DeclaredStore {
        changelog,
        identity: store.resolve(&processor.application.enrich_config.settings),
        schema: processor.streams.schemas.iter().find(|schema| schema.changelog == changelog).cloned(),
        keys: layouts.find(|(topic, _)| *topic == changelog).and_then(|(_, layout)| *layout),
        window_fingerprint: processor.streams.windowed.iter().find(|store| store.0 == changelog).map(|store| store.1),
    }
}
