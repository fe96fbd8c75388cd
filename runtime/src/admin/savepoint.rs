//! Takes a savepoint for a standalone admin command, with the ACLs of the service.
//!
//! `topology_codec::internal::savepoint` has the steps, which the CLI shares, and [`clients`] their access to the cluster.

mod clients;

use std::time::Duration;

use tokio::task::block_in_place;
use topology_codec::admin::Operation;
use topology_codec::internal::savepoint::{self, Claimed, Lease, ProcessorGroup, SavepointError};

use super::driver::{blocking, error, interrupted};
use crate::service::ServiceError;
pub(super) use clients::GroupClient;

/// How long another command may hold the savepoint.
const CLAIM_TIMEOUT: Duration = Duration::from_hours(1);

impl<O: Operation> GroupClient<'_, O> {
    /// Waits until no other command holds the savepoint.
    pub(super) fn claim(&self) -> Result<Claimed, ServiceError> {
        self.run(|group| Claimed::new(group, CLAIM_TIMEOUT))
    }

    /// Runs a step of a savepoint.
    pub(super) fn run<T>(
        &self,
        step: impl FnOnce(&dyn ProcessorGroup) -> Result<T, SavepointError>,
    ) -> Result<T, ServiceError> {
        block_in_place(|| step(self)).map_err(|cause| match cause {
            SavepointError::Interrupted => interrupted(),
            _ => error(cause.message(self.driver.service.context().service().name), &cause.help(self.driver.group)),
        })
    }

    /// Fails if the group has unread records in an internal topic other than those that the new flow reads.
    pub(super) fn require_no_abandoned_records(&self, read: &[&str]) -> Result<(), ServiceError> {
        let mut abandoned = self.topics().internal.clone();
        abandoned.retain(|(topic, _)| !read.contains(&topic.as_str()));
        if abandoned.is_empty() {
            return Ok(());
        }
        let found = self.run(|group| group.topic_with_record(&group.unprocessed(&abandoned)?))?;
        let Some(topic) = found else { return Ok(()) };
        Err(error(
            format!("`{topic}` has records in flight, which the new flow would never read"),
            "start the previous version, and run the command while it is running; nothing was changed",
        ))
    }

    /// Drains the calling instance if it is the only one. It stays paused as long as the result exists.
    pub(super) fn pause_last_instance(&self) -> Result<Option<Lease>, ServiceError> {
        let Some(lease) = self.claim()?.into_lease() else { return Ok(None) };
        if blocking(|| self.member_count())? == 1 && self.run(|group| savepoint::drain(&lease, group))? {
            tracing::info!("stopping at a savepoint");
            lease.keep_answers();
        }
        Ok(Some(lease))
    }
}
