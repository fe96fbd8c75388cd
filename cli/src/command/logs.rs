//! `logs`: prints and follows the logs of processes.

use std::collections::BTreeSet;
use std::time::Duration;

use launch::folder::EnvironmentFolder;
use launch::logs::{Follow, tail};
use operate::internal::local::names::{self, Process};
use operate::internal::local::running;
use operate::internal::processes::failed;

use crate::args::LogsArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::Project;
use crate::terminal::Terminal;
use crate::{executables, interrupt};

/// The interval between checks for the log of a new process.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) fn run(args: &LogsArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    running::check_links(&project)?;
    let logs = Logs::find(&project, scope)?;
    let requested: Vec<String> =
        args.names.iter().map(|name| names::host(&project, name).unwrap_or(name).to_owned()).collect();
    let shown = logs.wanted(&requested)?;
    let terminal = scope.terminal;
    for name in &shown {
        let lines = tail(&logs.folder, name, args.tail).map_err(|error| failed("the log could not be read", &error))?;
        for line in lines {
            show(terminal, &shown, name, &line);
        }
    }
    if !args.follow {
        return Ok(ExitStatus::Clean);
    }
    match interrupt::block_on(follow(&logs, &requested, &shown, terminal)) {
        // Ctrl-C is the normal way to stop.
        Err(failure) if failure.is_interrupt() => Ok(ExitStatus::Clean),
        other => other,
    }
}

struct Logs {
    folder: EnvironmentFolder,
    /// The running processes, or else those that the manifest declares.
    processes: Vec<Process>,
    is_running: bool,
}

impl Logs {
    /// Selects the running environment, unless `--env` names another. Logs remain after their environment has stopped.
    fn find(project: &Project, scope: &Scope) -> Result<Self, Failure> {
        let state = running::folder(project);
        let running = running::state(project)?;
        let is_wanted = |environment: &str| scope.global.env.as_deref().is_none_or(|wanted| wanted == environment);
        if let Some(running) = running.filter(|running| is_wanted(&running.environment)) {
            let folder = state.environment(&running.environment);
            return Ok(Self { folder, processes: names::running(&running), is_running: true });
        }
        let topology = project.checked(scope.terminal)?;
        let folder = state.environment(scope.global.environment(topology)?.name.as_str());
        Ok(Self { folder, processes: names::declared(&executables::instances(topology)), is_running: false })
    }

    /// The processes that the names select. A service name selects only the running instances, if the environment is
    /// running; the log of a removed instance needs the instance's own name.
    fn wanted(&self, requested: &[String]) -> Result<Vec<String>, Failure> {
        let files = self.files();
        if requested.is_empty() {
            let running = self.processes.iter().map(|process| process.name.clone());
            return Ok(if self.is_running { running.collect() } else { files.into_iter().collect() });
        }
        let mut wanted: Vec<String> = Vec::new();
        for name in requested {
            let mut selected = names::resolve(&self.processes, name);
            selected.retain(|process| self.is_running || files.contains(process));
            if selected.is_empty() && files.contains(name) {
                selected.push(name.clone());
            }
            if selected.is_empty() {
                return Err(self.unknown(name, &files));
            }
            selected.retain(|process| !wanted.contains(process));
            wanted.extend(selected);
        }
        Ok(wanted)
    }

    fn unknown(&self, name: &str, files: &BTreeSet<String>) -> Failure {
        let files: Vec<&str> = files.iter().map(String::as_str).collect();
        let known = match (self.is_running, files.is_empty()) {
            (true, _) => names::known(&self.processes),
            (false, true) => "none yet".to_owned(),
            (false, false) => files.join(", "),
        };
        Failure::usage(format!("no process `{name}` has a log in environment `{}`", self.folder.name()))
            .help(format!("available: {known}"))
    }

    /// Every log file that the names select, including those of instances that were added after this command started.
    fn candidates(&self, requested: &[String]) -> BTreeSet<String> {
        let mut files = self.files();
        files.retain(|file| requested.is_empty() || requested.iter().any(|name| self.may_be(file, name)));
        files
    }

    fn may_be(&self, file: &str, name: &str) -> bool {
        let number = file.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        let is_instance = number.is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()));
        let is_of_another = || {
            let of_another = |process: &Process| process.name == file && process.service.as_deref() != Some(name);
            self.processes.iter().any(of_another)
        };
        file == name || is_instance && !is_of_another()
    }

    fn files(&self) -> BTreeSet<String> {
        let entries = self.folder.files().list(self.folder.logs()).into_iter().flatten();
        entries.filter_map(|entry| entry.name.to_str()?.strip_suffix(".log").map(str::to_owned)).collect()
    }
}

/// Prints new lines, including those of processes that start later.
async fn follow(
    logs: &Logs,
    requested: &[String],
    shown: &[String],
    terminal: Terminal,
) -> Result<ExitStatus, Failure> {
    let cannot = |error: launch::Error| failed("the logs could not be followed", &error);
    let mut followed = logs.candidates(requested);
    followed.extend(shown.iter().cloned());
    let from_now: Vec<&String> = followed.iter().collect();
    let mut follow = Follow::new(&logs.folder, &from_now).map_err(cannot)?;
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    loop {
        tokio::select! {
            line = follow.next() => {
                let (name, line) = line.map_err(cannot)?;
                show(terminal, shown, &name, &line);
            }
            _ = ticks.tick() => {
                for name in logs.candidates(requested) {
                    if followed.insert(name.clone()) {
                        follow.add(&logs.folder, &name);
                    }
                }
            }
        }
    }
}

/// Prints a line, prefixed with the name of its process unless only that process was selected.
fn show(terminal: Terminal, shown: &[String], name: &str, line: &str) {
    match shown {
        [only] if only == name => terminal.result(&format!("{line}\n")),
        _ => terminal.result(&format!("{name} | {line}\n")),
    }
}
