//! Commands and an exactly-once processor against Apache Kafka that requires client certificates or tokens.

pub(crate) mod failures;
pub(crate) mod mtls;
pub(crate) mod oidc;
mod pki;
pub(crate) mod sources;

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::kafka::Kafka;
use topology_tests::process::ChildGuard;
use topology_tests::{poll, ports};

use crate::process::{ROLE, Service};
use crate::{accounts, admin, counts};

/// The key password and the client secret, with characters that must be escaped.
const SECRET: &str = "hunter2 &=+%:";

/// Only these principals are authorized. The tests' own clients are anonymous, on another listener.
const DENY_BY_DEFAULT: [(&str, &str); 2] =
    [("allow.everyone.if.no.acl.found", "false"), ("super.users", "User:ANONYMOUS;User:deployer;User:counter")];

const MANIFEST: &str = "
topology: desk
version: 1
allow: { topic::unused: the producers are elsewhere }
defaults: { topics: { replication_factor: 1, partitions: 3 } }
consumers:
  clerk: { topics: [notes], on_error: { then: dead_letter } }
topics:
  notes: { key: string, value: string }
";

/// A project whose commands run in another directory, so that paths must be relative to the manifest.
struct Project(TempDir);

impl Project {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a temporary directory can be created"))
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        fs::write(self.path(name), text).expect("the temporary directory is writable");
    }

    fn declare(&self, server: &str, security: &str, registry: &str) {
        let schemas = if registry == "none" {
            ""
        } else {
            "  scans: { key: string, value: scan }\nschemas: { scan: scan.avsc }\n"
        };
        self.write("scan.avsc", r#"{"type":"record","name":"Scan","fields":[{"name":"id","type":"long"}]}"#);
        let cluster = format!("{{ provider: external, bootstrap_servers: '{server}', security: {{ {security} }} }}");
        self.write(
            "topology.yaml",
            format!("{MANIFEST}{schemas}environments:\n  prod: {{ cluster: {cluster}, registry: {registry} }}\n"),
        );
    }

    fn run(&self, line: &str) -> Outcome {
        self.run_with(line, &[])
    }

    fn run_with(&self, line: &str, variables: &[(&str, &str)]) -> Outcome {
        let manifest = self.path("topology.yaml");
        let arguments: Vec<&str> = line.split(' ').chain(["--manifest", &manifest]).collect();
        let outcome = binary::run_with(Path::new("/"), &arguments, &[&[("SECRET", SECRET)], variables].concat());
        assert_no_secret(&outcome.transcript());
        outcome
    }

    #[track_caller]
    fn expect_output(&self, line: &str, code: i32, expected: &str) {
        let transcript = self.run(line).expect_code(code).transcript();
        assert!(transcript.contains(expected), "`{line}` does not print {expected:?}: {transcript}");
    }

    /// Runs the commands that connect to a cluster. Together they use every kind of client.
    fn run_commands(&self) {
        self.expect_output("doctor", 0, "User:deployer (reported by a broker)");
        self.expect_output(&format!("plan --output {}", self.path("plan.json")), 0, "notes");
        assert_no_secret(&fs::read_to_string(self.path("plan.json")).expect("the plan was saved"));
        for (line, expected) in [
            ("apply --yes", "notes"),
            ("drift --detailed-exitcode", ""),
            ("runs", "desk"),
            ("topic produce notes --key a --partition 1 hello", "notes"),
            ("topic tail notes --from earliest --until-end", "hello"),
            ("topic reassignments", ""),
            ("topic elect --yes", ""),
            ("topic reassign --dry-run", ""),
            ("offsets reset clerk --to latest", "notes"),
            (&format!("offsets export --file {}", self.path("offsets.json")), ""),
            ("replay clerk --from earliest --to 0s", ""),
            ("replay clerk --from earliest", "notes"),
            (&format!("offsets import --file {}", self.path("offsets.json")), "notes"),
            ("offsets reset clerk --to earliest", "notes"),
            ("offsets skip clerk notes:1:0", "notes"),
            ("offsets show clerk", "notes"),
            ("dlq list clerk", ""),
            ("dlq replay clerk", ""),
            ("dlq purge clerk --yes", ""),
            ("release notes --yes", "notes"),
            ("adopt notes --yes", "notes"),
            ("access who-can read notes", ""),
            (&format!("import {}", self.path("imported")), ""),
        ] {
            self.expect_output(line, 0, expected);
        }
    }

    fn console(&self) -> Console {
        let [port] = ports::free();
        let mut command = binary::command();
        command.args(["console", "--port", &port.to_string()]).current_dir(self.0.path()).env("SECRET", SECRET);
        let console = Console { _process: spawn_quietly(&mut command), url: format!("http://127.0.0.1:{port}/api") };
        console.wait_for("topics/notes/records?from=earliest", "hello");
        console
    }
}

fn spawn_quietly(command: &mut Command) -> ChildGuard {
    ChildGuard::spawn(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()))
}

struct Console {
    _process: ChildGuard,
    url: String,
}

impl Console {
    #[track_caller]
    fn wait_for(&self, path: &str, expected: &str) {
        poll::until(&format!("the console shows {expected}"), 90, || {
            let text = get(&format!("{}/{path}", self.url))?;
            if text.contains(expected) { Ok(()) } else { Err(text) }
        });
    }

    /// Asserts that the console's admin client and consumers still reach the cluster.
    fn assert_connected(&self, kafka: &Kafka) {
        admin::write(kafka, "notes", 0, &["written-later"]);
        self.wait_for("groups", r#""notes","partition":0,"committed":0,"end":1,"#);
        self.wait_for("topics/notes/records?from=earliest", "written-later");
    }
}

/// Two instances of a stateful processor with a repartition topic, and the number of input records written so far.
struct Counters {
    instances: [Service; 2],
    written: usize,
    _state: Project,
}

impl Counters {
    fn start(kafka: &Kafka, variables: &[(&str, &str)]) -> Self {
        counts::create_topics(kafka);
        counts::write_rates(kafka);
        let state = Project::new();
        let instances = ["0", "1"].map(|id| {
            let own = [("TOPOLOGY_INSTANCE", id), ("TOPOLOGY_STATE_DIR", &state.path(id))];
            Service::start("counter", &kafka.sasl_addresses()[0], &[variables, &own].concat())
        });
        Self { instances, written: 0, _state: state }
    }

    fn feed(&mut self, kafka: &Kafka) {
        self.assert_running();
        let orders: Vec<String> = (self.written..self.written + 25).map(|number| number.to_string()).collect();
        let partition = i32::try_from(self.written % 6).expect("the partition fits");
        admin::write(kafka, "orders", partition, &orders);
        self.written += orders.len();
    }

    fn feed_until(&mut self, kafka: &Kafka, what: &str, is_satisfied: impl Fn(&Self) -> bool) {
        poll::until(what, 90, || {
            self.feed(kafka);
            if is_satisfied(self) { Ok(()) } else { Err(self.logs()) }
        });
    }

    fn signal(&self, signal: Signal) {
        for instance in &self.instances {
            instance.signal(signal);
        }
    }

    fn assert_running(&mut self) {
        assert!(!self.instances.iter_mut().any(Service::has_exited), "{}", self.logs());
    }

    fn logs(&self) -> String {
        self.instances.each_ref().map(Service::output).join("\n")
    }

    fn count_each_record_once(&mut self, kafka: &Kafka) {
        self.feed(kafka);
        let counts = poll::until("every record is counted", 150, || {
            self.assert_running();
            let counts = counts::emitted_counts(kafka);
            if counts.len() >= self.written { Ok(counts) } else { Err(format!("{}: {}", counts.len(), self.logs())) }
        });
        counts::assert_exact(&counts, self.written);
    }

    fn stop(self) {
        for instance in self.instances {
            assert_no_secret(&instance.stop());
        }
    }
}

/// Runs the admin commands of a service binary, to which `topology aggregates history` and `topology aggregates` delegate.
fn run_admin_commands(kafka: &Kafka, variables: &[(&str, &str)]) {
    accounts::create_aggregate_topics(kafka);
    let server = &kafka.sasl_addresses()[0];
    let account = Service::start("account", server, variables);
    account.wait_ready();
    assert_eq!(account.post("/commands?key=ada", &"deposit 7".into()).1["version"], 1);
    assert_no_secret(&account.stop());
    for (line, expected) in
        [("history ada", "7"), ("rebuild", "rebuilt 1 aggregates from 1 events"), ("verify", "matches")]
    {
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        command.arg("admin").args(line.split(' '));
        let mut process = Service::start_command(&mut command, server, &[&[(ROLE, "account")], variables].concat());
        let (code, output) = (process.wait_exit(), process.final_output());
        assert!(code == 0 && output.contains(expected), "`admin {line}` exited with {code}:\n{output}");
        assert_no_secret(&output);
    }
}

/// Asserts that a service with these variables reports in `/ready` why it cannot log in.
#[track_caller]
fn assert_service_reports(server: &String, variables: &[(&str, &str)], expected: &str) {
    let service = Service::start("reader", server, &[variables, &[("TOPOLOGY_LOG", "trace")]].concat());
    service.ready_until(expected, |ready: &Value| ready["ready"] == false && ready.to_string().contains(expected));
    assert_no_secret(&service.kill());
}

#[track_caller]
fn assert_no_secret(text: &str) {
    assert!(!["hunter2", "eyJ", "PRIVATE KEY", "POST./token"].iter().any(|secret| text.contains(secret)), "{text}");
}

fn get(url: &str) -> Result<String, String> {
    ureq::get(url)
        .call()
        .and_then(|mut response| response.body_mut().read_to_string())
        .map_err(|error| error.to_string())
}
