//! Checks which stores and topics a backfill rewrites.

use super::*;

const MANIFEST: &str = "\
topology: shop
version: 1
topics:
  orders: { key: string, value: long }
  alerts: { key: string, value: long }
  prices: &table { key: string, value: long, cleanup: compact }
  spend: *table
  worth: *table
processors:
  report:
    flow:
      orders: { source: orders }
      prices: { table: prices }
      priced: { from: orders, join: prices, map: event * other, into: long }
      spend:  { from: priced, aggregate: sum(event), into: long }
      out:    { from: spend, sink: spend }
      all:    { from: spend, key_by: '\"all\"' }
      worth:  { from: all, aggregate: sum(event), into: long }
      more:   { from: worth, sink: worth }
      count:  { from: orders, aggregate: count(), into: long }
      calm:   { from: count, suppress: 1m }
      alerts: { from: calm, sink: alerts }
";

fn describe(target: &str) -> String {
    let read = |_: &str| Err(std::io::Error::other("there are no other files"));
    let topology =
        crate::internal::load::load("topology.yaml", MANIFEST, &read).topology.expect("the manifest is valid");
    let text = BackfillScope::of(&topology, &topology.services[0], &[target]).map(|scope| {
        let stores: Vec<String> = scope.stores().into_iter().map(|(stage, _)| stage).collect();
        format!("{stores:?} {:?} from {:?} {:?}", scope.tables(), scope.sources(), scope.warnings())
    });
    text.unwrap_or_else(|reason| reason).replace('"', "")
}

#[test]
fn a_backfill_rewrites_what_follows_from_the_rows_but_not_what_looks_them_up() {
    assert_eq!(describe("spend"), "[spend, worth] [spend, worth] from {orders, prices} {}");
    assert_eq!(describe("prices"), "[prices] [] from {prices} {}");
    assert!(describe("count").contains("`calm` holds back may be lost or repeated"));
    assert!(describe("worth").ends_with("add `--backfill spend`"));
    assert!(describe("spend.cents").contains("stores no field `cents`"));
}
