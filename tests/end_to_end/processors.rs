//! Describes, queries and resets a stateful processor.

use serde_json::Value;
use topology_tests::poll;

use crate::operations::members;
use crate::scenario::{Scenario, phase_in};

/// The records of the word counts that the processor has emitted.
fn emitted_counts(scenario: &mut Scenario) -> Result<Vec<Value>, String> {
    let tail = scenario.run(&["topic", "tail", "note-words", "--from", "earliest", "--until-end", "--format", "json"]);
    let records: Vec<Value> = tail.stdout.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    if records.is_empty() { Err(tail.transcript()) } else { Ok(records) }
}

/// How often the count of a word has started over. Counts otherwise only grow, although not every value is emitted.
fn count_starts(records: &[Value], word: &Value) -> usize {
    let counts = records.iter().filter(|record| record["key"] == *word).filter_map(|record| record["value"].as_i64());
    let mut last = i64::MAX;
    counts.filter(|count| std::mem::replace(&mut last, *count) >= *count).count()
}

/// With two instances, both answer a query for a word, although only one of them owns its partition.
fn every_instance_answers_a_query(scenario: &mut Scenario, word: &str) {
    scenario.run(&["scale", "report=2"]).expect_code(0);
    let mut last = 0;
    for instance in ["report", "report-2"] {
        let address = scenario.http(instance).replace("http://", "");
        let rows = poll::until(&format!("{instance} answers"), 60, || {
            let emitted_counts =
                scenario.run(&["query", "report", "counts", word, "--at", &address, "--format", "json"]);
            if emitted_counts.code == 0 { Ok(emitted_counts.stdout) } else { Err(emitted_counts.transcript()) }
        });
        let rows: Value = serde_json::from_str(&rows).expect("the output is JSON");
        let count = rows["rows"][0]["value"].as_i64().expect("the word was counted");
        assert!(count >= last.max(1) && rows["more"] == false, "{rows:#} after {last}");
        last = count;
    }
    poll::until("the topic has the same count", 60, || {
        let is_emitted = emitted_counts(scenario)?
            .iter()
            .any(|record| record["key"] == word && record["value"].as_i64() >= Some(last));
        if is_emitted { Ok(()) } else { Err(format!("{word}: {last}")) }
    });
    // A task that is still restoring or catching up answers "retry in a moment".
    let listed = poll::until("the stores are listed", 60, || {
        let listed = scenario.run(&["query", "report"]);
        if listed.code == 0 { Ok(listed.stdout) } else { Err(listed.transcript()) }
    });
    assert!(listed.contains("minutes") && listed.contains("counts"), "{listed}");
    scenario.run(&["scale", "report=1"]).expect_code(0);
    // Wait for the rebalance to end: the group is slow to notice a member that leaves during a rebalance.
    scenario.status_until("one instance is left", 60, |status| members(status, "shop-report") == Some(1));
}

pub(crate) fn a_processor_is_described_queried_and_reset(scenario: &mut Scenario) {
    scenario.status_until("the report is ready", 60, |status| phase_in(status, "report") == "ready");
    let records = poll::until("words are counted", 60, || {
        let records = emitted_counts(scenario)?;
        if records.len() < 50 { Err(format!("{records:?}")) } else { Ok(records) }
    });
    let word = records[0]["key"].clone();
    assert_eq!(count_starts(&records, &word), 1, "the count of {word} continued when partitions were added");

    let described = scenario.run(&["processors", "describe", "report", "--format", "json"]).expect_code(0).json();
    let topics = described["topics"].as_array().expect("the output lists topics");
    let changelogs = topics.iter().filter(|topic| topic["role"] == "changelog" && topic["offsets"].as_i64() > Some(0));
    assert!(changelogs.count() > 0 && topics.iter().all(|topic| topic["partitions"].is_u64()), "{described:#}");

    let diagram = scenario.run(&["processors", "describe", "report", "--format", "mermaid"]).expect_code(0).stdout;
    assert!(diagram.contains("flowchart") && !diagram.contains("missing"), "{diagram}");

    every_instance_answers_a_query(scenario, word.as_str().expect("the key is a string"));

    // The processor is also recognized by its group id.
    for name in ["report", "shop-report"] {
        let refused = scenario.run(&["offsets", "reset", name, "--to", "earliest", "--restart"]).expect_code(2);
        assert!(refused.stderr.contains("topology processors reset report"), "{}", refused.transcript());
    }
    scenario.run(&["processors", "reset", "report", "--yes"]).expect_code(3);
    // After a reset to `earliest`, the count would quickly reach its old value again, and hide the reset.
    scenario.run(&["processors", "reset", "report", "--to", "latest", "--yes", "--restart"]).expect_code(0);
    poll::until("the count of the word starts over", 60, || {
        let count = count_starts(&emitted_counts(scenario)?, &word);
        if count == 2 { Ok(()) } else { Err(format!("the count of {word} has started {count} times")) }
    });
}
