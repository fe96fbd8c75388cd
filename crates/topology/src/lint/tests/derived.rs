//! Tests of the stages that the resolver derives for `enrich`, and for `process` with `grace`.

use super::{codes, rendered};
use crate::testing::load_section;

const PROCESS: &str = "process: stage.cancel_timer(), state: long, into: long";

/// A processor with these stages, the last of which is called `result`, and these further keys.
fn flow(stages: &[&str], keys: &str) -> String {
    format!(
        "\
topics: {{ sales: {{ key: string, value: long }}, report: {{ key: string, value: long }} }}
producers: {{ till: {{ topics: [sales] }} }}
consumers: {{ board: {{ topics: [report] }} }}
processors:
  report:
    group: g
    {keys}
    flow:
      sales: {{ source: sales }}
      {}
      out: {{ from: result, sink: report }}
",
        stages.join("\n      ")
    )
}

fn internal_topics(stages: &[&str]) -> Vec<String> {
    let topology = load_section(&flow(stages, "")).topology.expect("the manifest is a mapping");
    let (service, _) = topology.processors().next().expect("it has a processor");
    topology.flow_topics(service).iter().map(|topic| topic.name.to_string()).collect()
}

fn load_errors(stages: &[&str], keys: &str) -> Vec<String> {
    load_section(&flow(stages, keys)).diagnostics.into_iter().map(|finding| finding.message).collect()
}

#[test]
fn only_an_enrich_that_does_not_read_a_source_has_internal_topics() {
    let direct = ["few: { from: sales, filter: event < 5 }", "result: { from: few, enrich: {}, into: long }"];
    assert_eq!(internal_topics(&direct), [""; 0]);
    for before in ["map: event, into: long", "key_by: event", "enrich: {}, into: long"] {
        let stages = [&format!("first: {{ from: sales, {before} }}"), "result: { from: first, was: old, enrich: {} }"];
        assert_eq!(internal_topics(&stages), ["g-old-input-repartition", "g-old-changelog"]);
        assert_eq!(rendered(&flow(&stages, "")), "");
    }
}

#[test]
fn an_enrich_with_internal_topics_is_named_as_the_reason_against_retry_topics() {
    let stages = ["twice: { from: sales, map: event * 2 , into: long }", "result: { from: twice, enrich: {} }"];
    let report = rendered(&flow(&stages, "on_error: { retry_topics: [1m], then: dead_letter }"));
    assert!(report.contains("this `enrich` is stateful"), "{report}");
}

#[test]
fn counting_enriched_updates_is_reported() {
    let stages = [
        "sums: { from: sales, aggregate: sum(event), into: long }",
        "rated: { from: sums, enrich: {}, into: long }",
        "result: { from: rated, aggregate: count(), into: long }",
    ];
    assert_eq!(codes(&flow(&stages, "")), ["flow::updates-as-records"]);
}

#[test]
fn grace_adds_a_store_and_keeps_the_topics_of_the_process() {
    let stages = ["keyed: { from: sales, key_by: event }", &format!("result: {{ from: keyed, grace: 5s, {PROCESS} }}")];
    assert_eq!(internal_topics(&stages), ["g-keyed-repartition", "g-result-grace-changelog", "g-result-changelog"]);
    assert_eq!(codes(&flow(&stages, "")), ["flow::waits-for-records"]);
}

#[test]
fn the_name_of_a_derived_stage_must_be_free() {
    let stages = ["result-grace: { to_stream: sales }", &format!("result: {{ from: sales, grace: 5s, {PROCESS} }}")];
    assert_eq!(load_errors(&stages, ""), ["stage `result` needs the name `result-grace`"]);
}

#[test]
fn a_stub_needs_an_enrich_stage_and_one_answer() {
    let errors = |stubs: &str| {
        let tests = format!("tests: {{ t: {{ given: [], expect: {{}}, stubs: {stubs} }} }}");
        load_errors(&["result: { from: sales, enrich: {}, into: long }"], &tests)
    };
    assert_eq!(errors("{ result: [{ key: a, error: down }, { value: 1 }] }"), [""; 0]);
    assert_eq!(errors("{ sales: [{ value: 1 }] }"), ["the flow has no `enrich` stage `sales`"]);
    for answers in ["[]", "[{ key: a }]", "[{ value: 1, error: down }]", "1"] {
        assert_eq!(errors(&format!("{{ result: {answers} }}")).len(), 1, "{answers}");
    }
}
