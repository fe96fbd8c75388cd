//! A cluster and a registry as processes of the binary, which end with the values that hold them.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use topology_tests::{binary, poll};

/// Evidence is read years after it was made: nothing in it may expire.
const NOTHING_EXPIRES: [&str; 4] = [
    "--config=log.retention.ms=-1",
    "--config=offsets.retention.minutes=2147483647",
    "--config=transactional.id.expiration.ms=2147483647",
    "--config=num.partitions=1",
];

/// A running cluster of one broker.
pub(super) struct Cluster {
    process: Child,
    /// Where clients find it.
    pub(super) servers: String,
}

impl Cluster {
    /// Serves a folder.
    pub(super) fn start(folder: &Path) -> Self {
        let mut command = binary::command();
        command.args(["cluster", "up", "--brokers", "1", "--port", "0", "--data"]).arg(folder).args(NOTHING_EXPIRES);
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the binary starts");
        let mut servers = String::new();
        let stdout = process.stdout.take().expect("stdout is piped");
        BufReader::new(stdout).read_line(&mut servers).expect("it says where it is");
        assert!(!servers.is_empty(), "the cluster ended before it said where it is");
        Self { process, servers: servers.trim().to_owned() }
    }

    /// Ends it as Ctrl-C does.
    pub(super) fn stop(mut self) {
        kill_process(Pid::from_child(&self.process), Signal::INT).expect("it runs");
        assert!(self.process.wait().expect("it ends").success());
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// A running registry.
pub(super) struct Registry {
    process: Child,
    /// Where clients find it.
    pub(super) url: String,
}

impl Registry {
    /// Starts a registry whose log is on the cluster, and waits until it has read it.
    pub(super) fn start(cluster: &Cluster) -> Self {
        Self::with_topic(cluster, "_schemas")
    }

    /// The same with a log of another name.
    pub(super) fn with_topic(cluster: &Cluster, topic: &str) -> Self {
        let held = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let address = held.local_addr().expect("it is bound").to_string();
        drop(held);
        let mut command = binary::command();
        command.args(["registry", "serve", "--bootstrap-servers", &cluster.servers, "--listen", &address]);
        command.args(["--topic", topic]);
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary starts");
        let registry = Self { process, url: format!("http://{address}") };
        poll::until("the registry is ready", 60, || match registry.ask("GET", "/health/ready", None) {
            Ok((200, _)) => Ok(()),
            other => Err(format!("{other:?}")),
        });
        registry
    }

    /// What it answers, which must be a success.
    #[track_caller]
    pub(super) fn get(&self, path: &str) -> Value {
        self.expect("GET", path, None)
    }

    /// What it answers to a body, which must be a success.
    #[track_caller]
    pub(super) fn send(&self, method: &str, path: &str, body: &Value) -> Value {
        self.expect(method, path, Some(body))
    }

    #[track_caller]
    fn expect(&self, method: &str, path: &str, body: Option<&Value>) -> Value {
        match self.ask(method, path, body) {
            Ok((200, answer)) => answer,
            other => panic!("{method} {path}: {other:?}"),
        }
    }

    /// The status and the answer, whatever it is.
    pub(super) fn ask(&self, method: &str, path: &str, body: Option<&Value>) -> Result<(u16, Value), ureq::Error> {
        let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        let request = ureq::http::Request::builder().method(method).uri(format!("{}{path}", self.url));
        let request = request.header("content-type", "application/json");
        let body = body.map(Value::to_string).unwrap_or_default();
        let mut response = agent.run(request.body(body).expect("it is a request"))?;
        let text = response.body_mut().read_to_string()?;
        Ok((response.status().as_u16(), serde_json::from_str(&text).unwrap_or(Value::String(text))))
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
