//! Waits until the connectors that were written run, have failed, or are gone.
//!
//! A status lags behind a change, and says nothing of the configuration that it belongs to. A task is also `RUNNING` before
//! it has done anything. So a status counts only once it has stayed the same for [`SETTLING_POLLS`].

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::client::{ConnectClient, Info};
use super::model::SetConnector;
use super::status::{ConnectorState, ConnectorStatus};
use crate::client::poll::Polling;
use crate::model::error::Error;
use crate::model::run::Outcome;
use crate::resource::journal::Journal;
use crate::resource::step::Step;

/// Three seconds. Polls are counted, because one that waits for a rebalance has not seen the new tasks meanwhile.
const SETTLING_POLLS: u32 = 12;
/// Fifteen seconds. A connector may have nothing to do, but its tasks may also take a while to appear.
const NO_TASKS_POLLS: u32 = 60;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// What a status says of a change.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Progress {
    /// It has not taken effect yet, for this reason.
    Pending(String),
    /// The connector or a task waits for a worker.
    Unassigned,
    Running,
    /// The connector runs, and has created no tasks.
    NoTasks,
    /// An operator has paused or stopped the connector.
    Suspended(ConnectorState),
    Failed(String),
    Gone,
}

struct Waiting<'a> {
    step: &'a Step,
    change: &'a SetConnector,
    progress: Progress,
    /// The number of polls since `progress` has changed.
    polls: u32,
    /// Whether a failure may be one from before the change.
    needs_restart: bool,
}

/// The status of each connector that has one, with the tasks that it should have.
type Statuses = BTreeMap<String, (ConnectorStatus, Info)>;

/// Finishes each step. Those that remain fail once none has finished for three times the timeout of a request.
///
/// Unassigned ones get six times as long, because the workers wait five minutes for one of them to return.
pub(super) async fn wait<'a>(
    client: &ConnectClient,
    written: Vec<(&'a Step, &'a SetConnector)>,
    journal: &mut Journal<'a>,
) {
    let begin = |(step, change): (&'a Step, &'a SetConnector)| {
        let progress = Progress::Pending("it has no status".to_owned());
        Waiting { step, change, progress, polls: 0, needs_restart: !change.adds() }
    };
    let mut waiting: Vec<Waiting<'a>> = written.into_iter().map(begin).collect();
    let timeout = client.transport.timeout * 3;
    let mut polling = Polling::every(POLL_INTERVAL).timeout(timeout);
    let reassignment = Polling::every(POLL_INTERVAL).timeout(timeout * 5);
    let start = Instant::now();
    while let Some(first) = waiting.first() {
        let name = first.change.connector.clone();
        // Unlike a list of statuses, a single connector is returned only after a rebalance has finished.
        let statuses = client.blocking(move |client| client.info(&name).and_then(|_| client.statuses())).await;
        for connector in &mut waiting {
            connector.update(client, &statuses).await;
        }
        let count = waiting.len();
        waiting
            .retain(|connector| connector.outcome().map(|outcome| journal.finish(connector.step, outcome)).is_none());
        let is_unassigned = waiting.iter().any(|connector| connector.progress == Progress::Unassigned);
        if waiting.len() < count || (is_unassigned && !reassignment.is_expired()) {
            polling = polling.timeout(timeout);
        }
        if !waiting.is_empty() && !polling.wait().await {
            break;
        }
    }
    for Waiting { step, progress, .. } in waiting {
        let state = match progress {
            Progress::Pending(why) | Progress::Failed(why) => why,
            Progress::Unassigned => "no worker runs all of its tasks".to_owned(),
            _ => "its status keeps changing".to_owned(),
        };
        let why = format!("the change was made, but after {} s {state}", start.elapsed().as_secs());
        journal.finish(
            step,
            Outcome::Failed { why, help: "see `topology connectors status` and the log of the worker".to_owned() },
        );
    }
}

impl Waiting<'_> {
    async fn update(&mut self, client: &ConnectClient, statuses: &Result<Statuses, Error>) {
        let mut progress = match statuses {
            Ok(statuses) => self.progress_in(statuses),
            Err(error) => Progress::Pending(error.to_string()),
        };
        if self.needs_restart && matches!(progress, Progress::Failed(_)) {
            // A new configuration restarts only the tasks that it changes.
            let name = self.change.connector.clone();
            let restarted = client.blocking(move |client| client.restart_failed(&name)).await;
            self.needs_restart = restarted.is_err();
            progress =
                Progress::Pending(restarted.map_or_else(|error| error.to_string(), |()| "it is restarting".to_owned()));
        }
        self.polls = if progress == self.progress { self.polls + 1 } else { 0 };
        self.progress = progress;
    }

    fn progress_in(&self, statuses: &Statuses) -> Progress {
        let pending = |why: &str| Progress::Pending(why.to_owned());
        match statuses.get(&self.change.connector) {
            None if self.change.destroys() => Progress::Gone,
            None => pending("it has no status"),
            Some(_) if self.change.destroys() => pending("it still exists"),
            Some((status, _)) if status.is_suspended() => Progress::Suspended(status.connector.state),
            Some((status, Info { tasks, .. })) => match status.failure() {
                Some(failure) => Progress::Failed(failure),
                None if status.is_running() && status.tasks.len() >= tasks.len() => Progress::Running,
                None if status.is_unassigned() => Progress::Unassigned,
                None if tasks.is_empty() && status.runs_without_tasks() => Progress::NoTasks,
                None => pending("not all of its tasks are running"),
            },
        }
    }

    fn outcome(&self) -> Option<Outcome> {
        match &self.progress {
            Progress::Pending(_) | Progress::Unassigned => None,
            Progress::NoTasks => (self.polls >= NO_TASKS_POLLS).then(|| Outcome::Done {
                note: Some(
                    "it has no tasks, so it copies nothing yet; check that its `config` selects any data".to_owned(),
                ),
            }),
            Progress::Suspended(state) => Some(Outcome::Done { note: Some(format!("the connector stays {state}")) }),
            _ if self.polls < SETTLING_POLLS => None,
            Progress::Running | Progress::Gone => Some(Outcome::Done { note: None }),
            Progress::Failed(failure) => Some(Outcome::Failed {
                why: failure.clone(),
                help: "correct the cause and apply again, which restarts what has failed".to_owned(),
            }),
        }
    }
}
