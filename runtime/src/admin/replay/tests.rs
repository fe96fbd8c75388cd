//! Tests of flows that are replayed in one process, without a cluster.

use std::collections::HashMap;

use super::diff::{Difference, StateDiff};
use super::flow::Flow;
use crate::client::producer::Producer;
use crate::engine::RawRecord;
use crate::engine::offline::SpillConfig;
use crate::engine::output::Output;
use crate::engine::policy::{OnError, Then};
use crate::processor::Processor;
use crate::processor::stateful::offline::OfflineConfig;
use crate::record::error::HandlerError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Long, Nullable, Utf8};
use crate::schema::topic::Topic;
use crate::service::context::ServiceInfo;
use crate::streams::erased::Stateless;
use crate::streams::operator::dedupe::Deduplicate;
use crate::streams::operator::table::Table;
use crate::streams::operator::window::TimeWindows;
use crate::streams::operator::windowed::Windows;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::{State, SubTopology, Tick};
use crate::streams::watermark::checkpoint::{self, Checkpoint};
use crate::streams::watermark::plan::{Shuffle, Watermark, Writer};

const SALES: Topic<Utf8, Long> = Topic::new("sales");
const BY_REGION: Topic<Utf8, Long> = Topic::new("revenue-sales-repartition");
const TOTALS: Topic<Utf8, Nullable<Long>> = Topic::new("totals");
const CHANGELOG: &str = "totals-changelog";

struct Totals(Table<Utf8, i64>);

impl State for Totals {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.0);
    }
}

/// Rekeys a sale from `region/shop` to its region.
fn rekey(key: &str, value: &i64, _: &mut Stateless, output: &mut Output) -> Result<(), HandlerError> {
    output.send(&BY_REGION, key.split('/').next().unwrap_or_default(), value)
}

/// Sums the sales of a region, and rejects a sale of 13.
fn add(key: &str, value: &i64, Totals(totals): &mut Totals, output: &mut Output) -> Result<(), HandlerError> {
    let (total, _) = totals.update(key, output.time(), |total| *total += value);
    output.update(&TOTALS, key, &Some(*total))?;
    if *value == 13 { Err(HandlerError::reject("unlucky")) } else { Ok(()) }
}

fn flow(then: Then) -> (Flow, StateDiff) {
    let processor = Processor::new(ServiceInfo { topology: "shop", name: "revenue" }, "revenue")
        .on_error(OnError { then, ..OnError::default() })
        .part(SubTopology::new().input(SALES, rekey))
        .part(SubTopology::new().input(BY_REGION, add))
        .repartition(BY_REGION)
        .sink(TOTALS);
    let offline = processor.into_offline(Producer::in_memory, OfflineConfig::TEST);
    let partitions = HashMap::from([(BY_REGION.name().to_owned(), 12), (TOTALS.name().to_owned(), 1)]);
    let context = crate::testing::context(ServiceInfo { topology: "shop", name: "revenue" });
    let spill = SpillConfig::new(std::env::temp_dir(), 1000);
    let rows = StateDiff::of(&offline.state, &[TOTALS.name()], spill.directory.join("replay"));
    (Flow::of(&offline, context, partitions, spill), rows)
}

fn record(partition: i32, key: &str, value: Option<i64>) -> OwnedRecord {
    let value = value.map(|value| value.to_be_bytes().to_vec());
    OwnedRecord { partition, key: Some(key.as_bytes().to_vec()), value, timestamp: Some(1), ..OwnedRecord::default() }
}

/// The difference in one topic, without its size in bytes.
fn difference(rows: &mut StateDiff, topic: &str) -> Difference {
    let differences = rows.differences().expect("they are in memory");
    let (_, difference) = differences.into_iter().find(|(other, _)| *other == topic).expect("it is compared");
    Difference { bytes: 0, ..difference }
}

#[tokio::test]
async fn repartitioned_records_are_aggregated_in_the_partition_of_their_new_key() {
    let (mut flow, mut rows) = flow(Then::Stop);
    for (partition, key, value) in [(0, "tea/1", 1), (1, "tea/2", 2), (1, "rice/1", 4)] {
        flow.push(SALES.name(), record(partition, key, Some(value)));
    }
    flow.run(&mut rows).await.expect("the records are processed");
    flow.flush(&mut rows).await.expect("it is in memory");
    // The stored table matches. The stored changelog has one wrong total and one extra key, and lacks `rice`.
    for (key, value) in [("tea", 3), ("rice", 4)] {
        rows.add_stored(TOTALS.name(), &RawRecord::from_owned(&record(0, key, Some(value))));
    }
    // The partitions are those that `Utils.murmur2` of Kafka's Java client computes.
    for (partition, key, value) in [(2, "tea", 2), (2, "coffee", 2)] {
        rows.add_stored(CHANGELOG, &RawRecord::from_owned(&record(partition, key, Some(value))));
    }
    assert_eq!(difference(&mut rows, TOTALS.name()), Difference { rows: 2, ..Difference::default() });
    assert_eq!(difference(&mut rows, CHANGELOG), Difference { rows: 2, moving: 3, ..Difference::default() });
    rows.next_round();
    assert_eq!(
        difference(&mut rows, CHANGELOG),
        Difference { rows: 2, changed: 1, added: 1, removed: 1, ..Difference::default() }
    );
}

#[tokio::test]
async fn a_failed_record_is_skipped_only_if_the_error_policy_allows_it() {
    let record = record(0, "tea/1", Some(13));
    let (mut strict, mut rows) = flow(Then::Stop);
    strict.push(SALES.name(), record.clone());
    assert!(strict.run(&mut rows).await.is_err());
    let (mut lenient, mut rows) = flow(Then::Skip);
    lenient.push(SALES.name(), record);
    lenient.run(&mut rows).await.expect("it is skipped");
    lenient.flush(&mut rows).await.expect("it is in memory");
    assert_eq!((lenient.skipped, difference(&mut rows, CHANGELOG)), (1, Difference::default()));
}

struct Seen(Deduplicate<Utf8>);

impl State for Seen {
    fn new() -> Self {
        Self(Deduplicate::new(1, 1000))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.0);
    }
}

#[test]
fn entries_are_compared_by_their_own_time_and_not_by_that_of_their_commit() {
    let processor = Processor::new(ServiceInfo { topology: "shop", name: "once" }, "once");
    let processor = processor.part(SubTopology::<Seen>::new().input(SALES, |_, _, _, _| Ok(())));
    let offline = processor.into_offline(Producer::in_memory, OfflineConfig::TEST);
    let mut rows = StateDiff::of(&offline.state, &[], std::env::temp_dir().join("replay"));
    // A changelog entry with the timestamp `time`, committed at the stream time `now`.
    let entry = |key: &str, time: i64, now: i64| {
        let mut value = 1_u32.to_be_bytes().to_vec();
        topology_codec::Encode::encode(&(now - time), &mut value);
        OwnedRecord { value: Some(value), timestamp: Some(now), ..record(0, key, None) }
    };
    for (stored, rebuilt) in [
        (entry("a", 5, 5), entry("a", 5, 90)),
        (entry("b", 6, 6), entry("b", 6, 90)),
        (entry("c", 7, 7), entry("c", 90, 90)),
    ] {
        rows.add_stored(CHANGELOG, &RawRecord::from_owned(&stored));
        rows.add_rebuilt(CHANGELOG, rebuilt);
    }
    rows.next_round();
    assert_eq!(difference(&mut rows, CHANGELOG), Difference { rows: 3, changed: 1, ..Difference::default() });
}

const MINUTES_CHANGELOG: &str = "minutes-changelog";

struct Minutes(Windows<Utf8, i64>);

impl State for Minutes {
    fn new() -> Self {
        Self(Windows::new(1, TimeWindows { size: 60, every: 60, grace: 0 }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(MINUTES_CHANGELOG, &mut self.0);
    }
}

fn add_to_minute(key: &str, value: &i64, minutes: &mut Minutes, output: &mut Output) -> Result<(), HandlerError> {
    let window = minutes.0.of(output.time()).next().ok_or_else(|| HandlerError::reject("late"))?;
    minutes.0.update(key, window, output.time(), |sum| *sum += value);
    Ok(())
}

fn close_minutes(_: i64, minutes: &mut Minutes, output: &mut Output) -> Result<bool, HandlerError> {
    let mut has_closed = false;
    while let Some(closed) = minutes.0.next_final() {
        has_closed = true;
        output.send(&TOTALS, &format!("{}@{}", closed.key, closed.window.start.0), &Some(closed.value))?;
    }
    Ok(has_closed)
}

/// Replays a flow that emits the final results of one-minute windows downstream of a repartition topic. `ends` has the
/// end offsets of the two source partitions. `sales` has the partition and the timestamp of each record that the group
/// has read.
async fn replayed_minutes(sales: &[(i32, i64)], ends: [i64; 2]) -> (Flow, StateDiff) {
    const INFO: ServiceInfo = ServiceInfo { topology: "shop", name: "revenue" };
    const INPUTS: &[&str] = &[BY_REGION.name()];
    const WRITERS: &[Writer] = &[Writer { inputs: &[SALES.name()], after: &[] }];
    let (changelog, fire) = (Some(MINUTES_CHANGELOG), Some(close_minutes as Tick<Minutes>));
    let watermark =
        Watermark { stage: "minutes", changelog, inputs: INPUTS, delay: 0, after: &[], drops_late: true, fire };
    let processor = Processor::new(INFO, "revenue")
        .flow(SALES, |key, value, output| output.send(&BY_REGION, key, value))
        .part(SubTopology::new().input(BY_REGION, add_to_minute).watermark(watermark))
        .shuffle(Shuffle { topic: BY_REGION.name(), writers: WRITERS, is_timed: true })
        .repartition(BY_REGION)
        .sink(TOTALS);
    let offline = processor.into_offline(Producer::in_memory, OfflineConfig::TEST);
    let spill = SpillConfig::new(std::env::temp_dir(), 1000);
    let mut rows = StateDiff::of(&offline.state, &[TOTALS.name()], spill.directory.join("replay"));
    let mut flow = Flow::of(&offline, crate::testing::context(INFO), HashMap::new(), spill);
    flow.set_cluster_ends(HashMap::from([(SALES.name(), ends.map(Some).to_vec())]));
    let mut offsets = [0; 2];
    for (partition, time) in sales.iter().copied() {
        let offset = &mut offsets[partition as usize];
        flow.push(
            SALES.name(),
            OwnedRecord { offset: *offset, timestamp: Some(time), ..record(partition, "tea", Some(1)) },
        );
        *offset += 1;
        flow.run(&mut rows).await.expect("no record is late");
    }
    drain(&mut flow, &mut rows).await;
    (flow, rows)
}

async fn drain(flow: &mut Flow, rows: &mut StateDiff) {
    loop {
        flow.run(rows).await.expect("no record is late");
        if !flow.flush(rows).await.expect("it is in memory") && !flow.catch_up(rows).await.expect("nothing fails") {
            return;
        }
    }
}

/// The number of closed windows and the number of open windows.
fn minutes(rows: &mut StateDiff) -> [u64; 2] {
    [TOTALS.name(), MINUTES_CHANGELOG].map(|topic| difference(rows, topic).rows)
}

#[tokio::test]
async fn a_replay_closes_the_windows_that_the_idle_timeout_of_the_service_has_closed() {
    let (mut flow, mut rows) = replayed_minutes(&[(0, 10), (0, 70), (0, 130), (1, 20)], [3, 1]).await;
    assert_eq!(minutes(&mut rows), [2, 1]);
    let mut stored = Checkpoint::default();
    stored.watermark = Some(180);
    let checkpoint =
        OwnedRecord { key: Some(checkpoint::KEY.to_vec()), value: Some(stored.to_bytes()), ..OwnedRecord::default() };
    rows.add_stored(MINUTES_CHANGELOG, &RawRecord::from_owned(&checkpoint));
    drain(&mut flow, &mut rows).await;
    assert_eq!(minutes(&mut rows), [3, 0]);
}

#[tokio::test]
async fn a_replay_keeps_the_windows_open_that_unread_records_belong_to() {
    let (mut flow, mut rows) = replayed_minutes(&[(0, 10), (0, 70), (0, 130), (1, 20)], [3, 5]).await;
    assert_eq!(minutes(&mut rows), [0, 1]);
    flow.force();
    drain(&mut flow, &mut rows).await;
    assert_eq!(minutes(&mut rows), [0, 3]);
}

#[tokio::test]
async fn the_last_records_of_a_replay_close_only_the_windows_that_the_service_has_closed() {
    for (watermark, expected) in [(20, [0, 3]), (70, [1, 2]), (130, [2, 1])] {
        let (mut flow, mut rows) = replayed_minutes(&[(0, 10), (0, 70), (0, 130), (1, 20)], [3, 5]).await;
        let mut stored = Checkpoint::default();
        stored.watermark = Some(watermark);
        let key = Some(checkpoint::KEY.to_vec());
        let checkpoint = OwnedRecord { key, value: Some(stored.to_bytes()), ..OwnedRecord::default() };
        rows.add_stored(MINUTES_CHANGELOG, &RawRecord::from_owned(&checkpoint));
        flow.end_at(HashMap::from([(SALES.name(), vec![Some(3), Some(1)])]), &rows);
        drain(&mut flow, &mut rows).await;
        assert_eq!(minutes(&mut rows), expected);
    }
}
