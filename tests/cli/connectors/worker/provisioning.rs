//! Runs the provisioning commands against a real worker.

use std::fs;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use serde_json::{Value, json};
use topology_tests::binary::{self, assert_contains};
use topology_tests::connect::{Connect, Shared};
use topology_tests::{poll, project};

use crate::connectors::project::{Project, SECRET};

fn project(name: &str, keys: &str) -> (Project, &'static Connect) {
    let Shared { cluster, connect, .. } = Connect::shared();
    (Project::new(name, &cluster.servers, &format!("connect: {{ url: \"{}\" }}, {keys}", connect.url())), connect)
}

fn config(connect: &Connect, name: &str) -> Value {
    connect.request("GET", &format!("/connectors/{name}/config"), None).1
}

#[test]
fn a_source_and_a_sink_are_applied_changed_restored_and_destroyed() {
    let (project, connect) = project("copy", "prefix: life.");
    let declare = |sink: &str, batch: u32| {
        project.declare(&format!(
            "topics: {{ lines: {{ value: string }} }}
connectors:
  tail: {{ class: FileStreamSource, writes: [lines], config: {{ file: '${{HERE}}/in', topic: lines, batch.size: {batch} }} }}
  {sink}: {{ class: FileStreamSink, reads: [lines], config: {{ file: '${{HERE}}/out' }} }}"
        ));
    };
    declare("archive", 10);
    fs::write(project.path("in"), "one\ntwo\n").unwrap();
    project.expect("apply --yes", 0, &["+ connector life.tail", "${HERE}/in", "3 of 3 steps done"]);
    poll::until("the lines are copied through the prefixed topic", 60, || {
        match fs::read_to_string(project.path("out")) {
            Ok(text) if text == "one\ntwo\n" => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let starts = ["life.tail", "life.archive"].map(|name| connect.starts(name));
    project.expect("plan --detailed-exitcode", 0, &["Connectors that are as declared: 2"]);
    project.expect("apply --yes", 0, &[]);
    project.expect("drift --detailed-exitcode", 0, &["3 of 3"]);
    assert_eq!(["life.tail", "life.archive"].map(|name| connect.starts(name)), starts);

    declare("archive", 20);
    project.expect("apply --yes", 0, &["batch.size  10 -> 20", "1 of 1 steps done"]);
    assert_eq!(["life.tail", "life.archive"].map(|name| connect.starts(name)), [starts[0] + 1, starts[1]]);
    project.expect(&project.undo(), 0, &["batch.size  20 -> 10"]);
    assert_eq!(config(connect, "life.tail")["batch.size"], "10");

    let mut edited = config(connect, "life.tail");
    (edited["batch.size"], edited["database.password"]) = (json!("30"), json!(SECRET));
    connect.put("life.tail", &edited);
    project.expect("drift --detailed-exitcode", 2, &["~ connector life.tail", "10 -> 30", "<secret>"]);

    assert_no_sink_shares_a_group(&project);
    declare("copier", 10);
    project.expect("plan", 0, &["replaces connector `life.archive`", "group: connect-life.archive", "keeps running"]);
    project.expect("plan --delete", 0, &["- connector life.archive", "offsets stay in consumer group"]);
    project.expect("destroy --yes --accept-loss life.lines", 0, &["- connector life.tail", "3 of 3 steps done"]);
    assert_eq!(connect.request("GET", "/connectors/life.archive", None).0, 404);
    let undo = project.undo().replace(" --yes", "");
    project.expect(&undo, 2, &["+ connector life.archive", "copies again what a successor has copied"]);
}

/// `owner` runs the sink `life.archive`.
fn assert_no_sink_shares_a_group(owner: &Project) {
    let (other, _) = project("rival", "");
    let declare = |group: &str| {
        other.declare(&format!(
            "topics: {{ life.lines: {{ value: string, external: true }} }}
connectors: {{ rival: {{ class: FileStreamSink, reads: [life.lines], group: {group} }} }}"
        ));
    };
    declare("connect-life.archive");
    other.expect("apply --yes", 1, &["`rival` would share the consumer group of connector `life.archive`"]);

    let mut config = Connect::shared().cluster.client_config();
    let consumer: BaseConsumer = config.set("group.id", "billing").create().expect("a valid client config");
    consumer.subscribe(&["life.lines"]).expect("a client can subscribe");
    poll::until("the consumer has joined", 60, || {
        consumer.poll(Duration::ZERO);
        if consumer.assignment().is_ok_and(|it| it.count() > 0) { Ok(()) } else { Err("no partitions".to_owned()) }
    });
    declare("billing");
    other.expect("plan", 1, &["`rival` would share the consumer group of other consumers"]);
    drop(consumer);
    other.expect("plan", 0, &["+ connector rival"]);

    project::edit(&owner.path("topology.yaml"), "/out", "/new");
    owner.expect("plan", 0, &["the change of `file` applies only to later records", "connectors reset life.archive"]);
    project::edit(&owner.path("topology.yaml"), "prefix: life.", "prefix: next.");
    owner.expect("plan", 0, &["It was `life.archive` before the prefix changed"]);
}

#[test]
fn a_plan_refuses_what_a_worker_would_accept_or_refuse_later() {
    let (project, connect) = project("checked", "");
    let sink = |name: &str, keys: &str| format!("  {name}: {{ class: FileStreamSink, reads: [checked], {keys} }}\n");
    let connectors = [
        "  bad-class: { class: FileStreamSinc, reads: [checked] }\n".to_owned(),
        "  bad-kind: { class: FileStreamSource, reads: [checked] }\n".to_owned(),
        sink("bad-key", "config: { errors.tolerence: all, colour: red }"),
        sink("bad-value", "config: { errors.tolerance: some }"),
        sink("bad-reference", "config: { file: '${vault:a:b}' }"),
        sink("bad-variable", "config: { file: '${UNSET_FILE}' }"),
        sink("bad-password", "config: { consumer.override.ssl.truststore.certificates: hunter2 }"),
        sink("good", "config: { colour: red, file: '${env:HOME}/a' }, unchecked_keys: 'col*'"),
    ];
    project.declare(&format!("topics: {{ checked: {{ value: string }} }}\nconnectors:\n{}", connectors.concat()));
    let expected = [
        "do not have the class `FileStreamSinc`",
        "`bad-kind` has `reads`, but `FileStreamSource` is a source",
        "`errors.tolerence`: did you mean `errors.tolerance`?",
        "its class does not list them:\n    `colour`",
        "`errors.tolerance`: Invalid value some",
        "`file`: ${vault:a:b}",
        "`UNSET_FILE`, which is not set",
        "a password of connector `bad-password` in plain text",
        "7 problems",
    ];
    project.expect("plan --output saved.json", 1, &expected);
    assert!(!fs::read_to_string(project.path("saved.json")).unwrap_or_default().contains("hunter2"));
    project.expect("apply --yes", 1, &[]);
    assert_eq!(connect.request("GET", "/connectors/good", None).0, 404);
}

#[test]
fn a_failed_task_fails_apply_with_its_cause_and_is_restarted_by_the_next() {
    let (project, connect) = project("failing", "");
    project.declare(
        "topics: { failing: { value: string } }
connectors: { failing: { class: FileStreamSink, reads: [failing], config: { file: '${HERE}/${SECRET}/out' } } }",
    );
    project.expect("apply --yes", 3, &["task 0 has failed: java.nio.file.NoSuchFileException: ${HERE}/${SECRET}/out"]);
    project.expect("drift --detailed-exitcode", 2, &["status  running -> task 0 has failed"]);
    fs::create_dir(project.path(SECRET)).unwrap();
    project.expect("apply --yes", 0, &["restart, because task 0 has failed", "1 of 1 steps done"]);
    let stored = project.expect("topic tail __topology_claims --from earliest --until-end", 0, &["failing"]);
    assert!(!(stored + &project.expect("runs --format json", 0, &[])).contains("NoSuchFileException"));

    assert_eq!(connect.request("PUT", "/connectors/failing/pause", None).0, 202);
    connect.wait_for("failing", "PAUSED");
    project.expect("plan --detailed-exitcode", 0, &[]);
}

#[test]
fn the_connector_of_someone_else_is_imported_and_changes_only_after_its_adoption() {
    let (project, connect) = project("second", "");
    let (file, password) = (project.path("out"), "hunter2-theirs");
    let theirs = json!({
        "connector.class": Connect::FILE_SINK, "topics": "theirs", "file": file, "api.password": password, "format": "${topic}",
    });
    connect.put("theirs", &theirs);
    connect.wait_for("theirs", "RUNNING");
    let declare = |project: &Project| {
        let connector =
            format!("{{ class: {}, reads: [theirs], config: {{ file: '${{HERE}}/out' }} }}", Connect::FILE_SINK);
        project.declare(&format!("topics: {{ theirs: {{ value: bytes }} }}\nconnectors: {{ theirs: {connector} }}"));
    };
    declare(&project);
    project.expect("apply --yes", 1, &["this manifest does not own it", "topology adopt theirs"]);
    project.expect("destroy --yes", 0, &["Nothing to destroy"]);

    let servers = &Connect::shared().cluster.servers;
    let arguments = ["import", "imported", "--bootstrap-servers", servers, "--connect-url", &connect.url()];
    let output = binary::run(project.folder(), &arguments).transcript();
    assert!(output.contains("THEIRS_API_PASSWORD") && !output.contains("~ connector theirs"), "{output}");
    let manifest = fs::read_to_string(project.path("imported/topology.yaml")).unwrap();
    assert_contains(&manifest, &["reads: [theirs]", "${THEIRS_API_PASSWORD}", "$${topic}", &connect.url()]);
    assert!(!manifest.contains(password), "{manifest}");
    assert!(!manifest.contains("connect-offsets"), "{manifest}");
    assert_contains(&output, &["internal topics of Kafka Connect: connect-configs, connect-offsets, connect-status"]);

    project.expect("adopt theirs --yes", 0, &[]);
    project.expect("plan", 0, &["api.password       <secret> -> (none)", "cannot be undone"]);
    let (third, _) = self::project("third", "");
    declare(&third);
    third.expect("apply --yes", 1, &["connector `theirs` is owned by manifest `second`"]);
    assert_eq!((&config(connect, "theirs")["api.password"], connect.starts("theirs")), (&json!(password), 1));
}

#[test]
fn an_undeclared_active_topic_is_drift_until_the_connector_leaves_it() {
    let (project, connect) = project("active", "prefix: active.");
    let declare = |topic: &str| {
        project.declare(&format!(
            "topics: {{ lines: {{ value: string }}, other: {{ value: string }} }}
connectors:
  tail:
    class: FileStreamSource
    writes: [lines]
    config:
      file: '${{HERE}}/in'
      topic: lines
      transforms: route
      transforms.route.type: org.apache.kafka.connect.transforms.TimestampRouter
      transforms.route.topic.format: {topic}"
        ));
    };
    let wait_for_other = |count: usize| {
        poll::until("the worker lists the active topics", 60, || {
            let listed = connect.request("GET", "/connectors/active.tail/topics", None).1;
            if listed.to_string().matches("active.other").count() == count { Ok(()) } else { Err(listed.to_string()) }
        });
    };
    declare("other");
    fs::write(project.path("in"), "one\n").unwrap();
    project.expect("apply --yes", 0, &[]);
    wait_for_other(1);
    project.expect(
        "drift --detailed-exitcode",
        2,
        &["[active.lines] -> [active.lines, active.other]", "--accept CONNECTOR"],
    );
    project.expect("drift --detailed-exitcode --accept active.tail", 0, &[]);
    wait_for_other(0);

    fs::write(project.path("in"), "one\ntwo\n").unwrap();
    wait_for_other(1);
    declare("lines");
    project.expect("apply --yes", 0, &[]);
    wait_for_other(0);
    project.expect("drift --detailed-exitcode", 0, &[]);
}
