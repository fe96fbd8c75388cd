//! `plan` of 10,000 topics, 20,000 ACLs and 5,000 subjects that are all applied, whole process. Goal: 2 s and 150 MB.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::measure;
use crate::shell;

const TOPICS: usize = 10_000;
const ACLS: usize = 20_000;
const SUBJECTS: usize = 5_000;
/// Each producer writes this many topics, with one ACL for each.
const WRITTEN: usize = 10;
/// Each consumer reads this many topics, and has one more ACL for its group.
const READ: usize = 19;
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The embedded cluster and its registry, which stop when this is dropped.
struct Servers<'a> {
    topology: &'a Path,
    data: PathBuf,
    registry: Option<Child>,
}

pub(super) fn run(topology: &Path) -> Result<(), String> {
    let folder = shell::target().join("bench-plan");
    write_project(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut servers = Servers { topology, data: folder.join("cluster"), registry: None };
    let brokers = servers.start_cluster()?;
    let url = servers.start_registry(&brokers)?;
    let manifest = folder.join("topology.yaml");
    let target = ["--manifest", &manifest.to_string_lossy(), "--bootstrap-servers", &brokers, "--registry-url", &url];
    shell::output(Command::new(topology).args(["apply", "--yes", "--quiet"]).args(target))?;
    let cost = measure::median(5, topology, &[&["plan", "--detailed-exitcode"], &target[..]].concat())?;
    println!("\nplan of {TOPICS} topics, {ACLS} ACLs and {SUBJECTS} subjects, whole process, median of 5:");
    println!("  {:.3} s wall, {:.3} s CPU, {:.0} MB peak", cost.wall_seconds, cost.cpu_seconds, cost.peak_megabytes);
    println!("  goal: 2 s and 150 MB");
    Ok(())
}

impl Servers<'_> {
    /// Returns the bootstrap servers.
    fn start_cluster(&self) -> Result<String, String> {
        let mut command = Command::new(self.topology);
        command.args(["cluster", "up", "--detach", "--ephemeral", "--port", "0", "--data"]).arg(&self.data);
        command.args(["--config", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"]);
        command.args(["--config", "super.users=User:ANONYMOUS"]);
        Ok(shell::output(&mut command)?.trim().to_owned())
    }

    /// Returns the URL.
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

fn write_project(folder: &Path) -> std::io::Result<()> {
    fs::create_dir_all(folder.join("schemas"))?;
    let defaults = "defaults: { topics: { partitions: 3, replication_factor: 3, retention: 3d } }";
    let mut lines = vec![format!("topology: large\nversion: 1\naccess: {{}}\n{defaults}\nschemas:")];
    for number in 0..SUBJECTS {
        fs::write(folder.join(format!("schemas/event-{number}.avsc")), schema(number))?;
        lines.push(format!("  event-{number}: {{ file: schemas/event-{number}.avsc }}"));
    }
    lines.push("topics:".to_owned());
    for number in 0..TOPICS {
        let value = if number < SUBJECTS { format!("event-{number}") } else { "string".to_owned() };
        lines.push(format!("  {}: {{ key: string, value: {value} }}", topic(number)));
    }
    let consumers = (ACLS - TOPICS) / (READ + 1);
    for (section, count, each) in [("producer", TOPICS / WRITTEN, WRITTEN), ("consumer", consumers, READ)] {
        lines.push(format!("{section}s:"));
        for service in 0..count {
            let topics: Vec<String> = (service * each..(service + 1) * each).map(topic).collect();
            lines.push(format!("  {section}-{service}: {{ topics: [{}] }}", topics.join(", ")));
        }
    }
    fs::write(folder.join("topology.yaml"), lines.join("\n") + "\n")
}

fn topic(number: usize) -> String {
    format!("team-{}.orders-{number}", number % 97)
}

/// A schema of twelve fields, 0.8 kB.
fn schema(number: usize) -> String {
    let field = |field| format!(r#"{{"name":"field_{field}","type":"string","doc":"No. {field}."}}"#);
    let fields: Vec<String> = (0..12).map(field).collect();
    format!(r#"{{"type":"record","name":"Event{number}","namespace":"shop","fields":[{}]}}"#, fields.join(","))
}
