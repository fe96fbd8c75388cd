//! Graceful shutdowns, killed supervisors and restarts of the whole system.

use std::fs;

use rustix::process::Signal;
use topology_tests::binary;
use topology_tests::up::Up;

use crate::audit::assert_no_order_is_lost;
use crate::scenario::{COLD_START_SECONDS, Scenario, assert_all_exited, processes, start_up, status};

pub(crate) fn ctrl_c_leaves_no_process_and_keeps_the_data(scenario: &mut Scenario) {
    let mut up = scenario.take_up();
    let shop = scenario.shop();
    let running = processes(&status(&shop));
    up.stop();
    assert_all_exited(&running);
    assert!(up.text().contains("Waiting for"), "`up` names the processes that it waits for:\n{}", up.text());
    assert!(shop.join(".topology/local/cluster").exists(), "the data is retained");
}

pub(crate) fn up_resumes_from_the_committed_offsets(scenario: &mut Scenario) {
    let shop = scenario.shop();
    let seen =
        invoices(&fs::read_to_string(shop.join(".topology/local/logs/billing.log")).expect("the log is retained"));
    let mut up = start_up(&shop, &[]);
    let printed_lines = up.lines().len();
    up.wait_for("billing  | ", printed_lines, 30);
    up.wait_for("invoice to ", printed_lines, 60);
    scenario.put_up(up);
    assert_no_order_is_lost(scenario);
    let mut up = scenario.take_up();
    up.stop();
    let all =
        invoices(&fs::read_to_string(shop.join(".topology/local/logs/billing.log")).expect("the log is retained"));
    let restarted: Vec<&String> = all[seen.len()..].iter().filter(|order| seen.contains(order)).collect();
    assert!(all.len() > seen.len(), "payments are handled again after the restart");
    assert!(restarted.is_empty(), "committed before the stop and handled again: {restarted:?}");
}

pub(crate) fn orphans_of_a_killed_supervisor_are_stopped(scenario: &mut Scenario) {
    let shop = scenario.shop();
    let mut up = scenario.take_up();
    let running = processes(&status(&shop));
    up.signal(Signal::KILL);
    assert_eq!(up.wait_exit(10), -1);
    let mut restarted = start_up(&shop, &[]);
    assert_all_exited(&running);
    assert!(restarted.text().contains("left behind by a killed `up`"), "{}", restarted.text());

    let running = processes(&status(&shop));
    restarted.signal(Signal::KILL);
    assert_eq!(restarted.wait_exit(10), -1);
    binary::run(&shop, &["down"]).expect_code(0);
    assert_all_exited(&running);
}

pub(crate) fn purge_removes_the_data(scenario: &mut Scenario) {
    scenario.stop();
    let shop = scenario.shop();
    assert!(shop.join(".topology/local/cluster").exists(), "there is data");
    binary::run(&shop, &["down", "--purge"]).expect_code(0);
    assert!(!shop.join(".topology/local").exists(), "the data is gone");
}

pub(crate) fn ctrl_c_in_any_startup_phase_leaves_no_process(scenario: &mut Scenario) {
    scenario.stop();
    let shop = scenario.shop();
    for phase in ["Checked", "Generated", "Ready cluster", "Ready registry", "Cluster", "Built", "Topics"] {
        let mut up = Up::start(&shop, &[]);
        let seen = up.wait_for(phase, 0, COLD_START_SECONDS);
        let running = processes(&status(&shop));
        up.interrupt();
        let code = up.wait_exit(60);
        // An interrupt during startup gives exit code 3. Once the system runs, it shuts down gracefully with 0.
        assert!([0, 3].contains(&code), "{phase} (line {seen}): {code}\n{}", up.text());
        assert_all_exited(&running);
    }
    binary::run(&shop, &["down", "--purge"]).expect_code(0);
}

pub(crate) fn a_new_project_runs_without_java(_: &mut Scenario) {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    binary::run(folder.path(), &["new", "shop2"]).expect_code(0);
    let shop = folder.path().join("shop2");
    let programs = binary::path_without_java();
    let path = programs.path().to_string_lossy();
    let mut up = Up::start_with(&shop, &[], &[("PATH", &*path), ("JAVA_HOME", "")]);
    up.wait_for("in another terminal shows more", 0, COLD_START_SECONDS);
    up.wait_for("order_id", 0, COLD_START_SECONDS);
    up.stop();
    let tested = binary::run_with(&shop, &["test"], &[("CARGO_TARGET_DIR", &binary::target())]);
    binary::assert_contains(&tested.expect_code(0).stderr, &["1 passed"]);
}

/// The orders that `billing` has written an invoice for, in order.
fn invoices(log: &str) -> Vec<String> {
    let invoices = log.lines().filter(|line| line.contains("invoice to "));
    invoices.filter_map(|line| line.rsplit(" for ").next()?.split_whitespace().next()).map(str::to_owned).collect()
}
