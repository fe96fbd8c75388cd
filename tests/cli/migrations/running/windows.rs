//! Changes windows and removes stages under traffic, and compares each result with the records between its bounds.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::Duration;

use rdkafka::producer::{BaseRecord, Producer as _};
use serde_json::{Value, json};
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::{poll, project};

use super::{KEYS, MANIFEST, Stall};
use crate::folder::write;

const MIDNIGHT: i64 = 20_000 * 86_400_000;
const MINUTE: i64 = 60_000;
/// The event time between two rounds.
const STEP: i64 = 7000;
const MIGRATE: &[&str] = &["migrate", "--restart", "--yes"];

/// `closed` gets partial aggregates, `hours` waits for the results of `sums`, and `open` has a row for each window.
const WINDOWS: &str = r#"topics:
  sales:  { key: string, value: long }
  closed: { key: string, value: total }
  open:   { key: string, value: total, cleanup: compact }
  hourly: { key: string, value: long }
processors:
  periods:
    instances: 2
    store: disk
    max_producer_delay: 100ms
    flow:
      sales:      { source: sales }
      products:   { from: sales, key_by: key.to_string() }
      closed:     { from: products, window: { SHAPE, grace: 1m, emit: final }, into: total, aggregate: { start: window.start.0, end: window.end.0, orders: count() } }
      closed-out: { from: closed, sink: closed }
      others:     { from: sales, key_by: key.to_lowercase() }
      open:       { from: others, window: { SHAPE, grace: 1m }, into: total, aggregate: { start: window.start.0, end: window.end.0, orders: count_distinct(event) } }
      by-start:   { from: open, key_by: 'format!("{key}@{start}")' }
      open-out:   { from: by-start, sink: open }
      sums:       { from: others, window: { SHAPE, grace: 1m, emit: final }, into: long, aggregate: count() }
      hours:      { from: sums, window: { tumbling: 10s, emit: final }, into: long, aggregate: sum(event) }
      hourly:     { from: hours, sink: hourly }
"#;

/// The topology is named after its directory, because all projects build their executables in one target directory.
fn declare(project: &Path, rest: &str) {
    let name = project.file_name().expect("the directory has a name").to_string_lossy();
    let (start, _) = MANIFEST.split_once("\ntopics:").expect("the manifest has topics");
    // Retention would delete the results, which have old timestamps.
    let start = start.replace("partitions: 3", "partitions: 3, retention: forever");
    write(project, "topology.yaml", &format!("{}\n{rest}", start.replace("stall", &name)));
}

impl Stall {
    fn with_windows(name: &str, rest: &str) -> Self {
        let folder = project::fixture("migrations", name);
        let fields = ["start", "end", "orders"].map(|name| json!({"name": name, "type": "long"}));
        write(&folder, "total.avsc", &json!({"type": "record", "name": "Total", "fields": fields}).to_string());
        declare(&folder, rest);
        Self::start(folder, 0)
    }

    fn send_at(&self, time: i64) {
        for key in KEYS {
            let value = time.to_be_bytes();
            self.producer.send(BaseRecord::to("sales").key(key).payload(&value).timestamp(time)).expect("it has room");
        }
        self.producer.flush(Duration::from_mins(1)).expect("the cluster is running");
    }

    fn send_steps(&mut self, count: usize) {
        for _ in 0..count {
            self.send_at(MIDNIGHT + self.rounds * STEP);
            self.rounds += 1;
        }
    }

    fn command(&self, arguments: &'static [&'static str]) -> impl FnOnce() -> Outcome + use<> {
        let folder = self.folder.clone();
        move || {
            binary::run_with(&folder, arguments, &[("TOPOLOGY_ANY_PORT", "1"), ("CARGO_TARGET_DIR", &binary::target())])
        }
    }

    fn records(&self, topic: &str) -> Vec<Value> {
        let arguments = ["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"];
        binary::run(&self.folder, &arguments)
            .stdout
            .lines()
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect()
    }

    fn expect_sum(&self, topic: &str, of_each_key: i64) {
        poll::until("the results add up", 120, || {
            let sum: i64 = self.records(topic).iter().filter_map(|record| record["value"].as_i64()).sum();
            (sum == KEYS.iter().map(|_| of_each_key).sum::<i64>()).then_some(()).ok_or_else(|| sum.to_string())
        });
    }

    /// Checks that the windows of each key follow each other, and have the records between their bounds.
    fn check_windows(&self, results: &[Value]) -> Result<(), String> {
        let times: Vec<i64> = (0..self.rounds).map(|round| MIDNIGHT + round * STEP).collect();
        for key in KEYS {
            let own = results.iter().filter(|result| result["key"].as_str().is_some_and(|own| own.starts_with(key)));
            let numbers =
                |result: &Value| ["start", "end", "orders"].map(|name| result["value"][name].as_i64().unwrap_or(0));
            let windows: Vec<_> = own.map(numbers).filter(|[start, ..]| Some(start) <= times.last()).collect();
            let count = |start, end| times.iter().map(|time| i64::from((start..end).contains(time))).sum::<i64>();
            let is_right = windows.is_sorted_by(|one, next| one[1] == next[0])
                && windows.iter().all(|[start, end, orders]| count(*start, *end) == *orders)
                && windows.iter().map(|[.., orders]| orders).sum::<i64>() == self.rounds
                && [1, 5, 7].iter().all(|size| windows.iter().any(|[start, end, _]| end - start == size * MINUTE));
            if !is_right {
                return Err(format!("{key} after {} rounds: {windows:?}", self.rounds));
            }
        }
        Ok(())
    }
}

#[test]
fn every_record_is_in_one_result_after_windows_grow_and_shrink() {
    let flow = |size: &str| WINDOWS.replace("SHAPE", &format!("tumbling: {size}"));
    let mut stall = Stall::with_windows("migrations-windows", &flow("1m"));
    stall.send_steps(20);
    poll::until("a window closes", 120, || {
        stall.records("hourly").pop().or(stall.records("closed").pop()).ok_or_else(String::new)
    });
    for size in ["7m", "5m", "1m"] {
        declare(&stall.folder, &flow(size));
        let command = thread::spawn(stall.command(MIGRATE));
        while !command.is_finished() {
            stall.send_steps(1);
            stall.producer.poll(Duration::from_millis(300));
        }
        let output = command.join().expect("the command is not killed").expect_code(0).stderr;
        assert_contains(&output, &["window: from now", "the new windows of stage `open` start at event time"]);
        stall.send_steps(200);
        poll::until("the new flow has caught up", 120, || {
            let end = stall.records("closed").iter().filter_map(|record| record["value"]["end"].as_i64()).max();
            (end > Some(MIDNIGHT + stall.rounds * STEP - 9 * MINUTE)).then_some(()).ok_or_else(|| stall.up.text())
        });
    }
    stall.send_at(MIDNIGHT + stall.rounds * STEP + 60 * MINUTE);
    poll::until("the results equal a batch computation", 120, || {
        stall.check_windows(&stall.records("closed"))?;
        let rows: BTreeMap<_, _> = stall.records("open").into_iter().map(|row| (row["key"].to_string(), row)).collect();
        stall.check_windows(&rows.into_values().collect::<Vec<_>>())
    });
    stall.expect_sum("hourly", stall.rounds);
    stall.up.stop();
}

#[test]
fn removed_stages_are_counted_and_dropped_until_the_processor_is_stateless() {
    const FINAL: &str = "window: { tumbling: 1m, emit: final }, into: long, aggregate: count()";
    const STATELESS: &str = "map: 1i64, into: long";
    let flow = |first: &str, second: &str| {
        format!(
            "topics: {{ sales: &t {{ key: string, value: long }}, first: *t, second: *t }}
processors:
  minutes:
    instances: 2
    flow:
      sales:      {{ source: sales }}
      first:      {{ from: sales, {first} }}
      first-out:  {{ from: first, sink: first }}
      second:     {{ from: sales, {second} }}
      second-out: {{ from: second, sink: second }}\n"
        )
    };
    let mut stall = Stall::with_windows("migrations-removed", &flow(FINAL, FINAL));
    // Each of the first two minutes has nine rounds.
    stall.send_steps(10);
    stall.expect_sum("first", 9);

    declare(&stall.folder, &flow(STATELESS, FINAL));
    let refused = stall.command(&["migrate", "--restart"])().expect_code(2).stderr;
    assert_contains(&refused, &["pending results for `first`: drop", "entries in its store: 5", "pass `--yes`"]);
    stall.command(MIGRATE)().expect_code(0);
    stall.send_steps(9);
    stall.expect_sum("first", 9 + 9);
    stall.expect_sum("second", 18);

    declare(&stall.folder, &flow(STATELESS, STATELESS));
    assert_contains(
        &stall.command(&["up"])().expect_code(2).stderr,
        &["pending results for `second`: drop", "`topology up --yes`"],
    );
    stall.command(&["up", "--yes"])().expect_code(0);
    assert!(!stall.command(&["plan"])().expect_code(0).stdout.contains("needs a migration"));
    stall.send_steps(3);
    stall.expect_sum("second", 18 + 3);

    // The stage returns without the results that were dropped.
    declare(&stall.folder, &flow(STATELESS, FINAL));
    stall.command(MIGRATE)().expect_code(0);
    stall.send_steps(5);
    stall.expect_sum("second", 18 + 3 + 4);
    stall.up.stop();
}
