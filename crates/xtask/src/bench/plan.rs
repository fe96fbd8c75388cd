//! Measures `plan` as a whole process, on a large system that is already applied.

// Included as source, so that this benchmark does not have to build `crates/benches`.
#[path = "../../../benches/src/provision/system.rs"]
mod system;

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::measure;
use crate::shell;
use system::{LARGE, System};

const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The embedded cluster and its registry, which stop when this is dropped.
struct Servers<'a> {
    topology: &'a Path,
    data: PathBuf,
    registry: Option<Child>,
}

pub(super) fn run(topology: &Path) -> Result<(), String> {
    let directory = shell::target().join("bench-plan");
    fs::create_dir_all(&directory).map_err(|error| format!("{}: {error}", directory.display()))?;
    let mut servers = Servers { topology, data: directory.join("cluster"), registry: None };
    let brokers = servers.start_cluster()?;
    let url = servers.start_registry(&brokers)?;
    LARGE.write(&directory, &brokers, Some(&url));
    let manifest = directory.join("topology.yaml");
    let target = ["--manifest", &manifest.to_string_lossy()];
    shell::output(Command::new(topology).args(["apply", "--yes", "--quiet"]).args(target))?;
    let cost = measure::median(5, topology, &[&["plan", "--detailed-exitcode"], &target[..]].concat())?;
    let System { topics, acls, subjects } = LARGE;
    println!("\nplan of {topics} topics, {acls} ACLs and {subjects} subjects, whole process, median of 5:");
    println!("  {:.3} s wall, {:.3} s CPU, {:.0} MB peak", cost.wall_seconds, cost.cpu_seconds, cost.peak_megabytes);
    Ok(())
}

impl Servers<'_> {
    /// Starts the cluster, and returns its bootstrap servers.
    fn start_cluster(&self) -> Result<String, String> {
        let mut command = Command::new(self.topology);
        command.args(["cluster", "up", "--detach", "--ephemeral", "--port", "0", "--data"]).arg(&self.data);
        command.args(["--config", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"]);
        command.args(["--config", "super.users=User:ANONYMOUS"]);
        Ok(shell::output(&mut command)?.trim().to_owned())
    }

    /// Starts the registry, and returns its URL.
    fn start_registry(&mut self, brokers: &str) -> Result<String, String> {
        let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
        let address = free.map_err(|error| error.to_string())?.to_string();
        let mut command = Command::new(self.topology);
        command.args(["registry", "serve", "--bootstrap-servers", brokers, "--listen", &address]);
        self.registry = Some(command.stderr(Stdio::null()).spawn().map_err(|error| error.to_string())?);
        let deadline = Instant::now() + START_TIMEOUT;
        while TcpStream::connect(&address).is_err() {
            if Instant::now() > deadline {
                return Err(format!("the registry does not listen on {address}"));
            }
            sleep(Duration::from_millis(50));
        }
        Ok(format!("http://{address}"))
    }
}

impl Drop for Servers<'_> {
    fn drop(&mut self) {
        if let Some(registry) = &mut self.registry {
            drop(registry.kill().and_then(|()| registry.wait()));
        }
        drop(shell::output(Command::new(self.topology).args(["cluster", "down", "--purge", "--data"]).arg(&self.data)));
    }
}
