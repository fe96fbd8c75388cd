//! Manages one process: waits for its dependencies, then starts, probes, restarts and stops it.
//!
//! A runner is a task. Dropping its handle aborts the task, whose [`Group`] guard then kills the process group.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::backoff::{ExitHistory, RestartDecision};
use super::pump::Pumps;
use super::{Event, ProcessSpec, Restart, Shared};
use crate::logs::Sink;
use crate::probe::{Probe, if_listening};
use crate::proc::group::Group;
use crate::proc::identity::{Identity, PROCESS_VARIABLE, PROJECT_VARIABLE, RUN_VARIABLE, random};
use crate::state::{Phase, ProcessRecord, State, now_millis, reports_failure};

/// How often to check for [`ProcessSpec::saved_file`], and how long the process may run after that file appears.
const SAVED_POLL_INTERVAL: Duration = Duration::from_millis(50);
const SAVED_GRACE: Duration = Duration::from_millis(500);

/// How long a process may report a failed service before it counts as failed. A stand-alone service exits meanwhile, and
/// is restarted.
const EXIT_GRACE: Duration = Duration::from_secs(5);

/// The supervisor's instruction to a runner. It only ever escalates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Order {
    Run,
    Terminate,
    Kill,
}

/// The supervisor's handle to a runner.
#[derive(Debug)]
pub(super) struct RunnerHandle {
    pub(super) spec: Arc<ProcessSpec>,
    sink: Sink,
    order: watch::Sender<Order>,
    ended: watch::Receiver<bool>,
    task: JoinHandle<()>,
}

impl RunnerHandle {
    pub(super) fn spawn(spec: Arc<ProcessSpec>, shared: Arc<Shared>, sink: Sink) -> Self {
        let (order, orders) = watch::channel(Order::Run);
        let (end, ended) = watch::channel(false);
        let runner = Runner { spec: spec.clone(), shared, sink: sink.clone(), orders };
        let task = tokio::spawn(async move {
            runner.run().await;
            end.send_replace(true);
        });
        Self { spec, sink, order, ended, task }
    }

    pub(super) fn order(&self, order: Order) {
        self.order.send_if_modified(|current| {
            let grows = order > *current;
            *current = (*current).max(order);
            grows
        });
    }

    /// The last lines that the process wrote since this runner began.
    pub(super) fn last_lines(&self) -> Vec<String> {
        self.sink.last_lines()
    }

    /// Becomes true when the runner has finished and its process is gone.
    pub(super) fn ended(&self) -> watch::Receiver<bool> {
        self.ended.clone()
    }
}

impl Drop for RunnerHandle {
    fn drop(&mut self) {
        self.task.abort();
    }
}

struct Runner {
    spec: Arc<ProcessSpec>,
    shared: Arc<Shared>,
    sink: Sink,
    orders: watch::Receiver<Order>,
}

/// How one execution of the process ended.
enum Exit {
    /// The process exited on its own, or could not be spawned.
    Unrequested { description: String, success: bool, ready_for: Duration },
    /// The supervisor stopped the process.
    Stopped { description: String },
}

/// Whether the process starts for the first time or restarts. A failed dependency blocks only the first start.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    First,
    /// A failed dependency does not block a restart: one dead broker must not keep down the clients of the others.
    Restart,
}

impl Runner {
    async fn run(mut self) {
        let mut exits = ExitHistory::default();
        let mut attempt = Attempt::First;
        while self.dependencies_ready(attempt).await {
            attempt = Attempt::Restart;
            match self.run_once().await {
                Exit::Stopped { description } => return self.mark_stopped(description),
                Exit::Unrequested { description, success, ready_for } => {
                    if success && self.spec.restart == Restart::UnlessStopped {
                        let detail = format!(
                            "{description}, which counts as a requested stop; run `topology start {}` to start it again",
                            self.spec.name
                        );
                        return self.set_terminal_phase(Phase::Stopped, detail).await;
                    }
                    if !self.should_restart(success) {
                        return self.set_terminal_phase(Phase::Exited, description).await;
                    }
                    let decision = exits.record(Instant::now(), ready_for, jitter(), &self.shared.settings);
                    let RestartDecision::After(delay) = decision else {
                        let times = self.shared.settings.crash_loop_exits;
                        let detail =
                            format!("{description}; it exited {times} times in a short time and will not be restarted");
                        return self.set_terminal_phase(Phase::CrashLooping, detail).await;
                    };
                    self.set(
                        Phase::Waiting,
                        Some(format!("{description}; restarting in {:.1} s", delay.as_secs_f64())),
                    );
                    tokio::select! {
                        () = tokio::time::sleep(delay) => {}
                        _ = stop_ordered(&mut self.orders) => return self.mark_stopped(description),
                    }
                    self.update(|record| record.restarts += 1);
                }
            }
        }
        self.mark_stopped("stopped before it started".to_owned());
    }

    fn should_restart(&self, success: bool) -> bool {
        match self.spec.restart {
            Restart::Always => true,
            Restart::OnFailure | Restart::UnlessStopped => !success,
            Restart::Never => false,
        }
    }

    /// Waits until the dependencies are ready. Returns false if the runner is told to stop first.
    async fn dependencies_ready(&mut self, attempt: Attempt) -> bool {
        let mut states = self.shared.state.subscribe();
        loop {
            let missing = first_blocking_dependency(&states.borrow_and_update(), &self.spec.depends_on, attempt);
            let Some(detail) = missing else { return *self.orders.borrow() == Order::Run };
            self.set(Phase::Waiting, Some(detail));
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return false },
                _ = stop_ordered(&mut self.orders) => return false,
            }
        }
    }

    /// Spawns the process, and monitors it until it exits or is stopped.
    async fn run_once(&mut self) -> Exit {
        let mut child = match self.spawn() {
            Ok(child) => child,
            Err(error) => {
                let description = format!("cannot start `{}`: {error}", self.spec.program.display());
                return Exit::Unrequested { description, success: false, ready_for: Duration::ZERO };
            }
        };
        let Some(pid) = child.id() else {
            return Exit::Unrequested {
                description: "exited immediately".to_owned(),
                success: false,
                ready_for: Duration::ZERO,
            };
        };
        let group = Group::led_by(pid);
        self.update(|record| {
            record.identity = Identity::of(pid);
            record.started_at = Some(now_millis());
            record.exit_status = None;
        });
        self.sink.restart();
        let pumps = Pumps::start(&mut child, &self.sink, &self.shared.events);
        self.set(Phase::Starting, None);
        let ready_since = OnceLock::new();
        let mut orders = self.orders.clone();
        let order = tokio::select! {
            biased;
            order = stop_ordered(&mut orders) => Some(order),
            status = child.wait() => {
                group.finish();
                pumps.finish().await;
                return self.record_exit(status, ready_since.get());
            }
            () = self.monitor(&ready_since) => None,
        };
        let description = self.terminate(&mut child, &group, order.unwrap_or(Order::Terminate)).await;
        group.finish();
        pumps.finish().await;
        Exit::Stopped { description }
    }

    fn spawn(&self) -> std::io::Result<Child> {
        let spec = &self.spec;
        let mut command = Command::new(&spec.program);
        command.args(&spec.args).envs(&spec.env);
        command.env(RUN_VARIABLE, self.shared.run.as_str()).env(PROCESS_VARIABLE, &spec.name);
        command.env(PROJECT_VARIABLE, &self.shared.project);
        if let Some(folder) = &spec.cwd {
            command.current_dir(folder);
        }
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0).kill_on_drop(true);
        command.spawn()
    }

    /// Probes the process in a loop. Never returns.
    async fn monitor(&self, ready_since: &OnceLock<Instant>) {
        let settings = &self.shared.settings;
        let started = Instant::now();
        let mut failures = 0;
        let mut failed_since: Option<Instant> = None;
        loop {
            let outcome = match (&self.spec.probe, self.spec.env.get("TOPOLOGY_HTTP_LISTEN")) {
                (Probe::Alive, Some(address)) => if_listening(address, started.elapsed()).await,
                (probe, _) => probe.run().await,
            };
            let has_failed = outcome.as_ref().is_err_and(|reasons| reports_failure(reasons));
            failed_since = has_failed.then(|| failed_since.unwrap_or_else(Instant::now));
            match outcome {
                Ok(()) => {
                    failures = 0;
                    ready_since.get_or_init(Instant::now);
                    self.set(Phase::Ready, None);
                }
                Err(reason) if failed_since.is_some_and(|since| since.elapsed() >= EXIT_GRACE) => {
                    self.set(Phase::Unready, Some(reason));
                }
                Err(reason) if ready_since.get().is_none() => self.set(Phase::Starting, Some(reason)),
                Err(reason) => {
                    failures += 1;
                    if failures >= settings.unready_after {
                        self.set(Phase::Unready, Some(reason));
                    }
                }
            }
            let is_ready = ready_since.get().is_some() && failures < settings.unready_after;
            tokio::time::sleep(if is_ready { settings.probe_ready } else { settings.probe_starting }).await;
        }
    }

    /// Sends SIGTERM and waits for the grace period, unless the order is to kill. Then kills the process group.
    async fn terminate(&self, child: &mut Child, group: &Group, order: Order) -> String {
        self.set(Phase::Stopping, None);
        if order == Order::Terminate {
            group.terminate();
            let mut orders = self.orders.clone();
            tokio::select! {
                status = child.wait() => return describe_stop(status),
                () = tokio::time::sleep(self.spec.grace) => {
                    let grace = self.spec.grace.as_secs_f64();
                    self.set(Phase::Stopping, Some(format!("did not exit within {grace} s; sending SIGKILL")));
                    group.kill();
                    let _ = child.wait().await;
                    return format!("killed after {grace} s");
                }
                () = saved(self.spec.saved_file.as_deref()) => {
                    group.kill();
                    let _ = child.wait().await;
                    return "stopped".to_owned();
                }
                () = kill_ordered(&mut orders) => {}
            }
        }
        group.kill();
        let _ = child.wait().await;
        "killed".to_owned()
    }

    fn record_exit(&self, status: std::io::Result<ExitStatus>, ready_since: Option<&Instant>) -> Exit {
        let description = status.as_ref().map_or_else(ToString::to_string, |status| describe_exit(*status));
        self.update(|record| {
            record.identity = None;
            record.last_exit = Some(description.clone());
            record.exit_status = status.as_ref().ok().and_then(ExitStatus::code);
        });
        let success = status.is_ok_and(|status| status.success());
        Exit::Unrequested { description, success, ready_for: ready_since.map_or(Duration::ZERO, Instant::elapsed) }
    }

    fn mark_stopped(&self, detail: String) {
        self.update(|record| {
            record.identity = None;
            record.last_exit = Some(detail.clone());
            record.exit_status = None;
        });
        self.set(Phase::Stopped, Some(detail));
    }

    /// Records the terminal phase of a process that exited on its own, and then waits until the runner is told to stop.
    async fn set_terminal_phase(&mut self, phase: Phase, detail: String) {
        self.set(phase, Some(detail));
        stop_ordered(&mut self.orders).await;
    }

    fn update(&self, change: impl FnOnce(&mut ProcessRecord)) {
        let saved = self.shared.state.change(|state| {
            if let Some(record) = state.processes.get_mut(&self.spec.name) {
                change(record);
            }
        });
        if let Err(error) = saved {
            let text = format!("{error}; the state of `{}` was not saved", self.spec.name);
            drop(self.shared.events.send(Event::Notice { text }));
        }
    }

    /// Sets the phase and publishes an event, unless the phase and the detail are unchanged.
    fn set(&self, phase: Phase, detail: Option<String>) {
        let state = self.shared.state.snapshot();
        let Some(record) = state.processes.get(&self.spec.name) else { return };
        if record.phase == phase && record.detail == detail {
            return;
        }
        let old = record.phase;
        self.update(|record| {
            record.phase = phase;
            record.detail.clone_from(&detail);
        });
        let lines = if phase == Phase::CrashLooping { self.sink.last_lines() } else { Vec::new() };
        drop(self.shared.events.send(Event::State { name: self.spec.name.clone(), old, new: phase, detail, lines }));
    }
}

fn first_blocking_dependency(state: &State, dependencies: &[String], attempt: Attempt) -> Option<String> {
    dependencies.iter().find_map(|name| match state.processes.get(name) {
        // The dependency has been removed.
        None => None,
        // Stopping a process is not meant to block its dependents.
        Some(record) if record.is_settled() || record.phase == Phase::Stopped => None,
        Some(record) if record.has_failed() && attempt == Attempt::Restart => None,
        Some(record) if record.has_failed() => Some(format!("needs `{name}`, which is {}", record.phase)),
        Some(_) => Some(format!("waiting for `{name}`")),
    })
}

async fn stop_ordered(orders: &mut watch::Receiver<Order>) -> Order {
    // If the supervisor has been dropped, kill the process.
    orders.wait_for(|order| *order != Order::Run).await.map_or(Order::Kill, |order| *order)
}

/// Completes [`SAVED_GRACE`] after `file` appears. Never completes if there is no file to wait for.
async fn saved(file: Option<&Path>) {
    let Some(file) = file else { return std::future::pending().await };
    while !file.exists() {
        tokio::time::sleep(SAVED_POLL_INTERVAL).await;
    }
    tokio::time::sleep(SAVED_GRACE).await;
}

async fn kill_ordered(orders: &mut watch::Receiver<Order>) {
    drop(orders.wait_for(|order| *order == Order::Kill).await);
}

fn jitter() -> f64 {
    random::<4>().map_or(0.5, |bytes| f64::from(u32::from_le_bytes(bytes)) / f64::from(u32::MAX))
}

/// Describes the exit of a process that received SIGTERM. Termination by that signal is a clean stop, and so is the
/// JVM's exit code 143.
fn describe_stop(status: std::io::Result<ExitStatus>) -> String {
    match status {
        Ok(status) if status.success() || status.signal() == Some(15) || status.code() == Some(143) => {
            "stopped".to_owned()
        }
        Ok(status) => format!("{} when asked to stop", describe_exit(status)),
        Err(error) => error.to_string(),
    }
}

/// Describes an exit status: `exited with status 1`, `was terminated by SIGKILL (9)`.
pub(crate) fn describe_exit(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(0), _) => "exited normally".to_owned(),
        (Some(code), _) => format!("exited with status {code}"),
        (None, Some(number)) => {
            let name = match number {
                1 => "SIGHUP",
                2 => "SIGINT",
                3 => "SIGQUIT",
                4 => "SIGILL",
                6 => "SIGABRT",
                7 => "SIGBUS",
                8 => "SIGFPE",
                9 => "SIGKILL",
                11 => "SIGSEGV",
                13 => "SIGPIPE",
                15 => "SIGTERM",
                _ => "a signal",
            };
            format!("was terminated by {name} ({number})")
        }
        (None, None) => "exited".to_owned(),
    }
}
