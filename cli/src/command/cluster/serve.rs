//! Runs a cluster in this process until a signal arrives.

use std::cell::RefCell;
use std::io;
use std::path::PathBuf;

use broker::{Builder, Cluster, Recovery, Started, Truncated};
use launch::background::Record;
use launch::ports;
use operate::internal::processes::failed;
use tracing_subscriber::EnvFilter;

use super::data_dir;
use crate::args::{BrokerOptions, ClusterServeArgs};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt::{self, Signals};

/// Below this limit of open files, a few services can exhaust it. Their connections then time out without a reason.
const MIN_OPEN_FILES: u64 = 1024;

#[derive(Clone, Debug)]
pub(super) struct ClusterServer {
    pub(super) folder: PathBuf,
    /// The port of each broker; 0 picks a free port.
    pub(super) ports: Vec<u16>,
    pub(super) options: BrokerOptions,
}

/// Runs the hidden `serve` command, which reports through its log.
pub(super) fn run(args: ClusterServeArgs) -> Result<ExitStatus, Failure> {
    log_to_stderr("info");
    let server = ClusterServer { folder: args.data, ports: args.ports, options: args.options };
    server.check()?;
    let reason = server.run(|record, _| {
        for note in &record.notes {
            tracing::warn!("{note}");
        }
        tracing::info!(brokers = record.addresses.join(","), "the cluster is listening");
    })?;
    tracing::info!(reason, "the cluster has stopped");
    Ok(ExitStatus::Clean)
}

/// Describes what log recovery has repaired.
fn recovery_notes(recovery: &Recovery) -> Vec<String> {
    let mut notes = Vec::new();
    if recovery.unclean {
        notes.push("the last shutdown was unclean; all data was checked".to_owned());
    }
    if recovery.journal_cut > 0 {
        let bytes = recovery.journal_cut;
        notes.push(format!(
            "{bytes} bytes at the end of the metadata were an incomplete record and were moved to `metadata.cut`"
        ));
    }
    notes.extend(recovery.truncated.iter().map(|log| {
        let Truncated { topic, partition, offset, bytes, .. } = log;
        format!("{topic}-{partition}: {bytes} bytes after offset {offset} were an incomplete batch and were truncated")
    }));
    notes
}

/// Logs to stderr at this level, unless `TOPOLOGY_LOG` sets a filter.
pub(super) fn log_to_stderr(level: &str) {
    let filter = EnvFilter::try_from_env("TOPOLOGY_LOG").unwrap_or_else(|_| EnvFilter::new(level));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr).with_ansi(false).init();
}

impl ClusterServer {
    /// Fails if the data directory is in use or does not belong to a cluster, or if a port is taken.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if let Some(record) = data_dir::record(&self.folder)? {
            let pid = record.identity.pid;
            return Err(Failure::environment(format!("process {pid} already serves `{}`", self.folder.display()))
                .help(format!(
                    "it is at {}; `topology cluster down` stops it, `--data DIR` starts another one",
                    record.addresses.join(",")
                )));
        }
        data_dir::require_cluster_data(&self.folder)?;
        self.require_all_brokers()?;
        let labels = (1..).map(|number| format!("broker-{number}"));
        let ports: Vec<(String, u16)> = labels.zip(self.ports.iter().copied()).filter(|(_, port)| *port > 0).collect();
        let taken = ports::taken(&ports);
        if taken.is_empty() {
            return Ok(());
        }
        let lines: Vec<String> = taken.iter().map(ToString::to_string).collect();
        Err(Failure::environment(lines.join("\n")).help(
            "stop the process that uses the port, choose another first port with `--port NUMBER`, or pick free \
                 ports with `--port 0`",
        ))
    }

    /// Fails if the data is spread over more brokers than were requested, because some replicas would have no broker.
    fn require_all_brokers(&self) -> Result<(), Failure> {
        let (wanted, known) = (self.ports.len(), data_dir::brokers(&self.folder)?.map_or(0, usize::from));
        if self.options.ephemeral || wanted >= known {
            return Ok(());
        }
        let folder = self.folder.display();
        Err(Failure::environment(format!("the data in `{folder}` is spread over {known} brokers, not {wanted}"))
            .help(format!("start it with {known} brokers or more, or remove the data with `down --purge` first")))
    }

    /// Runs the cluster, and returns the name of the signal that stopped it. Calls `started` once every broker is
    /// listening.
    pub(super) fn run(&self, started: impl FnOnce(&Record, &Started)) -> Result<&'static str, Failure> {
        // The handlers are installed before the cluster starts, so that a signal at any time shuts it down cleanly. The
        // cluster has its own runtime, in which these signals are awaited.
        let runtime = interrupt::runtime()?;
        let mut signals = runtime.block_on(async { Signals::listen() })?;
        let outcome = RefCell::new(Ok("asked to"));
        let ready = |found: &Started| match self.record(found) {
            Ok(record) => started(&record, found),
            Err(failure) => *outcome.borrow_mut() = Err(failure),
        };
        let stop = async {
            if outcome.borrow().is_ok() {
                let name = signals.next().await;
                *outcome.borrow_mut() = Ok(name);
            }
        };
        broker::serve(&self.builder(), ready, stop).map_err(|error| self.cannot_start(&error))?;
        outcome.into_inner()
    }

    /// Records this process in the data directory, which is how other commands find the cluster.
    fn record(&self, found: &Started) -> Result<Record, Failure> {
        let cannot = |error: launch::Error| failed("the cluster's process could not be recorded", &error);
        let addresses = found.addresses.values().cloned().collect();
        let control = found.control.clone().unwrap_or_default();
        let mut record = Record::of_this_process(addresses, control, self.options.ephemeral).map_err(cannot)?;
        record.notes = recovery_notes(&found.recovery);
        if host::internal::open_files::limit() < MIN_OPEN_FILES {
            record
                .notes
                .push(format!("only a few clients can connect, because {}", host::internal::open_files::remedy()));
        }
        record.write(&self.folder).map_err(cannot)?;
        Ok(record)
    }

    fn builder(&self) -> Builder {
        let mut builder = Cluster::builder().ports(self.ports.iter().copied());
        if !self.options.ephemeral {
            builder = builder.folder(&self.folder);
        }
        if !self.options.config.iter().any(|(key, _)| key == "authorizer.class.name") {
            // The authorizer stores ACLs. Local clients are anonymous, and are super users.
            let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
            builder = builder.config("authorizer.class.name", class).config("super.users", "User:ANONYMOUS");
        }
        for (key, value) in &self.options.config {
            builder = builder.config(key, value);
        }
        builder
    }

    fn cannot_start(&self, error: &broker::Error) -> Failure {
        let failure = Failure::environment("the cluster could not be started").because(error);
        let folder = self.folder.display();
        match error {
            broker::Error::Port { .. } => {
                failure.help("choose other ports with `--port NUMBER`, or pick free ports with `--port 0`")
            }
            broker::Error::FolderInUse { .. } | broker::Error::FolderForeign { .. } => {
                failure.help("choose another directory with `--data DIR`")
            }
            broker::Error::Folder { .. } => {
                failure.help(format!("make `{folder}` a writable directory, or choose another with `--data DIR`"))
            }
            broker::Error::Setting(_) => failure.help("fix or remove this `--config`"),
            _ => failure,
        }
    }
}
