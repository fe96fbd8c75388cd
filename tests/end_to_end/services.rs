//! Stops, starts, scales and renames single services of a running system.

use rustix::process::Signal;
use serde_json::Value;
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::scenario::{Scenario, phase_in, pid_in, send, status};

pub(crate) fn a_stopped_consumer_can_be_restarted(scenario: &mut Scenario) {
    send(scenario.pid("billing"), Signal::TERM);
    let is_stopped = |status: &Value| phase_in(status, "billing") == "stopped";
    scenario.status_until("billing has stopped", 30, is_stopped);
    let outcome = scenario.run(&["up"]).expect_code(0);
    assert!(outcome.stderr.contains("Started billing"), "{}", outcome.transcript());
    assert_eq!(phase_in(&status(&scenario.shop()), "billing"), "ready");

    scenario.run(&["stop", "billing"]).expect_code(0);
    let text = scenario.run(&["status"]).expect_code(0).stdout;
    assert!(text.contains("topology start billing"), "the status names the command that starts the service:\n{text}");
    scenario.run(&["start", "billing"]).expect_code(0);
    let before = scenario.pid("billing");
    scenario.run(&["restart", "billing"]).expect_code(0);
    assert_ne!(scenario.pid("billing"), before);
    let unknown = scenario.run(&["stop", "biling"]).expect_code(2);
    assert!(unknown.stderr.contains("billing"), "{}", unknown.transcript());
}

pub(crate) fn a_schema_is_not_registered_until_its_services_compile(scenario: &mut Scenario) {
    scenario.up();
    let schema = scenario.shop().join("schemas/order.avsc");
    let text = std::fs::read_to_string(&schema).expect("the schema can be read");
    let (before, lines) = text.split_once(r#"    {"name": "lines","#).expect("orders have lines");
    let (_, after) = lines.split_once("\"default\": []},\n").expect("the field has a default");
    std::fs::write(&schema, format!("{before}{after}")).expect("the schema is writable");
    let outcome = scenario.run(&["up"]).expect_code(1);
    assert!(outcome.stderr.contains("lines"), "the code still sets the removed field: {}", outcome.transcript());
    let plan = scenario.run(&["plan", "--detailed-exitcode"]).expect_code(2);
    assert!(plan.stdout.contains("orders-value"), "the schema is not registered: {}", plan.transcript());
    std::fs::write(&schema, text).expect("the schema is writable");
    scenario.run(&["up"]).expect_code(0);
}

pub(crate) fn partitions_that_up_adds_are_read_within_seconds(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    edit(&manifest, "    value: payment\n    partitions: 12", "    value: payment\n    partitions: 14");
    scenario.run(&["up"]).expect_code(0);
    let url = format!("{}/metrics", scenario.http("billing"));
    poll::until("billing reads the new partitions", 30, || {
        let metrics = ureq::get(&url).call().map_err(|error| error.to_string())?.into_body().read_to_string();
        let metrics = metrics.map_err(|error| error.to_string())?;
        let reads = |partition: u32| {
            metrics.contains(&format!("topology_consumer_lag{{topic=\"payments\",partition=\"{partition}\"}}"))
        };
        if reads(12) && reads(13) { Ok(()) } else { Err(metrics) }
    });
}

pub(crate) fn logs_show_every_running_instance(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    edit(&manifest, "  billing: { ", "  billing: { instances: 2, ");
    let outcome = scenario.run(&["up"]).expect_code(0);
    assert!(outcome.stderr.contains("Built 5 services"), "instances are not counted: {}", outcome.transcript());
    let logs = scenario.run(&["logs", "billing", "-n", "1"]).expect_code(0).stdout;
    let names: Vec<&str> = logs.lines().filter_map(|line| line.split(" | ").next()).collect();
    assert_eq!(names, ["billing-1", "billing-2"], "the earlier single process is not shown:\n{logs}");

    scenario.run(&["stop", "billing"]).expect_code(0);
    let stopped = status(&scenario.shop());
    for name in names {
        assert_eq!((phase_in(&stopped, name), pid_in(&stopped, name)), ("stopped", None));
    }
    edit(&manifest, "instances: 2, ", "");
    scenario.run(&["up"]).expect_code(0);
    let alone = scenario.run(&["logs", "billing", "-n", "1"]).expect_code(0).stdout;
    assert!(!alone.contains(" | "), "one process needs no name:\n{alone}");
}

pub(crate) fn a_renamed_service_retains_its_consumer_group(scenario: &mut Scenario) {
    scenario.up();
    let shop = scenario.shop();
    let manifest = shop.join("topology.yaml");
    let before = status(&shop);
    edit(&manifest, "  billing: { ", "  invoicing: { group: shop-invoices, ");
    let refused = scenario.run(&["up"]).expect_code(1);
    assert!(refused.stderr.contains("was: billing"), "{}", refused.transcript());
    assert_eq!(pid_in(&before, "billing"), pid_in(&status(&shop), "billing"), "nothing was stopped");

    edit(&manifest, "group: shop-invoices, ", "was: billing, ");
    scenario.run(&["up"]).expect_code(0);
    let after = status(&shop);
    assert!(pid_in(&after, "billing").is_none() && phase_in(&after, "invoicing") == "ready", "{after:#}");
    let groups: Vec<&Value> = after["groups"].as_array().into_iter().flatten().map(|group| &group["group"]).collect();
    assert!(groups.iter().any(|group| *group == "shop-billing"), "the consumer group is retained: {groups:?}");

    edit(&manifest, "  invoicing: { was: billing, ", "  billing: { was: invoicing, group: shop-billing, ");
    scenario.run(&["up"]).expect_code(0);
    edit(&manifest, "was: invoicing, group: shop-billing, ", "");
    let renamed_back = scenario.run(&["up"]).expect_code(0);
    assert_eq!(phase_in(&status(&shop), "billing"), "ready", "{}", renamed_back.transcript());
    binary::run(&shop, &["generate", "--check"]).expect_code(0);
}
