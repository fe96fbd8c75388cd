//! Passes the request for a savepoint to the tasks of an instance, and collects their answers.
//!
//! * [`follower`]: exchanges both with the cluster.
//! * [`absence`]: the time that an instance spends outside its group.
//! * [`cleanup`]: deletes the messages afterwards.

pub(crate) mod follower;
mod absence;
pub(crate) mod cleanup;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use topology_codec::internal::savepoint::{Request, Status};

use absence::Presence;

/// The status of the task of each input partition.
pub(crate) type Statuses = BTreeMap<(&'static str, i32), Status>;

/// What the tasks of an instance share during a savepoint.
#[derive(Debug)]
pub(crate) struct SavepointExchange {
    pub(crate) request: watch::Sender<Option<Request>>,
    /// The topics that the flow reads. `internal` are those that it also writes.
    pub(crate) inputs: Vec<&'static str>,
    pub(crate) internal: Vec<&'static str>,
    /// See [`Status::delay`].
    pub(crate) delay: Duration,
    statuses: Mutex<Statuses>,
    presence: watch::Sender<Presence>,
    /// Whether the instance has been in its group. One that starts during a migration may have the new flow.
    has_joined: AtomicBool,
}

impl SavepointExchange {
    pub(crate) fn new(inputs: Vec<&'static str>, internal: Vec<&'static str>, delay: Duration) -> Self {
        Self {
            request: watch::Sender::new(None),
            inputs,
            internal,
            delay,
            statuses: Mutex::default(),
            presence: watch::Sender::new(Presence::Member),
            has_joined: AtomicBool::new(false),
        }
    }

    /// The latest answers of the tasks.
    pub(crate) fn statuses(&self) -> MutexGuard<'_, Statuses> {
        self.statuses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
