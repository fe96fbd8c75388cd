//! Runs the `topology` binary as a one-broker cluster and as a registry.

use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use topology_bench::process::Process;
use topology_bench::{cli, meter};
use topology_tests::ports::free_address;

use crate::connection::Connection;

/// The timeout of every startup and request.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(2);

/// An embedded cluster of one broker, with its data on disk.
#[derive(Debug)]
pub(crate) struct Cluster {
    _process: Process,
    pub(crate) servers: String,
    _folder: TempDir,
}

#[derive(Debug)]
pub(crate) struct Registry {
    process: Process,
    address: SocketAddr,
    /// The time from spawning the process until it reported readiness.
    pub(crate) started: Duration,
}

/// The CPU affinity of a process.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cores {
    All,
    One(usize),
}

impl Cores {
    /// The CPU list in the syntax of `taskset`.
    fn list(self) -> String {
        match self {
            Self::All => format!("0-{}", std::thread::available_parallelism().map_or(1, |all| all.get().max(2)) - 1),
            Self::One(core) => core.to_string(),
        }
    }
}

/// Sets the CPU affinity of the main thread, which threads that it spawns later inherit.
pub(crate) fn pin_to(cores: Cores) {
    let id = std::process::id().to_string();
    let pinned = Command::new("taskset").args(["-cp", &cores.list(), &id]).stdout(Stdio::null()).status();
    assert!(pinned.is_ok_and(|status| status.success()), "taskset failed");
}

/// The one-minute load average.
pub(crate) fn load_average() -> String {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split(' ').next().unwrap_or_default().to_owned()
}

impl Cluster {
    pub(crate) fn start() -> Self {
        let (folder, address) = (tempfile::tempdir().expect("a temporary directory can be created"), free_address());
        let mut command = cli::command();
        command.args(["cluster", "serve", "--ports", &address.port().to_string(), "--data"]).arg(folder.path());
        let cluster = Self { _process: spawn(&mut command), servers: address.to_string(), _folder: folder };
        let deadline = Instant::now() + TIMEOUT;
        while Connection::open(address).is_none() {
            assert!(Instant::now() < deadline, "the cluster does not listen");
        }
        cluster
    }
}

impl Registry {
    pub(crate) fn start(cluster: &Cluster, cores: Cores) -> Self {
        let address = free_address();
        let mut command = match cores {
            Cores::All => cli::command(),
            Cores::One(_) => {
                let mut command = Command::new("taskset");
                command.args(["-c", &cores.list()]).arg(cli::command().get_program());
                command
            }
        };
        let began = Instant::now();
        command.args(["registry", "serve", "--bootstrap-servers", &cluster.servers, "--listen", &address.to_string()]);
        let process = spawn(&mut command);
        let is_ready = || Connection::open(address)?.get("/health/ready").filter(|status| *status == 200);
        while is_ready().is_none() {
            assert!(began.elapsed() < TIMEOUT, "the registry is not ready");
            // This interval puts little load on the registry, and is within the precision of the printed time.
            std::thread::sleep(Duration::from_millis(1));
        }
        Self { process, address, started: began.elapsed() }
    }

    pub(crate) fn connect(&self) -> Connection {
        self.try_connect().expect("the registry accepts connections")
    }

    pub(crate) fn try_connect(&self) -> Option<Connection> {
        Connection::open(self.address)
    }

    /// The CPU time since the process started.
    pub(crate) fn cpu_seconds(&self) -> f64 {
        meter::cpu_seconds(self.process.id())
    }

    /// The current and the peak resident memory, in megabytes.
    pub(crate) fn memory(&self) -> [f64; 2] {
        [meter::resident_megabytes(self.process.id()), meter::peak_megabytes(self.process.id())]
    }
}

fn spawn(command: &mut Command) -> Process {
    Process::spawn(command.stdout(Stdio::null()).stderr(Stdio::null()))
}
