//! Poison records, panics and killed processes, while orders are being produced.

use topology_tests::binary::assert_contains;
use topology_tests::poll;

use crate::audit::assert_no_order_is_lost;
use crate::clients::{produce_order, produce_poison};
use crate::scenario::Scenario;

pub(crate) fn poison_records_are_logged_and_counted(scenario: &mut Scenario) {
    let metrics = scenario.http("billing") + "/metrics";
    let before = failed_attempts(&metrics);
    produce_poison(scenario);
    poll::until("three poison records are counted", 90, || {
        let now = failed_attempts(&metrics);
        if now - before >= 3.0 { Ok(()) } else { Err(format!("{now} failed, {before} before")) }
    });
    let log = scenario.run(&["logs", "billing", "-n", "100000"]).stdout;
    assert_contains(&log, &["payments", "999999"]);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn a_panicking_expression_fails_only_its_record(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest can be read");
    let panics = text
        .replace("status == Status::Paid && amount", "assert_marker(id) && status == Status::Paid && amount")
        .replace("assert_marker(id)", "{ assert!(id != \\\"panics-1\\\", \\\"told to\\\"); true }")
        .replace(
            "    doc: Turns paid orders into payments.\n",
            "    doc: Turns paid orders into payments.\n    on_error: { then: skip }\n",
        );
    assert_ne!(text, panics, "the manifest has the filter");
    std::fs::write(&manifest, panics).expect("the manifest is writable");
    scenario.run(&["up"]).expect_code(0);
    produce_order(scenario, "panics-1");
    produce_order(scenario, "passes-1");
    let shop = scenario.shop();
    poll::until("the processor logs the panic and continues", 60, || {
        let revenue = topology_tests::binary::run(&shop, &["logs", "revenue", "-n", "100000"]).stdout;
        let billing = topology_tests::binary::run(&shop, &["logs", "billing", "-n", "100000"]).stdout;
        if revenue.contains("told to") && billing.contains("passes-1") {
            Ok(())
        } else {
            Err(revenue.lines().rev().take(5).collect::<Vec<_>>().join("\n"))
        }
    });
    std::fs::write(&manifest, text).expect("the manifest is writable");
    scenario.run(&["up"]).expect_code(0);
    // The record that caused the panic was skipped and committed, so its order has no payment. Produce the order again.
    produce_order(scenario, "panics-1");
    assert_no_order_is_lost(scenario);
}

pub(crate) fn stopping_a_broker_loses_no_order(scenario: &mut Scenario) {
    let before = assert_no_order_is_lost(scenario);
    scenario.run(&["cluster", "fault", "stop", "2"]).expect_code(0);
    let status = scenario.run(&["cluster", "status"]).expect_code(0);
    assert!(status.stdout.contains("stopped"), "{}", status.transcript());
    wait_for_new_orders(scenario, before);
    scenario.run(&["cluster", "fault", "start", "2"]).expect_code(0);
}

pub(crate) fn killing_the_cluster_loses_no_order(scenario: &mut Scenario) {
    let before = assert_no_order_is_lost(scenario);
    scenario.kill("cluster");
    wait_for_new_orders(scenario, before);
}

/// Waits until there are over twenty more orders than `before`, and asserts that none is lost.
pub(crate) fn wait_for_new_orders(scenario: &mut Scenario, before: usize) {
    poll::until("orders flow again", 60, || {
        let now = assert_no_order_is_lost(scenario);
        if now > before + 20 { Ok(()) } else { Err(format!("{now} after {before}")) }
    });
}

pub(crate) fn schema_ids_survive_killing_the_registry(scenario: &mut Scenario) {
    let before = produce_order(scenario, "registry-1");
    scenario.kill("registry");
    let after = produce_order(scenario, "registry-2");
    assert_eq!(before, after);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn killing_a_service_loses_no_order(scenario: &mut Scenario) {
    for name in ["revenue", "billing", "checkout"] {
        scenario.kill(name);
    }
    assert_no_order_is_lost(scenario);
}

/// The number of failed attempts, read from the metrics URL of a service.
pub(crate) fn failed_attempts(metrics: &str) -> f64 {
    let text =
        ureq::get(metrics).call().and_then(|mut response| response.body_mut().read_to_string()).unwrap_or_default();
    let counters = text.lines().filter(|line| line.starts_with("topology_records_failed_total"));
    counters.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}
