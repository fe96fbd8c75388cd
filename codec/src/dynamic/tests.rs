//! Tests the conversion in both directions. `topology-records` tests the messages of the command line.

use serde_json::{Value, json};

use super::{Dialect, JsonCodec, Time};
use crate::encode;

const SCHEMA: &str = r#"{"type": "record", "name": "lab.Sale", "fields": [
    {"name": "id", "type": {"type": "fixed", "name": "Id", "size": 16, "logicalType": "uuid"}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "tax", "type": {"type": "fixed", "name": "Tax", "size": 3, "logicalType": "decimal", "precision": 5, "scale": 1}},
    {"name": "note", "type": ["null", "string"], "default": null},
    {"name": "means", "type": ["null", "string", {"type": "enum", "name": "Means", "symbols": ["CASH", "CARD"]}], "default": null},
    {"name": "pieces", "type": {"type": "map", "values": {"type": "array", "items": "int"}}, "default": {}}]}"#;

fn sale(more: &str) -> Value {
    let text = format!(
        r#"{{"id": "00112233-4455-6677-8899-aabbccddeeff", "at": "2026-01-01T00:00:00.000Z", "price": "-12.50", "tax": "-0.7"{more}}}"#
    );
    serde_json::from_str(&text).expect("it is JSON")
}

#[test]
fn an_encoded_value_decodes_to_the_same_json() {
    let schema = JsonCodec::parse(SCHEMA).expect("it is a schema");
    for more in ["", r#", "note": "tea", "means": {"lab.Means": "CARD"}, "pieces": {"a": [1, -2], "b": []}"#] {
        let (input, bytes) = (sale(more), schema.encode(&sale(more)).expect("it fits"));
        let decoded: Value =
            serde_json::from_str(&schema.decode::<String>(&bytes).expect("it is a record")).expect("it is JSON");
        let members = input.as_object().expect("it is an object").iter();
        assert!(members.into_iter().all(|(name, value)| decoded[name] == *value), "{decoded}");
    }
}

#[test]
fn a_mismatch_names_its_path() {
    let schema = JsonCodec::parse(SCHEMA).expect("it is a schema");
    let error = |more| schema.encode(&sale(more)).expect_err("it does not fit").to_string();
    assert_eq!(error(r#", "pieces": {"a": [1, "x"]}"#), "`pieces.a[1]`: expected int, found `\"x\"`");
    assert_eq!(error(r#", "means": "CARD""#), "`means`: expected an object that names one of null, string, lab.Means");
    assert_eq!(error(r#", "means": {"Means": "GOLD"}"#), "`means`: expected one of CASH, CARD, found `\"GOLD\"`");
    let unknown = "there is no field `nite`, only id, at, price, tax, note, means, pieces";
    assert_eq!(error(r#", "nite": "tea""#), unknown);
    assert_eq!(error(r#", "tax": "900000.0""#), "`tax`: expected decimal of scale 1 of 3 bytes, found `\"900000.0\"`");
    assert_eq!(schema.encode(&json!({})).expect_err("it is empty").to_string(), "the field `id` is missing");
}

#[test]
fn a_record_decodes_with_its_fields_in_schema_order() {
    let schema = r#"{"type":"record","name":"R","namespace":"a","fields":[
        {"name":"id","type":"string"},
        {"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
        {"name":"status","type":{"type":"enum","name":"Status","symbols":["NEW","PAID"]}},
        {"name":"paid_at","type":["null",{"type":"long","logicalType":"timestamp-millis"}]},
        {"name":"day","type":{"type":"int","logicalType":"date"}},
        {"name":"source","type":["int","string","Status"]},
        {"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":[{"name":"sku","type":"string"}]}}},
        {"name":"labels","type":{"type":"map","values":"float"}},
        {"name":"hash","type":{"type":"fixed","name":"Hash","size":2}},
        {"name":"rate","type":"double"}]}"#;
    let out = &mut Vec::new();
    encode::string("o\"1", out);
    encode::bytes(&(-1250_i16).to_be_bytes(), out);
    encode::int(1, out);
    encode::int(1, out);
    encode::long(1500, out);
    encode::int(-1, out);
    encode::int(2, out);
    encode::int(0, out);
    encode::long(1, out);
    encode::string("x", out);
    encode::long(0, out);
    encode::long(1, out);
    encode::string("weight", out);
    encode::float(0.1, out);
    encode::long(0, out);
    out.extend([0, 0xff]);
    encode::double(f64::NAN, out);
    let expected =
        r#"{"id":"o\"1","amount":"-12.50","status":"PAID","paid_at":"1970-01-01T00:00:01.500Z","day":"1969-12-31","#
            .to_owned()
            + r#""source":{"a.Status":"NEW"},"lines":[{"sku":"x"}],"labels":{"weight":0.1},"hash":"AP8=","rate":"NaN"}"#;
    assert_eq!(JsonCodec::parse(schema).expect("it is a schema").decode(out), Ok(expected));
}

fn lenient(schema: &str) -> JsonCodec {
    let dialect = Dialect::Lenient { parse_time: Time::parse };
    JsonCodec { dialect, ..JsonCodec::parse(schema).expect("it is a schema") }
}

#[test]
fn only_the_lenient_dialect_accepts_shorthand() {
    for (schema, value, decoded) in [
        (r#""int""#, json!(2.0), "2"),
        (r#"["int", "string"]"#, json!("tea"), r#"{"string":"tea"}"#),
        (r#"{"type": "int", "logicalType": "date"}"#, json!(1), r#""1970-01-02""#),
        (r#"{"type": "bytes", "logicalType": "decimal", "scale": 2}"#, json!(1.5), r#""1.50""#),
    ] {
        let strict = JsonCodec::parse(schema).expect("it is a schema");
        assert!(strict.encode(&value).is_err(), "{schema}");
        let bytes = lenient(schema).encode(&value).expect("it matches");
        assert_eq!(strict.decode(&bytes), Ok(decoded.to_owned()));
    }
}

#[test]
fn non_numeric_values_are_not_encoded_as_decimal_zero() {
    let decimal = r#"{"type": "bytes", "logicalType": "decimal", "scale": 2}"#;
    for codec in [lenient(decimal), JsonCodec::parse(decimal).expect("it is a schema")] {
        for value in [json!(null), json!(true), json!({}), json!(""), json!("-"), json!("."), json!(".-5")] {
            assert!(codec.encode(&value).is_err(), "{value}");
        }
    }
    let optional = lenient(&format!(r#"[{decimal}, "null"]"#));
    assert_eq!(optional.encode(&json!(null)).expect("it matches"), [2]);
}

#[test]
fn out_of_range_numbers_are_rejected() {
    let decimal = |precision| {
        lenient(&format!(r#"{{"type":"bytes","logicalType":"decimal","precision":{precision},"scale":2}}"#))
    };
    for (codec, largest, too_large) in [
        (decimal(9), json!("-9999999.99"), json!("-10000000")),
        (decimal(20), json!(1_234_567_890_123.45), json!(1_234_567_890_123_456.8)),
        (decimal(60), json!("9".repeat(36)), json!("9".repeat(37))),
        (lenient(r#""float""#), json!(3e38), json!(1e39)),
    ] {
        assert!(codec.encode(&largest).is_ok(), "{largest}");
        assert!(codec.encode(&too_large).is_err(), "{too_large}");
    }
}

#[test]
fn recursive_schemas_and_large_scales_cause_no_hang_or_panic() {
    let list = lenient(
        r#"{"type": "record", "name": "L", "fields": [{"name": "next", "type": ["L", "null"], "default": {}}]}"#,
    );
    assert!(list.encode(&json!({})).is_err());
    assert!(list.encode(&(0..100).fold(json!(7), |next, _| json!({ "next": next }))).is_err());
    assert!(list.decode::<Value>(&[0; 1_000]).is_err());
    let decimal = lenient(r#"{"type": "bytes", "logicalType": "decimal", "scale": 4000000000}"#);
    assert_eq!(decimal.decode(&decimal.encode(&json!("0")).expect("it matches")), Ok(json!("AA==")));
}
