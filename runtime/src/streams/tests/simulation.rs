//! Exactly-once under faults: seeded runs of the real handlers, state and transactions against a simulated cluster.
//!
//! Instances are killed, evicted from their group and fenced. Partitions move in the middle of a commit. Requests,
//! responses and records are lost or late, state files are damaged, and changelogs are compacted. Then the faults stop, and the
//! committed output must equal that of a sequential run. Only one thread runs at a time, and all decisions derive from
//! the seed, so failures are reproducible.
//!
//! * `world`, `broker`, `scheduler`: the simulated cluster, and the order in which threads run.
//! * `client`, `logs`, `instance`: a process of the service, and its connections to that cluster.
//! * `files`: the state directory.
//! * `arrivals`: producers that batch, pause, retry and have wrong clocks.
//! * `driver`: runs the instances of a service step by step, and injects faults.
//! * `sales`: fixed flows. `faults`: runs with only one or two kinds of fault, for the rules that concern them.
//! * `flows`: flows of one sub-topology that are generated from the seed too. `event`: the records between their stages.
//! * `pipelines`: random flows with repartitions and watermarks; `batch` computes their results from the complete input.

mod arrivals;
mod batch;
mod broker;
mod client;
mod driver;
mod event;
mod faults;
mod files;
mod flows;
mod instance;
mod logs;
mod pipelines;
mod sales;
mod scheduler;
mod world;

use std::collections::BTreeMap;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use super::*;
use crate::testing::Written;
use client::PARTITIONS;
use driver::Simulation;
use world::{Fault, World};

/// How many records each partition of the input has.
const RECORDS: usize = 60;
/// How many runs there are of each service.
const SEEDS: u64 = 12;

fn partitions() -> impl Iterator<Item = i32> {
    (0..PARTITIONS).map(|number| i32::try_from(number).unwrap_or_default())
}

/// Calls `check` with so many seeds, or with those in `TOPOLOGY_SIMULATION`: one as `7`, or many as `0..5000`.
fn with_seeds(count: u64, check: impl Fn(u64) + RefUnwindSafe) {
    let seeds = std::env::var("TOPOLOGY_SIMULATION").ok().map(|seeds| {
        let (first, end) = seeds.split_once("..").unwrap_or((&seeds, ""));
        let [first, end] = [first, end].map(|seed| seed.parse::<u64>().ok());
        first.map_or(0..0, |first| first..end.unwrap_or(first + 1))
    });
    for seed in seeds.unwrap_or(0..count) {
        let outcome = std::panic::catch_unwind(|| check(seed));
        assert!(outcome.is_ok(), "seed {seed} fails; `TOPOLOGY_SIMULATION={seed}` repeats it alone");
    }
}

fn outputs(committed: BTreeMap<&'static str, Vec<OwnedRecord>>) -> Written {
    let records = committed.into_iter().flat_map(|(topic, all)| all.into_iter().map(move |record| (topic, record)));
    Written::new(records.collect())
}
