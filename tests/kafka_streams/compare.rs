//! Runs the same random records through one of our flows and through a Kafka Streams topology, and compares the
//! outputs.

use std::collections::BTreeMap;

use runtime::stream::{Part, State};
use runtime::testing::{Harness, Outcome};
use runtime::{Message, Processor, ServiceInfo};
use serde_json::Value;

use crate::oracle::Oracle;
use crate::records::{Given, OUT, Random, Texts, Written};

const INFO: ServiceInfo = ServiceInfo { topology: "tests", name: "streams" };
/// The number of random inputs for each topology.
const INPUTS: u64 = 6;

/// What two outputs must have in common to count as equivalent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Alike {
    /// Each key has the same records, in the same order.
    InOrder,
    /// Each key has the same records, in any order, once all windows have closed.
    InTheEnd,
    /// Each row has the same changes. Repeated values, and tombstones for absent rows, are ignored.
    AsTables,
    /// Like `AsTables`, but a tombstone directly before a new value is ignored too.
    AsSessions,
}

/// Asserts that a flow has the same output as Kafka Streams. A failure shows the input, shrunk to a minimal one.
#[track_caller]
pub(crate) fn agree<S: State>(part: fn() -> Part<S>, topology: &Value, random: Random, alike: Alike) {
    agree_with(|processor| processor.part(part()), topology, random, alike);
}

/// Like [`assert_agrees`], for a flow with several sub-topologies.
#[track_caller]
pub(crate) fn agree_with(flow: impl Fn(Processor) -> Processor, topology: &Value, random: Random, alike: Alike) {
    let oracle = Oracle::shared();
    let compare = |records: &[Given]| {
        let records = &alike.input(records);
        let theirs = alike.view(oracle.written(topology, records));
        // The number of records in a commit must not change the output either.
        let mut ours = random.together.iter().map(|together| alike.view(run(&flow, records, *together)));
        let other = ours.find(|ours| *ours != theirs);
        (!theirs.is_empty(), other.map(|ours| (ours, theirs)))
    };
    let base: u64 = std::env::var("PROPTEST_RNG_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or_default();
    let inputs = std::env::var("TOPOLOGY_TEST_INPUTS").map_or(INPUTS, |inputs| inputs.parse().expect("it is a number"));
    let mut has_written = false;
    for seed in base * 1000..base * 1000 + inputs {
        let mut records = random.records(seed);
        let (wrote, difference) = compare(&records);
        has_written |= wrote;
        let Some(mut difference) = difference else { continue };
        let mut at = 0;
        while at < records.len() {
            let mut fewer = records.clone();
            fewer.remove(at);
            match compare(&fewer).1 {
                Some(still) => (records, difference) = (fewer, still),
                None => at += 1,
            }
        }
        let (ours, theirs) = difference;
        panic!("{topology} with seed {seed}:\n{records:#?}\nours: {ours:#?}\nKafka Streams: {theirs:#?}");
    }
    assert!(has_written, "{topology} has written nothing at all");
}

/// The output of a flow that processes up to `batch_size` consecutive records of a topic in one batch.
fn run(flow: &impl Fn(Processor) -> Processor, records: &[Given], together: usize) -> Vec<Written> {
    let mut harness = Harness::from(flow(Processor::new(INFO, "streams")).sink(OUT));
    for row in records.chunk_by(|one, next| one.topic == next.topic).flat_map(|row| row.chunks(together)) {
        let messages: Vec<_> = row.iter().map(message).collect();
        assert_eq!(harness.send_messages(&Texts::new(row[0].topic), &messages), Outcome::Done);
    }
    let written = harness.written(&OUT).into_iter();
    written
        .map(|record| Written { key: record.key, value: record.value, time: record.timestamp.unwrap_or(-1) })
        .collect()
}

fn message(given: &Given) -> Message<String, Option<String>> {
    Message {
        key: given.key.clone(),
        value: given.value.clone(),
        topic: given.topic,
        partition: 0,
        offset: 0,
        timestamp: Some(given.time),
        headers: runtime::Headers::default(),
    }
}

impl Alike {
    /// The input records. For `AfterClose`, records with much later timestamps follow, which close all windows.
    fn input(self, records: &[Given]) -> Vec<Given> {
        let last = |(topic, time)| Given { topic, key: "end".to_owned(), value: Some("end".to_owned()), time };
        let last = [("left", 100_000), ("right", 200_000), ("left", 300_000)].map(last);
        let last = last.into_iter().filter(|_| self == Self::InTheEnd);
        records.iter().cloned().chain(last).collect()
    }

    /// Groups an output by key, and removes the differences that this equivalence ignores.
    fn view(self, written: Vec<Written>) -> BTreeMap<String, Vec<Written>> {
        let mut keys: BTreeMap<_, Vec<Written>> = BTreeMap::new();
        for record in written {
            keys.entry(record.key.clone()).or_default().push(record);
        }
        for records in keys.values_mut() {
            match self {
                Self::InOrder => {}
                Self::InTheEnd => records.sort(),
                Self::AsTables | Self::AsSessions => {
                    let mut is_there = false;
                    records.retain(|record| {
                        let (is, was) = (record.value.is_some(), is_there);
                        is_there = is;
                        is || was
                    });
                    records.dedup();
                    let is_there = |at: usize| records.get(at).is_some_and(|record| record.value.is_some());
                    let says = |at: &usize| self == Self::AsTables || is_there(*at) || !is_there(at + 1);
                    *records = (0..records.len()).filter(says).map(|at| records[at].clone()).collect();
                }
            }
        }
        keys.retain(|_, records| !records.is_empty());
        keys
    }
}
