//! Runs the console as a process, with a day of saved history.

use std::fs::{self, OpenOptions};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::Stdio;
use std::time::{Instant, SystemTime};

use serde_json::{Map, Value, json};
use tempfile::TempDir;
use topology_bench::cli;
use topology_bench::cluster::ClusterUnderTest;
use topology_bench::process::Process;

use crate::groups;

/// The assets that a browser loads with every page.
pub(crate) const ASSETS: [&str; 6] =
    ["/console.css", "/graph.css", "/theme.js", "/uplot.js", "/console.js", "/graph.js"];

/// The sampling interval and the length of the saved history, in milliseconds.
const SAMPLE_INTERVAL: u64 = 180_000;
const DAY: u64 = 86_400_000;

/// The number of topics and consumers in the manifest.
pub(crate) const GRAPH_NODES: usize = 200;

pub(crate) struct Console {
    process: Process,
    pub(crate) address: String,
    pub(crate) started: Instant,
    _project: TempDir,
}

impl Console {
    pub(crate) fn start(cluster: &ClusterUnderTest) -> Self {
        let project = tempfile::tempdir().expect("a temporary directory can be created");
        let servers: Vec<&str> = cluster.servers.split(',').collect();
        let each = |entry: fn(usize) -> (String, Value)| (0..GRAPH_NODES / 2).map(entry).collect::<Map<_, _>>();
        let manifest = json!({
            "topology": "large",
            "version": 1,
            "topics": each(|number| (groups::topic(number), json!({ "value": "string", "partitions": 1, "replication_factor": 1 }))),
            "consumers": each(|number| (format!("reader-{number}"), json!({ "topics": [groups::topic(number), groups::topic((number + 1) % (GRAPH_NODES / 2))] }))),
            "environments": { "bench": { "cluster": { "provider": "external", "bootstrap_servers": servers } } },
        });
        fs::write(project.path().join("topology.yaml"), format!("{manifest:#}"))
            .expect("a temporary directory is writable");
        write_day(&project.path().join(".topology/bench/lag"));
        Self::spawn(project, &["--env", "bench"])
    }

    /// Starts a console without a manifest and without history.
    pub(crate) fn without_manifest(cluster: &ClusterUnderTest, registry_url: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        Self::spawn(folder, &["--bootstrap-servers", &cluster.servers, "--registry-url", registry_url])
    }

    fn spawn(project: TempDir, flags: &[&str]) -> Self {
        let started = Instant::now();
        let mut command = cli::command();
        command.args(["console", "--port", "0"]).args(flags).current_dir(project.path());
        let mut process = Process::spawn(command.stdout(Stdio::piped()).stderr(Stdio::null()));
        let mut lines = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
        let address = lines.next().and_then(Result::ok).expect("the console prints its address");
        Self { process, address, started, _project: project }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Requests a path, and returns the status and the body length of the response.
    pub(crate) fn get(&self, path: &str) -> (u16, usize) {
        let mut response = ureq::get(format!("{}{path}", self.address)).call().expect("the console responds");
        let body = response.body_mut().with_config().limit(1 << 30).read_to_vec().expect("the response is complete");
        (response.status().as_u16(), body.len())
    }
}

/// The committed offset and the end offset of a group that consumes about 1,000 records per second.
fn offsets(at: u64, group: usize) -> Value {
    let (end, group) = (at % (1000 * DAY), u64::try_from(group).expect("there are few groups"));
    json!([end - (at / SAMPLE_INTERVAL + group) * 7919 % 5_000, end])
}

/// One sample for each of these topics or groups. The values vary, because a constant series would take no memory.
fn samples(at: u64, subjects: impl Iterator<Item = String>) -> Map<String, Value> {
    subjects
        .zip(0..)
        .map(|(subject, number)| (subject, json!((at / SAMPLE_INTERVAL + number) * 7919 % 5_000)))
        .collect()
}

/// Writes a day of history for every group and every active topic, in the console's format.
fn write_day(folder: &Path) {
    fs::create_dir_all(folder).expect("a temporary directory is writable");
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("the clock is after 1970");
    let now = u64::try_from(now.as_millis()).expect("the timestamp fits in a u64");
    for at in (now - DAY..now).step_by(usize::try_from(SAMPLE_INTERVAL).expect("the interval fits in a usize")) {
        let groups: Map<String, Value> =
            (0..groups::GROUPS).map(|number| (groups::group(number), offsets(at, number))).collect();
        let file = OpenOptions::new().create(true).append(true).open(folder.join(format!("{}.jsonl", at / DAY)));
        let (topics, time_lag) = (
            samples(at, groups::active_topics().map(groups::topic)),
            samples(at, (0..groups::GROUPS).map(groups::group)),
        );
        let series = json!({ "records_in": topics, "bytes_in": topics, "time_lag": time_lag });
        let line = json!({ "version": 1, "at": at, "groups": groups, "series": series });
        writeln!(file.expect("a temporary directory is writable"), "{line}").expect("the disk has room");
    }
}
