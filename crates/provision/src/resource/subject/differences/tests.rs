//! Tests that a schema diff reports exactly the changed elements.

use schema::{Document, Format, Source, Strictness};

use super::{Difference, between, title};

fn document(format: Format, text: &str) -> Document {
    Document::parse(&Source::new(format, text), Strictness::Strict).document.unwrap_or_else(|| panic!("{text}"))
}

/// One line for each difference, with the sign that a plan shows.
fn diff(format: Format, old: &str, new: &str) -> Vec<String> {
    let line = |difference: &Difference| match difference {
        Difference::Added(what) => format!("+ {what}"),
        Difference::Removed(what) => format!("- {what}"),
        Difference::Changed(what) => format!("~ {what}"),
    };
    between(&document(format, old), &document(format, new)).iter().map(line).collect()
}

#[test]
fn avro_fields_and_attributes_are_reported_by_path() {
    let old = r#"{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"string"},{"name":"n","type":"int"},
        {"name":"at","type":{"type":"record","name":"Place","fields":[{"name":"city","type":"string"}]}}]}"#;
    let new = r#"{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"string","doc":"Its number."},
        {"name":"n","type":"long","default":0},
        {"name":"at","type":{"type":"record","name":"Place","fields":[{"name":"zip","type":["null","string"],"default":null}]}}]}"#;
    assert_eq!(
        diff(Format::Avro, old, new),
        ["+ id.doc: \"Its number.\"", "~ n: int -> long = 0", "+ at.zip: null | string = null", "- at.city: string"]
    );
}

#[test]
fn protobuf_statements_are_reported_by_message() {
    let old = "syntax = \"proto3\";\npackage lab;\nmessage Bill { string note = 2; oneof way { int32 a = 3; } }\n";
    let new = "syntax = \"proto3\";  // the same\npackage lab;\n\nmessage Bill {\n  string note = 2;\n  int64 weight = 4;\n  \
               oneof way { int32 a = 3; }\n}\nenum Kind { NONE = 0; }\n";
    assert_eq!(diff(Format::Protobuf, old, new), ["+ Bill.weight: int64 = 4", "+ Kind: enum", "+ Kind.NONE: = 0"]);
}

#[test]
fn json_schema_keywords_are_reported_by_path() {
    let old = r#"{"type":"object","properties":{"page":{"type":"string"}},"required":["page"]}"#;
    let new = "{\n  \"type\": \"object\",\n  \"properties\": { \"page\": { \"type\": \"string\" }, \"at\": { \"type\": \"integer\" } },\n\
         \"required\": [\"page\", \"at\"]\n}";
    assert_eq!(
        diff(Format::Json, old, new),
        ["+ properties.at.type: \"integer\"", "~ required: [\"page\"] -> [\"page\",\"at\"]"]
    );
}

#[test]
fn formatting_is_not_a_difference() {
    let order = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;
    assert_eq!(diff(Format::Avro, order, &order.replace(',', ",\n  ")), [""; 0]);
    let two = r#"{"type":"record","name":"Order","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}"#;
    let swapped = two.replace(r#""a""#, r#""x""#).replace(r#""b""#, r#""a""#).replace(r#""x""#, r#""b""#);
    assert_eq!(diff(Format::Avro, two, &swapped), ["~ the order of its elements"]);
}

#[test]
fn a_schema_has_a_title() {
    assert_eq!(title("\"string\"", Format::Avro), "string");
    assert_eq!(title("{", Format::Avro), "(not JSON)");
    assert_eq!(
        title(r#"{"type":"record","name":"a.B","fields":[{"name":"x","type":"int"}]}"#, Format::Avro),
        "a.B (1 field)"
    );
    assert_eq!(title("syntax = \"proto3\";\nmessage A {}\n", Format::Protobuf), "Protobuf (2 lines)");
}
