//! `cluster up`: runs a cluster in the foreground or in the background.

use std::io::IsTerminal as _;
use std::path::Path;
use std::process::Child;
use std::time::{Duration, Instant};

use launch::background::{self, Record};
use operate::internal::local::cluster::current_executable;
use operate::internal::processes::failed;
use provision::Connection;

use super::data_dir;
use super::serve::{self, ClusterServer};
use crate::args::ClusterUpArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::interrupt;
use crate::terminal::{Terminal, Verbosity};

/// How long the brokers may take to become ready, which includes loading their data.
const READY_TIMEOUT: Duration = Duration::from_mins(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(super) fn run(args: &ClusterUpArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let folder = data_dir::of_new(args.data.as_deref())?;
    let brokers = match args.brokers {
        Some(brokers) => brokers,
        None => data_dir::brokers(&folder)?.unwrap_or(3),
    };
    let server = ClusterServer { folder, ports: ports(args.port, brokers)?, options: args.options.clone() };
    server.check()?;
    if args.detach { detached(&server, scope.terminal) } else { foreground(&server, scope.terminal) }
}

fn ports(first: u16, brokers: u16) -> Result<Vec<u16>, Failure> {
    if first == 0 {
        return Ok(vec![0; usize::from(brokers)]);
    }
    let last = first.checked_add(brokers - 1).ok_or_else(|| {
        Failure::usage(format!("{brokers} brokers starting at port {first} would exceed the highest port, 65535"))
            .help("choose a smaller `--port`, or fewer `--brokers`")
    })?;
    Ok((first..=last).collect())
}

fn foreground(server: &ClusterServer, terminal: Terminal) -> Result<ExitStatus, Failure> {
    serve::log_to_stderr(if terminal.verbosity == Verbosity::Verbose { "info" } else { "warn" });
    let name = server.run(|record, found| {
        announce(record, &server.folder, found.took, terminal);
        terminal.info("             Ctrl-C stops it; `topology cluster status` in another terminal shows it\n");
    })?;
    let data = if server.options.ephemeral { "its in-memory data is discarded" } else { "the data is preserved" };
    terminal.step("Stopped", &format!("the cluster ({name}); {data}"));
    Ok(ExitStatus::Clean)
}

/// Prints the bootstrap servers to stdout, and a description of the cluster to stderr.
fn announce(record: &Record, folder: &Path, took: Duration, terminal: Terminal) {
    let count = record.addresses.len();
    let brokers = if count == 1 { "1 broker".to_owned() } else { format!("{count} brokers") };
    terminal.step("Started", &format!("{brokers} in one process after {}", seconds(took)));
    terminal.info("             for development and tests, never for production: nothing is replicated");
    for (number, address) in (1..).zip(&record.addresses) {
        terminal.info(&format!("{:>12} {address} PLAINTEXT, rack az-{number}", format!("broker {number}")));
    }
    let data = if record.ephemeral { "in memory".to_owned() } else { folder.display().to_string() };
    terminal.info(&format!("{:>12} {data}", "data"));
    for note in &record.notes {
        terminal.report(&format!("{:>12} {note}", "at start"));
    }
    // The label introduces the next line of stdout, so it would dangle if stdout were redirected.
    if std::io::stdout().is_terminal() {
        terminal.info(&format!("{:>12} bootstrap servers:", "for clients"));
    }
    terminal.result(&format!("{}\n", record.addresses.join(",")));
}

fn detached(server: &ClusterServer, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let began = Instant::now();
    let log = data_dir::log(&server.folder);
    let child = background::start(&current_executable()?, &arguments(server), &log).map_err(|error| {
        failed("the cluster could not be started", &error).help("choose another directory with `--data DIR`")
    })?;
    let pid = child.id();
    match interrupt::block_on(ready(child, server)) {
        Ok(record) => {
            announce(&record, &server.folder, began.elapsed(), terminal);
            terminal.info("             `topology cluster status` shows it, `topology cluster down` stops it");
            Ok(ExitStatus::Clean)
        }
        Err(failure) => {
            // A cluster that did not become ready must not be left running.
            if let Some(record) = data_dir::record(&server.folder)?.filter(|record| record.identity.pid == pid) {
                interrupt::runtime()?.block_on(record.stop(Duration::from_secs(5)));
            }
            Err(failure)
        }
    }
}

fn arguments(server: &ClusterServer) -> Vec<String> {
    let ports: Vec<String> = server.ports.iter().map(u16::to_string).collect();
    let data = server.folder.to_string_lossy().into_owned();
    let mut words = ["cluster", "serve", "--ports", &ports.join(","), "--data", &data].map(str::to_owned).to_vec();
    if server.options.ephemeral {
        words.push("--ephemeral".to_owned());
    }
    for (key, value) in &server.options.config {
        words.extend(["--config".to_owned(), format!("{key}={value}")]);
    }
    words
}

/// Waits until every broker responds.
async fn ready(mut child: Child, server: &ClusterServer) -> Result<Record, Failure> {
    let deadline = Instant::now() + READY_TIMEOUT;
    let mut reason = "it is not listening yet".to_owned();
    while Instant::now() < deadline {
        let ended = child
            .try_wait()
            .map_err(|error| Failure::environment("the cluster process could not be monitored").because(&error))?;
        if ended.is_some() {
            return Err(exited_early(&data_dir::log(&server.folder)));
        }
        if let Some(record) = data_dir::record(&server.folder)? {
            let connection = Connection::local(record.addresses.clone(), None);
            match provision::probe(&connection, record.addresses.len()).await {
                Ok(()) => return Ok(record),
                Err(why) => reason = why,
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(Failure::environment(format!("the cluster is not ready after {}: {reason}", seconds(READY_TIMEOUT)))
        .help(format!("its log is `{}`", data_dir::log(&server.folder).display())))
}

/// The failure for a cluster that exited during startup, with the end of its log.
fn exited_early(log: &Path) -> Failure {
    let text = worktree::Files::TRUSTED.read_text(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    let last = &lines[lines.len().saturating_sub(10)..];
    let failure = Failure::environment("the cluster exited before it was ready");
    if last.is_empty() { failure } else { failure.help(format!("the end of its log:\n{}", last.join("\n"))) }
}
