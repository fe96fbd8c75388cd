//! `up --detach`: starts the supervisor as a background process, and shows its output during the startup.
//!
//! The supervisor writes to a file, so it does not hold the caller's stdout or stderr. A timeout or an interrupt stops
//! the waiting, but not the supervisor.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::time::Duration;

use launch::ports::Mode;
use launch::state::{Phase, ProcessRecord};
use launch::{Kind, background};
use operate::internal::local::cluster::current_executable;
use operate::internal::local::running;
use operate::internal::processes::failed;

use super::startup::Startup;
use super::{Job, update};
use crate::cargo::Profile;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::interrupt::Signals;
use crate::terminal::{Terminal, Verbosity};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const STILL_RUNNING: &str = "the environment keeps running: inspect it with `topology status` and `topology logs`, \
    and stop it with `topology down`";

/// Starts or updates the environment. With `wait`, returns once the environment is ready, or fails after that timeout.
pub(super) async fn run(job: Job<'_>, wait: Option<Duration>) -> Result<ExitStatus, Failure> {
    let mut signals = Signals::listen()?;
    let timeout = async {
        let Some(timeout) = wait else { return std::future::pending().await };
        tokio::time::sleep(timeout).await;
        timed_out(job, timeout)
    };
    tokio::select! {
        done = Box::pin(start_or_update(job, wait)) => done,
        failure = timeout => Err(failure),
        name = signals.next() => Err(Failure::interrupt(name).help(STILL_RUNNING)),
    }
}

async fn start_or_update(job: Job<'_>, wait: Option<Duration>) -> Result<ExitStatus, Failure> {
    let folder = running::folder(job.project);
    let mut is_reported = false;
    // If the running supervisor fails during this wait, a new supervisor is started and reports the reason.
    while let Some(client) = job.supervisor().await? {
        if Startup::read(&folder)? != Startup::InProgress {
            job.generate()?;
            return Box::pin(update::reconcile(job, client)).await;
        }
        if !std::mem::replace(&mut is_reported, true) {
            job.terminal.step("Waiting for", "the running `up` to finish its startup");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let mut supervisor = Background::start(job)?;
    loop {
        let (exit, startup) = (supervisor.exit_code()?, supervisor.startup(job).await?);
        supervisor.relay(job.terminal);
        match (exit, startup) {
            (Some(code), _) => return Err(exited(code)),
            (None, Some(_)) if wait.is_none() => {
                let log = folder.supervisor_log();
                job.terminal.step("Detached", &format!("the startup continues, and logs to {}", log.display()));
                return Ok(ExitStatus::Clean);
            }
            (None, Some(Startup::Ready)) => return Ok(ExitStatus::Clean),
            (None, Some(Startup::Unready)) => {
                return Err(
                    Failure::environment("the environment is not ready; the reason is above").help(STILL_RUNNING)
                );
            }
            (None, Some(Startup::InProgress) | None) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// The supervisor that this command has started.
struct Background {
    child: Child,
    log: BufReader<File>,
    /// The part of a line that has been read so far.
    line: Vec<u8>,
}

impl Background {
    fn start(job: Job<'_>) -> Result<Self, Failure> {
        let cannot = |error: launch::Error| failed("the background process could not be started", &error);
        let folder = running::folder(job.project);
        folder.create().map_err(cannot)?;
        let path = folder.supervisor_log();
        let child = background::start(&current_executable()?, &arguments(job), &path).map_err(cannot)?;
        let log = folder
            .files()
            .open(&path)
            .map_err(|error| Failure::environment(format!("`{}` could not be read", path.display())).because(&error))?;
        Ok(Self { child, log: BufReader::new(log), line: Vec::new() })
    }

    /// Its exit code, or -1 after a signal; `None` while it runs.
    fn exit_code(&mut self) -> Result<Option<i32>, Failure> {
        let status = self.child.try_wait();
        let status = status.map_err(|error| {
            Failure::environment("the status of the background process could not be read").because(&error)
        })?;
        Ok(status.map(|status| status.code().unwrap_or(-1)))
    }

    /// The progress of its startup; `None` until `topology down` can reach it.
    async fn startup(&self, job: Job<'_>) -> Result<Option<Startup>, Failure> {
        let client = job.supervisor().await?.filter(|client| client.state().supervisor.pid == self.child.id());
        client.map(|_| Startup::read(&running::folder(job.project))).transpose()
    }

    /// Prints the lines that the supervisor has written since the last call.
    fn relay(&mut self, terminal: Terminal) {
        while self.log.read_until(b'\n', &mut self.line).is_ok() && self.line.ends_with(b"\n") {
            terminal.report(&String::from_utf8_lossy(&self.line));
            self.line.clear();
        }
    }
}

fn arguments(job: Job<'_>) -> Vec<String> {
    let manifest = job.project.root.join(&job.project.manifest);
    let mut arguments = vec![
        "up".to_owned(),
        format!("--supervise={}ms", job.ready_timeout.as_millis()),
        format!("--manifest={}", manifest.display()),
        format!("--env={}", job.environment.name),
        "--color=never".to_owned(),
    ];
    let flags = [
        ("--release", job.profile == Profile::Release),
        ("--any-port", matches!(job.mode, Mode::Any)),
        ("--no-console", !job.has_console),
        ("--allow-writes", job.console_writes),
        ("--yes", job.yes),
        ("--quiet", job.terminal.verbosity == Verbosity::Quiet),
    ];
    arguments.extend(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    arguments.extend(job.may_reread.iter().map(|name| format!("--accept-reread={name}")));
    arguments
}

/// The failure for a supervisor that has exited, with the same exit code.
fn exited(code: i32) -> Failure {
    let message = "the environment did not start; the reason is above";
    match code {
        0 => Failure::environment("the environment was stopped before it was ready"),
        1 => Failure::findings(message),
        2 => Failure::usage(message),
        3 => Failure::environment(message),
        _ => {
            Failure::environment("the background process was killed").help("`topology down` stops what it left running")
        }
    }
}

fn timed_out(job: Job<'_>, timeout: Duration) -> Failure {
    let state = running::state(job.project).ok().flatten();
    let is_pending =
        |record: &ProcessRecord| record.phase != Phase::Ready && !record.has_finished() && record.kind != Kind::Console;
    let records = state.into_iter().flat_map(|state| state.processes.into_values()).filter(is_pending);
    let describe = |record: ProcessRecord| {
        let detail = record.detail.map_or_default(|detail| format!(" ({detail})"));
        format!("`{}` is {}{detail}", record.name, record.phase)
    };
    let pending: Vec<String> = records.map(describe).collect();
    let reason = if pending.is_empty() { "the startup has not finished".to_owned() } else { pending.join("; ") };
    Failure::environment(format!("the environment is not ready after {}: {reason}", seconds(timeout)))
        .help(STILL_RUNNING)
}
