//! Joins of tables whose keys are plain JSON. The test writes the bytes that Kafka Connect's `JsonConverter` writes.

use std::collections::BTreeMap;
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};
use topology_tests::poll;
use topology_tests::project::{edit, fixture};

use crate::scenario::{Scenario, start_up};

const CUSTOMERS: usize = 12;
const ORDERS: usize = 60;

pub(crate) fn joins_find_every_row_after_a_new_column_and_new_partitions(_: &mut Scenario) {
    let folder = fixture("plain-keys", "live-plain-keys");
    let mut system = Scenario::new(folder.clone(), start_up(&folder, &[]));
    system.run(&["test"]).expect_code(0);
    write(&mut system, (0..ORDERS).flat_map(order_rows).collect());
    write(&mut system, rows_of_customers("profiles", "vip"));
    let mut notes = rows_of_customers("notes", "spaced");
    for (_, key, _) in &mut notes {
        *key = key.replace(':', ": ");
    }
    write(&mut system, notes);
    move_customers(&mut system, "Kiel");

    let found = system.run(&["query", "tables", "totals", r#"{"id": 7}"#, "--format", "json"]).expect_code(0).json();
    assert_eq!((&found["rows"][0]["key"], &found["rows"][0]["value"]), (&json!({ "id": 7 }), &json!(707)), "{found}");

    edit(&folder.join("order.json"), r#""total": {"#, r#""note": {"type": ["string", "null"]}, "total": {"#);
    system.run(&["up"]).expect_code(0);
    move_customers(&mut system, "Ulm");

    edit(&folder.join("topology.yaml"), "partitions: 3", "partitions: 6");
    for command in ["stop tables", "apply --yes", "processors repartition tables", "start tables"] {
        system.run(&command.split(' ').collect::<Vec<_>>()).expect_code(0);
    }
    move_customers(&mut system, "Jena");

    write(&mut system, vec![("profiles", r#"{"name": "spaced"}"#.to_owned(), "vip".to_owned())]);
    write(&mut system, vec![("notes", r#"{"name":"a","tenant":1}"#.to_owned(), "wide".to_owned())]);
    poll::until("keys with another notation or another property are dead letters", 60, || {
        let letters = system.run(&["dlq", "list", "tables", "--format", "json"]).transcript();
        if letters.contains("`key_by: key`") && letters.contains("add it to the key schema") {
            Ok(())
        } else {
            Err(letters)
        }
    });
    system.take_up().stop();
}

/// A topic, a key and a value.
type Row = (&'static str, String, String);

fn name(customer: usize) -> String {
    format!(r#""ü\u001F\uD83D\uDE00\\u00ff{customer}""#)
}

fn customer_key(customer: usize) -> String {
    format!(r#"{{"name":{}}}"#, name(customer))
}

fn order_key(order: usize) -> String {
    format!(r#"{{"shop":"east","number":{order}}}"#)
}

fn line_key(line: usize) -> String {
    format!(r#"{{"id":{line}}}"#)
}

fn customer_of(order: usize) -> Option<usize> {
    (!order.is_multiple_of(7)).then_some(order % CUSTOMERS)
}

fn order_rows(order: usize) -> [Row; 2] {
    let customer = customer_of(order).map_or_else(|| "null".to_owned(), name);
    let row = format!(r#"{{"customer":{customer},"total":{}}}"#, order * 100);
    [("orders", order_key(order), row), ("lines", line_key(order), order_key(order))]
}

fn rows_of_customers(topic: &'static str, text: &str) -> Vec<Row> {
    (0..CUSTOMERS).map(|customer| (topic, customer_key(customer), format!("{text}{customer}"))).collect()
}

fn write(system: &mut Scenario, rows: Vec<Row>) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", system.endpoint("bootstrap_servers")).set("partitioner", "murmur2");
    let producer: BaseProducer = config.create().expect("the configuration is valid");
    for (topic, key, value) in rows {
        producer.send(BaseRecord::to(topic).key(&key).payload(&value)).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the broker accepts the records");
}

/// Updates every customer, and waits until all joins have followed.
fn move_customers(system: &mut Scenario, town: &str) {
    write(system, rows_of_customers("customers", town));
    let town_of = |order| customer_of(order).map_or_else(|| "-".to_owned(), |customer| format!("{town}{customer}"));
    expect(system, "towns", ORDERS, |order| (order_key(order), json!(town_of(order))));
    expect(system, "totals", ORDERS, |line| (line_key(line), json!(line * 101)));
    expect(system, "cards", CUSTOMERS, |it| (customer_key(it), json!(format!("{town}{it} vip{it}"))));
    expect(system, "noted", CUSTOMERS, |it| (customer_key(it), json!(format!("{town}{it}"))));
    expect(system, "spent", CUSTOMERS, |it| {
        let sum: usize = (0..ORDERS).filter(|order| customer_of(*order) == Some(it)).sum();
        (customer_key(it), json!(format!("{town}{it} {}", sum * 100)))
    });
}

/// Waits until a topic has exactly these rows, with exactly these bytes as their keys.
fn expect(system: &mut Scenario, topic: &str, count: usize, row: impl Fn(usize) -> (String, Value)) {
    let expected: BTreeMap<String, Value> = (0..count).map(row).collect();
    let tail =
        ["topic", "tail", topic, "--from", "earliest", "--until-end", "--key-deserializer", "text", "--format", "json"];
    poll::until(&format!("`{topic}` has all rows"), 90, || {
        let lines = system.run(&tail).expect_code(0).stdout;
        let mut records: Vec<Value> = lines.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        // After the topic has gained partitions, the newer record of a key is in the later one.
        records.sort_by_key(|record| record["partition"].as_i64());
        let entry = |record: &Value| (record["key"].as_str().unwrap_or_default().to_owned(), record["value"].clone());
        let found: BTreeMap<String, Value> = records.iter().map(entry).collect();
        if found == expected { Ok(()) } else { Err(format!("{found:?}")) }
    });
}
