//! Makes the manual's edits of the paths between processors, and rolls them back, each with one command under traffic.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use topology_tests::binary::{self, assert_contains};
use topology_tests::{poll, project};

use super::{KEYS, MANIFEST, Stall, declare};
use crate::docs::manual::Page;

const TOPICS: &str = "
  checked: { key: string, value: long }
  spreads: { key: string, value: long, cleanup: compact }
processors:";

/// The processor and the plan's output in a section of the manual.
fn section(heading: &str) -> (String, String) {
    let mut blocks = Page::read("docs/reference/changing-a-flow.md").blocks;
    blocks.retain(|block| block.section == heading);
    (format!("  {}\n", blocks[0].text.trim_end().replace('\n', "\n  ")), blocks[1].text.trim_end().to_owned())
}

impl Stall {
    fn deploy(&mut self, manifest: &str, output: &str) {
        declare(&self.folder, manifest);
        let log = self.run(&["up"]).expect_code(0).stderr;
        assert_contains(&log, &[output]);
        assert!(!log.contains("To deploy it"), "{log}");
        if output.contains("topology replay") {
            self.run(&["replay", "charts", "--restart", "--yes"]).expect_code(0);
        }
        self.expect_exact_spread();
    }

    fn expect_exact_spread(&mut self) {
        self.row_with_exact("cents");
        let expected = BTreeMap::from([(json!(self.rounds.to_string()).to_string(), json!(KEYS.len()))]);
        poll::until("all products have the same count", 120, || {
            let tail = ["topic", "tail", "spreads", "--from", "earliest", "--until-end", "--format", "json"];
            let output = binary::run(&self.folder, &tail).stdout;
            let records = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let mut rows: BTreeMap<_, _> = records.map(|it| (it["key"].to_string(), it["value"].clone())).collect();
            rows.retain(|_, value| !value.is_null());
            (rows == expected).then_some(()).ok_or_else(|| format!("{rows:?} instead of {expected:?}"))
        });
    }
}

#[test]
fn processors_are_inserted_split_and_removed_under_traffic() {
    let (vetting, inserted) = section("Inserting or removing a processor");
    let (charts, split) = section("Splitting a processor");
    let base = MANIFEST.replace("\nprocessors:", TOPICS);
    let whole = [&base, charts.split_once("{ table: totals }\n").expect("it reads the totals").1].concat();
    let folder = project::fixture("migrations", "migrations-paths");
    declare(&folder, &whole);
    let mut stall = Stall::start(folder, 0);
    stall.expect_exact_spread();

    stall.deploy(&(whole.replace("source: sales", "source: checked") + &vetting), &inserted);
    stall.deploy(&whole, "first reads `checked` to the end");
    for _ in 0..2 {
        stall.deploy(&format!("{base}{charts}"), &split);
        stall.deploy(&whole, "Migrated the path");
    }

    // The old repartition topic is drained, and `migrate` creates the new one.
    declare(&stall.folder, &whole.replace("products", "items"));
    let log = stall.run(&["migrate", "--restart", "--yes"]).expect_code(0).stderr;
    assert_contains(&log, &["is drained", "Applied topic/stall-summary-items-repartition"]);
    stall.expect_exact_spread();
    stall.deploy(&whole, "paused at a savepoint");
    stall.up.stop();
}
