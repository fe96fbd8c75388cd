//! Tests the parsing of complete, newer and damaged runs, and the order of lease requests.

use bytes::Bytes;
use serde_json::json;

use super::lease::{Lease, RecordPosition, contenders};
use super::log::{End, Entry, Key, PlannedStep, RunLog, StoredRecord, to_bytes};
use crate::model::run::{Invocation, Purpose, RunId};
use crate::resource::change::Change;
use crate::resource::run::{Fate, RunState};
use crate::resource::topic::model::AddPartitions;

const MINUTE: i64 = 60_000;

fn id(name: char) -> RunId {
    name.to_string().repeat(8).parse().unwrap()
}

fn invocation() -> Invocation {
    Invocation { manifest: "shop".into(), purpose: Purpose::Apply, undoes: None, by: "ana@laptop".into() }
}

fn record(key: &Key, value: Vec<u8>, offset: i64, time: i64) -> StoredRecord {
    StoredRecord {
        key: Bytes::from(key.to_bytes()),
        value: Bytes::from(value),
        position: RecordPosition { offset, time },
    }
}

/// The records of a run of one step, which was sent.
fn run(name: char, offset: i64) -> Vec<StoredRecord> {
    let change = Change::AddPartitions(AddPartitions { topic: "orders".parse().unwrap(), before: 1, after: 2 });
    let step = PlannedStep { id: "topic/orders/partitions".into(), reason: "more".into(), change, owner: None };
    let entries = [
        Entry::Began { invocation: invocation(), at: offset, registry: None, steps: 1 },
        Entry::Planned { steps: vec![step] },
        Entry::Sent { steps: vec![0] },
    ];
    let entries = entries.iter().zip(0..);
    entries.map(|(entry, number)| record(&Key::Run(id(name), number), to_bytes(entry), offset, 0)).collect()
}

#[test]
fn runs_that_cannot_be_read_do_not_hide_the_others() {
    let later = json!({ "run_format": 2, "entry": "unheard of" }).to_string().into_bytes();
    let mut records = run('a', 1);
    records.extend(run('b', 2));
    records.push(record(&Key::Run(id('b'), 3), later, 3, 0));
    records.push(record(&Key::Run(id('c'), 0), b"{".to_vec(), 4, 0));
    records.push(record(&Key::RunEnd(id('a')), to_bytes(&End { at: 9, found_by: None }), 5, 0));
    records.push(StoredRecord { key: Bytes::from_static(b"{\"topic\":\"orders\"}"), ..records[0].clone() });
    let runs = RunLog::new(records, 0).runs();
    let found = runs.find("aa").unwrap();
    assert_eq!((found.state, found.ended, found.done()), (RunState::Ended, Some(9), 0));
    assert_eq!(found.steps[0].fate, Fate::Sent);
    let why = |name: &str| runs.find(name).unwrap_err().to_string();
    assert_eq!(why("b"), "run bbbbbbbb cannot be read: it was written by a newer version of topology");
    assert_eq!(why("c"), "run cccccccc cannot be read: its records are damaged");
    assert_eq!(why("d"), "the cluster has no record of run `d`");
    assert_eq!(why(""), "3 run ids begin with ``");
}

#[test]
fn the_earliest_live_lease_request_goes_first() {
    let lease = Lease::new(invocation(), std::time::Duration::from_secs(30));
    let at = |name, lease: &Lease, offset, time| record(&Key::Lease(id(name)), to_bytes(lease), offset, time);
    let before = |records: Vec<StoredRecord>, own| {
        let contenders = contenders(&RunLog::new(records, 0), &id(own))?;
        Some(contenders.into_iter().map(|contender| contender.run).collect::<Vec<_>>())
    };
    let (first, second) = (at('a', &lease, 1, 0), at('b', &lease, 2, MINUTE));
    assert_eq!(before(vec![first.clone(), second.clone()], 'a'), Some(vec![]));
    assert_eq!(before(vec![first.clone(), second.clone()], 'b'), Some(vec![id('a')]));
    // A renewal keeps the position in the queue.
    let renewed = at('a', &lease.renewed(1), 3, MINUTE);
    assert_eq!(before(vec![renewed, second.clone()], 'b'), Some(vec![id('a')]));
    // Some clock skew is tolerated, but not an hour.
    assert_eq!(before(vec![first, at('b', &lease, 2, 60 * MINUTE)], 'b'), Some(vec![]));
    assert_eq!(before(vec![second], 'c'), None, "the log does not reach this run's request");
}

#[test]
fn old_runs_are_deleted_completely() {
    let ended = |name, offset| record(&Key::RunEnd(name), to_bytes(&End { at: 0, found_by: None }), offset, 0);
    let name = |number: i64| format!("{number:08x}").parse::<RunId>().unwrap();
    let records = (0..60).flat_map(|number| {
        let begin = Entry::Began { invocation: invocation(), at: number, registry: None, steps: 0 };
        [record(&Key::Run(name(number), 0), to_bytes(&begin), number, 0), ended(name(number), number)]
    });
    let outdated = RunLog::new(records, 0).outdated();
    assert_eq!(outdated.len(), 20);
    assert!(outdated.contains(&Key::RunEnd(name(9))) && !outdated.contains(&Key::RunEnd(name(10))), "{outdated:?}");
}

#[test]
fn the_last_applied_commit_is_stored_for_each_manifest_and_environment() {
    let record = |environment: &str, commit: &str| StoredRecord {
        key: format!(r#"{{"revision":["shop","{environment}"]}}"#).into(),
        value: format!(r#"{{"run_format":1,"commit":"{commit}"}}"#).into(),
        position: RecordPosition { offset: 0, time: 0 },
    };
    let commit = "a".repeat(40);
    let run_log = RunLog::new([record("prod", &commit), record("staging", "--no-hash")], 0);
    assert_eq!(serde_json::json!(run_log.last_applied("shop")), serde_json::json!({ "prod": commit }));
    assert!(run_log.last_applied("other").is_empty() && run_log.outdated().is_empty());
}

#[test]
fn other_manifests_and_environments_do_not_displace_a_run() {
    // The manifest, environment, purpose and size of some runs, their number, and how many are retained.
    let histories = [
        ("quiet", "prod", "apply", 30_000, 1, 1),
        ("preview", "prod", "apply", 1, 2, 0),
        ("preview", "prod", "destroy", 1, 1, 0),
        ("large", "prod", "apply", 400, 5, 2),
        ("shop", "prod", "apply", 1, 12, 10),
        ("shop", "dev", "apply", 1, 70, 50),
    ];
    let name = |history: i64, number: i64| format!("{history:04x}{number:04x}").parse::<RunId>().unwrap();
    let mut records = Vec::new();
    let mut expected = Vec::new();
    for (history, (manifest, environment, purpose, steps, count, retained)) in (0..).zip(histories) {
        let first =
            json!({ "manifest": manifest, "environment": environment, "purpose": purpose, "at": 0, "steps": steps });
        for number in 0..count {
            let run = name(history, number);
            records.push(record(&Key::Run(run.clone(), 0), to_bytes(&first), history * 100 + number, 0));
            records.push(record(&Key::RunEnd(run), to_bytes(&End { at: 0, found_by: None }), 0, 0));
        }
        expected.extend((0..count - retained).map(|number| Key::RunEnd(name(history, number))));
    }
    let mut outdated = RunLog::new(records, 31 * 24 * 60 * MINUTE).outdated();
    outdated.retain(|key| matches!(key, Key::RunEnd(_)));
    outdated.sort();
    assert_eq!(outdated, expected);
}
