//! Runs the same random records through one of our flows and a Kafka Streams topology, and compares the outputs.

use std::collections::BTreeMap;

use runtime::stream::{State, SubTopology};
use runtime::testing::{Harness, Outcome};
use runtime::{Message, Processor, ServiceInfo};
use serde_json::Value;

use crate::oracle::Oracle;
use crate::records::{InputRecord, InputSpec, OUT, OutputRecord, StringTopic};

const INFO: ServiceInfo = ServiceInfo { topology: "tests", name: "streams" };
/// The number of random inputs for each topology.
const INPUTS: u64 = 6;

/// What two outputs must have in common to count as equivalent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Equivalence {
    /// Each key has the same records, in the same order.
    InOrder,
    /// Each key has the same records, in any order, once all windows have closed.
    AfterClose,
    /// Each row has the same changes. Repeated values, and tombstones for absent rows, are ignored.
    AsTables,
    /// Like `AsTables`, but a tombstone directly before a new value is ignored too.
    AsSessions,
}

/// Asserts that a flow has the same output as Kafka Streams. A failure shows the input, shrunk to a minimal one.
#[track_caller]
pub(crate) fn assert_same<S: State>(
    part: fn() -> SubTopology<S>,
    topology: &Value,
    spec: InputSpec,
    mode: Equivalence,
) {
    assert_same_flow(|processor| processor.part(part()), topology, spec, mode);
}

/// Like [`assert_same`], for a flow with several sub-topologies.
#[track_caller]
pub(crate) fn assert_same_flow(
    flow: impl Fn(Processor) -> Processor,
    topology: &Value,
    spec: InputSpec,
    mode: Equivalence,
) {
    let oracle = Oracle::shared();
    let compare = |records: &[InputRecord]| {
        let records = &mode.input(records);
        let theirs = mode.view(oracle.output(topology, records));
        // The number of records in a commit must not change the output either.
        let mut ours = spec.batch_sizes.iter().map(|size| mode.view(run(&flow, records, *size)));
        let other = ours.find(|ours| *ours != theirs);
        (!theirs.is_empty(), other.map(|ours| (ours, theirs)))
    };
    let base: u64 = std::env::var("PROPTEST_RNG_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or_default();
    let inputs =
        std::env::var("TOPOLOGY_TEST_INPUTS").map_or(INPUTS, |inputs| inputs.parse().expect("the value is a number"));
    let mut has_output = false;
    for seed in base * 1000..base * 1000 + inputs {
        let mut records = spec.records(seed);
        let (wrote, difference) = compare(&records);
        has_output |= wrote;
        let Some(mut difference) = difference else { continue };
        let mut at = 0;
        while at < records.len() {
            let mut shrunk = records.clone();
            shrunk.remove(at);
            match compare(&shrunk).1 {
                Some(still) => (records, difference) = (shrunk, still),
                None => at += 1,
            }
        }
        let (ours, theirs) = difference;
        panic!("{topology} with seed {seed}:\n{records:#?}\nours: {ours:#?}\nKafka Streams: {theirs:#?}");
    }
    assert!(has_output, "{topology} has no output for any input");
}

/// The output of a flow that processes up to `batch_size` consecutive records of a topic in one batch.
fn run(flow: &impl Fn(Processor) -> Processor, records: &[InputRecord], batch_size: usize) -> Vec<OutputRecord> {
    let mut harness = Harness::from(flow(Processor::new(INFO, "streams")).sink(OUT));
    for batch in records.chunk_by(|one, next| one.topic == next.topic).flat_map(|batch| batch.chunks(batch_size)) {
        let messages: Vec<_> = batch.iter().map(message).collect();
        assert_eq!(harness.send_messages(&StringTopic::new(batch[0].topic), &messages), Outcome::Done);
    }
    let written = harness.written(&OUT).into_iter();
    written
        .map(|record| OutputRecord { key: record.key, value: record.value, time: record.timestamp.unwrap_or(-1) })
        .collect()
}

fn message(record: &InputRecord) -> Message<String, Option<String>> {
    Message {
        key: record.key.clone(),
        value: record.value.clone(),
        topic: record.topic,
        partition: 0,
        offset: 0,
        timestamp: Some(record.time),
        headers: runtime::Headers::default(),
    }
}

impl Equivalence {
    /// The input records. For `AfterClose`, records with much later timestamps follow, which close all windows.
    fn input(self, records: &[InputRecord]) -> Vec<InputRecord> {
        let last = |(topic, time)| InputRecord { topic, key: "end".to_owned(), value: Some("end".to_owned()), time };
        let last = [("left", 100_000), ("right", 200_000), ("left", 300_000)].map(last);
        let last = last.into_iter().filter(|_| self == Self::AfterClose);
        records.iter().cloned().chain(last).collect()
    }

    /// Groups an output by key, and removes the differences that this equivalence ignores.
    fn view(self, written: Vec<OutputRecord>) -> BTreeMap<String, Vec<OutputRecord>> {
        let mut keys: BTreeMap<_, Vec<OutputRecord>> = BTreeMap::new();
        for record in written {
            keys.entry(record.key.clone()).or_default().push(record);
        }
        for records in keys.values_mut() {
            match self {
                Self::InOrder => {}
                Self::AfterClose => records.sort(),
                Self::AsTables | Self::AsSessions => {
                    let mut exists = false;
                    records.retain(|record| {
                        let (has_value, existed) = (record.value.is_some(), exists);
                        exists = has_value;
                        has_value || existed
                    });
                    records.dedup();
                    let exists = |at: usize| records.get(at).is_some_and(|record| record.value.is_some());
                    let is_significant = |at: &usize| self == Self::AsTables || exists(*at) || !exists(at + 1);
                    *records = (0..records.len()).filter(is_significant).map(|at| records[at].clone()).collect();
                }
            }
        }
        keys.retain(|_, records| !records.is_empty());
        keys
    }
}
