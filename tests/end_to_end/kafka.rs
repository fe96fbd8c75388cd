//! The shop on Apache Kafka, with `KRaft` and with `ZooKeeper`.

use std::path::Path;

use topology_tests::kafka::Kafka;
use topology_tests::project::edit;
use topology_tests::scenarios::{acls, ownership, renames, risks, users};
use topology_tests::{binary, project};

use crate::audit::{nothing_is_lost, python_finds_nothing_lost};
use crate::console::the_console_shows_it;
use crate::faults::orders_flow_again;
use crate::replicas::replicas_come_and_go;
use crate::scenario::{SHOP, Scenario, started_with_console};

pub(crate) fn the_shop_runs_on_apache_kafka(_: &mut Scenario) {
    let shop = project::shop(SHOP);
    let up = started_with_console(&shop, &["--env", "kafka"]);
    let mut scenario = Scenario::of(shop.clone(), up);
    the_console_shows_it(&mut scenario, "node");
    replicas_come_and_go(&mut scenario, "kafka");
    let before = nothing_is_lost(&mut scenario);
    a_run_is_remembered_and_undone(&shop);
    scenario.kill("broker-2");
    orders_flow_again(&mut scenario, before);
    python_finds_nothing_lost(&mut scenario);
    let mut up = scenario.take_up();
    up.stop();
    binary::run(&shop, &["down", "--purge", "--env", "kafka"]).expect_code(0);
}

fn a_run_is_remembered_and_undone(shop: &Path) {
    let run = |words: &[&str]| binary::run(shop, &[words, &["--env", "kafka"]].concat()).expect_code(0).stdout;
    let manifest = shop.join("topology.yaml");
    edit(&manifest, "retention: 30d", "retention: 31d");
    run(&["apply", "--yes"]);
    let runs = run(&["runs"]);
    let last = runs.lines().nth(1).and_then(|line| line.split(' ').next()).expect("a run is listed");
    assert!(run(&["runs", "show", last]).contains("retention.ms"), "{runs}");
    run(&["undo", last, "--yes"]);
    edit(&manifest, "retention: 31d", "retention: 30d");
    run(&["plan", "--detailed-exitcode"]);
}

pub(crate) fn the_shop_runs_on_zookeeper(_: &mut Scenario) {
    let shop = project::shop(SHOP);
    // `up` enables the authorizer of the brokers only if the manifest has an `access` section.
    edit(&shop.join("topology.yaml"), "\ntopics:\n", "\naccess: {}\ntopics:\n");
    let mut up = started_with_console(&shop, &["--env", "legacy"]);
    let said = up.lines().len();
    up.wait_for("billing  | ", said, 60);
    let text = binary::run(&shop, &["status"]).expect_code(0).stdout;
    assert!(text.contains("zookeeper"), "{text}");
    let mut scenario = Scenario::of(shop.clone(), up);
    the_console_shows_it(&mut scenario, "broker");
    access_and_replicas_come_and_go(&shop);
    scenario.take_up().stop();
    binary::run(&shop, &["down", "--purge", "--env", "legacy"]).expect_code(0);
}

/// Covers the operations that brokers implement differently with `ZooKeeper` than with `KRaft`: users, quotas, ACLs and
/// reassignments.
fn access_and_replicas_come_and_go(shop: &Path) {
    let run = |words: &[&str]| {
        let password = [("ANALYST_PASSWORD", "first-of-them")];
        binary::run_with(shop, &[words, &["--env", "legacy"]].concat(), &password).expect_code(0).stdout
    };
    let manifest = shop.join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest can be read");
    let declare = |replicas: u32| {
        let access = r#"access:
  users: { analyst: { password: "${ANALYST_PASSWORD}" } }
  quotas: [{ user: analyst, consumer_byte_rate: 1MiB }]
  grants: [{ principal: "User:analyst", read: ["note-*"] }]
topics:
"#;
        let config = "config: { min.insync.replicas: 1 }";
        let topic = format!("  ledger: {{ value: string, partitions: 4, replication_factor: {replicas}, {config} }}\n");
        let text = text.replacen("access: {}\ntopics:\n", &format!("{access}{topic}"), 1);
        std::fs::write(&manifest, text).expect("the manifest can be written");
    };
    let mut runs = Vec::new();
    for replicas in [1, 3] {
        declare(replicas);
        run(&["apply", "--yes"]);
        run(&["plan", "--detailed-exitcode"]);
        let listed = run(&["runs"]);
        runs.push(listed.lines().nth(1).and_then(|line| line.split(' ').next()).expect("a run is listed").to_owned());
    }
    let who = run(&["access", "who-can", "read", "note-words"]);
    assert!(who.contains("User:analyst") && who.contains("allowed"), "{who}");
    let back = run(&["undo", &runs[1], "--yes"]);
    assert!(back.contains("3 -> 1"), "{back}");
    let gone = run(&["undo", &runs[0], "--yes"]);
    for what in ["- user analyst", "- quota of user analyst", "User:analyst", "- topic ledger"] {
        assert!(gone.contains(what), "{what:?} is missing: {gone}");
    }
    std::fs::write(&manifest, &text).expect("the manifest can be written");
    run(&["plan", "--detailed-exitcode"]);
}

pub(crate) fn a_user_comes_and_goes_on_apache_kafka(_: &mut Scenario) {
    let kafka = Kafka::single(&[("allow.everyone.if.no.acl.found", "false")]);
    users::a_user_is_created_changed_and_deleted(&kafka.addresses()[0], &kafka.sasl_addresses()[0]);
    ownership::resources_change_owners(&kafka.addresses()[0]);
    acls::every_kind_is_applied_and_imported(&kafka.addresses()[0]);
    renames::records_and_offsets_are_copied(&kafka.addresses()[0]);
    risks::a_shorter_retention_deletes_only_reviewed_records(&kafka.addresses()[0]);
    risks::a_compressed_record_follows_a_rename(&kafka.addresses()[0]);
}
