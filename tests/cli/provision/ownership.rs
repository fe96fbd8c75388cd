//! Tests manifests that share the embedded cluster, topic renames, and failures during both.

use std::io::Write as _;
use std::net::{Ipv4Addr, TcpListener};
use std::time::Duration;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::registry::Registry;
use topology_tests::scenarios::{ownership, renames};
use topology_tests::team::Team;
use topology_tests::{binary, poll, project};

use super::{apply_saved, cluster_with_authorizer};

const NOTES: &str = "topics: { notes: { value: string } }\n";
const LETTERS: &str = "topics: { letters: { value: string } }\n";

fn inject(cluster: &Cluster, fault: RequestFault) {
    cluster.inject(Fault::Requests(fault)).expect("a valid fault");
}

fn failure(api: &str, error: &str) -> RequestFault {
    RequestFault::api(api, FaultEffect::Fail { error: error.into() })
}

/// Writes the ownership record of the topic `notes`.
fn write_claim(servers: &str, value: &str) {
    let writer: BaseProducer =
        ClientConfig::new().set("bootstrap.servers", servers).create().expect("a valid client config");
    let record = BaseRecord::to("__topology_claims").key(r#"{"topic":"notes"}"#).payload(value);
    writer.send(record).map_err(|(error, _)| error).expect("the queue has room");
    writer.flush(Duration::from_secs(30)).expect("the record is delivered");
}

#[test]
fn resources_are_imported_transferred_and_destroyed() {
    ownership::resources_change_owners(&cluster_with_authorizer().bootstrap_servers());
}

#[test]
fn a_renamed_topic_gets_its_records_and_committed_offsets() {
    renames::records_and_offsets_are_copied(&cluster_with_authorizer().bootstrap_servers());
}

#[test]
fn a_copy_killed_before_it_commits_its_progress_duplicates_no_records() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let post = Team::new("post", &servers, renames::OLD);
    post.expect(&["apply", "--yes"], 0, &[]);
    drop(renames::fill(&servers));
    post.declare(renames::NEW);
    // The progress commit before the first batch succeeds, and the commit after the batch never arrives.
    inject(&cluster, RequestFault::api("OffsetCommit", FaultEffect::Delay { millis: 0 }).times(1));
    inject(&cluster, RequestFault::api("OffsetCommit", FaultEffect::Delay { millis: 600_000 }));
    let mut command = binary::command();
    command.args(["apply", "--yes", "--quiet"]).current_dir(post.folder()).stdout(std::process::Stdio::null());
    let mut apply = command.spawn().expect("the binary starts");
    poll::until("a batch is written", 90, || match cluster.faults().as_slice() {
        [fault] if fault.hits > 0 => Ok(()),
        faults => Err(format!("{faults:?}")),
    });
    apply.kill().expect("the process can be killed");
    apply.wait().expect("the process exits");
    cluster.lift_all().expect("faults can be cleared");
    post.expect(&["apply", "--yes"], 0, &["was interrupted", "topic/packets/records"]);
    renames::assert_copied(&servers);
}

#[test]
fn a_topic_that_gets_a_record_after_the_plan_is_not_deleted() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, NOTES);
    desk.expect(&["apply", "--yes"], 0, &[]);
    desk.expect(&["plan", "--destroy", "--output", "empty.json"], 0, &["- topic notes"]);
    desk.expect(&["topic", "produce", "notes", "one"], 0, &[]);
    let output = apply_saved(&desk, &servers, "empty.json");
    assert!(output.contains("the topic was not deleted") && output.contains("it has 1 record"), "{output}");
    desk.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn nothing_is_deleted_after_a_failed_step_or_with_an_unreadable_group() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, renames::OLD);
    desk.expect(&["apply", "--yes"], 0, &[]);
    drop(renames::fill(&servers));
    desk.declare(LETTERS);
    let args = ["apply", "--yes", "--delete", "--accept-loss", "parcels"];
    // The validation passes, and the creation fails.
    inject(&cluster, RequestFault::api("CreateTopics", FaultEffect::Delay { millis: 0 }).times(1));
    inject(&cluster, failure("CreateTopics", "POLICY_VIOLATION"));
    desk.expect(&args, 3, &["not attempted: topic/parcels/delete: an earlier step failed"]);
    cluster.lift_all().expect("faults can be cleared");
    inject(&cluster, failure("OffsetFetch", "GROUP_AUTHORIZATION_FAILED"));
    desk.expect(&args, 0, &["Not deleted: parcels", "needs Describe on these groups: sorters", "topic/letters/create"]);
}

#[test]
fn a_corrupt_or_newer_ownership_record_blocks_apply() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, NOTES);
    desk.expect(&["apply", "--yes"], 0, &[]);
    desk.declare(&NOTES.replace("string", "string, partitions: 2"));
    write_claim(&servers, r#"{"format_version":2}"#);
    desk.expect(&["apply", "--yes"], 1, &["a newer version", "upgrade topology"]);
    write_claim(&servers, r#"{"format_version":1,"manif"#);
    desk.expect(&["apply", "--yes"], 1, &["whose ownership record cannot be read", "topology adopt"]);
    desk.expect(&["adopt", "--yes"], 0, &[]);
    desk.expect(&["apply", "--yes"], 0, &["1 of 1 steps done"]);

    // A run was killed before it created `notes` with three partitions, and then another client created it.
    let record =
        r#"{"format_version":1,"manifest":"desk","topic":{"partitions":3,"replication_factor":1,"config":{}}}"#;
    write_claim(&servers, record);
    desk.expect(&["plan", "--destroy"], 0, &["Nothing to destroy"]);
    write_claim(&servers, &record.replace('3', "2"));
    desk.expect(&["plan", "--destroy"], 0, &["- topic notes"]);
}

/// Starts a server that sends these bytes on every connection without reading a request, and returns its address.
fn serve_bytes(response: &'static str) -> String {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
    let address = listener.local_addr().expect("the listener is bound").to_string();
    std::thread::spawn(move || {
        let mut open = Vec::new();
        for mut stream in listener.incoming().map_while(Result::ok) {
            drop(stream.write_all(response.as_bytes()));
            open.push(stream);
        }
    });
    address
}

#[test]
fn an_address_that_is_not_kafka_is_reported() {
    let address = serve_bytes("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n");
    Team::new("desk", &address, NOTES).expect(&["plan"], 3, &["does not speak Kafka", "bootstrap_servers"]);
}

#[test]
fn a_registry_that_denies_access_is_reported_and_topics_are_still_planned() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, "schemas: { note: note.avsc }\ntopics: { notes: { value: note } }\n");
    let schema = r#"{"type":"record","name":"Note","fields":[{"name":"text","type":"string"}]}"#;
    std::fs::write(desk.folder().join("note.avsc"), schema).expect("the directory is writable");
    let registry = MockServer::start(|_| Some(Response::new(403, ""))).url;
    let expected = ["+ topic notes", "Subjects not compared", "needs read access to them", "notes-value"];
    project::edit(
        &desk.folder().join("topology.yaml"),
        "registry: none",
        &format!("registry: {{ url: \"{registry}\" }}"),
    );
    desk.expect(&["plan"], 0, &expected);
}

#[test]
fn a_subject_that_can_only_be_listed_fails_only_a_strict_drift_check() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, "schemas: { note: note.avsc }\ntopics: { notes: { value: note } }\n");
    let schema = r#"{"type":"record","name":"Note","fields":[{"name":"text","type":"string"}]}"#;
    std::fs::write(desk.folder().join("note.avsc"), schema).expect("the directory is writable");
    let registry = Registry::start(&servers);
    let url = registry.endpoint("");
    let manifest = desk.folder().join("topology.yaml");
    project::edit(&manifest, "registry: none", &format!("registry: {{ url: \"{url}\" }}"));
    desk.expect(&["apply", "--yes"], 0, &["notes-value"]);

    let restricted = MockServer::start(|request| {
        let is_listing = request.route() == "GET /subjects";
        Some(if is_listing { Response::new(200, r#"["notes-value"]"#) } else { Response::new(403, "") })
    });
    project::edit(&manifest, &url, &restricted.url);
    desk.expect(&["drift"], 0, &["settings and mode"]);
    desk.expect(&["drift", "--strict"], 3, &["settings and mode"]);
}
