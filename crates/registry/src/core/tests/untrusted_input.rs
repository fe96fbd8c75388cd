//! Tests with unusual names, oversized input, and logs that other registries wrote.

use serde_json::json;

use super::harness::{Registry, code, describe, id, record, reference, registration, scope, subject};
use crate::core::decide::Deletion;
use crate::core::names::{Context, SchemaId, Version};
use crate::core::record::{Position, Record, SchemaValue};
use crate::core::state::{Conflict, State, Visibility};

#[test]
fn unusual_subject_names_are_stored_unchanged() {
    let long = "n".repeat(10_000);
    for name in ["50%", "%s%n", "a\"b", "a'b", "a\\b", "", "*", "日本", "a/b", "..", "a b", "{}", &long, ":.x:50%\""]
    {
        let mut registry = Registry::default();
        registry.register(name, record("A")).unwrap();
        let incompatible = r#"{"type":"record","name":"A","fields":[{"name":"b","type":"string"}]}"#;
        assert_eq!(code(registry.register(name, incompatible)), 40901, "{name}");
        let restarted = registry.compacted();
        assert_eq!(restarted.versions(name, Visibility::Live), [1], "{name}");
        assert_eq!(registry.delete(name, Deletion::Soft).unwrap(), [Version::FIRST]);
    }
}

#[test]
fn invalid_subject_names_are_rejected_with_a_short_message() {
    let long = "n".repeat(100_000);
    for name in ["a\nb", "\t", "a\u{0}", "__GLOBAL", "__EMPTY", ":.x", &long] {
        let error = registration(name, "\"int\"").unwrap_err();
        assert_eq!(error.code(), 42208, "{name:?}");
        assert!(error.to_string().len() < 1000);
    }
}

fn content(schema: &str) -> std::sync::Arc<crate::core::content::Content> {
    let request = registration("a", schema).unwrap().request;
    crate::core::content::Content::new(request.schema_type, schema, Vec::new(), request.contract).into()
}

fn value(number: i64, schema: &str) -> SchemaValue {
    SchemaValue { id: id(number), content: content(schema), deleted: false }
}

#[test]
fn a_second_schema_for_an_id_is_not_applied() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    let conflicting =
        Record::Schema { subject: subject("b"), version: Version::FIRST, value: Some(value(1, &record("B"))) };
    let conflict = Conflict::IdTaken { subject: subject("b"), version: Version::FIRST, id: SchemaId::FIRST };
    assert_eq!(registry.append(&conflicting), Some(conflict));
    assert!(registry.state.subject(&subject("b")).is_none());
    assert_eq!(registry.look_up("a", record("A")).unwrap().id, Some(id(1)));
}

#[test]
fn adopts_a_log_that_another_registry_wrote() {
    let mut registry = Registry::default();
    let key = br#"{"subject":"a","version":1,"magic":1,"keytype":"SCHEMA"}"#;
    let text = r#"{\"fields\":[{\"name\":\"a\",\"type\":\"int\"}],\"name\":\"A\",\"type\":\"record\"}"#;
    let value = format!(r#"{{"subject":"a","version":1,"id":7,"schema":"{text}","deleted":false,"new":[1]}}"#);
    let read = Record::parse(Some(key), Some(value.as_bytes())).unwrap();
    registry.state.apply(key, read, Position::default());
    let found = registry.look_up("a", record("A")).unwrap();
    assert_eq!(found.id, Some(id(7)));
    assert!(found.schema.unwrap().starts_with(r#"{"fields""#), "a stored text is not rewritten");
    assert_eq!(registry.version_and_id("a", record("A")), (1, 7));
    assert_eq!(registry.version_and_id("b", "\"int\""), (1, 8));
    let removal = Record::Schema { subject: subject("a"), version: Version::FIRST, value: None };
    let foreign = registry.state.foreign_keys(&removal.encode().unwrap());
    assert_eq!(foreign, [key.to_vec()], "the tombstone must repeat the original key bytes");
    registry.state.apply(key, Record::parse(Some(key), None).unwrap(), Position::default());
    assert!(registry.state.foreign_keys(&removal.encode().unwrap()).is_empty());
}

#[test]
fn a_compacted_log_gives_the_same_state() {
    let mut registry = Registry::default();
    for name in ["a", "b", ":.x:a"] {
        registry.register(name, record("A")).unwrap();
        registry.register(name, super::harness::fields(&["q"])).unwrap_err();
        registry.register(name, r#"{"type":"record","name":"A","fields":[]}"#).unwrap();
    }
    registry.delete_version("a", "1", Deletion::Soft).unwrap();
    registry.delete("b", Deletion::Soft).unwrap();
    assert_eq!(describe(&registry.compacted().state), describe(&registry.state));
    assert_eq!(describe(&registry.replayed().state), describe(&registry.state));
}

#[test]
fn an_empty_state_has_the_default_context_and_starts_at_the_first_id() {
    let state = State::default();
    assert_eq!(state.contexts().len(), 1);
    assert_eq!(state.next_id(&super::harness::context(".y")), Some(SchemaId::FIRST));
}

#[test]
fn error_messages_truncate_long_input() {
    let long = "x".repeat(100_000);
    let mut registry = Registry::default();
    let errors = [
        registry.configure(&scope("a"), &json!({ "compatibility": long })).unwrap_err(),
        registry.configure(&scope("a"), &json!({ "compatibilityPolicy": long })).unwrap_err(),
        registry.configure(&scope("a"), &json!({ "normalize": long })).unwrap_err(),
        registry.configure(&scope("a"), &json!({ "alias": long })).unwrap_err(),
        registry.register("a", json!({ "schema": "\"int\"", "schemaType": long })).unwrap_err(),
        registry.register("a", json!({ "schema": "\"int\"", "references": [reference(&long, "b", 1)] })).unwrap_err(),
        format!(".{long}:x").parse::<Context>().unwrap_err(),
    ];
    for error in errors {
        assert!(error.to_string().len() < 1000, "{:.200}", error.to_string());
    }
}

#[test]
fn the_error_for_an_out_of_range_version_quotes_it() {
    let error = registration("a", json!({ "schema": "\"int\"", "version": 3_000_000_000_i64 })).unwrap_err();
    assert!(error.to_string().starts_with("The specified version '3000000000' is not"), "{error}");
}
