//! Finds the changelog partitions that need a migration, from the last identity in each.
//!
//! Each partition has its own verdict, because an idle one can still have the identity of an older flow.

use std::collections::{BTreeMap, BTreeSet};

use topology_codec::internal::migration::{
    Force, MigrateRequest, Migration, Returning, remedy, shared_retractions, verdict_of_record,
};
use topology_codec::state_identity::{IncompatibleEdit, KEY, StateIdentity};

use super::missed_records::MissedRecords;
use super::partition::{DeclaredStore, PartitionMigration, windows};
use crate::admin::driver::{Driver, Phase, blocking, error};
use crate::admin::reader::MergingReader;
use crate::admin::replay::is_readable;
use crate::engine::RawRecord;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::STORE_KEY;
use crate::streams::state::identity::{StoreIdentity, TAIL_LENGTH};
use crate::streams::state::store::RESERVED_PREFIX;

/// The key under which a migration records how many instances it has stopped. Restores and earlier releases skip keys
/// with the prefix of checkpoints. The number is the format version.
pub(super) const INSTANCES_KEY: &[u8] = b"\xff\xfftopology-offsets-instances1";

type Tails = BTreeMap<(&'static str, i32), Found>;

/// The state of a processor, compared with the flow of this build.
pub(in crate::admin) struct Survey {
    pub(super) stores: Vec<DeclaredStore>,
    /// The last identity in each changelog partition that has one.
    pub(super) recorded: BTreeMap<(&'static str, i32), StateIdentity>,
    pub(super) outdated: Vec<PartitionMigration>,
    pub(super) missed: MissedRecords,
    /// How many instances the last migration has stopped, if no store has been used since.
    pub(in crate::admin) stopped_instances: usize,
}

/// What has been read from one changelog partition.
#[derive(Default)]
struct Found {
    identity: Option<Vec<u8>>,
    has_entries: bool,
    stopped_instances: usize,
}

/// Fails if any store cannot be migrated, because neither flow could run after a migration of only the others.
pub(super) async fn survey(
    processor: &Processor,
    force: Force,
    driver: &Driver<MigrateRequest>,
) -> Result<Survey, ServiceError> {
    let stores: Vec<DeclaredStore> = processor.streams.identities.iter().map(|it| declared(processor, it)).collect();
    let changelogs: Vec<&'static str> = stores.iter().map(|store| store.changelog).collect();
    let all = read(&changelogs, driver).await?;
    let mut missed = Box::pin(MissedRecords::find(processor, &stores, force, driver)).await?;
    let refuse = |edit: IncompatibleEdit| error(edit, &remedy(processor.application.info.name));
    let mut unusable = missed.unusable(&stores);
    let mut outdated = Vec::new();
    for store in &stores {
        if force == Force::No && matches!(missed.returning.get(store.changelog), Some((Returning::Refused, _))) {
            return Err(refuse(Returning::refusal(&store.identity, store.changelog)));
        }
        if unusable.contains(store.changelog) {
            continue;
        }
        let found = compare(store, &all, force).map_err(refuse)?;
        let is_replaced = found.iter().any(|one| one.migration.rewrites_values() || one.migration.is_derived());
        if force != Force::No && !is_replaced && !Box::pin(is_readable(processor, store.changelog, driver)).await? {
            unusable.insert(store.changelog);
        }
        outdated.extend(found);
    }
    require_identities(&outdated, &all)?;
    let emptied = outdated.iter().filter(|one| one.migration.is_emptied);
    let emptied: Vec<_> = emptied.map(|one| (one.store.changelog, one.partition)).collect();
    let discarded = emptied.iter().map(|(changelog, _)| *changelog).chain(unusable.iter().copied());
    let discarded = with_shared_retractions(discarded.collect(), &stores);
    for store in stores.iter().filter(|store| discarded.contains(store.changelog)) {
        let mut partitions = driver.partitions(&[store.changelog])?;
        // The old identity of an idle partition must not empty those that this flow has written.
        if !unusable.contains(store.changelog) && shared_retractions(&store.identity).next().is_none() {
            partitions
                .retain(|it| emptied.contains(it) || recorded(&all, *it).is_none_or(|recorded| recorded.is_empty));
        }
        outdated.retain(|one| !partitions.contains(&(one.store.changelog, one.partition)));
        outdated.extend(discard(store, &partitions, &all));
    }
    let mut unused = driver.partitions(&changelogs)?;
    unused.retain(|partition| recorded(&all, *partition).is_none() && !discarded.contains(partition.0));
    windows::add_unused(&mut outdated, &unused);
    report_missed(&missed, &stores, &all, &mut outdated);
    let recorded = all.keys().filter_map(|id| Some((*id, recorded(&all, *id)?))).collect();
    let stopped_instances = all.values().map(|found| found.stopped_instances).max().unwrap_or_default();
    missed.skip_derived(processor, &stores, &outdated);
    Ok(Survey { stores, recorded, outdated, missed, stopped_instances })
}

/// Reports the tables that catch up and the discarded records, and adds a store if only the offsets need a migration.
fn report_missed(
    missed: &MissedRecords,
    stores: &[DeclaredStore],
    all: &Tails,
    outdated: &mut Vec<PartitionMigration>,
) {
    for store in stores {
        let is_kept = matches!(missed.returning.get(store.changelog), Some((Returning::Kept, _)));
        let is_listed = outdated.iter().any(|one| one.store.changelog == store.changelog);
        if (is_kept && !is_listed) || (outdated.is_empty() && !missed.in_flight.is_empty()) {
            let recorded = recorded(all, (store.changelog, 0)).unwrap_or_else(|| store.identity.clone());
            outdated.push(PartitionMigration::new(store.clone(), 0, recorded, Migration::keeping(&store.identity)));
        }
        for one in outdated.iter_mut().filter(|one| is_kept && one.store.changelog == store.changelog) {
            one.migration.discarded.push(Returning::missed_deletions(&store.identity));
        }
    }
    let first = outdated.first().map(|one| one.store.changelog);
    for one in outdated.iter_mut().filter(|one| Some(one.store.changelog) == first) {
        one.migration.discarded.extend(missed.lines());
    }
}

fn recorded(all: &Tails, partition: (&'static str, i32)) -> Option<StateIdentity> {
    StateIdentity::read(all.get(&partition)?.identity.as_deref()?)
}

fn compare(store: &DeclaredStore, all: &Tails, force: Force) -> Result<Vec<PartitionMigration>, IncompatibleEdit> {
    let mut outdated = Vec::new();
    for ((_, partition), found) in all.iter().filter(|((topic, _), _)| *topic == store.changelog) {
        let Some(record) = &found.identity else { continue };
        let recorded = StateIdentity::read(record);
        let migration = match (verdict_of_record(&store.identity, record), &recorded) {
            (Err(_), Some(recorded)) if force != Force::No => Some(Migration::forced(&store.identity, recorded)),
            (verdict, _) => verdict?,
        };
        if let Some((migration, recorded)) = migration.zip(recorded) {
            outdated.push(PartitionMigration::new(store.clone(), *partition, recorded, migration));
        }
    }
    Ok(outdated)
}

/// Adds the changelogs of the stores that must be emptied together with these. Stores that share a retraction must
/// agree on its rows.
fn with_shared_retractions(mut discarded: BTreeSet<&'static str>, stores: &[DeclaredStore]) -> BTreeSet<&'static str> {
    for _ in stores {
        let emptied = stores.iter().filter(|store| discarded.contains(store.changelog));
        let names: BTreeSet<&String> = emptied.flat_map(|store| shared_retractions(&store.identity)).collect();
        let sharing =
            stores.iter().filter(|store| shared_retractions(&store.identity).any(|name| names.contains(name)));
        discarded.extend(sharing.map(|store| store.changelog));
    }
    discarded
}

/// Gives these partitions of a store the same migration, which uses none of their values.
fn discard(store: &DeclaredStore, partitions: &[(&'static str, i32)], all: &Tails) -> Vec<PartitionMigration> {
    let typical = partitions
        .iter()
        .filter_map(|it| recorded(all, *it))
        .min_by_key(|recorded| (recorded.grace, recorded.is_empty));
    let typical = typical.unwrap_or_else(|| store.identity.clone());
    let migration = Migration::discarding(&store.identity, &typical);
    let migrations = partitions.iter().map(|partition| {
        let recorded = recorded(all, *partition).unwrap_or_else(|| typical.clone());
        PartitionMigration::new(store.clone(), partition.1, recorded, migration.clone())
    });
    migrations.collect()
}

fn require_identities(outdated: &[PartitionMigration], all: &Tails) -> Result<(), ServiceError> {
    let mut unknown = all.iter().filter(|(_, found)| found.has_entries && found.identity.is_none());
    let unknown = unknown.find(|((topic, _), _)| outdated.iter().any(|one| one.store.changelog == *topic));
    let Some(((topic, partition), _)) = unknown else { return Ok(()) };
    Err(error(
        format!("partition {partition} of `{topic}` has state from before release 0.2.0, whose fields are unknown"),
        "run the previous flow until it has processed a record of that partition; nothing was changed",
    ))
}

/// Reads the end of each partition, and then the whole of those that have no identity there.
async fn read(changelogs: &[&'static str], driver: &Driver<MigrateRequest>) -> Result<Tails, ServiceError> {
    let mut all = Tails::new();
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
            } else if raw.key == Some(INSTANCES_KEY) {
                found.stopped_instances = String::from_utf8_lossy(raw.value.unwrap_or_default()).parse().unwrap_or(0);
            } else if raw.key == Some(STORE_KEY) {
                found.stopped_instances = 0;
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
    let topics = processor.streams.topics.iter().find(|it| it.changelogs.iter().any(|(topic, _)| *topic == changelog));
    let mut layouts = topics.into_iter().flat_map(|topics| &topics.changelogs);
    DeclaredStore {
        changelog,
        identity: store.resolve(&processor.application.enrich_config.settings),
        schema: processor.streams.schemas.iter().find(|schema| schema.changelog == changelog).cloned(),
        keys: layouts.find(|(topic, _)| *topic == changelog).and_then(|(_, layout)| *layout),
        base_type: processor.streams.derivable.iter().find(|it| it.base == changelog).map(|it| it.state_type),
        window_fingerprint: processor.streams.windowed.iter().find(|store| store.0 == changelog).map(|store| store.1),
        partials: store.partials,
        partial_topics: store.partial_topics.clone(),
        inputs: topics.map(|topics| topics.inputs.clone()).unwrap_or_default(),
    }
}
