//! Stops a service whose state needs a migration, before it joins its group.
//!
//! A stateful task finds that out only after its restore. Meanwhile the tasks upstream would commit partial aggregates
//! of the new functions, which the old flow cannot read, so neither a migration nor a rollback would be possible.
//! Those tasks also learn here when the windows last changed, because they combine records by window.

use std::sync::Arc;

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;
use tokio::task::spawn_blocking;
use topology_codec::internal::migration::{WindowDefinition, earlier_windows};
use topology_codec::internal::reported::DERIVABLE;
use topology_codec::state_identity::{KEY, StateIdentity};

use super::probe::Probe;
use super::recovery::Recovery;
use super::scan::Scan;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};
use crate::streams::operator::global_table::follow::join_blocking;
use crate::streams::state::identity::{TAIL_LENGTH, migration_error};

/// A changelog, with the identity that this build has for its store.
type OwnIdentity = (&'static str, StateIdentity);

impl Recovery {
    /// Fails if an aggregation has to be migrated, in a flow with internal topics. The changelogs must exist.
    pub(crate) async fn refuse_unmigrated(
        self: &Arc<Self>,
        mut stores: Vec<OwnIdentity>,
        service: &Service,
    ) -> Result<(), ServiceError> {
        stores.retain(|(_, own)| {
            !own.fields.is_empty() || WindowDefinition::of(own).is_some() || own.dependencies.contains_key(DERIVABLE)
        });
        if stores.is_empty() || self.layout.internal.is_empty() {
            return Ok(());
        }
        service.set_waiting_quietly(Need::Topics, "checking whether the state needs a migration");
        let mut backoff = Backoff::startup();
        while !service.shutdown().is_set() {
            let recovery = Arc::clone(self);
            let stores = stores.clone();
            // A usual start waits for no open transaction, but one can hide a migration that has just committed.
            let check = move || match recovery.find_unmigrated(&stores, &Probe::stable(&recovery.config)?)? {
                Some(_) => recovery.find_unmigrated(&stores, &recovery.probe),
                None => Ok(None),
            };
            match join_blocking(spawn_blocking(check)).await {
                Ok(Some(error)) => return Err(error),
                Ok(None) => break,
                Err(error) => service.set_waiting(Need::Topics, &format!("waiting to read the changelogs: {error}")),
            }
            service.pause(backoff.pause()).await;
        }
        service.readiness().mark_met(Need::Topics);
        Ok(())
    }

    /// The same check on the calling thread, for the simulation.
    #[cfg(test)]
    pub(crate) fn unmigrated(&self, stores: &[OwnIdentity]) -> KafkaResult<Option<ServiceError>> {
        self.find_unmigrated(stores, &self.probe)
    }

    /// Checks the last identities before the end offsets that `probe` reports. Blocks.
    fn find_unmigrated(&self, stores: &[OwnIdentity], probe: &Probe) -> KafkaResult<Option<ServiceError>> {
        let mut undecided = Vec::from_iter(stores);
        // The checkpoints of other tasks can follow the identity of an idle store.
        for length in [TAIL_LENGTH, i64::MAX] {
            let partitions = probe.partitions(&undecided.iter().map(|store| store.0).collect::<Vec<_>>())?;
            let starts = probe.offsets(&partitions, Offset::Beginning)?;
            let ends = probe.offsets(&partitions, Offset::End)?;
            let starts = starts.into_iter().zip(&ends).map(|(start, end)| start.max(end - length));
            let mut scan = Scan::starting_at(partitions.iter().copied().zip(starts).collect());
            scan.read(partitions.into_iter().zip(ends).collect(), &self.config, &self.shutdown)?;
            for (changelog, own) in &undecided {
                let refusal = |record| migration_error(self.layout.repair.service, changelog, own, record);
                if let Some(error) = scan.values(changelog, KEY).find_map(refusal) {
                    return Ok(Some(error));
                }
                let recorded = scan.values(changelog, KEY).filter_map(StateIdentity::read);
                for (_, until) in recorded.flat_map(|identity| earlier_windows(&identity)) {
                    self.format_gate.get().into_iter().for_each(|gate| gate.add_window_boundary(until));
                }
            }
            undecided.retain(|(changelog, _)| scan.values(changelog, KEY).next().is_none());
        }
        Ok(None)
    }
}
