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

/// The severity, message and help of each `flow::state-changed` finding for an edit of the processors.
fn reported(old: &[&str], new: &[&str]) -> Vec<String> {
    let [old, new] = [old, new].map(|processors| load(&format!("{TOPICS}{}", processors.concat()), &str::to_owned));
    let found = against(&new, &old, Promise::default(), &mut |file| file).into_iter();
    let found = found.filter(|finding| finding.code == STATE_CHANGED);
    found.map(|it| format!("{:?}: {}; {}", it.severity, it.message, it.help.unwrap_or_default())).collect()
}

#[track_caller]
fn expect_one(old: &[&str], new: &[&str], parts: &[&str]) {
    let found = reported(old, new);
    assert!(matches!(&found[..], [only] if parts.iter().all(|part| only.contains(part))), "{found:?}");
}

#[test]
fn a_stateful_stage_cannot_switch_to_a_topic_that_repeats_its_records() {
    let [direct, chained, sibling] = ["a", "y", "z"].map(|source| processor("p", source, COUNT, "x"));
    let (copy, other) = (processor("q", "a", COPY, "y"), processor("r", "a", COPY, "z"));
    let refusal = ["Error: processor `p` would process records twice", "stage `middle`", "`topology replay p`"];
    expect_one(&[&direct], &[&chained, &copy], &refusal);
    expect_one(&[&direct, &copy], &[&chained, &copy], &refusal);
    expect_one(&[&chained, &copy], &[&direct], &refusal);
    expect_one(&[&chained, &copy], &[&sibling, &other], &refusal);
    expect_one(&[&direct], &[&chained, "    start: latest\n", &copy], &["Warning", "may process records twice"]);
}

#[test]
fn a_new_source_is_accepted_if_it_repeats_no_record() {
    let [direct, chained] = ["a", "y"].map(|source| processor("p", source, COUNT, "x"));
    let (copy, latest) = (processor("q", "a", COPY, "y"), "    start: latest\n");
    let merged =
        direct.replace("all: { source: a }", "a: { source: a }\n      y: { source: y }\n      all: { merge: [a, y] }");
    for found in [
        reported(&[&direct], &[&chained, &copy, latest]),
        reported(&[&direct, &copy], &[&chained, latest, &copy]),
        reported(&[&direct, &processor("q", "a", COPY, "z")], &[&chained, &copy]),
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
fn a_moved_sink_is_refused_by_each_processor_that_has_to_compute_its_results_again() {
    let (old, rest) = (processor("p", "a", HOLD, "x"), processor("p", "a", COPY, "y"));
    let [beside, behind] = ["a", "y"].map(|source| processor("q", source, HOLD, "x"));
    expect_one(&[&old], &[&rest, &beside], &["takes over a sink of group `shop-p`", "`topology processors reset q`"]);
    let found = reported(&[&old], &[&rest, &behind]);
    assert!(matches!(&found[..], [p, q] if p.contains("reset p") && q.contains("reset q")), "{found:?}");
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
