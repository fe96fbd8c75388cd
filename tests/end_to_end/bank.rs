//! The `bank` example: event-sourced aggregates, their history, and rebuilds.

use std::path::Path;

use serde_json::Value;
use topology_tests::project::{edit, example};
use topology_tests::{json_fields, poll};

use crate::scenario::{Scenario, started};

/// The manifest's tests pass. Each command takes effect once and as its reply says, even after the service was killed.
/// After the decider changes, `aggregates verify` shows how the state would differ.
pub(crate) fn accounts_are_what_their_history_says(_: &mut Scenario) {
    let folder = example("bank", "live-bank");
    let mut bank = Scenario::of(folder.clone(), started(&folder, &[]));
    bank.run(&["test"]).expect_code(0);
    let send = |bank: &mut Scenario, command: &str, words: &[&str]| {
        let words = [&["aggregates", "send", "account", "eve", command], words].concat();
        bank.run(&words)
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
    let history = poll::until("the money comes back", 60, || {
        let history = bank.run(&["history", "account", "eve", "--format", "json"]).expect_code(0).stdout;
        let history: Value = serde_json::from_str(&history).expect("it is JSON");
        if history["events"][3].is_null() { Err(history.to_string()) } else { Ok(history) }
    });
    json_fields::assert_released("history", &history);
    let events = history["events"].as_array().expect("it is a list");
    let summaries: Vec<String> = events
        .iter()
        .map(|event| format!("{} {} {}", event["version"], event["name"], event["state"]["balance"]))
        .collect();
    assert_eq!(summaries, [r#"1 "Opened" 0"#, r#"2 "Deposited" 500"#, r#"3 "Sent" 380"#, r#"4 "Deposited" 500"#]);
    crate::console::the_console_shows_the_bank(&mut bank);
    for at in ["2", events[1]["time"].as_str().expect("it has a time")] {
        let then = bank.run(&["history", "account", "eve", "--at", at]).expect_code(0).stdout;
        assert!(then.contains(r#""balance":500"#) && !then.contains("Sent"), "{at}: {then}");
    }
    // Another producer writes an event. The aggregate ignores the event and keeps running.
    let foreign = ["topic", "produce", "account-events", "--key", "eve", r#"{"Deposited": {"amount": 7}}"#];
    let warned = bank.run(&foreign).expect_code(0);
    assert!(warned.stderr.contains("is the event log of aggregate `account`"), "{}", warned.transcript());
    bank.run(&["aggregates", "verify", "account"]).expect_code(0);
    poll::until("fay is paid out of a database", 60, || {
        let answer = bank.run(&["query", "account", "state", "fay"]);
        let (_, balance) = answer.stdout.split_once(r#""balance":"#).ok_or_else(|| answer.transcript())?;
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

    what_a_projection_keeps_is_mended_while_it_answers(&mut bank, &folder);

    edit(&folder.join("account.rs"), "balance: balance + change", "balance: balance + 2 * change");
    edit(
        &folder.join("account.rs"),
        "    if amount > 0 {",
        "    assert_ne!(amount, 13, \"nobody takes 13\");\n    if amount > 0 {",
    );
    let rules = "    functions: account.rs\n";
    edit(&folder.join("topology.yaml"), rules, &format!("{rules}    on_error: {{ then: dead_letter }}\n"));
    let differs = bank.run(&["aggregates", "verify", "account", "--format", "json"]).expect_code(1).stdout;
    let differs: Value = serde_json::from_str(&differs).expect("it is JSON");
    json_fields::assert_released("aggregates verify", &differs);
    let of_eve = differs["differences"].as_array().and_then(|all| all.iter().find(|one| one["key"] == "eve"));
    let of_eve = of_eve.unwrap_or_else(|| panic!("{differs:#}"));
    assert_eq!(
        (&of_eve["replayed"]["state"]["balance"], &of_eve["kept"]["state"]["balance"]),
        (&1000.into(), &500.into())
    );
    plan_refuses_an_incompatible_state_schema(&mut bank, &folder, rules);
    // A rebuild applies the new decider to the state. `apply` creates the dead-letter topic for commands that fail.
    bank.run(&["apply", "--yes"]).expect_code(0);
    bank.run(&["aggregates", "rebuild", "account"]).expect_code(3);
    bank.run(&["aggregates", "rebuild", "account", "--restart"]).expect_code(0);
    poll::until("eve has twice as much", 60, || {
        let answer = bank.run(&["query", "account", "state", "eve"]);
        if answer.stdout.contains(r#""balance":1000"#) { Ok(()) } else { Err(answer.transcript()) }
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
fn plan_refuses_an_incompatible_state_schema(bank: &mut Scenario, folder: &std::path::Path, rules: &str) {
    let (schema, owner, other) = (
        folder.join("schemas/account.avdl"),
        "union { null, string } owner = null;",
        "union { null, long } owner = null;",
    );
    edit(&schema, owner, other);
    let planned = bank.run(&["plan"]).expect_code(1);
    assert!(planned.stdout.contains("Aggregate account cannot read its state"), "{}", planned.transcript());
    let allowed = format!("{rules}    allow: {{ flow::state-changed: it will be rebuilt }}\n");
    edit(&folder.join("topology.yaml"), rules, &allowed);
    bank.run(&["plan"]).expect_code(0);
    edit(&folder.join("topology.yaml"), &allowed, rules);
    edit(&schema, other, owner);
}

/// Replays the ledger, and returns the JSON report.
fn replayed(bank: &mut Scenario, words: &[&str]) -> Value {
    let replay = bank.run(&[&["replay", "ledger", "--format", "json"], words].concat()).expect_code(0);
    serde_json::from_str(&replay.stdout).unwrap_or_else(|_| panic!("{}", replay.transcript()))
}

/// The number of changed, added and removed rows in a replay report, over all topics.
fn differing(replayed: &Value) -> u64 {
    let topics = replayed["topics"].as_array().expect("it lists topics");
    let counts = topics.iter().flat_map(|topic| ["changed", "added", "removed"].map(|how| topic[how].as_u64()));
    counts.map(|count| count.expect("it is a number")).sum()
}

/// Changes the ledger to count deposits twice, and replays it. Queries return the old balance until the replay
/// completes, and then the recomputed balance, never an intermediate value.
fn what_a_projection_keeps_is_mended_while_it_answers(bank: &mut Scenario, folder: &Path) {
    let kept = |bank: &mut Scenario| {
        let answer = bank.run(&["query", "ledger", "balances", "eve", "--format", "json"]);
        let answer: Value = serde_json::from_str(&answer.stdout).unwrap_or_default();
        answer["rows"][0]["value"].as_i64()
    };
    // 500 deposited, 120 sent and refunded, a rejected withdrawal of 5, and 7 from the other producer.
    poll::until("the ledger has all", 60, || kept(bank).filter(|balance| *balance == 507).ok_or("not yet".to_owned()));
    assert_eq!(differing(&replayed(bank, &["--dry-run"])), 0);

    edit(&folder.join("ledger.rs"), "=> deposited.amount", "=> 2 * deposited.amount");
    assert!(differing(&replayed(bank, &["--dry-run"])) >= 2);
    assert_eq!(kept(bank), Some(507));
    bank.run(&["replay", "ledger"]).expect_code(3);
    let said = bank.interrupt(&["replay", "ledger", "--restart"]);
    assert!(said.contains("nothing was changed; running the command again starts from the beginning"), "{said}");
    assert_eq!(kept(bank), Some(507));
    let report = replayed(bank, &["--restart"]);
    json_fields::assert_released("replay", &report);
    assert!(report["replaced"].as_u64() >= Some(2));
    let mended = poll::until("the ledger answers again", 60, || kept(bank).ok_or("not yet".to_owned()));
    assert_eq!(mended, 2 * 627 - 120);
    assert_eq!(differing(&replayed(bank, &["--dry-run"])), 0);
}
