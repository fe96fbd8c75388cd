//! Tests of keys with a JSON Schema. A generated Python package wrote the expected text.

use std::collections::BTreeMap;

use serde_json::json;
use topology::internal::ir::Side;

use crate::operations::context::Encoders;

const MANIFEST: &str = "topology: lab
version: 1
schemas: { id: { file: id.json } }
topics: { orders: { key: id, value: id, partitions: 7 } }
";

const SCHEMA: &str = r#"{"title": "Id", "type": "object", "required": ["z"], "properties": {
    "z": {"type": "string"}, "n": {"type": "number"}, "any": {},
    "m": {"type": "object", "additionalProperties": {"type": "integer"}}, "nul": {"type": ["null", "string"]},
    "one": {"anyOf": [{"type": "integer"}, {"type": "number"}]}}}"#;

fn encoders(side: Side) -> Encoders {
    let topology = topology::internal::load::load("topology.yaml", MANIFEST, &|_| Ok(SCHEMA.into())).topology;
    let topology = topology.expect("the manifest is valid");
    let topic = topology.topics.first().expect("it has a topic");
    Encoders::declared(&topology, topic, side, &BTreeMap::new()).expect("the schema is valid")
}

/// The payload, or the error.
fn written(encoders: &Encoders, text: &str) -> String {
    match encoders.parse(text).and_then(|value| encoders.write(&value)) {
        Ok(bytes) => String::from_utf8_lossy(&bytes.unwrap_or_default()[5..]).into_owned(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn keys_have_the_order_and_the_numbers_of_the_generated_type() {
    let keys = encoders(Side::Key);
    let given = r#"{"m":{"b":2.0,"a":1},"any":{"b":[{"y":1,"x":1.0}],"a":null},"n":1,"z":"é\n"}"#;
    let expected = r#"{"z":"é\n","n":1.0,"any":{"a":null,"b":[{"x":1.0,"y":1}]},"m":{"a":1,"b":2}}"#;
    assert_eq!(written(&keys, given), expected);
    assert_eq!(written(&encoders(Side::Value), given), given);
    for (given, expected) in [("1e-5", "0.00001"), ("0.000001", "1e-6"), ("10000000000000000", "1e+16")] {
        let key = |number: &str| format!(r#"{{"z":"","n":{number},"any":[null]}}"#);
        assert_eq!(written(&keys, &key(given)), key(expected));
    }
    for unchanged in [r#"{"z":"","one":1}"#, r#"{"z":"","one":1.0}"#] {
        assert_eq!(written(&keys, unchanged), unchanged);
    }
}

#[test]
fn a_key_that_the_generated_type_would_change_is_refused() {
    let keys = encoders(Side::Key);
    for (name, value) in [("other", "1"), ("nul", "null"), ("any", "null"), ("n", "9007199254740993")] {
        let text = format!(r#"{{"z":"","{name}":{value}}}"#);
        assert!(written(&keys, &text).starts_with(&format!("`{name}`: ")), "{text}");
        assert!(keys.write_as_given(&keys.parse(&text).expect("it is JSON")).is_ok(), "{text}");
    }
    let sample = keys.sample("key", &mut records::sample::Rng::new(1)).expect("the schema has samples");
    assert!(keys.write(&sample).is_ok(), "{sample}");
}

#[test]
fn a_key_that_matches_several_types_must_name_one() {
    let manifest = "topology: lab
version: 1
schemas: { a: { file: A.json }, b: { file: B.json } }
topics: { orders: { key: [a, b], value: string, partitions: 7, subject_name_strategy: { key: record } } }
";
    let schema = |title: &str| {
        let properties = json!({ "id": { "type": "string" }, format!("only{title}"): { "type": "string" } });
        json!({ "title": title, "type": "object", "properties": properties }).to_string()
    };
    let read = |path: &str| Ok(schema(if path.ends_with("A.json") { "A" } else { "B" }).into());
    let topology =
        topology::internal::load::load("topology.yaml", manifest, &read).topology.expect("the manifest is valid");
    let topic = topology.topics.first().expect("it has a topic");
    let ids = [("A".to_owned(), 1), ("B".to_owned(), 2)].into();
    let keys = Encoders::declared(&topology, topic, Side::Key, &ids).expect("the schemas are valid");
    let error = keys.require_one_type(&json!({ "id": "x" })).expect_err("both types match").to_string();
    assert!(error.contains("(`A`, `B`)") && error.ends_with(r#"`{"A":{"id":"x"}}`"#), "{error}");
    for key in [json!({ "B": { "id": "x" } }), json!({ "id": "x", "onlyB": "y" })] {
        assert!(keys.require_one_type(&key).is_ok(), "{key}");
        assert_eq!(keys.write(&key).ok().flatten().map(|bytes| bytes[4]), Some(2), "{key}");
    }
}
