//! Decides whether this build may migrate the state, and which stored values it may delete.
//!
//! An operator decides with the arguments of the command. For a rollout, `topology apply` has recorded the
//! [wanted flow](wanted_flow). Without that record, a rollout migrates unless that deletes values or undoes a migration.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::TopicPartitionList;
use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;
use topology_codec::internal::savepoint::Status;
use topology_codec::internal::wanted_flow::{self, WantedStore, apply_command};

use super::survey::Survey;
use crate::admin::driver::{Driver, blocking, error};
use crate::engine::savepoint::follower::message_config;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::admin_io::{Consumer as _, QuietContext};
use crate::streams::checkpoint::{CheckpointRecord, Layout, Recovery};

/// A request that the ACLs deny takes this long, while the instances are stopped.
const ANSWERS_TIMEOUT: Duration = Duration::from_secs(5);

/// Who has asked for a migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::admin) enum Caller {
    /// `topology migrate`, which has asked about the losses, and takes the savepoint itself.
    Cli,
    /// `admin migrate`, with or without `--yes`.
    Operator { accepts_losses: bool },
    /// An instance that starts with `TOPOLOGY_AUTO_MIGRATE=on`.
    Rollout,
}

/// Reads what the changelogs say about a flow. It reads no record twice.
pub(in crate::admin) struct FlowRecords {
    recovery: Recovery,
    inputs: Vec<&'static str>,
    service: &'static str,
    digest: u32,
}

impl Caller {
    pub(super) fn accepts_losses(self) -> bool {
        matches!(self, Self::Cli | Self::Operator { accepts_losses: true })
    }
}

impl FlowRecords {
    pub(in crate::admin) fn open(
        processor: &Processor,
        layout: Layout,
        driver: &Driver<MigrateRequest>,
    ) -> Result<Self, ServiceError> {
        let (inputs, service) = (layout.inputs.clone(), layout.repair.service);
        let recovery = blocking(|| Recovery::new(layout, &driver.config, driver.service.shutdown()))?;
        Ok(Self { recovery, inputs, service, digest: processor.flow_digest() })
    }

    /// Fails if `caller` may not migrate the outdated stores.
    pub(super) fn require_consent(
        &self,
        caller: Caller,
        survey: &Survey,
        driver: &Driver<MigrateRequest>,
    ) -> Result<(), ServiceError> {
        if caller == Caller::Rollout {
            return self.obstacle(survey, driver)?.map_or(Ok(()), |reason| Err(error(reason, "nothing was changed")));
        }
        let mut lossy = survey.outdated.iter().filter(|one| one.migration.loses_values());
        let Some(lossy) = lossy.next().filter(|_| !caller.accepts_losses()) else { return Ok(()) };
        Err(error(
            format!("the migration deletes stored values of stage `{}`", lossy.migration.stage),
            "see the fields with `--dry-run`, and pass `--yes` to migrate anyway; nothing was changed",
        ))
    }

    /// Why a rollout may not migrate the outdated stores, and the commands that would let it.
    pub(in crate::admin) fn obstacle(
        &self,
        survey: &Survey,
        driver: &Driver<MigrateRequest>,
    ) -> Result<Option<String>, ServiceError> {
        let migrations = || survey.outdated.iter().map(|one| &one.migration);
        let deleted: BTreeSet<String> = migrations().flat_map(|migration| migration.deleted_values()).collect();
        let has_other_losses = migrations().any(|migration| migration.has_other_losses());
        let wanted = self.wanted(survey)?;
        let is_deletable = |value: &String| wanted.iter().any(|(_, store)| store.deletable.contains(value));
        let reason = if wanted.iter().any(|(is_own, _)| !is_own) {
            "`topology apply` has recorded another flow"
        } else if wanted.is_empty() && self.is_replaced(driver)? {
            "a migration has replaced this flow"
        } else if has_other_losses || !deleted.iter().all(is_deletable) {
            "the migration deletes stored values"
        } else {
            return Ok(None);
        };
        let command = if has_other_losses {
            format!("topology migrate {}", self.service)
        } else {
            apply_command(deleted.iter().map(|value| (self.service, value)))
        };
        let flag = if has_other_losses || !deleted.is_empty() { " --yes" } else { "" };
        Ok(Some(format!(
            "{reason}; to migrate to this version, run `{command}` with its manifest, or its `admin migrate{flag}`"
        )))
    }

    /// The records that make this flow the wanted one, if another has been recorded. An instance of that flow would
    /// otherwise undo the migration.
    pub(super) fn replacements(&self, survey: &Survey) -> Result<Vec<CheckpointRecord>, ServiceError> {
        let is_recorded = !self.wanted(survey)?.is_empty();
        let records = survey.stores.iter().filter(|_| is_recorded).map(|store| {
            let value = WantedStore { identity: store.identity.clone(), deletable: BTreeSet::new() }.to_bytes();
            CheckpointRecord {
                changelog: store.changelog,
                partition: 0,
                key: wanted_flow::KEY.to_vec(),
                value: Some(value),
            }
        });
        Ok(records.collect())
    }

    /// The record of each store that has one, and whether this build has that store.
    fn wanted(&self, survey: &Survey) -> Result<Vec<(bool, WantedStore)>, ServiceError> {
        let values = blocking(|| self.recovery.first_partition_values(wanted_flow::KEY))?;
        let records = survey.stores.iter().filter_map(|store| {
            let wanted = WantedStore::read(values.get(store.changelog)?);
            Some((wanted.is_for(&store.identity), wanted))
        });
        Ok(records.collect())
    }

    /// Whether this flow has stopped at the savepoint of a migration, so that it would now migrate back.
    fn is_replaced(&self, driver: &Driver<MigrateRequest>) -> Result<bool, ServiceError> {
        Ok(paused_flows(&self.inputs, driver).contains(&self.digest)
            || blocking(|| self.recovery.is_replaced(self.digest))?)
    }
}

/// The digests of the flows that have answered a request for a savepoint, while those answers exist and are readable.
pub(super) fn paused_flows(inputs: &[&'static str], driver: &Driver<MigrateRequest>) -> BTreeSet<u32> {
    let read = || -> KafkaResult<BTreeSet<u32>> {
        let mut list = TopicPartitionList::new();
        for topic in inputs {
            list.add_partition(topic, 0);
        }
        let client = QuietContext::consumer(&message_config(driver.config.clone()))?;
        let answers = client.committed_offsets(list, ANSWERS_TIMEOUT)?;
        Ok(answers.elements().iter().filter_map(|answer| Status::flow_of(answer.metadata())).collect())
    };
    block_in_place(read).unwrap_or_default()
}
