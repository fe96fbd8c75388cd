//! Edits a processor with two instances under traffic, and compares its totals with the records that were sent.

mod windows;

mod backfill;

mod paths;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::up::Up;
use topology_tests::{poll, project};

use super::{MANIFEST, declare, edits, producer};

const KEYS: [&str; 5] = ["tea", "cups", "pots", "milk", "sugar"];
const TAIL: &[&str] = &["topic", "tail", "totals", "--from", "earliest", "--until-end", "--format", "json"];
const PRICE: i64 = 2000;

pub(super) struct Stall {
    folder: PathBuf,
    up: Up,
    producer: BaseProducer,
    /// The number of records that each key has got.
    rounds: i64,
}

impl Stall {
    fn start(folder: PathBuf, rounds: i64) -> Self {
        Self::start_until(folder, rounds, "Services ready")
    }

    fn start_until(folder: PathBuf, rounds: i64, line: &str) -> Self {
        let mut up = Up::start(&folder, &[]);
        up.wait_for(line, 0, 600);
        let state =
            operate::local::state(&launch::folder::Project::new(&folder)).ok().flatten().expect("`up` is running");
        Self { producer: producer(&state.endpoints["bootstrap_servers"]), folder, up, rounds }
    }

    fn send_round(&mut self) {
        for key in KEYS {
            self.producer
                .send(BaseRecord::to("sales").key(key).payload(&PRICE.to_be_bytes()))
                .expect("the queue has room");
        }
        self.producer.flush(Duration::from_mins(1)).expect("the cluster is running");
        self.rounds += 1;
    }

    /// Runs a command under traffic.
    fn run(&mut self, arguments: &'static [&'static str]) -> Outcome {
        let folder = self.folder.clone();
        let command = thread::spawn(move || {
            binary::run_with(&folder, arguments, &[("TOPOLOGY_ANY_PORT", "1"), ("CARGO_TARGET_DIR", &binary::target())])
        });
        while !command.is_finished() {
            self.send_round();
            self.producer.poll(Duration::from_millis(50));
        }
        command.join().expect("the command is not killed")
    }

    /// Makes an edit of the manual to the original flow, and returns the output that the manual shows.
    fn edit(&self, heading: &str) -> String {
        let edit = edits().into_iter().find(|edit| edit.heading == heading).expect("the manual has this section");
        declare(&self.folder, &MANIFEST.replace(&edit.before, &edit.after));
        edit.output
    }

    /// Updates every row, waits until `sum` includes each record once, and returns one row.
    fn row_with_exact(&mut self, sum: &str) -> Value {
        self.send_round();
        poll::until("the sums include every record once", 120, || {
            let output = binary::run(&self.folder, TAIL).stdout;
            let records = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let rows: BTreeMap<_, _> =
                records.map(|record| (record["key"].to_string(), record["value"].clone())).collect();
            let is_exact = rows.len() == KEYS.len() && rows.values().all(|row| row[sum] == self.rounds * PRICE);
            rows.values()
                .next()
                .filter(|_| is_exact)
                .cloned()
                .ok_or_else(|| format!("{} rounds: {rows:?}", self.rounds))
        })
    }
}

/// Starts the project, and adds a field to its aggregation.
pub(super) fn start_and_add_a_field(folder: PathBuf) -> Stall {
    let mut stall = Stall::start(folder, 0);
    stall.row_with_exact("cents");
    // With a complete source, `up` would backfill.
    stall.expire_sales();

    let output = stall.edit("Adding a field");
    assert_contains(&stall.run(&["up"]).expect_code(0).stderr, &[&output, "paused at a savepoint", "Migrated summary"]);
    let row = stall.row_with_exact("cents");
    assert_eq!(row["orders"], stall.rounds);
    assert!(row["large"].as_i64().is_some_and(|large| (1..stall.rounds).contains(&large)), "{row}");
    assert!(!stall.run(&["up"]).expect_code(0).stderr.contains("Stage `"));
    stall
}

#[test]
fn edits_and_rollbacks_under_traffic_keep_the_totals() {
    let folder = project::fixture("migrations", "migrations");
    declare(&folder, MANIFEST);
    let mut stall = start_and_add_a_field(folder);

    stall.edit("Removing a field");
    assert_contains(&stall.run(&["migrate", "--dry-run"]).expect_code(0).stdout, &["orders: drop", "large: drop"]);
    stall.run(&["apply", "--yes"]).expect_code(0);
    assert_contains(&stall.run(&["migrate", "--yes"]).expect_code(3).stderr, &["pass `--restart`"]);
    assert_contains(&stall.run(&["migrate", "--restart"]).expect_code(2).stderr, &["orders: drop", "pass `--yes`"]);
    assert_eq!(stall.row_with_exact("cents")["orders"], stall.rounds);
    let report = stall.run(&["migrate", "summary", "--restart", "--yes", "--format", "json"]).expect_code(0).json();
    assert_eq!(report["stores"][0]["loses_values"], true);
    assert_contains(&stall.run(&["migrate"]).expect_code(0).stdout, &["no state store needs a migration"]);
    stall.row_with_exact("cents");

    // The first `up` migrates too. This edit also brings `orders` back.
    stall.up.stop();
    let output = stall.edit("Allowing a longer grace period");
    drop(stall.up);
    let mut stall = Stall::start(stall.folder, stall.rounds);
    assert_contains(&stall.up.text(), &[&output, "Migrated summary"]);
    assert_eq!(stall.row_with_exact("cents")["orders"], 1);

    let output = stall.edit("Renaming a field");
    assert_contains(&stall.run(&["up"]).expect_code(0).stderr, &[&output, "paused at a savepoint"]);
    stall.row_with_exact("revenue");

    let manifest = stall.folder.join("topology.yaml");
    project::edit(&manifest, "totals:   { from", "sums: { from");
    project::edit(&manifest, "from: totals", "from: sums");
    assert_contains(&stall.run(&["up"]).expect_code(2).stderr, &["from now (starts empty)", "`was: totals`"]);
    project::edit(&manifest, "sums: {", "sums: { was: totals,");
    project::edit(&manifest, "to_string", "to_lowercase");
    let output = stall.run(&["up"]).expect_code(0).stderr;
    assert!(output.contains("revenue: from now (continues)") && !output.contains("savepoint"), "{output}");
    stall.row_with_exact("revenue");
    stall.up.stop();
}

#[test]
fn a_processor_that_stopped_with_records_in_flight_is_migrated_after_its_old_flow_has_run() {
    // A task with a sink writes no partial aggregates.
    let (old, _) = MANIFEST.split_once("      hours:").expect("the flow has this stage");
    // An idle source partition delays the watermark, so partial aggregates wait in the repartition topic.
    let old = old.replace("partitions: 3", "partitions: 6").replace(", cleanup: compact", "");
    let old = old.replace("into: total,", "window: { tumbling: 1s, emit: final }, into: total,");
    let new = old.replace("cents", "revenue");
    let folder = project::fixture("migrations", "migrations-in-flight");
    declare(&folder, &old);
    let mut stall = Stall::start(folder, 0);
    poll::until("a window closes", 120, || stall.run(TAIL).stdout.find("orders").ok_or_else(String::new));
    // Without a valid manifest, the stop takes no savepoint.
    declare(&stall.folder, "[");
    stall.run(&["stop", "summary"]).expect_code(0);
    stall.up.stop();
    drop(stall.up);

    declare(&stall.folder, &new);
    let mut stall = Stall::start_until(stall.folder, stall.rounds, "`summary` is not started");
    assert_contains(&stall.up.text(), &["has records in flight", "start the previous flow"]);
    declare(&stall.folder, &old);
    stall.run(&["up"]).expect_code(0);
    declare(&stall.folder, &new);
    assert_contains(&stall.run(&["up"]).expect_code(0).stderr, &["Migrated summary"]);

    // An orderly stop under traffic leaves nothing in flight.
    assert_contains(&stall.run(&["stop", "summary"]).expect_code(0).stderr, &["pausing the sources of `summary`"]);
    stall.run(&["start", "summary"]).expect_code(0);
    stall.send_round();
    assert_contains(&binary::run(&stall.folder, &["down"]).expect_code(0).stderr, &["pausing the sources"]);
    drop(stall.up);
    declare(&stall.folder, &old);
    let mut stall = Stall::start(stall.folder, stall.rounds);
    assert_contains(&stall.up.text(), &["Migrated summary"]);
    stall.send_round();
    stall.up.stop();
    assert_contains(&stall.up.text(), &["pausing the sources of `summary`"]);
    drop(stall.up);
    declare(&stall.folder, &new);
    let mut stall = Stall::start(stall.folder, stall.rounds);
    poll::until("every record is in one window", 120, || {
        // These records advance the watermark, and add nothing.
        binary::run(&stall.folder, &["topic", "produce", "sales", "--key", "tea", "0"]).expect_code(0);
        let output = binary::run(&stall.folder, TAIL).stdout;
        let records = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let sums = records.flat_map(|record| ["cents", "revenue"].map(|field| record["value"][field].as_i64()));
        let missing = KEYS.iter().map(|_| stall.rounds * PRICE).sum::<i64>() - sums.flatten().sum::<i64>();
        (missing == 0).then_some(()).ok_or_else(|| format!("{missing} cents are missing"))
    });
    stall.up.stop();
}
