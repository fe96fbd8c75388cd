//! Tests of type changes, including every pair of scalar types.

use super::{breaking, render, risky};

const GENERAL: &[&str] = &["int32", "int64", "uint32", "uint64", "bool", "E"];
const GROUPS: &[&[&str]] = &[
    // Varints, which a narrower type truncates.
    GENERAL,
    // ZigZag varints: 1 is encoded as 2.
    &["sint32", "sint64"],
    // Length-delimited bytes.
    &["string", "bytes"],
    // Four bytes, which a float interprets differently.
    &["fixed32", "sfixed32"],
    &["fixed64", "sfixed64"],
    &["float"],
    &["double"],
];

/// Pairs of a reader's and a writer's type, in which the reader can represent every value of the writer.
const WIDER: &[(&str, &str)] = &[
    ("int64", "int32"),
    ("int64", "uint32"),
    ("uint64", "uint32"),
    ("int32", "bool"),
    ("int64", "bool"),
    ("uint32", "bool"),
    ("uint64", "bool"),
    // An enum is encoded as an `int32`.
    ("int32", "E"),
    ("int64", "E"),
    ("sint64", "sint32"),
    ("bytes", "string"),
];

fn message(kind: &str) -> String {
    format!("message M {{ {kind} a = 1; }} enum E {{ Z = 0; }}")
}

#[test]
fn scalars_are_compatible_only_with_the_same_encoding() {
    let all: Vec<_> =
        GROUPS.iter().enumerate().flat_map(|(group, kinds)| kinds.iter().map(move |kind| (group, *kind))).collect();
    for (reader_group, reader) in &all {
        for (writer_group, writer) in &all {
            let found = breaking(&message(reader), &message(writer));
            if reader_group == writer_group {
                assert_eq!(found, [""; 0], "{writer} as {reader}");
                // A change that Confluent accepts but that can truncate values is a hazard.
                let loses = reader != writer && !WIDER.contains(&(*reader, *writer));
                let hazard: &[&str] = if loses { &["FIELD_SCALAR_TYPE_CHANGED #/M/1"] } else { &[] };
                assert_eq!(risky(&message(reader), &message(writer)), hazard, "{writer} as {reader}");
            } else {
                assert_eq!(found, ["FIELD_SCALAR_KIND_CHANGED #/M/1"], "{writer} as {reader}");
            }
        }
    }
}

#[test]
fn scalars_messages_and_maps_are_mutually_incompatible() {
    let kinds = ["int32", "bytes", "N", "map<string, int32>"];
    let text = |kind: &str| format!("message M {{ {kind} a = 1; }} message N {{}}");
    for reader in kinds {
        for writer in kinds {
            let found = breaking(&text(reader), &text(writer));
            match (reader, writer) {
                _ if reader == writer => assert_eq!(found, [""; 0]),
                ("int32", "bytes") | ("bytes", "int32") => assert_eq!(found, ["FIELD_SCALAR_KIND_CHANGED #/M/1"]),
                _ => assert_eq!(found, ["FIELD_KIND_CHANGED #/M/1"], "{writer} as {reader}"),
            }
        }
    }
}

#[test]
fn groups_and_messages_are_incompatible() {
    // A group is delimited by start and end tags, whereas a message has a length prefix.
    let group = "syntax = \"proto2\"; message M { optional group N = 1 { optional int32 a = 1; } }";
    let message = "syntax = \"proto2\"; message M { optional N n = 1; message N { optional int32 a = 1; } }";
    assert_eq!(breaking(group, message), ["FIELD_KIND_CHANGED #/M/1"]);
    assert_eq!(breaking(message, group), ["FIELD_KIND_CHANGED #/M/1"]);
    assert_eq!(breaking(group, group), [""; 0]);
}

#[test]
fn keys_and_values_of_maps_are_compared() {
    let key = |kind| format!("map<{kind}, int32> a = 1;");
    let value = |kind| format!("map<string, {kind}> a = 1;");
    assert_eq!(breaking(&key("string"), &key("int32")), ["FIELD_SCALAR_KIND_CHANGED #/M/1"]);
    assert_eq!((breaking(&key("int32"), &key("int64")), risky(&key("int32"), &key("int64")).len()), (vec![], 1));
    assert_eq!(risky(&key("int64"), &key("int32")), [""; 0]);
    assert_eq!(breaking(&value("string"), &value("int32")), ["FIELD_SCALAR_KIND_CHANGED #/M/1"]);
    assert_eq!(breaking(&value("M"), &value("int32")), ["FIELD_KIND_CHANGED #/M/1"]);
    assert_eq!(breaking(&value("int32"), &value("int32")), [""; 0]);
}

#[test]
fn a_different_message_type_is_breaking_regardless_of_its_fields() {
    let text = |kind| format!("message M {{ {kind} a = 1; message C {{}} }} message A {{}} message B {{}}");
    assert_eq!(breaking(&text("A"), &text("B")), ["FIELD_NAMED_TYPE_CHANGED #/M/1"]);
    assert_eq!(breaking(&text("C"), &text("B")), ["FIELD_NAMED_TYPE_CHANGED #/M/1"]);
    assert_eq!(breaking(&text("C"), &text(".M.C")), [""; 0]);
}

#[test]
fn a_different_enum_type_is_a_hazard() {
    let text = |kind| format!("message M {{ {kind} a = 1; }} enum E {{ A = 0; }} enum F {{ B = 0; }}");
    assert_eq!(
        (breaking(&text("E"), &text("F")), risky(&text("E"), &text("F"))),
        (vec![], vec!["FIELD_ENUM_CHANGED #/M/1".to_owned()])
    );
}

#[test]
fn map_changes_are_reported_on_the_declared_field() {
    insta::assert_snapshot!(render("map<int32, bytes> a = 1;", "map<string, int32> a = 1;"));
}
