//! Takes a savepoint for a standalone admin command, with the ACLs of the service. The CLI takes its own.
//!
//! `topology_codec::internal::savepoint` has the algorithm, and [`clients`] its access to the cluster.

mod clients;

use std::time::{Duration, Instant};

use tokio::task::block_in_place;
use topology_codec::admin::Operation;
use topology_codec::internal::savepoint::{self, Drain, Lease, ProcessorGroup as _, SavepointError};

use super::driver::{Driver, blocking, error, interrupted};
use super::terminal::note;
use crate::service::ServiceError;
use clients::{GroupClient, MessageClient};

/// How long another command may hold the savepoint.
const CLAIM_TIMEOUT: Duration = Duration::from_hours(1);

/// Keeps other commands from taking a savepoint. Dropping it lets the instances continue.
pub(super) struct Savepoint<'d, O> {
    client: GroupClient<'d, O>,
    /// `None` if the ACLs allow no savepoint.
    lease: Option<Lease>,
}

impl<'d, O: Operation> Savepoint<'d, O> {
    /// Waits until no other command holds the savepoint. The instances are not affected yet.
    pub(super) fn claim(driver: &'d Driver<O>) -> Result<Self, ServiceError> {
        let client = blocking(|| GroupClient::connect(driver))?;
        let mut waiting_since: Option<Instant> = None;
        loop {
            let messages = Box::new(blocking(|| MessageClient::connect(&driver.config))?);
            match block_in_place(|| Lease::acquire(messages, &client)) {
                Ok(lease) => return Ok(Self { client, lease }),
                Err(SavepointError::Taken) if waiting_since.is_none() => {
                    driver.terminal.iter().for_each(|_| note(&format!("waiting, because {}", SavepointError::Taken)));
                    waiting_since = Some(Instant::now());
                }
                Err(SavepointError::Taken) if waiting_since.is_some_and(|since| since.elapsed() < CLAIM_TIMEOUT) => {}
                Err(cause) => return Err(failed(driver, &cause)),
            }
            driver.check_interrupt()?;
        }
    }

    /// Drains the instances, and keeps them out of their group. Idle instances that do not answer stay in it.
    pub(super) fn empty_group(&self, need: Drain) -> Result<(), ServiceError> {
        self.direct(|| savepoint::empty_group(self.lease.as_ref(), &self.client, need))
    }

    /// Fails if the group has unread records in an internal topic other than those that the new flow reads.
    pub(super) fn require_no_abandoned_records(&self, read: &[&str]) -> Result<(), ServiceError> {
        let mut abandoned = self.client.topics().internal.clone();
        abandoned.retain(|(topic, _)| !read.contains(&topic.as_str()));
        if abandoned.is_empty() {
            return Ok(());
        }
        let found = block_in_place(|| self.client.topic_with_record(&self.client.unprocessed(&abandoned)?));
        let Some(topic) = found.map_err(|cause| failed(self.client.driver, &cause))? else { return Ok(()) };
        Err(error(
            format!("`{topic}` has records in flight, which the new flow would never read"),
            "start the previous version, and run the command while it is running; nothing was changed",
        ))
    }

    /// Drains the instances, which stay in their group.
    pub(super) fn pause(&self) -> Result<(), ServiceError> {
        self.direct(|| self.lease.as_ref().map_or(Ok(false), |lease| savepoint::drain(lease, &self.client)))
    }

    /// Drains the calling instance if it is the only one. It stays paused as long as the result exists.
    pub(super) fn pause_last_instance(self) -> Result<Option<Lease>, ServiceError> {
        let Some(lease) = self.lease else { return Ok(None) };
        let drain = || savepoint::drain(&lease, &self.client).map_err(|cause| failed(self.client.driver, &cause));
        if blocking(|| self.client.member_count())? == 1 && block_in_place(drain)? {
            tracing::info!("stopping at a savepoint");
            lease.keep_answers();
        }
        Ok(Some(lease))
    }

    /// Tells the instances that their flow was replaced, unless it has this digest.
    pub(super) fn retire_other_flows(self, flow: u32) {
        block_in_place(|| self.lease.map(|lease| lease.retire(Some(flow))));
    }

    /// Runs and reports `steps`, which return whether all instances have followed.
    fn direct(&self, steps: impl FnOnce() -> Result<bool, SavepointError>) -> Result<(), ServiceError> {
        let driver = self.client.driver;
        let name = driver.service.context().service().name;
        let run = || {
            if !self.client.has_members()? {
                return steps().map(drop);
            }
            note(&savepoint::pausing_notice(name));
            note(&if steps()? {
                savepoint::paused_notice(name)
            } else {
                savepoint::unanswered_notice(name, driver.group)
            });
            Ok(())
        };
        block_in_place(run).map_err(|cause| failed(driver, &cause))
    }
}

fn failed<O>(driver: &Driver<O>, cause: &SavepointError) -> ServiceError {
    match cause {
        SavepointError::Interrupted => interrupted(),
        _ => error(cause.message(driver.service.context().service().name), &cause.help(driver.group)),
    }
}
