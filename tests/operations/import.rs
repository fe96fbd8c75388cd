//! Tests `import` on a cluster and a registry that other clients have filled.

mod existing;
mod doubts;
mod keys;
mod selection;

use std::time::Duration;

use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer as _, ThreadedProducer};
use records::partitioner::partition_of;
use serde_json::json;
use topology_tests::binary::assert_contains;

use self::existing::{BANK, Existing, framed, record};

const TIMEOUT: Duration = Duration::from_mins(1);

#[test]
fn every_subject_is_declared_with_its_references_and_settings() {
    let existing = Existing::start(&["guests", "stays", "credits"]);
    let holder = |name: &str| json!({ "type": "record", "name": name, "fields": [{ "name": "sum", "type": "Money" }] });
    let money = |version: u32| json!([{ "name": "money.avsc", "subject": "money", "version": version }]);
    existing.avro("money", &record("Money", "first"));
    existing.avro("money", &record("Money", "second"));
    existing.avro("guests-key", r#""string""#);
    existing.avro("unused", &record("Unused", ""));
    existing.register("credits-value", &json!({ "schema": holder("Credit").to_string(), "references": money(1) }));
    existing.register("stays-value", &json!({ "schema": r#"["Money", "string"]"#, "references": money(2) }));
    let metadata = json!({ "properties": { "major": "1" } });
    existing.register("guests-value", &json!({ "schema": record("Guest", ""), "metadata": metadata }));
    let config = json!({ "compatibility": "FULL", "compatibilityGroup": "major", "normalize": true });
    existing.registry.send("PUT", "/config/guests-value", Some(&config));
    existing.registry.send("PUT", "/config/unused", Some(&json!({ "normalize": true })));
    existing.register("place", &json!({ "schemaType": "JSON", "schema": r#"{"type":"object"}"# }));
    let trip = r#"{"$id":"https://example.com/trip.json","type":"object","properties":{"to":{"$ref":"place.json"}}}"#;
    let place = json!([{ "name": "https://example.com/place.json", "subject": "place", "version": 1 }]);
    existing.register("trip", &json!({ "schemaType": "JSON", "schema": trip, "references": place }));

    let project = existing.import(&[]);
    assert_eq!(project.topic("guests"), json!({ "key": "guests-key", "key_version": 1, "value": "guest" }));
    assert_eq!(project.manifest["schemas"]["credit"]["references"], json!({ "money.avsc": "money-v1" }));
    let adopted = project.run(&["adopt", "--yes", "--verbose"]).expect_code(0).transcript();
    for subject in ["money", "unused", "guests-key", "guests-value", "stays-value", "credits-value"] {
        assert_contains(&adopted, &[&format!("subject {subject}")]);
    }
    assert_contains(&project.read(".github/workflows/ci.yml"), &["topology apply"]);
}

#[test]
fn records_decide_the_strategy_the_messages_and_the_key_version() {
    let existing = Existing::start(&["transfers", "ledger", "events", "guests", "tagged", "plain"]);
    let partition = |key: &[u8]| partition_of(key, 2).expect("there are partitions");
    let keyed = |topic: &str, key: &[u8], value: &[u8]| existing.produce(topic, partition(key), Some(key), Some(value));
    let bank = existing.protobuf("transfers-value", BANK);
    existing.protobuf("ledger-value", BANK);
    existing.produce("transfers", 1, None, Some(&framed(bank, &[2, 2])));
    existing.produce("ledger", 0, None, Some(&framed(bank, &[0])));
    existing.produce("ledger", 1, None, Some(&framed(bank, &[2, 2])));
    let [opened, closed] = ["Opened", "Closed"].map(|name| framed(existing.avro(name, &record(name, "")), &[2]));
    let room = framed(existing.avro("events-Room", &record("Room", "")), &[2]);
    keyed("events", &room, &opened);
    keyed("events", &room, &closed);
    let [first, _] = ["first", "second"].map(|doc| existing.avro("guests-key", &record("Guest", doc)));
    keyed("guests", &framed(first, &[2]), b"text");
    let version = existing.registry.get("/subjects/Opened/versions/1");
    let guid: uuid::Uuid = version["guid"].as_str().expect("it has a GUID").parse().expect("the GUID is valid");
    let id = [&[1], guid.as_bytes().as_slice()].concat();
    let headers = ["__key_schema_id", "__value_schema_id"].map(|key| Header { key, value: Some(&id) });
    let headers = headers.into_iter().fold(OwnedHeaders::new(), OwnedHeaders::insert);
    existing.send(
        BaseRecord::to("tagged").partition(partition(&[2])).key(&[2_u8][..]).payload(&[2_u8][..]).headers(headers),
    );
    existing.register("plain-value", &json!({ "schemaType": "JSON", "schema": r#"{"title":"Note","type":"object"}"# }));
    keyed("plain", &20_000_000_i64.to_be_bytes(), b"{}");

    let project = existing.import(&[]);
    assert_eq!(project.topic("transfers"), json!({ "key": "none", "value": "transfer" }));
    assert_eq!(project.manifest["schemas"]["transfer"]["type"], "bank.Transfer");
    assert_eq!(project.topic("ledger")["value"], json!(["account", "transfer"]));
    assert_eq!(project.topic("events")["value"], json!(["closed", "opened"]));
    assert_eq!(project.topic("events")["subject_name_strategy"], json!({ "key": "topic_record", "value": "record" }));
    assert_eq!(project.topic("guests")["key_version"], 1);
    assert_contains(&project.read("schemas/guest.avsc"), &["first"]);
    assert_eq!(project.topic("tagged")["value"], "opened");
    assert_eq!(project.topic("plain"), json!({ "key": "bytes", "value": "note", "framing": "none" }));
    assert_contains(&project.output, &["topic `tagged`: its keys have their schema id in a header"]);
    assert_eq!(project.output.matches("warning: topic").count(), 1, "{}", project.output);
}

#[test]
fn a_sample_looks_past_aborted_records_and_tombstones() {
    let existing = Existing::start(&[]);
    existing.create(&["rooms"], &[("cleanup.policy", "compact")]);
    let room = framed(existing.avro("Room", &record("Room", "")), &[2]);
    let mut config = existing.cluster.client_config();
    let producer: ThreadedProducer<DefaultProducerContext> =
        config.set("transactional.id", "rooms").create().expect("the config is valid");
    producer.init_transactions(TIMEOUT).expect("the cluster responds");
    let begin = |values: Vec<Option<&[u8]>>| {
        producer.begin_transaction().expect("no transaction is open");
        for (number, payload) in values.into_iter().enumerate() {
            let key = number.to_string();
            producer
                .send(BaseRecord { payload, ..BaseRecord::to("rooms").partition(1).key(&key) })
                .expect("the queue has room");
        }
        producer.flush(TIMEOUT).expect("the cluster responds");
    };
    begin(vec![Some(&b"aborted"[..])]);
    producer.abort_transaction(TIMEOUT).expect("the cluster responds");
    begin((0..3000).map(|number| (number == 1500).then_some(&room[..])).collect());
    producer.commit_transaction(TIMEOUT).expect("the cluster responds");
    begin(vec![Some(&b"uncommitted"[..])]);

    assert_eq!(existing.import(&[]).topic("rooms")["value"], "room");
}

#[test]
fn an_id_is_resolved_in_the_context_that_has_the_subject_of_the_topic() {
    let existing = Existing::start(&["orders"]);
    let id = existing.avro(":.sales:orders-value", &record("Order", ""));
    existing.produce("orders", 0, None, Some(&framed(id, &[2])));
    assert_eq!(existing.avro("Other", &record("Other", "")), id);
    let project = existing.import(&[]);
    assert_eq!(project.topic("orders")["value"], "order");
    assert_eq!(project.manifest["schemas"]["order"]["subject"], ":.sales:orders-value");
    let project = existing.import_from("/contexts/.sales", &[]);
    assert_eq!(project.names("schemas"), ["order"]);
    assert_eq!(project.topic("orders")["value"], "order");
}

#[test]
fn the_first_message_is_named_and_another_one_is_a_risk() {
    let existing = Existing::start(&["accounts"]);
    existing.produce("accounts", 0, None, Some(&framed(existing.protobuf("accounts-value", BANK), &[0])));
    let project = existing.import(&[]);
    project.edit("type: bank.Account", "type: bank.Transfer");
    assert_contains(&project.run(&["plan"]).expect_code(0).transcript(), &["Protobuf message `bank.Account`"]);
}
