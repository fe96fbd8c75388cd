//! Decides whether `SERVICE admin migrate` has anything to do, without disturbing the running instances.
//!
//! An exported deployment checks this before every start of an instance, and often starts several at once.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::TopicPartitionList;
use tokio::task::block_in_place;
use topology_codec::internal::migration::{Force, MigrateRequest};
use topology_codec::internal::savepoint::Status;

use super::{Losses, require_consent, survey};
use crate::admin::driver::{Driver, blocking};
use crate::admin::savepoint::Savepoint;
use crate::engine::savepoint::follower::message_config;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::admin_io::{Consumer as _, QuietContext};
use crate::streams::checkpoint::Recovery;

/// A request that the ACLs deny takes this long, while the instances are stopped.
const ANSWERS_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether the state needs a migration, with or without consent.
pub(in crate::admin) async fn is_due(
    processor: &Processor,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    is_needed(processor, Force::No, Losses::Accepted, driver).await
}

/// Whether this flow has stopped at the savepoint of a migration, so that it would now migrate back.
pub(in crate::admin) fn is_replaced(
    processor: &Processor,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    let Some(layout) = processor.layout() else { return Ok(false) };
    let flow = processor.flow_digest();
    Ok(paused_flows(&layout.inputs, driver).contains(&flow)
        || blocking(|| Recovery::new(layout, &driver.config, driver.service.shutdown())?.is_replaced(flow))?)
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

/// Waits for other commands, and claims the savepoint. Returns `None` if no migration is needed, or no longer.
pub(super) async fn claim_if_needed<'d>(
    processor: &Processor,
    force: Force,
    losses: Losses,
    driver: &'d Driver<MigrateRequest>,
) -> Result<Option<Savepoint<'d, MigrateRequest>>, ServiceError> {
    if !is_needed(processor, force, losses, driver).await? {
        return Ok(None);
    }
    let savepoint = Savepoint::claim(driver)?;
    Ok(is_needed(processor, force, losses, driver).await?.then_some(savepoint))
}

/// Fails if the migration would be refused.
async fn is_needed(
    processor: &Processor,
    force: Force,
    losses: Losses,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    let partitions = survey::outdated(processor, force, driver).await?;
    if !partitions.is_empty() {
        super::conflicts::refuse(processor, driver)?;
    }
    require_consent(&partitions, losses)?;
    Ok(!partitions.is_empty())
}
