//! The application under `up`, as HTTP clients and librdkafka see it.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rustix::process::Pid;
use serde_json::Value;
use topology_tests::{binary, poll, ports, project, registry};

use crate::docs::topic;

const TIMEOUT: Duration = Duration::from_mins(1);

/// Dropping it stops all processes.
pub(super) struct System {
    pub(super) url: String,
    root: PathBuf,
    client: ClientConfig,
}

impl System {
    pub(super) fn start(root: &Path) -> Self {
        let [port] = ports::free();
        let properties = root.join("services/web/src/main/resources/application.properties");
        project::edit(&properties, "8000", &format!("{port}\nserver.address=127.0.0.1"));
        let url = format!("http://127.0.0.1:{port}");
        let mut system = Self { url, root: root.to_owned(), client: ClientConfig::new() };
        let options =
            format!("{} -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote", project::JVM_OPTIONS);
        let arguments = ["up", "--detach", "--wait", "--any-port", "--no-console"];
        binary::run_with(root, &arguments, &[("JDK_JAVA_OPTIONS", options.as_str())]).expect_code(0);
        let status = system.status();
        let servers = status["endpoints"]["bootstrap_servers"].as_str().expect("the cluster is running");
        system.client.set("bootstrap.servers", servers);
        system
    }

    #[track_caller]
    pub(super) fn run(&self, arguments: &[&str]) {
        binary::run(&self.root, arguments).expect_code(0);
    }

    /// The current process of the application.
    pub(super) fn pid(&self) -> Pid {
        let status = self.status();
        let web = status["processes"].as_array().into_iter().flatten().find(|process| process["name"] == "web");
        let pid = web.and_then(|web| Pid::from_raw(i32::try_from(web["identity"]["pid"].as_i64()?).ok()?));
        pid.expect("the application is running")
    }

    pub(super) fn get(&self, path: &str) -> Result<(u16, Value), String> {
        registry::request("GET", &format!("{}{path}", self.url), None)
    }

    #[track_caller]
    pub(super) fn wait_response(&self, path: &str, status: u16, text: &str) {
        poll::until(&format!("{path} has status {status} and {text}"), 180, || {
            let (found, body) = self.get(path)?;
            if found == status && body.to_string().contains(text) { Ok(()) } else { Err(format!("{found} {body}")) }
        });
    }

    /// Waits for a status of the health indicator, and for its effect on the application's health.
    #[track_caller]
    pub(super) fn wait_health(&self, status: u16, indicator: &str) {
        self.wait_response("/actuator/health/topology-shop", status, "fraud");
        self.wait_response("/actuator/health/topology-shop", status, &format!("\"{indicator}\""));
        self.wait_response("/actuator/health", status, "topology-shop");
        self.wait_response("/actuator/health/liveness", status, "status");
    }

    pub(super) fn log(&self) -> String {
        let bytes = std::fs::read(self.root.join(".topology/local/logs/web.log")).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Waits for a line of the log that contains all these texts.
    #[track_caller]
    pub(super) fn wait_log(&self, texts: &[&str]) {
        poll::until(&format!("the log has {texts:?}"), 120, || {
            let is_logged = self.log().lines().any(|line| texts.iter().all(|text| line.contains(text)));
            if is_logged { Ok(()) } else { Err("no such line".to_owned()) }
        });
    }

    /// Writes a record whose key and value are this text.
    pub(super) fn produce(&self, topic: &str, text: &str) {
        let producer: BaseProducer = self.client.create().expect("the configuration is valid");
        producer.send(BaseRecord::<str, str>::to(topic).key(text).payload(text)).expect("the queue has room");
        producer.flush(TIMEOUT).expect("the record is written");
    }

    /// The last value of each key, as text.
    pub(super) fn read(&self, name: &str) -> BTreeMap<String, String> {
        let records = topic::read(self.client.get("bootstrap.servers").expect("the cluster is running"), name);
        records.into_iter().map(|(key, record)| (key, String::from_utf8_lossy(&record.value).into_owned())).collect()
    }

    fn status(&self) -> Value {
        binary::run(&self.root, &["status", "--format", "json"]).json()
    }
}

impl Drop for System {
    fn drop(&mut self) {
        binary::run(&self.root, &["down", "--quiet"]);
        if std::thread::panicking() {
            drop(std::io::stderr().write_all(self.log().as_bytes()));
        }
    }
}
