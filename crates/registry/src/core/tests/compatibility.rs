//! Tests of compatibility checks: levels, groups, reserved fields and error messages.

use serde_json::json;

use super::harness::{Registry, code, record, scope};
use crate::core::decide::register::register;

const WITHOUT_DEFAULT: &str =
    r#"{"type":"record","name":"A","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}"#;

#[test]
fn an_incompatible_schema_gets_confluents_message_and_an_explanation() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    let error = registry.register("a", WITHOUT_DEFAULT).unwrap_err();
    assert_eq!(error.code(), 40901);
    let text = error.to_string();
    let beginning = "Schema being registered is incompatible with an earlier schema for subject \"a\", details: \
                     [{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', ";
    assert!(text.starts_with(beginning), "{text}");
    let schema = record("A");
    let end = format!(
        "{{oldSchemaVersion: 1}}, {{oldSchema: '{schema}'}}, {{validateFields: 'false', compatibility: 'BACKWARD'}}]"
    );
    assert!(text.contains(&end), "{text}");
    assert!(text.contains("the new schema cannot read data of version 1: "), "{text}");
    let result = registry.check("a", None, WITHOUT_DEFAULT).unwrap();
    assert!(!result.is_compatible && result.messages.as_ref().unwrap().len() == 4, "{result:?}");
    assert_eq!(registry.log.len(), 1);
}

#[test]
fn the_result_depends_on_the_compatibility_level() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    for (level, is_compatible) in [("NONE", true), ("BACKWARD", false), ("FORWARD", true), ("FULL", false)] {
        registry.configure(&scope("a"), &json!({ "compatibility": level })).unwrap();
        assert_eq!(
            registry.check("a", Some("latest"), WITHOUT_DEFAULT).unwrap().is_compatible,
            is_compatible,
            "{level}"
        );
        assert_eq!(registry.check("a", None, WITHOUT_DEFAULT).unwrap().is_compatible, is_compatible, "{level}");
    }
}

#[test]
fn force_skips_the_compatibility_check() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    let mut registration = super::harness::registration("a", WITHOUT_DEFAULT).unwrap();
    registration.force = true;
    let outcome = register(&registry.state, &registry.engine, &registration);
    assert_eq!(registry.commit(outcome).unwrap().version.unwrap().get(), 2);
}

#[test]
fn a_different_schema_type_is_incompatible() {
    let mut registry = Registry::default();
    registry.register("a", "\"int\"").unwrap();
    let body = json!({ "schema": r#"{"type":"integer"}"#, "schemaType": "JSON" });
    let result = registry.check("a", None, body.clone()).unwrap();
    assert_eq!(result.messages.unwrap()[0], "Incompatible because of different schema type");
    assert_eq!(code(registry.register("a", body)), 40901);
}

#[test]
fn transitive_levels_check_every_version() {
    let mut registry = Registry::default();
    registry.configure(&scope("a"), &json!({ "compatibility": "NONE" })).unwrap();
    registry.register("a", "\"string\"").unwrap();
    registry.register("a", "\"int\"").unwrap();
    registry.configure(&scope("a"), &json!({ "compatibility": "BACKWARD" })).unwrap();
    assert!(registry.check("a", None, "\"long\"").unwrap().is_compatible);
    registry.configure(&scope("a"), &json!({ "compatibility": "BACKWARD_TRANSITIVE" })).unwrap();
    let result = registry.check("a", None, "\"long\"").unwrap();
    assert!(result.messages.as_ref().unwrap().contains(&"{oldSchemaVersion: 1}".to_owned()), "{result:?}");
}

#[test]
fn only_versions_in_the_same_compatibility_group_are_checked() {
    let mut registry = Registry::default();
    let with =
        |schema: &str, major: &str| json!({ "schema": schema, "metadata": { "properties": { "major": major } } });
    registry.configure(&scope("a"), &json!({ "compatibilityGroup": "major" })).unwrap();
    registry.register("a", with("\"int\"", "1")).unwrap();
    assert_eq!(registry.version_and_id("a", with("\"string\"", "2")).0, 2, "another major version may be incompatible");
    assert_eq!(code(registry.register("a", with("\"boolean\"", "2"))), 40901);
    assert_eq!(registry.version_and_id("a", with("\"long\"", "1")).0, 3);
}

#[test]
fn unknown_versions_are_errors_except_latest_of_an_unknown_subject() {
    let mut registry = Registry::default();
    assert!(registry.check("a", Some("latest"), "\"int\"").unwrap().is_compatible);
    assert!(registry.check("a", None, "\"int\"").unwrap().is_compatible);
    assert_eq!(code(registry.check("a", Some("1"), "\"int\"")), 40402);
    registry.register("a", "\"int\"").unwrap();
    assert_eq!(code(registry.check("a", Some("2"), "\"int\"")), 40402);
}

#[test]
fn a_verbose_check_reports_an_invalid_schema_as_incompatible() {
    let registry = Registry::default();
    let result = registry.check("a", None, "nonsense").unwrap();
    let messages = result.messages.unwrap_or_default();
    assert!(!result.is_compatible && messages[0].starts_with("Invalid schema of type AVRO"), "{messages:?}");
    assert_eq!(code(registry.check_with("a", None, "nonsense", false)), 42201);
}

#[test]
fn reserved_names_stay_reserved_and_unused() {
    let mut registry = Registry::default();
    registry.configure(&scope("a"), &json!({ "validateFields": true })).unwrap();
    let with = |schema: &str, names: &str| json!({ "schema": schema, "metadata": { "properties": { "confluent:reserved": names } } });
    registry.register("a", with(&record("A"), "x,y")).unwrap();
    let removed = registry.register("a", with(&record("A"), "x")).unwrap_err().to_string();
    assert!(removed.contains("RESERVED_FIELD_REMOVED") && removed.contains("validateFields: 'true'"), "{removed}");
    let used = registry.register("b", with(&record("A"), "a"));
    assert!(used.is_ok(), "`validateFields` is set only for subject `a`");
    let used = registry.register("a", with(&record("A"), "x,y,a")).unwrap_err().to_string();
    assert!(used.contains("FIELD_CONFLICTS_WITH_RESERVED_FIELD"), "{used}");
}

#[test]
fn a_check_inherits_from_the_previous_version_like_a_registration() {
    let mut registry = Registry::default();
    registry.configure(&scope("a"), &json!({ "compatibilityGroup": "major" })).unwrap();
    registry.register("a", json!({ "schema": "\"int\"", "metadata": { "properties": { "major": "1" } } })).unwrap();
    assert_eq!(code(registry.register("a", "\"string\"")), 40901, "the group is inherited from the previous version");
    assert!(!registry.check("a", None, "\"string\"").unwrap().is_compatible);
    let next = json!({ "schema": "\"string\"", "metadata": { "properties": { "major": "2" } } });
    assert!(registry.check("a", None, next).unwrap().is_compatible);

    registry.configure(&scope("b"), &json!({ "validateFields": true })).unwrap();
    let reserving = json!({ "schema": record("B"), "metadata": { "properties": { "confluent:reserved": "x" } } });
    registry.register("b", reserving).unwrap();
    assert!(registry.check("b", None, record("B")).unwrap().is_compatible, "the reserved names are inherited");
    assert!(registry.check("b", None, json!({})).unwrap().is_compatible, "the text is inherited");
}
