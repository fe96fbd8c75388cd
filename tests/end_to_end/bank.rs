//! The `bank` example: event-sourced aggregates, their history, and rebuilds.

use std::path::Path;

use serde_json::Value;
use topology_tests::poll;
use topology_tests::project::{edit, example};

use crate::scenario::{Scenario, start_up};

/// The manifest's tests pass. Each command takes effect once and as its reply says, even after the service was killed.
/// After the decider changes, `aggregates verify` shows how the state would differ.
pub(crate) fn account_state_matches_its_event_history(_: &mut Scenario) {
    let folder = example("bank", "live-bank");
    let mut bank = Scenario::new(folder.clone(), start_up(&folder, &[]));
    bank.run(&["test"]).expect_code(0);
    let send = |bank: &mut Scenario, command: &str, arguments: &[&str]| {
        let arguments = [&["aggregates", "send", "account", "eve", command], arguments].concat();
        bank.run(&arguments)
    };
    send(&mut bank, r#"{"Open": {"owner": "Eve"}}"#, &[]).expect_code(0);
    let deposit = r#"{"Deposit": {"amount": 500}}"#;
    send(&mut bank, deposit, &["--command-id", "first"]).expect_code(0);
    bank.kill("account");
    // The restarted instance recognizes the duplicate by its command id.
    let again = send(&mut bank, deposit, &["--command-id", "first"]).expect_code(0);
    assert!(again.stderr.contains("version 2"), "{}", again.transcript());
    let refused = send(&mut bank, r#"{"Withdraw": {"amount": 600}}"#, &[]).expect_code(1);
    assert!(refused.stderr.contains("there are only 500 cents"), "{}", refused.transcript());
    send(&mut bank, r#"{"Withdraw": {"amount": 5}}"#, &["--expect", "1"]).expect_code(1);
    // The target account does not exist, so the transfer is refunded.
    send(&mut bank, r#"{"Transfer": {"to": "nobody", "amount": 120}}"#, &[]).expect_code(0);
    bank.kill("transfers");
    let history = poll::until("the transfer is refunded", 60, || {
        let history = bank.run(&["history", "account", "eve", "--format", "json"]).expect_code(0).json();
        if history["events"][3].is_null() { Err(history.to_string()) } else { Ok(history) }
    });
    let events = history["events"].as_array().expect("the field is an array");
    let summaries: Vec<String> = events
        .iter()
        .map(|event| format!("{} {} {}", event["version"], event["name"], event["state"]["balance"]))
        .collect();
    assert_eq!(summaries, [r#"1 "Opened" 0"#, r#"2 "Deposited" 500"#, r#"3 "Sent" 380"#, r#"4 "Deposited" 500"#]);
    crate::console::the_console_shows_the_bank(&mut bank);
    for at in ["2", events[1]["time"].as_str().expect("the event has a time")] {
        let history_then = bank.run(&["history", "account", "eve", "--at", at]).expect_code(0).stdout;
        assert!(history_then.contains(r#""balance":500"#) && !history_then.contains("Sent"), "{at}: {history_then}");
    }
    // Another producer writes an event. The aggregate ignores the event and keeps running.
    let produce = ["topic", "produce", "account-events", "--key", "eve", r#"{"Deposited": {"amount": 7}}"#];
    let warned = bank.run(&produce).expect_code(0);
    assert!(warned.stderr.contains("is the event log of aggregate `account`"), "{}", warned.transcript());
    bank.run(&["aggregates", "verify", "account"]).expect_code(0);
    poll::until("fay's wages arrive through the outbox", 60, || {
        let response = bank.run(&["query", "account", "state", "fay"]);
        let (_, balance) = response.stdout.split_once(r#""balance":"#).ok_or_else(|| response.transcript())?;
        let balance: String = balance.chars().take_while(char::is_ascii_digit).collect();
        if balance.parse().is_ok_and(|cents: u32| cents > 0 && cents.is_multiple_of(2500)) {
            Ok(())
        } else {
            Err(balance)
        }
    });
    // An event of an obsolete type, for an account that was never opened.
    bank.run(&["topic", "produce", "account-events", "--key", "gil", r#"{"PaidIn": {"euros": 3}}"#]).expect_code(0);
    let old = bank.run(&["history", "account", "gil"]).expect_code(0).stdout;
    assert!(old.contains("Deposited") && old.contains(r#"{"amount":300}"#), "{old}");

    a_replay_replaces_the_ledger_atomically(&mut bank, &folder);

    edit(&folder.join("account.rs"), "balance: balance + change", "balance: balance + 2 * change");
    edit(
        &folder.join("account.rs"),
        "    if amount > 0 {",
        "    assert_ne!(amount, 13, \"nobody takes 13\");\n    if amount > 0 {",
    );
    let functions = "    functions: account.rs\n";
    edit(&folder.join("topology.yaml"), functions, &format!("{functions}    on_error: {{ then: dead_letter }}\n"));
    let report = bank.run(&["aggregates", "verify", "account", "--format", "json"]).expect_code(1).json();
    let difference =
        report["differences"].as_array().and_then(|all| all.iter().find(|difference| difference["key"] == "eve"));
    let difference = difference.unwrap_or_else(|| panic!("{report:#}"));
    assert_eq!(
        (&difference["replayed"]["state"]["balance"], &difference["kept"]["state"]["balance"]),
        (&1000.into(), &500.into())
    );
    plan_refuses_an_incompatible_state_schema(&mut bank, &folder, functions);
    // A rebuild applies the new decider to the state. `apply` creates the dead-letter topic for commands that fail.
    bank.run(&["apply", "--yes"]).expect_code(0);
    bank.run(&["aggregates", "rebuild", "account"]).expect_code(3);
    bank.run(&["aggregates", "rebuild", "account", "--restart"]).expect_code(0);
    poll::until("eve's balance has doubled", 60, || {
        let response = bank.run(&["query", "account", "state", "eve"]);
        if response.stdout.contains(r#""balance":1000"#) { Ok(()) } else { Err(response.transcript()) }
    });
    bank.run(&["aggregates", "verify", "account"]).expect_code(0);
    bank.run(&["processors", "reset", "account", "--yes"]).expect_code(2);

    let failed = send(&mut bank, r#"{"Withdraw": {"amount": 13}}"#, &[]).expect_code(1);
    assert!(
        failed.stderr.contains("the command failed") && failed.stderr.contains("nobody takes 13"),
        "{}",
        failed.transcript()
    );
    send(&mut bank, r#"{"Withdraw": {"amount": 12}}"#, &[]).expect_code(0);
    bank.run(&["dlq", "replay", "account"]).expect_code(2);
    bank.take_up().stop();
}

/// `functions` is a line in the aggregate's declaration, after which the test inserts an `allow`.
fn plan_refuses_an_incompatible_state_schema(bank: &mut Scenario, folder: &std::path::Path, functions: &str) {
    let (schema, owner, other) = (
        folder.join("schemas/account.avdl"),
        "union { null, string } owner = null;",
        "union { null, long } owner = null;",
    );
    edit(&schema, owner, other);
    let planned = bank.run(&["plan"]).expect_code(1);
    assert!(planned.stdout.contains("Aggregate account cannot read its state"), "{}", planned.transcript());
    let allowed = format!("{functions}    allow: {{ flow::state-changed: it will be rebuilt }}\n");
    edit(&folder.join("topology.yaml"), functions, &allowed);
    bank.run(&["plan"]).expect_code(0);
    edit(&folder.join("topology.yaml"), &allowed, functions);
    edit(&schema, other, owner);
}

/// Replays the ledger, and returns the JSON report.
fn replay_ledger(bank: &mut Scenario, arguments: &[&str]) -> Value {
    bank.run(&[&["replay", "ledger", "--format", "json"], arguments].concat()).expect_code(0).json()
}

/// The number of changed, added and removed rows in a replay report, over all topics.
fn differing_rows(report: &Value) -> u64 {
    let topics = report["topics"].as_array().expect("the output lists topics");
    let counts = topics.iter().flat_map(|topic| ["changed", "added", "removed"].map(|kind| topic[kind].as_u64()));
    counts.map(|count| count.expect("the value is a number")).sum()
}

/// Changes the ledger to count deposits twice, and replays it. Queries return the old balance until the replay
/// completes, and then the recomputed balance, never an intermediate value.
fn a_replay_replaces_the_ledger_atomically(bank: &mut Scenario, folder: &Path) {
    let stored_balance = |bank: &mut Scenario| {
        let response = bank.run(&["query", "ledger", "balances", "eve", "--format", "json"]);
        let response: Value = serde_json::from_str(&response.stdout).unwrap_or_default();
        response["rows"][0]["value"].as_i64()
    };
    // 500 deposited, 120 sent and refunded, a rejected withdrawal of 5, and 7 from the other producer.
    poll::until("the ledger has processed every event", 60, || {
        stored_balance(bank).filter(|balance| *balance == 507).ok_or("not yet".to_owned())
    });
    assert_eq!(differing_rows(&replay_ledger(bank, &["--dry-run"])), 0);

    edit(&folder.join("ledger.rs"), "=> deposited.amount", "=> 2 * deposited.amount");
    assert!(differing_rows(&replay_ledger(bank, &["--dry-run"])) >= 2);
    assert_eq!(stored_balance(bank), Some(507));
    bank.run(&["replay", "ledger"]).expect_code(3);
    let stderr = bank.interrupt(&["replay", "ledger", "--restart"]);
    assert!(stderr.contains("nothing was changed; running the command again starts from the beginning"), "{stderr}");
    assert_eq!(stored_balance(bank), Some(507));
    let report = replay_ledger(bank, &["--restart"]);
    assert!(report["replaced"].as_u64() >= Some(2));
    let recomputed =
        poll::until("the ledger serves queries again", 60, || stored_balance(bank).ok_or("not yet".to_owned()));
    assert_eq!(recomputed, 2 * 627 - 120);
    assert_eq!(differing_rows(&replay_ledger(bank, &["--dry-run"])), 0);
}
