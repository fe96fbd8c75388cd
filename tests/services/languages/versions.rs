//! Profiles that were written with older and newer schemas, and what every language must read from them.

use serde_json::{Value, json};

use super::{Raw, System, prefix};

/// A record of another writer.
pub(super) struct Version {
    /// The key of the record.
    pub(super) name: &'static str,
    pub(super) record: Raw,
    /// The value as `topic tail` prints it with the reader's schema, or `None` for a poison record.
    pub(super) expected: Option<Value>,
}

/// Avro's encoding of an `int`, a `long`, and the index of a symbol or a branch.
pub(super) fn long(number: i64) -> Vec<u8> {
    let mut rest = ((number << 1) ^ (number >> 63)).cast_unsigned();
    let mut bytes = Vec::new();
    while rest > 0x7f {
        bytes.push(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    bytes.push(rest.to_le_bytes()[0]);
    bytes
}

/// Avro's encoding of a `string` or `bytes`.
pub(super) fn bytes(content: impl AsRef<[u8]>) -> Vec<u8> {
    let content = content.as_ref();
    [&long(content.len().try_into().expect("the length fits")), content].concat()
}

/// Registers the schema of each version.
pub(super) fn register(system: &System) -> Vec<Version> {
    let tiers = json!({ "type": "enum", "name": "Tier", "symbols": ["GOLD", "PAID"] });
    let address = json!({ "type": "record", "name": "Address", "fields": [{ "name": "city", "type": "string" }] });
    let list = json!({ "type": "array", "items": address });
    let cents = |scale: u8| json!({ "type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale });
    let micros = json!({ "type": "long", "logicalType": "timestamp-micros" });
    let (contacts, tenth) = (json!(["int", "boolean", "string"]), 0.1_f32.to_le_bytes().to_vec());
    // Each writer has a `name` and this field. The last column has the fields that differ from the reader's defaults.
    let cases = [
        ("defaults", "age", json!("int"), long(7), Some(json!({}))),
        ("unknown list", "homes", list, [long(1), bytes("Oslo"), long(0)].concat(), Some(json!({}))),
        ("int to long", "visits", json!("int"), long(i32::MIN.into()), Some(json!({ "visits": i32::MIN }))),
        ("float to double", "score", json!("float"), tenth, Some(json!({ "score": f64::from(0.1_f32) }))),
        ("long to double", "score", json!("long"), long(3), Some(json!({ "score": 3.0 }))),
        ("moved symbol", "tier", tiers.clone(), long(1), Some(json!({ "tier": "PAID" }))),
        ("unknown symbol", "tier", tiers, long(0), Some(json!({ "tier": "OTHER" }))),
        ("to union", "contact", json!("string"), bytes("a"), Some(json!({ "contact": { "string": "a" } }))),
        ("promoted branch", "contact", contacts.clone(), vec![0, 10], Some(json!({ "contact": { "long": 5 } }))),
        ("unknown branch", "contact", contacts, vec![2, 1], None),
        ("from union", "visits", json!(["null", "long"]), vec![2, 10], Some(json!({ "visits": 5 }))),
        ("null from union", "visits", json!(["null", "long"]), vec![0], None),
        ("same scale", "balance", cents(2), bytes([1]), Some(json!({ "balance": "0.01" }))),
        ("other scale", "balance", cents(3), bytes([1]), None),
        ("other unit", "seen", micros, long(5_000), None),
        ("other type", "visits", json!("string"), bytes("5"), None),
    ];
    let versions = cases.map(|(name, field, kind, encoded, changes)| {
        let fields = json!([{ "name": field, "type": kind }, { "name": "name", "type": "string" }]);
        version(system, name, (&fields, &[encoded, bytes("Ada")].concat()), changes)
    });
    let names = [
        ("alias", "nickname", "string", Some(json!({}))),
        ("bytes to string", "name", "bytes", Some(json!({}))),
        ("missing field", "title", "string", None),
    ];
    let names = names.map(|(name, field, kind, changes)| {
        version(system, name, (&json!([{ "name": field, "type": kind }]), &bytes("Ada")), changes)
    });
    versions.into_iter().chain(names).collect()
}

/// Registers a writer's schema with these fields, under a subject of its own, and frames a payload with its id.
pub(super) fn profile(system: &System, name: &str, fields: &Value, payload: &[u8]) -> Raw {
    let schema = json!({ "type": "record", "name": "Profile", "namespace": "corpus.avro", "fields": fields });
    let id = system.registry.register(&name.replace(' ', "-"), &schema.to_string());
    Raw { topic: "profiles", key: Some(name.into()), value: Some([&prefix(id), payload].concat()) }
}

fn version(system: &System, name: &'static str, written: (&Value, &[u8]), changes: Option<Value>) -> Version {
    let expected = changes.map(|changes| {
        let mut value = json!({
            "name": "Ada", "visits": 9_007_199_254_740_993_i64, "score": 0.1, "tier": "FREE", "contact": null,
            "balance": "-2.55", "seen": "1970-01-01T00:00:01.000Z",
        });
        for (field, changed) in changes.as_object().into_iter().flatten() {
            value[field] = changed.clone();
        }
        value
    });
    Version { name, record: profile(system, name, written.0, written.1), expected }
}
