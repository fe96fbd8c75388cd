//! Runs a real Kafka Connect worker, with the plugin `connect-file`.
//!
//! A worker takes 5 CPU seconds to start, so tests use [`Connect::shared`].

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use launch::ProcessSpec;
use launch::distribution::Lookup;
use launch::folder::Project;
use launch::kafka::connect::{self, Artifact, Plugin, WorkerSpec};
use launch::proc::identity::RunId;
use serde_json::Value;
use tempfile::TempDir;

use crate::admin::block_on;
use crate::cluster::Cluster;
use crate::process::ChildGuard;
use crate::{file_lock, jars, poll, ports};

/// How many seconds a worker, a connector or a request may take.
const TIMEOUT_SECONDS: u64 = 90;

const STRING_CONVERTER: &str = "org.apache.kafka.connect.storage.StringConverter";

/// Logs every start of a connector.
const LOGGING: &str = "logger.worker.name=org.apache.kafka.connect.runtime.Worker\nlogger.worker.level=info\n";

/// A running worker in distributed mode. Its converters are for strings.
#[derive(Debug)]
pub struct Connect {
    process: ChildGuard,
    spec: ProcessSpec,
    port: u16,
    folder: TempDir,
}

/// An embedded cluster with a worker.
#[derive(Debug)]
pub struct Shared {
    /// The cluster.
    pub cluster: Cluster,
    /// The worker.
    pub connect: Connect,
    /// Kills both when this process exits and so closes its input, because a static value is never dropped.
    _watchdog: ChildGuard,
}

impl Connect {
    /// The class of the source that reads the lines of `file` into `topic`.
    pub const FILE_SOURCE: &str = "org.apache.kafka.connect.file.FileStreamSourceConnector";
    /// The class of the sink that appends values to `file`.
    pub const FILE_SINK: &str = "org.apache.kafka.connect.file.FileStreamSinkConnector";

    /// Starts a worker, and waits until it is healthy. All workers on one cluster form one group.
    pub fn start(bootstrap_servers: &str) -> Self {
        Self::start_with(bootstrap_servers, BTreeMap::new())
    }

    /// Like [`Self::start`], with more worker properties.
    pub fn start_with(bootstrap_servers: &str, properties: BTreeMap<String, String>) -> Self {
        Self::with_plugins(bootstrap_servers, properties, vec![file_plugin()])
    }

    /// Like [`Self::start_with`], with Debezium's connectors of these names and versions in place of `connect-file`.
    pub fn with_debezium(
        bootstrap_servers: &str,
        properties: BTreeMap<String, String>,
        connectors: &[(&str, &str)],
    ) -> Self {
        let plugin = |(name, version): &(&str, &str)| {
            Plugin::Maven(Artifact {
                group: "io.debezium".to_owned(),
                artifact: format!("debezium-connector-{name}"),
                version: (*version).to_owned(),
                extension: "tar.gz".to_owned(),
                classifier: Some("plugin".to_owned()),
            })
        };
        Self::with_plugins(bootstrap_servers, properties, connectors.iter().map(plugin).collect())
    }

    fn with_plugins(bootstrap_servers: &str, properties: BTreeMap<String, String>, plugins: Vec<Plugin>) -> Self {
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        let defaults = [
            ("key.converter", STRING_CONVERTER),
            ("value.converter", STRING_CONVERTER),
            ("offset.flush.interval.ms", "200"),
            (connect::ALLOWED_VARIABLES, ".*"),
        ];
        let ([port], folder) = (ports::free(), tempfile::tempdir().expect("a temporary directory can be created"));
        let worker = WorkerSpec {
            name: "connect".to_owned(),
            version: connect::DEFAULT_VERSION.parse().expect("the version is valid"),
            bootstrap_servers: bootstrap_servers.to_owned(),
            port,
            group: "connect".to_owned(),
            topics: ["configs", "offsets", "status"].map(|content| format!("connect-{content}")),
            plugins,
            config: defaults.iter().map(owned).chain(properties).collect(),
            variables: BTreeMap::new(),
        };
        let spec = prepare(&worker, &folder);
        let mut connect = Self { process: spawn(&spec, &folder), spec, port, folder };
        connect.wait_until_healthy();
        connect
    }

    /// The cluster and the worker of this process. Tests must use names of their own on both.
    pub fn shared() -> &'static Shared {
        static SHARED: OnceLock<Shared> = OnceLock::new();
        SHARED.get_or_init(|| {
            let cluster = Cluster::start();
            let connect = Self::start(&cluster.servers);
            let mut watchdog = Command::new("sh");
            watchdog.args(["-c", r#"read -r _; kill -9 "$0" "$1"; rm -rf "$2" "$3""#]);
            watchdog.args([connect.pid(), cluster.process.pid()].map(|pid| pid.to_string()));
            watchdog.arg(connect.folder.path()).arg(cluster.data());
            watchdog.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
            Shared { cluster, connect, _watchdog: ChildGuard::spawn(&mut watchdog) }
        })
    }

    /// The JAR of `connect-file`, which is downloaded if necessary.
    pub fn file_plugin_jar() -> PathBuf {
        let folder = jars::fetch("tests/peers/java/connect/pom.xml", "connect-libraries");
        folder.join(format!("connect-file-{}.jar", connect::DEFAULT_VERSION))
    }

    /// The base URL of the REST API.
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Kills the worker, starts it again, and waits until it is healthy.
    pub fn kill_and_restart(&mut self) {
        self.process.kill();
        self.process = spawn(&self.spec, &self.folder);
        self.wait_until_healthy();
    }

    /// The output of the worker.
    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.folder.path().join("log")).expect("the log exists")).into_owned()
    }

    /// The status and the body of a response; `(0, Null)` if there is none.
    pub fn request(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        let config = ureq::Agent::config_builder().http_status_as_error(false);
        let agent = config.timeout_global(Some(Duration::from_secs(TIMEOUT_SECONDS))).build().new_agent();
        let request = ureq::http::Request::builder().method(method).uri(self.url() + path);
        let request = request.header("content-type", "application/json");
        let response = match body {
            Some(body) => agent.run(request.body(body.to_string()).expect("the request is valid")),
            None => agent.run(request.body(()).expect("the request is valid")),
        };
        let Ok(mut response) = response else { return (0, Value::Null) };
        let text = response.body_mut().read_to_string().unwrap_or_default();
        (response.status().as_u16(), serde_json::from_str(&text).unwrap_or_default())
    }

    /// Creates or replaces a connector, as another tool would.
    #[track_caller]
    pub fn put(&self, name: &str, config: &Value) {
        poll::until(&format!("connector `{name}` is written"), TIMEOUT_SECONDS, || {
            match self.request("PUT", &format!("/connectors/{name}/config"), Some(config)) {
                (200 | 201, _) => Ok(()),
                (409 | 500, body) if body.to_string().contains("rebalance") => Err(body.to_string()),
                (status, body) => panic!("connector `{name}` is refused with {status}: {body}"),
            }
        });
    }

    /// Waits until a connector has tasks and all of them have `state`, or until the connector itself is `STOPPED`.
    #[track_caller]
    pub fn wait_for(&self, name: &str, state: &str) {
        poll::until(&format!("connector `{name}` is {state}"), TIMEOUT_SECONDS, || {
            let (_, status) = self.request("GET", &format!("/connectors/{name}/status"), None);
            let tasks = status["tasks"].as_array().map_or(&[][..], Vec::as_slice);
            let is_reached = match state {
                "STOPPED" => status["connector"]["state"] == state && tasks.is_empty(),
                _ => !tasks.is_empty() && tasks.iter().all(|task| task["state"] == state),
            };
            if is_reached { Ok(()) } else { Err(status.to_string()) }
        });
    }

    /// How often the worker has started a connector.
    pub fn starts(&self, name: &str) -> usize {
        self.log().matches(&format!("Creating connector {name} of type")).count()
    }

    fn wait_until_healthy(&mut self) {
        poll::until("the worker is healthy", TIMEOUT_SECONDS, || {
            assert_eq!(self.process.try_wait(), None, "the worker has exited:\n{}", self.log());
            let (status, body) = self.request("GET", "/health", None);
            if status == 200 { Ok(()) } else { Err(format!("{status} {body}\n{}", self.log())) }
        });
    }
}

fn file_plugin() -> Plugin {
    Plugin::Maven(Artifact {
        group: "org.apache.kafka".to_owned(),
        artifact: "connect-file".to_owned(),
        version: connect::DEFAULT_VERSION.to_owned(),
        extension: "jar".to_owned(),
        classifier: None,
    })
}

fn prepare(worker: &WorkerSpec, directory: &TempDir) -> ProcessSpec {
    let _lock = file_lock::acquire(jars::MAVEN_LOCK);
    let (folder, run) = (Project::new(directory.path()).environment("test"), RunId::new().expect("a run has an id"));
    let lookup = Lookup::from_environment();
    let spec = block_on(connect::prepare(worker, (&folder, &lookup), &run, &|_| {})).expect("the worker is prepared");
    let logging = folder.connect().join(connect::LOGGING_FILE);
    let text = fs::read_to_string(&logging).expect("the file was written");
    fs::write(logging, text + LOGGING).expect("the directory is writable");
    spec
}

fn spawn(spec: &ProcessSpec, folder: &TempDir) -> ChildGuard {
    let log = || File::options().create(true).append(true).open(folder.path().join("log")).expect("the log opens");
    let mut command = Command::new(&spec.program);
    command.args(crate::kafka::class_archive_option()).args(&spec.args).envs(&spec.env).current_dir(folder.path());
    ChildGuard::spawn(command.stdin(Stdio::null()).stdout(log()).stderr(log()))
}
