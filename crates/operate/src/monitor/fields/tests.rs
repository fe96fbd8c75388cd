//! Tests the field lists of each schema format, including recursive and very large schemas.

use monitoring::SchemaFields;
use schema::{Document, Format, Source, Strictness};
use serde_json::json;

fn parse(format: Format, text: &str) -> SchemaFields {
    super::of(&Document::parse(&Source::new(format, text), Strictness::Lenient).or_reason().unwrap())
}

fn rows(format: Format, text: &str) -> Vec<String> {
    let row = |field: monitoring::SchemaField| {
        let parts = [
            field.type_name,
            field.default.unwrap_or_default(),
            field.symbols.join(" "),
            field.notes.join(", "),
            field.doc,
        ];
        format!("{}: {}", field.path, parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("; "))
    };
    parse(format, text).fields.into_iter().map(row).collect()
}

#[test]
fn avro_records_are_expanded_except_inside_themselves() {
    let record = |name: &str| json!({ "type": "record", "name": name, "fields": [{ "name": "id", "type": "int" }] });
    let schema = json!({ "type": "record", "name": "Tree", "fields": [
        { "name": "next", "type": ["null", "Tree"], "default": null, "doc": "The sibling." },
        { "name": "by", "type": [record("A"), record("B")] },
        { "name": "tags", "type": { "type": "map", "values": { "type": "array", "items": "A" } } },
    ] });
    let expected = [
        "next: null | Tree; null; recursive; The sibling.",
        "by: A | B",
        "by(A).id: int",
        "by(B).id: int",
        "tags: map<array<A>>",
        "tags.*[].id: int",
    ];
    assert_eq!(rows(Format::Avro, &schema.to_string()), expected);
}

#[test]
fn protobuf_comments_are_the_documentation() {
    let schema = "syntax = \"proto3\";
message Tree {
  enum Colour { RED = 0; BLUE = 1; }
  message Leaf { optional int32 size = 1; }
  // The subtrees,
  // in order.
  repeated Tree children = 1;
  map<string, Leaf> leaves = 2; // By name.
  oneof paint { Colour colour = 3; }
}";
    let expected = [
        "children: repeated Tree; field 1, recursive; The subtrees, in order.",
        "leaves: map<string, Leaf>; field 2; By name.",
        "leaves.*.size: optional int32; field 1",
        "colour: enum Colour; RED BLUE; field 3, oneof paint",
    ];
    assert_eq!(rows(Format::Protobuf, schema), expected);
}

#[test]
fn json_schema_references_and_alternatives_are_followed() {
    let schema = r##"{ "type": "object", "required": ["size"],
        "definitions": { "size": { "type": "integer", "minimum": 0, "default": 1, "description": "In bytes." } },
        "properties": {
            "size": { "$ref": "#/definitions/size" },
            "children": { "type": "array", "items": { "$ref": "#" } },
            "owner": { "oneOf": [{ "type": "null" }, { "type": "object", "properties": { "role": { "enum": ["a"] } } }] }
        } }"##;
    let expected = [
        "size: integer; 1; required, minimum 0; In bytes.",
        "children: array<object>; recursive",
        "owner: null | object",
        "owner.role: enum; \"a\"; in one alternative",
    ];
    assert_eq!(rows(Format::Json, schema), expected);
}

#[test]
fn every_part_of_all_of_restricts_a_field() {
    let schema = r#"{ "properties": {
        "size": { "allOf": [{ "type": "number", "maximum": 100 }, { "type": "integer", "maximum": 10 }] },
        "kind": { "allOf": [{ "enum": ["a", "b"] }], "const": "a" }
    } }"#;
    assert_eq!(rows(Format::Json, schema), ["size: integer; maximum 100, maximum 10", "kind: enum; \"a\""]);
}

#[test]
fn exponentially_many_paths_are_truncated() {
    let mut schema = json!({ "type": "record", "name": "R0", "fields": [] });
    for level in 1..25 {
        let fields = json!([{ "name": "a", "type": schema }, { "name": "b", "type": format!("R{}", level - 1) }]);
        schema = json!({ "type": "record", "name": format!("R{level}"), "fields": fields });
    }
    let found = parse(Format::Avro, &schema.to_string());
    assert!(found.is_truncated && found.fields.len() == super::MAX_FIELDS);
}
