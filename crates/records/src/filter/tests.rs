//! Tests filters on records of every format.

use schema::{Document, Format, Source, Strictness};
use serde_json::{Value, json};

use super::*;
use crate::decode::{Decoder, RecordTypes, Schemas};
use crate::document::describe;
use crate::encode::Encoder;
use crate::headers::Header;
use crate::sample::Rng;
use crate::{Payload, Place, Record};

const AVRO: &str = r#"{"type": "record", "name": "Order", "fields": [
  {"name": "id", "type": "long"}, {"name": "note", "type": "string"}, {"name": "ratio", "type": "float"},
  {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
  {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
  {"name": "day", "type": {"type": "int", "logicalType": "date"}},
  {"name": "tags", "type": {"type": "array", "items": "string"}},
  {"name": "counts", "type": {"type": "map", "values": "double"}},
  {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
  {"name": "digest", "type": {"type": "fixed", "name": "Digest", "size": 2}},
  {"name": "either", "type": ["int", "string"]},
  {"name": "address", "type": ["null", {"type": "record", "name": "Address", "fields": [{"name": "zip", "type": "string"}]}]}]}"#;

const PROTOBUF: &str = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto";
  message Refund { uint64 id = 1; string note = 2; google.protobuf.Timestamp at = 3; optional string reason = 4; }"#;

const JSON_SCHEMA: &str =
    r#"{"type": "object", "properties": {"id": {"type": "integer"}, "note": {"type": "string"}}}"#;

/// Has the three schemas as 1, 2 and 3. The subject `t-value` has the first.
struct Registry;

impl Schemas for Registry {
    type Error = std::convert::Infallible;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Self::Error> {
        let source = match id {
            1 => Source::new(Format::Avro, AVRO),
            2 => Source::new(Format::Protobuf, PROTOBUF),
            3 => Source::new(Format::Json, JSON_SCHEMA),
            _ => return Ok(Err(format!("no schema {id}"))),
        };
        Ok(Document::parse(&source, Strictness::Lenient).or_reason())
    }

    fn ids_of(&mut self, subject: &str) -> Result<Vec<u32>, String> {
        match subject {
            "t-value" => Ok(vec![1]),
            "denied-key" => Err("access is denied".to_owned()),
            _ => Ok(Vec::new()),
        }
    }
}

const TYPES: RecordTypes<'static> = RecordTypes {
    topic: "t",
    is_unframed: false,
    key: Payload::Unknown,
    value: Payload::Unknown,
    requires_key: false,
    requires_value: false,
};

fn encoder(id: u32) -> Encoder {
    Encoder::of(Registry.schema(id).unwrap().unwrap(), id, None).unwrap()
}

fn order() -> Vec<u8> {
    let order = json!({
        "id": 9_007_199_254_740_993_i64, "note": "Green tea", "ratio": 0.1, "price": "-12345678901234567890.05",
        "at": "2026-03-01T09:30:00.000001Z", "day": "2026-03-01", "tags": ["newest"], "counts": { "a": 1.5 },
        "state": "PAID", "digest": "3q0=", "either": { "string": "x" }, "address": null,
    });
    encoder(1).write(&order).unwrap()
}

fn record(value: &[u8]) -> Record {
    let header = |name: &str, value: &[u8]| Header { name: name.into(), value: Some(value.into()) };
    Record {
        place: Place { topic: "t".to_owned(), partition: 3, offset: 7 },
        timestamp: crate::timestamp::parse("2026-03-01T09:30:00Z"),
        key: Some(16_777_300_i64.to_be_bytes().into()),
        value: Some(value.into()),
        headers: vec![header("dup", b"1"), header("dup", b"2"), header("raw", b"\xff"), header("n", &[0, 0, 0, 5])],
    }
}

/// The indexes of the values that match, and the tally.
fn scan(filter: &str, values: &[&[u8]]) -> (Vec<usize>, Tally) {
    let filter = RecordFilter::new(filter.parse().unwrap_or_else(|error| panic!("{error}")));
    let (mut decoder, mut tally) = (Decoder::new(Registry), filter.tally());
    let mut is_match = |value| filter.test((&record(value), TYPES), &mut decoder, &mut tally) == Ok(Match::Yes);
    ((0..values.len()).filter(|index| is_match(values[*index])).collect(), tally)
}

/// Asserts the result of each line of two lists of filters, and that all of them can be applied.
fn assert_matches(value: &[u8], matching: &str, others: &str) {
    for (filters, expected) in [(matching, 1), (others, 0)] {
        for filter in filters.lines() {
            let (found, tally) = scan(filter, &[value]);
            assert_eq!((found.len(), tally.error(), tally.warning()), (expected, None, None), "{filter}");
        }
    }
}

#[test]
fn filters_work_on_the_json_of_a_record() {
    let record = json!({
        "key": "a", "partition": 3, "offset": 7, "timestamp": "2026-03-01T09:30:00.000Z",
        "headers": { "trace-id": "t1" },
        "value": { "amount": 12.5, "price": "9.90", "paid": true, "note": null, "items": [{ "sku": "x" }], "tags": ["new"] },
    });
    let admits = |filter: &str| filter.parse::<Filter>().unwrap().admits(&record);
    for filter in [
        r#"value.amount > 10 && key == "a""#,
        "value.paid",
        "!(value.amount <= 12.5) || partition == 3",
        r#"headers["trace-id"] == 't1'"#,
        r#"value.items[0].sku == "x""#,
        r#"value.tags contains "new""#,
        r#"timestamp >= "2026-03-01""#,
        r#"timestamp > "2026-03-01T10:00:00+0100" && timestamp == "2026-03-01T09:30:00Z""#,
        r#"key starts_with "a" && offset != 8"#,
        "value.price < 10",
        "value.note == null",
        "value.nothing.at.all == null",
    ] {
        assert!(admits(filter), "{filter}");
    }
    for filter in ["value.amount < 10", "value.note > 0", "value.nothing", "!value.paid", "key > 1"] {
        assert!(!admits(filter), "{filter}");
    }
}

#[test]
fn keys_headers_and_timestamps_are_compared_by_their_types() {
    let matching = r#"key == 16777300 && key == "16777300" && key == 0x0000000001000054 && 16777299 < key
        headers.dup == "1" && headers.dup == 2 && headers.dup[1] == "2" && headers.dup != "3"
        headers.raw == 0xff && headers.raw.base64 == "/w==" && headers.n == 5 && headers contains "dup=2"
        timestamp == 2026-03-01 09:30:00.000 && timestamp == "2026-03-01 10:30:00.000 +01:00"
        timestamp >= 2026-03-01T10:30+01:00 && timestamp < "2026-04" && timestamp > "2026" && timestamp == 1772357400000
        2026-03-01 09:30:00.000
        timestamp starts_with "2026-03-01 09""#;
    let others = r#"headers.dup != "1"
        headers.none == "1"
        timestamp > "2026-03-01T09:00:00-01:00""#;
    assert_matches(b"text", matching, others);
    let filter = RecordFilter::new("timestamp == 2026-03-01 10:30".parse().unwrap()).in_zone(|local| local - 3_600_000);
    assert_eq!(filter.test((&record(b""), TYPES), &mut Decoder::new(Registry), &mut filter.tally()), Ok(Match::Yes));
}

#[test]
fn plain_json_has_fields_and_is_still_text() {
    let value =
        r#"{"id": 18446744073709551615, "n": 1, "n": 0.10000000000000000001, "s": "caf\u00e9\n", "l": [{"a": "tea"}]}"#;
    let matching = r#"value.id == 18446744073709551615 && value.id > 1.8446744073709551614e19
        value.n > 0.1 && value.n < 1e+0
        value.s == "café\n" && value.l[0].a == "tea" && value.l contains "te"
        value contains '"n": 1' && value starts_with "{" && value contains "café"
        CAFÉ
        "tea" && 0x6361"#;
    let others =
        "value.id == 18446744073709551614\nvalue.n == 0.1\nvalue.other != null\ngreen tea\nvalue contains 'TEA'";
    assert_matches(value.as_bytes(), matching, others);
    let strings = br#"{"price": "10.00", "day": "2026-03-01"}"#;
    assert_matches(
        strings,
        "value.price > '9.90' && value.day > '2026-02'",
        "value.price == '10'\nvalue.day == '2026-03'",
    );
    let deep = format!(r#"{{"deep": {}{}, "a": 1}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert_matches(deep.as_bytes(), "value.a == 1 && value.deep[0][0] != null", "tea");
}

#[test]
fn registry_formats_have_exact_numbers_and_times() {
    let matching = r#"value.id == 9007199254740993 && value.id > 9007199254740992.5 && value.ratio == 0.1
        value.price == -12345678901234567890.05 && value.price < "-12345678901234567890.04"
        value.at > "2026-03-01T10:30:00+01:00" && value.at == 2026-03-01T09:30:00.000001Z && value.at > timestamp
        value.day == 2026-03-01 && value.tags contains "newest" && value.counts.a == 1.5 && value.state == "PAID"
        value.digest == 0xdead && value.digest == "3q0=" && value.either.string == "x" && value.address.zip == null
        value contains "tea"
        green TEA
        9007199254740993
        "note":"green"#;
    let others = "value.id == 9007199254740992\nvalue.tags contains 'new'\nvalue.either.int > 0\ncoffee";
    assert_matches(&order(), matching, others);
    let refund = encoder(2).write(&json!({ "id": u64::MAX, "note": "tea", "at": "2026-03-01T09:30:00Z" })).unwrap();
    let matching = "value.id == 18446744073709551615 && value.at == 2026-03-01 10:30+01:00\ntea";
    assert_matches(&refund, matching, "value.id == 18446744073709551614\nvalue.reason == 'x'");
}

#[test]
fn a_filter_sees_the_values_that_the_json_of_avro_shows() {
    let (encoder, mut rng, mut decoder) = (encoder(1), Rng::new(1), Decoder::new(Registry));
    for _ in 0..50 {
        let bytes = encoder.write(&encoder.sample("value", &mut rng).unwrap()).unwrap();
        let Value::Object(fields) = decoder.read(Payload::Schema, Some(&bytes)).unwrap().value().clone() else {
            panic!()
        };
        let scalars = fields.iter().filter(|(_, value)| !value.is_object() && !value.is_array());
        let filter: Vec<_> = scalars.map(|(name, value)| format!("value.{name} == {value}")).collect();
        let truncated = &bytes[..bytes.len() - 1];
        assert_eq!(scan(&filter.join(" && "), &[&bytes, truncated]).0, [0], "{filter:?}");
        assert_eq!(scan("unreadable != null", &[&bytes, truncated]).0, [1]);
    }
}

#[test]
fn a_comparison_that_fits_no_record_is_an_error() {
    let (order, refund) = (order(), encoder(2).write(&json!({})).unwrap());
    let visit = encoder(3).write(&json!({ "id": 1 })).unwrap();
    let cases: [(&str, &[u8], &str); 9] = [
        ("value.amount > 1", b"text", "`value` is text, which has no fields"),
        ("value.a > 1", br#"{"a": "x"}"#, "`value.a` is text, which cannot be compared with the number 1"),
        (
            "offset == 0 && value.id contains 'x'",
            &order,
            "`value.id` is a number, which cannot contain the string \"x\"",
        ),
        ("value.noet == 'x'", &order, "the schema has no field `value.noet`; did you mean `note`?"),
        ("value.address.zap == 'x'", &order, "the schema has no field `value.address.zap`"),
        ("value.at > 'yesterday'", &order, "write a time such as \"2026-03-01T09:30:00.000001Z\""),
        ("value == 'x'", &order, "`value` is an object"),
        ("value.other > 1", &refund, "the schema has no field `value.other`"),
        ("value.other > 1", &visit, "the schema has no field `value.other`; it has `id`, `note`"),
    ];
    for (filter, value, expected) in cases {
        let error = scan(filter, &[value]).1.error().unwrap_or_default();
        assert!(error.contains(expected), "{filter}: {error}");
    }
    let mixed: [&[u8]; 3] = [b"text", br#"{"amount": 5}"#, &order];
    for (filter, expected) in [("value.amount > 1", vec![1]), ("value.amount > 9", vec![])] {
        let (found, tally) = scan(filter, &mixed);
        assert_eq!((found, tally.error()), (expected, None));
        assert!(tally.warning().unwrap().starts_with("The filter does not apply to 1 record: `value` is text"));
    }
    let (found, tally) = scan("value.id > 0 || value.noet == 'x'", &[&order]);
    assert!(found == [0] && tally.error().is_none() && tally.warning().unwrap().contains("`value.noet`"));
}

#[test]
fn only_the_wire_format_is_reported_as_unreadable() {
    let cases: [(&[u8], &str, bool); 8] = [
        (b"\0\0\0\0\x01\x40ad", "binary", true),
        (b"\0\0\0\x03\xe7 unknown id", "binary", true),
        (br#"{"id": 1, "amo"#, "text", true),
        (&42_i64.to_be_bytes(), "int64", false),
        (&1_772_357_400_000_i64.to_be_bytes(), "int64", false),
        (&40_000_000_i64.to_be_bytes(), "int64", false),
        (b"\0\x9f\x8e\x7d\x6c\x5b", "binary", false),
        (&order(), "avro", false),
    ];
    for (value, format, is_unreadable) in cases {
        let document = describe(&record(value), TYPES, &mut Decoder::new(Registry)).unwrap().document;
        assert_eq!((&document["value_format"], document.get("unreadable").is_some()), (&json!(format), is_unreadable));
        assert_eq!(document["key_decoded"], "16777300");
    }
}

#[test]
fn syntax_errors_show_their_position() {
    let error = |text: &str| text.parse::<Filter>().expect_err("the filter must be rejected").to_string();
    assert_eq!(error("value.a >"), "a value is missing after `>`\nvalue.a >\n         ^");
    for (filter, start) in [
        ("amount > 1", "`amount` is not a part of a record: did you mean `value.amount`? (to search for text"),
        ("value.a = 1", "`=` is not a comparison: use `==`"),
        ("value..a", "a field name is missing"),
        ("(key == 1", "a `)` is missing"),
        ("key == 'a", "unterminated string"),
        ("", "the filter is empty"),
        ("key == a", "`a` is not a part of a record"),
        ("key == 1 value", "`&&` or `||` is missing"),
        ("key == 0xabc", "`0xabc` is not two hexadecimal digits"),
        ("timestamp > 'yesterday'", "`timestamp` is a time, which cannot be compared with the string"),
        ("offset.a == 1", "`offset` has no fields"),
        ("value.a > null", "null, `true` and `false` have no order"),
    ] {
        assert!(error(filter).starts_with(start), "{}", error(filter));
    }
}

#[test]
fn protobuf_fields_that_the_schema_lacks_are_named_and_searched() {
    // Field 15 has text, and field 9 of the timestamp has the number 77.
    let value = [&encoder(2).write(&json!({ "note": "tea" })).unwrap()[..], b"\x7a\x06secret\x1a\x02\x48\x4d"].concat();
    let document = describe(&record(&value), TYPES, &mut Decoder::new(Registry)).unwrap().document;
    assert_eq!(document["value_unknown_fields"], json!(["15", "at.9"]));
    for (filter, expected) in [
        ("SECRET", Match::Yes),
        ("value contains 'secret'", Match::Yes),
        ("coffee", Match::No),
        ("'4711'", Match::Undecodable),
    ] {
        let test = RecordFilter::new(filter.parse().unwrap());
        let found = test.test((&record(&value), TYPES), &mut Decoder::new(Registry), &mut test.tally());
        assert_eq!(found, Ok(expected), "{filter}");
    }
}

#[test]
fn eight_bytes_are_unreadable_while_the_schemas_of_their_subject_are_unknown() {
    let (types, mut decoder) = (RecordTypes { topic: "denied", ..TYPES }, Decoder::new(Registry));
    let document = describe(&record(b"text"), types, &mut decoder).unwrap().document;
    assert!(document["unreadable"]["key"]["reason"].as_str().unwrap().ends_with("access is denied"));
    let small = Record { key: Some(7_i64.to_be_bytes().into()), ..record(b"text") };
    assert_eq!(describe(&small, types, &mut decoder).unwrap().document["key_decoded"], "7");
}

#[test]
fn a_partial_aggregate_is_summarized_only_in_a_repartition_topic() {
    let value = b"\xffsum\x03\0\0\0\x07\x02\0\0\0\x01\x06\x16\x06";
    let show = |topic| describe(&record(value), RecordTypes { topic, ..TYPES }, &mut Decoder::new(Registry)).unwrap();
    let document = show("a-repartition").document;
    let summary = serde_json::json!({ "records": 3, "first_timestamp": crate::timestamp::text(11), "functions": 1, "version": 3 });
    assert_eq!(document["value"]["partial_aggregate"], summary);
    assert_eq!(crate::document::original_bytes(&document, "value"), Some(value.to_vec()));
    assert_eq!(show("a").document["value_format"], "binary");
}
