//! Tests of import mode, in which requests supply ids and versions.

use serde_json::{Value, json};

use super::harness::{Registry, code, context, id, reference, scope};
use crate::core::decide::Deletion;
use crate::core::state::Visibility;

fn import(schema: &str, id: i64, version: i64) -> Value {
    json!({ "schema": schema, "id": id, "version": version })
}

fn importing(name: &str) -> Registry {
    let mut registry = Registry::default();
    registry.set_mode(&scope(name), "IMPORT").unwrap();
    registry
}

#[test]
fn an_import_keeps_ids_and_versions_without_a_compatibility_check() {
    let mut registry = importing("a");
    assert_eq!(registry.version_and_id("a", import("\"int\"", 40, 7)), (7, 40));
    assert_eq!(
        registry.version_and_id("a", import("\"string\"", 12, 3)),
        (3, 12),
        "an import may be incompatible and out of order"
    );
    assert_eq!(registry.version_and_id("a", json!({ "schema": "\"bytes\"", "id": 41 })), (8, 41));
    assert_eq!(registry.versions("a", Visibility::Live), [3, 7, 8]);
    assert_eq!(registry.state.highest_id(&context(".")), Some(id(41)));
    assert_eq!(registry.compacted().version_and_id("a", import("\"int\"", 40, 7)), (7, 40));
}

#[test]
fn an_import_is_idempotent() {
    let mut registry = importing("a");
    registry.register("a", import("\"int\"", 40, 7)).unwrap();
    let before = registry.log.len();
    assert_eq!(registry.version_and_id("a", import("\"int\"", 40, 7)), (7, 40));
    assert_eq!(registry.log.len(), before);
}

#[test]
fn an_import_with_a_conflicting_id_is_rejected() {
    let mut registry = importing("a");
    registry.register("a", import("\"int\"", 40, 7)).unwrap();
    let error = registry.register("a", import("\"string\"", 40, 8)).unwrap_err();
    assert_eq!(error.code(), 42205);
    assert!(error.to_string().starts_with("Overwrite new schema with id 40 is not permitted"), "{error}");
    assert_eq!(registry.versions("a", Visibility::Live), [7]);
}

#[test]
fn an_import_may_give_a_schema_a_second_id() {
    let mut registry = importing("a");
    registry.register("a", import("\"int\"", 40, 7)).unwrap();
    assert_eq!(registry.version_and_id("a", import("\"int\"", 41, 8)), (8, 41));
    for registry in [registry.replayed(), registry.compacted(), registry] {
        assert_eq!(registry.versions("a", Visibility::Live), [7, 8]);
    }
}

#[test]
fn an_import_replaces_an_existing_version() {
    let mut registry = importing("a");
    registry.register("a", import("\"int\"", 40, 1)).unwrap();
    assert_eq!(registry.version_and_id("a", import("\"string\"", 41, 1)), (1, 41));
    for mut registry in [registry.replayed(), registry.compacted(), registry] {
        assert_eq!(registry.versions("a", Visibility::All), [1]);
        assert_eq!(registry.look_up("a", "\"string\"").unwrap().id, Some(id(41)));
        assert_eq!(code(registry.look_up("a", "\"int\"")), 40403);
        registry.set_mode(&scope("b"), "READWRITE").unwrap();
        assert_eq!(registry.version_and_id("b", "\"bytes\""), (1, 42), "no id is reused");
    }
}

#[test]
fn a_schema_without_an_id_is_not_imported() {
    let mut registry = importing("a");
    let error = registry.register("a", "\"int\"").unwrap_err();
    assert_eq!(error.code(), 42205);
    assert!(error.to_string().starts_with("Subject a is not in read-write mode"), "{error}");
    assert_eq!(code(registry.register("b", import("\"int\"", 1, 1))), 42205, "other subjects are not in import mode");
}

#[test]
fn entering_import_mode_clears_soft_deleted_versions() {
    let mut registry = Registry::default();
    registry.register("a", "\"int\"").unwrap();
    registry.delete("a", Deletion::Soft).unwrap();
    registry.set_mode(&scope("a"), "IMPORT").unwrap();
    assert_eq!(registry.versions("a", Visibility::All), [0; 0]);
    assert_eq!(registry.version_and_id("a", import("\"string\"", 1, 1)), (1, 1));
    assert_eq!(registry.compacted().versions("a", Visibility::All), [1]);
    let kinds: Vec<_> = registry.log.iter().map(|entry| String::from_utf8_lossy(&entry.key).into_owned()).collect();
    assert!(kinds.contains(&r#"{"keytype":"CLEAR_SUBJECT","subject":"a","magic":0}"#.to_owned()), "{kinds:?}");
}

#[test]
fn an_imported_schema_may_reference_a_soft_deleted_version() {
    let mut registry = Registry::default();
    registry.register("status", r#"{"type":"enum","name":"Status","symbols":["NEW"]}"#).unwrap();
    registry.delete("status", Deletion::Soft).unwrap();
    registry.set_mode(&scope("order"), "IMPORT").unwrap();
    let order = r#"{"type":"record","name":"Order","fields":[{"name":"s","type":"Status"}]}"#;
    let body = json!({ "schema": order, "id": 9, "version": 1, "references": [reference("Status", "status", 1)] });
    assert_eq!(registry.version_and_id("order", body), (1, 9));
}
