//! Operates connectors on a real worker, through the CLI and the console.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::{Outcome, assert_contains, run};
use topology_tests::connect::{Connect, Shared};
use topology_tests::console::Console;
use topology_tests::poll;
use topology_tests::project::{edit, manifest};

use super::super::status::page_with;

/// A source that reads `in` into a topic, and a sink that writes the topic to `sink/out`.
struct Pipeline {
    folder: TempDir,
    connect: &'static Connect,
}

impl Pipeline {
    /// Names the topology, the topic and the connectors after `name`.
    fn new(name: &str) -> Self {
        let (Shared { cluster, connect, .. }, folder) = (Connect::shared(), manifest(""));
        let (root, source, sink) = (folder.path().display(), Connect::FILE_SOURCE, Connect::FILE_SINK);
        let text = format!(
            "topology: {name}\nversion: 1\ntopics: {{ {name}: {{ value: string, partitions: 1 }} }}
environments:
  test: {{ cluster: {{ provider: external, bootstrap_servers: '{}' }}, connect: {{ url: '{}' }} }}
  compose: {{ cluster: {{ provider: embedded }} }}
connectors:
  {name}-in: {{ class: {source}, writes: [{name}], config: {{ topic: {name}, file: '{root}/in' }} }}
  {name}-out: {{ class: {sink}, reads: [{name}], config: {{ file: '{root}/sink/out' }} }}\n",
            cluster.servers,
            connect.url()
        );
        fs::write(folder.path().join("topology.yaml"), text).expect("the directory is writable");
        fs::write(folder.path().join("in"), "a\nb\n").expect("the directory is writable");
        fs::create_dir(folder.path().join("sink")).expect("the directory is writable");
        Self { folder, connect }
    }

    fn path(&self) -> &Path {
        self.folder.path()
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32) -> Outcome {
        run(self.path(), &line.split(' ').collect::<Vec<_>>()).expect_code(code)
    }

    #[track_caller]
    fn wait_for_sink(&self, name: &str, status: &str, lag: u64) {
        poll::until(&format!("{name} is {status} with lag {lag}"), 60, || {
            let report = self.run(&format!("connectors status {name} --format json"), 0).json();
            let sink = &report["connectors"][0];
            if sink["status"] == status && sink["lag"] == lag { Ok(()) } else { Err(report.to_string()) }
        });
    }

    #[track_caller]
    fn wait_for_output(&self, lines: &str) {
        poll::until(&format!("the sink has written {lines:?}"), 60, || {
            let text = fs::read_to_string(self.path().join("sink/out")).unwrap_or_default().replace('\n', "");
            if text == lines { Ok(()) } else { Err(text) }
        });
    }

    fn state(&self, name: &str) -> Value {
        self.connect.request("GET", &format!("/connectors/{name}/status"), None).1["connector"]["state"].clone()
    }
}

#[test]
fn connectors_are_paused_reset_and_restarted() {
    let pipeline = Pipeline::new("ops");
    assert_contains(
        &pipeline.run("connectors pause ops-in", 3).stderr,
        &["has no connector `ops-in`", "topology apply"],
    );
    pipeline.run("apply --yes", 0);
    pipeline.wait_for_output("ab");
    pipeline.wait_for_sink("ops-out", "running", 0);

    assert_contains(&pipeline.run("connectors pause ops-out --dry-run", 0).stdout, &["would pause ops-out"]);
    assert_eq!(pipeline.state("ops-out"), "RUNNING");
    assert_contains(&pipeline.run("connectors pause ops-out", 0).stdout, &["paused ops-out; its status is paused"]);
    assert_contains(&pipeline.run("connectors pause ops-out", 0).stdout, &["nothing to pause"]);

    // The source writes its file again, while the sink is paused.
    assert_contains(&pipeline.run("connectors reset ops-in", 2).stderr, &["get them twice", "--yes"]);
    assert_contains(
        &pipeline.run("connectors reset ops-in --yes", 0).stdout,
        &["its status is running", r#"{"position":4}"#],
    );
    pipeline.wait_for_sink("ops-out", "paused", 2);
    assert_eq!(
        pipeline.run("connectors offsets ops-out --format json", 0).json()["offsets"][0]["offset"]["kafka_offset"],
        2
    );
    assert_contains(&pipeline.run("offsets show", 0).stdout, &["ops-out · group connect-ops-out"]);
    assert_contains(&pipeline.run("offsets show ops-in", 2).stderr, &["topology connectors offsets ops-in"]);

    assert_contains(&pipeline.run("offsets reset ops-out --to +1", 3).stderr, &["--restart"]);
    pipeline.run("offsets reset ops-out --to +1 --restart", 0);
    assert_eq!(pipeline.state("ops-out"), "PAUSED");
    assert_contains(&pipeline.run("connectors resume ops-out", 0).stdout, &["its status is running"]);
    pipeline.wait_for_output("abb");

    assert_a_failed_task_is_restarted(&pipeline);
    assert_the_connectors_of_others_are_refused(&pipeline);
}

fn assert_a_failed_task_is_restarted(pipeline: &Pipeline) {
    let (directory, moved) = (pipeline.path().join("sink"), pipeline.path().join("moved"));
    fs::rename(&directory, &moved).expect("the directory exists");
    pipeline.connect.request("POST", "/connectors/ops-out/tasks/0/restart", None);
    pipeline.connect.wait_for("ops-out", "FAILED");
    assert_contains(
        &pipeline.run("connectors status ops-out", 0).stdout,
        &["task 0 has failed", "    at org.apache.kafka"],
    );
    assert_contains(&pipeline.run("connectors resume ops-out", 2).stderr, &["topology connectors restart ops-out"]);
    assert_contains(
        &pipeline.run("connectors restart ops-out", 3).stderr,
        &["task 0 has failed", "NoSuchFileException"],
    );

    fs::rename(&moved, &directory).expect("the directory exists");
    let console = Console::start(pipeline.path(), &["--allow-writes"], &[]);
    page_with(&console, "/", "Connector ops-out has failed.");
    page_with(&console, "/connectors/ops-out", "/actions/restart-connector?name=ops-out");
    page_with(&console, "/connectors/ops-out/offsets", "kafka_offset");
    let preview = page_with(
        &console,
        "/actions/restart-connector?name=ops-out",
        "topology connectors restart --env=test ops-out",
    );
    let token = preview.split("name=\"token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
    let request =
        ureq::post(format!("{}/actions/restart-connector", console.address)).header("Origin", &console.address);
    request
        .send_form([("name", "ops-out"), ("token", token.expect("the form has a token"))])
        .expect("the restart succeeds");
    assert_contains(&pipeline.run("connectors restart ops-out", 0).stdout, &["the status of ops-out is running"]);

    pipeline.run("connectors reset ops-out --yes", 0);
    pipeline.wait_for_output("abbabab");
}

fn assert_the_connectors_of_others_are_refused(pipeline: &Pipeline) {
    let file = pipeline.path().join("topology.yaml");
    edit(&file, "topology: ops", "topology: other");
    for line in
        ["connectors pause ops-out", "connectors reset ops-out --yes", "offsets reset ops-out --to earliest --restart"]
    {
        assert_contains(&pipeline.run(line, 1).stderr, &["belongs to the manifest `ops`", "nothing was changed"]);
    }
    assert_eq!(pipeline.state("ops-out"), "RUNNING");
}

#[test]
fn a_source_is_restarted_stopped_and_moved_and_a_sink_has_dead_letters() {
    let pipeline = Pipeline::new("moved");
    let file = pipeline.path().join("topology.yaml");
    edit(&file, "topics: { ", "topics: { moved-dead: { value: bytes }, ");
    edit(&file, "connect: { ", "connect: { config: { offset.storage.topic: connect-offsets }, ");
    edit(
        &file,
        "reads: [moved], config: { ",
        "reads: [moved], dead_letters: moved-dead, config: { errors.tolerance: all, value.converter.schemas.enable: false, \
         value.converter: org.apache.kafka.connect.json.JsonConverter, value.converter.replace.null.with.default: false, ",
    );
    fs::write(pipeline.path().join("in"), "1\noops\n2\n").expect("the directory is writable");
    pipeline.run("apply --yes", 0);
    pipeline.wait_for_output("12");

    let starts = pipeline.connect.starts("moved-in");
    assert_contains(&pipeline.run("connectors restart moved-in", 0).stdout, &["nothing to restart", "--all"]);
    assert_contains(&pipeline.run("connectors restart moved-in --all", 0).stdout, &["restarted moved-in"]);
    assert_contains(&pipeline.run("connectors stop moved-in", 0).stdout, &["its status is stopped"]);
    assert!(pipeline.connect.starts("moved-in") > starts);
    poll::until("the status has the time of the last commit", 60, || {
        let text = pipeline.run("connectors status moved-in", 0).stdout;
        if text.contains("s ago") { Ok(()) } else { Err(text) }
    });

    let mut offsets = pipeline.run("connectors offsets moved-in --format json", 0).json();
    let mut set = |position: Value, rest: &str, code| {
        offsets["offsets"][0]["offset"]["position"] = position;
        fs::write(pipeline.path().join("new.json"), offsets.to_string()).expect("the directory is writable");
        pipeline.run(&format!("connectors set-offsets {rest} new.json"), code).transcript()
    };
    assert_contains(&set(json!(7), "moved-out", 2), &["topology offsets reset moved-out"]);
    assert_contains(&set(json!(7), "moved-in", 2), &["skip changes", "--yes"]);
    assert_contains(&set(json!("end"), "moved-in --yes", 3), &["set the offsets of", "position"]);
    assert_contains(&set(json!(7), "moved-in --yes", 0), &["its status is stopped", r#"{"position":9}"#]);
    pipeline.run("connectors resume moved-in", 0);
    pipeline.wait_for_output("122");

    assert_contains(&pipeline.run("dlq list", 0).stdout, &["moved:0:1", "poison", "Unrecognized token 'oops'"]);
    let letter = pipeline.run("dlq show moved-out --format json", 0).json();
    assert_eq!((&letter["value"], &letter["headers"]), (&json!("oops"), &json!({})));
    assert_contains(&pipeline.run("dlq replay moved-out", 2).stderr, &["no retry topic"]);
    assert_contains(&pipeline.run("dlq purge moved-out --yes", 0).stdout, &["deleted 1 dead letter"]);
}

#[test]
fn the_script_of_a_compose_export_creates_the_connectors() {
    let pipeline = Pipeline::new("composed");
    let file: Value =
        serde_yaml::from_str(&pipeline.run("export compose --env compose", 0).stdout).expect("valid YAML");
    let container = &file["services"]["connectors"];
    for config in container["configs"].as_array().expect("a list") {
        let [source, target] = ["source", "target"].map(|key| config[key].as_str().expect("a string"));
        let content = file["configs"][source]["content"].as_str().expect("a string").replace("$$", "$");
        fs::write(pipeline.path().join(target.trim_start_matches("/connectors/")), content)
            .expect("the directory is writable");
    }
    assert_eq!(container["command"], json!(["sh", "/connectors/create.sh", "composed-in", "composed-out"]));
    let topic = rdkafka::admin::NewTopic::new("composed", 1, rdkafka::admin::TopicReplication::Fixed(1));
    topology_tests::admin::create_topics(&Connect::shared().cluster.client_config(), &[topic]);
    let mut script = Command::new("sh");
    script.arg(pipeline.path().join("create.sh")).args(["composed-in", "composed-out"]);
    assert!(script.env("CONNECT", pipeline.connect.url()).env("no_proxy", "*").status().expect("sh starts").success());
    pipeline.wait_for_output("ab");
    assert_contains(&pipeline.run("connectors pause composed-out", 1).stderr, &["does not own it", "topology adopt"]);
}
