//! Flows over updates give the result that SQL would, in any order of their stages.
//!
//! `queries`, `extremes`, `empty` and `time` pair each flow with a batch computation over the complete input. All flows form one processor,
//! which is declared twice: as listed and shuffled. `topology test` runs both on the same random inputs, with crashes.

mod empty;
mod extremes;
mod queries;
mod time;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;

use serde_json::{Value, json};
use topology_tests::{binary, project};

use queries::{Query, SHARED};

/// The keys of all input topics.
const KEYS: [&str; 4] = ["a1", "a2", "b1", "b2"];

/// The start of every test, in milliseconds since 1970.
const START: i64 = 1_767_225_600_000;

const WINDOW: &str = r#"{"type": "record", "name": "Win", "fields": [
    {"name": "start", "type": {"type": "long", "logicalType": "timestamp-millis"}}, {"name": "n", "type": "long"}]}"#;

const RANKS: &str = r#"{"type": "record", "name": "Ranks", "fields": [
    {"name": "low", "type": ["null", "long"], "default": null}, {"name": "high", "type": ["null", "long"], "default": null},
    {"name": "n", "type": "long", "default": 0}, {"name": "top", "type": {"type": "array", "items": "long"}, "default": []}]}"#;

/// A JSON Schema type, which state stores cannot hold directly.
const TOTAL: &str = r#"{"$schema": "http://json-schema.org/draft-07/schema#", "title": "Total", "type": "object",
    "properties": {"n": {"type": "integer"}}, "required": ["n"], "additionalProperties": false}"#;

/// Rows by key.
type Rows<V = i64> = BTreeMap<String, V>;

/// The complete input of a test.
#[derive(Default)]
struct Input {
    /// A stream of key, seconds since the start, and value.
    sales: Vec<(String, i64, i64)>,
    /// The keys and times of the records of `stock` that have a value.
    deliveries: Vec<(String, i64)>,
    /// The final rows of three tables. The value of a row of `bosses` is the key of another row.
    stock: Rows,
    prices: Rows,
    bosses: Rows<String>,
}

/// Random records for a manifest test, and the same data as an [`Input`]. Sales are out of order by less than the grace
/// period of the windows.
fn random_input(seed: u64) -> (Vec<Value>, Input) {
    let (mut random, mut given, mut input) = (fastrand::Rng::with_seed(seed), Vec::new(), Input::default());
    let mut now = 10;
    for _ in 0..random.usize(5..90) {
        now += random.i64(0..6);
        let key = KEYS[random.usize(..KEYS.len())].to_owned();
        let number = (random.u8(..5) > 0).then(|| random.i64(1..20));
        let (topic, time, value) = match random.u8(..8) {
            0 | 1 => {
                input.deliveries.extend(number.map(|_| (key.clone(), now)));
                ("stock", now, put(&mut input.stock, &key, number))
            }
            2 => ("prices", now, put(&mut input.prices, &key, number)),
            3 => (
                "bosses",
                now,
                put(&mut input.bosses, &key, number.map(|_| KEYS[random.usize(..KEYS.len())].to_owned())),
            ),
            _ => {
                let (time, value) = (now - random.i64(0..10), random.i64(-9..10));
                input.sales.push((key.clone(), time, value));
                ("sales", time, json!(value))
            }
        };
        given.push(json!({ "in": topic, "key": key, "at": format!("{time}s"), "value": value }));
        given.extend((random.u8(..25) == 0).then(|| json!("crash")));
    }
    given.push(json!({ "wait": "30m" }));
    (given, input)
}

fn put<V: Clone + Into<Value>>(rows: &mut Rows<V>, key: &str, row: Option<V>) -> Value {
    match row.clone() {
        Some(row) => rows.insert(key.to_owned(), row),
        None => rows.remove(key),
    };
    row.into()
}

fn all_queries() -> impl Iterator<Item = &'static Query> {
    [queries::QUERIES, extremes::QUERIES, empty::QUERIES, time::QUERIES].into_iter().flatten()
}

/// A processor whose output topics start with its name.
fn processor(name: &str, reorder: impl FnOnce(&mut [String])) -> String {
    let mut stages: Vec<String> = SHARED.iter().map(ToString::to_string).collect();
    for query in all_queries() {
        stages.extend(query.stages.iter().map(ToString::to_string));
        stages.push(format!("{0}-out: {{ from: {0}, sink: {name}-{0} }}", query.result()));
    }
    reorder(&mut stages);
    let mut text = format!("  {name}:\n    idle: 1m\n    flow:\n      {}\n    tests:\n", stages.join("\n      "));
    for seed in 0..12 {
        let (given, input) = random_input(seed);
        let expected = all_queries().map(|query| (format!("{name}-{}", query.result()), (query.batch)(&input)));
        let expect: Rows<Rows<Option<i64>>> = expected.filter(|(_, rows)| !rows.is_empty()).collect();
        writeln!(text, "      seed {seed}: {}", json!({ "given": given, "expect": expect }))
            .expect("writing to a string succeeds");
    }
    text + &queries::SEQUENCES.replace("NAME", name)
}

fn manifest() -> String {
    let mut text = "\
topology: updates
version: 1
runtime: { path: ../.. }
allow: { topic::no-producer: tests write them, topic::no-consumer: tests read them }
schemas: { win: win.avsc, ranks: ranks.avsc, total: total.json }
topics:
  sales: { key: string, value: long }
  stock: { key: string, value: long, cleanup: compact }
  prices: { key: string, value: long, cleanup: compact }
  bosses: { key: string, value: string, cleanup: compact }
"
    .to_owned();
    for name in ["listed", "shuffled"] {
        for query in all_queries() {
            writeln!(text, "  {name}-{}: {{ key: string, value: long, cleanup: compact }}", query.result())
                .expect("writing to a string succeeds");
        }
    }
    let shuffled = processor("shuffled", |stages| fastrand::Rng::with_seed(29).shuffle(stages));
    format!("{text}processors:\n{}{shuffled}", processor("listed", |_| {}))
}

#[test]
fn flows_over_updates_compile_and_equal_a_batch_computation_in_any_order_of_stages() {
    let folder = binary::repository().join("target/update-semantics");
    fs::create_dir_all(&folder).expect("the directory is writable");
    for (file, text) in
        [("topology.yaml", manifest().as_str()), ("win.avsc", WINDOW), ("ranks.avsc", RANKS), ("total.json", TOTAL)]
    {
        fs::write(folder.join(file), text).expect("the directory is writable");
    }
    project::share_dependencies(&folder, project::RuntimeFeatures::Shared);
    let findings = binary::run(&folder, &["lint", "--format", "github"]).expect_code(0).stdout;
    assert!(!findings.contains("::warning"), "{findings}");
    let outcome = binary::run_with(&folder, &["test"], &[("CARGO_TARGET_DIR", &binary::target())]).expect_code(0);
    assert!(!outcome.stderr.contains("warning"), "{}", outcome.stderr);
}
