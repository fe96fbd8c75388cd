//! Exactly-once under faults: seeded runs of the real handlers, state and transactions against a simulated cluster.
//!
//! Instances are killed, evicted from their group and fenced. Partitions move in the middle of a commit. Requests,
//! responses and records are lost or late, state files are damaged, and changelogs are compacted. Then the faults stop, and the
//! committed output must equal that of a sequential run. Only one thread runs at a time, and all decisions derive from
//! the seed, so failures are reproducible.
//!
//! * `world`, `broker`, `turns`: the simulated cluster, and the scheduler.
//! * `client`, `logs`, `instance`: a process of the service, and its connections to that cluster.
//! * `files`: the state directory.
//! * `faults`: runs with only one or two kinds of fault, for the rules that concern them.
//! * `drawn`: flows that are generated from the seed too; `plain` is their reference implementation. `collections`, `groups`: two of their stages.
//! * `pipelines`: drawn flows with repartitions and watermarks; `batch` computes their results from the complete input.
//! * `arrivals`: producers that batch, pause, retry and have wrong clocks.

mod arrivals;
mod batch;
mod broker;
mod client;
mod collections;
mod drawn;
mod faults;
mod files;
mod groups;
mod instance;
mod logs;
mod pipelines;
mod plain;
mod turns;
mod world;

use std::collections::BTreeMap;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::runtime::Runtime;
use tokio::task::yield_now;

use super::*;
use crate::engine::RawRecord;
use crate::engine::failure_router::{FailureTopics, restored};
use crate::engine::policy::{OnError, Then};
use crate::service::ServiceError;
use crate::testing::Written;
use arrivals::Arrivals;
use broker::Place;
use client::PARTITIONS;
use files::Files;
use instance::Instance;
use world::{Fault, World};

const BY_SIZE: Topic<Utf8, Long> = Topic::new("by-size");
const SIZES: Topic<Utf8, Long> = Topic::new("sizes");
/// How many instances there are.
const INSTANCES: usize = 3;
/// How many records each partition of the input has.
const RECORDS: usize = 60;
/// How many runs there are of each service.
const SEEDS: u64 = 12;
/// How many steps are taken with faults, and at most afterwards.
const STORM: usize = 3000;
const CALM: usize = 100_000;

/// One simulation run.
struct Simulation {
    world: Arc<World>,
    runtime: Runtime,
    files: Files,
    service: fn() -> Processor,
    /// The partitions, and the instance that owns each.
    places: BTreeMap<Place, Option<usize>>,
    instances: Vec<Instance>,
    /// How many processes there have been.
    processes: usize,
    /// The topics that are read.
    topics: Vec<&'static str>,
    /// The input that was not written yet.
    input: Vec<(&'static str, OwnedRecord)>,
    /// The same for input that is written at certain times.
    arrivals: Arrivals,
    /// The task that gets no records for now.
    stalled: Option<Place>,
    /// How many steps are taken with faults.
    storm: usize,
    /// The error of an instance that has detected the effect of a [`Fault::Duplicate`].
    torn: Option<String>,
}

impl Simulation {
    fn new(seed: u64, service: fn() -> Processor, topics: &[&'static str]) -> Self {
        Self::of(Arc::new(World::new(seed)), service, topics)
    }

    fn of(world: Arc<World>, service: fn() -> Processor, topics: &[&'static str]) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.expect("a test may have a runtime");
        let (places, instances, files, topics) = (BTreeMap::new(), Vec::new(), Files::new(), topics.to_vec());
        let (input, stalled, storm) = (of_sales(input()), None, STORM);
        let mut new = Self {
            world,
            runtime,
            files,
            service,
            places,
            instances,
            processes: 0,
            topics,
            input,
            arrivals: Arrivals::default(),
            stalled,
            storm,
            torn: None,
        };
        for slot in 0..INSTANCES {
            let instance = new.process(slot);
            new.instances.push(instance);
        }
        let tasks = new.partitions().filter(|(topic, _)| new.instances[0].together(topic)[0] == *topic);
        new.places = tasks.map(|place| (place, None)).collect();
        new.regroup();
        new
    }

    /// The partitions of the topics that are read.
    fn partitions(&self) -> impl Iterator<Item = Place> {
        self.topics.iter().flat_map(|topic| (0..self.world.partitions).map(|partition| (*topic, partition)))
    }

    fn process(&mut self, slot: usize) -> Instance {
        self.processes += 1;
        let read = self.topics.clone();
        Instance::begin((&self.world, &self.files), (self.service)(), read, (slot, self.processes))
    }

    /// Starts the next group generation, which each instance learns of later, and assigns the unowned partitions.
    fn regroup(&mut self) {
        let members = self.instances.iter().filter(|instance| !instance.is_expelled);
        self.world.broker().regroup(members.map(|instance| instance.membership.member.clone()));
        for (place, owner) in self.places.iter_mut().filter(|(_, owner)| owner.is_none()) {
            let slot = self.world.below(self.instances.len());
            if !self.instances[slot].is_expelled {
                *owner = Some(slot);
                self.instances[slot].take(*place, self.runtime.handle());
            }
        }
    }

    /// Unassigns the partitions of an instance.
    fn disown(&mut self, slot: usize) {
        self.places.values_mut().filter(|owner| **owner == Some(slot)).for_each(|owner| *owner = None);
    }

    /// Runs all tasks, and waits for their snapshots.
    fn work(&self) {
        self.runtime.block_on(async {
            yield_now().await;
            self.files.settle().await;
        });
    }

    fn kill(&mut self, slot: usize) {
        self.instances[slot].kill();
        // Its tasks end with it.
        self.work();
        self.disown(slot);
        let next = self.process(slot);
        std::mem::replace(&mut self.instances[slot], next).bury();
        self.regroup();
    }

    /// An instance learns the state of its group. An evicted one rejoins once it has released all partitions.
    fn catch_up(&mut self, slot: usize) {
        let instance = &mut self.instances[slot];
        instance.membership.catch_up();
        if instance.is_expelled {
            instance.lose_all();
            instance.is_expelled = !instance.places.is_empty();
            if !instance.is_expelled {
                self.regroup();
            }
        }
    }

    fn step(&mut self) {
        self.arrivals.write_due(&self.world);
        let slot = self.world.below(INSTANCES);
        match self.world.below(8) {
            0 | 1 => self.work(),
            2..=4 => self.instances[slot].commit(),
            5 => {
                self.catch_up(slot);
                self.instances[slot].poll_ends();
            }
            6 => {
                self.world.pass_time(15);
                self.world.broker().spread(self.world.below(3));
            }
            _ => {
                let written = self.input.len().min(self.world.below(2));
                let mut broker = self.world.broker();
                self.input.drain(..written).for_each(|(topic, record)| broker.append(topic, record, None));
            }
        }
        let places: Vec<Place> = self.instances[slot].places.keys().copied().collect();
        let stalled = self.stalled.filter(|_| !self.world.is_calm.load(Ordering::Relaxed));
        if let Some(place) = places.get(self.world.below(places.len())).filter(|place| Some(**place) != stalled) {
            self.instances[slot].step(*place);
        }
        for slot in 0..INSTANCES {
            let left = self.instances[slot].leave();
            let own = left.into_iter().filter(|place| self.places[place] == Some(slot));
            let own: Vec<Place> = own.collect();
            self.places.extend(own.into_iter().map(|place| (place, None)));
            if let Some(error) = self.instances[slot].ending.error() {
                if error.to_string().contains("is torn") && instance::lock(&self.world.met).contains(&Fault::Duplicate)
                {
                    self.torn = Some(error.to_string());
                    return;
                }
                let is_damage = matches!(error, ServiceError::Disk(_) | ServiceError::CorruptStore(_));
                assert!(is_damage || matches!(error, ServiceError::Fatal { .. }), "{error}");
                self.kill(slot);
            }
        }
        if self.places.values().any(Option::is_none) {
            self.regroup();
        }
        self.fail(slot);
    }

    /// Injects a fault now and then.
    fn fail(&mut self, slot: usize) {
        if self.world.fails(Fault::Kill, 300) {
            self.kill(slot);
        } else if self.world.fails(Fault::Expulsion, 200) {
            // Its partitions are reassigned before it notices.
            self.instances[slot].is_expelled = true;
            self.disown(slot);
            self.regroup();
        } else if self.world.fails(Fault::Revocation, 100) {
            let own: Vec<Place> =
                self.places.iter().filter(|(_, of)| **of == Some(slot)).map(|(place, _)| *place).collect();
            if let Some(place) = own.first() {
                self.instances[slot].halt(*place);
            }
        } else if self.world.fails(Fault::Damage, 20) {
            self.files.tear(&self.world);
        } else if self.world.fails(Fault::Compaction, 50) {
            self.world.broker().compact(self.world.below(100));
        } else if self.world.fails(Fault::Expiry, 500) {
            let turn = if self.world.below(2) == 0 { "" } else { ".second" };
            self.world.broker().expire(&format!("service-{slot}{turn}"));
        } else if self.topics.len() > 1 && self.world.fails(Fault::Stall, 1000) {
            self.stall();
        }
    }

    fn stall(&mut self) {
        self.stalled = self.places.keys().nth(self.world.below(self.places.len())).copied();
    }

    /// Whether all input is processed and committed.
    fn is_done(&self) -> bool {
        let broker = self.world.broker();
        self.input.is_empty()
            && self.arrivals.is_empty()
            && self.partitions().all(|place| {
                let end = broker.end_of(place);
                broker.stable_end_of(place) == end
                    && broker
                        .position(place)
                        .is_some_and(|position| broker.committed(place, position.unwrap_or_default(), end).is_empty())
            })
    }

    fn describe(&self) -> String {
        let broker = self.world.broker();
        let places = self.places.iter().map(|((topic, partition), owner)| {
            let place = (*topic, *partition);
            let (position, end, stable) = (broker.position(place), broker.end_of(place), broker.stable_end_of(place));
            let at = owner.and_then(|slot| self.instances[slot].places.get(&place));
            format!("{topic}[{partition}] is at {position:?} of {end}, stable until {stable}, with {owner:?}: {at:?}")
        });
        places.collect::<Vec<_>>().join("; ")
    }

    /// Ends all processes.
    fn end(&mut self) {
        self.instances.iter_mut().for_each(Instance::kill);
        self.work();
        self.instances.drain(..).for_each(Instance::bury);
    }

    /// Runs the simulation. Returns the committed records of each topic, partition by partition.
    fn run(mut self, topics: &[&'static str]) -> BTreeMap<&'static str, Vec<OwnedRecord>> {
        (0..self.storm).for_each(|_| self.step());
        self.world.is_calm.store(true, Ordering::Relaxed);
        let (mut steps, mut busy_at) = (0, self.world.elapsed());
        while !self.is_done() || self.world.elapsed() < busy_at + self.arrivals.aftermath {
            if !self.is_done() {
                busy_at = self.world.elapsed();
            }
            self.step();
            steps += 1;
            assert!(steps < CALM, "nothing fails any more, and still it does not get done: {}", self.describe());
        }
        self.end();
        let mut broker = self.world.broker();
        broker.end_all();
        let all = |topic| {
            (0..self.world.partitions).flat_map(|number| broker.committed((topic, number), 0, i64::MAX)).collect()
        };
        topics.iter().map(|topic| (*topic, all(*topic))).collect()
    }
}

fn partitions() -> impl Iterator<Item = i32> {
    (0..PARTITIONS).map(|number| i32::try_from(number).unwrap_or_default())
}

fn of_sales(records: Vec<OwnedRecord>) -> Vec<(&'static str, OwnedRecord)> {
    records.into_iter().map(|record| (SALES.name(), record)).collect()
}

/// Sales of five shops, 7 seconds apart.
fn input() -> Vec<OwnedRecord> {
    let sale = |number: usize| OwnedRecord {
        partition: i32::try_from(number % PARTITIONS).unwrap_or_default(),
        timestamp: i64::try_from(number * 7).ok(),
        key: Some(format!("shop-{}", number * 7 % 5 * PARTITIONS + number % PARTITIONS).into_bytes()),
        value: Some((number as i64 % 4 + 1).to_be_bytes().to_vec()),
        ..OwnedRecord::default()
    };
    (0..RECORDS * PARTITIONS).map(sale).collect()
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

/// The state of the second sub-topology.
struct Sizes(Table<Utf8, i64>);

impl State for Sizes {
    fn new() -> Self {
        Self(Table::new(3))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("sizes-changelog", &mut self.0);
    }
}

impl Total for Revenue {
    const FORM: u32 = 1;

    fn merge(&mut self, other: Self) {
        self.total.merge(other.total);
        self.sales.merge(other.sales);
    }
}

/// Repartitions the running total of a shop by its size. The records of one commit are pre-aggregated.
fn regroup(key: &str, value: &i64, kept: &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    let (revenue, _) = kept.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    let mut subtotal = Revenue::default();
    subtotal.total.add(revenue.total.value());
    output.subtotal(&BY_SIZE, &format!("size-{value}"), subtotal)
}

/// Adds up what arrives for a size.
fn add_up(key: &str, come: &Subtotal<i64, Revenue>, kept: &mut Sizes, output: &mut Output) -> Result<(), HandlerError> {
    let value = match come {
        Subtotal::One(value) => *value,
        Subtotal::Of(revenue) => revenue.total.value(),
    };
    let (total, _) = kept.0.update(key, output.time(), |total| *total += value);
    let total = *total;
    output.send(&SIZES, key, &total)
}

#[test]
fn repartitioned_records_are_counted_once() {
    with_seeds(SEEDS, |seed| {
        let service = || {
            let sizes = SubTopology::new().input(BY_SIZE.with_subtotals::<Revenue>(), add_up);
            processor(SubTopology::new().input(SALES, regroup)).part(sizes).sink(BY_SIZE).sink(SIZES)
        };
        let committed = Simulation::new(seed, service, &[SALES.name(), BY_SIZE.name()]).run(&[SIZES.name()]);
        let (mut shops, mut expected) = (BTreeMap::new(), BTreeMap::new());
        for (_, shop, value) in input().iter().map(read) {
            let total: &mut i64 = shops.entry(shop).or_default();
            *total += value;
            *expected.entry(format!("size-{value}")).or_default() += *total;
        }
        assert_eq!(totals(&mut outputs(committed), &SIZES), expected);
    });
}

#[test]
fn a_seed_gives_the_same_run_again() {
    let service = || processor(SubTopology::new().input(SALES, sale)).sink(TOTALS).sink(MINUTES);
    let run = || Simulation::new(7, service, &[SALES.name()]).run(&[TOTALS.name(), MINUTES.name()]);
    let [first, second] = [run(), run()].map(|committed| format!("{committed:?}"));
    assert_eq!(first, second);
}

/// The time, the shop and the amount of a sale.
fn read(record: &OwnedRecord) -> (i64, String, i64) {
    let shop = String::from_utf8(record.key.clone().unwrap_or_default()).expect("it is text");
    let value = record.value.as_deref().and_then(|bytes| bytes.try_into().ok()).expect("it is a number");
    (record.timestamp.unwrap_or_default(), shop, i64::from_be_bytes(value))
}

/// The last total of each key. Asserts that the totals increase.
fn totals(written: &mut Written, topic: &Topic<Utf8, Long>) -> BTreeMap<String, i64> {
    let mut totals = BTreeMap::new();
    for record in written.take(topic) {
        let before = totals.insert(record.key.clone(), record.value);
        assert!(before < Some(record.value), "{} had {before:?} before {}", record.key, record.value);
    }
    totals
}

#[test]
fn a_record_from_next_year_ends_no_window() {
    let service = || processor(SubTopology::new().input(SALES, sale)).sink(TOTALS).sink(MINUTES);
    let run = |input| {
        let simulation = Simulation { input: of_sales(input), ..Simulation::new(3, service, &[SALES.name()]) };
        let mut minutes = outputs(simulation.run(&[MINUTES.name()])).take(&MINUTES);
        minutes.sort_by(|one, other| one.key.cmp(&other.key));
        minutes.into_iter().map(|record| (record.key, record.value)).collect::<Vec<_>>()
    };
    let next_year = crate::record::time::now() + 365 * 24 * 3_600_000;
    let mut input = input();
    let expected = run(input.clone());
    let stray = OwnedRecord { timestamp: Some(next_year), ..input[20].clone() };
    input.insert(20, stray);
    assert_eq!(run(input), expected);
}

const GIVEN_UP: &str = "given-up";

/// Sums sales, and fails for some after it has already counted them.
fn picky(key: &str, value: &i64, kept: &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    let (revenue, _) = kept.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    output.send(&TOTALS, key, &revenue.total.value())?;
    if *value == 3 { Err(HandlerError::reject("three is one too many")) } else { Ok(()) }
}

#[test]
fn a_failed_record_is_dead_lettered_once() {
    with_seeds(SEEDS, |seed| {
        let service = || {
            let on_error = OnError { then: Then::DeadLetter, ..OnError::default() };
            let topics = FailureTopics { dead_letters: Some(GIVEN_UP), ..FailureTopics::default() };
            processor(SubTopology::new().input(SALES, picky)).on_error(on_error).failure_topics(topics).sink(TOTALS)
        };
        let mut committed = Simulation::new(seed, service, &[SALES.name()]).run(&[TOTALS.name(), GIVEN_UP]);
        let given_up = committed.remove(GIVEN_UP).unwrap_or_default();
        let origin = |record: &OwnedRecord| {
            let raw = RawRecord::given(record);
            let (_, record) = restored(&raw).expect("it says where it is from");
            (record.partition, record.offset)
        };
        let mut given_up: Vec<_> = given_up.iter().map(origin).collect();
        given_up.sort_unstable();
        let (mut refused, mut expected) = (Vec::new(), BTreeMap::new());
        for partition in partitions() {
            for (offset, record) in (0..).zip(input().iter().filter(|record| record.partition == partition)) {
                match read(record) {
                    (_, _, 3) => refused.push((partition, offset)),
                    (_, shop, value) => *expected.entry(shop).or_default() += value,
                }
            }
        }
        assert_eq!(given_up, refused);
        assert_eq!(totals(&mut outputs(committed), &TOTALS), expected);
    });
}

#[test]
fn state_of_another_flow_stops_the_service_and_stays() {
    /// Stores counts where the earlier flow stored sums.
    struct Other(Table<Utf8, i64>);

    impl State for Other {
        fn new() -> Self {
            Self(Table::new(99))
        }

        fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
            see("totals-changelog", &mut self.0);
        }
    }

    let before = || processor(SubTopology::new().input(SALES, picky)).sink(TOTALS);
    let mut simulation = Simulation::new(7, before, &[SALES.name()]);
    (0..STORM).for_each(|_| simulation.step());
    let changelog = |simulation: &Simulation| {
        let broker = simulation.world.broker();
        partitions().map(|number| broker.committed(("totals-changelog", number), 0, i64::MAX).len()).collect::<Vec<_>>()
    };
    simulation.world.is_calm.store(true, Ordering::Relaxed);
    while !simulation.is_done() {
        simulation.step();
    }
    let kept = changelog(&simulation);
    assert!(kept.iter().all(|changes| *changes > 0), "{kept:?}");
    simulation.service = || {
        let count = |_: &str, _: &i64, _: &mut Other, _: &mut Output| Ok(());
        processor(SubTopology::new().input(SALES, count)).sink(TOTALS)
    };
    let mut next = simulation.process(0);
    next.take((SALES.name(), 0), simulation.runtime.handle());
    (0..100).for_each(|_| simulation.work());
    let error = next.ending.error().map(|error| error.to_string()).unwrap_or_default();
    assert!(error.contains("totals-changelog"), "{error}");
    assert_eq!(changelog(&simulation), kept);
    simulation.instances.push(next);
    simulation.end();
}

fn outputs(committed: BTreeMap<&'static str, Vec<OwnedRecord>>) -> Written {
    let records = committed.into_iter().flat_map(|(topic, all)| all.into_iter().map(move |record| (topic, record)));
    Written::new(records.collect())
}
