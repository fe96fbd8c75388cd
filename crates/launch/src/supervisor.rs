//! Starts processes in dependency order, probes them, restarts them, and stops them in reverse order.
//!
//! Each process has a runner: a task that manages its whole lifecycle. The supervisor decides only *which* runners
//! exist, and in which order they start and stop. Callers observe the processes through the [`state`](crate::state) and
//! through [`Event`]s.

mod action;
mod backoff;
mod event;
mod order;
mod pump;
mod runner;
mod shutdown;
mod stability;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{broadcast, watch};

pub use action::Action;
pub use backoff::Settings;
pub use event::{Event, Events, Stream};
pub(crate) use runner::describe_exit;

use crate::error::NotReady;
use crate::folder::{EnvironmentFolder, Project};
pub use crate::probe::{Check, CustomProbe, Probe};
use crate::proc::identity::RunId;
use crate::run::Run;
pub use crate::spec::{Kind, Port, ProcessSpec, Restart};
use crate::state::{Phase, ProcessRecord, State, StateStore};
use crate::status::Status;
use crate::{Error, logs};
use runner::{Order, RunnerHandle};

/// What a reconciliation does with running processes that are not in its list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Others {
    /// Leaves them running. The list describes only part of the environment.
    Keep,
    /// Stops them. The list describes the whole environment.
    Stop,
    /// Stops only the other instances of the listed services. The list has every instance of those services.
    StopSiblings,
}

/// How to shut down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Urgency {
    /// Sends SIGTERM in reverse dependency order, and gives each process its grace period.
    Graceful,
    /// Kills all processes immediately.
    Kill,
}

/// The result of a reconciliation.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Changes {
    /// Processes that were not running and have been started.
    pub started: Vec<String>,
    /// Processes whose fingerprint changed.
    pub restarted: Vec<String>,
    /// Processes that have been stopped.
    pub stopped: Vec<String>,
    /// Processes that were left alone.
    pub unchanged: Vec<String>,
}

/// Supervises the processes of one run. Clones are handles to the same supervisor.
///
/// If the last clone is dropped without a [`stop`](Self::stop), every process group is killed.
#[derive(Clone, Debug)]
pub struct Supervisor {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    // Declared first, so that the runners are dropped before the run releases the project's lock.
    runners: Mutex<BTreeMap<String, RunnerHandle>>,
    shared: Arc<Shared>,
    reconciling: tokio::sync::Mutex<()>,
    stop: watch::Sender<StopState>,
    run: Mutex<Option<Run>>,
    project: Project,
    folder: EnvironmentFolder,
}

/// The state that the supervisor shares with its runners.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) run: RunId,
    /// The value of [`PROJECT_VARIABLE`](crate::proc::identity::PROJECT_VARIABLE).
    pub(crate) project: PathBuf,
    pub(crate) state: Arc<StateStore>,
    pub(crate) events: broadcast::Sender<Event>,
    pub(crate) settings: Settings,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StopState {
    Running,
    Stopping(Urgency),
    Stopped,
}

/// How many events a subscriber can lag behind before it misses some.
const EVENT_BUFFER: usize = 8192;

impl Supervisor {
    /// Creates a supervisor that owns `run` and has no processes yet.
    pub fn new(run: Run, settings: Settings) -> Self {
        let shared = Shared {
            run: run.id().clone(),
            project: run.project().canonical_root(),
            state: run.state.clone(),
            events: broadcast::Sender::new(EVENT_BUFFER),
            settings,
        };
        let inner = Inner {
            runners: Mutex::default(),
            shared: Arc::new(shared),
            reconciling: tokio::sync::Mutex::default(),
            stop: watch::Sender::new(StopState::Running),
            project: run.project().clone(),
            folder: run.folder().clone(),
            run: Mutex::new(Some(run)),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Subscribes to all future events.
    pub fn events(&self) -> Events {
        Events::new(self.inner.shared.events.subscribe())
    }

    /// The directory of the running environment.
    pub fn folder(&self) -> &EnvironmentFolder {
        &self.inner.folder
    }

    /// The project.
    pub fn project(&self) -> &Project {
        &self.inner.project
    }

    /// The run id.
    pub fn run_id(&self) -> &RunId {
        &self.inner.shared.run
    }

    /// Records the environment's addresses, for `topology status`.
    pub fn set_endpoints(&self, endpoints: BTreeMap<String, String>) -> Result<(), Error> {
        self.inner.shared.state.change(|state| state.endpoints = endpoints)
    }

    /// The current status, with CPU and memory usage. Takes one
    /// [`SAMPLE_INTERVAL`](crate::proc::usage::SAMPLE_INTERVAL).
    pub async fn status(&self) -> Status {
        Status::observe(self.inner.shared.state.snapshot()).await
    }

    /// The specifications of all processes, sorted by name.
    pub fn specs(&self) -> Vec<ProcessSpec> {
        self.current_specs().values().map(|spec| spec.as_ref().clone()).collect()
    }

    /// Makes the running processes match the specifications.
    ///
    /// Starts processes that are new, stopped or failed, restarts those whose fingerprint has changed, and stops
    /// unlisted processes according to `others`. A process that has finished is not started again unless it has
    /// changed, because it would repeat its work. Returns once the stops are complete and the starts have begun; see
    /// [`wait_ready`](Self::wait_ready).
    pub async fn reconcile(&self, specs: Vec<ProcessSpec>, others: Others) -> Result<Changes, Error> {
        let _guard = self.inner.reconciling.lock().await;
        self.check_running()?;
        let current = self.current_specs();
        order::check(&specs, &current, others)?;
        let diff = self.diff(&specs, &current, others);
        let ending: BTreeSet<&String> = diff.stopped.iter().chain(&diff.restarted).collect();
        self.stop_and_remove(&ending.into_iter().cloned().collect()).await?;
        let begins = |spec: &ProcessSpec| diff.started.contains(&spec.name) || diff.restarted.contains(&spec.name);
        self.start_all(specs.into_iter().filter(begins).collect())?;
        Ok(diff)
    }

    /// Waits until the named processes are ready. A process that exited on its own with status 0 has finished, and
    /// counts as ready.
    ///
    /// # Errors
    ///
    /// [`Error::NotReady`] as soon as a named process or one of its dependencies fails permanently, or a named process
    /// is stopped, or after `limit`.
    pub async fn wait_ready(&self, names: &[String], limit: Duration) -> Result<(), Error> {
        let specs = self.current_specs();
        let mut needed: BTreeSet<String> = BTreeSet::new();
        let mut pending: Vec<String> = names.to_vec();
        while let Some(name) = pending.pop() {
            if let Some(spec) = specs.get(&name) {
                // A running process may depend on a process that has since been removed.
                let is_open = |name: &&String| specs.contains_key(*name) && !needed.contains(*name);
                pending.extend(spec.depends_on.iter().filter(is_open).cloned());
            }
            needed.insert(name);
        }
        let mut states = self.inner.shared.state.subscribe();
        let settled = states
            .wait_for(|state| all_settled(state, names) || any_failed(state, &needed) || any_stopped(state, names));
        let ended = tokio::time::timeout(limit, settled).await.is_ok();
        let state = self.inner.shared.state.snapshot();
        if all_settled(&state, names) {
            return Ok(());
        }
        let unsettled = |name: &&String| state.processes.get(*name).is_none_or(|record| !record.is_settled());
        let is_down = |name: &&String| {
            let has_failed = state.processes.get(*name).is_some_and(ProcessRecord::has_failed);
            has_failed || names.contains(name) && is_stopped(&state, name)
        };
        let blocking: Vec<&String> =
            if ended { needed.iter().filter(is_down).collect() } else { needed.iter().filter(unsettled).collect() };
        let processes =
            blocking.into_iter().map(|name| self.why_not_ready(name, state.processes.get(name), limit)).collect();
        Err(Error::NotReady { processes })
    }

    /// Starts the shutdown and returns immediately. Use [`stopped`](Self::stopped) to wait for it.
    ///
    /// A second call with [`Urgency::Kill`] kills the remaining processes; a second graceful call has no effect. Must
    /// be called within a Tokio runtime.
    pub fn stop(&self, urgency: Urgency) {
        let mut began = false;
        self.inner.stop.send_if_modified(|state| match (*state, urgency) {
            (StopState::Running, _) => {
                began = true;
                *state = StopState::Stopping(urgency);
                true
            }
            (StopState::Stopping(Urgency::Graceful), Urgency::Kill) => {
                *state = StopState::Stopping(Urgency::Kill);
                true
            }
            _ => false,
        });
        if began {
            tokio::spawn(shutdown::run(self.clone()));
        }
    }

    /// Waits until a shutdown is complete: no process is left, and the project's lock is released.
    pub async fn stopped(&self) {
        let mut stop = self.inner.stop.subscribe();
        drop(stop.wait_for(|state| *state == StopState::Stopped).await);
    }

    /// Whether a shutdown has been requested.
    pub fn is_stopping(&self) -> bool {
        *self.inner.stop.borrow() != StopState::Running
    }

    /// Waits until a shutdown is requested.
    pub async fn stop_requested(&self) {
        let mut stop = self.inner.stop.subscribe();
        drop(stop.wait_for(|state| *state != StopState::Running).await);
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.inner.shared
    }

    fn check_running(&self) -> Result<(), Error> {
        if self.is_stopping() { Err(Error::Stopping) } else { Ok(()) }
    }

    fn current_specs(&self) -> BTreeMap<String, Arc<ProcessSpec>> {
        let runners = self.inner.runners.lock().unwrap_or_else(PoisonError::into_inner);
        runners.iter().map(|(name, runner)| (name.clone(), runner.spec.clone())).collect()
    }

    fn diff(&self, specs: &[ProcessSpec], current: &BTreeMap<String, Arc<ProcessSpec>>, others: Others) -> Changes {
        let state = self.inner.shared.state.snapshot();
        let is_over = |name: &str| state.processes.get(name).is_some_and(|record| record.phase.is_over());
        let has_finished = |name: &str| state.processes.get(name).is_some_and(ProcessRecord::has_finished);
        let mut changes = Changes::default();
        for spec in specs {
            let list = match current.get(&spec.name) {
                None => &mut changes.started,
                Some(ended) if has_finished(&spec.name) && ended.fingerprint == spec.fingerprint => {
                    &mut changes.unchanged
                }
                Some(_) if is_over(&spec.name) => &mut changes.started,
                Some(running) if running.fingerprint != spec.fingerprint => &mut changes.restarted,
                Some(_) => &mut changes.unchanged,
            };
            list.push(spec.name.clone());
        }
        let listed: BTreeSet<&str> = specs.iter().map(|spec| spec.name.as_str()).collect();
        let has_sibling = |other: &ProcessSpec| specs.iter().any(|spec| spec.service == other.service);
        let leaves = |other: &ProcessSpec| match others {
            Others::Keep => false,
            Others::Stop => true,
            Others::StopSiblings => other.service.is_some() && has_sibling(other),
        };
        let left = current.iter().filter(|(name, other)| !listed.contains(name.as_str()) && leaves(other));
        changes.stopped = left.map(|(name, _)| name.clone()).collect();
        changes
    }

    /// Starts processes. All of them are added to the state first, because each runner looks up its dependencies there.
    fn start_all(&self, specs: Vec<ProcessSpec>) -> Result<(), Error> {
        let record = |spec: &ProcessSpec| ProcessRecord::planned(spec, self.inner.folder.log(&spec.name));
        let records: Vec<ProcessRecord> = specs.iter().map(record).collect();
        self.inner.shared.state.change(|state| {
            state.processes.extend(records.into_iter().map(|record| (record.name.clone(), record)));
        })?;
        specs.into_iter().try_for_each(|spec| self.start(spec))
    }

    fn start(&self, spec: ProcessSpec) -> Result<(), Error> {
        let name = spec.name.clone();
        let log = self.inner.folder.log(&name);
        let sink = logs::Sink::open(&name, &log, self.inner.shared.settings.log_rotation)?;
        // Check under the lock, so that a concurrent shutdown either finds this runner or is detected here.
        let mut runners = self.inner.runners.lock().unwrap_or_else(PoisonError::into_inner);
        self.check_running()?;
        runners.insert(name, RunnerHandle::spawn(Arc::new(spec), self.inner.shared.clone(), sink));
        Ok(())
    }

    /// Stops the named processes in reverse dependency order, but keeps their runners and records.
    async fn stop_in_order(&self, names: &BTreeSet<String>) {
        for level in order::stop_levels(&self.current_specs()) {
            let level: Vec<String> = level.into_iter().filter(|name| names.contains(name)).collect();
            shutdown::stop_level(self, &level, Order::Terminate).await;
        }
    }

    /// Stops the named processes, and removes their runners and records.
    async fn stop_and_remove(&self, names: &BTreeSet<String>) -> Result<(), Error> {
        self.stop_in_order(names).await;
        let mut runners = self.inner.runners.lock().unwrap_or_else(PoisonError::into_inner);
        runners.retain(|name, _| !names.contains(name));
        drop(runners);
        self.inner.shared.state.change(|state| state.processes.retain(|name, _| !names.contains(name)))
    }

    fn why_not_ready(&self, name: &str, record: Option<&ProcessRecord>, limit: Duration) -> NotReady {
        let reason = match record {
            None => "it was never started".to_owned(),
            Some(record) if record.has_failed_service() => {
                let detail = record.detail.as_deref().unwrap_or_default();
                format!("{detail}; `topology restart {name}` starts its services again")
            }
            Some(record) if record.phase.is_over() => {
                record.detail.clone().or_else(|| record.last_exit.clone()).unwrap_or_else(|| record.phase.to_string())
            }
            Some(record) => {
                let detail = record.detail.as_ref().map_or(String::new(), |detail| format!(" ({detail})"));
                format!("still {} after {} s{detail}", record.phase, limit.as_secs())
            }
        };
        // Use the runner's lines, because the log file also has lines from earlier runs.
        let runners = self.inner.runners.lock().unwrap_or_else(PoisonError::into_inner);
        let lines = runners.get(name).map_or_else(Vec::new, RunnerHandle::last_lines);
        NotReady { name: name.to_owned(), reason, lines }
    }
}

fn all_settled(state: &State, names: &[String]) -> bool {
    names.iter().all(|name| state.processes.get(name).is_some_and(ProcessRecord::is_settled))
}

fn any_failed(state: &State, names: &BTreeSet<String>) -> bool {
    names.iter().any(|name| state.processes.get(name).is_none_or(ProcessRecord::has_failed))
}

fn any_stopped(state: &State, names: &[String]) -> bool {
    names.iter().any(|name| is_stopped(state, name))
}

fn is_stopped(state: &State, name: &str) -> bool {
    state.processes.get(name).is_some_and(|record| record.phase == Phase::Stopped)
}
