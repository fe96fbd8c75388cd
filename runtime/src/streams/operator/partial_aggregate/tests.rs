//! Tests of partial aggregates.

use std::convert::Infallible;
use std::sync::Arc;

use super::*;
use crate::client::producer::{AckTracker, Producer};
use crate::engine::RawRecord;
use crate::engine::policy::{OnError, Then};
use crate::processor::Processor;
use crate::record::nullable::Nullable;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Avro, Int, Long, Utf8};
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};
use crate::service::context::ServiceInfo;
use crate::streams::operator::aggregate::{Count, CountDistinct, PartialDistinct, Sum, encoded_growth};
use crate::streams::operator::table::Table;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::{State, SubTopology};
use crate::testing::{Harness, Outcome};

const NUMBERS: Topic<Utf8, Long> = Topic::new("numbers");
const BY_KEY: Topic<Utf8, Long> = Topic::new("sums-by-key-repartition");
const SUMS: Topic<Utf8, Long> = Topic::new("sums");

/// A sum and a distinct count. `ORDER` varies their ids.
#[derive(Debug, Default)]
struct Functions<const ORDER: usize> {
    sum: Sum<i64>,
    distinct: PartialDistinct,
}

impl<const ORDER: usize> Encode for Functions<ORDER> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.sum.encode(out);
        self.distinct.encode(out);
    }
}

impl<const ORDER: usize> PartialFunctions for Functions<ORDER> {
    const STAGE: u32 = 7;
    /// The second reverses and renames the functions, and the third has another function.
    const FUNCTIONS: &'static [&'static [u32]] = match ORDER {
        0 => &[&[1], &[2]],
        1 => &[&[3, 2], &[1]],
        _ => &[&[1], &[4]],
    };

    fn merge(&mut self, later: Self) {
        self.sum.merge(later.sum);
        self.distinct.merge(later.distinct);
    }

    fn growth(&self, scratch: &mut Vec<u8>) -> Option<usize> {
        Some(encoded_growth(&self.sum, scratch) + self.distinct.growth())
    }

    fn decode_function(&mut self, position: usize, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
        if Self::FUNCTIONS[position][0] == 1 {
            Decode::decode(cursor).map(|sum| self.sum = sum)
        } else {
            Decode::decode(cursor).map(|distinct| self.distinct = distinct)
        }
    }
}

impl Total for Count {
    const FORM: u32 = 1;

    fn merge(&mut self, other: Self) {
        Self::merge(self, other);
    }
}

/// Combines a number. A negative one panics.
fn combine(key: &str, number: i64, grouping: Grouping, output: &mut Output) -> Result<(), HandlerError> {
    output.combine(&BY_KEY, (key, &number), (0, grouping), |kept: &mut Functions<0>, _| {
        kept.sum.add(number);
        assert!(number >= 0, "the argument fails");
        kept.distinct.add_nullable(Nullable::Required(number));
    })
}

/// One batch of a task that writes transactions.
struct Batch(Output, AckTracker);

impl Batch {
    fn new() -> Self {
        let mut producer = Producer::in_memory(&[TopicSchemas::of(BY_KEY)]);
        Arc::get_mut(&mut producer.shared).expect("it has no clone").is_transactional = true;
        let mut output = Output::new(Some(producer));
        output.enable_holding();
        Self(output, AckTracker::new(&Arc::default()))
    }

    async fn step(&mut self, time: i64, stages: impl FnOnce(&mut Output) -> Result<(), HandlerError>) {
        self.0.clear();
        if self.0.at(time, stages).is_ok() {
            self.0.write(None, &mut self.1).await.expect("the output is buffered");
        }
    }

    /// The timestamp and the value of each record.
    async fn close(mut self) -> Vec<(i64, Vec<u8>)> {
        self.0.release(&mut self.1).await.expect("the output is buffered");
        let mut written = Vec::new();
        let Ok(()) = self.1.take_buffer().each(|_, record| {
            written.push((record.timestamp.unwrap_or_default(), record.value.unwrap_or_default().to_vec()));
            Ok::<(), Infallible>(())
        });
        written
    }

    /// The timestamp of each record, its sum, and the number of its records; 0 for a plain one.
    async fn sums(self) -> Vec<(i64, i64, i64)> {
        let sum = |(time, value): (i64, Vec<u8>)| match read::<Functions<0>>(&value) {
            Some(partial) => (time, partial.functions.sum.value(), partial.records),
            None => (time, i64::from_be_bytes(value.try_into().expect("it is a number")), 0),
        };
        self.close().await.into_iter().map(sum).collect()
    }
}

#[tokio::test]
async fn a_failed_record_leaves_no_trace_and_a_plain_one_stays_in_order() {
    let mut batch = Batch::new();
    for (time, key, number) in [(5, "a", 1), (6, "b", 2), (4, "a", 4), (7, "a", -8), (8, "a", 16)] {
        let fail = |output: &mut Output| combine(key, 99, Grouping::Key, output).and(Err(HandlerError::reject("no")));
        batch.step(9, fail).await;
        batch.step(time, |output| combine(key, number, Grouping::Key, output)).await;
    }
    assert_eq!(batch.sums().await, [(6, 2, 1), (5, 5, 2), (7, -8, 0), (8, 16, 1)]);
}

#[tokio::test]
async fn a_step_with_a_plain_record_writes_its_partial_aggregates_singly() {
    let mut batch = Batch::new();
    for (time, numbers) in [(5, &[1, 2][..]), (6, &[4, -8, 16]), (7, &[32, 64])] {
        let stages = |output: &mut Output| numbers.iter().try_for_each(|it| combine("a", *it, Grouping::Key, output));
        batch.step(time, stages).await;
    }
    assert_eq!(batch.sums().await, [(5, 3, 2), (6, 4, 1), (6, -8, 0), (6, 16, 1), (7, 96, 2)]);
}

#[tokio::test]
async fn a_record_that_may_be_late_is_not_combined() {
    let mut batch = Batch::new();
    for time in [11, 13, 12, 21, 14, 15, 22] {
        batch.0.note_progress(time);
        batch.step(time, |output| combine("a", 1, Grouping::Tumbling { size: 10, offset: 0 }, output)).await;
    }
    assert_eq!(batch.sums().await, [(13, 3, 3), (14, 1, 1), (15, 1, 1), (22, 2, 2)]);
}

#[tokio::test]
async fn the_records_of_a_session_are_combined_within_its_grace_period() {
    let mut batch = Batch::new();
    for time in [13, 11, 14, 15, 12, 19] {
        batch.0.note_progress(time);
        batch.step(time, |output| combine("a", 1, Grouping::Session { gap: 10, grace: 4 }, output)).await;
    }
    let written = batch.close().await;
    let span = |(last, value): &(i64, Vec<u8>)| read::<Functions<0>>(value).map(|it| (it.first, *last, it.records));
    let spans: Vec<_> = written.iter().filter_map(span).collect();
    assert_eq!(spans, [(Some(11), 14, 3), (Some(12), 12, 1), (Some(15), 19, 2)]);
    assert!(written[0].1.starts_with(b"\xffsum\x03\0\0\0\x07\x04\0\0\0\x01\0\0\0\x02\x06\x16\x06"), "{written:?}");
}

#[tokio::test]
async fn a_record_replaces_only_those_with_no_later_time() {
    let mut batch = Batch::new();
    for (number, time) in (0..).zip([5, 6, 6, 4]) {
        batch.step(time, |output| output.send_latest(&BY_KEY, ("a", &number), 0)).await;
    }
    assert_eq!(batch.sums().await, [(6, 2, 0), (4, 3, 0)]);
}

#[tokio::test]
async fn a_hot_key_with_many_values_is_split() {
    let (mut batch, mut distinct) = (Batch::new(), CountDistinct::default());
    for number in 0..80_000 {
        batch.step(1, |output| combine("a", number % 70_000, Grouping::Key, output)).await;
    }
    let written = batch.close().await;
    assert!((3..6).contains(&written.len()), "{}", written.len());
    for (_, value) in written {
        assert!(value.len() < 257 << 10, "{}", value.len());
        distinct.add_partial(&read::<Functions<0>>(&value).expect("it is a partial aggregate").functions.distinct);
    }
    distinct.add(7_i64);
    assert_eq!(distinct.value::<i64>(), 70_000);
}

#[tokio::test]
async fn combining_pauses_while_keys_do_not_repeat() {
    let mut batch = Batch::new();
    for key in 0..3000 {
        batch.step(1, |output| combine(&key.to_string(), 1, Grouping::Key, output)).await;
    }
    assert_eq!(batch.1.buffered(), 0);
    batch.0.release(&mut batch.1).await.expect("the output is buffered");
    batch.step(1, |output| combine("a", 1, Grouping::Key, output)).await;
    assert_eq!(batch.1.buffered(), 3001);
}

const VERSION_2: &[u8] = b"\xffsum\x02\0\0\0\x07\x04\0\0\0\x01\0\0\0\x02\x06\x0a\x04\x01\0\0\0\0\0\0\0";

#[test]
fn functions_are_found_by_their_ids() {
    let partial = read::<Functions<1>>(VERSION_2).expect("it has the same functions");
    assert_eq!((partial.records, partial.functions.sum.value()), (3, 5));
    assert!(read::<Functions<2>>(VERSION_2).is_none());
    assert!(!is_total(Some(VERSION_2)) && is_total(Some(b"\xffsum\x01\0\0\0\x01\x04")));
    assert!((0..VERSION_2.len()).all(|length| read::<Functions<0>>(&VERSION_2[..length]).is_none()));
}

struct Sums(Table<Utf8, i64>);

impl State for Sums {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("sums-changelog", &mut self.0);
    }
}

#[test]
fn every_version_is_merged_and_other_functions_stop_the_service() {
    let topic = BY_KEY.with_subtotals::<Count>().with_partials::<Functions<0>>();
    let part = SubTopology::<Sums>::new().input(topic, |key, value, state, output| {
        let value = match value {
            Subtotal::One(Subtotal::One(number)) => *number,
            Subtotal::One(Subtotal::Of(count)) => count.value(),
            Subtotal::Of(partial) => partial.functions.sum.value(),
        };
        let (sum, _) = state.0.update(key, output.time(), |sum| *sum += value);
        output.update(&SUMS, key, sum)
    });
    let processor = Processor::new(ServiceInfo { topology: "sums", name: "sums" }, "sums")
        .on_error(OnError { retries: 0, then: Then::Skip, ..OnError::default() })
        .flow(NUMBERS, |key, number, output| combine(key, *number, Grouping::Key, output));
    let mut harness = Harness::from(processor.part(part).sink(SUMS).repartition(BY_KEY));
    assert_eq!(harness.send(&NUMBERS, "a", &1), Outcome::Done);
    for value in [&10_i64.to_be_bytes()[..], b"\xffsum\x01\0\0\0\x01\x04", VERSION_2] {
        assert_eq!(harness.send_bytes(&BY_KEY, Some(b"a"), Some(value)), Outcome::Done);
    }
    assert_eq!(Vec::from_iter(harness.written(&SUMS).into_iter().map(|record| record.value)), [1, 11, 13, 18]);
    let outcome = format!("{:?}", harness.send_bytes(&BY_KEY, Some(b"a"), Some(b"\xffsum\x02\0\0\0\x08\0\x02")));
    assert!(outcome.starts_with("Stop") && outcome.contains("`topology migrate sums`"), "{outcome}");
}

/// Checks each format in which an earlier release may read the topic.
#[test]
fn earlier_releases_do_not_mistake_a_partial_aggregate_for_a_record() {
    fn refuses<F: Format>(bytes: &[u8]) -> bool {
        let schemas = TopicSchemas::of(Topic::<F, F>::new("t"));
        F::decode(Some(bytes), &schemas.value).is_err()
    }
    // Even without a body, a partial aggregate is longer than any number.
    let bytes = &VERSION_2[..MARK.len() + 1 + size_of::<u32>()];
    assert!(refuses::<Utf8>(bytes) && refuses::<Int>(bytes) && refuses::<Long>(bytes));
    let framed = SideSchemas::new("t-value".to_owned(), &[], &[]).read_frame(bytes, |_, _| Ok(()));
    assert!(matches!(framed, Err(Undecodable::NotFramed(_))));
}

/// An Avro record, as generated code declares it.
#[derive(Clone, Debug, PartialEq)]
struct Sale {
    amount: i64,
    shop: String,
    note: String,
}

impl Encode for Sale {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.amount, (self.shop.clone(), self.note.clone())).encode(out);
    }
}

impl Decode for Sale {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { amount: cursor.long()?, shop: cursor.string()?, note: cursor.string()? })
    }
}

impl topology_codec::Record for Sale {
    const NAME: &'static str = "Sale";
    const SCHEMA: &'static str = r#"{"type":"record","name":"Sale","fields":[{"name":"amount","type":"long"},
        {"name":"shop","type":"string"},{"name":"note","type":"string"}]}"#;
    const FINGERPRINT: u64 = 1;

    fn decode_into(&mut self, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
        self.amount = cursor.long()?;
        cursor.strs_into(1, [&mut self.shop, &mut self.note])
    }
}

#[test]
fn an_unused_string_is_skipped_unless_its_record_is_forwarded() {
    const SALES: Topic<Utf8, Avro<Sale>> = Topic::new("sales");
    const BY_SHOP: Topic<Utf8, Avro<Sale>> = Topic::new("sales-by-shop-repartition");
    let schemas = [TopicSchemas::of(SALES.without_strings(&[2])), TopicSchemas::of(BY_SHOP)];
    schemas.iter().for_each(|schemas| schemas.value.set_id(0, 1));
    let producer = Producer::in_memory(&schemas[1..]);
    let mut output = Output::new(Some(producer.clone()));
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime starts");
    // The note that the stages see, and the value that is written. A negative amount makes it a plain record.
    let mut process = |body: &[u8]| {
        let record = OwnedRecord {
            key: Some(Vec::new()),
            value: Some([b"\0\0\0\0\x01", body].concat()),
            timestamp: Some(1),
            ..OwnedRecord::default()
        };
        let (raw, mut note) = (RawRecord::from_owned(&record), String::new());
        output.begin(&raw);
        let passed = output.pass(&raw, (&SALES.with_original_values(), &schemas[0]), |_, sale, output| {
            note.clone_from(&sale.note);
            let add = |_: &mut Functions<0>, _| assert!(sale.amount >= 0, "the argument fails");
            output.combine(&BY_SHOP, (sale.shop.as_str(), sale), (0, Grouping::Key), add)
        });
        passed.ok()?;
        runtime.block_on(output.write(Some(&raw), &mut AckTracker::new(&Arc::default()))).ok()?;
        let (_, written) = producer.take_written().pop()?;
        assert_eq!(written.key.as_deref(), Some(&b"s"[..]));
        Some((note, written.value?))
    };
    process(b"\x02\x02s\x02n").expect("the first record of a thread is decoded in full");
    assert_eq!(process(b"\x01\x02s\x02n"), Some((String::new(), b"\0\0\0\0\x01\x01\x02s\x02n".to_vec())));
    assert!(process(b"\x02\x02s\x04\xc3\xa9").is_some_and(|(_, value)| value.starts_with(&MARK)));
    for poison in [&b"\x02\x02s\x02\xff"[..], b"\x02\x02\xff\x02n", b"\x02\x02s\x04n", b"\x02\x02s\x02nn"] {
        process(b"\x02\x02s\x02n").expect("it is valid");
        assert_eq!(process(poison), None, "{poison:?}");
    }
}
