//! Tests of schema references.

use serde_json::json;

use super::harness::{Registry, code, id, record, reference, registration, subject};
use crate::core::content::{Content, Contract, Reference, SchemaType};
use crate::core::decide::Deletion;
use crate::core::decide::register::register;
use crate::core::names::{Scope, Version, VersionSelector};
use crate::core::read::subjects::referenced_by;
use crate::core::record::{Record, SchemaValue};
use crate::core::response::Page;
use crate::core::state::Visibility;

const STATUS: &str = r#"{"type":"enum","name":"Status","symbols":["NEW"]}"#;
const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"s","type":"Status"}]}"#;

fn order(version: i64) -> serde_json::Value {
    json!({ "schema": ORDER, "references": [reference("Status", "status", version)] })
}

fn with_order() -> Registry {
    let mut registry = Registry::default();
    registry.register("status", STATUS).unwrap();
    registry.register("order", order(-1)).unwrap();
    registry
}

#[test]
fn the_latest_version_is_resolved_before_it_is_stored() {
    let mut registry = with_order();
    let response = registry.look_up("order", order(1)).unwrap();
    assert_eq!(response.references[0].version, 1);
    assert_eq!(registry.version_and_id("order", order(-1)), (1, 2));
    let found =
        referenced_by(&registry.state, &subject("status"), VersionSelector::Latest, Visibility::Live, Page::default());
    assert_eq!(found.unwrap(), [id(2)]);
}

#[test]
fn a_referenced_version_cannot_be_deleted() {
    let mut registry = with_order();
    for outcome in [
        registry.delete("status", Deletion::Soft).map(|_| ()),
        registry.delete_version("status", "1", Deletion::Soft).map(|_| ()),
    ] {
        let error = outcome.unwrap_err();
        assert_eq!(error.code(), 42206);
        assert!(error.to_string().contains("version 1 of subject 'order'"), "{error}");
    }
    registry.delete("order", Deletion::Soft).unwrap();
    registry.delete("status", Deletion::Soft).unwrap();
    assert_eq!(code(registry.delete("status", Deletion::Permanent)), 42206, "the deleted referrer can be read by id");
    registry.delete("order", Deletion::Permanent).unwrap();
    registry.delete("status", Deletion::Permanent).unwrap();
    assert_eq!(registry.state.size().schemas, 0);
}

#[test]
fn a_reference_must_have_the_same_schema_type() {
    let mut registry = Registry::default();
    registry.register("status", STATUS).unwrap();
    registry.register("text", "\"string\"").unwrap();
    for avro in ["status", "text"] {
        let schema = r#"{"type":"object","properties":{"s":{"$ref":"s.json"}}}"#;
        let body = json!({ "schema": schema, "schemaType": "JSON", "references": [reference("s.json", avro, 1)] });
        let error = registry.register("order", body).unwrap_err();
        assert_eq!(error.code(), 42201);
        assert!(error.to_string().contains("refer to a schema of type JSON"), "{error}");
    }
}

#[test]
fn unresolved_references_are_rejected_with_the_reason() {
    let mut registry = with_order();
    registry.register("gone", STATUS).unwrap();
    registry.delete("gone", Deletion::Soft).unwrap();
    let cases = [
        ("missing", 1, "the subject does not exist"),
        ("status", 7, "its latest versions are 1"),
        ("gone", 1, "the subject was deleted"),
        ("gone", -1, "the subject was deleted"),
    ];
    let before = registry.log.len();
    for (to, version, reason) in cases {
        let body = json!({ "schema": ORDER, "references": [reference("Status", to, version)] });
        let error = registry.register("x", body).unwrap_err();
        let text = error.to_string();
        assert_eq!(error.code(), 42201);
        let confluent = format!("No schema reference found for subject \"{to}\" and version {version}");
        assert!(text.contains(&confluent) && text.contains(reason), "{text}");
    }
    assert_eq!(code(registry.register("x", ORDER)), 42201, "an unknown type without a reference");
    assert_eq!(registry.log.len(), before);
}

#[test]
fn a_reference_that_is_deleted_after_the_dry_run_is_rejected() {
    let mut registry = with_order();
    registry.register("other", r#"{"type":"enum","name":"Other","symbols":["A"]}"#).unwrap();
    let body =
        json!({ "schema": r#"{"type":"array","items":"Other"}"#, "references": [reference("Other", "other", 1)] });
    let registration = registration("x", body).unwrap();
    assert!(register(&registry.state, &registry.engine, &registration).is_ok());
    registry.delete("other", Deletion::Soft).unwrap();
    assert_eq!(code(register(&registry.state, &registry.engine, &registration)), 42201);
}

#[test]
fn resolving_a_reference_cycle_from_another_registry_terminates() {
    let mut registry = Registry::default();
    for (name, other, number) in [("a", "b", 1), ("b", "a", 2)] {
        let body = json!({ "schema": record(name), "references": [reference(other, other, 1)] });
        let request = registration(name, body).unwrap().request;
        let content = Content::new(request.schema_type, &request.text.unwrap(), request.references, request.contract);
        let value = SchemaValue { id: id(number), content: content.into(), deleted: false };
        registry.append(&Record::Schema { subject: subject(name), version: Version::FIRST, value: Some(value) });
    }
    let body = json!({ "schema": r#"{"type":"array","items":"a"}"#, "references": [reference("a", "a", 1)] });
    assert_eq!(registry.version_and_id("c", body), (1, 3));
    let scope = Scope::Subject(subject("a"));
    assert!(registry.state.config(&scope).is_none());
    assert_eq!(code(registry.delete("a", Deletion::Soft)), 42206);
}

#[test]
fn references_within_a_subject_do_not_block_its_deletion() {
    let mut registry = Registry::default();
    registry.register("s", STATUS).unwrap();
    registry.configure(&super::harness::scope("s"), &json!({ "compatibility": "NONE" })).unwrap();
    registry.register("s", json!({ "schema": ORDER, "references": [reference("Status", "s", 1)] })).unwrap();
    assert_eq!(code(registry.delete_version("s", "1", Deletion::Soft)), 42206);
    registry.delete("s", Deletion::Soft).unwrap();
    registry.delete("s", Deletion::Permanent).unwrap();
    let removed: Vec<_> = registry.log.iter().filter(|entry| entry.value.is_none()).map(|entry| &entry.key).collect();
    assert!(String::from_utf8_lossy(removed[0]).contains("\"version\":2"), "the referring version is deleted first");
}

#[test]
fn a_failed_parse_of_a_stored_schema_is_not_cached() {
    let mut registry = Registry::default();
    let append = |registry: &mut Registry, name: &str, number: i64, text: &str, refers_to: &str| {
        let to = (!refers_to.is_empty()).then(|| Reference {
            name: refers_to.into(),
            subject: refers_to.into(),
            version: 1,
        });
        let content = Content::new(SchemaType::named(None), text, to.into_iter().collect(), Contract::default());
        let value = SchemaValue { id: id(number), content: content.into(), deleted: false };
        registry.append(&Record::Schema { subject: subject(name), version: Version::FIRST, value: Some(value) });
    };
    // Another registry may store a schema in non-canonical form.
    append(&mut registry, "a", 1, r#"{ "type": "array", "items": "b" }"#, "b");
    append(&mut registry, "b", 2, r#"{"type":"record","name":"other","fields":[]}"#, "");
    let array = |items: &str| json!({ "schema": format!(r#"{{"type":"array","items":"{items}"}}"#), "references": [reference("b", "b", 1)] });
    assert!(registry.look_up("a", array("other")).is_err(), "`a` cannot be parsed yet");
    append(&mut registry, "b", 2, r#"{"type":"record","name":"b","fields":[]}"#, "");
    assert_eq!(registry.look_up("a", array("b")).unwrap().id, Some(id(1)));
}
