//! Checks the identity of each store against the one that its changelog has recorded, as the service does when it starts.

use std::collections::BTreeMap;

use codec::internal::migration::verdict_of_record;
use codec::state_identity::{KEY, StateIdentity};
use codegen::internal::services::Store;
use provision::Connection;
use provision::internal::Observed;
use provision::plan::Notice;
use records::Record;
use topology::internal::compatibility::{StateIdentities, StoreChange};
use topology::internal::ir::{Environment, Topology};

use crate::operations::plan::sample::{self, CHECKPOINT, Sample};

/// The key of the checkpoint that a store's own task writes with every commit.
const STORE_CHECKPOINT: &[u8] = b"\xff\xfftopology-offsets";

/// The identity of each store that has one, by its changelog.
pub(super) fn declared<'s>(
    topology: &Topology,
    environment: &Environment,
    stores: &'s [Store<'_>],
) -> BTreeMap<&'s str, StateIdentity> {
    let (mut services, mut all) = (BTreeMap::<_, StateIdentities>::new(), BTreeMap::new());
    for store in stores {
        let (service, stage) = (store.service, store.stage);
        let identities =
            services.entry(&service.name).or_insert_with(|| topology.state_identities(service, Some(environment)));
        let own = identities.values().find(|identity| identity.stage == stage.name.as_str());
        all.extend(own.map(|own| (store.changelog.as_str(), own.clone())));
    }
    all
}

/// The last identity record in each sampled partition, by changelog and oldest first. A service repeats that record often
/// enough for the sample to have it, unless only other tasks write to the changelog; then the first partition is
/// searched.
pub(super) async fn recorded(
    latest: &Sample,
    observed: &Observed,
    connection: &Connection,
) -> BTreeMap<String, Vec<Vec<u8>>> {
    let mut all = BTreeMap::new();
    for (topic, partitions) in latest {
        let last =
            partitions.values().filter_map(|tail| tail.iter().rfind(|record| record.key.as_deref() == Some(KEY)));
        let mut last: Vec<&Record> = last.collect();
        last.sort_by_key(|record| record.timestamp);
        all.insert(topic.clone(), last.into_iter().filter_map(|record| record.value.clone()).collect::<Vec<_>>());
    }
    let unknown = latest.iter().filter(|(topic, partitions)| all[*topic].is_empty() && sample::is_partial(partitions));
    let found = sample::search(KEY, unknown.map(|(topic, _)| topic.as_str()).collect(), observed, connection).await;
    all.extend(found.into_iter().map(|(topic, value)| (topic, vec![value])));
    all
}

/// Whether the sample of a changelog shows that the task of its store has run.
pub(super) fn is_used(sample: Option<&BTreeMap<i32, Vec<Record>>>) -> bool {
    let mut keys = sample.into_iter().flat_map(BTreeMap::values).flatten().filter_map(|record| record.key.as_deref());
    keys.any(|key| key == STORE_CHECKPOINT || !key.starts_with(CHECKPOINT))
}

/// The notices for a store whose state has no identity.
pub(super) fn adoption(store: &Store<'_>, own: &StateIdentity) -> Vec<Notice> {
    let (processor, stage) = (store.service.name.to_string(), store.stage.name.to_string());
    let mut notices = vec![Notice::StateIdentityNotChecked { processor: processor.clone() }];
    notices.extend(own.deletes_empty_groups().then_some(Notice::EmptyGroupsRemain { processor, stage }));
    notices
}

/// What an accepted edit does to a store. Any partition can need a migration. Other edits are compared with the newest
/// record, because an idle partition still has the identity of an earlier flow.
pub(super) fn change(own: &StateIdentity, records: &[Vec<u8>]) -> Option<StoreChange> {
    let mut recorded: Vec<StateIdentity> = records.iter().filter_map(|record| StateIdentity::read(record)).collect();
    let changes = recorded.iter().filter_map(|recorded| StoreChange::between(own, recorded));
    let migration = changes
        .filter(|change| change.migration.is_some())
        .max_by_key(|change| (change.needs_migration(), change.rewrites_values(), change.verbs.len()));
    migration.or_else(|| {
        let is_empty = recorded.iter().all(|recorded| recorded.is_empty);
        let newest = recorded.pop()?;
        let with_entries = StoreChange::between(own, &StateIdentity { is_empty, ..newest.clone() });
        with_entries.filter(|change| change.migration.is_none()).or_else(|| StoreChange::between(own, &newest))
    })
}

/// The notice for the first recorded identity that the store cannot continue from.
pub(super) fn check(store: &Store<'_>, own: &StateIdentity, records: &[Vec<u8>]) -> Option<Notice> {
    let edit = records.iter().find_map(|record| verdict_of_record(own, record).err())?;
    Some(Notice::RebuildRequired { processor: store.service.name.to_string(), stage: edit.stage, reason: edit.reason })
}
