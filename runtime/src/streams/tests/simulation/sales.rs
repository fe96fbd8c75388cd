//! Fixed flows over the sales of five shops, with all faults at once.

use std::sync::atomic::Ordering;

use super::driver::FAULT_STEPS;
use super::*;
use crate::engine::RawRecord;
use crate::engine::failure_router::{FailureTopics, restored};
use crate::engine::policy::{OnError, Then};

const BY_SIZE: Topic<Utf8, Long> = Topic::new("by-size");
const SIZES: Topic<Utf8, Long> = Topic::new("sizes");

pub(super) fn of_sales(records: Vec<OwnedRecord>) -> Vec<(&'static str, OwnedRecord)> {
    records.into_iter().map(|record| (SALES.name(), record)).collect()
}

/// Sales of five shops, 7 seconds apart.
pub(super) fn input() -> Vec<OwnedRecord> {
    let sale = |number: usize| OwnedRecord {
        partition: i32::try_from(number % PARTITIONS).unwrap_or_default(),
        timestamp: i64::try_from(number * 7).ok(),
        key: Some(format!("shop-{}", number * 7 % 5 * PARTITIONS + number % PARTITIONS).into_bytes()),
        value: Some((number as i64 % 4 + 1).to_be_bytes().to_vec()),
        ..OwnedRecord::default()
    };
    (0..RECORDS * PARTITIONS).map(sale).collect()
}

/// The state of the second sub-topology.
struct Sizes(Table<Utf8, i64>);

impl State for Sizes {
    fn new() -> Self {
        Self(Table::new(3))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("sizes-changelog", &mut self.0);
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
fn regroup(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    let (revenue, _) = state.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    let mut subtotal = Revenue::default();
    subtotal.total.add(revenue.total.value());
    output.subtotal(&BY_SIZE, &format!("size-{value}"), subtotal)
}

/// Sums the subtotals of a size.
fn add_up(
    key: &str,
    partial: &Subtotal<i64, Revenue>,
    state: &mut Sizes,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let value = match partial {
        Subtotal::One(value) => *value,
        Subtotal::Of(revenue) => revenue.total.value(),
    };
    let (total, _) = state.0.update(key, output.time(), |total| *total += value);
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

impl PartialFunctions for Revenue {
    const STAGE: u32 = 1;
    const FUNCTIONS: &'static [&'static [u32]] = &[&[1]];

    fn merge(&mut self, later: Self) {
        Total::merge(self, later);
    }

    fn decode_function(&mut self, _: usize, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
        Decode::decode(cursor).map(|revenue| *self = revenue)
    }
}

/// Combines each sale for two keys in a stateless task. A sale of 3 fails afterwards, and is skipped.
fn spread(key: &str, value: &i64, output: &mut Output) -> Result<(), HandlerError> {
    for key in [key, "all"] {
        output.combine(&BY_SIZE, (key, value), (0, Grouping::Key), |kept: &mut Revenue, _| kept.total.add(*value))?;
    }
    if *value == 3 { Err(HandlerError::reject("it is 3")) } else { Ok(()) }
}

#[test]
fn partial_aggregates_of_a_stateless_task_have_each_successful_record_once() {
    with_seeds(SEEDS, |seed| {
        let service = || {
            let sizes = SubTopology::new().input(BY_SIZE.with_partials::<Revenue>(), |key, value, state, output| {
                let value = match value {
                    Subtotal::One(value) => *value,
                    Subtotal::Of(partial) => partial.functions.total.value(),
                };
                add_up(key, &Subtotal::One(value), state, output)
            });
            processor(sizes).flow(SALES, spread).sink(BY_SIZE).sink(SIZES)
        };
        let committed = Simulation::new(seed, service, &[SALES.name(), BY_SIZE.name()]).run(&[SIZES.name()]);
        let mut expected = BTreeMap::new();
        for (_, shop, value) in input().iter().map(read).filter(|(.., value)| *value != 3) {
            [shop, "all".to_owned()].into_iter().for_each(|key| *expected.entry(key).or_default() += value);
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
pub(super) fn read(record: &OwnedRecord) -> (i64, String, i64) {
    let shop = String::from_utf8(record.key.clone().unwrap_or_default()).expect("it is text");
    let value = record.value.as_deref().and_then(|bytes| bytes.try_into().ok()).expect("it is a number");
    (record.timestamp.unwrap_or_default(), shop, i64::from_be_bytes(value))
}

/// The last total of each key. Asserts that the totals increase.
pub(super) fn totals(written: &mut Written, topic: &Topic<Utf8, Long>) -> BTreeMap<String, i64> {
    let mut totals = BTreeMap::new();
    for record in written.take(topic) {
        let before = totals.insert(record.key.clone(), record.value);
        assert!(before < Some(record.value), "{} had {before:?} before {}", record.key, record.value);
    }
    totals
}

#[test]
fn a_record_from_next_year_closes_no_window() {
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

const DEAD_LETTERS: &str = "given-up";

/// Sums sales, and fails for some after it has already counted them.
fn failing(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    let (revenue, _) = state.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    output.send(&TOTALS, key, &revenue.total.value())?;
    if *value == 3 { Err(HandlerError::reject("three is one too many")) } else { Ok(()) }
}

#[test]
fn a_failed_record_is_dead_lettered_once() {
    with_seeds(SEEDS, |seed| {
        let service = || {
            let on_error = OnError { then: Then::DeadLetter, ..OnError::default() };
            let topics = FailureTopics { dead_letters: Some(DEAD_LETTERS), ..FailureTopics::default() };
            processor(SubTopology::new().input(SALES, failing)).on_error(on_error).failure_topics(topics).sink(TOTALS)
        };
        let mut committed = Simulation::new(seed, service, &[SALES.name()]).run(&[TOTALS.name(), DEAD_LETTERS]);
        let given_up = committed.remove(DEAD_LETTERS).unwrap_or_default();
        let origin = |record: &OwnedRecord| {
            let raw = RawRecord::from_owned(record);
            let (_, record) = restored(&raw).expect("it has the source headers");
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
fn state_of_another_flow_stops_the_service_and_is_preserved() {
    /// Stores counts where the earlier flow stored sums.
    struct Other(Table<Utf8, i64>);

    impl State for Other {
        fn new() -> Self {
            Self(Table::new(99))
        }

        fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
            visit("totals-changelog", &mut self.0);
        }
    }

    let before = || processor(SubTopology::new().input(SALES, failing)).sink(TOTALS);
    let mut simulation = Simulation::new(7, before, &[SALES.name()]);
    (0..FAULT_STEPS).for_each(|_| simulation.step());
    let changelog = |simulation: &Simulation| {
        let broker = simulation.world.broker();
        partitions()
            .map(|number| broker.committed(("totals-changelog", number), 0, i64::MAX).count())
            .collect::<Vec<_>>()
    };
    simulation.world.is_fault_free.store(true, Ordering::Relaxed);
    while !simulation.is_done() {
        simulation.step();
    }
    let state = changelog(&simulation);
    assert!(state.iter().all(|changes| *changes > 0), "{state:?}");
    simulation.service = || {
        let count = |_: &str, _: &i64, _: &mut Other, _: &mut Output| Ok(());
        processor(SubTopology::new().input(SALES, count)).sink(TOTALS)
    };
    let mut next = simulation.process(0);
    next.take((SALES.name(), 0), simulation.runtime.handle());
    (0..100).for_each(|_| simulation.work());
    let error = next.shutdown.error().map(|error| error.to_string()).unwrap_or_default();
    assert!(error.contains("totals-changelog"), "{error}");
    assert_eq!(changelog(&simulation), state);
    simulation.instances.push(next);
    simulation.end();
}
