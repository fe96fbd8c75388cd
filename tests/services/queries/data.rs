//! A seeded history of the topics of `tests/fixtures/sql-stages`, as the input of a manifest test and as tables.

use fastrand::Rng;
use serde_json::{Value, json};

const CUSTOMERS: [&str; 6] = ["ada", "Bob", "cy", "d'e", "", "zoë"];
const REGIONS: [&str; 4] = ["EU", "US", "as", "?"];
const WORDS: [&str; 7] = ["red", "Red", "a b", " x ", "", "50%", "\"q\\"];

/// Every record is a row of `log`. A table has the latest row of each key, and its versions have their periods.
const TABLES: &str = r#"
DROP SCHEMA public CASCADE; CREATE SCHEMA public;
CREATE DOMAIN c AS text COLLATE "C";
CREATE TYPE address AS (town c, zip int);
CREATE TABLE log AS SELECT "in" AS topic, key, timestamptz '2026-01-01Z' + at AS event_time, value
  FROM jsonb_to_recordset($log$LOG$log$) AS r("in" text, key c, at interval, value jsonb);
CREATE VIEW versions AS SELECT *, lead(event_time, 1, 'infinity') OVER (PARTITION BY topic, key ORDER BY event_time) AS until FROM log;
CREATE TABLE orders AS SELECT key, event_time, r.* FROM log, jsonb_to_record(value) AS r(id bigint, customer c, product int,
  quantity int, price numeric(10, 2), weight float8, gift bool, status c, tags c[], address address, due timestamptz)
  WHERE topic = 'orders';
CREATE TABLE payments AS SELECT key, event_time, r.* FROM log, jsonb_to_record(value) AS r(order_id bigint, cents int, method c, note c)
  WHERE topic = 'payments';
CREATE TABLE customer_versions AS SELECT key, event_time AS since, until, r.* FROM (SELECT * FROM versions WHERE value IS NOT NULL) v,
  jsonb_to_record(value) AS r(region c, level int, credit numeric(10, 3)) WHERE topic = 'customers';
CREATE TABLE region_versions AS SELECT key, event_time AS since, until, r.* FROM (SELECT * FROM versions WHERE value IS NOT NULL) v,
  jsonb_to_record(value) AS r(name c, rate bigint) WHERE topic = 'regions';
CREATE VIEW customers AS SELECT * FROM customer_versions WHERE until = 'infinity';
CREATE VIEW regions AS SELECT * FROM region_versions WHERE until = 'infinity';
"#;

pub(super) struct History {
    pub(super) given: Vec<Value>,
}

impl History {
    /// Records with ascending times, some crashes, and a wait that closes all windows.
    pub(super) fn new(rng: &mut Rng, length: usize) -> Self {
        let (mut given, mut time) = (Vec::new(), 0);
        for id in 0..length {
            time += rng.u32(1..4) * 1000;
            let (topic, key, value) = match rng.u8(0..10) {
                0..5 => ("orders", word(rng, &CUSTOMERS), order(rng, id)),
                5..7 => ("payments", word(rng, &CUSTOMERS), payment(rng, id)),
                7..9 => ("customers", word(rng, &CUSTOMERS[..5]), nullable(rng, customer)),
                _ => ("regions", word(rng, &REGIONS[..3]), nullable(rng, region)),
            };
            given.push(json!({ "in": topic, "key": key, "at": format!("{time}ms"), "value": value }));
            given.extend((rng.u8(0..25) == 0).then(|| json!("crash")));
        }
        given.push(json!({ "wait": "80s" }));
        Self { given }
    }

    /// The statements that create the tables after this many quarters of the history.
    pub(super) fn tables(&self, quarters: usize) -> String {
        let records = self.given[..self.given.len() * quarters / 4].iter().filter(|step| step.get("in").is_some());
        TABLES.replace("LOG", &records.cloned().collect::<Value>().to_string())
    }
}

fn word(rng: &mut Rng, words: &[&str]) -> Value {
    words[rng.usize(..words.len())].into()
}

fn nullable(rng: &mut Rng, value: impl FnOnce(&mut Rng) -> Value) -> Value {
    if rng.u8(0..5) == 0 { Value::Null } else { value(rng) }
}

fn decimal(rng: &mut Rng) -> Value {
    format!("{}.{:02}", rng.i32(-3..30), rng.u8(0..20) * 5).into()
}

fn order(rng: &mut Rng, id: usize) -> Value {
    let due =
        |rng: &mut Rng| format!("2026-{:02}-{:02}T{:02}:30:00.250Z", rng.u8(1..13), rng.u8(25..29), rng.u8(0..24));
    json!({
        "id": id,
        "customer": nullable(rng, |rng| word(rng, &CUSTOMERS)),
        "product": rng.i32(0..4),
        "quantity": nullable(rng, |rng| rng.i32(-3..8).into()),
        "price": nullable(rng, decimal),
        "weight": nullable(rng, |rng| (f64::from(rng.i32(-4..40)) / 4.0).into()),
        "gift": nullable(rng, |rng| rng.bool().into()),
        "status": word(rng, &["OPEN", "PAID", "SENT"]),
        "tags": (0..rng.u8(0..4)).map(|_| word(rng, &WORDS)).collect::<Value>(),
        "address": nullable(rng, |rng| json!({ "town": nullable(rng, |rng| word(rng, &WORDS)), "zip": rng.i32(0..3) })),
        "due": nullable(rng, |rng| due(rng).into()),
    })
}

fn payment(rng: &mut Rng, id: usize) -> Value {
    without_nulls(json!({
        "order_id": nullable(rng, |rng| id.saturating_sub(rng.usize(0..6)).into()),
        "cents": rng.i32(0..5),
        "method": word(rng, &["CARD", "CASH"]),
        "note": nullable(rng, |rng| word(rng, &WORDS)),
    }))
}

fn customer(rng: &mut Rng) -> Value {
    json!({ "region": nullable(rng, |rng| word(rng, &REGIONS)), "level": rng.i32(0..4), "credit": nullable(rng, decimal) })
}

fn region(rng: &mut Rng) -> Value {
    without_nulls(json!({ "name": word(rng, &WORDS), "rate": nullable(rng, |rng| rng.i32(0..20).into()) }))
}

/// In Protobuf and JSON, a null is an absent field.
fn without_nulls(mut record: Value) -> Value {
    record.as_object_mut().expect("a record is an object").retain(|_, value| !value.is_null());
    record
}
