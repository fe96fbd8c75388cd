//! Simulates random interleavings of producers, timeouts, crashes and fencing. A failure reports its seed, and
//! `TRANSACTION_SEED=n` runs only that seed.
//!
//! After every step, `read_committed` must return exactly the committed records below the last stable offset, in order,
//! and the last stable offset must not decrease. At the end, no transaction may be open.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;

use super::world::{PARTITIONS, TIMEOUT_MS, World};
use crate::api::transaction::state::{Producer, State};

const IDS: [&str; 3] = ["a", "b", "c"];

/// The random choices of a simulation.
struct Rng(fastrand::Rng);

impl Rng {
    fn below(&mut self, bound: u64) -> u64 {
        self.0.u64(..bound)
    }

    fn partition(&mut self) -> i32 {
        i32::try_from(self.below(u64::try_from(PARTITIONS).expect("the number fits"))).expect("the number fits")
    }
}

/// A producer process. Two of them compete for each transactional id.
#[derive(Default)]
struct Client {
    producer: Option<Producer>,
    sequences: BTreeMap<i32, i32>,
}

/// The partition, offset and value of an acknowledged record.
type Written = (i32, i64, String);

struct Run {
    seed: u64,
    rng: Rng,
    world: World,
    clients: Vec<Client>,
    open: BTreeMap<&'static str, Vec<Written>>,
    committed: Vec<Written>,
    stable: BTreeMap<i32, i64>,
    count: u64,
}

impl Run {
    fn new(seed: u64) -> Self {
        let clients = (0..6).map(|_| Client::default()).collect();
        let (rng, world) = (Rng(fastrand::Rng::with_seed(seed)), World::new());
        let (open, stable) = (BTreeMap::new(), BTreeMap::new());
        Self { seed, rng, world, clients, open, committed: Vec::new(), stable, count: 0 }
    }

    fn step(&mut self) {
        let client = usize::try_from(self.rng.below(6)).expect("the number fits");
        let id = IDS[client % IDS.len()];
        match self.rng.below(100) {
            0..=9 => self.init(client, id),
            10..=64 => self.produce(client, id),
            65..=84 => self.end(client, id),
            85..=89 => self.crash(client, id),
            90..=96 => self.world.pass(i64::try_from(self.rng.below(5_000)).expect("the number fits")),
            97 => self.world.pass(TIMEOUT_MS + 20_000),
            _ => self.world.restart(),
        }
        self.forget_aborted();
        self.check();
    }

    fn init(&mut self, client: usize, id: &'static str) {
        let response = self.world.init(id);
        self.open.remove(id);
        match response {
            Ok(producer) => self.clients[client] = Client { producer: Some(producer), sequences: BTreeMap::new() },
            Err(ResponseError::ConcurrentTransactions) => {}
            Err(error) => panic!("seed {}: InitProducerId of {id}: {error}", self.seed),
        }
    }

    fn produce(&mut self, client: usize, id: &'static str) {
        let Some(producer) = self.clients[client].producer else { return };
        let partition = self.rng.partition();
        let sequence = self.clients[client].sequences.get(&partition).copied().unwrap_or(0);
        let value = format!("{}-{}", self.seed, self.count);
        self.count += 1;
        let is_current =
            self.world.machine.transactions.ids.get(id).is_some_and(|transaction| transaction.producer == producer);
        match self.world.produce(id, producer, partition, sequence, &value) {
            Ok(offset) => {
                assert!(is_current, "seed {}: a producer that was fenced has written", self.seed);
                self.clients[client].sequences.insert(partition, sequence + 1);
                self.open.entry(id).or_default().push((partition, offset, value));
            }
            Err(error) => {
                assert!(!is_current, "seed {}: the producer of {id} was rejected: {error}", self.seed);
                self.clients[client].producer = None;
            }
        }
    }

    fn end(&mut self, client: usize, id: &'static str) {
        let Some(producer) = self.clients[client].producer else { return };
        let commit = self.rng.below(3) > 0;
        match self.world.end(id, producer, commit) {
            Ok(next) => {
                if self.rng.below(3) == 0 {
                    assert_eq!(self.world.end(id, producer, commit), Ok(next), "seed {}: a retry", self.seed);
                }
                self.ended(id, commit);
                self.clients[client] = Client { producer: Some(next), sequences: BTreeMap::new() };
            }
            Err(ResponseError::InvalidTxnState) => {}
            Err(_) => self.clients[client].producer = None,
        }
    }

    fn crash(&mut self, client: usize, id: &'static str) {
        let Some(producer) = self.clients[client].producer else { return };
        let (commit, writes) = (self.rng.below(2) == 0, self.rng.below(5));
        let writes = usize::try_from(writes).expect("the number fits");
        if self.world.crash_in_end(id, producer, commit, writes) {
            self.ended(id, commit);
        }
        self.clients[client].producer = None;
    }

    fn ended(&mut self, id: &'static str, commit: bool) {
        let written = self.open.remove(id).unwrap_or_default();
        if commit {
            self.committed.extend(written);
        }
    }

    /// Drops the transactions that the coordinator has aborted on its own, after a timeout.
    fn forget_aborted(&mut self) {
        let ids = &self.world.machine.transactions.ids;
        self.open.retain(|id, _| ids.get(*id).is_some_and(|transaction| transaction.state == State::Ongoing));
    }

    fn check(&mut self) {
        for partition in 0..PARTITIONS {
            let stable = self.world.stable(partition);
            let before = self.stable.insert(partition, stable).unwrap_or(0);
            assert!(before <= stable, "seed {}: the last stable offset moved from {before} to {stable}", self.seed);
            let own = self
                .committed
                .iter()
                .filter(|(named_partition, offset, _)| *named_partition == partition && *offset < stable);
            let mut expected: Vec<(i64, &String)> = own.map(|(_, offset, value)| (*offset, value)).collect();
            expected.sort();
            let expected: Vec<&String> = expected.into_iter().map(|(_, value)| value).collect();
            let visible = self.world.visible(partition);
            assert!(visible.iter().eq(expected), "seed {}: partition {partition} shows {visible:?}", self.seed);
        }
    }

    fn finish(mut self) {
        self.world.pass(TIMEOUT_MS + 20_000);
        self.forget_aborted();
        self.check();
        for partition in 0..PARTITIONS {
            let (stable, end) = (self.world.stable(partition), self.world.end_offset(partition));
            assert_eq!(stable, end, "seed {}: a transaction is open in partition {partition}", self.seed);
        }
    }
}

#[test]
fn read_committed_returns_exactly_the_committed_records() {
    let one = std::env::var("TRANSACTION_SEED").ok().and_then(|seed| seed.parse().ok());
    for seed in one.map_or(0..150, |seed: u64| seed..seed + 1) {
        let mut run = Run::new(seed);
        for _ in 0..200 {
            run.step();
        }
        run.finish();
    }
}
