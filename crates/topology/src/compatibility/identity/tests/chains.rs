//! Edits of processors that read each other's output.

use super::*;

const TOPICS: &str = "topology: shop\nversion: 1
topics: { a: &t { key: string, value: long }, b: *t, x: *t, y: *t, z: *t }
processors:\n";
const COPY: &str = "filter: event > 0";
const COUNT: &str = "aggregate: count(), into: long";
const HOLD: &str = "suppress: 1m";

/// A processor with one stage, `middle`, between a source and a sink.
fn processor(name: &str, source: &str, operation: &str, sink: &str) -> String {
    format!(
        "  {name}:\n    flow:\n      all: {{ source: {source} }}\n      middle: {{ from: all, {operation} }}\n      \
         out: {{ from: middle, sink: {sink} }}\n"
    )
}

/// The severity, message, note and help of each `flow::state-changed` finding for an edit of the processors.
fn reported(old: &[&str], new: &[&str]) -> Vec<String> {
    let [old, new] = [old, new].map(|processors| load(&format!("{TOPICS}{}", processors.concat()), &str::to_owned));
    let found = against(&new, &old, Promise::default(), &mut |file| file).into_iter();
    let found = found.filter(|finding| finding.code == STATE_CHANGED);
    found
        .map(|it| {
            format!(
                "{:?}: {}; {}; {}",
                it.severity,
                it.message,
                it.note.unwrap_or_default(),
                it.help.unwrap_or_default()
            )
        })
        .collect()
}

#[track_caller]
fn expect_one(old: &[&str], new: &[&str], parts: &[&str]) {
    let found = reported(old, new);
    assert!(matches!(&found[..], [only] if parts.iter().all(|part| only.contains(part))), "{found:?}");
}

#[test]
fn a_stateful_stage_needs_a_migration_to_switch_to_a_topic_that_repeats_its_records() {
    let [direct, chained, sibling] = ["a", "y", "z"].map(|source| processor("p", source, COUNT, "x"));
    let (copy, other) = (processor("q", "a", COPY, "y"), processor("r", "a", COPY, "z"));
    let inserted = ["Warning", "`shop-q` starts in `a` where `shop-p` stops", "`shop-p` starts at the end of `y`"];
    let drained = "`shop-p` first reads `y` to the end";
    expect_one(&[&direct], &[&chained, &copy], &inserted);
    expect_one(&[&direct, &copy], &[&chained, &copy], &inserted);
    expect_one(&[&chained, &copy], &[&direct], &[drained, "`shop-p` starts in `a` where `shop-q` stops"]);
    expect_one(&[&chained, &copy], &[&sibling, &other], &[drained, "`shop-r` starts in `a` where `shop-q` stops"]);
    let latest = "    start: latest\n";
    expect_one(&[&direct], &[&chained, latest, &copy], &inserted);
    expect_one(&[&direct], &[&chained, &copy, latest], &inserted);
    expect_one(&[&direct, &copy], &[&chained, latest, &copy], &inserted);
    expect_one(&[&direct, &processor("q", "a", COPY, "z")], &[&chained, &copy], &inserted);
    let held = processor("q", "a", HOLD, "y");
    expect_one(&[&direct, &held], &[&chained, &held], &["Error", "cannot migrate the path", "may hold back"]);
    expect_one(&[&chained, &held], &[&direct], &["Warning", "of group `shop-q` holds back: drop"]);
    let unrelated = processor("r", "b", COPY, "y");
    expect_one(&[&direct], &[&chained, &copy, &unrelated], &["Error", "do not start at a common topic"]);
}

#[test]
fn an_upstream_processor_cannot_write_records_again_that_a_store_includes() {
    let (count, copier) = (processor("p", "z", COUNT, "x"), processor("r", "a", COPY, "y"));
    let [direct, chained, unrelated] = ["a", "y", "b"].map(|source| processor("q", source, COPY, "z"));
    let (old, group) = ([count.as_str(), &copier, &direct], "    group: other\n");
    expect_one(&old, &[&count, &copier, &chained], &["Warning", "`shop-q` starts at the end of `y`"]);
    expect_one(&old, &[&count, &copier, &direct, group], &["`other` starts in `a` where `shop-q` stops"]);
    let moved = format!("{copier}      again: {{ from: all, sink: z }}\n");
    expect_one(&old, &[&count, &moved], &["`shop-r` starts in `a` where `shop-q` stops"]);
    assert_eq!(reported(&old, &[&count, &copier, &unrelated]), [""; 0]);
    assert_eq!(reported(&old, &[&count, &copier, group, &direct]), [""; 0]);
    let stateless = processor("p", "z", COPY, "x");
    assert_eq!(reported(&[&stateless, &direct], &[&stateless, &direct, group]), [""; 0]);
    assert_eq!(
        reported(&[&count, &direct], &[&processor("p", "y", COUNT, "x"), &processor("q", "a", COPY, "y")]),
        [""; 0]
    );
}

#[test]
fn a_new_source_is_accepted_if_it_repeats_no_record() {
    let [direct, chained] = ["a", "y"].map(|source| processor("p", source, COUNT, "x"));
    let copy = processor("q", "a", COPY, "y");
    let merged =
        direct.replace("all: { source: a }", "a: { source: a }\n      y: { source: y }\n      all: { merge: [a, y] }");
    for found in [
        reported(&[&direct], &[&chained, &processor("q", "b", COPY, "y")]),
        reported(&[&direct], &[&merged, &copy]),
        reported(&[&processor("p", "a", COPY, "x")], &[&processor("p", "y", COPY, "x"), &copy]),
    ] {
        assert_eq!(found, [""; 0]);
    }
}

#[test]
fn held_back_results_must_reach_the_sink_of_a_downstream_processor() {
    let (first, second) = (processor("p", "a", HOLD, "y"), processor("q", "y", COPY, "x"));
    let (bypassed, rerouted) = (processor("p", "a", COPY, "z"), processor("q", "z", COPY, "x"));
    expect_one(&[&first, &second], &[&bypassed, &rerouted], &["`middle` has held back would never reach topic `x`"]);
    assert_eq!(reported(&[&first, &second], &[&processor("p", "a", HOLD, "z"), &rerouted]), [""; 0]);
    assert_eq!(reported(&[&first, &second], &[&bypassed, &second]), [""; 0]);
}

#[test]
fn a_stage_that_moves_with_its_sink_is_dropped_and_starts_empty() {
    let (old, rest) = (processor("p", "a", HOLD, "x"), processor("p", "a", COPY, "y"));
    let [beside, behind] = ["a", "y"].map(|source| processor("q", source, HOLD, "x"));
    for new in [&beside, &behind] {
        expect_one(&[&old], &[&rest, new], &["`shop-p` holds back: drop", "`shop-q`: from now (starts empty)"]);
    }
    assert_eq!(reported(&[&old], &[&old, &beside]), [""; 0]);
}

#[test]
fn a_renamed_topic_is_neither_a_new_source_nor_a_new_sink() {
    let manifest = [TOPICS, &processor("q", "a", HOLD, "y"), &processor("p", "y", COUNT, "x")].concat();
    let renamed = manifest
        .replace("y: *t", "w: { <<: *t, was: y }")
        .replace(": y }\n      ", ": w }\n      ")
        .replace("sink: y", "sink: w");
    let [old, new] = [manifest, renamed].map(|manifest| load(&manifest, &str::to_owned));
    assert_eq!(findings(&new, &old, &[Severity::Error]), [""; 0]);
}

#[test]
fn repeated_rows_of_a_table_are_accepted() {
    let topics = TOPICS.replace("z: *t", "z: { <<: *t, cleanup: compact }");
    let rows = processor("p", "z", COUNT, "x");
    let rows =
        rows.replace("all: { source: z }", "rows: { table: z }\n      all: { from: rows, key_by: key.to_uppercase() }");
    let manifest = [topics, rows, processor("q", "a", COUNT, "z")].concat();
    let [old, new] = ["", "    group: other\n"].map(|group| load(&format!("{manifest}{group}"), &str::to_owned));
    assert_eq!(findings(&new, &old, &[Severity::Error]), [""; 0]);
}

#[test]
fn an_allow_entry_without_a_finding_is_unused_only_in_the_next_revision() {
    let manifest = [TOPICS, &processor("p", "a", COUNT, "x")].concat();
    let allow = "    allow: { flow::state-changed: only plan sees the edit }\n";
    let [old, new] = ["", allow].map(|allow| load(&format!("{manifest}{allow}"), &str::to_owned));
    let is_unused =
        |old| against(&new, old, Promise::default(), &mut |file| file).iter().any(|it| it.code == "allow::unused");
    assert_eq!([&old, &new].map(is_unused), [false, true]);
}
