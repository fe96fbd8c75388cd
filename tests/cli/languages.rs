//! Services with `command`: `up --detach`, `env` and the exports, on the Python project `tests/fixtures/commands`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::{poll, project};

const UP: [&str; 5] = ["up", "--detach", "--wait", "--timeout", "2m"];

/// A project that needs no Cargo. Dropping it stops its environment.
struct Detached(tempfile::TempDir);

impl Detached {
    fn fraud() -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        project::copy(&binary::repository().join("tests/fixtures/commands"), folder.path());
        Self(folder)
    }

    fn run(&self, args: &[&str]) -> Outcome {
        let python = python();
        let directory = Path::new(&python).parent().expect("a path").display();
        let path = format!("{directory}:{}", std::env::var("PATH").unwrap_or_default());
        let variables = [
            ("PATH", path.as_str()),
            ("CARGO", "/nonexistent/cargo"),
            ("TOPOLOGY_ANY_PORT", "1"),
            ("KAFKA_BROKERS", "127.0.0.1:1"),
            ("KAFKA_PASSWORD", "never-printed"),
        ];
        binary::run_with(self.0.path(), args, &variables)
    }

    fn stdout(&self, args: &[&str]) -> String {
        self.run(args).expect_code(0).stdout
    }

    fn json(&self, args: &[&str]) -> Value {
        serde_json::from_str(&self.stdout(&[args, &["--format", "json"]].concat())).expect("valid JSON")
    }

    fn records(&self, topic: &str, count: usize) -> Vec<Value> {
        poll::until("the records arrive", 60, || {
            let text = self.stdout(&["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"]);
            let records: Vec<Value> =
                text.lines().map(|line| serde_json::from_str(line).expect("valid JSON")).collect();
            if records.len() >= count { Ok(records) } else { Err(text) }
        })
    }
}

impl Drop for Detached {
    fn drop(&mut self) {
        binary::run(self.0.path(), &["down", "--quiet"]);
    }
}

pub(crate) fn python() -> String {
    let default = || binary::repository().join("target/python/bin/python").to_string_lossy().into_owned();
    std::env::var("TOPOLOGY_TEST_PYTHON").unwrap_or_else(|_| default())
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    assert_contains(text, parts);
}

/// Creates a producer and a consumer from properties. librdkafka rejects unknown names and invalid values.
fn assert_librdkafka_accepts(properties: &str) {
    let script = "import sys, confluent_kafka as kafka\n\
                  config = dict(line.split('=', 1) for line in sys.argv[1].splitlines() if line[0] != '#')\n\
                  kafka.Producer(config).list_topics(timeout=30)\n\
                  kafka.Consumer(config).close()";
    let output = Command::new(python()).args(["-c", script, properties]).output().expect("Python starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_has(properties, &["partitioner=murmur2_random", "isolation.level=read_committed", "group.id=fraud-scorer"]);
}

#[test]
fn up_wait_fails_with_the_cause() {
    let manifest = |consumer: &str| {
        Detached(project::manifest(&format!(
            "topology: desk\nversion: 1\n\
             environments: {{ local: {{ cluster: {{ provider: embedded, brokers: 1, ephemeral: true }} }} }}\n\
             topics: {{ notes: {{ value: string, replication_factor: 1 }} }}\n\
             consumers: {{ reader: {{ topics: [notes], {consumer} }} }}\n"
        )))
    };
    let missing = manifest("command: [no-such-program]");
    assert_has(&missing.run(&UP).expect_code(3).stderr, &["`no-such-program`", "topology.yaml:5:"]);
    assert!(!missing.0.path().join(".topology").exists());

    let crashing = manifest("command: [sh, -c, 'echo no database for $TOPOLOGY_GROUP_ID; exit 1']");
    assert_has(&crashing.run(&UP).expect_code(3).stderr, &["no database for desk-reader", "keeps running"]);
    assert_eq!(crashing.json(&["status"])["running"], true);
    assert_has(&crashing.run(&["status", "--env", "prod"]).stderr, &["runs `local`, not `prod`", "`topology console`"]);

    let file = crashing.0.path().join("topology.yaml");
    project::edit(&file, "exit 1']", "exec sleep 600'], ready: /ready");
    let late = crashing.run(&["up", "--detach", "--wait", "--timeout", "5s"]).expect_code(3);
    assert_has(&late.stderr, &["not ready after 5.0 s"]);
}

/// Answers probes like an application whose guest fails if its setting is 0.
const HOST: &str = r#"
import http.server, os

class Probes(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(503 if os.environ["TOPOLOGY_SETTING_LIMIT"] == "0" else 200)
        self.end_headers()
        self.wfile.write(b'{"reasons": ["fraud: failed: no limit"]}')

host, port = os.environ["TOPOLOGY_HTTP_LISTEN"].split(":")
http.server.HTTPServer((host, int(port)), Probes).serve_forever()
"#;

#[test]
fn client_settings_refer_to_secrets_by_name() {
    let fraud = Detached::fraud();
    assert_has(&fraud.run(&["env", "scorer"]).expect_code(3).stderr, &["not running"]);
    let formats = ["librdkafka", "java", "dotenv", "json"];
    let printed =
        formats.map(|format| fraud.stdout(&["env", "scorer", "--env", "prod", "--format", format])).join("\n");
    assert!(!printed.contains("never-printed"));
    insta::assert_snapshot!(printed);
    let unset = binary::run(fraud.0.path(), &["env", "scorer", "--env", "prod"]).expect_code(3);
    assert_has(&unset.stderr, &["KAFKA_BROKERS"]);
    let variables = [("KAFKA_BROKERS", "127.0.0.1:1"), ("TOPOLOGY_BOOTSTRAP_SERVERS", "127.0.0.1:2")];
    let overridden = binary::run_with(fraud.0.path(), &["env", "scorer", "--env", "prod"], &variables).expect_code(0);
    assert_has(&overridden.transcript(), &["bootstrap.servers=127.0.0.1:1", "TOPOLOGY_BOOTSTRAP_SERVERS is set"]);
}

#[test]
fn exports_deploy_commands_and_take_addresses_from_variables() {
    let fraud = Detached::fraud();
    let export = |format| fraud.stdout(&["export", format, "--env", "prod"]);
    let (kubernetes, compose, systemd) = (export("kubernetes"), export("compose"), export("systemd"));
    assert_has(
        &kubernetes,
        &["risk/scorer:1.0.0", "bootstrapServersFromEnv", "maxReplicaCount: 48", "kafka-addresses"],
    );
    assert_eq!(kubernetes.matches("Probe:").count(), 1);
    assert_has(&compose, &["${KAFKA_BROKERS:?", "replicas: 6", "fraud-checkout:latest", "TOPOLOGY_SETTING_LIMIT"]);
    assert!(!compose.contains("build:"));
    assert_has(&systemd, &["fraud/teams/risk\nExecStart=python3 scorer.py", "must define TOPOLOGY_BOOTSTRAP_SERVERS"]);
    for text in [&kubernetes, &compose, &systemd] {
        assert!(!text.contains("ledger") && !text.contains("${KAFKA_BROKERS}"), "{text}");
    }

    let manifest = fraud.0.path().join("topology.yaml");
    let other_team = "topics: { cards: { external: true, value: string } }\n\
                      access: { grants: [{ principal: 'User:audit', read: [verdicts] }] }";
    project::edit(&manifest, "access: {}", other_team);
    let api = fraud.json(&["export", "asyncapi"]);
    assert_eq!(api["servers"]["prod"]["host"], "{KAFKA_BROKERS}");
    assert_eq!(
        (&api["channels"]["cards"]["address"], &api["channels"]["cards"]["bindings"]),
        (&"cards".into(), &Value::Null)
    );
    for operation in ["ledger.receive.verdicts", "User:audit.receive.verdicts"] {
        assert_eq!(api["operations"][operation]["action"], "receive", "{operation}");
    }
    assert!(!fraud.stdout(&["export", "kubernetes"]).contains("cards"));
}

#[cfg(test)]
mod running {
    use super::*;

    #[test]
    fn python_services_run_and_partition_keys_like_every_other_client() {
        let fraud = Detached::fraud();
        fraud.stdout(&["up", "--detach"]);
        fraud.stdout(&UP);
        assert!(!fraud.0.path().join("generated").exists());

        fraud.records("verdicts", 20);
        let again = (1..=20).map(|card| format!("{{\"key\": \"card-{card}\", \"value\": \"1\"}}\n"));
        fs::write(fraud.0.path().join("again.json"), again.collect::<Vec<_>>().concat()).expect("the file is writable");
        fraud.stdout(&["topic", "produce", "payments", "--records", "--file", "again.json"]);
        let mut partitions = BTreeMap::new();
        for record in [fraud.records("payments", 40), fraud.records("verdicts", 40)].concat() {
            let partition = record["partition"].as_u64().expect("a record has a partition");
            assert_eq!(*partitions.entry(record["key"].to_string()).or_insert(partition), partition, "{record}");
        }
        assert_eq!(partitions.len(), 20);

        poll::until("`status` reports the lag", 90, || {
            let status = fraud.json(&["status"]);
            let groups = status["groups"].as_array().expect("the groups are known");
            let group = |name: &str| groups.iter().find(|group| group["group"] == name);
            let is_shown =
                group("fraud-scorer").is_some_and(|group| group["lag"] == 0) && group("fraud-ledger").is_some();
            if is_shown { Ok(()) } else { Err(status.to_string()) }
        });
        assert_has(&fraud.stdout(&["graph", "--view", "impact", "payments"]), &["scorer", "ledger"]);
        assert_has(&fraud.stdout(&["logs", "scorer"]), &["reviewing payments above 10000"]);
        assert_librdkafka_accepts(&fraud.stdout(&["env", "scorer"]));

        assert!(!fraud.run(&UP).expect_code(0).stderr.contains("Restarted"));
        project::edit(&fraud.0.path().join("teams/risk/scorer.py"), "reviewing", "checking");
        assert_has(&fraud.run(&UP).expect_code(0).stderr, &["Restarted scorer\n"]);
        assert_has(&fraud.run(&["scale", "scorer=2"]).expect_code(0).stderr, &["Started scorer-2"]);
        fraud.stdout(&["down"]);
        assert_eq!(fraud.json(&["status"])["running"], false);
    }

    #[test]
    fn status_counts_the_lag_of_partitions_without_a_committed_offset() {
        let desk = Detached(project::manifest(
            "topology: desk\nversion: 1\n\
             environments: { local: { cluster: { provider: embedded, brokers: 1, ephemeral: true } } }\n\
             topics: { notes: { key: string, value: string, partitions: 3, replication_factor: 1 } }\n\
             consumers: { reader: { topics: [notes], command: [sleep, '600'] } }\n",
        ));
        desk.stdout(&UP);
        desk.stdout(&["topic", "produce", "notes", "--sample", "60"]);
        let script = "import sys, confluent_kafka as kafka\n\
                      config = dict(line.split('=', 1) for line in sys.argv[1].splitlines() if line[0] != '#')\n\
                      kafka.Consumer(config).commit(offsets=[kafka.TopicPartition('notes', 0, 1)], asynchronous=False)";
        let properties = desk.stdout(&["env", "reader"]);
        let output = Command::new(python()).args(["-c", script, &properties]).output().expect("Python starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let group = &desk.json(&["status"])["groups"][0];
        assert!(group["lag"] == 59 && group["lag_accuracy"] == "exact" && group["verdict"] == "stopped", "{group:#}");
    }

    #[test]
    fn up_shows_a_guest_with_its_host_and_reports_its_failure() {
        let desk = Detached(project::manifest(
            "topology: desk\nversion: 1\n\
             environments: { local: { cluster: { brokers: 1, ephemeral: true }, settings: { fraud: { limit: 5 } } } }\n\
             topics: { notes: { value: string, replication_factor: 1 } }\n\
             producers: { web: { language: java, topics: [notes], command: [python3, host.py] }, log: { runs_in: web, topics: [notes] } }\n\
             consumers: { fraud: { runs_in: web, topics: [notes], settings: { limit: { type: int } } } }\n",
        ));
        fs::write(desk.0.path().join("host.py"), HOST).expect("the directory is writable");
        desk.stdout(&UP);
        let guest = serde_json::json!({ "service": "log", "process": "web", "phase": "ready" });
        let never_started = serde_json::json!({ "service": "fraud", "process": "web", "phase": "unready" });
        assert_eq!(desk.json(&["status"])["guests"], serde_json::json!([guest, never_started]));
        assert_has(&desk.stdout(&["status"]), &["whose code must start it"]);
        assert_has(&desk.stdout(&["logs", "fraud"]), &["GET /ready"]);
        assert_has(&desk.run(&["stop", "fraud"]).expect_code(2).stderr, &["it runs in `web`"]);

        project::edit(&desk.0.path().join("topology.yaml"), "limit: 5", "limit: 0");
        assert_has(&desk.run(&UP).expect_code(3).stderr, &["fraud: failed: no limit", "`topology restart web`"]);
        assert_has(&desk.stdout(&["status"]), &["fraud: failed: no limit", "runs in web"]);
    }
}
