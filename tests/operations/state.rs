//! Tests the checks of `plan` that read records: the state of processors, and the partitioning of keys.

use std::time::Duration;

use codec::state_schema::{Definition, Layout, RowType, StateSchema};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::project::edit;

use crate::project::TestProject;

/// A processor that joins orders with a table of notes.
const PROCESSOR: &str = "\
processors:
  match:
    flow:
      notes:  { table: notes }
      orders: { source: orders }
      noted:  { from: orders, join: notes, into: string, map: other }
      seen:   { from: noted, peek: event }
consumers:
";

fn project() -> TestProject {
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", PROCESSOR), ("cleanup: compact,", "cleanup: compact, partitions: 2,")]);
    project
}

#[test]
fn a_plan_names_a_joined_topic_whose_keys_are_in_other_partitions() {
    let project = project();
    let order = r#"{"id": "o1", "amount": 1}"#;
    project.run(&["topic", "produce", "notes", "--key", "tea", "green"]).expect_code(0);
    project.run(&["topic", "produce", "orders", "--key", "tea", order]).expect_code(0);
    assert!(!project.run(&["plan"]).expect_code(0).stdout.contains("will miss"));
    project.run(&["topic", "produce", "orders", "--key", "tea", "--partition", "1", order]).expect_code(0);
    let plan = project.run(&["plan"]).expect_code(0).stdout;
    assert!(plan.contains("Processor match will miss matches for records of topic orders"), "{plan}");
}

#[test]
fn a_plan_names_a_stage_that_cannot_read_its_state() {
    let project = project();
    let changelog = ["topic", "produce", "shop-match-notes-changelog", "--key", "tea", "of another flow"];
    assert!(!project.run(&["plan"]).expect_code(0).stdout.contains("will not start"));
    project.run(&changelog).expect_code(0);
    let plan = project.run(&["plan"]).expect_code(0).stdout;
    assert!(
        plan.contains("Processor match will not start: the state of stage notes was built with a different schema"),
        "{plan}"
    );
    edit(&project.path().join("topology.yaml"), "notes:  { table: notes }", "notes:  { table: notes, was: other }");
    assert!(!project.run(&["plan"]).expect_code(0).stdout.contains("will not start"));
}

/// A processor that counts the notes of each order, by a key with a schema. The merge puts the count into one
/// sub-topology with `notes`, whose keys are strings and do not affect the partitioning of the count.
const COUNTER: &str = "\
processors:
  count:
    flow:
      notes:    { source: notes }
      by-order: { from: notes, key_by: { id: key, amount: 0.0 }, into: order }
      counts:   { from: by-order, aggregate: count(), into: long }
      texts:    { from: counts, map: event.to_string(), into: string }
      by-id:    { from: texts, key_by: key.id.clone() }
      all:      { merge: [notes, by-id] }
      seen:     { from: all, peek: event }
consumers:
";

const REPARTITION: &str = "shop-count-by-order-repartition";

#[test]
fn a_plan_refuses_to_strand_unread_records_but_not_watermarks() {
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", COUNTER)]);
    let manifest = project.path().join("topology.yaml");
    edit(&manifest, "by-order: {", "keyed: {");
    edit(&manifest, "from: by-order", "from: keyed");
    project.run(&["topic", "produce", REPARTITION, "--header", "topology-watermark=1", "1"]).expect_code(0);
    project.run(&["plan"]).expect_code(0);
    assert_eq!(project.lines(&["topic", "tail", REPARTITION, "--until-end"]).len(), 1);

    project.run(&["topic", "produce", REPARTITION, "--key", r#"{"id": "tea", "amount": 0}"#, "green"]).expect_code(0);
    let refused = project.run(&["apply", "--yes"]).expect_code(1).stdout;
    assert!(refused.contains("unread records") && refused.contains("`was: by-order` on stage `keyed`"), "{refused}");
    edit(&manifest, "keyed: {", "keyed: { was: by-order,");
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);

    edit(&manifest, "keyed: { was: by-order,", "keyed: {");
    project.run(&["apply", "--yes", "--delete", "--accept-loss", REPARTITION]).expect_code(0);
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}

#[test]
fn the_first_change_of_a_key_schema_pins_its_id_permanently() {
    const PIN: &str = "shop-count-shop.Order-partitioning";
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", COUNTER)]);
    let latest = |subject: &str| -> Option<Value> {
        let mut response =
            ureq::get(format!("{}/subjects/{subject}/versions/latest", project.registry.url)).call().ok()?;
        serde_json::from_str(&response.body_mut().read_to_string().ok()?).ok()
    };
    let id = || latest(&format!("{REPARTITION}-key")).expect("the key has a subject")["id"].clone();
    let first = id();
    assert_eq!(latest(PIN), None);
    for (old, new) in [(r#""namespace""#, r#""doc": "One.", "namespace""#), ("One.", "Two.")] {
        edit(&project.path().join("schemas/order.avsc"), old, new);
        project.run(&["apply", "--yes", "--delete"]).expect_code(0);
        let pin = latest(PIN).expect("the id is pinned");
        let pin: Value =
            serde_json::from_str(pin["schema"].as_str().expect("the response has a schema")).expect("valid JSON");
        assert_eq!(pin["fields"][0]["default"], first);
        assert_ne!(id(), first);
    }
}

#[test]
fn a_plan_warns_when_keys_of_a_declared_topic_no_longer_match_their_state() {
    let project = project();
    project.redeclare(&[
        ("orders:  { key: string", "orders:  { key: order"),
        ("join: notes, into: string, map: other", "dedupe: 1m"),
    ]);
    edit(&project.path().join("schemas/order.avsc"), r#""namespace""#, r#""doc": "One.", "namespace""#);
    let plan = project.run(&["plan"]).expect_code(0).stdout;
    assert!(plan.contains("Processor match will not find its state") && !plan.contains("-partitioning"), "{plan}");
}

#[test]
fn a_plan_refuses_new_state_over_records_of_an_earlier_partition_count() {
    let project = TestProject::start();
    project.redeclare(&[("cleanup: compact,", "cleanup: compact, partitions: 2,")]);
    let manifest = project.path().join("topology.yaml");
    let write = |partitioner: &str, topic: &str| {
        let producer: BaseProducer =
            project.client().set("partitioner", partitioner).create().expect("a valid client config");
        (0..100).for_each(|key| {
            producer.send(BaseRecord::to(topic).key(&key.to_string()).payload("tea")).expect("the queue has room");
        });
        producer.flush(Duration::from_mins(1)).expect("the records are written");
    };
    write("murmur2", "notes");
    write("consistent", "orders");
    project.redeclare(&[("compact, partitions: 2,", "compact, partitions: 6,")]);
    let count = |topic| {
        format!("{topic}: {{ source: {topic} }}, all-{topic}: {{ from: {topic}, aggregate: count(), into: long }}")
    };
    edit(
        &manifest,
        "consumers:\n",
        &format!("processors:\n  counter: {{ flow: {{ {}, {} }} }}\nconsumers:\n", count("notes"), count("orders")),
    );
    let plan = project.run(&["plan"]).expect_code(1).stdout;
    assert!(
        plan.contains("`counter` would read records that `notes` has placed in 2 partitions instead of 6"),
        "{plan}"
    );
    assert!(!plan.contains("that `orders` has placed"), "{plan}");
    edit(&manifest, "all-notes: { from: notes,", "keyed: { from: notes, key_by: key }, all-notes: { from: keyed,");
    project.run(&["plan"]).expect_code(0);
}

const LOOKUP: &str = "\
processors:
  view:
    flow:
      orders: { table: orders }
      notes:  { source: notes }
      ids:    { from: notes, join: orders, into: string, map: other.id.clone() }
      seen:   { from: ids, peek: event }
consumers:
";

#[test]
fn a_plan_refuses_to_drop_an_alias_that_stored_values_need() {
    let project = TestProject::start();
    let schema = project.path().join("schemas/order.avsc");
    edit(&schema, r#""type": "double""#, r#""type": "double", "default": 0"#);
    project.redeclare(&[("consumers:\n", LOOKUP), ("cleanup: compact,", "cleanup: compact, partitions: 2,")]);
    let producer: BaseProducer = project.client().create().expect("a valid client config");
    let write = |partition, key: &[u8], value: Option<&[u8]>| {
        let record = BaseRecord::to("shop-view-orders-changelog").partition(partition).key(key);
        producer.send(BaseRecord { payload: value, ..record }).expect("the queue has room");
        producer.flush(Duration::from_mins(1)).expect("the record is written");
    };
    // Only partition 1 was written while the field had its alias.
    for (partition, fingerprint, field) in [(0, 1_u32, r#""total""#), (1, 2, r#""amount", "aliases": ["total"]"#)] {
        let fields = format!(r#"{{"name": "id", "type": "string"}}, {{"name": {field}, "type": "double"}}"#);
        let text = format!(r#"{{"type": "record", "name": "shop.Order", "fields": [{fields}]}}"#);
        let rows = vec![RowType { is_wrapped: false, schemas: vec![Definition::avro("shop.Order", &text)] }];
        let recorded = StateSchema { fingerprint, layout: Layout::Table, can_evolve: true, rows, accumulator: None };
        write(partition, &StateSchema::key(fingerprint.into()), Some(&serde_json::to_vec(&recorded).unwrap()));
        write(partition, b"tea", Some(&[&fingerprint.to_be_bytes()[..], &[0], &7.5_f64.to_le_bytes()].concat()));
    }
    let plan = project.run(&["plan"]).expect_code(1).stdout;
    assert!(plan.contains("stored values have `amount` under its earlier name `total`"), "{plan}");
    edit(&schema, r#""name": "amount""#, r#""name": "amount", "aliases": ["total"]"#);
    project.run(&["plan"]).expect_code(0);

    edit(&schema, r#", "aliases": ["total"]"#, "");
    write(0, b"tea", None);
    project.run(&["plan"]).expect_code(0);
}

#[test]
fn a_renamed_topic_is_checked_against_the_schemas_of_its_old_name() {
    let project = TestProject::start();
    let manifest = project.path().join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).unwrap();
    std::fs::write(&manifest, text.replace("[orders", "[sales").replace("orders:  {", "sales: { was: orders,"))
        .unwrap();
    project.run(&["plan"]).expect_code(0);
    edit(&project.path().join("schemas/order.avsc"), "\"amount\"", "\"total\"");
    let refused = project.run(&["plan"]).expect_code(1).transcript();
    assert!(refused.contains("compared with subject `orders-value`"), "{refused}");
}
