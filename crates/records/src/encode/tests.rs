//! Tests of the encoding of keys. Unless a test says otherwise, a generated Python package wrote the expected bytes.

use schema::{Document, Format, Source, Strictness};
use serde_json::{Value, json};

use super::Encoder;

/// The payload of a key in hexadecimal, or the error.
fn key(format: Format, schema: &str, value: &Value) -> String {
    let document = Document::parse(&Source::new(format, schema), Strictness::Strict).document;
    let encoder = Encoder::of(document.expect("the schema is valid"), 1, None).expect("the encoder is created");
    match encoder.write_key(value) {
        Ok(bytes) => bytes[5..].iter().map(|byte| format!("{byte:02x}")).collect(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn avro_keys_have_sorted_maps_and_minimal_decimals() {
    let schema = r#"{"type": "record", "name": "Key", "fields": [
        {"name": "m", "type": {"type": "map", "values": "int"}, "default": {"z": 1, "a": 2}},
        {"name": "dec", "type": {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2},
         "default": "\u0000\u0001"}]}"#;
    let given = json!({ "dec": "1.5", "m": { "b": 2, "é": 3, "a": 1, "B": 0 } });
    assert_eq!(key(Format::Avro, schema, &given), "0802420002610202620404c3a90600040096");
    assert_eq!(key(Format::Avro, schema, &json!({})), "04026104027a02000201");
}

#[test]
fn protobuf_keys_have_sorted_maps_and_a_oneof_at_its_lowest_number() {
    let schema = r#"syntax = "proto3"; message Key { oneof o { string s = 5; int32 n = 1; } map<string, int32> m = 2;
        map<uint64, string> u = 3; double d = 4; map<sint32, bool> i = 6; }"#;
    let given = json!({
        "i": { "1": true, "-1": false, "-2": true }, "d": 1, "u": { "10": "t", "9": "", "0": "z" },
        "m": { "b": 2, "a": 0, "": 1, "é": -1 }, "s": "x",
    });
    let expected = "002a01781202100112030a016112050a01621002120f0a02c3a910ffffffffffffffffff011a0312017a1a0208091a05080a\
                    12017421000000000000f03f32040803100132020801320408021001";
    assert_eq!(key(Format::Protobuf, schema, &given), expected);
    // `prost` omits -0.0, but not the zero of a `oneof`.
    assert_eq!(key(Format::Protobuf, schema, &json!({ "n": 0, "d": -0.0 })), "000800");
}

/// These bytes are derived from the source of `prost`.
#[test]
fn nested_protobuf_messages_follow_the_same_rules() {
    let schema = r#"syntax = "proto3"; import "google/protobuf/any.proto";
        message Key { map<int32, Key> m = 1; repeated int32 r = 2; google.protobuf.Any any = 3; }"#;
    let given = json!({ "any": { "@type": "type.googleapis.com/Key", "m": { "2": { "r": [1, 2] }, "1": {} } } });
    let found = key(Format::Protobuf, schema, &given);
    assert!(found.ends_with("120e0a0208010a080802120412020102"), "{found}");

    let schema = r#"syntax = "proto2"; message Key { required int32 id = 1; map<int32, int32> m = 2;
        repeated int32 r = 3; optional group G = 4 { optional int32 n = 1; } extensions 9; }
        extend Key { optional int32 more = 9; }"#;
    let key = |value: Value| key(Format::Protobuf, schema, &value);
    assert_eq!(key(json!({ "id": 0, "m": { "0": 0 }, "r": [1, 2], "g": { "n": 0 } })), "00080012001801180223080024");
    assert_eq!(key(json!({})), "`id`: it is missing, but generated services write required fields");
    assert_eq!(key(json!({ "id": 1, "[more]": 1 })), "`[more]`: generated services do not write extensions");
}
