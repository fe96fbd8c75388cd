//! Backfills single fields: combines the replayed and the stored rows of an aggregation, and derives what follows from them.

use std::collections::BTreeMap;
use std::env::temp_dir;
use std::io;
use std::path::Path;

use tokio::runtime::Handle;
use topology_codec::admin::ReplayRequest;
use topology_codec::admin::internal::BackfillRequest;

use super::base_rows::BaseRows;
use super::derive::Recomputation;
use super::diff::{ComparedRow, StateDiff};
use super::flow::Flow;
use super::identities::Identities;
use super::spill_error;
use crate::admin::driver::{Driver, error};
use crate::admin::schemas::RecordedSchemas;
use crate::engine::flow_settings::FlowSettings;
use crate::processor::Processor;
use crate::record::owned::OwnedRecord;
use crate::service::ServiceError;
use crate::streams::derivable::DerivableBranch;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::evolution::{FieldSplice, SchemaCatalog};
use crate::streams::state::store::RESERVED_PREFIX;

const UNREADABLE: &str = "the schema of a stored value is unknown or has changed incompatibly";

/// The aggregations of which only some fields are backfilled.
pub(super) struct FieldBackfill {
    /// The name of the stage and its fields, by changelog.
    stores: BTreeMap<&'static str, (String, FieldSplice)>,
    branches: Vec<DerivableBranch>,
    settings: FlowSettings,
}

impl FieldBackfill {
    /// `None` if all stores are backfilled as a whole.
    pub(super) fn new(processor: &mut Processor, scope: &BackfillRequest) -> Result<Option<Self>, ServiceError> {
        let settings = processor.application.enrich_config.settings.clone();
        let mut stores = BTreeMap::new();
        for store in &processor.streams.identities {
            let Some(fields) = scope.changelogs.get(store.changelog).filter(|it| !it.is_empty()) else { continue };
            let own = store.resolve(&settings);
            let schema = processor.streams.schemas.iter().find(|schema| schema.changelog == store.changelog);
            let schema = schema.ok_or_else(|| inseparable(&own.stage, UNREADABLE))?;
            let splice = FieldSplice::new(schema, &own, fields).map_err(|reason| inseparable(&own.stage, &reason))?;
            stores.insert(store.changelog, (own.stage, splice));
        }
        let mut branches = std::mem::take(&mut processor.streams.derivable);
        branches.retain(|branch| stores.contains_key(branch.base));
        Ok((!stores.is_empty()).then_some(Self { stores, branches, settings }))
    }

    /// A copy of `replayed` with the combined rows, and with the results that are derived from those. Blocks.
    pub(super) fn combine(
        &self,
        (replayed, schemas, identities): (&mut StateDiff, &mut RecordedSchemas, &Identities),
        flow: &Flow,
        driver: &Driver<ReplayRequest>,
    ) -> Result<StateDiff, ServiceError> {
        let path = driver.service.settings().state_dir().map_or_else(temp_dir, Path::to_owned);
        let directory = StateDirectory::new(path.clone(), Budget::new(driver.service.settings().state_memory() / 2));
        let count = driver.partitions(&Vec::from_iter(self.branches.iter().map(|branch| branch.base)))?.len();
        let mut bases = Vec::new();
        for (changelog, (stage, _)) in &self.stores {
            for partition in driver.partitions(&[*changelog])? {
                let order = identities.stored_order(partition);
                let order = order.ok_or_else(|| inseparable(stage, "its state does not fit the new flow"))?;
                let catalog = schemas.catalog(partition).ok_or_else(|| inseparable(stage, UNREADABLE))?;
                catalog.reorder(&order);
                catalog.mark_complete();
                for branch in self.branches.iter().filter(|branch| branch.base == *changelog) {
                    bases.push((
                        partition,
                        branch,
                        BaseRows::new((branch.base, branch.state_type), partition.1, &directory, count),
                    ));
                }
            }
        }
        let is_derived = |topic: &str| self.branches.iter().flat_map(|it| &it.results).any(|it| it.1 == topic);
        let is_recomputed = |topic: &str| self.stores.contains_key(topic) || is_derived(topic);
        let rows = replayed.recomputed(path.join(format!("{}-backfill", driver.group)), is_recomputed, |row| {
            let Some(((stage, splice), catalog)) = self.stores.get(row.partition.0).zip(schemas.catalog(row.partition))
            else {
                return Ok(Vec::new());
            };
            let records = combined(row, splice, catalog).map_err(|why| io::Error::other(inseparable(stage, &why)))?;
            for (_, _, base) in bases.iter_mut().filter(|(partition, ..)| *partition == row.partition) {
                for OwnedRecord { key, value, timestamp, .. } in &records {
                    base.observe(key.as_deref().unwrap_or_default(), value.as_deref(), *timestamp);
                }
            }
            Ok(records)
        });
        let rows =
            rows.map_err(|cause| cause.downcast::<ServiceError>().unwrap_or_else(|cause| spill_error(&cause)))?;
        // The rows are written in the order of this build.
        for partition in driver.partitions(&Vec::from_iter(self.stores.keys().copied()))? {
            schemas.catalog(partition).into_iter().for_each(|catalog| catalog.reorder(&[]));
        }
        let (flow, output) = flow.for_derivation();
        let mut derivation = Recomputation { driver, flow, rows, output, settings: self.settings.clone() };
        for (_, branch, base) in bases {
            derivation.forward(branch, base, || Ok(()))?;
            Handle::current().block_on(derivation.flush(branch))?;
        }
        Ok(derivation.rows)
    }
}

/// The records that take the place of a row. A stored element has another key if the functions were reordered.
fn combined(
    row: &ComparedRow<'_>,
    splice: &FieldSplice,
    catalog: &mut SchemaCatalog,
) -> Result<Vec<OwnedRecord>, String> {
    let record = |key: &[u8], value: Vec<u8>| OwnedRecord {
        partition: row.partition.1,
        timestamp: row.time,
        key: Some(key.to_vec()),
        value: Some(value),
        ..OwnedRecord::default()
    };
    let is_element = ElementStore::owns(row.key);
    if row.stored.or(row.rebuilt).is_none() || (row.key.starts_with(RESERVED_PREFIX) && !is_element) {
        return Ok(Vec::from_iter(row.stored.map(|value| record(row.key, value.to_vec()))));
    }
    let stored = row.stored.map(|value| catalog.own_entry(row.key, value).ok_or(UNREADABLE)).transpose()?;
    if is_element {
        let kept = stored.filter(|(key, _)| !splice.replays_element(key)).map(|(key, value)| record(&key, value));
        let replayed = row.rebuilt.filter(|_| splice.replays_element(row.key));
        return Ok(kept.into_iter().chain(replayed.map(|value| record(row.key, value.to_vec()))).collect());
    }
    Ok(vec![record(row.key, splice.accumulator(stored.as_ref().map(|(_, value)| &value[..]), row.rebuilt)?)])
}

fn inseparable(stage: &str, reason: &str) -> ServiceError {
    error(
        format!("cannot backfill single fields of stage `{stage}`: {reason}"),
        &format!("`--backfill {stage}` reads all its fields from the sources; nothing was backfilled"),
    )
}
