//! Controls a connector that the manifest owns, and waits until a request has taken effect.
//!
//! A worker accepts a request before it acts on it, reports an old failure until a restart begins, and reports a task as
//! running before its first record. So a status counts only once it has lasted for a while.

use std::thread;
use std::time::{Duration, Instant};

use provision::connect::{ConnectClient, ConnectorState, ConnectorStatus};
use topology::internal::ir::Connector;

use super::ConnectorHealth;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::ClusterContext;

/// How long the workers may take to act on a request.
const TIMEOUT: Duration = Duration::from_secs(90);
/// The same while a task is unassigned: the workers wait five minutes for one of them to return.
const REASSIGNMENT_TIMEOUT: Duration = Duration::from_mins(6);
/// How long a connector may take to create its tasks, before it counts as having none.
const NO_TASKS_FOR: Duration = Duration::from_secs(15);
/// How long tasks must run without a failure.
const RUNNING_FOR: Duration = Duration::from_secs(2);
/// How long a failure must last, because it may be the one that a restart is about to clear.
const FAILED_FOR: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A connector that exists, and that the manifest owns.
#[derive(Debug)]
pub(crate) struct OwnedConnector<'c> {
    pub(super) declared: &'c Connector,
    pub(super) client: ConnectClient,
}

impl<'c> OwnedConnector<'c> {
    /// `None` if the workers do not have it. Fails unless the ownership records name this manifest, because the name alone
    /// may be that of another connector.
    pub(crate) fn find(context: &'c ClusterContext, name: &str) -> Result<Option<Self>, Failure> {
        let (declared, manifest) = (super::find(context, name)?, super::manifest(context)?.prefixed_name());
        let (client, name) = (super::client(&context.connection)?, declared.name.as_str());
        if client.status(name)?.is_none() {
            return Ok(None);
        }
        let owner = interrupt::block_on(async {
            let claims = provision::internal::ownership_records(&context.connection).await?;
            Ok(provision::internal::owner(&context.connection, name, claims).await?)
        })?;
        match owner {
            Some(owner) if owner == manifest => Ok(Some(Self { declared, client })),
            Some(owner) => Err(Failure::findings(format!("connector `{name}` belongs to the manifest `{owner}`"))
                .help("run the command in that project, or give your connector another name; nothing was changed")),
            None => Err(Failure::findings(format!("connector `{name}` exists, but this manifest does not own it"))
                .help("if it is yours, take ownership with `topology adopt`; nothing was changed")),
        }
    }

    pub(super) fn name(&self) -> &str {
        self.declared.name.as_str()
    }

    pub(super) fn status(&self) -> Result<ConnectorStatus, Failure> {
        self.client.status(self.name())?.ok_or_else(|| missing(self.name()))
    }

    /// Pauses the connector. Failed tasks stay failed.
    pub(super) fn pause(&self) -> Result<(), Failure> {
        self.client.pause(self.name())?;
        self.wait("paused", |status| is_paused(status).then_some(Duration::ZERO)).map(drop)
    }

    pub(super) fn resume(&self) -> Result<(), Failure> {
        self.client.resume(self.name())?;
        self.wait_for(ConnectorHealth::Running)
    }

    /// Sends a request to restart. The tasks of a paused connector start paused.
    pub(super) fn restart(
        &self,
        request: fn(&ConnectClient, &str) -> Result<(), provision::Error>,
    ) -> Result<(), Failure> {
        let before = self.status()?;
        request(&self.client, self.name())?;
        let is_paused = before.connector.state == ConnectorState::Paused;
        self.wait_for(if is_paused { ConnectorHealth::Paused } else { ConnectorHealth::Running })
    }

    /// Runs `work` while the connector is stopped. Its previous state is restored even after an error or an interrupt.
    pub(crate) fn while_stopped<T: Send>(
        &self,
        observer: &dyn Observer,
        work: impl FnOnce() -> Result<T, Failure> + Send,
    ) -> Result<T, Failure> {
        let (name, before) = (self.name(), self.status()?.connector.state);
        let (result, _) = interrupt::orderly(observer, |_| {
            let result = self.stop().and_then(|()| work());
            let restored = match before {
                ConnectorState::Stopped => Ok(()),
                ConnectorState::Paused => self.pause(),
                _ => self.resume(),
            };
            match (result, restored) {
                (result, Ok(())) => result,
                (Ok(_), Err(failure)) => {
                    Err(Failure::environment(format!("the offsets were changed, but {}", failure.problem())).help(
                        format!("check `topology connectors status {name}`, and then resume or restart the connector"),
                    ))
                }
                (Err(failure), Err(other)) => {
                    observer.notify(Event::Warning(&format!(
                        "warning: `{name}` may still be stopped: {}",
                        other.problem()
                    )));
                    Err(failure)
                }
            }
        })?;
        result
    }

    pub(super) fn stop(&self) -> Result<(), Failure> {
        self.client.stop(self.name())?;
        let is_stopped = |status: &ConnectorStatus| ConnectorHealth::of(Some(status)) == ConnectorHealth::Stopped;
        self.wait("stopped", |status| is_stopped(status).then_some(Duration::ZERO)).map(drop)
    }

    /// Waits for a status, and fails with the cause if the connector or a task fails instead.
    fn wait_for(&self, wanted: ConnectorHealth) -> Result<(), Failure> {
        let status = self.wait(wanted.as_str(), |status| match ConnectorHealth::of(Some(status)) {
            ConnectorHealth::Failed => Some(FAILED_FOR),
            _ if status.runs_without_tasks() => Some(NO_TASKS_FOR),
            health => (health == wanted).then_some(RUNNING_FOR),
        })?;
        let (name, Some(failure)) = (self.name(), status.failure()) else { return Ok(()) };
        Err(Failure::environment(format!("connector `{name}` is not running: {failure}")).help(format!(
            "fix the cause, and run `topology connectors restart {name}`; `topology connectors status {name}` has the trace"
        )))
    }

    /// Polls until the status has stayed the same for as long as `required` says; `None` means that it is not final.
    fn wait(
        &self,
        goal: &str,
        required: impl Fn(&ConnectorStatus) -> Option<Duration>,
    ) -> Result<ConnectorStatus, Failure> {
        let start = Instant::now();
        let (mut status, mut since) = (self.status()?, start);
        let mut timeout = TIMEOUT;
        while required(&status).is_none_or(|duration| since.elapsed() < duration) {
            if status.is_unassigned() {
                timeout = REASSIGNMENT_TIMEOUT;
            }
            if start.elapsed() > timeout {
                let (name, health) = (self.name(), ConnectorHealth::of(Some(&status)).as_str());
                let message =
                    format!("connector `{name}` is {health}, not {goal}, {} s after the request", timeout.as_secs());
                return Err(Failure::environment(message).help(format!(
                    "the request may still take effect, which takes 5 minutes after the loss of a worker; \
                     check `topology connectors status {name}`"
                )));
            }
            thread::sleep(POLL_INTERVAL);
            let current = self.status()?;
            if current != status {
                (status, since) = (current, Instant::now());
            }
        }
        Ok(status)
    }
}

/// Whether a connector is paused, with every task that has not failed.
pub(super) fn is_paused(status: &ConnectorStatus) -> bool {
    status.connector.state == ConnectorState::Paused
        && status.tasks.iter().all(|task| matches!(task.state, ConnectorState::Paused | ConnectorState::Failed))
}

pub(super) fn missing(name: &str) -> Failure {
    Failure::environment(format!("Kafka Connect has no connector `{name}`")).help("create it with `topology apply`")
}
