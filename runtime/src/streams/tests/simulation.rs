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
//! * `arrivals`: producers that batch, pause, retry and write in transactions.
//! * `driver`: runs the instances of a service step by step, and injects faults.
//! * `sales`: fixed flows. `faults`: runs with only one or two kinds of fault, for the rules that concern them.
//! * `deferred`: updates that are emitted once for each key and commit.
//! * `flows`: flows of one sub-topology that are generated from the seed too. `event`: the records between their stages.
//! * `pipelines`: random flows with repartitions and watermarks, in one processor or two; `batch` computes their results from the complete input.
//! * `edits`: two versions of a random flow, of which the second takes over the state of the first.
//! * `migrations`: sequences of edits that are migrated at savepoints. `admin`: the clients of the process that migrates.

pub(crate) mod admin;
mod arrivals;
mod batch;
mod broker;
mod client;
mod deferred;
mod driver;
mod edits;
mod event;
mod faults;
mod files;
mod flows;
mod instance;
mod logs;
mod migrations;
mod packs;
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
/// The number of seeds with which each service is run.
const SEEDS: u64 = 12;
/// A test stops after this many failed seeds.
const MAX_FAILURES: usize = 5;

fn partitions() -> impl Iterator<Item = i32> {
    (0..PARTITIONS).map(|number| i32::try_from(number).unwrap_or_default())
}

/// Calls `check` with `count` seeds, or with the seeds in `TOPOLOGY_SIMULATION`: one (`7`) or a range (`0..5000`).
fn with_seeds(count: u64, check: impl Fn(u64) + RefUnwindSafe) {
    let seeds = std::env::var("TOPOLOGY_SIMULATION").ok().map(|seeds| {
        let (first, end) = seeds.split_once("..").unwrap_or((&seeds, ""));
        let [first, end] = [first, end].map(|seed| seed.parse::<u64>().ok());
        first.map_or(0..0, |first| first..end.unwrap_or(first + 1))
    });
    let fails = |seed: &u64| std::panic::catch_unwind(|| check(*seed)).is_err();
    let failed: Vec<u64> = seeds.unwrap_or(0..count).filter(fails).take(MAX_FAILURES).collect();
    assert!(failed.is_empty(), "seeds {failed:?} fail; `TOPOLOGY_SIMULATION={}` repeats one alone", failed[0]);
}

fn outputs(committed: BTreeMap<&'static str, Vec<OwnedRecord>>) -> Written {
    let records = committed.into_iter().flat_map(|(topic, all)| all.into_iter().map(move |record| (topic, record)));
    Written::new(records.collect())
}
