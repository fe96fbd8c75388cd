//! Checks that steps which can delete records or lock out a client report that risk, and stop if the risk has grown
//! since the review.

use std::fs;

use broker::Cluster;
use rdkafka::admin::ResourceSpecifier;
use serde_json::Value;
use topology_tests::scenarios::risks::{self, ANCIENT, Operator};
use topology_tests::team::Team;

use super::{apply_saved, cluster_with_authorizer, last_run};

const NOTES: &str = "topics: { notes: { value: string } }\n";
const CARTS: &str = "topics: { carts: { value: string } }\n";

fn cluster() -> (Cluster, String) {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    (cluster, servers)
}

fn ledger(settings: &str) -> String {
    format!("topics: {{ ledger: {{ key: string, value: string, {settings} }} }}\n")
}

#[test]
fn a_shorter_retention_deletes_only_reviewed_records() {
    risks::a_shorter_retention_deletes_only_reviewed_records(&cluster().1);
}

#[test]
fn a_shorter_retention_stops_when_records_have_aged_since_the_review() {
    let (_cluster, servers) = cluster();
    let team = Team::new("books", &servers, &ledger("retention: forever"));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.declare(&ledger("retention: 1s"));
    team.expect(&["plan", "--output", "empty.json"], 0, &["-1 -> 1000"]);
    team.expect(&["topic", "produce", "ledger", "--key", "a", "one", "two"], 0, &[]);
    team.wait_for(&["plan"], "Beyond the new retention now: about 2 records");
    team.expect(
        &["apply", "empty.json"],
        3,
        &["about 2 records are now beyond the new retention, and the reviewed plan counted 0"],
    );
}

#[test]
fn a_compressed_record_follows_a_rename() {
    risks::a_compressed_record_follows_a_rename(&cluster().1);
}

#[test]
fn a_reviewed_deletion_does_not_delete_later_records() {
    let (cluster, servers) = cluster();
    let team = Team::new("desk", &servers, NOTES);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&[&["topic", "produce", "notes", "one"], &ANCIENT[..]].concat(), 0, &[]);
    team.expect(&["plan", "--destroy", "--accept-loss", "notes", "--output", "one.json"], 0, &["it has 1 record"]);
    // Retention deletes the old record, so the count stays at one although the record is new.
    cluster.clean().expect("the logs can be cleaned");
    team.expect(&["topic", "produce", "notes", "two"], 0, &[]);
    team.expect(
        &["apply", "one.json"],
        3,
        &["the topic was not deleted", "records were produced to it after the plan"],
    );
    team.expect(&["topic", "produce", "notes", "three"], 0, &[]);
    team.expect(&["apply", "one.json"], 1, &["it has about 2 records, and the plan counted 1"]);

    // Earlier releases saved only the count.
    let path = team.folder().join("one.json");
    let mut plan: Value =
        serde_json::from_str(&fs::read_to_string(&path).expect("the plan was saved")).expect("valid JSON");
    plan.as_object_mut().expect("an object").retain(|field, _| field != "stakes" && field != "target");
    fs::write(path, plan.to_string()).expect("the directory is writable");
    team.expect(&["apply", "one.json"], 1, &["the plan counted 1"]);
    team.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn a_harmless_change_stops_if_the_topic_has_changed_since_the_review() {
    let (_cluster, servers) = cluster();
    let team = Team::new("books", &servers, &ledger("retention: 1d"));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.declare(&ledger("retention: 2d"));
    team.expect(&["plan", "--output", "longer.json"], 0, &[]);
    Operator(&servers).set(ResourceSpecifier::Topic("ledger"), "retention.ms", "-1");
    let output = apply_saved(&team, &servers, "longer.json");
    assert!(
        output
            .contains("the risk is greater than the reviewed plan showed: `retention.ms` changes from -1 to 172800000"),
        "{output}"
    );
    Operator(&servers).wait_for(ResourceSpecifier::Topic("ledger"), "retention.ms", Some("-1"));
}

#[test]
fn undo_reports_the_same_risks_as_a_plan() {
    let (_cluster, servers) = cluster();
    let team = Team::new("books", &servers, &ledger("retention: 1d, config: { max.message.bytes: 1000 }"));
    team.expect(&["apply", "--yes"], 0, &[]);
    let user = "access: { users: { audit: { password: \"${AUDIT_PASSWORD}\" } } }\n";
    team.declare(&(ledger("retention: forever") + user));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&[&["topic", "produce", "ledger", "--key", "a", "one", "two"], &ANCIENT[..]].concat(), 0, &[]);
    let risks =
        ["cannot be recovered", "now: about 2 records", "Larger batches", "can no longer authenticate as `audit`"];
    team.expect(&["undo", &last_run(&team), "--yes", "--format", "json"], 0, &risks);
}

#[test]
fn a_rename_to_a_shorter_retention_warns_and_protects_the_only_copy() {
    let (cluster, servers) = cluster();
    let team = Team::new("books", &servers, &ledger("retention: forever"));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&[&["topic", "produce", "ledger", "--key", "a", "one", "two"], &ANCIENT[..]].concat(), 0, &[]);
    let books = |settings: &str| format!("topics: {{ books: {{ key: string, value: string, {settings} }} }}\n");
    team.declare(&books("was: ledger, retention: forever, config: { retention.bytes: 1 }"));
    team.expect(&["plan"], 0, &["differ from those of `ledger`. Records beyond the new `retention.bytes`"]);
    team.declare(&books("was: ledger"));
    team.expect(&["apply", "--yes"], 0, &["Records beyond the new `retention.ms`", "now: about 2 records"]);
    let delete = ["plan", "--delete", "--accept-loss", "ledger", "--output", "delete.json"];
    team.expect(&delete, 0, &["Topic books may lack records", "This can be the only copy"]);

    cluster.clean().expect("the logs can be cleaned");
    let output = apply_saved(&team, &servers, "delete.json");
    assert!(
        output.contains("the topic was not deleted") && output.contains("`books` lacks some of its records"),
        "{output}"
    );
    team.expect(&delete, 1, &["topic `ledger` has the only copy of about 2 records"]);
    team.declare(&books("partitions: 1"));
    team.expect(&["apply", "--yes", "--delete", "--accept-loss", "ledger"], 0, &["- topic ledger"]);
}

#[test]
fn resources_that_another_manifest_declares_are_transferred_to_it() {
    let (_cluster, servers) = cluster();
    let shared = format!("{NOTES}access: {{ users: {{ audit: {{ password: \"${{AUDIT_PASSWORD}}\" }} }} }}\n");
    let (sales, billing) = (Team::new("sales", &servers, &shared), Team::new("billing", &servers, &shared));
    sales.expect(&["apply", "--yes"], 0, &[]);
    billing.expect(&["apply", "--yes"], 0, &["No changes"]);
    sales.declare(CARTS);
    sales.expect(&["plan", "--delete", "--output", "go.json"], 0, &["~ topic notes", "~ user audit", "0 to destroy"]);
    sales.expect(&["apply", "go.json"], 0, &["sales -> billing", "manifest `billing` still needs it"]);
    billing.expect(&["drift", "--detailed-exitcode"], 0, &["No drift: 2 of 2"]);
    billing.expect(&["destroy", "--yes"], 0, &["- topic notes", "- user audit"]);
}

#[test]
fn a_topic_is_protected_for_the_manifest_that_inherits_it() {
    let (_cluster, servers) = cluster();
    let sales = Team::new("sales", &servers, &ledger("partitions: 1"));
    let billing = Team::new("billing", &servers, &ledger("protected: true"));
    sales.expect(&["apply", "--yes"], 0, &[]);
    billing.expect(&["apply", "--yes"], 0, &["No changes"]);
    sales.expect(&["destroy", "--yes"], 0, &["sales -> billing"]);
    billing.declare(CARTS);
    billing.expect(&["apply", "--yes", "--delete"], 1, &["`ledger` cannot be deleted: it is protected"]);
}

#[test]
fn destroy_respects_a_protection_that_was_not_applied_yet() {
    let (_cluster, servers) = cluster();
    let team = Team::new("books", &servers, &ledger("partitions: 1"));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.declare(&ledger("protected: true"));
    team.expect(&["destroy", "--yes"], 1, &["`ledger` cannot be deleted: it is protected"]);
}

#[test]
fn unowned_resources_survive_undo_and_destroy() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let sections = format!(
        "{NOTES}access:\n  grants: [{{ principal: \"User:bi\", read: [notes] }}]\n  quotas: [{{ user: bi, consumer_byte_rate: 1MiB }}]\n"
    );
    let (slow, other) = (Team::new("slow", &servers, &sections), Team::new("other", &servers, &sections));
    slow.expect(&["plan", "--output", "add.json"], 0, &["3 to add"]);
    other.expect(&["apply", "--yes"], 0, &[]);
    let run = last_run(&other);
    other.expect(&["release", "--all", "--yes"], 0, &[]);
    other.expect(&["undo", &run, "--yes"], 0, &["quota of user bi: this manifest does not own it", "Nothing to undo"]);

    apply_saved(&slow, &servers, "add.json");
    slow.expect(&["destroy", "--yes"], 0, &[]);
    slow.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn manifests_that_share_a_name_do_not_delete_each_others_topics() {
    let (_cluster, servers) = cluster();
    let (pay, crm) = (Team::new("kafka", &servers, NOTES), Team::new("kafka", &servers, CARTS));
    let refusal = "another manifest appears to be named `kafka` too";
    pay.expect(&["apply", "--yes"], 0, &[]);
    crm.expect(&["apply", "--yes", "--delete"], 1, &[refusal, "topic notes"]);
    crm.expect(&["apply", "--yes"], 0, &["it does not own: topic notes"]);
    crm.expect(&["destroy", "--yes"], 1, &[refusal]);
    pay.expect(&["apply", "--yes", "--delete"], 1, &[refusal, "topic carts"]);
    crm.expect(&["adopt", "--from", "kafka", "--yes"], 0, &["topic/notes/manifest"]);

    // Another checkout of a manifest is recognised by the topics that it declares.
    let checkout = Team::new("kafka", &servers, CARTS);
    checkout.expect(&["apply", "--yes", "--delete"], 0, &["- topic notes"]);
    checkout.expect(&["destroy", "--yes"], 0, &["- topic carts"]);
}

#[test]
fn no_manifest_manages_the_ownership_topic() {
    let (_cluster, servers) = cluster();
    let topics = "topics: { notes: { value: string }, __topology_claims: { value: bytes, retention: 1h } }\n";
    let team = Team::new("books", &servers, topics);
    team.expect(&["apply", "--yes"], 0, &["Plan: 1 to add, 0 to change"]);
    team.expect(&["plan"], 0, &["No changes"]);
    team.expect(&["adopt", "--yes"], 0, &["No changes"]);
    team.expect(&["destroy", "--yes"], 0, &["1 to destroy"]);
}
