//! Changes to the manifest and the code while the system runs.

use topology_tests::binary::assert_contains;
use topology_tests::project::edit;

use crate::scenario::{Scenario, pid_in, status};

pub(crate) fn a_change_is_planned_and_applied(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    edit(&manifest, "partitions: 12", "partitions: 14");
    edit(&manifest, "retention: 30d", "retention: 31d");
    let plan = scenario.run(&["plan", "--detailed-exitcode"]).expect_code(2);
    assert_contains(&plan.stdout, &["orders", "12", "14", "payments", "retention.ms", "Cost: about $"]);
    scenario.run(&["plan", "--output", "reviewed.json"]).expect_code(0);
    edit(&manifest, "retention: 31d", "retention: 32d");
    let stale = scenario.run(&["apply", "reviewed.json"]).expect_code(1);
    assert!(stale.stderr.contains("stale"), "{}", stale.transcript());
    edit(&manifest, "retention: 32d", "retention: 31d");
    scenario.run(&["apply"]).expect_code(2); // It cannot prompt, because stdin is not a terminal.
    scenario.run(&["plan", "--detailed-exitcode"]).expect_code(2);
    scenario.run(&["apply", "reviewed.json"]).expect_code(0);
    scenario.run(&["apply", "reviewed.json"]).expect_code(0);
    scenario.run(&["apply", "--yes"]).expect_code(0);
    scenario.run(&["plan", "--detailed-exitcode"]).expect_code(0);
    edit(&manifest, "partitions: 14", "partitions: 12");
    let fewer = scenario.run(&["plan"]).expect_code(1);
    assert!(fewer.stdout.contains("14") && fewer.stdout.contains("12"), "{}", fewer.transcript());
    edit(&manifest, "partitions: 12", "partitions: 14");
}

pub(crate) fn an_expression_that_rustc_rejects_is_shown_in_the_manifest(scenario: &mut Scenario) {
    scenario.up();
    let shop = scenario.shop();
    let before = status(&shop);
    let manifest = shop.join("topology.yaml");
    edit(&manifest, "amount > 0", "amount.len() > 0");
    let outcome = scenario.run(&["up"]).expect_code(1);
    assert_contains(&outcome.stderr, &["topology.yaml", "len", "expression::rejected"]);
    edit(&manifest, "amount.len() > 0", "amount > 0");
    scenario.run(&["generate"]).expect_code(0);
    let after = status(&shop);
    assert_eq!(pid_in(&before, "revenue"), pid_in(&after, "revenue"), "a failed build restarts no service");
}

pub(crate) fn a_second_up_restarts_only_changed_services(scenario: &mut Scenario) {
    scenario.up();
    let shop = scenario.shop();
    // Build once without the edit, so that the edit is the only difference in the next build.
    scenario.run(&["up"]).expect_code(0);
    let before = status(&shop);
    edit(&shop.join("topology.yaml"), "amount > 0", "amount > dec!(0.01)");
    let outcome = scenario.run(&["up"]).expect_code(0);
    let after = status(&shop);
    for name in ["billing", "board", "checkout", "report", "registry", "cluster"] {
        assert_eq!(pid_in(&before, name), pid_in(&after, name), "{name}: {}", outcome.transcript());
    }
    assert_ne!(pid_in(&before, "revenue"), pid_in(&after, "revenue"), "{}", outcome.transcript());

    let handler = shop.join("services/billing/src/main.rs");
    let text = std::fs::read_to_string(&handler).expect("the handler can be read");
    std::fs::write(&handler, text.replace("fn main()", "/// Changed.\n#[inline(never)]\nfn main()"))
        .expect("the handler is writable");
    edit(&handler, "fn main()", "fn main()");
    let again = scenario.run(&["up"]).expect_code(0);
    let last = status(&shop);
    assert_eq!(pid_in(&after, "revenue"), pid_in(&last, "revenue"), "{}", again.transcript());
    assert_ne!(pid_in(&after, "billing"), pid_in(&last, "billing"), "{}", again.transcript());
}

pub(crate) fn a_service_is_added_and_removed_while_the_system_runs(scenario: &mut Scenario) {
    scenario.up();
    let shop = scenario.shop();
    let manifest = shop.join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest can be read");
    std::fs::write(&manifest, format!("{text}  audit: {{ topics: [orders] }}\n")).expect("the manifest is writable");
    let outcome = scenario.run(&["up"]).expect_code(0);
    assert!(pid_in(&status(&shop), "audit").is_some(), "{}", outcome.transcript());

    std::fs::write(&manifest, text).expect("the manifest is writable");
    let handler = shop.join("services/audit/src/main.rs");
    let stub = std::fs::read_to_string(&handler).expect("the stub can be read");
    std::fs::write(&handler, format!("{stub}// mine\n")).expect("the code is writable");
    let refused = scenario.run(&["up"]).expect_code(1);
    assert!(refused.stderr.contains("delete services/audit"), "{}", refused.transcript());
    std::fs::remove_dir_all(shop.join("services/audit")).expect("the code can be removed");
    scenario.run(&["up"]).expect_code(0);
    assert_eq!(pid_in(&status(&shop), "audit"), None, "the removed service is stopped");
}

pub(crate) fn another_environment_is_refused_while_one_runs(scenario: &mut Scenario) {
    scenario.up();
    let outcome = scenario.run(&["up", "--env", "legacy"]).expect_code(2);
    assert!(outcome.stderr.contains("topology down"), "{}", outcome.transcript());
    scenario.run(&["down", "--env", "legacy"]).expect_code(2);
    scenario.run(&["down", "--env", "nowhere"]).expect_code(2);
    status(&scenario.shop());
}
