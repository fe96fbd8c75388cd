//! The shop on Apache Kafka, with `KRaft` and with `ZooKeeper`.

use std::path::Path;

use topology_tests::binary::assert_contains;
use topology_tests::kafka::Kafka;
use topology_tests::project::edit;
use topology_tests::scenarios::{acls, ownership, renames, risks, users};
use topology_tests::{binary, project};

use crate::audit::{assert_no_order_is_lost, assert_no_order_is_lost_with_python};
use crate::console::the_console_shows_the_cluster;
use crate::faults::wait_for_new_orders;
use crate::replicas::replication_factor_changes_lose_nothing;
use crate::scenario::{SHOP, Scenario, start_up_with_console};

pub(crate) fn the_shop_runs_on_apache_kafka(_: &mut Scenario) {
    let shop = project::shop(SHOP);
    let up = start_up_with_console(&shop, &["--env", "kafka"]);
    let mut scenario = Scenario::new(shop.clone(), up);
    the_console_shows_the_cluster(&mut scenario, "node");
    replication_factor_changes_lose_nothing(&mut scenario, "kafka");
    let before = assert_no_order_is_lost(&mut scenario);
    a_run_is_recorded_and_undone(&shop);
    scenario.kill("broker-2");
    wait_for_new_orders(&mut scenario, before);
    assert_no_order_is_lost_with_python(&mut scenario);
    let mut up = scenario.take_up();
    up.stop();
    binary::run(&shop, &["down", "--purge", "--env", "kafka"]).expect_code(0);
}

fn a_run_is_recorded_and_undone(shop: &Path) {
    let run = |arguments: &[&str]| binary::run(shop, &[arguments, &["--env", "kafka"]].concat()).expect_code(0).stdout;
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
    let mut up = start_up_with_console(&shop, &["--env", "legacy"]);
    let printed_lines = up.lines().len();
    up.wait_for("billing  | ", printed_lines, 60);
    let text = binary::run(&shop, &["status"]).expect_code(0).stdout;
    assert!(text.contains("zookeeper"), "{text}");
    let mut scenario = Scenario::new(shop.clone(), up);
    the_console_shows_the_cluster(&mut scenario, "broker");
    access_and_replica_changes_are_applied_and_undone(&shop);
    scenario.take_up().stop();
    binary::run(&shop, &["down", "--purge", "--env", "legacy"]).expect_code(0);
}

/// Covers what brokers implement differently with `ZooKeeper`: users, quotas, ACLs and reassignments.
fn access_and_replica_changes_are_applied_and_undone(shop: &Path) {
    let run = |arguments: &[&str]| {
        let password = [("ANALYST_PASSWORD", "first-of-them")];
        binary::run_with(shop, &[arguments, &["--env", "legacy"]].concat(), &password).expect_code(0).stdout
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
    let principals = run(&["access", "who-can", "read", "note-words"]);
    assert!(principals.contains("User:analyst") && principals.contains("allowed"), "{principals}");
    let reverted = run(&["undo", &runs[1], "--yes"]);
    assert!(reverted.contains("3 -> 1"), "{reverted}");
    let removed = run(&["undo", &runs[0], "--yes"]);
    assert_contains(&removed, &["- user analyst", "- quota of user analyst", "User:analyst", "- topic ledger"]);
    std::fs::write(&manifest, &text).expect("the manifest can be written");
    run(&["plan", "--detailed-exitcode"]);
}

pub(crate) fn provisioning_scenarios_pass_on_apache_kafka(_: &mut Scenario) {
    let kafka = Kafka::single(&[("allow.everyone.if.no.acl.found", "false")]);
    users::a_user_is_created_changed_and_deleted(&kafka.addresses()[0], &kafka.sasl_addresses()[0]);
    ownership::resources_change_owners(&kafka.addresses()[0]);
    acls::every_kind_is_applied_and_imported(&kafka.addresses()[0]);
    renames::records_and_offsets_are_copied(&kafka.addresses()[0]);
    risks::a_shorter_retention_deletes_only_reviewed_records(&kafka.addresses()[0]);
    risks::a_compressed_record_follows_a_rename(&kafka.addresses()[0]);
}
