//! Tests of registration, and of the assignment of versions and ids.

use serde_json::json;

use super::harness::{Registry, code, context, fields, id, record, registration, scope};
use crate::core::decide::Deletion;
use crate::core::decide::register::register;
use crate::core::state::Visibility;

#[test]
fn ids_are_sequential_and_shared_between_subjects() {
    let mut registry = Registry::default();
    assert_eq!(registry.version_and_id("a", fields(&["x"])), (1, 1));
    assert_eq!(registry.version_and_id("a", fields(&["x", "y"])), (2, 2));
    assert_eq!(registry.version_and_id("b", fields(&["x"])), (1, 1));
    assert_eq!(registry.version_and_id("a", fields(&["x"])), (1, 1));
    assert_eq!(registry.log.len(), 3);
}

#[test]
fn the_compatibility_check_of_a_dry_run_is_cached() {
    let mut registry = Registry::default();
    registry.register("a", fields(&["x"])).unwrap();
    let before = registry.engine.cached_comparisons();
    let extended = registration("a", fields(&["x", "y"])).unwrap();
    for _ in 0..2 {
        let decision = register(&registry.state, &registry.engine, &extended).unwrap();
        assert_eq!((decision.records.len(), registry.engine.cached_comparisons()), (1, before + 1));
    }
}

#[test]
fn equivalent_spellings_are_registered_once() {
    let mut registry = Registry::default();
    registry.register("a", record("A")).unwrap();
    let respelled = r#"{ "name": "A", "fields": [ {"type": {"type": "int"}, "name": "a"} ], "type": "record" }"#;
    assert_eq!(registry.version_and_id("a", respelled), (1, 1));
    assert_eq!(registry.log.len(), 1);
}

#[test]
fn the_order_of_attributes_and_aliases_does_not_matter() {
    let record = |rest: &str| format!(r#"{{"type":"record","name":"a.R",{rest}}}"#);
    let cases = [
        (
            r#""fields":[],"connect.version":1,"owner":{"a":1,"b":2}"#,
            r#""owner":{"b":2,"a":1},"connect.version":1,"fields":[]"#,
        ),
        (r#""fields":[],"aliases":["A","B"]"#, r#""fields":[],"aliases":["B","A"]"#),
        (
            r#""fields":[{"name":"p","type":{"type":"bytes","scale":2,"precision":9,"connect.name":"D","logicalType":"decimal"}}]"#,
            r#""fields":[{"name":"p","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2,"connect.name":"D"}}]"#,
        ),
    ];
    for (stored, requested) in cases {
        let mut registry = Registry::default();
        registry.register("a", record(stored)).unwrap();
        assert_eq!(registry.version_and_id("a", record(requested)), (1, 1), "{requested}");
        assert_eq!(registry.log.len(), 1, "{requested}");
        assert_eq!(registry.look_up("a", record(requested)).unwrap().id, Some(id(1)), "{requested}");
        let mut normalizing = registry.replayed();
        normalizing.configure(&scope("a"), &json!({ "normalize": true })).unwrap();
        assert_eq!(normalizing.version_and_id("a", record(requested)), (1, 1), "{requested}, normalised");
        assert_eq!(normalizing.look_up("a", record(requested)).unwrap().id, Some(id(1)), "{requested}, normalised");
    }
}

#[test]
fn a_text_that_is_a_schema_of_two_types_has_an_id_for_each() {
    let mut registry = Registry::default();
    let text = r#"{"type":"string","avro.java.string":"String"}"#;
    let json = || json!({ "schema": text, "schemaType": "JSON" });
    assert_eq!(registry.version_and_id("a", text), (1, 1));
    assert_eq!(registry.version_and_id("j", json()), (1, 2));
    assert_eq!(registry.version_and_id("a2", text), (1, 1));
    assert_eq!(registry.version_and_id("j2", json()), (1, 2));
}

#[test]
fn the_response_has_the_canonical_schema() {
    let mut registry = Registry::default();
    let response = registry.register("a", json!({ "schema": "{\"type\": \"string\"}" })).unwrap();
    let response = serde_json::to_value(response).unwrap();
    let expected = json!({
        "version": 1, "id": 1, "guid": "095d71cf-1255-6b9d-5e33-0ad575b3df5d", "schemaType": "AVRO",
        "schema": "\"string\""
    });
    assert_eq!(response, expected);
}

#[test]
fn versions_and_ids_survive_a_restart() {
    let mut registry = Registry::default();
    registry.register("a", fields(&["x"])).unwrap();
    registry.register("a", fields(&["x", "y"])).unwrap();
    registry.delete_version("a", "2", Deletion::Soft).unwrap();
    for mut restarted in [registry.replayed(), registry.compacted()] {
        assert_eq!(restarted.version_and_id("a", fields(&["x"])), (1, 1));
        assert_eq!(restarted.version_and_id("a", fields(&["z"])), (3, 3));
    }
}

#[test]
fn a_batch_has_the_same_effect_as_serial_requests() {
    let mut registry = Registry::default();
    let bodies = [fields(&["x"]), fields(&["x", "y"]), fields(&["x"]), fields(&["z"])];
    let mut draft = registry.state.clone();
    let mut records = Vec::new();
    for (position, body) in bodies.iter().enumerate() {
        let registration = registration(if position == 3 { "b" } else { "a" }, body.as_str()).unwrap();
        let decision = register(&draft, &registry.engine, &registration).unwrap();
        draft.apply_speculatively(&decision.records);
        records.extend(decision.records);
    }
    assert_eq!(registry.state.size().versions, 0, "speculative records must not change the original state");
    assert!(records.iter().all(|record| registry.append(record).is_none()));
    assert_eq!(registry.versions("a", Visibility::Live), [1, 2]);
    assert_eq!(registry.version_and_id("b", fields(&["z"])), (1, 3));
}

#[test]
fn a_requested_version_must_be_the_next_version() {
    let mut registry = Registry::default();
    assert_eq!(code(registry.register("a", json!({ "schema": "\"int\"", "version": 3 }))), 42201);
    assert_eq!(registry.version_and_id("a", json!({ "schema": "\"int\"", "version": 1 })), (1, 1));
    assert_eq!(
        registry.version_and_id("b", json!({ "schema": "\"int\"", "version": -1 })),
        (1, 2),
        "`confluent:version` is part of the identity"
    );
}

#[test]
fn a_requested_version_is_stored_in_the_metadata() {
    let mut registry = Registry::default();
    let response = registry.register("a", json!({ "schema": "\"int\"", "version": 1 })).unwrap();
    assert_eq!(response.metadata.unwrap().property("confluent:version"), Some("1"));
    assert_eq!(registry.version_and_id("a", "\"int\""), (1, 1), "a lookup ignores `confluent:version`");
    assert_eq!(registry.look_up("a", "\"int\"").unwrap().id, Some(id(1)));
}

#[test]
fn an_id_is_rejected_outside_import_mode() {
    let mut registry = Registry::default();
    let error = registry.register("a", json!({ "schema": "\"int\"", "id": 7 })).unwrap_err();
    assert_eq!(error.code(), 42205);
    assert!(error.to_string().starts_with("Subject a is not in import mode"), "{error}");
    assert!(registry.log.is_empty());
}

#[test]
fn invalid_schemas_are_rejected_and_not_stored() {
    let mut registry = Registry::default();
    let brackets = "[".repeat(1_000_000);
    for schema in ["", "{", "nonsense", r#"{"type":"record","name":"A"}"#, r#"[["int"],"string"]"#, &brackets] {
        let outcome = registry.register("a", schema);
        assert_eq!(code(outcome), 42201, "{}", schema.chars().take(40).collect::<String>());
    }
    let types = [("AVRO2", "\"int\""), ("JSON", "{"), ("PROTOBUF", "message {")];
    for (schema_type, schema) in types {
        let body = json!({ "schema": schema, "schemaType": schema_type });
        assert_eq!(code(registry.register("a", body)), 42201, "{schema_type}");
    }
    assert!(registry.log.is_empty());
}

#[test]
fn unknown_and_invalid_fields_are_rejected() {
    let mut registry = Registry::default();
    let cases = [
        (json!({ "schema": "\"int\"", "schemaTagsToAdd": [{ "tags": ["PII"] }] }), 422),
        (json!({ "schema": "\"int\"", "shema": "x" }), 422),
        (json!({ "schema": "\"int\"", "references": [{ "name": "a", "subject": "s", "version": 0 }] }), 42202),
        (json!({ "schema": "\"int\"", "references": [{ "name": "a" }] }), 400),
        (json!({ "schema": 5 }), 400),
        (json!([]), 400),
        (json!({ "schemaType": "AVRO" }), 42201),
        (json!({ "schema": "\"int\"", "id": 4_000_000_000_u64 }), 42205),
        (json!({ "schema": "\"int\"", "version": 4_000_000_000_u64 }), 42202),
        (json!({ "schema": "\"int\"", "ruleSet": { "domainRules": [{ "type": "CEL" }] } }), 42210),
    ];
    for (body, expected) in cases {
        assert_eq!(code(registry.register("a", body.clone())), expected, "{body}");
    }
    let empty = json!({
        "schema": "\"int\"", "references": [], "metadata": null, "ruleSet": { "domainRules": [] }, "version": -1,
        "schemaTagsToAdd": [], "subject": "a"
    });
    assert_eq!(registry.version_and_id("a", empty), (1, 1));
}

#[test]
fn new_schemas_are_rejected_when_the_ids_are_exhausted() {
    let mut registry = Registry::default();
    registry.set_mode(&scope("a"), "IMPORT").unwrap();
    registry.register("a", json!({ "schema": "\"int\"", "id": 2_147_483_647 })).unwrap();
    assert_eq!(registry.state.next_id(&context(".")), None);
    let error = registry.register("b", "\"string\"").unwrap_err();
    assert_eq!((error.code(), error.to_string().as_str()), (42205, "there are no more schema ids"));
    assert_eq!(registry.version_and_id("b", "\"int\"").0, 1, "an existing schema needs no new id");
}

#[test]
fn metadata_is_inherited_merged_and_part_of_the_identity() {
    let mut registry = Registry::default();
    let with = |owner: &str| json!({ "schema": "\"int\"", "metadata": { "properties": { "owner": owner } } });
    assert_eq!(registry.version_and_id("a", with("me")), (1, 1));
    assert_eq!(registry.version_and_id("a", with("you")), (2, 2));
    let inherited = registry.register("a", "\"long\"").unwrap();
    assert_eq!(inherited.metadata.unwrap().property("owner"), Some("you"));
    let config = json!({
        "defaultMetadata": { "properties": { "team": "all", "owner": "all" } },
        "overrideMetadata": { "properties": { "cost": "9" } },
    });
    registry.configure(&scope("b"), &config).unwrap();
    let merged = registry.register("b", with("me")).unwrap().metadata.unwrap();
    let values = ["team", "owner", "cost"].map(|name| merged.property(name));
    assert_eq!(values, [Some("all"), Some("me"), Some("9")]);
    let again = registry.version_and_id("b", with("me"));
    assert_eq!(again.0, 1, "the configured metadata is merged before the comparison");
}

#[test]
fn a_request_without_a_schema_reuses_the_previous_text() {
    let mut registry = Registry::default();
    registry.register("a", "\"int\"").unwrap();
    let body = json!({ "metadata": { "properties": { "owner": "me" } } });
    let response = registry.register("a", body.clone()).unwrap();
    assert_eq!(response.schema.as_deref(), Some("\"int\""));
    assert_eq!(response.version.unwrap().get(), 2);
    assert_eq!(code(registry.register("b", body)), 42201);
}

#[test]
fn registering_a_soft_deleted_schema_again_removes_its_old_version() {
    let mut registry = Registry::default();
    registry.register("a", "\"int\"").unwrap();
    registry.delete("a", Deletion::Soft).unwrap();
    assert_eq!(registry.version_and_id("a", "\"int\""), (2, 1));
    assert_eq!(registry.versions("a", Visibility::All), [2]);
    assert_eq!(registry.compacted().versions("a", Visibility::All), [2]);
}
