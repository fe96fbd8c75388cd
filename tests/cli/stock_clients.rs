//! Tests what a manifest declares for clients that are not generated.

use std::time::Duration;

use broker::Cluster;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};
use topology_tests::registry::Registry;
use topology_tests::team::Team;
use topology_tests::{poll, project};

const DECLARED: &str = "schemas: { note: note.json, reading: { file: reading.proto, message: Reading } }
topics:
  notes: { key: string, value: note, framing: none, headers: { __TypeId__: a.Note } }
  readings: { key: string, null_keys: true, value: reading, framing: none }
producers: { sensor: { topics: [notes, readings], external: true } }
consumers: { display: { topics: [notes, readings], language: rust, external: true } }
";

fn team(servers: &str) -> Team<'_> {
    let team = Team::new("plant", servers, DECLARED);
    team.write("note.json", r#"{"title":"Note","type":"object","properties":{"text":{"type":"string"}}}"#);
    team.write("reading.proto", "syntax = \"proto3\";\nmessage First {}\nmessage Reading { int32 degrees = 1; }\n");
    team
}

#[test]
fn plain_topics_are_applied_written_and_read_without_a_registry() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let team = team(&servers);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
    team.expect(&["env", "sensor"], 0, &["readings is plain Protobuf", "notes is plain JSON", "__TypeId__: a.Note"]);

    team.expect(&["topic", "produce", "notes", "--key", "a", r#"{"text":"hello"}"#], 0, &[]);
    team.expect(&["topic", "produce", "readings", r#"{"degrees":31}"#], 0, &[]);
    let tail = |topic| ["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"];
    team.expect(&tail("notes"), 0, &[r#""value":{"text":"hello"}"#, r#"{"__TypeId__":"a.Note"}"#]);
    team.expect(&[&tail("readings")[..], &["--filter", "value.degrees > 30"]].concat(), 0, &[r#"{"degrees":31}"#]);

    let mut config = ClientConfig::new();
    let stock: BaseConsumer = config.set("bootstrap.servers", &servers).set("group.id", "stock").create().unwrap();
    let mut start = TopicPartitionList::new();
    start.add_partition_offset("readings", 0, Offset::Beginning).unwrap();
    stock.assign(&start).unwrap();
    let record = poll::until("a stock client reads the record", 30, || {
        stock.poll(Duration::from_millis(100)).and_then(Result::ok).map(|it| it.detach()).ok_or_else(String::new)
    });
    assert_eq!((record.key(), record.payload()), (None, Some(&[0x08, 31][..])));
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
}

#[test]
fn what_needs_a_schema_id_or_a_key_is_refused() {
    let team = team("localhost:9");
    for (old, new, expected) in [
        ("value: note, framing: none", "value: note", "registry"),
        ("key: string, null_keys: true", "key: reading, key_framing: none", "not a single JSON Schema"),
        ("a.Note", "{ reading: a.Note }", "write `__TypeId__: { note: VALUE }`"),
        ("__TypeId__", "topology-error", "has a reserved name"),
        ("null_keys: true", "null_keys: true, cleanup: compact", "remove `null_keys`, or remove the compaction"),
    ] {
        team.declare(&DECLARED.replace(old, new));
        team.expect(&["lint"], 1, &[expected]);
    }
}

#[test]
fn dlq_works_on_the_dead_letters_of_a_program_with_the_documented_headers() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let declare = |on_error: &str| {
        format!(
            "topics: {{ orders: {{ key: string, value: string }} }}\n\
             consumers: {{ billing: {{ topics: [orders], command: [cat]{on_error} }} }}"
        )
    };
    let team = Team::new("shop", &servers, &declare(""));
    let remedy = "on_error: { then: dead_letter }";
    team.expect(&["dlq", "list", "billing"], 2, &[remedy]);
    team.declare(&declare(", on_error: { retries: 3, then: dead_letter }"));
    team.expect(&["lint"], 1, &[remedy]);
    team.declare(&declare(&format!(", {remedy}")));
    team.expect(&["dlq", "list", "billing"], 2, &["run `topology apply`"]);
    team.expect(&["apply", "--yes"], 0, &[]);
    let variables = [
        "TOPOLOGY_DEAD_LETTER_TOPIC=shop-billing-dead-letters",
        "TOPOLOGY_RETRY_TOPIC=shop-billing-retry",
        "TOPOLOGY_PRODUCER_CONFIG",
    ];
    team.expect(&["env", "billing", "--format", "dotenv"], 0, &variables);

    let headers = [("topic", "orders"), ("partition", "0"), ("offset", "4"), ("error", "no such card")];
    let headers = headers.iter().fold(OwnedHeaders::new(), |all, (name, text)| {
        all.insert(Header { key: &format!("topology-{name}"), value: Some(*text) })
    });
    let program: BaseProducer = ClientConfig::new().set("bootstrap.servers", &servers).create().unwrap();
    program.send(BaseRecord::to("shop-billing-dead-letters").key("o-1").payload("two teas").headers(headers)).unwrap();
    program.flush(Duration::from_secs(30)).unwrap();
    team.expect(&["dlq", "list", "billing"], 0, &["orders", "no such card"]);
    team.expect(&["dlq", "replay", "billing"], 0, &[]);
    let tail = ["topic", "tail", "shop-billing-retry", "--from", "earliest", "--until-end"];
    team.expect(&tail, 0, &["o-1", "two teas"]);
}

#[test]
fn a_flow_that_sets_failures_aside_passes_no_null_key_to_a_service_that_needs_one() {
    let declared = "topics: { in: { key: string, value: string }, out: { key: string, value: string } }
processors: { copier: { on_error: { then: skip }, flow: { in: { source: in }, out: { from: in, sink: out } } } }
consumers: { display: { topics: [out] } }";
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let team = Team::new("plant", &servers, declared);
    team.expect(&["apply", "--yes"], 0, &[]);
    let produce = ["topic", "produce", "in", "keyless"];
    team.expect(&produce, 1, &["processor `copier` would treat it as a poison record"]);
    team.declare(&declared.replace("out: { key: string,", "out: { key: string, null_keys: true,"));
    team.expect(&produce, 0, &[]);
}

#[test]
fn no_value_is_written_with_a_type_header_that_does_not_fit() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let declared = "schemas: { charged: charged.json, refunded: refunded.json }
topics: { payments: { value: [charged, refunded], framing: none, headers: { type: { charged: c, refunded: r } } } }";
    let team = Team::new("shop", &servers, declared);
    for (name, title, required) in [("charged", "Charged", "[]"), ("refunded", "Refunded", r#"["reason"]"#)] {
        let properties = r#""properties": { "reason": { "type": "string" } }"#;
        let schema = format!(r#"{{ "title": "{title}", "type": "object", {properties}, "required": {required} }}"#);
        team.write(&format!("{name}.json"), &schema);
    }
    team.expect(&["apply", "--yes"], 0, &[]);
    let produce = |arguments: &[&str], code, expected: &[&str]| {
        team.expect(&[&["topic", "produce", "payments"], arguments].concat(), code, expected);
    };
    produce(&[r#"{"reason":"late"}"#], 1, &["matches several types"]);
    produce(&["--header", "type=x", "{}"], 1, &["the header `type` must be `c` or `r`"]);
    produce(&["--header", "type=r", "{}"], 1, &["reason"]);
    produce(&["--header", "type=r", r#"{"Charged":{}}"#], 1, &["the header `type` must be `c`"]);
    produce(&["--header", "type=r", r#"{"reason":"late"}"#], 0, &[]);
    produce(&[r#"{"Charged":{"reason":"twice"}}"#], 0, &[]);
    produce(&["--sample", "20"], 0, &[]);

    let stock: BaseProducer = ClientConfig::new().set("bootstrap.servers", &servers).create().unwrap();
    stock.send(BaseRecord::<(), _>::to("payments").payload("{}")).unwrap();
    stock.flush(Duration::from_secs(30)).unwrap();
    let shown = [r#"Refunded {"reason":"late"}"#, r#"Charged {"reason":"twice"}"#, "the header `type` is missing"];
    team.expect(&["topic", "tail", "payments", "--from", "earliest", "--until-end"], 0, &shown);
}

#[test]
fn a_declared_dead_letter_topic_is_not_purged_of_the_records_of_others() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let alone = "topics: { orders: { key: string, value: string }, failed: { key: bytes, value: bytes } }
consumers:
  billing: &billing { topics: [orders], command: [cat], on_error: { then: dead_letter }, dead_letters: failed }";
    let team = Team::new("shop", &servers, &alone.replace(", on_error: { then: dead_letter }", ""));
    team.expect(&["lint"], 1, &["service::unusable-dead-letters", "add `on_error: { then: dead_letter }`"]);
    team.declare(&alone.replace("dead_letters: failed", "dead_letters: orders"));
    team.expect(&["lint"], 1, &["the consumer also reads this topic"]);

    team.declare(&format!("{alone}\n  audit: *billing"));
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "tail", "shop-billing-dead-letters", "--until-end"], 2, &[]);
    team.expect(&["env", "billing", "--format", "dotenv"], 0, &["TOPOLOGY_DEAD_LETTER_TOPIC=failed"]);
    let origin = ["topology-topic=orders", "topology-partition=0", "topology-offset=4"].map(|it| ["--header", it]);
    team.expect(&[&["topic", "produce", "failed", "--key", "YQ==", "YQ=="], origin.as_flattened()].concat(), 0, &[]);
    team.expect(&["dlq", "purge", "billing", "--yes"], 2, &["may have the records of others"]);
    team.declare(alone);
    team.expect(&["dlq", "purge", "billing", "--yes"], 0, &["deleted 1 dead letter"]);
}

#[test]
fn doubles_need_no_registry_and_are_no_keys() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let team = Team::new("plant", &servers, "topics: { rates: { key: double, value: double } }");
    team.expect(&["lint"], 1, &["cannot be `double`", "key: bytes"]);
    team.declare("topics: { rates: { key: bytes, value: double } }");
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "produce", "rates", "--key", "YQ==", "2.5"], 0, &[]);
    team.expect(&["topic", "tail", "rates", "--from", "earliest", "--until-end", "--filter", "value > 2"], 0, &["2.5"]);
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
}

#[test]
fn another_notation_of_a_protobuf_file_is_no_change() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let registry = Registry::start(&servers);
    let declared = "schemas: { ticket: ticket.proto }
topics: { tickets: { key: string, value: ticket } }
producers: { portal: { topics: [tickets], external: true } }";
    let team = Team::with_registry("desk", &servers, &registry.url, declared);
    let write = |qualifier: &str, more: &str| {
        let head = "syntax = \"proto3\";\npackage desk;";
        team.write(
            "user.proto",
            &format!("{head} message User {{ {qualifier}Role role = 1; }} enum Role {{ GUEST = 0; }}"),
        );
        let ticket = format!("message Ticket {{ {qualifier}User owner = 1; {more} }}");
        team.write("ticket.proto", &format!("{head} import \"user.proto\"; {ticket}"));
    };
    write("", "");
    team.expect(&["lint"], 0, &["schema::not-compiled"]);
    team.expect(&["apply", "--yes"], 0, &[]);
    write("desk.", "");
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);
    project::edit(&team.folder().join("topology.yaml"), "defaults: {", "defaults: { schemas: { protobuf: compiled },");
    team.expect(&["plan", "--detailed-exitcode"], 0, &[]);

    write("", "repeated User watchers = 2;");
    team.expect(&["apply", "--yes"], 0, &[]);
    let latest = registry.get("/subjects/tickets-value/versions/latest");
    assert!(latest["schema"].as_str().unwrap().contains("repeated .desk.User watchers"), "{latest}");
    assert_eq!(latest["version"], 2);
}
