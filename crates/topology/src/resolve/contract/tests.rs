//! Tests of schemas in all three formats, their references and their subjects.

use schema::compatibility::{Level, Policy};

use crate::internal::ir::{Mode, Payload, RuleMode, SchemaKind, Side, SubjectNameStrategy, Topology};
use crate::testing::{codes, load_section, section_findings};

fn topology(text: &str) -> Topology {
    let loaded = load_section(text);
    assert!(loaded.is_whole(), "{}", section_findings(text));
    loaded.topology.expect("the manifest has no errors")
}

fn subjects(topology: &Topology) -> Vec<(String, Vec<String>)> {
    let subjects = topology.subjects().into_iter();
    subjects
        .map(|subject| (subject.name, subject.references.into_iter().map(|(_, subject)| subject).collect()))
        .collect()
}

#[test]
fn an_imported_file_is_a_subject_before_the_schema_that_needs_it() {
    let topology = topology("schemas: { customer: shop/customer.proto }\ntopics: { a: { value: customer } }\n");
    assert_eq!(
        subjects(&topology),
        [("shop/money.proto".to_owned(), vec![]), ("a-value".to_owned(), vec!["shop/money.proto".to_owned()]),]
    );
}

#[test]
fn a_message_is_the_first_or_the_one_that_is_named() {
    let topology = topology(
        "schemas:\n  first: shop/customer.proto\n  inner: { file: shop/customer.proto, message: shop.Customer.Address }\n  \
         second: { file: shop/customer.proto, message: shop.Gone }\n",
    );
    let kinds: Vec<_> = topology.schemas.iter().map(|schema| schema.kind.clone()).collect();
    let message =
        |name: &str, indexes: &[u32]| SchemaKind::Protobuf { message: name.to_owned(), indexes: indexes.to_vec() };
    assert_eq!(
        kinds,
        [message("shop.Customer", &[0]), message("shop.Customer.Address", &[0, 0]), message("shop.Gone", &[1])]
    );
}

#[test]
fn one_type_of_a_list_is_registered_self_contained() {
    let topology = topology(
        "schemas:\n  customer: one.avsc\n  order: { file: several.avsc, type: lab.Order }\n\
         topics: { a: { value: customer }, b: { value: order } }\n",
    );
    let found = topology.subjects().into_iter();
    let found: Vec<_> = found.map(|subject| (subject.name, subject.text.to_string())).collect();
    let order = r#"{"type":"record","name":"Order","namespace":"lab","fields":[{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW"]}}]}"#;
    let customer = r#"{"type":"record","name":"Customer","namespace":"lab","fields":[{"name":"id","type":"string"}]}"#;
    assert_eq!(found, [("a-value".to_owned(), customer.to_owned()), ("b-value".to_owned(), order.to_owned())]);
}

#[test]
fn type_chooses_a_message_too() {
    let topology = topology("schemas: { a: { file: shop/customer.proto, type: shop.Gone } }\n");
    assert_eq!(topology.schemas[0].kind, SchemaKind::Protobuf { message: "shop.Gone".to_owned(), indexes: vec![1] });
}

#[test]
fn two_versions_of_a_type_are_two_rust_types() {
    let topology = topology("schemas: { work: work.avsc, home: home.avsc }\n");
    let types = crate::internal::rust::RustTypes::new(&topology.avro);
    let names: Vec<_> = topology.avro.iter().map(|(id, _)| types.path(id).ident.clone()).collect();
    assert_eq!(names, ["Work", "Address", "Home", "Address2"], "the first of the manifest keeps its name");
}

#[test]
fn a_self_referencing_schema_needs_no_reference() {
    for schema in ["visit.json", "{ file: visit.json, references: { \"file://visit.json\": visit } }"] {
        let topology = topology(&format!("schemas: {{ visit: {schema} }}\ntopics: {{ a: {{ value: visit }} }}\n"));
        assert_eq!(subjects(&topology), [("a-value".to_owned(), vec![])]);
        assert!(topology.subjects()[0].text.contains(r##""$ref": "#/definitions/Room""##));
    }
}

#[test]
fn a_ref_resolves_to_a_neighbouring_file() {
    let topology = topology("schemas: { page: refers.json }\ntopics: { a: { value: page } }\n");
    assert_eq!(
        subjects(&topology),
        [("titled.json".to_owned(), vec![]), ("a-value".to_owned(), vec!["titled.json".to_owned()])]
    );
    assert_eq!(topology.schemas[0].kind, SchemaKind::Json { title: Some("Page".to_owned()) });
}

#[test]
fn a_list_of_schemas_has_a_subject_for_each() {
    let schemas = "schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }\n";
    for (strategy, expected) in [("record", ""), ("topic_record", "a-")] {
        let topology = topology(&format!(
            "{schemas}topics: {{ a: {{ key: string, value: [order, payment], subject_name_strategy: {strategy} }} }}\n"
        ));
        let Payload::OneOf(choice) = topology.topics[0].value.value else { panic!("a list") };
        assert_eq!(topology[choice].schemas.len(), 2);
        let names: Vec<_> = topology.subjects().into_iter().map(|subject| subject.name).collect();
        let records: Vec<_> = topology.schemas().map(|(id, _)| topology.record_name(id).expect("a name")).collect();
        assert_eq!(names, records.iter().map(|record| format!("{expected}{record}")).collect::<Vec<_>>());
    }
}

#[test]
fn a_single_strategy_applies_to_values() {
    let topology = topology(
        "topics:\n  a: { value: string, subject_name_strategy: record }\n  \
         b: { value: string, subject_name_strategy: { key: topic_record } }\n",
    );
    let of = |topic: usize| (topology.topics[topic].strategy(Side::Key), topology.topics[topic].strategy(Side::Value));
    assert_eq!(of(0), (SubjectNameStrategy::Topic, SubjectNameStrategy::Record));
    assert_eq!(of(1), (SubjectNameStrategy::TopicRecord, SubjectNameStrategy::Topic));
}

#[test]
fn settings_are_read() {
    let topology = topology(
        "schemas:\n  note:\n    file: titled.json\n    compatibility: full\n    policy: lenient\n    mode: readonly\n    \
         normalize: true\n    compatibility_group: major\n    metadata: { properties: { major: 1 }, tags: { \"**.text\": PII }, sensitive: [major] }\n    \
         rules: { domain: [{ name: short, kind: condition, mode: write, type: CEL, expr: \"size(message.text) < 9\" }] }\n",
    );
    let settings = &topology.schemas[0].settings;
    assert_eq!(settings.compatibility.as_ref().map(|level| level.value), Some(Level::Full));
    assert_eq!(settings.policy.as_ref().map(|policy| policy.value), Some(Policy::Lenient));
    assert_eq!(settings.mode.as_ref().map(|mode| mode.value), Some(Mode::ReadOnly));
    assert_eq!(settings.normalize.as_ref().map(|flag| flag.value), Some(true));
    let metadata = serde_json::to_value(&settings.metadata.as_ref().expect("metadata").value).expect("JSON");
    assert_eq!(
        metadata,
        serde_json::json!({ "tags": { "**.text": ["PII"] }, "properties": { "major": "1" }, "sensitive": ["major"] })
    );
    let rules = &settings.rules.as_ref().expect("rules").value;
    assert_eq!(rules.domain_rules[0].mode, Some(RuleMode::Write));
    assert_eq!(serde_json::to_value(rules).expect("JSON")["domainRules"][0]["type"], "CEL");
}

#[test]
fn each_reference_error_is_one_finding() {
    for (text, code) in [
        ("schemas: { a: shop/lost.proto }\n", "schema::import-not-found"),
        ("schemas: { a: shop/ring.proto }\n", "schema::circular-import"),
        ("schemas: { a: shop/twice.proto }\n", "schema::ambiguous-import"),
        ("schemas: { a: { file: shop/customer.proto, message: shop.Nobody } }\n", "schema::unknown-message"),
        ("schemas: { a: { file: several.avsc, type: lab.Ordr } }\n", "schema::unknown-message"),
        ("schemas: { a: { file: several.avsc, message: lab.Order } }\n", "schema::misplaced-key"),
        ("schemas: { a: { file: text.avsc, type: union } }\n", "schema::unknown-message"),
    ] {
        let loaded = load_section(text);
        assert_eq!(codes(&loaded).into_iter().collect::<Vec<_>>(), [(code, 1)], "{}", section_findings(text));
    }
}

#[test]
fn an_array_is_a_union_unless_it_has_one_type_or_the_entry_selects_one() {
    for (entry, start) in [
        ("text.avsc", "\"string\""),
        ("several.avsc", "[{"),
        ("{ file: several.avsc, type: lab.Order }", "{"),
        ("one.avsc", "{"),
        ("{ file: one.avsc, type: union }", "[{"),
    ] {
        let loaded = load_section(&format!("schemas: {{ order: {entry} }}\ntopics: {{ a: {{ value: order }} }}\n"));
        let subjects = loaded.topology.expect("the manifest resolves").subjects();
        assert!(subjects[0].text.starts_with(start), "{entry}: {}", subjects[0].text);
    }
}

#[test]
fn a_wrapper_takes_no_name_of_another_type() {
    let loaded = load_section("schemas: { order: several.avsc, option: text.avsc }\n");
    let topology = loaded.topology.expect("the manifest resolves");
    let names: Vec<_> = topology.avro.iter().map(|(_, named)| named.name.to_string()).collect();
    assert_eq!(names, ["lab.Order", "lab.State", "OrderRoot", "OptionRoot"]);
}
