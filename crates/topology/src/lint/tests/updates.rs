//! Tests of stages that read updates.

use super::{codes, rendered};

/// A processor with these stages, the last of which is called `result`, downstream of some aggregates and a table.
fn flow(stages: &[&str]) -> String {
    format!(
        "\
topics:
  sales: {{ key: string, value: long }}
  stock: {{ key: string, value: long, cleanup: compact }}
  report: {{ key: string, value: long, cleanup: compact }}
producers: {{ till: {{ topics: [sales, stock] }} }}
consumers: {{ board: {{ topics: [report] }} }}
processors:
  report:
    flow:
      sales: {{ source: sales }}
      stock: {{ table: stock }}
      counts: {{ from: sales, aggregate: count(), into: long }}
      sums: {{ from: sales, aggregate: sum(event), into: long }}
      minutes: {{ from: sales, window: {{ tumbling: 1m }}, aggregate: count(), into: long }}
      {}
      out: {{ from: result, sink: report }}
",
        stages.join("\n      ")
    )
}

fn findings(stages: &[&str]) -> Vec<&'static str> {
    codes(&flow(stages)).into_iter().filter(|code| *code != "flow::waits-for-records").collect()
}

#[test]
fn a_stage_that_cannot_retract_is_a_warning() {
    let as_records: &[&[&str]] = &[
        &["result: { from: sums, aggregate: first(event), into: long }"],
        &["result: { from: sums, window: { tumbling: 1h }, aggregate: max(event), into: long }"],
        &[
            "hours: { from: sales, window: { tumbling: 1h }, aggregate: count(), into: long }",
            "result: { from: hours, window: { tumbling: 1d, time_zone: Asia/Kolkata }, aggregate: sum(event), into: long }",
        ],
        &["result: { from: sums, window: { tumbling: 1h }, aggregate: sum(event), into: long }"],
        &["result: { from: minutes, window: { tumbling: 90s }, aggregate: sum(event), into: long }"],
        &["result: { from: minutes, window: { tumbling: 1h, offset: 30s }, aggregate: sum(event), into: long }"],
        &["result: { from: minutes, window: { tumbling: 90s }, aggregate: max(event), into: long }"],
        &["once: { from: sums, dedupe: 1m }", "result: { from: once, aggregate: sum(event), into: long }"],
        &["all: { merge: [sums, sales] }", "result: { from: all, aggregate: sum(event), into: long }"],
        &["result: { from: sales, join: sums, within: 1m, map: other, into: long }"],
        &["calm: { from: sums, suppress: 1m }", "result: { from: calm, join: stock, map: other, into: long }"],
    ];
    for stages in as_records {
        assert_eq!(findings(stages), ["flow::updates-as-records"], "{stages:?}");
    }
    let branches = [
        "many: { from: stock, filter: event > 9 }",
        "few: { from: stock, filter: event <= 9 }",
        "result: { merge: [many, few, sales] }",
    ];
    assert_eq!(findings(&branches), ["flow::wrong-deletion"]);
    let shops = ["shops: { from: sums, key_by: \"&key[..2]\" }", "result: { from: shops, suppress: 1m }"];
    assert_eq!(findings(&shops), ["flow::suppress-of-several"]);
}

#[test]
fn a_maximum_over_updates_needs_no_nullable_result() {
    for stage in
        ["stock, aggregate: max(event)", "sums, aggregate: max(event)", "sums, aggregate: 'max_by(event, event)'"]
    {
        assert_eq!(findings(&[&format!("result: {{ from: {stage}, into: long }}")]), [""; 0], "{stage}");
    }
}

#[test]
fn a_value_that_a_retraction_would_not_have_is_not_in_scope() {
    let sessions = "visits: { from: sales, window: { session: 1m }, aggregate: count(), into: long }";
    let unavailable: &[&[&str]] = &[
        &["result: { from: sums, filter: event_time.0 > 0 }"],
        &["result: { from: stock, map: event_time.0, into: long }"],
        &["result: { from: sales, map: window.end.0, into: long }"],
        &[sessions, "result: { from: visits, map: window.end.0, into: long }"],
        &["calm: { from: minutes, suppress: 1m }", "result: { from: calm, map: window.end.0, into: long }"],
    ];
    for stages in unavailable {
        assert_eq!(findings(stages), ["expression::unknown-name"], "{stages:?}");
    }
}

#[test]
fn a_grace_period_needs_a_stream_and_a_table_with_enough_history() {
    let join = |from: &str, history: &str| {
        let table = format!("versions: {{ to_table: sales, history: {history} }}");
        findings(&[&table, &format!("result: {{ from: {from}, join: versions, grace: 1m, map: other, into: long }}")])
    };
    assert_eq!(join("sales", "1m"), [""; 0]);
    assert_eq!(join("sales", "59s"), ["flow::join-grace"]);
    assert_eq!(join("stock", "1m"), ["flow::join-grace"]);
}

#[test]
fn a_row_that_would_stay_or_vanish_in_a_compacted_topic_is_a_warning() {
    let wrong: &[&[&str]] = &[
        &["result: { from: sums, key_by: event }"],
        &["result: { from: stock, key_by: key.to_uppercase() }"],
        &["both: { merge: [stock, sums] }", "result: { from: both, filter: event > 5 }"],
    ];
    for stages in wrong {
        assert_eq!(findings(stages), ["flow::wrong-deletion"], "{stages:?}");
    }
    assert_eq!(findings(&["result: { from: sums, key_by: key.to_uppercase() }"]), [""; 0]);
}

#[test]
fn a_result_that_earlier_versions_cannot_change_has_no_finding() {
    let sound: &[&[&str]] = &[
        &[
            "shops: { from: counts, key_by: \"&key[..2]\" }",
            "result: { from: shops, aggregate: max(event), into: long }",
        ],
        &["result: { from: minutes, window: { tumbling: 1h }, aggregate: last(event), into: long }"],
        &["result: { from: minutes, window: { hopping: 10m, every: 5m }, aggregate: sum(event), into: long }"],
        &["result: { from: minutes, join: stock, map: other, into: long }"],
        &["updates: { to_stream: sums }", "result: { from: updates, aggregate: max(event), into: long }"],
    ];
    for stages in sound {
        assert_eq!(findings(stages), [""; 0], "{stages:?}");
    }
}

#[test]
fn a_group_that_can_become_empty_is_deleted() {
    let groups = |key: &str| format!("keyed: {{ from: counts, key_by: \"{key}\" }}");
    let sizes = "sizes: { from: keyed, aggregate: count(), into: long }";
    let result = |function: &str| format!("result: {{ from: sizes, aggregate: {function}, into: long }}");
    assert_eq!(findings(&[&groups("event"), sizes, &result("count()")]), [""; 0]);
    // `last` would keep the value of a deleted group.
    assert_eq!(findings(&[&groups("event"), sizes, &result("last(event)")]), ["flow::updates-as-records"]);
    assert_eq!(findings(&[&groups("&key[..2]"), sizes, &result("last(event)")]), [""; 0]);
    let renamed =
        ["keys: { from: counts, map: event.to_string(), into: string }", "keyed: { from: keys, key_by: event }"];
    assert_eq!(findings(&[renamed[0], renamed[1], sizes, &result("last(event)")]), ["flow::updates-as-records"]);
}

#[test]
fn a_warning_names_the_stage_to_add() {
    let text = rendered(&flow(&[
        "once: { from: sums, dedupe: 1m }",
        "result: { from: once, aggregate: sum(event), into: long }",
    ]));
    assert!(text.contains("add `once-table: { to_table: once }` and read that instead of `once`"), "{text}");
    let fixed = [
        "once: { from: sums, dedupe: 1m }",
        "once-table: { to_table: once }",
        "result: { from: once-table, aggregate: sum(event), into: long }",
    ];
    assert_eq!(findings(&fixed), [""; 0]);
}

#[test]
fn a_manifest_that_allows_a_retired_code_still_loads() {
    let join = flow(&["result: { from: stock, join: stock, map: other, into: long }"]);
    assert_eq!(rendered(&format!("allow: {{ flow::join-with-itself: known }}\n{join}")), "");
}
