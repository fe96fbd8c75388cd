//! Runs the embedded cluster as a child process, which a test can kill, restart and measure.
//!
//! A test that needs no separate process uses the library instead: `broker::Cluster`.

use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rdkafka::config::ClientConfig;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::process::ChildGuard;
use crate::{binary, poll, ports};

/// A running embedded cluster.
#[derive(Debug)]
pub struct Cluster {
    /// The bootstrap servers, comma-separated.
    pub servers: String,
    /// The process that runs all brokers.
    pub process: ChildGuard,
    command: Command,
    data: PathBuf,
    /// The temporary directory of [`Cluster::start`].
    _directory: Option<TempDir>,
}

impl Cluster {
    /// Starts three brokers on free ports, with a temporary data directory. It does not wait for them, because clients retry.
    pub fn start() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory can be created");
        let cluster = Self::serve(&directory.path().join("data"), &ports::free::<3>(), &[]);
        Self { _directory: Some(directory), ..cluster }
    }

    /// Starts one broker that stores its records in memory, and waits until it listens.
    pub fn in_memory(data: &Path) -> Self {
        let mut cluster = Self::serve(data, &ports::free::<1>(), &["--ephemeral"]);
        poll::until("the cluster listens", 60, || {
            assert_eq!(cluster.process.try_wait(), None, "the cluster has exited");
            TcpStream::connect(&cluster.servers).map(drop).map_err(|error| error.to_string())
        });
        cluster
    }

    /// Runs `topology cluster serve` with one broker on each of `ports`. It does not wait for them.
    pub fn serve(data: &Path, ports: &[u16], flags: &[&str]) -> Self {
        let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
        let mut command = binary::command();
        command.args(["cluster", "serve"]).args(flags).args(["--ports", &ports.join(","), "--data"]).arg(data);
        let process = ChildGuard::spawn(command.stdout(Stdio::null()).stderr(Stdio::null()));
        let servers: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        Self { servers: servers.join(","), process, command, data: data.to_owned(), _directory: None }
    }

    /// Runs `topology cluster up` with one broker on a port of its choice, and waits until it prints its address.
    pub fn up(data: &Path, flags: &[&str]) -> Self {
        let mut command = binary::command();
        command.args(["cluster", "up", "--brokers", "1", "--port", "0", "--data"]).arg(data).args(flags);
        let mut process = ChildGuard::spawn(command.stdout(Stdio::piped()).stderr(Stdio::null()));
        let servers = process.first_line().trim().to_owned();
        Self { servers, process, command, data: data.to_owned(), _directory: None }
    }

    pub(crate) fn data(&self) -> &Path {
        &self.data
    }

    /// The configuration of a client of this cluster.
    pub fn client_config(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.servers);
        config
    }

    /// Runs `topology cluster fault` with these arguments, and asserts that it succeeds.
    #[track_caller]
    pub fn fault(&self, arguments: &[&str]) {
        let mut command = binary::command();
        command.args(["cluster", "fault", "--data"]).arg(&self.data).args(arguments);
        let output = command.output().expect("the binary starts");
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Kills the cluster with SIGKILL, and restarts it on the same data and ports. Not for a cluster from [`up`](Self::up).
    pub fn restart(&mut self) {
        self.process.kill();
        self.process = ChildGuard::spawn(&mut self.command);
    }

    /// Sends SIGINT, as Ctrl-C does, and asserts that the cluster exits with 0.
    #[track_caller]
    pub fn stop(mut self) {
        self.process.signal(Signal::INT);
        assert!(self.process.wait().success());
    }
}
