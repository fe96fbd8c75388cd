//! Orders flow through the shop, and `status`, `logs`, `plan`, the console and other clients agree about its state.

use std::process::Command;

use serde_json::Value;
use topology_tests::binary::assert_contains;
use topology_tests::{binary, kafka, poll};

use crate::audit::{assert_no_order_is_lost, assert_no_order_is_lost_with_python, python};
use crate::scenario::{Scenario, pid_in, process};

const PROCESSES: [&str; 8] = ["billing", "board", "checkout", "cluster", "console", "registry", "report", "revenue"];

pub(crate) fn orders_flow_from_the_producer_to_the_handler(scenario: &mut Scenario) {
    let up = scenario.up();
    let started = up.lines().len();
    up.wait_for("billing  | ", started, 30);
    assert_contains(&up.text(), &["Checked", "Cluster", "Built", "Services", "brokers", "registry", "console"]);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn status_shows_every_process_ready_and_the_lag(scenario: &mut Scenario) {
    let has_lag = |group: &Value| group["lag"].is_u64() && group["members"].as_u64() == Some(1);
    let status = scenario.status_until("every process is ready and every group has a lag", 60, |status| {
        let ready = PROCESSES.iter().all(|name| process(status, name).is_some_and(|found| found["phase"] == "ready"));
        ready && status["groups"].as_array().is_some_and(|groups| groups.len() == 4 && groups.iter().all(has_lag))
    });
    for name in PROCESSES {
        let found = process(&status, name).expect("the status lists the process");
        assert!(pid_in(&status, name).is_some(), "{found:#}");
        assert!(found["usage"]["resident_bytes"].as_u64() > Some(1_000_000), "{found:#}");
        assert!(found["uptime_ms"].is_u64() && found["restarts"] == 0, "{found:#}");
        assert!(found["ports"].as_array().is_some_and(|ports| !ports.is_empty()), "{found:#}");
    }
    let console = status["endpoints"]["console"].as_str().expect("the console has an address");
    let page = ureq::get(console).call().and_then(|mut page| page.body_mut().read_to_string());
    assert!(page.is_ok_and(|page| page.contains("<svg") && page.contains(console)));
    poll::until("the console shows the processor's metrics, log and state", 60, || {
        let response = ureq::get(format!("{console}/api/services/report?stage=counts")).call();
        let text = response
            .and_then(|mut response| response.body_mut().read_to_string())
            .map_err(|error| error.to_string())?;
        let report: Value = serde_json::from_str(&text).expect("the response is JSON");
        let has_rows = report["state"]["rows"].as_array().is_some_and(|rows| !rows.is_empty());
        let has_lines = report["log"].as_array().is_some_and(|lines| !lines.is_empty());
        let is_complete = has_rows && has_lines && report["metrics"]["topology_records_consumed_total"].is_object();
        if is_complete { Ok(()) } else { Err(format!("{report:#}")) }
    });
    let text = scenario.run(&["status"]).expect_code(0).stdout;
    assert_contains(&text, &["shop-billing", "shop-revenue", "payments", "LAG", "broker-3"]);
}

pub(crate) fn logs_follow_one_service(scenario: &mut Scenario) {
    scenario.up();
    poll::until("billing has logged more than five lines", 60, || {
        let log = scenario.run(&["logs", "billing", "-n", "6"]).stdout;
        if log.lines().count() > 5 { Ok(()) } else { Err(log) }
    });
    let outcome = scenario.run(&["logs", "billing", "-n", "5"]).expect_code(0);
    assert_eq!(outcome.stdout.lines().count(), 5, "{}", outcome.transcript());
    let unknown = scenario.run(&["logs", "biling"]).expect_code(2);
    assert!(unknown.stderr.contains("billing"), "{}", unknown.transcript());

    let shop = scenario.shop();
    let mut follow = binary::command();
    follow.args(["logs", "billing", "--follow", "-n", "0"]).current_dir(&shop).stdout(std::process::Stdio::piped());
    let mut child = follow.spawn().expect("the binary starts");
    let mut lines = std::io::BufRead::lines(std::io::BufReader::new(child.stdout.take().expect("stdout is piped")));
    assert!(lines.next().is_some_and(|line| line.is_ok()), "a new line is printed");
    child.kill().and_then(|()| child.wait()).expect("the follower exits");
}

pub(crate) fn kafka_topics_describes_the_topics_as_declared(scenario: &mut Scenario) {
    let status = scenario.status_until("the endpoints are known", 90, |status| status["endpoints"].is_object());
    let servers = status["endpoints"]["bootstrap_servers"].as_str().expect("brokers are known");
    let kafka = kafka::distribution();
    let mut tool = Command::new(&kafka.java.program);
    tool.arg("-cp").arg(kafka.class_path()).args([
        "org.apache.kafka.tools.TopicCommand",
        "--bootstrap-server",
        servers,
    ]);
    let output = tool.args(["--describe", "--topic", "orders"]).output().expect("java starts");
    let text = String::from_utf8_lossy(&output.stdout);
    for expected in ["PartitionCount: 12", "ReplicationFactor: 3", "min.insync.replicas=2", "retention.ms=604800000"] {
        assert!(text.contains(expected), "{expected}:\n{text}\n{}", String::from_utf8_lossy(&output.stderr));
    }
}

pub(crate) fn a_plan_after_up_is_empty(scenario: &mut Scenario) {
    scenario.up();
    scenario.run(&["plan", "--detailed-exitcode"]).expect_code(0);
    let plan = scenario.run(&["plan", "--format", "json"]).expect_code(0).json();
    assert_eq!(plan["steps"].as_array().map(Vec::len), Some(0), "{plan:#}");
}

pub(crate) fn the_python_client_exchanges_records_with_the_shop(scenario: &mut Scenario) {
    let sent = python(scenario, "order.py", &["python-1"]);
    assert_eq!(sent["unsent"], 0, "{sent}");
    let shop = scenario.shop();
    poll::until("billing handles the payment of the order from python", 90, || {
        let log = binary::run(&shop, &["logs", "billing", "-n", "100000"]).stdout;
        if log.contains("python-1") { Ok(()) } else { Err(log.lines().rev().take(3).collect()) }
    });
    // The other direction: Python's unmodified Avro deserializer decodes the records of our services.
    assert_no_order_is_lost_with_python(scenario);
}
