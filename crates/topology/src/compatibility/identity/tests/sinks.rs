//! Edits that remove, add or replace the stages between a store and a sink.

use super::*;

const TOPICS: &str = "topology: shop\nversion: 1\ntopics:
  a: &c { key: string, value: long, cleanup: compact }
  b: *c
  rows: *c
  spare: *c
  events: &s { key: string, value: long }
  middle: *s\n";

/// A processor with the tables `a` and `b`, in which the last of these stages writes a topic.
fn flow(stages: &str, topic: &str) -> String {
    let last = stages.lines().last().and_then(|line| line.split(':').next()).unwrap_or("a");
    let stages = format!("a: {{ table: a }}\nb: {{ table: b }}\n{stages}\nout: {{ from: {last}, sink: {topic} }}");
    format!(
        "{TOPICS}processors:\n  report:\n    functions: rules.rs\n    flow:\n      {}\n",
        stages.replace('\n', "\n      ")
    )
}

/// A last stage that prevents a migration from deriving the sink.
const PEEK: &str = "p: { from: f, peek: event }";

fn loaded(manifest: &str) -> Topology {
    load(manifest, &str::to_owned)
}

/// Checks that `lint --against`, `plan` and the service all refuse an edit or need a migration for this cause, and accept each of the two
/// flows if it is unchanged.
#[track_caller]
fn expect_refusal(old: &str, new: &str, cause: &str) {
    let (before, after) = (loaded(old), loaded(new));
    let is_dropped = cause.contains("would stay") || cause.contains("has held back");
    let severity = if is_dropped { Severity::Warning } else { Severity::Error };
    for found in [findings(&after, &before, &[severity]), stored_refusals(&after, &before)] {
        assert!(found.iter().any(|finding| finding.contains(cause)), "{old}{new}{found:?}");
    }
    for same in [&before, &after] {
        assert_eq!([findings(same, same, &[Severity::Error]), stored_refusals(same, same)].concat(), [""; 0]);
    }
}

#[test]
fn stores_that_feed_a_compacted_topic_cannot_be_removed() {
    let foreign = "j: { from: a, join: b, on: event.to_string(), map: other, into: long }";
    let (stored, rekeyed) =
        ("f: { from: a, filter: event > 5 }\nt: { to_table: f }", "k: { from: a, key_by: key.to_uppercase() }");
    let counted = |name: &str| format!("s: {{ to_stream: a }}\n{name}: {{ from: s, aggregate: count(), into: long }}");
    for (one, other) in [
        ("f: { from: a, filter: event > 1 }", stored),
        (stored, &stored.replace("\nt:", "\nu:")),
        (foreign, &foreign.replace("on: event.to_string(), ", "")),
        (foreign, ""),
        (rekeyed, ""),
        ("", "p: { from: b, peek: event }"),
        (&counted("g"), &counted("h")),
    ] {
        expect_refusal(&flow(one, "rows"), &flow(other, "rows"), "would stay in topic `rows`");
        expect_refusal(&flow(other, "rows"), &flow(one, "rows"), "would stay in topic `rows`");
        for (before, after) in [("rows", "spare"), ("events", "events")] {
            let refusals = stored_refusals(&loaded(&flow(other, after)), &loaded(&flow(one, before)));
            assert!(refusals.iter().all(|reason| !reason.contains("would stay")), "{refusals:?}");
        }
    }
}

#[test]
fn an_edit_between_a_store_and_a_compacted_topic_names_its_stage() {
    let counted = "s: { to_stream: a }\ng: { from: s, aggregate: count(), into: long }";
    let filtered = format!("{counted}\nf: {{ from: g, filter: event > 2 }}\n{PEEK}");
    expect_refusal(&flow(counted, "rows"), &flow(&filtered, "rows"), "stage `f` or its input");
    let renamed = flow(&filtered.replace("> 2", "> 3"), "newer").replace("rows: *c", "newer: { <<: *c, was: rows }");
    expect_refusal(&flow(&filtered, "rows"), &renamed, "stage `f` or its input");
    for (stages, topic) in [
        ("k: { from: a, key_by: key.to_uppercase() }", "rows"),
        ("k: { from: a, key_by: key.to_uppercase() }\nt: { to_table: k }", "events"),
        (&format!("{counted}\nk: {{ from: g, key_by: key.to_uppercase() }}"), "rows"),
    ] {
        expect_refusal(&flow(stages, topic), &flow(&stages.replace("upper", "lower"), topic), "stage `k` or its input");
    }
}

#[test]
fn every_stage_that_holds_back_results_must_stay() {
    let window = "window: { tumbling: 1m, emit: final }, aggregate: sum(event), into: long";
    for operation in [window, "process: (), state: long, into: long", "join: s, within: 1m, map: event, into: long"] {
        let one = format!("s: {{ source: middle }}\nz: {{ to_stream: a }}\nfirst: {{ from: z, {operation} }}");
        let two = format!("{one}\nsecond: {{ from: first, {operation} }}");
        expect_refusal(&flow(&two, "events"), &flow(&one, "events"), "(stage `second`) has held back");
        let renamed = one.replace("first", "fresh").replace("1m", "2m");
        expect_refusal(&flow(&one, "events"), &flow(&renamed, "events"), "(stage `first`) has held back");
    }
}

#[test]
fn the_offsets_of_format_1_are_accepted() {
    let topology = loaded(PENDING);
    let (service, processor) = topology.processors().next().expect("it has a processor");
    let metadata =
        " pending1=minutes:a final window,pairs:a stream-stream join,priced:stage `priced`,sums:stage `seldom`,";
    assert_eq!(topology.pending_results(service, processor).stranded("a", metadata), None);
}

#[test]
fn lint_finds_a_sink_that_moves_to_another_processor() {
    let old = loaded(&flow("s: { to_stream: a }\nheld: { from: s, suppress: 1m }", "events"));
    let rest = flow("s: { to_stream: a }", "middle");
    assert_eq!(findings(&loaded(&rest), &old, &[Severity::Error]), [""; 0]);
    let other = "  other: { flow: { s: { source: middle }, out: { from: s, sink: events } } }\n";
    let found = findings(&loaded(&(rest + other)), &old, &[Severity::Warning]);
    assert!(matches!(&found[..], [path] if path.contains("`held`") && path.contains("holds back: drop")), "{found:?}");
}

#[test]
fn lint_finds_a_sink_that_outlives_its_processor() {
    let second = "  second: { flow: { s: { source: middle }, held: { from: s, suppress: 1m }, out: { from: held, sink: events } } }\n";
    let old = loaded(&(flow("s: { to_stream: a }", "middle") + second));
    let found = findings(
        &loaded(&flow("s: { to_stream: a }\nheld: { from: s, suppress: 1m }", "events")),
        &old,
        &[Severity::Warning],
    );
    assert!(matches!(&found[..], [path] if path.contains("`shop-second` holds back: drop")), "{found:?}");
    assert_eq!(findings(&loaded(&flow("s: { to_stream: a }", "middle")), &old, &[Severity::Error]), [""; 0]);
}

#[test]
fn a_new_group_does_not_hide_an_edit_that_leaves_rows_or_pending_results() {
    let errors = |old: &str, new: &str, start: &str| {
        let regrouped = format!("{new}    group: fresh\n    start: {start}\n");
        findings(&loaded(&regrouped), &loaded(old), &[Severity::Error])
    };
    let filtered = flow("f: { from: a, filter: event > 1 }", "rows");
    let held = flow("s: { to_stream: a }\nheld: { from: s, suppress: 1m }", "events");
    assert_eq!(errors(&filtered, &filtered, "earliest"), [""; 0]);
    assert_eq!(errors(&held, &flow("s: { to_stream: a }", "events"), "earliest"), [""; 0]);
    for (found, cause) in [
        (errors(&filtered, &filtered.replace("> 1", "> 5"), "earliest"), "stage `f` or its input has changed"),
        (errors(&filtered, &filtered.replace("from: a", "from: b"), "earliest"), "the rows of stage `a` would stay"),
        (errors(&filtered, &filtered.replace("table: a", "table: spare"), "earliest"), "the rows of another topic"),
        (errors(&held, &held, "latest"), "stage `held` has held back"),
    ] {
        assert!(
            matches!(&found[..], [error] if error.contains("takes over a sink") && error.contains(cause)),
            "{found:?}"
        );
    }
}

#[test]
fn a_map_can_change_before_a_key_that_does_not_read_it() {
    let with = |map: &str| {
        loaded(&flow(
            &format!("m: {{ from: a, map: {map}, into: long }}\nk: {{ from: m, key_by: key.to_uppercase() }}"),
            "rows",
        ))
    };
    assert_eq!(findings(&with("event + 1"), &with("event + 2"), &[Severity::Error]), [""; 0]);
}

#[test]
fn a_glob_import_is_compared_if_an_expression_can_use_it() {
    for (predicate, is_refused) in [("event < MAX as i64", true), ("event < 5", false)] {
        let manifest = flow(&format!("f: {{ from: a, filter: {predicate} }}\n{PEEK}"), "rows");
        let with = |import: &str| load(&manifest, &|text| text.replace("mod scale;", import));
        let found = findings(&with("pub use std::i16::*;"), &with("pub use std::i32::*;"), &[Severity::Error]);
        assert_eq!(found.iter().any(|error| error.contains("a glob import")), is_refused, "{found:?}");
        let found = findings(&with("pub use std::i32::MAX;"), &with("pub use std::i16::*;"), &[Severity::Error]);
        assert_eq!(!found.is_empty(), is_refused, "{found:?}");
    }
}

#[test]
fn an_allow_entry_from_the_earlier_revision_leaves_a_warning() {
    let version = |limit: i64, reason: &str| {
        let manifest = flow(&format!("f: {{ from: a, filter: event > {limit} }}\n{PEEK}"), "rows");
        loaded(&format!("{manifest}    allow: {{ flow::state-changed: {reason} }}\n"))
    };
    let counts = |reason| {
        [Severity::Error, Severity::Warning]
            .map(|severity| findings(&version(2, reason), &version(1, "old"), &[severity]).len())
    };
    assert_eq!(["old", "new"].map(counts), [[0, 1], [0, 0]]);
}

#[test]
fn a_sink_cannot_move_from_a_final_window_to_its_late_records() {
    let window = "s: { source: events }\n\
                  sums: { from: s, window: { tumbling: 1m, emit: final }, aggregate: sum(event), into: long }";
    let late = format!("{window}\ndropped: {{ late: sums }}");
    expect_refusal(&flow(window, "middle"), &flow(&late, "middle"), "a final window (stage `sums`) has held back");
}
