//! Tests `schema pull` against a registry. `schema check` confirms that a producer finds the id of each copy.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::cluster::Cluster;
use topology_tests::project;
use topology_tests::registry::Registry;

use crate::folder::{folder, write};

/// A project, and the registry of the other teams.
struct Fixture {
    folder: TempDir,
    registry: Registry,
    _cluster: Cluster,
}

impl Fixture {
    fn new(sections: &str) -> Self {
        let cluster = Cluster::start();
        let registry = Registry::start(&cluster.servers);
        registry.send("PUT", "/config", Some(&json!({ "compatibility": "NONE" })));
        let manifest = format!(
            "topology: tickets\nversion: 1\nenvironments:\n  prod:\n    registry: {{ url: '{}' }}\n    \
             cluster: {{ provider: external, bootstrap_servers: '{}' }}\n{sections}",
            registry.endpoint(""),
            cluster.servers
        );
        Self { folder: folder(&[("topology.yaml", &manifest)]), registry, _cluster: cluster }
    }

    fn register(&self, subject: &str, format: &str, schema: &str, references: &[(&str, &str, u32)]) {
        let references: Vec<Value> = references
            .iter()
            .map(|(name, subject, version)| json!({ "name": name, "subject": subject, "version": version }))
            .collect();
        let body = json!({ "schemaType": format, "schema": schema, "references": references });
        self.registry.send("POST", &format!("/subjects/{}/versions", subject.replace('/', "%2F")), Some(&body));
    }

    fn avro(&self, subject: &str, name: &str, field: &str) {
        self.register(subject, "AVRO", &record(name, field, "string"), &[]);
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32, expected: &[&str]) {
        let arguments: Vec<&str> = line.split(' ').collect();
        assert_contains(&binary::run(self.folder.path(), &arguments).expect_code(code).transcript(), expected);
    }

    /// Pulls, and asserts that the result is complete and registered.
    #[track_caller]
    fn pull(&self, expected: &[&str]) {
        self.expect("schema pull", 0, expected);
        self.expect("schema pull --check", 0, &["up to date"]);
        self.expect("schema check --against registry", 0, &[]);
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.folder.path().join(path)).expect("the file exists")
    }

    fn edit(&self, path: &str, old: &str, new: &str) {
        project::edit(&self.folder.path().join(path), old, new);
    }
}

fn record(name: &str, field: &str, of: &str) -> String {
    json!({ "type": "record", "name": name, "namespace": "crm", "fields": [{ "name": field, "type": of }] }).to_string()
}

fn proto(body: &str) -> String {
    format!("syntax = \"proto3\";\npackage crm;\n{body}\n")
}

#[test]
fn primitive_types_need_no_registry() {
    let folder = project::manifest("topology: a\nversion: 1\ntopics: { logs: { external: true, value: string } }\n");
    let outcome = binary::run(folder.path(), &["schema", "pull", "--check"]).expect_code(0);
    assert_contains(&outcome.stderr, &["has no external schemas"]);
}

#[test]
fn the_first_pull_declares_types_and_later_ones_add_references() {
    let team = Fixture::new(
        "include: [web/team.yaml]\nschemas:\n  visit: visit.proto # not fetched yet\ntopics:\n  # Owned by CRM.\n  \
         customers: { external: true } # no types\n  visits: { external: true, value: visit }\n\
         producers: { desk: { topics: [customers, visits, clicks] } }\n",
    );
    write(team.folder.path(), "web/team.yaml", "topics:\n  clicks:\n    external: true # of the site\n");
    team.avro("customers-key", "CustomerKey", "id");
    team.avro("customers-value", "Customer", "name");
    team.register("visits-value", "PROTOBUF", &proto("message Visit { string id = 1; }"), &[]);
    team.register("page", "JSON", r#"{"title":"Page","type":"object","properties":{"url":{"type":"string"}}}"#, &[]);
    let click = r#"{"title":"Click","type":"object","properties":{"page":{"$ref":"page.json"}}}"#;
    team.register("clicks-value", "JSON", click, &[("page.json", "page", 1)]);

    team.expect("lint", 1, &["run `topology schema pull`"]);
    team.expect("schema pull custmers", 2, &["did you mean `customers`?"]);
    team.expect("schema pull --check", 1, &["would write visit.proto (version 1 of `visits-value`)"]);
    team.expect("schema pull customers", 0, &["wrote schemas/external/customer.avsc"]);
    assert!(!team.folder.path().join("visit.proto").exists());
    team.pull(&["wrote web/schemas/external/page.json"]);
    assert_contains(&team.read("web/team.yaml"), &["true # of the site\n    key: bytes\n    value: click\n"]);

    team.avro("address", "Address", "city");
    team.register(
        "customers-value",
        "AVRO",
        &record("Customer", "home", "crm.Address"),
        &[("crm.Address", "address", 1)],
    );
    team.register("crm/room.proto", "PROTOBUF", &proto("message Room { int32 number = 1; }"), &[]);
    let visit = proto("import \"crm/room.proto\"; message Note {} message Visit { string id = 1; Room room = 2; }");
    team.register("visits-value", "PROTOBUF", &visit, &[("crm/room.proto", "crm/room.proto", 1)]);
    team.pull(&["wrote schemas/external/crm/room.proto"]);
    assert_contains(
        &team.read("topology.yaml"),
        &[
            "visit: { file: visit.proto, type: crm.Visit, references: { crm/room.proto: room } } # not fetched yet\n",
            "address: { file: schemas/external/address.avsc, subject: address, external: true }\n",
            "# Owned by CRM.\n  customers: { external: true, key: customer-key, value: customer } # no types\n",
        ],
    );
}

#[test]
fn keys_and_unselected_topics_keep_their_version_of_a_shared_type() {
    let team = Fixture::new(
        "topics:\n  bills: { external: true }\n  refunds: { external: true }\nproducers: { desk: { topics: [bills, refunds] } }\n",
    );
    let release = |field: &str, version: u32| {
        team.avro("money", "Money", field);
        for (subject, name) in [("bills-key", "BillKey"), ("bills-value", "Bill"), ("refunds-value", "Refund")] {
            team.register(subject, "AVRO", &record(name, "sum", "crm.Money"), &[("crm.Money", "money", version)]);
        }
    };
    release("cents", 1);
    team.pull(&[]);
    release("units", 2);
    team.expect("schema pull bills", 0, &["the keys of topic `bills` stay on version 1"]);
    let uses = |schema: &str, money: &str| {
        assert_contains(
            &team.read("topology.yaml"),
            &[&format!("{schema}.avsc, references: {{ crm.Money: {money} }}")],
        );
    };
    uses("bill", "money");
    uses("refund", "money-v1");
    team.pull(&[]);
    uses("refund", "money");
    uses("bill-key", "money-v1");

    team.edit("topology.yaml", "key: bill-key", "key: bill-key, key_version: 7");
    team.expect("schema pull", 1, &["`bills-key` has no version 7"]);
    team.edit("topology.yaml", "key_version: 7", "key_version: 2");
    team.avro("money", "Money", "unreferenced");
    team.pull(&[]);
    uses("bill-key", "money");
    assert_contains(&team.read("schemas/external/money.avsc"), &["units"]);
    assert_contains(&team.read("schemas/external/money-v1.avsc"), &["cents"]);
}

#[test]
fn a_pull_names_the_topic_that_gets_another_class() {
    let team = Fixture::new(
        "package: { python: {} }\nschemas: { credit: credit.proto, revoked: { file: revoked.proto, type: crm.Revoked } }\n\
         topics:\n  credits: { external: true, value: credit }\n  revocations: { external: true, value: revoked }\n",
    );
    let file = proto("message Credit { int32 sum = 1; } message Revoked { Credit credit = 1; }");
    team.register("credits-value", "PROTOBUF", &file, &[]);
    team.register("revocations-value", "PROTOBUF", &file, &[]);
    team.pull(&[]);
    team.expect("generate", 0, &[]);
    team.register("credits-value", "PROTOBUF", &file.replace("sum = 1;", "sum = 1; int32 scale = 2;"), &[]);
    team.expect("schema pull credits", 0, &["in Python: the value of topic `revocations` changes", "Revoked2"]);
}

#[test]
fn edits_own_files_and_own_keys_stop_the_whole_pull() {
    let team = Fixture::new(
        "schemas: { a: a.avsc, b: b.avsc }\ntopics:\n  one: { external: true, value: a }\n  two: { external: true, value: b }\n",
    );
    team.avro("one-value", "A", "first");
    team.expect("schema pull", 1, &["the registry has no subject `two-value`"]);
    team.avro("two-value", "B", "first");
    team.pull(&["wrote a.avsc"]);
    team.avro("one-value", "A", "second");
    write(team.folder.path(), "a.avsc", &record("A", "first", "string"));
    team.edit("b.avsc", "first", "edited");
    team.expect("schema pull", 1, &["lost: `b.avsc` equals no version of `two-value`; nothing was changed"]);
    assert_contains(&(team.read("a.avsc") + &team.read("b.avsc")), &["first", "edited"]);
    team.expect("schema pull --force", 0, &["wrote a.avsc", "wrote b.avsc"]);

    team.avro("one-value", "A", "third");
    team.edit("topology.yaml", "  two:", "  mine: { key: a, value: string }\n  two:");
    team.expect(
        "schema pull --force",
        1,
        &["own topics or subjects use the file", "`subject: one-value, external: true`"],
    );
    team.edit("topology.yaml", "a: a.avsc", "a: { file: a.avsc, subject: one-value, external: true }");
    team.expect("schema pull --force", 1, &["key schema of your topic `mine`"]);
    team.edit("topology.yaml", "subject: one-value", "subject: one-value, version: 2");
    team.expect("schema pull", 0, &["up to date"]);
    team.edit("topology.yaml", ", version: 2", "");
    team.edit("topology.yaml", "key: a, value: string", "value: a");
    team.pull(&["wrote a.avsc (version 3 of `one-value`)"]);
}

#[test]
fn subjects_follow_strategies_prefixes_and_contexts() {
    let team = Fixture::new(
        "    prefix: dev.\n    topics: { stays: { prefixed: true } }\n\
         schemas:\n  rate: { file: rate.avsc, subject: ':.eu:rate', external: true }\n\
         topics:\n  stays: { external: true, key: string, subject_name_strategy: topic_record }\n  \
         orders: { external: true, subject_name_strategy: record }\nproducers: { desk: { topics: [stays, orders] } }\n",
    );
    team.avro(":.eu:rate", "Rate", "percent");
    team.avro("crm.OrderPlaced", "OrderPlaced", "id");
    team.avro("dev.room", "Room", "number");
    team.register(
        "dev.stays-crm.Arrived",
        "AVRO",
        &record("Arrived", "room", "crm.Room"),
        &[("crm.Room", "dev.room", 1)],
    );
    team.avro("dev.stays-crm.Left", "Left", "id");
    team.expect("schema pull", 1, &["topic `orders` is unknown", "`value: [order-placed]`"]);
    team.edit("topology.yaml", "strategy: record", "strategy: record, value: [order-placed]");
    team.pull(&["wrote rate.avsc", "of `crm.OrderPlaced`"]);
    assert_contains(
        &team.read("topology.yaml"),
        &["value: [arrived, left]", "subject: room, external: true, prefixed: true"],
    );

    team.avro("dev.stays-crm.Moved", "Moved", "id");
    team.expect("schema pull", 0, &["add `moved` to the list in `value`"]);
    team.edit("topology.yaml", "left]", "left, moved]");
    team.pull(&["wrote schemas/external/moved.avsc"]);
}

#[test]
fn equal_keys_share_a_schema_and_an_own_type_is_referenced_but_never_replaced() {
    let team = Fixture::new(
        "schemas:\n  money: { file: money.avsc }\n  fee: { file: fee.avsc, references: { crm.Money: money } }\n\
         topics:\n  fees: { value: fee }\n  bills: { external: true }\n  refunds: { external: true }\n\
         producers: { desk: { topics: [bills, refunds] } }\n",
    );
    write(team.folder.path(), "money.avsc", &record("Money", "cents", "string"));
    write(team.folder.path(), "fee.avsc", &record("Fee", "sum", "crm.Money"));
    team.avro("crm.Money", "Money", "cents");
    for (topic, name) in [("bills", "Bill"), ("refunds", "Refund")] {
        team.avro(&format!("{topic}-key"), "Account", "id");
        team.register(
            &format!("{topic}-value"),
            "AVRO",
            &record(name, "sum", "crm.Money"),
            &[("crm.Money", "crm.Money", 1)],
        );
    }
    team.pull(&[]);
    assert_contains(
        &team.read("topology.yaml"),
        &["key: account, value: refund", "bill.avsc, references: { crm.Money: money }"],
    );

    team.edit("money.avsc", "cents", "units");
    team.expect("schema pull --force", 1, &["if it is yours, give it a `subject`"]);
    team.edit("topology.yaml", "file: money.avsc", "file: money.avsc, subject: crm.Money");
    team.pull(&["wrote schemas/external/money-v1.avsc"]);
    assert_contains(&team.read("topology.yaml"), &["money-v1.avsc, subject: crm.Money, version: 1 }"]);
    assert_contains(&team.read("money.avsc"), &["units"]);
}
