//! Checks that no order is lost, with independent clients: those in [`crate::clients`], and Python's `confluent-kafka`.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::Value;
use topology_tests::{binary, poll};

use crate::clients::values;
use crate::scenario::Scenario;

/// Asserts that every order paid so far eventually has a payment. Returns the number of orders.
pub(crate) fn assert_no_order_is_lost(scenario: &mut Scenario) -> usize {
    // `apache-avro` gives the bytes of a decimal, and no amount is negative.
    let has_amount =
        |order: &Value| order["amount"].as_array().is_some_and(|bytes| bytes.iter().any(|byte| *byte != 0));
    let is_paid = |order: &&Value| order["status"] == "PAID" && has_amount(order);
    let orders = poll::until("an order is paid", 90, || {
        let orders = values(scenario, "orders")?;
        if orders.iter().any(|order| is_paid(&order)) { Ok(orders) } else { Err(format!("{} orders", orders.len())) }
    });
    let mut missing: BTreeSet<&str> =
        orders.iter().filter(is_paid).map(|order| order["id"].as_str().expect("an order has an id")).collect();
    poll::until("every paid order has a payment", 90, || {
        for payment in values(scenario, "payments")? {
            missing.remove(payment["order_id"].as_str().expect("a payment names its order"));
        }
        if missing.is_empty() { Ok(()) } else { Err(format!("{missing:?}")) }
    });
    orders.len()
}

/// Asserts that every paid order has a payment, with Python's client and Avro deserializer.
pub(crate) fn assert_no_order_is_lost_with_python(scenario: &mut Scenario) {
    poll::until("every paid order has a payment", 90, || {
        let audit = python(scenario, "audit.py", &[]);
        let is_complete = audit["missing"].as_array().is_some_and(Vec::is_empty) && audit["paid"].as_u64() > Some(0);
        if is_complete { Ok(()) } else { Err(audit.to_string()) }
    });
}

/// Runs a script of `tests/peers/python` against the running system, and returns the JSON that it prints.
pub(crate) fn python(scenario: &mut Scenario, script: &str, arguments: &[&str]) -> Value {
    let python = std::env::var("TOPOLOGY_TEST_PYTHON")
        .unwrap_or_else(|_| binary::repository().join("target/python/bin/python").to_string_lossy().into_owned());
    let mut command = Command::new(python);
    command.arg(binary::repository().join("tests/peers/python").join(script)).args(arguments);
    command.env("BOOTSTRAP_SERVERS", scenario.endpoint("bootstrap_servers"));
    command.env("REGISTRY_URL", scenario.endpoint("schema_registry"));
    let output = command.output().expect("python starts; `cargo xtask test` installs its packages");
    let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{script} {arguments:?}: {}\n{stdout}\n{stderr}", output.status);
    serde_json::from_str(&stdout).unwrap_or_else(|error| panic!("{script}: {error}\n{stdout}\n{stderr}"))
}
