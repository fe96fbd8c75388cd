//! The states through which a command takes a processor while it changes the state stores.
//!
//! The CLI and the admin commands of a service follow the same sequence:
//!
//! | step | the instances | state afterwards |
//! |---|---|---|
//! | check the edit, confirm its losses, and read the stores | run | |
//! | [`Claimed::new`] | run | [`Claimed`] |
//! | [`Claimed::empty_group`] | drain their internal topics, and leave their group | [`Drained`] |
//! | [`Drained::stop_remaining`] | are stopped by other means, if they have not followed | [`Paused`] |
//! | write the stores in one transaction | wait | |
//! | [`Paused::resume`] | continue if they have the new flow | |
//!
//! Only the new build can check and write, so the CLI runs it as a child process for those steps. Dropping any state lets
//! the instances continue with their flow. Every step blocks, and so does a drop.

use std::time::{Duration, Instant};

use super::drain::{Drain, drain, empty_group};
use super::{Lease, ProcessorGroup, SavepointError};

/// No other command can take a savepoint. The instances are not affected yet.
#[derive(Debug)]
pub struct Claimed {
    /// `None` if the ACLs allow no savepoint.
    lease: Option<Lease>,
}

/// The instances that answer have stopped processing. The default is for a command that does without a savepoint.
#[derive(Debug, Default)]
pub struct Drained {
    lease: Option<Lease>,
    is_group_empty: bool,
}

/// The group has no members, so the state can be written.
#[derive(Debug)]
pub struct Paused {
    lease: Option<Lease>,
}

/// What a command tells the user about a savepoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SavepointNotice {
    /// Another command holds it.
    Waiting,
    /// The drain starts.
    Pausing,
    /// All instances have followed.
    Paused,
    /// Some have not.
    Unanswered,
}

impl Claimed {
    /// Waits up to `timeout` for another command to end.
    pub fn new(group: &dyn ProcessorGroup, timeout: Duration) -> Result<Self, SavepointError> {
        let start = Instant::now();
        let mut notice = Some(SavepointNotice::Waiting);
        loop {
            match Lease::acquire(group) {
                Err(SavepointError::Taken) if group.is_interrupted() => return Err(SavepointError::Interrupted),
                Err(SavepointError::Taken) if start.elapsed() < timeout => {
                    notice.take().into_iter().for_each(|notice| group.notify(notice));
                }
                lease => return lease.map(|lease| Self { lease }),
            }
        }
    }

    /// Drains the instances, and keeps them out of their group. Idle instances that do not answer stay in it.
    pub fn empty_group(self, group: &dyn ProcessorGroup, need: Drain) -> Result<Drained, SavepointError> {
        let is_group_empty = reported(group, || empty_group(self.lease.as_ref(), group, need))?;
        Ok(Drained { lease: self.lease, is_group_empty })
    }

    /// Drains the instances, which stay in their group. Drop the result after they have stopped, and before others start.
    pub fn drain(self, group: &dyn ProcessorGroup) -> Result<Drained, SavepointError> {
        reported(group, || self.lease.as_ref().map_or(Ok(false), |lease| drain(lease, group)))?;
        Ok(Drained { lease: self.lease, is_group_empty: false })
    }

    /// The lease, for a drain that precedes a shutdown and changes no state.
    pub fn into_lease(self) -> Option<Lease> {
        self.lease
    }
}

impl Drained {
    /// Calls `stop` unless all instances have left their group. It must return only once they have.
    pub fn stop_remaining<E>(self, stop: impl FnOnce() -> Result<(), E>) -> Result<Paused, E> {
        if !self.is_group_empty {
            stop()?;
        }
        Ok(Paused { lease: self.lease })
    }
}

impl Paused {
    /// Lets only the instances of the flow with this [digest](super::flow_digest) continue. Others never process again.
    pub fn resume(self, flow: Option<u32>) {
        if let Some(lease) = self.lease {
            lease.retire(flow);
        }
    }
}

impl SavepointNotice {
    /// The message for the processor with this name and group id.
    pub fn text(self, name: &str, group: &str) -> String {
        match self {
            Self::Waiting => format!("waiting, because {}", SavepointError::Taken),
            Self::Pausing => format!("pausing the sources of `{name}`, and draining its internal topics"),
            Self::Paused => format!("`{name}` is paused at a savepoint"),
            Self::Unanswered => format!(
                "continuing without a savepoint, because not all instances of `{name}` have answered. Unless they have \
                 just stopped, they need release 0.3.0 or later, and both they and this command need Read on group `{}`",
                super::group(group)
            ),
        }
    }
}

/// Runs `step`, which returns whether all instances have followed, and tells the user if there are any.
fn reported(
    group: &dyn ProcessorGroup,
    step: impl FnOnce() -> Result<bool, SavepointError>,
) -> Result<bool, SavepointError> {
    if !group.has_members()? {
        return step();
    }
    group.notify(SavepointNotice::Pausing);
    let have_followed = step()?;
    group.notify(if have_followed { SavepointNotice::Paused } else { SavepointNotice::Unanswered });
    Ok(have_followed)
}
