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

pub(crate) fn results_equal_those_of_postgresql() {
    compare("services-queries", 1, grammar::TEMPLATES.len());
}

pub(crate) fn a_thousand_results_equal_those_of_postgresql() {
    (2..12).for_each(|seed| compare("services-many-queries", seed, 100));
}

/// Tests `count` queries in one project.
fn compare(name: &str, seed: u64, count: usize) {
    let seed = std::env::var("TOPOLOGY_TEST_SEED").map_or(seed, |seed| seed.parse().expect("the seed is a number"));
    let (mut rng, postgres) = (Rng::with_seed(seed), Postgres::start());
    let queries: Vec<Query> =
        grammar::TEMPLATES.iter().cycle().take(count).map(|it| Query::new(it, &mut rng)).collect();
    let mut flow = json!({
        "orders": { "source": "orders" },
        "payments": { "source": "payments" },
        "customers": { "table": "customers" },
        "regions": { "table": "regions" },
    });
    let (mut topics, mut tests) = (Map::new(), Map::new());
    for (number, query) in queries.iter().enumerate() {
        let stage = format!("q{number}");
        flow[&stage] = query.stage();
        for (suffix, sql) in query.readers(&stage) {
            let reader = format!("{stage}-{suffix}");
            flow[&reader] = json!({ "sql": sql });
            flow[format!("{reader}-out")] = json!({ "from": reader, "sink": reader });
            topics.insert(reader, json!({ "key": "string", "value": "string", "cleanup": "compact" }));
        }
    }
    for number in 0..HISTORIES {
        let history = History::new(&mut rng, 60 + 40 * number);
        let test = json!({ "given": history.given, "expect": expected(&postgres, &queries, &history) });
        tests.insert(format!("history {number} of seed {seed}"), test);
    }
    let processor = json!({ "flow": flow, "idle": "1m", "tests": tests });
    let folder = project::fixture("sql-stages", name);
    let manifest = json!({ "topics": topics, "processors": { "generated-queries": processor } });
    fs::write(folder.join("queries.yaml"), format!("{manifest:#}")).expect("the copy is writable");
    let _lock = project::build_lock();
    run(&folder, &["test", "--format", "json"]).expect_code(0);
}

/// The latest value of each key of each topic. A key that had a row earlier in the history has the value null.
fn expected(postgres: &Postgres, queries: &[Query], history: &History) -> BTreeMap<String, BTreeMap<String, Value>> {
    let mut topics: BTreeMap<String, BTreeMap<String, Value>> = BTreeMap::new();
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
