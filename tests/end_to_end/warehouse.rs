//! The `warehouse` example: foreign-key joins, a global table and event time.

use serde_json::Value;
use topology_tests::poll;
use topology_tests::project::example;

use crate::scenario::{Scenario, start_up};

/// The manifest's tests pass. An updated row reaches the rows that refer to it, even after the processor was killed.
pub(crate) fn joins_follow_updates_of_referenced_rows(_: &mut Scenario) {
    let folder = example("warehouse", "live-warehouse");
    let mut warehouse = Scenario::new(folder.clone(), start_up(&folder, &[]));
    warehouse.run(&["test"]).expect_code(0);
    let produce = |warehouse: &mut Scenario, topic: &str, key: &str, value: &str| {
        warehouse.run(&["topic", "produce", topic, "--key", key, value]).expect_code(0);
    };
    let wait_for_offer = |warehouse: &mut Scenario, expected: &str| {
        poll::until(&format!("{expected} is offered"), 60, || {
            let offers =
                warehouse.run(&["topic", "tail", "offers", "--from", "earliest", "--until-end"]).expect_code(0);
            if offers.stdout.contains(expected) { Ok(()) } else { Err(offers.stdout) }
        });
    };
    produce(&mut warehouse, "articles", "salt", r#"{"title": "Salt", "supplier": 70000}"#);
    produce(&mut warehouse, "suppliers", "70000", r#"{"name": "Ada", "days": 2}"#);
    wait_for_offer(&mut warehouse, r#"{"title":"Salt","supplier":"Ada","days":2}"#);
    warehouse.kill("catalogue");
    produce(&mut warehouse, "suppliers", "70000", r#"{"name": "Eve", "days": 3}"#);
    wait_for_offer(&mut warehouse, r#"{"title":"Salt","supplier":"Eve","days":3}"#);
    let lines = |warehouse: &mut Scenario, arguments: &[&str]| warehouse.run(arguments).expect_code(0).stdout;
    let queried = lines(&mut warehouse, &["query", "catalogue", "offers", "salt", "--format", "json"]);
    let queried: Value = serde_json::from_str(&queried).expect("the output is JSON");
    let tail = ["topic", "tail", "offers", "--from", "earliest", "--until-end", "--format", "json"];
    let tail = lines(&mut warehouse, &tail);
    let mut emitted = tail.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let emitted = emitted.rfind(|record| record["key"] == "salt").expect("the topic has the offer");
    assert_eq!(queried["rows"][0]["value"].to_string(), emitted["value"].to_string(), "{queried:#}");
    produce(&mut warehouse, "sales", "salt", "2");
    poll::until("the receipt names the article", 60, || {
        let receipts =
            warehouse.run(&["topic", "tail", "receipts", "--from", "earliest", "--until-end"]).expect_code(0);
        if receipts.stdout.contains("2 x Salt") { Ok(()) } else { Err(receipts.stdout) }
    });
    // No offsets are committed for a global table.
    let offsets = warehouse.run(&["offsets", "show", "till"]).expect_code(0).stdout;
    assert!(offsets.contains("sales") && !offsets.contains("articles"), "{offsets}");
    a_window_closes_without_further_input(&mut warehouse);
    warehouse.take_up().stop();
}

/// Event time comes from the value. The window closes even in a restarted process that has received no record.
fn a_window_closes_without_further_input(warehouse: &mut Scenario) {
    let delivery = r#"{"town": "Kiel", "pieces": 3, "left_at": "2026-01-01T00:00:07Z"}"#;
    warehouse
        .run(&["topic", "produce", "deliveries", "--key", "salt", "--header", "carrier=post", delivery])
        .expect_code(0);
    let records = |warehouse: &mut Scenario, topic: &str, key: &str| {
        poll::until(&format!("{topic} has {key}"), 60, || {
            let tail =
                warehouse.run(&["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"]);
            let all = tail.stdout.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let found: Vec<Value> = all.filter(|record| record["key"] == key).collect();
            if found.is_empty() { Err(tail.transcript()) } else { Ok(found) }
        })
    };
    assert_eq!(records(warehouse, "postage", "salt")[0]["value"], 500);
    // The flow chooses this partition; the hash of the key would give another.
    assert_eq!(records(warehouse, "vans", "salt")[0]["partition"], 1);
    warehouse.kill("shipping");
    let loads = records(warehouse, "loads", "Kiel");
    assert!(
        loads.len() == 1 && loads[0]["value"] == 3 && loads[0].to_string().contains("2026-01-01T00:00:07"),
        "{loads:?}"
    );
}
