//! Backfills stages and fields under traffic, before and after retention, and compares them with a batch computation.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::producer::BaseRecord;
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use serde_json::{Value, json};
use topology_tests::admin::block_on;
use topology_tests::binary::{self, assert_contains};
use topology_tests::{poll, project};

use super::{KEYS, MANIFEST, PRICE, Stall, declare};
use crate::folder::write;

const FLOW: &str = "\
grand:  &table { key: string, value: long, cleanup: compact }
  counts: *table
  prices: *table
  offers: *table
  copies: *table
processors:
  auditor:
    instances: 2
    functions: rules.rs
    flow:
      sales:    { source: sales }
      counted:  { from: sales, filter: event > minimum() }
      products: { from: counted, key_by: key.to_string() }
      totals:   { from: products, into: total, aggregate: { cents: sum(event), orders: count_distinct(event) } }
      out:      { from: totals, sink: totals }
      all:      { from: totals, key_by: '\"all\"' }
      grand:    { from: all, aggregate: sum(cents + orders), into: long }
      top:      { from: grand, sink: grand }
      counts:   { from: sales, aggregate: count(), into: long }
      side:     { from: counts, sink: counts }
      prices:   { table: prices }
      copy:     { from: prices, sink: copies }
";

type Rows = BTreeMap<String, Value>;

/// The processor, and everything that was sent to it.
struct Ledger {
    stall: Stall,
    manifest: String,
    minimum: i64,
    /// The sales of products that get no other traffic.
    sales: Vec<(&'static str, i64)>,
    /// The number of rounds and of other sales that the source has lost.
    expired: (i64, usize),
}

impl Stall {
    /// Deletes all records of the source, as retention would. They must have been processed.
    pub(super) fn expire_sales(&self) {
        let state = operate::local::state(&launch::folder::Project::new(&self.folder)).ok().flatten();
        let servers = state.expect("`up` is running").endpoints["bootstrap_servers"].clone();
        let admin: AdminClient<DefaultClientContext> =
            ClientConfig::new().set("bootstrap.servers", servers).create().expect("the configuration is valid");
        let mut ends = TopicPartitionList::new();
        for partition in 0..3 {
            ends.add_partition_offset("sales", partition, Offset::End).expect("the offset is valid");
        }
        let options = AdminOptions::new().request_timeout(Some(Duration::from_mins(1)));
        block_on(admin.delete_records(&ends, &options)).expect("the cluster responds");
    }

    fn send(&self, topic: &str, key: &str, value: i64) {
        self.producer.send(BaseRecord::to(topic).key(key).payload(&value.to_be_bytes())).expect("the queue has room");
    }

    fn expect_rows(&self, topic: &str, expected: &Rows) {
        poll::until(&format!("`{topic}` has the rows {expected:?}"), 120, || {
            let tail = ["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"];
            let output = binary::run(&self.folder, &tail).stdout;
            let records = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let mut rows: Rows =
                records.filter_map(|it| Some((it["key"].as_str()?.into(), it["value"].clone()))).collect();
            rows.retain(|_, value| !value.is_null());
            if rows == *expected { Ok(()) } else { Err(format!("{}\n{rows:?}", self.up.text())) }
        });
    }
}

impl Ledger {
    fn sell(&mut self, product: &'static str, prices: Range<i64>) {
        for cents in prices {
            self.stall.send("sales", product, cents);
            self.sales.push((product, cents));
        }
    }

    fn edit(&mut self, old: &str, new: &str) {
        assert!(self.manifest.contains(old), "{old}");
        self.manifest = self.manifest.replace(old, new);
        declare(&self.stall.folder, &self.manifest);
    }

    fn since(&self, (rounds, sales): (i64, usize), minimum: i64) -> BTreeMap<String, Vec<i64>> {
        let traffic = (rounds..self.stall.rounds).flat_map(|_| KEYS.map(|key| (key, PRICE)));
        let mut products = BTreeMap::<_, Vec<_>>::new();
        for (product, cents) in traffic.chain(self.sales[sales..].iter().copied()).filter(|sale| sale.1 > minimum) {
            products.entry(product.to_owned()).or_default().push(cents);
        }
        products
    }

    /// The `kept` fields include every sale, and the `backfilled` ones those that the source still has.
    fn check(&mut self, kept: &[&str], backfilled: &[&str]) {
        self.stall.send_round();
        let all = self.since((0, 0), self.minimum);
        let retained = self.since(self.expired, self.minimum);
        let products = if kept.is_empty() { &retained } else { &all };
        let mut totals: Rows = products.keys().map(|product| (product.clone(), json!({}))).collect();
        for (product, row) in &mut totals {
            for field in kept.iter().chain(backfilled) {
                let source = if kept.contains(field) { &all } else { &retained };
                let sales = source.get(product).into_iter().flatten();
                row[*field] = match *field {
                    "cents" => json!(sales.sum::<i64>()),
                    "orders" => json!(sales.collect::<BTreeSet<_>>().len()),
                    "large" => json!(sales.filter(|cents| **cents > 1000).count()),
                    _ => json!(sales.max()),
                };
            }
        }
        self.stall.expect_rows("totals", &totals);
        let grand: i64 =
            totals.values().flat_map(|row| [row["cents"].as_i64(), row["orders"].as_i64()]).flatten().sum();
        self.stall.expect_rows("grand", &[("all".to_owned(), json!(grand))].into());
        let counts = self.since((0, 0), 0).into_iter().map(|(product, sales)| (product, json!(sales.len())));
        self.stall.expect_rows("counts", &counts.collect());
    }

    fn run(&mut self, arguments: &'static [&'static str], code: i32, expected: &[&str]) {
        let output = self.stall.run(arguments).expect_code(code).transcript();
        assert_contains(&output, expected);
    }
}

#[test]
fn a_backfill_changes_only_the_named_values_and_what_is_derived_from_them() {
    let folder = project::fixture("migrations", "migrations-backfill");
    let manifest = format!("{}{FLOW}", MANIFEST.split_once("hourly:").expect("the fixture has this topic").0);
    // The other tests build a crate of the same name, with other services, into the same target directory.
    let manifest = manifest.replace("topology: stall", "topology: audited");
    declare(&folder, &manifest);
    write(&folder, "rules.rs", "pub fn minimum() -> i64 { 100 }\n");
    let mut shop =
        Ledger { stall: Stall::start(folder, 0), manifest, minimum: 100, sales: Vec::new(), expired: (0, 0) };
    shop.sell("jam", 1..1500);
    shop.sell("salt", 60..70);
    shop.stall.send("prices", "tea", 1);
    shop.stall.send("offers", "jam", 2);
    shop.check(&["cents", "orders"], &[]);

    project::edit(&shop.stall.folder.join("rules.rs"), "100", "50");
    shop.minimum = 50;
    shop.run(&["plan"], 0, &["the edit of `minimum`", "`sales` reaches back to its first record"]);
    shop.run(&["up"], 0, &["Backfilled `totals` of auditor"]);
    shop.check(&["cents", "orders"], &[]);

    shop.stall.expire_sales();
    shop.expired = (shop.stall.rounds, shop.sales.len());
    shop.sell("jam", 900..2500);
    shop.sell("salt", 1..2);
    shop.edit("{ cents:", "{ large: count(filter = event > 1000), cents:");
    shop.run(&["migrate", "--backfill", "total"], 2, &["the stateful stages are"]);
    shop.run(&["migrate", "--backfill", "totals.large", "--restart"], 2, &["reaches back only to", "`--yes`"]);
    shop.run(&["migrate", "--backfill", "totals.large", "--restart", "--yes"], 0, &["cents: keep", "large: backfill"]);
    shop.sell("jam", 200..300);
    shop.check(&["cents", "orders"], &["large"]);

    // The stored functions keep their order, so the backfill has to translate them.
    shop.edit("cents: sum(event), orders: count_distinct(event)", "orders: count_distinct(event), cents: sum(event)");
    shop.run(&["migrate", "--backfill", "totals.orders", "--dry-run"], 0, &["rows of topic `grand`: 1 changed"]);
    shop.run(&["migrate", "--backfill", "totals.orders", "--restart", "--yes"], 0, &["Backfilled auditor"]);
    shop.sell("jam", 800..1000);
    shop.check(&["cents"], &["large", "orders"]);

    // No migration covers these two edits.
    shop.edit("{ large:", "{ revenue: max(event), large:");
    shop.edit("table: prices", "table: offers");
    shop.run(&["up"], 1, &["`topology migrate auditor --backfill STAGE`"]);
    shop.run(&["migrate", "--backfill", "totals", "--dry-run"], 3, &["cannot backfill: stage `prices`"]);
    shop.run(
        &["migrate", "--backfill", "totals", "--restart", "--yes"],
        3,
        &["cannot backfill: stage `prices`", "nothing was backfilled"],
    );
    shop.run(&["migrate", "--backfill", "totals", "--backfill", "prices", "--restart", "--yes"], 0, &[]);
    shop.check(&[], &["cents", "large", "orders", "revenue"]);
    shop.stall.expect_rows("copies", &[("jam".to_owned(), json!(2))].into());

    shop.edit("event > 1000", "event > 5");
    shop.run(&["up"], 2, &["cannot be recomputed", "topology up --yes"]);
    shop.check(&[], &["cents", "large", "orders", "revenue"]);
    shop.run(&["up", "--yes"], 0, &["is not backfilled", "the earliest records of `sales` were deleted"]);
    shop.stall.up.stop();
}
