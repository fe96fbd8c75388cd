//! Compares the results of generated queries with those of PostgreSQL.
//!
//! Each query is followed by one that lists all its rows in one sorted text, and so must receive every retraction. If its
//! rows have a key, another query writes them to a compacted topic. The manifest tests expect what PostgreSQL returns.
//!
//! * [`data`]: records with nulls, updates and deletions, and the same as tables.
//! * [`grammar`]: the queries.

mod data;
mod grammar;

use std::collections::BTreeMap;
use std::fs;

use fastrand::Rng;
use serde_json::{Map, Value, json};
use topology_tests::postgres::Postgres;
use topology_tests::project;

use crate::executables::run;
use data::History;
use grammar::Query;

const HISTORIES: usize = 3;
/// A test takes time in proportion to the square of a processor's stages, and each processor takes time to link.
const QUERIES_PER_PROCESSOR: usize = 12;

/// The latest value of each key of each topic.
type Results = BTreeMap<String, BTreeMap<String, Value>>;

pub(crate) fn results_equal_those_of_postgresql() {
    compare("services-queries", seed_or(1), grammar::TEMPLATES.len());
}

pub(crate) fn a_thousand_results_equal_those_of_postgresql() {
    let first = seed_or(2);
    (first..=first.max(11)).for_each(|seed| compare("services-many-queries", seed, 100));
}

fn seed_or(default: u64) -> u64 {
    std::env::var("TOPOLOGY_TEST_SEED").map_or(default, |seed| seed.parse().expect("the seed is a number"))
}

/// Tests `count` queries in one project.
fn compare(name: &str, seed: u64, count: usize) {
    let (mut rng, postgres) = (Rng::with_seed(seed), Postgres::start());
    let queries: Vec<Query> =
        grammar::TEMPLATES.iter().cycle().take(count).map(|it| Query::new(it, &mut rng)).collect();
    let histories: Vec<History> = (0..HISTORIES).map(|number| History::new(&mut rng, 60 + 40 * number)).collect();
    let results: Vec<Results> = histories.iter().map(|history| expected(&postgres, &queries, history)).collect();
    let (mut topics, mut processors) = (Map::new(), Map::new());
    let numbered: Vec<(usize, &Query)> = queries.iter().enumerate().collect();
    for (number, queries) in numbered.chunks(QUERIES_PER_PROCESSOR).enumerate() {
        let (flow, sinks) = flow(queries);
        let mut tests = Map::new();
        for (number, (history, results)) in histories.iter().zip(&results).enumerate() {
            let expected: BTreeMap<_, _> = results.iter().filter(|(topic, _)| sinks.contains(topic)).collect();
            tests.insert(
                format!("history {number} of seed {seed}"),
                json!({ "given": history.given, "expect": expected }),
            );
        }
        processors.insert(format!("generated-{number}"), json!({ "flow": flow, "idle": "1s", "tests": tests }));
        topics.extend(
            sinks.into_iter().map(|name| (name, json!({ "key": "string", "value": "string", "cleanup": "compact" }))),
        );
    }
    let folder = project::fixture("sql-stages", name);
    let manifest = json!({ "topics": topics, "processors": processors });
    fs::write(folder.join("queries.yaml"), format!("{manifest:#}")).expect("the copy is writable");
    let _lock = project::build_lock();
    run(&folder, &["test", "--format", "json"]).expect_code(0);
}

/// The stages of these queries and of their readers, and the topics that they write.
fn flow(queries: &[(usize, &Query)]) -> (Value, Vec<String>) {
    let mut flow = json!({
        "orders": { "source": "orders" },
        "payments": { "source": "payments" },
        "customers": { "table": "customers" },
        "regions": { "table": "regions" },
    });
    let mut sinks = Vec::new();
    for (number, query) in queries {
        let stage = format!("q{number}");
        flow[&stage] = query.stage();
        for (suffix, sql) in query.readers(&stage) {
            let reader = format!("{stage}-{suffix}");
            flow[&reader] = json!({ "sql": sql });
            flow[format!("{reader}-out")] = json!({ "from": reader, "sink": reader });
            sinks.push(reader);
        }
    }
    (flow, sinks)
}

/// The results of PostgreSQL. A key that had a row earlier in the history has the value null.
fn expected(postgres: &Postgres, queries: &[Query], history: &History) -> Results {
    let mut topics = Results::new();
    let selects = queries.iter().enumerate().flat_map(|(number, query)| {
        query.readers("q").into_iter().map(move |(suffix, reader)| {
            let (key, with) = (if suffix == "all" { "'all'" } else { "key" }, query.reference());
            format!("WITH q AS ({with}) SELECT json_build_array('q{number}-{suffix}', {key}, text) FROM ({reader}) r;")
        })
    });
    let selects: String = selects.collect();
    for quarter in 1..=4 {
        topics.values_mut().flat_map(BTreeMap::values_mut).for_each(|value| *value = Value::Null);
        postgres.query(&history.tables(quarter));
        for line in postgres.query(&format!("SET TIME ZONE 'UTC'; {selects}")).lines() {
            let (topic, key, value): (String, String, Value) = serde_json::from_str(line).expect("a row is JSON");
            topics.entry(topic).or_default().insert(key, value);
        }
    }
    topics
}
