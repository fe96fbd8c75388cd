//! Tests of stages with a time to live.

use super::{codes, load_section};

/// The findings for a processor with these stages, of which `result` is written.
fn findings(stages: &str) -> Vec<&'static str> {
    codes(&format!(
        "\
topics:
  sales: {{ key: string, value: long, retention: 7d }}
  stock: {{ key: string, value: long, cleanup: compact }}
  report: {{ key: string, value: long, cleanup: compact }}
producers: {{ till: {{ topics: [sales, stock] }} }}
consumers: {{ board: {{ topics: [report, sales, stock] }} }}
processors:
  report:
    flow: {{ {stages}, out: {{ from: result, sink: report }} }}
"
    ))
}

const COUNTS: &str = "sales: { source: sales }, counts: { from: sales, aggregate: count(), into: long }";
const SUM: &str = "aggregate: sum(event), into: long";

#[test]
fn tables_and_aggregations_of_records_can_have_a_ttl() {
    for stages in [
        "result: { table: stock, ttl: 1d }",
        "result: { table: sales, ttl: 7d }",
        &format!("{COUNTS}, result: {{ to_table: counts, ttl: 1d }}"),
        &format!("{COUNTS}, changes: {{ to_stream: counts }}, result: {{ from: changes, {SUM}, ttl: 1d }}"),
    ] {
        assert_eq!(findings(stages), [""; 0], "{stages}");
    }
}

#[test]
fn other_stages_cannot() {
    let sales = "sales: { source: sales }";
    for (stages, code) in [
        (format!("{COUNTS}, result: {{ from: counts, {SUM}, ttl: 1d }}"), "flow::ttl-of-updates"),
        (format!("stock: {{ table: stock }}, result: {{ from: stock, {SUM}, ttl: 1d }}"), "flow::ttl-of-updates"),
        (
            format!("{sales}, result: {{ from: sales, window: {{ tumbling: 1m }}, {SUM}, ttl: 1d }}"),
            "flow::ttl-conflict",
        ),
        ("result: { table: stock, time: 1i64, ttl: 1d }".to_owned(), "flow::ttl-conflict"),
    ] {
        assert_eq!(findings(&stages), [code], "{stages}");
    }
    assert_eq!(findings("result: { table: sales, ttl: 8d }").len(), 1, "the topic deletes rows first");
}

#[test]
fn deletions_that_another_task_waits_for_need_an_idle_timeout() {
    let totals = |name: &str| {
        format!(
            "stock: {{ table: stock, ttl: 1d }}, shops: {{ from: stock, key_by: '&key[..2]' }}, {name}: {{ from: shops, {SUM} }}"
        )
    };
    assert_eq!(findings(&totals("result")), [""; 0]);
    let lookup = "sales: { source: sales }, result: { from: sales, join: totals, map: other, into: long }";
    assert_eq!(findings(&format!("{}, {lookup}", totals("totals"))), ["flow::waits-for-records"]);
}

#[test]
fn a_ttl_must_be_positive_and_belong_to_a_store() {
    for (stage, code) in [
        ("table: stock, ttl: 0s", "manifest::empty-range"),
        ("source: stock, ttl: 1d", "flow::misplaced-key"),
        ("global: stock, ttl: 1d", "flow::misplaced-key"),
    ] {
        let loaded = load_section(&format!(
            "topics: {{ stock: {{ key: string, value: long }} }}\nprocessors: {{ report: {{ flow: {{ rows: {{ {stage} }} }} }} }}\n"
        ));
        assert_eq!(loaded.diagnostics.iter().map(|finding| finding.code).collect::<Vec<_>>(), [code], "{stage}");
    }
}
