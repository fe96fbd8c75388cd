//! Tests of services, their flows and their declared tests.

use std::time::Duration;

use super::{ORDERS, snapshot, topology};
use crate::internal::ir::{Expected, Language, Payload, Start, Step, Test, Then};
use crate::testing::{chapters, section_findings};

#[test]
fn services_have_defaults() {
    let topology = topology(
        "topics: { a: { value: string } }\nproducers: { p: { topics: [a], instances: 2 } }\n\
         consumers:\n  c: { topics: [a] }\n  d: { topics: [a], group: Team.D, start: latest, on_error: { retries: 0, backoff: 1s, then: skip } }\n",
    );
    let [p, c, d] = &topology.services[..] else { panic!("three services") };
    assert_eq!((p.instances.get(), p.group()), (2, None));
    let [c, d] = [c, d].map(|consumer| consumer.reading().expect("it reads"));
    assert_eq!(
        (c.group.as_str(), c.start, c.on_error.retries, c.on_error.then),
        ("shop-c", Start::Earliest, 5, Then::Stop)
    );
    assert_eq!(
        (d.group.as_str(), d.start, d.on_error.retries, d.on_error.then),
        ("Team.D", Start::Latest, 0, Then::Skip)
    );
    assert_eq!((d.on_error.backoff_min, d.on_error.backoff_max), (Duration::from_secs(1), Duration::from_secs(1)));
}

#[test]
fn services_in_other_languages_are_generated_without_a_crate() {
    let topology = topology(
        "topics: { a: { value: string } }\nproducers: { p: { topics: [a], language: java } }\n\
         consumers:\n  c: { topics: [a], language: python, batch: 9, guarantee: at_least_once, on_error: { then: dead_letter } }\n  \
         d: { topics: [a], language: rust }\n",
    );
    let languages: Vec<_> = topology.services.iter().map(|it| (it.is_generated(), it.language())).collect();
    assert_eq!(languages, [(true, Some(Language::Java)), (true, Some(Language::Python)), (true, None)]);
    assert_eq!(topology.generated_services().count(), 1);
    assert_eq!(topology.failure_topics(&topology.services[1]).len(), 2);
}

#[test]
fn stages_come_after_their_inputs() {
    let topology = topology(&format!(
        "{ORDERS}processors:\n  p:\n    flow:\n      out: {{ from: paid, sink: orders }}\n      paid: {{ from: in, filter: \"amount > 0.0\" }}\n      in: {{ source: orders }}\n      made: {{ from: paid, map: to_payment(event), into: payment }}\n"
    ));
    let (_, processor) = topology.processors().next().expect("a processor");
    let flow = &processor.flow;
    let names: Vec<_> = flow.iter().map(|stage| stage.name.as_str()).collect();
    assert_eq!(names, ["in", "paid", "out", "made"]);
    let inputs = |stage| processor.inputs(stage).map(|input| input.name.as_str()).collect::<Vec<_>>();
    let inputs: Vec<_> = flow.iter().map(inputs).collect();
    assert_eq!(inputs, [vec![], vec!["in"], vec!["paid"], vec!["paid"]]);
    assert_eq!((flow[3].key, flow[3].value), (Payload::String, topology.topics[1].value.value));
}

#[test]
fn error_handling_adds_retry_and_dead_letter_topics() {
    let topology = topology(
        "topics:\n  a: { value: string, partitions: 4, replication_factor: 2, config: { max.message.bytes: 5MB, \
         min.insync.replicas: 2 } }\n  b: { value: string }\n\
         consumers:\n  c: { topics: [a, b], on_error: { retry_topics: [90s, 1h], then: dead_letter } }\n  \
         d: { topics: [b], on_error: { retry_topics: [1d] } }\n  e: { topics: [b] }\n",
    );
    let topics: Vec<String> = topology
        .services
        .iter()
        .flat_map(|service| topology.failure_topics(service))
        .map(|topic| {
            format!("{} {}x{} {:?}", topic.name, topic.partitions, topic.replication_factor.estimate(), topic.config)
        })
        .collect();
    insta::assert_snapshot!(topics.join("\n"));
}

#[test]
fn snapshots_of_services() {
    let out = snapshot(&[
        ("no topics", "producers: { p: {}, q: { topics: [] } }\n"),
        ("topic twice", "topics: { a: { value: string } }\nproducers: { p: { topics: [a, a] } }\n"),
        ("topics without brackets", "topics: { a: { value: string } }\nproducers: { p: { topics: a } }\n"),
        (
            "another database",
            "topics: { a: { value: string } }\nproducers: { p: { topics: [a], outbox: postgresql } }\n",
        ),
        (
            "error handling",
            "topics: { a: { value: string } }\nconsumers: { c: { topics: [a], on_error: { retries: -1, backoff: 30s..200ms, then: dead_letter } } }\n",
        ),
        (
            "retry topics",
            "topics: { a: { value: string } }\nconsumers: { c: { topics: [a], on_error: { retry_topics: [10m, 1m] } }, d: { topics: [a], on_error: { retry_topics: 1m } } }\n",
        ),
        (
            "pause",
            "topics: { a: { value: string } }\nconsumers: { c: { topics: [a], start: begin, group: \"a b\", instances: 5000, on_error: { backoff: 200..300 } } }\n",
        ),
    ]);
    insta::assert_snapshot!(out);
}

#[test]
fn snapshots_of_flows() {
    let flow = |title, flow: &str| (title, section_findings(&format!("{ORDERS}processors:\n  p:\n    flow:\n{flow}")));
    let mut parts = vec![
        flow("empty", ""),
        flow("no operation", "      a: { from: b }\n"),
        flow("two operations", "      a: { source: orders }\n      b: { from: a, filter: x, sink: payments }\n"),
        flow(
            "misplaced keys",
            "      a: { source: orders, from: b }\n      b: { from: a, filter: x, into: payment }\n",
        ),
        flow("no from", "      a: { sink: orders }\n"),
        flow("later operations", "      a: { source: orders }\n      b: { from: a, join: payments }\n"),
        flow(
            "unknown stage",
            "      paid: { source: orders }\n      b: { from: payd, filter: x }\n      c: { from: b, sink: orders }\n",
        ),
        flow("topic for a stage", "      b: { from: orders, filter: x }\n"),
        flow("reads itself", "      a: { from: a, filter: x }\n      b: { from: a, sink: orders }\n"),
        flow(
            "circle",
            "      a: { from: c, filter: x }\n      b: { from: a, filter: x }\n      c: { from: b, filter: x }\n",
        ),
        flow(
            "reads a sink",
            "      a: { source: orders }\n      b: { from: a, sink: payments }\n      c: { from: b, filter: x }\n",
        ),
        flow("same function", "      a-b: { source: orders }\n      a_b: { source: payments }\n"),
        flow(
            "no expression",
            "      a: { source: orders }\n      b: { from: a, filter: }\n      c: { from: a, map: [x], into: payment }\n",
        ),
        flow(
            "process",
            "      a: { source: orders }\n      b: { from: a, process: f(event), into: long }\n      c: { from: a, process: f(event), state: double, into: long }\n      d: { from: a, filter: x, state: long }\n",
        ),
        flow("no schema", "      a: { source: orders }\n      b: { from: a, map: x }\n"),
        flow("merge of one", "      a: { source: orders }\n      b: { merge: [a] }\n"),
        flow(
            "merge of others",
            "      a: { source: orders }\n      b: { source: payments }\n      c: { merge: [a, b] }\n",
        ),
        flow(
            "functions",
            "      a: { source: orders }\n      b: { from: a, into: long, aggregate: cont() }\n      c: { from: a, into: long, aggregate: sum() }\n      d: { from: a, into: payment, aggregate: { order_id: first(id) } }\n",
        ),
        flow(
            "arguments of a fold",
            "      a: { source: orders }\n      b: { from: a, into: long, aggregate: 'fold(1, 2)' }\n      c: { from: a, into: long, aggregate: 'fold(1, merg = before + other)' }\n      d: { from: a, into: long, aggregate: 'fold(1, remove = 1, remove = 2)' }\n      e: { from: a, into: long, aggregate: 'fold(merge = before + other)' }\n",
        ),
        flow(
            "ranks and offsets",
            "      a: { source: orders }\n      b: { from: a, into: long, aggregate: max_by(1) }\n      c: { from: a, into: long, aggregate: 'max_by(1, 1, limit = 0)' }\n      d: { from: a, into: long, aggregate: count(), window: { session: 1m, offset: 1s } }\n",
        ),
        flow(
            "time zones",
            "      a: { source: orders }\n      b: { from: a, into: long, aggregate: count(), window: { tumbling: 1d, time_zone: Europe/Berln } }\n      c: { from: a, into: long, aggregate: count(), window: { tumbling: 90m, time_zone: UTC } }\n",
        ),
        flow("branch", "      a: { source: orders }\n      b: { from: a, branch: [x] }\n"),
        flow(
            "else with from",
            "      a: { source: orders }\n      b: { from: a, filter: x }\n      c: { from: a, else: b }\n",
        ),
        flow(
            "windows",
            "      a: { source: orders }\n      b: { from: a, into: long, aggregate: count(), window: { tumbling: 1m, hopping: 1m } }\n      c: { from: a, into: long, aggregate: count(), window: { tumbling: 0s, every: 1m, emit: last } }\n      d: { from: a, filter: x, window: { tumbling: 1m } }\n      e: { from: a, into: long, aggregate: count(), window: { hopping: 1m } }\n",
        ),
        flow(
            "fields",
            "      a: { source: orders }\n      b: { from: a, into: payment, map: { order_id: id, custmer: customer, region: region, zebra: 1 } }\n",
        ),
    ];
    parts.push(("fields of an enum", section_findings("schemas: { region: region.avsc }\ntopics: { a: { value: string } }\nprocessors: { p: { flow: { a: { source: a }, b: { from: a, into: region, map: { x: 1 } } } } }\n")));
    let out = chapters(parts);
    insta::assert_snapshot!(out);
}

/// A manifest with a processor that writes counts to a table, and with these tests.
fn tested(tests: &str) -> String {
    format!(
        "{ORDERS}  counts: {{ key: string, value: long, cleanup: compact, partitions: 2 }}\nprocessors:\n  p:\n    flow:\n      \
         a: {{ source: orders }}\n      b: {{ from: a, into: long, aggregate: count() }}\n      c: {{ from: b, sink: counts }}\n    \
         tests:\n{tests}"
    )
}

#[test]
fn a_test_has_timestamps_values_and_locations() {
    let topology = topology(&tested(
        "      orders are counted:\n        given:\n          - { in: orders, key: o1, value: { id: 7, note: \"7\" } }\n          \
         - { wait: 90s }\n          - crash\n          - { in: orders, key: o1, at: 5s, value: null }\n          \
         - { in: orders, key: o1, at: \"2025-12-31T23:00:00-01:00\", value: {} }\n          \
         - { in: orders, key: o1, value: {} }\n        expect:\n          counts: { o1: 4 }\n",
    ));
    let (_, processor) = topology.processors().next().expect("there is one");
    let [test] = &processor.tests[..] else { panic!("one test") };
    let times = test.given.iter().filter_map(|step| match &step.value {
        Step::Record(record) => Some(record.at - Test::START),
        Step::Wait(_) | Step::Crash => None,
    });
    assert_eq!(times.collect::<Vec<_>>(), [0, 5_000, 0, 90_000]);
    let Step::Record(record) = &test.given[0].value else { panic!("a record") };
    assert_eq!(record.value.to_json(), serde_json::json!({ "id": 7, "note": "7" }));
    assert_eq!(record.value.locate("note").span.range().len(), "note: \"7\"".len());
    assert_eq!(record.value.locate("customer"), record.value.location);
    let (_, Expected::Table(values)) = &test.expected[0] else { panic!("a table") };
    assert_eq!((values[0].0.value.as_str(), values[0].1.to_json()), ("o1", 4.into()));
}

#[test]
fn snapshots_of_tests() {
    let test = |title, text: &str| (title, section_findings(&tested(&format!("      t:\n{text}"))));
    let given = "        given: [{ in: orders, key: o1, value: {} }]\n";
    let expect = "        expect: { counts: [] }\n";
    insta::assert_snapshot!(chapters([
        test("empty", ""),
        test("nothing is expected", given),
        test("misspelt keys", "        givn: []\n        expect: { counts: [] }\n"),
        test("misspelt topics", "        given: [{ in: order, key: o1, value: {} }]\n        expect: { cuonts: [] }\n"),
        test(
            "topics of others",
            "        given: [{ in: counts, key: o1, value: 1 }]\n        expect: { payments: [] }\n"
        ),
        test("unknown steps", &format!("        given: [crsh, [], {{ wait: long }}, {{ waits: 1s }}]\n{expect}")),
        test(
            "records that lack something",
            &format!("        given: [{{ in: orders, value: {{}} }}, {{ in: orders, key: o1 }}]\n{expect}"),
        ),
        test(
            "times and partitions",
            &format!("        given: [{{ in: orders, key: o1, value: {{}}, at: noon, partition: 1 }}]\n{expect}"),
        ),
        test("neither records nor a table", &format!("{given}        expect: {{ counts: 4 }}\n")),
        test("no dead letters", &format!("{given}        dead_letters: []\n")),
    ]));
}
