//! Manifests that share the embedded cluster, topics that get another name, and what is in the way of both.

use std::io::Write as _;
use std::net::{Ipv4Addr, TcpListener};
use std::time::Duration;

use broker::{Cluster, Fault, Mishap, RequestFault};
use provision::Parallelism;
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::scenarios::{ownership, renames};
use topology_tests::team::Team;
use topology_tests::{binary, poll, project};

const NOTES: &str = "topics: { notes: { value: string } }\n";
const LETTERS: &str = "topics: { letters: { value: string } }\n";

fn cluster() -> Cluster {
    let builder = Cluster::builder().brokers(1).config("super.users", "User:ANONYMOUS");
    let builder = builder.config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    builder.start().expect("a cluster starts")
}

fn meets(cluster: &Cluster, fault: RequestFault) {
    cluster.inject(Fault::Requests(fault)).expect("it is a fault");
}

fn fails(api: &str, error: &str) -> RequestFault {
    RequestFault::api(api, Mishap::Fail { error: error.into() })
}

/// Writes the record that says whose `notes` is.
fn claim(servers: &str, value: &str) {
    let writer: BaseProducer = ClientConfig::new().set("bootstrap.servers", servers).create().expect("it can be made");
    let record = BaseRecord::to("__topology_claims").key(r#"{"topic":"notes"}"#).payload(value);
    writer.send(record).map_err(|(error, _)| error).expect("there is room");
    writer.flush(Duration::from_secs(30)).expect("the cluster takes it");
}

#[test]
fn what_manifests_make_is_imported_handed_over_and_destroyed() {
    ownership::resources_change_owners(&cluster().bootstrap_servers());
}

#[test]
fn a_renamed_topic_gets_its_records_and_the_positions_of_groups() {
    renames::records_and_offsets_are_copied(&cluster().bootstrap_servers());
}

#[test]
fn a_copy_that_is_killed_between_records_and_their_note_doubles_nothing() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let post = Team::new("post", &servers, renames::OLD);
    post.expect(&["apply", "--yes"], 0, &[]);
    drop(renames::fill(&servers));
    post.declare(renames::NEW);
    // The note before the first batch passes, and what is noted after it never arrives.
    meets(&cluster, RequestFault::api("OffsetCommit", Mishap::Delay { millis: 0 }).times(1));
    meets(&cluster, RequestFault::api("OffsetCommit", Mishap::Delay { millis: 600_000 }));
    let mut command = binary::command();
    command.args(["apply", "--yes", "--quiet"]).current_dir(post.folder()).stdout(std::process::Stdio::null());
    let mut apply = command.spawn().expect("it starts");
    poll::until("a batch is written", 30, || match cluster.faults().as_slice() {
        [fault] if fault.hits > 0 => Ok(()),
        faults => Err(format!("{faults:?}")),
    });
    apply.kill().expect("it can be killed");
    apply.wait().expect("it has ended");
    cluster.lift_all().expect("faults can be lifted");
    post.expect(&["apply", "--yes"], 0, &["was interrupted", "topic/packets/records"]);
    renames::assert_copied(&servers);
}

#[test]
fn a_topic_that_gets_a_record_after_it_was_planned_stays() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, NOTES);
    desk.expect(&["apply", "--yes"], 0, &[]);
    desk.expect(&["plan", "--destroy", "--output", "empty.json"], 0, &["- topic notes"]);
    desk.expect(&["topic", "produce", "notes", "one"], 0, &[]);
    // As after a question that somebody has thought about: nobody plans again.
    let plan = std::fs::read_to_string(desk.folder().join("empty.json")).expect("it was saved");
    let plan = provision::Plan::from_json(&plan).expect("it is a plan");
    let connection = provision::Connection::local(vec![servers.clone()], None);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be made");
    let report = runtime.block_on(provision::apply(&connection, &plan, Parallelism::default(), |_| {}));
    let said = report.expect("the cluster answers").to_text(false);
    assert!(said.contains("the topic was not deleted") && said.contains("it has 1 record"), "{said}");
    desk.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn nothing_goes_where_a_step_has_failed_or_a_group_is_hidden() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, renames::OLD);
    desk.expect(&["apply", "--yes"], 0, &[]);
    drop(renames::fill(&servers));
    desk.declare(LETTERS);
    let words = ["apply", "--yes", "--delete", "--accept-loss", "parcels"];
    // The validation passes, and the creation fails.
    meets(&cluster, RequestFault::api("CreateTopics", Mishap::Delay { millis: 0 }).times(1));
    meets(&cluster, fails("CreateTopics", "POLICY_VIOLATION"));
    desk.expect(&words, 3, &["not attempted: topic/parcels/delete: an earlier step failed"]);
    cluster.lift_all().expect("faults can be lifted");
    meets(&cluster, fails("OffsetFetch", "GROUP_AUTHORIZATION_FAILED"));
    desk.expect(
        &words,
        0,
        &["Not deleted: parcels", "needs Describe on these groups: sorters", "topic/letters/create"],
    );
}

#[test]
fn a_claim_that_is_damaged_or_of_a_later_release_keeps_apply_from_changing_it() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, NOTES);
    desk.expect(&["apply", "--yes"], 0, &[]);
    desk.declare(&NOTES.replace("string", "string, partitions: 2"));
    claim(&servers, r#"{"format_version":2}"#);
    desk.expect(&["apply", "--yes"], 1, &["a newer version", "upgrade topology"]);
    claim(&servers, r#"{"format_version":1,"manif"#);
    desk.expect(&["apply", "--yes"], 1, &["whose ownership record cannot be read", "topology adopt"]);
    desk.expect(&["adopt", "--yes"], 0, &[]);
    desk.expect(&["apply", "--yes"], 0, &["1 of 1 steps done"]);

    // A run was killed before it made `notes` with three partitions, and somebody else has made this one.
    let made = r#"{"format_version":1,"manifest":"desk","topic":{"partitions":3,"replication_factor":1,"config":{}}}"#;
    claim(&servers, made);
    desk.expect(&["plan", "--destroy"], 0, &["Nothing to destroy"]);
    claim(&servers, &made.replace('3', "2"));
    desk.expect(&["plan", "--destroy"], 0, &["- topic notes"]);
}

/// Starts a server that sends these bytes on every connection without reading a request, and returns its address.
fn answering(answer: &'static str) -> String {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
    let address = listener.local_addr().expect("it is bound").to_string();
    std::thread::spawn(move || {
        let mut open = Vec::new();
        for mut stream in listener.incoming().map_while(Result::ok) {
            drop(stream.write_all(answer.as_bytes()));
            open.push(stream);
        }
    });
    address
}

#[test]
fn an_address_that_is_not_kafka_is_named() {
    let address = answering("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n");
    Team::new("desk", &address, NOTES).expect(&["plan"], 3, &["does not speak Kafka", "bootstrap_servers"]);
}

#[test]
fn a_registry_that_forbids_is_named_and_the_rest_is_planned() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let desk = Team::new("desk", &servers, "schemas: { note: note.avsc }\ntopics: { notes: { value: note } }\n");
    let schema = r#"{"type":"record","name":"Note","fields":[{"name":"text","type":"string"}]}"#;
    std::fs::write(desk.folder().join("note.avsc"), schema).expect("a temporary folder is writable");
    let registry = MockServer::start(|_| Some(Response::new(403, ""))).url;
    let said = ["+ topic notes", "Subjects not compared", "needs read access to them", "notes-value"];
    project::edit(
        &desk.folder().join("topology.yaml"),
        "registry: none",
        &format!("registry: {{ url: \"{registry}\" }}"),
    );
    desk.expect(&["plan"], 0, &said);
}
