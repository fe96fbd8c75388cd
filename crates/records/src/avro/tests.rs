//! Tests of the conversion between Avro and JSON.

use schema::{Document, Format, Source, Strictness};
use serde_json::{Value, json};

use crate::encode::Encoder;
use crate::frame::Frame;
use crate::sample::Rng;

const ORDER: &str = r#"{
  "type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "id", "type": "string"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}, "default": "NEW"},
    {"name": "paid_at", "type": ["null", {"type": "long", "logicalType": "timestamp-millis"}], "default": null},
    {"name": "day", "type": {"type": "int", "logicalType": "date"}, "default": 0},
    {"name": "source", "type": ["int", "string", "Status"], "default": 7},
    {"name": "lines", "type": {"type": "array", "items": {"type": "record", "name": "Line", "fields": [
      {"name": "sku", "type": "string"}, {"name": "count", "type": "int"}]}}, "default": []},
    {"name": "labels", "type": {"type": "map", "values": "double"}, "default": {}},
    {"name": "hash", "type": {"type": "fixed", "name": "Hash", "size": 2}, "default": "\u0000\u00ff"},
    {"name": "trace", "type": {"type": "string", "logicalType": "uuid"}, "default": "00000000-0000-0000-0000-000000000000"}
  ]}"#;

fn document() -> Document {
    Document::parse(&Source::new(Format::Avro, ORDER), Strictness::Strict).document.expect("the schema is valid")
}

fn encoder() -> Encoder {
    Encoder::of(document(), 1, None).expect("the encoder is created")
}

fn read(bytes: &[u8]) -> Result<Value, String> {
    let Document::Avro(document) = document() else { panic!("expected an Avro schema") };
    super::read(&super::codec(&document), Frame::of(bytes).expect("the bytes are in the wire format").payload)
        .map_err(|mismatch| mismatch.to_string())
}

#[test]
fn a_record_round_trips_with_its_defaults() {
    let given = json!({
        "id": "o1", "amount": "-12.50", "paid_at": "2026-03-01T09:30:00Z", "source": "web",
        "lines": [{ "sku": "x", "count": 2 }], "labels": { "weight": 1.5 },
    });
    let bytes = encoder().write(&given).expect("the value matches the schema");
    let expected = json!({
        "id": "o1", "amount": "-12.50", "status": "NEW", "paid_at": "2026-03-01T09:30:00.000Z", "day": "1970-01-01",
        "source": { "string": "web" }, "lines": [{ "sku": "x", "count": 2 }], "labels": { "weight": 1.5 },
        "hash": "AP8=", "trace": "00000000-0000-0000-0000-000000000000",
    });
    assert_eq!(read(&bytes), Ok(expected.clone()));
    assert_eq!(encoder().write(&expected).expect("the decoded value matches the schema"), bytes);
}

#[test]
fn mismatches_are_reported_with_their_path() {
    let error_for = |change: Value| {
        let mut order = json!({ "id": "o1", "amount": "1" });
        order.as_object_mut().expect("the order is an object").extend(change.as_object().cloned().unwrap_or_default());
        encoder().write(&order).expect_err("the value must be rejected").to_string()
    };
    assert_eq!(error_for(json!({ "id": 7 })), "`id`: expected a string, found the number 7");
    assert_eq!(
        error_for(json!({ "lines": [{ "sku": "x", "count": 1 }, { "sku": "x" }] })),
        "`lines[1].count`: the field is missing, and the schema has no default for it"
    );
    assert_eq!(error_for(json!({ "amuont": 1 })), "`amuont`: the schema has no such field; did you mean `amount`?");
    assert_eq!(
        error_for(json!({ "status": "LOST" })),
        "`status`: expected one of NEW, PAID, found the string \"LOST\""
    );
    assert_eq!(
        error_for(json!({ "amount": "1.234" })),
        "`amount`: expected a decimal with at most 2 digits after the point, found the string \"1.234\""
    );
    assert_eq!(
        error_for(json!({ "paid_at": "noon" })),
        "`paid_at`: expected a time such as `2026-03-01T09:30:00Z`, found the string \"noon\""
    );
    assert_eq!(
        error_for(json!({ "paid_at": "2026-03-01T09:30:00.000123+0000" })),
        "`paid_at`: expected a time that a `timestamp-millis` holds without losing digits, found the string \
         \"2026-03-01T09:30:00.000123+0000\""
    );
    assert_eq!(
        error_for(json!({ "source": true })),
        "`source`: expected a value of one of int, string, shop.Status, found true"
    );
}

#[test]
fn truncated_and_corrupted_bytes_never_panic() {
    let order = encoder().write(&json!({ "id": "o1", "amount": "1", "lines": [{ "sku": "x", "count": 1 }] }));
    let order = order.expect("the value matches the schema");
    for length in 5..order.len() {
        assert!(read(&order[..length]).is_err(), "{length}");
    }
    for position in 5..order.len() {
        for byte in [0, 1, 0x7f, 0x80, 0xff] {
            let mut changed = order.clone();
            changed[position] = byte;
            drop(read(&changed));
        }
    }
    let mut longer = order.clone();
    longer.push(0);
    assert_eq!(read(&longer), Err(format!("1 trailing bytes follow the value, at byte {}", order.len() - 5)));
}

#[test]
fn samples_are_valid_and_deterministic() {
    let encoder = encoder();
    for seed in 0..200 {
        let sample = encoder.sample("order", &mut Rng::new(seed)).expect("a sample is generated");
        encoder.write(&sample).unwrap_or_else(|mismatch| panic!("{mismatch}: {sample:#}"));
        assert_eq!(encoder.sample("order", &mut Rng::new(seed)).expect("a sample is generated"), sample);
    }
}

/// The `apache-avro` crate decodes each sample, and its re-encoding decodes to the same value.
#[test]
fn the_encoding_agrees_with_apache_avro() {
    let schema = apache_avro::Schema::parse_str(ORDER).expect("the schema is valid");
    let reader =
        apache_avro::reader::datum::GenericDatumReader::builder(&schema).build().expect("the reader is created");
    let writer =
        apache_avro::writer::datum::GenericDatumWriter::builder(&schema).build().expect("the writer is created");
    let encoder = encoder();
    for seed in 0..200 {
        let sample = encoder.sample("order", &mut Rng::new(seed)).expect("a sample is generated");
        let bytes = encoder.write(&sample).expect("the value matches the schema");
        let payload = Frame::of(&bytes).expect("the bytes are in the wire format").payload;
        let theirs = reader.read_value(&mut &payload[..]).expect("apache-avro decodes the value");
        let again = writer.write_value_to_vec(theirs).expect("apache-avro encodes the value");
        let again = Frame { schema: 1, payload: &again }.bytes();
        assert_eq!(read(&again), read(&bytes), "{sample:#}");
    }
}
