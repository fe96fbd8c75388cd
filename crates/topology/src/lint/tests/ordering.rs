//! Tests of topics between two processors, and of the delay downstream of a grace period.

use std::time::Duration;

use super::found;
use crate::testing::load_section;

/// The help of the `flow::unordered-source` finding, if any. The stages `first` read four partitions and write the
/// topic `middle`, which has `partitions` partitions. A second processor aggregates `middle` with `window`.
fn help(partitions: u32, first: &str, window: &str) -> Option<String> {
    let manifest = format!(
        "topics:\n  a: {{ key: string, value: long, partitions: 4 }}\n  b: {{ key: string, value: long, partitions: 4 }}\n  \
         middle: {{ key: string, value: long, partitions: {partitions} }}\n  sums: {{ key: string, value: long }}\n\
         processors:\n  first:\n    flow: {{ a: {{ source: a }}, {first}, out: {{ from: last, sink: middle }} }}\n  \
         second:\n    flow:\n      middle: {{ source: middle }}\n      \
         sums: {{ from: middle, window: {{ {window} }}, aggregate: sum(event), into: long }}\n      \
         out: {{ from: sums, sink: sums }}\n"
    );
    let finding = found(&manifest).into_iter().find(|finding| finding.code == "flow::unordered-source")?;
    Some(format!("{:?}", finding.help))
}

#[test]
fn a_topic_is_ordered_if_one_task_writes_each_partition() {
    let (filter, minute) = ("last: { from: a, filter: event > 0 }", "tumbling: 1m");
    assert_eq!((help(4, filter, minute), help(8, filter, minute)), (None, None));
    for (partitions, first, expected) in [
        (6, filter, "4 partitions or a multiple"),
        (4, "last: { from: a, key_by: event.to_string() }", "move stage `sums` into processor `first`"),
        (4, "k: { from: a, key_by: event.to_string() }, last: { from: k, aggregate: count(), into: long }", "move"),
        (4, "b: { source: b }, last: { merge: [a, b] }", "a separate topic"),
    ] {
        assert!(help(partitions, first, minute).is_some_and(|help| help.contains(expected)), "{first}");
    }
}

#[test]
fn disorder_passes_through_a_processor_that_only_copies() {
    let manifest = "\
defaults: { topics: { partitions: 4 } }
topics: { a: &t { key: string, value: long }, b: *t, c: *t, sums: *t }
processors:
  first: { flow: { a: { source: a }, k: { from: a, key_by: event.to_string() }, out: { from: k, sink: b } } }
  second: { flow: { b: { source: b }, out: { from: b, sink: c } } }
  third:
    flow:
      c: { source: c }
      sums: { from: c, window: { tumbling: 1m }, aggregate: sum(event), into: long }
      out: { from: sums, sink: sums }
";
    let findings = found(manifest).into_iter().filter(|finding| finding.code == "flow::unordered-source");
    let expected = "stage `sums` depends on topic `b`, which processor `first` writes out of event-time order";
    assert_eq!(findings.map(|finding| finding.message).collect::<Vec<_>>(), [expected]);
}

#[test]
fn a_reader_that_merges_partitions_declares_how_long_its_writer_can_be_down() {
    let rekeyed = "k: { from: b, key_by: event.to_string() }, \
                   last: { from: k, window: { tumbling: 1m }, aggregate: sum(event), into: long }";
    let joined = "c: { source: c }, last: { from: b, join: c, within: 1m, map: event + other, into: long }";
    for (partitions, stages, declared, is_reported) in [
        (4, rekeyed, "", true),
        (4, rekeyed, "max_producer_delay: 1m, ", false),
        (4, rekeyed, "max_producer_delay: 1ms, ", true),
        (1, rekeyed, "", false),
        (1, joined, "", true),
    ] {
        let manifest = format!(
            "defaults: {{ topics: {{ partitions: {partitions} }} }}\n\
             topics: {{ a: &t {{ key: string, value: long }}, b: *t, c: *t, sums: *t }}\n\
             processors:\n  first: {{ flow: {{ a: {{ source: a }}, out: {{ from: a, sink: b }} }} }}\n  \
             second: {{ {declared}flow: {{ b: {{ source: b }}, {stages}, out: {{ from: last, sink: sums }} }} }}\n"
        );
        let finding = found(&manifest).into_iter().find(|finding| finding.code == "flow::unordered-source");
        let asks = finding.map(|finding| format!("{:?}", finding.help).contains("`max_producer_delay`"));
        assert_eq!(asks, is_reported.then_some(true), "{manifest}");
    }
}

/// The help of each finding about order and grace periods, for a processor `second` that reads the output of a
/// processor `first`. Each argument has the extra keys and the stages of one processor.
fn chained((writer_keys, writer): (&str, &str), (reader_keys, reader): (&str, &str)) -> Vec<String> {
    let manifest = format!(
        "defaults: {{ topics: {{ partitions: 4 }} }}\n\
         topics: {{ a: &t {{ key: string, value: long }}, b: *t, c: *t, sums: *t }}\nprocessors:\n  \
         first: {{ {writer_keys}flow: {{ a: {{ source: a }}, {writer}, out: {{ from: last, sink: b }} }} }}\n  \
         second: {{ {reader_keys}flow: {{ b: {{ source: b }}, {reader}, out: {{ from: last, sink: sums }} }} }}\n"
    );
    let codes = ["flow::unordered-source", "flow::grace-longer-than-window"];
    let findings = found(&manifest).into_iter().filter(|finding| codes.contains(&finding.code));
    findings.map(|finding| finding.help.unwrap_or_default()).collect()
}

#[test]
fn one_finding_lists_all_remedies_and_they_suffice() {
    let minutes = "last: { from: a, window: { tumbling: 1m, grace: 5s, emit: final }, aggregate: count(), into: long }";
    let reader = |window: &str| {
        let stage = format!("last: {{ from: k, window: {{ {window} }}, aggregate: count(), into: long }}");
        format!("k: {{ from: b, key_by: event.to_string() }}, {stage}")
    };
    let (plain, patient, nested) =
        (reader("tumbling: 10s"), reader("tumbling: 10s, grace: 65s"), reader("tumbling: 1h"));
    let (idle, delay) = ("idle: 1m, ", "max_producer_delay: 2m, ");
    let expect = |found: Vec<String>, steps: &[&str]| {
        assert!(matches!(&found[..], [help] if steps.iter().all(|step| help.contains(step))), "{found:?}");
    };
    expect(chained(("", minutes), ("", &plain)), &["at least 65s", "`topology replay`", "`idle: 1m`", "such as `2m`"]);
    assert_eq!(chained((idle, minutes), (delay, &patient)), [""; 0]);
    expect(chained(("", minutes), (delay, &patient)), &["`idle: 1m`"]);
    expect(chained((idle, minutes), ("max_producer_delay: 1m, ", &nested)), &["plus 65s"]);
    expect(chained(("idle: 2h, ", minutes), (delay, &nested)), &["at least 7205s"]);
}

#[test]
fn dedupe_and_lookups_need_order_and_late_records_have_none() {
    let (rekeyed, copied) = ("last: { from: a, key_by: event.to_string() }", "last: { from: a, filter: event > 0 }");
    for reader in
        ["last: { from: b, dedupe: 1m }", "c: { table: c }, last: { from: b, join: c, map: other, into: long }"]
    {
        assert_eq!([rekeyed, copied].map(|writer| chained(("", writer), ("", reader)).len()), [1, 0], "{reader}");
    }
    let window =
        |input: &str| format!("{{ from: {input}, window: {{ tumbling: 1m }}, aggregate: count(), into: long }}");
    let found =
        chained(("", &format!("w: {}, last: {{ late: w }}", window("a"))), ("", &format!("last: {}", window("b"))));
    assert!(matches!(&found[..], [help] if help.contains("no `grace` covers late records")), "{found:?}");
}

#[test]
fn delayed_results_need_a_grace_period_unless_their_windows_nest() {
    let minutes = "last: { from: a, window: { tumbling: 1m, emit: final }, aggregate: count(), into: long }";
    assert_eq!((help(4, minutes, "tumbling: 1h"), help(4, minutes, "tumbling: 90s, grace: 1m")), (None, None));
    assert!(help(4, minutes, "tumbling: 90s").is_some_and(|help| help.contains("at least 60s")));
}

#[test]
fn the_pairs_of_a_join_in_a_loop_need_a_grace_period() {
    let join =
        |right: &str| format!("{right}, last: {{ from: a, join: k, within: 10s, map: event + other, into: long }}");
    let (looped, merged) = (join("k: { from: a, key_by: event.to_string() }"), join("k: { source: b }"));
    assert!(help(4, &looped, "tumbling: 1m").is_some_and(|help| help.contains("at least 10s")));
    assert_eq!((help(4, &looped, "tumbling: 1m, grace: 10s"), help(4, &merged, "tumbling: 1m")), (None, None));
}

#[test]
fn a_window_waits_for_the_grace_period_of_an_eager_window_upstream() {
    let delay = |grace: &str| {
        let loaded = load_section(&format!(
            "topics: {{ a: {{ key: string, value: long }}, b: {{ key: string, value: long }} }}\n\
             processors:\n  p:\n    flow:\n      a: {{ source: a }}\n      \
             hours: {{ from: a, window: {{ tumbling: 1h, grace: 10m }}, aggregate: count(), into: long }}\n      \
             all: {{ from: hours, key_by: '\"all\"' }}\n      \
             most: {{ from: all, window: {{ tumbling: 1h, {grace}emit: final }}, aggregate: max(event), into: long }}\n      \
             out: {{ from: most, sink: b }}\n"
        ));
        let topology = loaded.topology.expect("the manifest resolves");
        let (_, processor) = topology.processors().next().expect("it has a processor");
        processor.event_time().watermarks.last().map(|watermark| watermark.delay)
    };
    let minutes = |count| Some(Duration::from_mins(count));
    assert_eq!(["", "grace: 4m, ", "grace: 20m, "].map(delay), [minutes(10), minutes(6), minutes(0)]);
}

#[test]
fn producer_limits_are_in_their_ranges() {
    let codes = |key: &str| -> Vec<&str> {
        let topics = "topics: { a: { key: string, value: long }, b: { key: string, value: long } }";
        let flow = "flow: { a: { source: a }, out: { from: a, sink: b } }";
        let loaded = load_section(&format!("{topics}\nprocessors: {{ p: {{ {key}, {flow} }} }}\n"));
        loaded.diagnostics.iter().map(|finding| finding.code).collect()
    };
    assert!(codes("max_producer_delay: 1h, max_clock_skew: 1d").is_empty());
    for key in ["max_producer_delay: 0s", "max_producer_delay: 365d", "max_clock_skew: 0s", "max_clock_skew: 2d"] {
        assert_eq!(codes(key).len(), 1, "{key}");
    }
}

#[test]
fn the_timers_of_a_process_need_ordered_input() {
    let process = ("", "last: { from: b, process: stage.set_timer(1), state: long, into: long }");
    assert_eq!(chained(("", "last: { from: a, filter: event > 0 }"), process), [""; 0]);
    let found = chained(("", "last: { from: a, key_by: event.to_string() }"), process);
    assert!(matches!(&found[..], [help] if help.contains("move stage `last` into processor `first`")), "{found:?}");
}
