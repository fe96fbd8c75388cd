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

/// The identities of all stores, by changelog and partition, and the time at which each was recorded.
pub(super) struct Identities(BTreeMap<(&'static str, i32), OwnAndRecorded>, BTreeMap<(&'static str, i32), i64>);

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
        Ok(Self(all, BTreeMap::new()))
    }

    pub(super) fn observe(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        if raw.key == Some(KEY)
            && let Some((_, recorded)) = self.0.get_mut(&(topic, raw.partition))
        {
            *recorded = raw.value.map(<[u8]>::to_vec);
            self.1.insert((topic, raw.partition), raw.timestamp.unwrap_or_default());
        }
    }

    /// Why the service would refuse to start with the recorded identities of some changelogs.
    pub(super) fn refusals(&self, is_chosen: impl Fn(&str) -> bool) -> BTreeSet<String> {
        let refusal = |(own, recorded): &OwnAndRecorded| own.adopt_record(recorded.as_deref()?, None).err();
        let chosen = self.0.iter().filter(|((changelog, _), _)| is_chosen(changelog));
        chosen
            .filter_map(|(_, both)| refusal(both))
            .map(|edit| format!("stage `{}` has to be rebuilt: {}", edit.stage, edit.reason))
            .collect()
    }

    /// Describes a setting that has another value in this process than the state was computed with.
    pub(super) fn changed_setting(&self) -> Option<&String> {
        self.0.values().find_map(|(own, recorded)| {
            let recorded = StateIdentity::read(recorded.as_deref()?).filter(|recorded| !recorded.is_empty)?;
            let properties = own.dependencies.values().flat_map(|dependency| &dependency.properties);
            let mut settings = properties.filter(|(what, _)| what.starts_with("the setting `"));
            let changed = settings.find(|(what, value)| {
                recorded.dependencies.values().any(|old| old.properties.get(*what).is_some_and(|old| old != *value))
            });
            changed.map(|(what, _)| what)
        })
    }

    /// Whether the latest identity in each chosen changelog has the definitions of this build.
    pub(super) fn are_deployed(&self, is_chosen: impl Fn(&str) -> bool) -> bool {
        let is_current = |(own, recorded): &OwnAndRecorded| {
            recorded.as_deref().and_then(StateIdentity::read).is_some_and(|recorded| {
                let recorded = StateIdentity { is_empty: false, ..recorded };
                own.adopt(&recorded).is_ok_and(|adopted| adopted == recorded)
            })
        };
        self.0.keys().filter(|(changelog, partition)| *partition == 0 && is_chosen(changelog)).all(|(changelog, _)| {
            let own = self.0.iter().filter(|((other, _), _)| other == changelog);
            own.max_by_key(|(partition, _)| self.1.get(*partition)).is_some_and(|(_, both)| is_current(both))
        })
    }

    /// The position in this build of each stored function, or nothing if the orders are equal. `None` if this build
    /// cannot continue with the stored values.
    pub(super) fn stored_order(&self, partition: (&'static str, i32)) -> Option<Vec<usize>> {
        let (own, Some(recorded)) = self.0.get(&partition)? else { return Some(Vec::new()) };
        let order = own.order_of(&own.adopt_record(recorded, None).ok()?)?;
        Some(if order.is_sorted() { Vec::new() } else { order })
    }

    pub(super) fn retain(&mut self, is_written: impl Fn(&str) -> bool) {
        self.0.retain(|(changelog, _), _| is_written(changelog));
    }

    /// All final windows, by changelog.
    pub(super) fn final_windows(&self) -> BTreeMap<&'static str, ChangedWindow> {
        self.0.iter().filter_map(|((changelog, _), (own, _))| Some((*changelog, ChangedWindow::of(own)?))).collect()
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
