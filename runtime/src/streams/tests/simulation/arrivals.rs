//! Schedules the arrival of input records at the cluster, and the ends of their transactions.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::world::World;
use crate::record::owned::OwnedRecord;

/// The `max_producer_delay` of every simulated processor.
pub(super) const PRODUCER_DELAY: Duration = Duration::from_millis(DELAY as u64);
const DELAY: usize = 500;
/// How far an aborted record's event time is ahead of the other records. Processing it would close their windows.
const ABORTED_LEAD: i64 = 50_000;

/// The requests of the producers, in the order of their arrival.
#[derive(Default)]
pub(super) struct Arrivals(VecDeque<(Duration, Request)>);

/// How long a record that its producer retries takes to arrive.
#[derive(Clone, Copy, Debug)]
pub(super) enum Retries {
    /// Exactly `max_producer_delay`.
    InTime,
    /// Up to five times `max_producer_delay`.
    Overdue,
}

/// A request of a producer. Transactions are identified by the numbers that the broker assigned.
enum Request {
    Write { topic: &'static str, record: OwnedRecord, transaction: Option<usize> },
    Commit(usize),
    Abort(usize),
}

/// The arrival time in milliseconds, the topic and the record.
type Scheduled = (usize, &'static str, OwnedRecord);

/// The producer of one partition.
struct Writer {
    /// The interval between its batches, in milliseconds.
    linger: usize,
    /// The arrival time of its last record, which the next record cannot overtake.
    last: usize,
}

impl Arrivals {
    /// Schedules records in order of creation: as a backlog, as live input, or as a backlog followed by live input.
    pub(super) fn draw(rng: &World, world: &World, input: Vec<(&'static str, OwnedRecord)>, retries: Retries) -> Self {
        let backlog = [input.len(), 0, rng.below(input.len())][rng.below(3)];
        let (mut created, mut writers, mut input) = (0, BTreeMap::new(), input.into_iter());
        let mut records: Vec<Scheduled> =
            input.by_ref().take(backlog).map(|(topic, record)| (0, topic, record)).collect();
        for (topic, record) in input {
            let is_lull = rng.below(25) == 0;
            created += if is_lull { DELAY + rng.below(2 * DELAY) } else { rng.below(40) };
            let new = || Writer { linger: [1, DELAY / 5, DELAY][rng.below(3)], last: 0 };
            let writer = writers.entry((topic, record.partition)).or_insert_with(new);
            let sent = match retries {
                _ if rng.below(10) > 0 => created.next_multiple_of(writer.linger),
                Retries::InTime => created + DELAY,
                Retries::Overdue => created + DELAY + rng.below(4 * DELAY),
            };
            writer.last = writer.last.max(sent);
            records.push((writer.last, topic, record));
        }
        records.sort_by_key(|(arrival, ..)| *arrival);
        let (mut requests, start) = (requests(rng, world, records), world.elapsed());
        requests.sort_by_key(|(arrival, _)| *arrival);
        Self(
            requests
                .into_iter()
                .map(|(after, request)| (start + Duration::from_millis(after as u64), request))
                .collect(),
        )
    }

    pub(super) fn write_due(&mut self, world: &World) {
        while let Some((_, request)) = self.0.pop_front_if(|(arrival, _)| *arrival <= world.elapsed()) {
            match request {
                Request::Write { topic, record, transaction } => world.broker().append(topic, record, transaction),
                Request::Commit(transaction) => world.broker().commit(transaction),
                Request::Abort(transaction) => world.broker().abort(transaction),
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The requests that write these records. Half of the topics are written in transactions, which span partitions and overlap. Some are
/// aborted, and some hold the last stable offset for longer than `max_producer_delay`.
fn requests(rng: &World, world: &World, records: Vec<Scheduled>) -> Vec<(usize, Request)> {
    let (mut is_transactional, mut open, mut requests) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    let end = |last_write: usize| last_write + rng.below(if rng.below(8) == 0 { 3 * DELAY } else { 30 });
    let last = records.last().map_or(0, |(arrival, ..)| *arrival);
    for (arrival, topic, record) in records {
        if !*is_transactional.entry(topic).or_insert_with(|| rng.below(2) == 0) {
            requests.push((arrival, Request::Write { topic, record, transaction: None }));
            continue;
        }
        if rng.below(8) == 0 {
            let (aborted, timestamp) = (world.broker().begin(), record.timestamp.map(|time| time + ABORTED_LEAD));
            let record = OwnedRecord { timestamp, ..record.clone() };
            requests.push((arrival, Request::Write { topic, record, transaction: Some(aborted) }));
            requests.push((end(arrival), Request::Abort(aborted)));
        }
        let transaction = *open.entry(topic).or_insert_with(|| world.broker().begin());
        requests.push((arrival, Request::Write { topic, record, transaction: Some(transaction) }));
        if rng.below(4) == 0 {
            open.remove(topic);
            requests.push((end(arrival), Request::Commit(transaction)));
        }
    }
    requests.extend(open.into_values().map(|transaction| (end(last), Request::Commit(transaction))));
    requests
}
