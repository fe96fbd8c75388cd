//! When a broker refuses an output or changelog record, only the input record that caused it fails.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rdkafka::message::{Headers as _, Message as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use runtime::format::Utf8;
use runtime::stream::{State, Store, SubTopology, Table};
use runtime::{
    BatchHandler, Consumer, Context, FailureTopics, HandlerError, Message, OnError, Output, Processor, ServiceInfo,
    Then, Topic,
};
use topology_tests::kafka::{Kafka, SharedCluster};

use crate::admin::{self, Servers};
use crate::process::Service;

const NOTES: Topic<Utf8, Utf8> = Topic::new("scribes-notes");
const LENGTHS: Topic<Utf8, Utf8> = Topic::new("scribes-lengths");
const CHANGELOG: &str = "scribes-texts-changelog";
const DEAD_LETTERS: &str = "scribes-dead-letters";
const GROUP: &str = "scribes";

/// The variable that selects the kind of service for the role `scribe`.
const KIND: &str = "SCRIBE_KIND";
const HOUR: i64 = 3_600_000;
const TIMESTAMP_LIMITS: [(&str, &str); 2] =
    [("message.timestamp.before.max.ms", "86400000"), ("message.timestamp.after.max.ms", "3600000")];

/// The notes of each key, concatenated.
struct Texts(Table<Utf8, String>);

impl State for Texts {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.0);
    }
}

fn append(key: &str, note: &str, texts: &mut Texts, output: &mut Output) -> Result<(), HandlerError> {
    let length = texts.0.update(key, output.time(), |text| text.push_str(note)).0.len();
    output.send(&LENGTHS, key, &length.to_string())
}

struct Copier;

impl BatchHandler<Utf8, Utf8> for Copier {
    async fn handle(
        &self,
        notes: Vec<Message<String, String>>,
        _: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        notes
            .iter()
            .try_for_each(|note| output.stage(&LENGTHS, &note.key, &note.value).map(|copy| _ = copy.follows(note)))
    }
}

pub(crate) fn scribe(info: ServiceInfo) -> ExitCode {
    let kind = std::env::var(KIND).expect("the test sets the variable");
    let on_error = OnError { retries: 0, then: Then::DeadLetter, ..OnError::default() };
    let topics = FailureTopics { retry: &[], dead_letters: Some(DEAD_LETTERS) };
    let strict = Processor::new(info, GROUP).sink(LENGTHS);
    let lenient = || Processor::new(info, GROUP).sink(LENGTHS).on_error(on_error).failure_topics(topics);
    let copying = |processor: Processor| processor.flow(NOTES, |key, note, output| output.send(&LENGTHS, key, note));
    let batching = || {
        let consumer = Consumer::new(info, GROUP).on_error(on_error).failure_topics(topics).sink(LENGTHS);
        consumer.batch_handler(NOTES, const { NonZeroUsize::new(50).unwrap() }, Copier)
    };
    match kind.as_str() {
        "stateful" => lenient().part(SubTopology::<Texts>::new().input(NOTES, append)).run(),
        "stateful, strict" => strict.part(SubTopology::<Texts>::new().input(NOTES, append)).run(),
        "at least once" => copying(lenient()).run(),
        "exactly once" | "exactly once, backlog" => copying(lenient()).exactly_once().run(),
        "exactly once, strict" => copying(strict).exactly_once().run(),
        "batches" => batching().run(),
        "batches, exactly once" => batching().exactly_once().run(),
        other => panic!("there is no kind {other}"),
    }
}

pub(crate) fn refusals_fail_only_their_records_on_apache_kafka() {
    let cluster = Kafka::shared(SharedCluster::Single);
    refused_timestamps(&cluster, &["stateful", "at least once"]);
    state_that_outgrows_its_changelog_fails_only_its_record(&cluster);
}

pub(crate) fn a_refused_timestamp_fails_only_its_record(cluster: &dyn Servers) {
    refused_timestamps(cluster, &["stateful", "exactly once", "batches, exactly once", "at least once", "batches"]);
    refused_timestamps(cluster, &["exactly once, backlog"]);
}

fn refused_timestamps(cluster: &dyn Servers, kinds: &[&str]) {
    let bad = [(3, -72 * HOUR), (140, -48 * HOUR), (141, 2 * HOUR), (290, -25 * HOUR)];
    for kind in kinds.iter().copied() {
        // During a backlog, a flow releases its input records before their output is written.
        let (count, bad) = if kind.ends_with("backlog") { (15_000, &bad[..2]) } else { (300, &bad[..]) };
        let note = |number: i64| {
            let shift = bad.iter().find(|(offset, _)| *offset == number).map_or(0, |(_, shift)| *shift);
            (format!("k{}", number % 3), format!("{number:03}"), shift)
        };
        let good: Vec<_> = (0..count).map(note).filter(|(.., shift)| *shift == 0).collect();
        create_topics(cluster, &TIMESTAMP_LIMITS);
        write(cluster, (0..count).map(note));
        let scribe = Service::start("scribe", cluster, &[(KIND, kind)]);
        admin::wait_caught_up(cluster, GROUP, NOTES.name());
        let log = scribe.stop();
        assert_eq!(
            dead_letter_offsets(cluster),
            bad.iter().map(|(offset, _)| *offset).collect::<Vec<_>>(),
            "{kind}: {log}"
        );
        assert!(count == 300 || log.contains("rolling back to the last commit"), "{kind}: {log}");
        let (mut written, mut lengths) = (admin::committed_values(cluster, LENGTHS.name()), BTreeMap::new());
        let output = |(key, note, _): &(String, String, i64)| {
            let length = lengths.entry(key.clone()).or_insert(0);
            *length += note.len();
            if kind == "stateful" { length.to_string() } else { note.clone() }
        };
        if !kind.contains("exactly once") && kind != "stateful" {
            written.sort();
            written.dedup();
        }
        assert_eq!(written, good.iter().map(output).collect::<Vec<_>>(), "{kind}: {log}");
        delete_topics(cluster);
    }
}

pub(crate) fn state_that_outgrows_its_changelog_fails_only_its_record(cluster: &dyn Servers) {
    create_topics(cluster, &[]);
    let note =
        |key: &str, bytes| (key.to_owned(), std::iter::repeat_with(fastrand::alphanumeric).take(bytes).collect(), 0);
    write(cluster, (0..13).map(|_| note("home", 100_000)).chain([note("other", 1)]));
    let scribe = Service::start("scribe", cluster, &[(KIND, "stateful")]);
    admin::wait_caught_up(cluster, GROUP, NOTES.name());
    assert_eq!(dead_letter_offsets(cluster), [10, 11, 12], "{}", scribe.output());
    scribe.wait_for("the state of key `home` would have 1100008 bytes", 3);

    // Only the broker knows this limit, and the state of one key already exceeds it.
    admin::set_max_message_bytes(cluster, CHANGELOG, "20000");
    write(cluster, [note("home", 1), note("other", 15_000), note("other", 15_000), note("other", 2)]);
    admin::wait_caught_up(cluster, GROUP, NOTES.name());
    let log = scribe.stop();
    assert_eq!(dead_letter_offsets(cluster), [10, 11, 12, 14, 16], "{log}");
    assert_eq!(admin::committed_values(cluster, LENGTHS.name())[9..], ["1000000", "1", "15001", "15003"], "{log}");
    delete_topics(cluster);
}

pub(crate) fn an_oversized_dead_letter_loses_only_its_value() {
    let cluster = admin::cluster();
    for kind in ["stateful", "at least once"] {
        create_topics(&cluster, &[]);
        let producer: BaseProducer =
            admin::client(&cluster, &[("message.max.bytes", "9000000"), ("compression.type", "lz4")]);
        for note in ["x".repeat(3_000_000), "next".to_owned()] {
            producer
                .send(BaseRecord::to(NOTES.name()).key("ada").payload(&note))
                .map_err(|(error, _)| error)
                .expect("the queue has room");
            producer.flush(Duration::from_secs(30)).expect("the record is delivered");
        }
        let scribe = Service::start("scribe", &cluster, &[(KIND, kind)]);
        admin::wait_caught_up(&cluster, GROUP, NOTES.name());
        let log = scribe.stop();
        assert!(log.contains("dead-lettered without its value"), "{kind}: {log}");
        assert_eq!(
            (dead_letter_offsets(&cluster), admin::committed_values(&cluster, LENGTHS.name()).len()),
            (vec![0], 1)
        );
        delete_topics(&cluster);
    }
}

pub(crate) fn a_refusal_that_stops_a_service_names_its_record() {
    let cluster = admin::cluster();
    for kind in ["stateful, strict", "exactly once, strict"] {
        create_topics(&cluster, &TIMESTAMP_LIMITS);
        let notes = [("ada", 0), ("ada", 0), ("bob", -72 * HOUR), ("ada", 0)];
        write(&cluster, notes.map(|(key, shift)| (key.to_owned(), "note".to_owned(), shift)));
        let mut scribe = Service::start("scribe", &cluster, &[(KIND, kind)]);
        assert_eq!(scribe.wait_exit(), 1);
        scribe.wait_for(
            "error: record at scribes-notes[0] offset 2 with key `bob`: topic `scribes-lengths` did not accept the record",
            1,
        );
        scribe.wait_for("`topology offsets skip scribe scribes-notes:0:2`", 1);
        assert_eq!(admin::committed_offset(&cluster, GROUP, NOTES.name(), 0), Some(2), "{kind}: {}", scribe.output());
        delete_topics(&cluster);
    }
}

fn create_topics(cluster: &dyn Servers, sink_config: &[(&str, &str)]) {
    admin::create(cluster, NOTES.name(), 1, &[("message.timestamp.after.max.ms", "86400000")]);
    admin::create(cluster, LENGTHS.name(), 1, sink_config);
    admin::create(
        cluster,
        CHANGELOG,
        1,
        &[("cleanup.policy", "compact"), ("message.timestamp.after.max.ms", "86400000")],
    );
    admin::create(cluster, DEAD_LETTERS, 1, &[]);
}

/// Deletes the topics, and with them the offsets of the group.
fn delete_topics(cluster: &dyn Servers) {
    for topic in [NOTES.name(), LENGTHS.name(), CHANGELOG, DEAD_LETTERS] {
        admin::delete(cluster, topic);
    }
}

/// Writes notes, each a key, a value, and the distance of its timestamp from now in milliseconds.
fn write(cluster: &dyn Servers, notes: impl IntoIterator<Item = (String, String, i64)>) {
    let producer: BaseProducer = admin::client(cluster, &[]);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is past 1970").as_millis();
    for (key, note, shift) in notes {
        let timestamp = i64::try_from(now).expect("the timestamp fits") + shift;
        producer
            .send(BaseRecord::to(NOTES.name()).key(&key).payload(&note).timestamp(timestamp))
            .expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
}

/// The source offsets of the dead letters, in order.
fn dead_letter_offsets(cluster: &dyn Servers) -> Vec<i64> {
    let offset = |record: &rdkafka::message::OwnedMessage| {
        let header = record.headers()?.iter().find(|header| header.key == "topology-offset")?;
        std::str::from_utf8(header.value?).ok()?.parse().ok()
    };
    let mut offsets: Vec<i64> = admin::committed_messages(cluster, DEAD_LETTERS).iter().filter_map(offset).collect();
    offsets.sort_unstable();
    offsets
}
