//! Replaces the store identities in the changelogs, to record that this flow built the state.

use std::collections::{BTreeMap, BTreeSet};

use topology_codec::admin::Operation;
use topology_codec::state_identity::{KEY, StateIdentity};

use super::final_windows::ChangedWindow;
use crate::admin::driver::Driver;
use crate::admin::schemas::RecordedSchemas;
use crate::admin::writer::{StateRecord, StateWriter};
use crate::engine::RawRecord;
use crate::processor::Processor;
use crate::record::error::SendError;
use crate::service::ServiceError;

/// The identities of all stores, by changelog and partition.
pub(super) struct Identities(BTreeMap<(&'static str, i32), OwnAndRecorded>);

/// The identity of this build, and the identity record in the changelog partition.
type OwnAndRecorded = (StateIdentity, Option<Vec<u8>>);

impl Identities {
    pub(super) fn new(processor: &Processor, driver: &Driver<impl Operation>) -> Result<Self, ServiceError> {
        let mut all = BTreeMap::new();
        for store in &processor.streams.identities {
            let own = store.resolve(&processor.application.enrich_config.settings);
            all.extend(
                driver.partitions(&[store.changelog])?.into_iter().map(|partition| (partition, (own.clone(), None))),
            );
        }
        Ok(Self(all))
    }

    pub(super) fn observe(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        if raw.key == Some(KEY)
            && let Some((_, recorded)) = self.0.get_mut(&(topic, raw.partition))
        {
            *recorded = raw.value.map(<[u8]>::to_vec);
        }
    }

    /// Why the service would refuse to start with the recorded identities.
    pub(super) fn refusals(&self) -> BTreeSet<String> {
        let refusal = |(own, recorded): &OwnAndRecorded| own.adopt_record(recorded.as_deref()?, None).err();
        self.0
            .values()
            .filter_map(refusal)
            .map(|edit| format!("stage `{}` has to be rebuilt: {}", edit.stage, edit.reason))
            .collect()
    }

    /// The final windows that have changed, by changelog.
    pub(super) fn changed_windows(&self) -> BTreeMap<&'static str, ChangedWindow> {
        let changed = self.0.iter().filter_map(|((changelog, _), (own, recorded))| {
            Some((*changelog, ChangedWindow::between(&StateIdentity::read(recorded.as_deref()?)?, own)?))
        });
        changed.collect()
    }

    /// Whether the service could refuse the state or reorder its accumulator fields, even if no row differs.
    pub(super) fn are_outdated(&self) -> bool {
        self.0.values().any(|(own, recorded)| {
            let adopted = recorded.as_deref().map(|recorded| own.adopt_record(recorded, Some(false)));
            adopted.is_some_and(|adopted| adopted.ok().is_none_or(|adopted| adopted.fields != own.fields))
        })
    }

    /// Writes this build's identities. If the order of accumulator fields changes, the old schemas are removed.
    pub(super) fn write(&self, writer: &StateWriter, schemas: &RecordedSchemas) -> Result<(), SendError> {
        self.0.iter().try_for_each(|(&(topic, partition), (own, recorded))| {
            let order = recorded.as_deref().and_then(StateIdentity::read).and_then(|recorded| own.order_of(&recorded));
            if own.fields.len() > 1 && order.is_none_or(|order| !order.is_sorted()) {
                schemas.remove_others(writer, (topic, partition))?;
            }
            let (partition, value) = (Some(partition), own.to_bytes());
            writer.write(StateRecord { topic, partition, key: KEY, value: Some(&value), timestamp: None })
        })
    }
}
