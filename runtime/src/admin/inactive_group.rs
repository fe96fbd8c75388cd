//! Ensures that no instance runs during a standalone admin command. The CLI does this check itself.

use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use topology_codec::admin::Operation;

use super::driver::{Driver, blocking, error};
use super::reader::REQUEST_TIMEOUT;
use super::terminal::note;
use crate::client::standalone::QuietContext;
use crate::librdkafka::group_members;
use crate::service::ServiceError;

/// How long the operator may take to stop the instances.
const MANUAL_STOP_TIMEOUT: Duration = Duration::from_mins(15);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl<O: Operation> Driver<O> {
    /// Fails if the group has members. Does nothing if the CLI started this process.
    pub(super) fn require_inactive_group(&self) -> Result<(), ServiceError> {
        let members = if self.terminal.is_some() { self.members()? } else { return Ok(()) };
        if members.is_empty() {
            return Ok(());
        }
        let (name, group) = (self.service.context().service().name, self.group);
        Err(error(
            format!("cannot change `{name}` while group `{group}` has active members: {members}"),
            "stop all instances, and run the command again; nothing was changed",
        ))
    }

    /// Asks the operator to stop the members, and waits until they have left.
    pub(super) async fn await_inactive_group(&self) -> Result<(), ServiceError> {
        let (start, mut reported) = (Instant::now(), String::new());
        while start.elapsed() < MANUAL_STOP_TIMEOUT {
            let members = self.members()?;
            if members.is_empty() {
                return Ok(());
            }
            if members != reported {
                note(&format!("stop these now, and start them again when this is done: {members}"));
                reported = members;
            }
            self.service.pause(POLL_INTERVAL).await;
            self.check_interrupt()?;
        }
        self.require_inactive_group()
    }

    pub(super) fn members(&self) -> Result<String, ServiceError> {
        Ok(self.member_names()?.join(", "))
    }

    pub(super) fn member_count(&self) -> Result<usize, ServiceError> {
        Ok(self.member_names()?.len())
    }

    fn member_names(&self) -> Result<Vec<String>, ServiceError> {
        blocking(|| group_members(QuietContext::consumer(&self.config)?.client(), self.group, REQUEST_TIMEOUT))
    }
}
