//! Subjects that schemas declare: their names, earlier versions and owners, and their deletion.

use std::fs;

use broker::Cluster;
use serde_json::{Value, json};
use topology_tests::registry::Registry;
use topology_tests::{binary, project};

const FILES: [(&str, &str); 10] = [
    ("money-1.avsc", r#"{"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "int"}]}"#),
    ("money.avsc", r#"{"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "long"}]}"#),
    ("bill.avsc", r#"{"type": "record", "name": "Bill", "fields": [{"name": "sum", "type": "Money"}]}"#),
    ("credit.avsc", r#"{"type": "record", "name": "Credit", "fields": [{"name": "sum", "type": "Money"}]}"#),
    ("size.proto", r#"syntax = "proto3"; enum Size { SMALL = 0; }"#),
    ("parcel.proto", r#"syntax = "proto3"; import "size.proto"; message Parcel { Size size = 1; }"#),
    ("plain.proto", r#"syntax = "proto3"; message Parcel { reserved 1; }"#),
    ("city.json", r#"{"type": "object", "properties": {"name": {"type": "string"}}}"#),
    ("home.json", r#"{"type": "object", "properties": {"city": {"$ref": "city.json"}}}"#),
    ("guest.json", r#"{"type": "object", "properties": {"home": {"$ref": "home.json"}}}"#),
];

const PINNED: &str = "schemas:
  Money: { file: money.avsc, subject: common/money }
  Old: { file: money-1.avsc, subject: common/money, version: 7 }
  Bill: { file: bill.avsc, subject: bill, references: { Money: Money } }
  Credit: { file: credit.avsc, subject: credits-value, references: { Money: Old } }
topics: { credits: { value: Credit } }
";

/// A cluster with a registry, and one directory in which manifests take turns.
struct Estate {
    registry: Registry,
    cluster: Cluster,
    folder: tempfile::TempDir,
}

impl Estate {
    fn start() -> Self {
        let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
        let folder = project::manifest("");
        for (name, text) in FILES {
            fs::write(folder.path().join(name), text).expect("the directory is writable");
        }
        Self { registry: Registry::start(&cluster.bootstrap_servers()), cluster, folder }
    }

    fn declare(&self, name: &str, sections: &str) -> &Self {
        let servers = self.cluster.bootstrap_servers();
        let url = &self.registry.url;
        let endpoints = format!(
            "cluster: {{ provider: external, bootstrap_servers: ['{servers}'] }}, registry: {{ url: '{url}' }}"
        );
        let text = format!(
            "topology: {name}\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n\
             environments: {{ local: {{ {endpoints} }}, dev: {{ {endpoints}, prefix: dev. }} }}\n{sections}"
        );
        fs::write(self.folder.path().join("topology.yaml"), text).expect("the directory is writable");
        self
    }

    #[track_caller]
    fn expect(&self, command: &str, code: i32, expected: &[&str]) -> String {
        let environment = if command.contains("--env") { "" } else { "--env local" };
        let arguments: Vec<&str> = environment.split_whitespace().chain(command.split(' ')).collect();
        let outcome = binary::run(self.folder.path(), &arguments).expect_code(code);
        binary::assert_contains(&outcome.transcript(), expected);
        outcome.stdout
    }

    /// The subject and the version of the first reference of a subject.
    fn reference(&self, subject: &str) -> Value {
        let latest = self.registry.get(&format!("/subjects/{subject}/versions/latest"));
        json!([latest["references"][0]["subject"], latest["references"][0]["version"]])
    }
}

#[test]
fn a_pinned_reference_follows_the_content_of_its_version() {
    let estate = Estate::start();
    estate.declare("shop", PINNED).expect("apply --yes", 0, &["after version 1 (of this plan)"]);
    assert_eq!(estate.reference("credits-value"), json!(["common/money", 1]));
    let runs: Value = serde_json::from_str(&estate.expect("runs --format json", 0, &[])).unwrap();
    estate.expect(&format!("undo {} --yes", runs["runs"][0]["id"].as_str().unwrap()), 0, &[]);
    assert_eq!(estate.registry.get("/subjects"), json!([]));

    estate.expect("apply --yes", 0, &[]);
    assert_eq!(estate.reference("credits-value"), json!(["common/money", 3]));
    assert_eq!(estate.reference("bill"), json!(["common/money", 4]));
    estate.expect("plan --detailed-exitcode", 0, &["No changes"]);
    estate.expect("schema check --against registry", 0, &[]);
    estate.expect(r#"topic produce credits {"sum":{"cents":1}}"#, 0, &[]);

    estate.registry.send("DELETE", "/subjects/credits-value", None);
    estate.registry.send("DELETE", "/subjects/common%2Fmoney/versions/3", None);
    estate.expect("apply --yes", 1, &["does not have the schema that is declared as version 7"]);
    assert_eq!(estate.registry.get("/subjects"), json!(["bill", "common/money"]));
    estate.declare("shop", &PINNED.replace("  Old", "# Old").replace("Money: Old", "Money: Money"));
    estate.expect("apply --yes", 0, &["+ subject credits-value"]);
}

#[test]
fn contradictory_declarations_are_refused() {
    let estate = Estate::start();
    for (old, new, expected) in [
        (", version: 7", "", "two schemas would be the same version of subject `common/money`"),
        ("value: Credit", "value: Bill", "the same version of subject `credits-value`"),
        ("version: 7", "version: 7, external: true", "differ in `external`"),
        ("version: 7", "version: 7, mode: readonly", "cannot be used with `version`"),
        ("subject: bill", "external: true", "needs `subject`"),
        ("subject: bill", "subject: ':.eu:'", "a subject name"),
        ("credit.avsc", "bill.avsc", "refers to two schemas as `Money`"),
        ("money }", "money, compatibility: full }", "are incompatible with each other"),
    ] {
        estate.declare("shop", &PINNED.replace(old, new)).expect("plan", 1, &[expected]);
    }
    estate.declare("shop", "schemas: { Size: { file: size.proto, subject: size } }\ntopics: { a: { value: Size } }");
    estate.expect("plan", 1, &["schema `Size` has no message"]);
}

#[test]
fn a_manifest_of_schemas_has_contexts_prefixes_and_external_subjects() {
    let estate = Estate::start();
    let user = "schemas:
  Size: { file: size.proto, subject: size, external: true }
  Parcel: { file: parcel.proto, subject: ':.eu:parcel' }
  Home: { file: home.json, subject: ':.eu:home' }
  Guest: { file: guest.json, subject: guest }
";
    estate.declare("shop", user).expect("apply --yes --env dev", 1, &["external subject `size` has no registered"]);
    estate.declare("types", "schemas: { Size: { file: size.proto, subject: size, owner: platform } }");
    estate.expect("apply --yes", 0, &["+ subject size"]);
    estate.declare("shop", &user.replace("true", "true, prefixed: true")).expect("plan --env dev", 1, &["`dev.size`"]);
    estate.declare("shop", user).expect("apply --yes --env dev", 0, &["+ subject :.eu:dev.city.json"]);
    estate.expect("plan --detailed-exitcode --env dev", 0, &["No changes"]);
    assert_eq!(estate.reference("dev.guest"), json!([":.eu:dev.home", 1]));
    assert_eq!(estate.reference(":.eu:dev.home"), json!(["dev.city.json", 1]));
    estate.expect("destroy --yes --purge --env dev", 0, &[]);
    assert_eq!(estate.registry.get("/subjects?deleted=true"), json!(["size"]));
}

#[test]
fn reading_a_topic_does_not_change_the_owner_of_a_shared_type() {
    let estate = Estate::start();
    let manifest = |money: &str, topics: &str| {
        format!(
            "schemas: {{ Money: {{ file: {money} }}, Bill: {{ file: bill.avsc, references: {{ Money: Money }} }} }}\n\
             topics: {{ {topics} }}"
        )
    };
    let bills = "bills: { value: Bill }";
    let copies = "copies: { value: Bill }";
    estate.declare("shop", &manifest("money-1.avsc, compatibility: none", bills)).expect("apply --yes", 0, &[]);
    estate.declare("till", &manifest("money-1.avsc", copies)).expect("apply --yes", 0, &[]);
    assert_eq!(estate.registry.get("/config/Money")["compatibilityLevel"], "NONE");
    estate.declare("till", &manifest("money-1.avsc, compatibility: full", copies));
    estate.expect("plan", 1, &["declare the schema with its `subject` and `external: true`"]);
    estate.declare("till", &manifest("money-1.avsc, compatibility: full, subject: Money, external: true", copies));
    estate.expect("plan", 0, &["No changes"]);
    estate.declare("till", &manifest("money.avsc", &format!("{copies}, bills: {{ external: true, value: Bill }}")));
    estate.expect("plan", 1, &["external subject `Money` does not have the declared schema"]);

    let reading = format!("{bills}, copies: {{ external: true, value: Bill }}");
    estate.declare("shop", &manifest("money-1.avsc", &reading)).expect("apply --yes", 0, &[]);
    estate.declare("shop", &manifest("money.avsc", &reading)).expect("apply --yes", 0, &[]);
    estate.expect("drift", 0, &["No drift: 3 of 3"]);
    assert_eq!(estate.reference("bills-value"), json!(["Money", 2]));
}

#[test]
fn a_subject_outlives_the_versions_that_reference_it() {
    let estate = Estate::start();
    let parcel = "schemas: { Parcel: { file: parcel.proto, subject: parcel } }";
    estate.declare("yard", parcel).expect("apply --yes", 0, &[]);
    estate.declare("yard", &parcel.replace("parcel.proto", "plain.proto"));
    estate.expect("apply --delete --yes", 0, &["size.proto is not deleted", "by version 1 of parcel"]);
    estate.expect("plan --delete --detailed-exitcode", 0, &[]);
    estate.expect("plan --delete --purge=parcel", 1, &["still declares it"]);
    estate.declare("other", "").expect("plan --delete --purge=parcel", 1, &["Manifest `yard` owns"]);

    estate.declare("yard", "").expect("apply --delete --yes", 0, &["2 to destroy"]);
    estate.expect("apply --delete --purge --yes", 0, &["`--purge=SUBJECT,...`: parcel, size.proto"]);
    estate.expect("apply --delete --purge=size.proto --yes", 0, &["version 1 of parcel (soft-deleted)"]);
    assert_eq!(estate.registry.get("/subjects?deleted=true"), json!(["parcel", "size.proto"]));
    estate.expect(
        "plan --delete --purge=size.proto,parcel -o plan.json",
        0,
        &["risk: The subject is deleted permanently"],
    );
    estate.expect("apply --strict --delete --purge=size.proto,parcel --yes", 1, &["no saved plan has shown"]);
    estate.expect("apply --strict plan.json", 0, &[]);
    assert_eq!(estate.registry.get("/subjects?deleted=true"), json!([]));
}

#[test]
fn a_topic_that_is_kept_keeps_its_subject() {
    let estate = Estate::start();
    estate.declare("shop", "schemas: { Money: money.avsc }\ntopics: { fees: { value: Money } }");
    estate.expect("apply --yes", 0, &[]);
    estate.expect(r#"topic produce fees {"cents":1}"#, 0, &[]);
    estate.declare("shop", "topics: { fees: { value: bytes } }").expect("plan --delete", 0, &["Topic `fees` remains"]);
    estate.declare("shop", "").expect("apply --delete --yes", 1, &["`topology release fees fees-value`"]);
    estate.expect("release fees fees-value --yes", 0, &[]);
    estate.expect("apply --delete --yes", 0, &[]);
    assert_eq!(estate.registry.get("/subjects"), json!(["fees-value"]));
}
