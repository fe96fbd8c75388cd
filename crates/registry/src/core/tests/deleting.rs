//! Tests of soft and permanent deletes.

use serde_json::json;

use super::harness::{Registry, code, fields, id, record, scope, subject};
use crate::core::decide::Deletion;
use crate::core::state::Visibility;

#[test]
fn a_soft_deleted_version_is_hidden_but_keeps_its_number_and_id() {
    let mut registry = Registry::default();
    registry.register("a", fields(&["x"])).unwrap();
    registry.register("a", fields(&["y"])).unwrap();
    registry.delete_version("a", "latest", Deletion::Soft).unwrap();
    assert_eq!(registry.versions("a", Visibility::Live), [1]);
    assert_eq!(registry.versions("a", Visibility::Deleted), [2]);
    assert!(registry.state.schema(&super::harness::context("."), id(2)).is_some());
    assert_eq!(registry.version_and_id("a", fields(&["z"])), (3, 3));
    let size = registry.state.size();
    assert_eq!((size.subjects, size.versions, size.schemas), (1, 2, 3));
}

#[test]
fn each_invalid_delete_has_its_own_error_code() {
    let mut registry = Registry::default();
    assert_eq!(code(registry.delete("a", Deletion::Soft)), 40401);
    assert_eq!(code(registry.delete("a", Deletion::Permanent)), 40401);
    assert_eq!(code(registry.delete_version("a", "1", Deletion::Soft)), 40401);
    registry.register("a", record("A")).unwrap();
    assert_eq!(code(registry.delete_version("a", "2", Deletion::Soft)), 40402);
    assert_eq!(code(registry.delete_version("a", "0", Deletion::Soft)), 42202);
    assert_eq!(code(registry.delete("a", Deletion::Permanent)), 40405);
    assert_eq!(code(registry.delete_version("a", "1", Deletion::Permanent)), 40407);
    registry.delete_version("a", "1", Deletion::Soft).unwrap();
    assert_eq!(code(registry.delete_version("a", "1", Deletion::Soft)), 40406);
    assert_eq!(code(registry.delete("a", Deletion::Soft)), 40404);
    registry.delete("a", Deletion::Permanent).unwrap();
    assert_eq!(code(registry.delete("a", Deletion::Permanent)), 40401);
    let again = registry.version_and_id("a", record("A"));
    assert_eq!(again, (1, 2), "the id of a deleted schema is not reused");
}

#[test]
fn a_permanent_delete_removes_the_settings_of_the_subject() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    registry.configure(&scope("a"), &json!({ "compatibility": "NONE" })).unwrap();
    registry.set_mode(&scope("a"), "READWRITE").unwrap();
    registry.delete("a", Deletion::Soft).unwrap();
    assert!(registry.state.config(&scope("a")).is_some());
    registry.delete("a", Deletion::Permanent).unwrap();
    assert!(registry.state.config(&scope("a")).is_none() && registry.state.mode(&scope("a")).is_none());
}

#[test]
fn a_subject_that_was_deleted_can_be_compacted_away() {
    let mut registry = Registry::default();
    registry.register("a", fields(&["x"])).unwrap();
    registry.register("a", fields(&["y"])).unwrap();
    registry.delete("a", Deletion::Soft).unwrap();
    assert_eq!(registry.compacted().versions("a", Visibility::Live), [0; 0]);
    registry.delete("a", Deletion::Permanent).unwrap();
    assert!(registry.state.subject(&subject("a")).is_none());
    assert_eq!(registry.compacted().state.size().schemas, 0);
}

#[test]
fn deleted_ids_are_not_reused_after_compaction() {
    let mut registry = Registry::default();
    for name in ["a", "b", ":.c:a"] {
        registry.register(name, record(&format!("R{}", name.len()))).unwrap();
    }
    registry.register("b", fields(&["x"])).unwrap_err();
    registry.register("d", fields(&["x"])).unwrap();
    for name in [":.c:a", "d"] {
        registry.delete(name, Deletion::Soft).unwrap();
        registry.delete(name, Deletion::Permanent).unwrap();
        registry = registry.compacted();
    }
    assert_eq!(registry.version_and_id("d", fields(&["y"])), (1, 3));
    assert_eq!(registry.version_and_id(":.c:d", fields(&["y"])), (1, 2));
    // Delete a single version, and then a subject without the highest id, which needs no new `HighestIds` record.
    registry.delete_version("d", "1", Deletion::Soft).unwrap();
    registry.delete_version("d", "1", Deletion::Permanent).unwrap();
    let written = registry.log.len();
    registry.delete("a", Deletion::Soft).unwrap();
    registry.delete("a", Deletion::Permanent).unwrap();
    assert_eq!(registry.log.len(), written + 2);
    assert_eq!(registry.compacted().version_and_id("d", fields(&["z"])), (1, 4));
}

#[test]
fn ids_of_versions_replaced_by_an_import_are_not_reused() {
    let mut registry = Registry::default();
    registry.register("a", fields(&["x"])).unwrap();
    registry.register("a", fields(&["y"])).unwrap();
    registry.delete("a", Deletion::Soft).unwrap();
    registry.set_mode(&scope("a"), "IMPORT").unwrap();
    registry = registry.compacted();
    registry.register("a", json!({ "schema": record("A"), "id": 1, "version": 1 })).unwrap();
    assert_eq!(registry.compacted().version_and_id("b", fields(&["z"])), (1, 3));
    registry.register("a", json!({ "schema": record("B"), "id": 9, "version": 2 })).unwrap();
    registry.delete_version("a", "2", Deletion::Soft).unwrap();
    registry.register("a", json!({ "schema": record("C"), "id": 5, "version": 2 })).unwrap();
    assert_eq!(registry.compacted().version_and_id("b", fields(&["z"])), (1, 10));
}
