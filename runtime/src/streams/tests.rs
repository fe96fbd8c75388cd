//! Tests of stateful flows, through the public test harness.
//!
//! The harness starts a new task after every record, so each test also covers the restore of state.

mod fast_clocks;
mod rules;
pub(crate) mod simulation;
mod watermarks;

use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::{block_in_place, yield_now};
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::operator::aggregate::{Count, Sum};
use super::query::dispatch::Queries;
use super::query::json::Shape;
use super::query::{Keys, QueryFilter};
use super::resources::StreamResources;
use super::state::changelog::{Changelogs, MemoryChangelogs};
use super::task_factory::TaskFactory;
use crate::engine::application::TaskResources;
use crate::engine::output::Output;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::engine::worker::TaskContext;
use crate::processor::Processor;
use crate::record::error::HandlerError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Long, Nullable, Utf8};
use crate::schema::topic::Topic;
use crate::service::context::ServiceInfo;
use crate::service::metrics::Metrics;
use crate::stream::*;
use crate::testing::{Harness, Outcome};

const SALES: Topic<Utf8, Long> = Topic::new("sales");
const TOTALS: Topic<Utf8, Long> = Topic::new("totals");
const MINUTES: Topic<Utf8, Long> = Topic::new("minutes");
const INFO: ServiceInfo = ServiceInfo { topology: "shop", name: "revenue" };

#[derive(Clone, Debug, Default)]
struct Revenue {
    total: Sum<i64>,
    sales: Count,
}

impl Encode for Revenue {
    fn encode(&self, out: &mut Vec<u8>) {
        self.total.encode(out);
        self.sales.encode(out);
    }
}

impl Decode for Revenue {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { total: Sum::decode(cursor)?, sales: Count::decode(cursor)? })
    }
}

struct SalesState {
    totals: Table<Utf8, Revenue>,
    minutes: Windows<Utf8, Revenue>,
}

impl State for SalesState {
    fn new() -> Self {
        let config = TimeWindows { size: 60, every: 60, grace: 10 };
        Self { totals: Table::new(1), minutes: Windows::new(2, config) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("totals-changelog", &mut self.totals);
        visit("minutes-changelog", &mut self.minutes);
    }

    fn show(&self, query: &mut Query) {
        query.stage("totals", &self.totals).gives::<Long>(|_, (), revenue| revenue.total.value());
        query.stage("minutes", &self.minutes).gives::<Utf8>(|key, window, revenue| {
            format!("{key} has sold {} until {}", revenue.total.value(), window.end.0)
        });
    }
}

/// Sums all sales of a key, and those of each minute once it closes. Fails for a sale of 13 after counting it.
fn sale(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    let time = output.time();
    let (revenue, at) = state.totals.update(key, time, |revenue| {
        revenue.total.add(*value);
        revenue.sales.add();
    });
    output.at(at, |output| output.send(&TOTALS, key, &revenue.total.value()))?;
    for window in state.minutes.of(time) {
        state.minutes.update(key, window, time, |revenue| revenue.total.add(*value));
    }
    while let Some(closed) = state.minutes.next_final() {
        let key = format!("{}@{}", closed.key, closed.window.start.0);
        output.at(closed.time, |output| output.send(&MINUTES, &key, &closed.value.total.value()))?;
    }
    if *value == 13 { Err(HandlerError::reject("unlucky")) } else { Ok(()) }
}

fn harness() -> Harness {
    Harness::from(processor(SubTopology::new().input(SALES, sale)).sink(TOTALS).sink(MINUTES))
}

/// A processor that skips failed records.
fn processor<S: State>(part: SubTopology<S>) -> Processor {
    let on_error = crate::engine::policy::OnError {
        retries: 0,
        then: crate::engine::policy::Then::Skip,
        ..crate::engine::policy::OnError::default()
    };
    Processor::new(INFO, "revenue").on_error(on_error).part(part)
}

fn written(harness: &mut Harness, topic: &Topic<Utf8, Long>) -> Vec<(String, i64, i64)> {
    let records = harness.written(topic).into_iter();
    records.map(|record| (record.key, record.value, record.timestamp.unwrap_or_default())).collect()
}

/// The result of querying a stage: keys and values.
fn query_rows(state: &SalesState, stage: &'static str, keys: Keys, time: (i64, i64)) -> Vec<(String, String)> {
    let mut query = Query::new(Some(QueryFilter { stage, keys, time }));
    state.show(&mut query);
    let (stages, rows) = query.into_results();
    let shapes = stages.iter().find(|one| one.name == stage).and_then(|stage| stage.rows).expect("it has rows");
    let json = |shape: Shape, bytes: &[u8]| shape.printer(&[]).json(bytes);
    let entries_of =
        rows.iter().map(|row| (json(shapes.key, &row.key), json(shapes.value, row.value.as_ref().unwrap())));
    entries_of.collect()
}

#[test]
fn a_query_returns_the_results_of_a_stage() {
    let mut state = SalesState::new();
    for (key, time, value) in [("us", 5, 1), ("eu", 5, 10), ("asia", 70, 7), ("eu", 70, 20)] {
        state.totals.update(key, time, |revenue| revenue.total.add(value));
        for window in state.minutes.of(time) {
            state.minutes.update(key, window, time, |revenue| revenue.total.add(value));
        }
    }
    let pairs = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
        pairs.iter().map(|(key, value)| (format!("{key:?}"), (*value).to_owned())).collect()
    };
    let ever = (i64::MIN, i64::MAX);
    assert_eq!(query_rows(&state, "totals", Keys::One(b"eu".to_vec()), ever), pairs(&[("eu", "30")]));
    assert_eq!(query_rows(&state, "totals", Keys::One(b"mars".to_vec()), ever), []);
    let first = |prefix: &str, limit| Keys::First { prefix: prefix.into(), limit };
    assert_eq!(query_rows(&state, "totals", first("", 2), ever), pairs(&[("asia", "7"), ("eu", "30")]));
    assert_eq!(query_rows(&state, "totals", first("u", 2), ever), pairs(&[("us", "1")]));
    // The first minute has closed, and its value was removed.
    let until_120 = pairs(&[("eu", "\"eu has sold 20 until 120\"")]);
    assert_eq!(query_rows(&state, "minutes", Keys::One(b"eu".to_vec()), ever), until_120);
    assert_eq!(query_rows(&state, "minutes", first("", 5), (i64::MIN, 60)), []);
}

type QueriedEntry<V> = (Option<(i64, i64)>, Option<V>, i64);

/// The queryable entries of a key: the bounds of each window, if any, with the value and its timestamp.
fn entries_of<S: Readable<Kept: Clone>>(store: &S, key: &str) -> Vec<QueriedEntry<S::Kept>> {
    let mut values = Vec::new();
    store.values(key.as_bytes(), &mut |span, state, time| {
        let window = span.window().map(|window| (window.start.0, window.end.0));
        values.push((window, state.cloned(), time));
    });
    let mut keys = 0;
    store.keys(&mut |other, _| keys += usize::from(other == key.as_bytes()));
    assert_eq!(keys, values.len());
    values
}

#[test]
fn queries_return_open_windows_and_row_history() {
    let mut rows = VersionedTable::<Utf8, i64>::new(1, 100);
    for (time, row) in [(10, Some(1)), (20, None)] {
        rows.change("a", time, row);
    }
    assert_eq!(entries_of(&rows, "a"), [(None, Some(1), 10), (None, None, 20)]);

    let mut sessions = Sessions::<Utf8, i64>::new(1, SessionWindows { gap: 5, grace: 0 });
    let mut sliding = Sliding::<Utf8, i64>::new(1, SlidingWindows { reach: 10, grace: 0 });
    for (key, time) in [("a", 30), ("a", 33), ("a", 60), ("b", 62)] {
        for window in sessions.of(key, time, |all, one| *all += one) {
            sessions.update(key, window, time, |count| *count += 1);
        }
        for window in sliding.of(key, time) {
            sliding.update(key, window, time, |count| *count += 1);
        }
        sessions.keep();
        sliding.keep();
    }
    assert_eq!(entries_of(&sessions, "a"), [(Some((60, 61)), Some(1), 60)]);
    // The window from 50 is closed, but retained to seed later ones.
    assert_eq!((entries_of(&sliding, "a"), entries_of(&sliding, "b")), (vec![], vec![(Some((52, 63)), Some(1), 62)]));
}

/// Sums all sales of a key, and writes nothing.
fn count(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    output.count(0);
    state.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_answers_queries_between_records_and_while_idle() {
    let (queries, metrics) = (Arc::new(Queries::default()), Metrics::new());
    let resources = StreamResources {
        engine: TaskResources { metrics: Arc::clone(&metrics), stages: &["totals"], ..TaskResources::default() },
        changelogs: Changelogs::Memory(MemoryChangelogs::default()),
        ends: Arc::new(super::watermark::ends::Ends::new(Default::default(), 0)),
        horizon: crate::record::time::EventTimeLimit::UNLIMITED,
        queries: Arc::clone(&queries),
        calls: None,
    };
    let task_context = TaskContext::with_defaults(crate::testing::context(INFO), Metrics::new().consumed(SALES.name()));
    let route = TaskFactory::new(3, SubTopology::<SalesState>::new().input(SALES, count).stages).route(0, resources);
    let ((records, record_queue), partition_state) = (unbounded_channel(), Arc::new(PartitionState::new(7)));
    let task = route.spawn(
        Arc::clone(&partition_state),
        RecordQueue::Given(record_queue, None),
        Arc::new(task_context),
        &Handle::current(),
    );
    while queries.open_partitions(3) != [7] {
        yield_now().await;
    }
    let wanted = QueryFilter { stage: "totals", keys: Keys::One(b"eu".to_vec()), time: (i64::MIN, i64::MAX) };
    let total = || {
        let mut results = block_in_place(|| queries.query_tasks(3, &[6, 7], Some(&wanted)));
        let (_, rows) = results.pop().and_then(|result| result.found.ok()).expect("the task answers");
        let emitted = rows.into_iter().next().and_then(|row| row.value);
        emitted.map_or(0, |value| i64::from_be_bytes(value.try_into().expect("it is a long")))
    };
    let mut last = 0;
    for value in 1..=100_i64 {
        let (key, sold) = (Some(b"eu".to_vec()), Some(value.to_be_bytes().to_vec()));
        records
            .send(OwnedRecord { offset: value, key, value: sold, ..OwnedRecord::default() })
            .expect("the task takes records");
        let emitted = total();
        assert!((last..=value * (value + 1) / 2).contains(&emitted), "{emitted} after {last}");
        last = emitted;
    }
    while total() < 5050 {
        yield_now().await;
    }
    partition_state.halt();
    task.await.expect("it ends");
    let text = metrics.text();
    assert!(text.contains("topology_stage_records_total{stage=\"totals\"} 100\n"), "{text}");
    assert!(queries.open_partitions(3).is_empty(), "nobody answers any more");
}

#[test]
fn totals_continue_after_every_restart() {
    let mut harness = harness();
    for (time, key, value) in [(5, "eu", 10), (3, "eu", 20), (9, "us", 1)] {
        assert_eq!(harness.send_at(time, &SALES, key, &value), Outcome::Done);
    }
    let expected = [("eu".to_owned(), 10, 5), ("eu".to_owned(), 30, 5), ("us".to_owned(), 1, 9)];
    assert_eq!(written(&mut harness, &TOTALS), expected);
}

#[test]
fn a_window_emits_its_value_once_when_it_closes() {
    let mut harness = harness();
    for (time, value) in [(5, 1), (59, 2), (69, 4), (12, 8), (70, 16), (12, 32), (200, 64)] {
        harness.send_at(time, &SALES, "eu", &value);
    }
    // The record at 12 arrived after 70, so it was late.
    assert_eq!(written(&mut harness, &MINUTES), [("eu@0".to_owned(), 11, 59), ("eu@60".to_owned(), 20, 70)]);
}

#[test]
fn a_record_that_fails_changes_nothing() {
    let mut harness = harness();
    harness.send_at(5, &SALES, "eu", &1);
    assert_eq!(harness.send_at(500, &SALES, "eu", &13), Outcome::Skipped);
    harness.send_at(6, &SALES, "eu", &2);
    assert_eq!(written(&mut harness, &TOTALS).last(), Some(&("eu".to_owned(), 3, 6)));
    // The failed record has not closed any window either.
    assert_eq!(written(&mut harness, &MINUTES), []);
    harness.send_at(70, &SALES, "eu", &4);
    assert_eq!(written(&mut harness, &MINUTES), [("eu@0".to_owned(), 3, 6)]);
}

struct Offers(Timers<Utf8, i64>);

impl State for Offers {
    fn new() -> Self {
        Self(Timers::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("offers-changelog", &mut self.0);
    }
}

/// An offer whose timer fails when it fires.
fn offer(key: &str, end: &i64, Offers(offers): &mut Offers, output: &mut Output) -> Result<(), HandlerError> {
    offers.pass(output.time());
    if offers.next_due()?.is_some() {
        return Err(HandlerError::reject("no offer ends"));
    }
    let mut turn = offers.turn::<()>(key, output.time());
    turn.stage.wake_at(*end);
    offers.put(key, turn);
    Ok(())
}

#[test]
fn no_record_is_skipped_because_a_timer_fails() {
    let mut harness = Harness::from(processor(SubTopology::new().input(SALES, offer)));
    assert_eq!(harness.send_at(0, &SALES, "tea", &10), Outcome::Done);
    let Outcome::Stopped(reason) = harness.send_at(20, &SALES, "rice", &30) else { panic!("it goes on") };
    let expected = "a timer for 1970-01-01T00:00:00.010Z fired before it and failed: no offer ends";
    assert!(reason.contains(expected), "{reason}");
}

/// Shelves, and how many pieces each article has on them.
struct Stock {
    shelves: Table<Utf8, (String, i64)>,
    pieces: Table<Utf8, Sum<i64>>,
}

impl State for Stock {
    fn new() -> Self {
        Self { shelves: Table::new(1), pieces: Table::new(2) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("shelves-changelog", &mut self.shelves);
        visit("pieces-changelog", &mut self.pieces);
    }
}

type Shelf = (String, i64);

const SHELVES: Topic<Utf8, Nullable<Utf8>> = Topic::new("shelves");

/// Stores a row such as `tea 5` in the table of shelves.
fn shelf(
    key: &str,
    row: &Option<String>,
    stock: &mut Stock,
    output: &mut Output,
) -> Result<Change<Shelf>, HandlerError> {
    let row = row.as_ref().and_then(|row| row.split_once(' '));
    let row = row.map(|(article, pieces)| Ok::<_, HandlerError>((article.to_owned(), pieces.parse()?))).transpose()?;
    Ok(stock.shelves.change(key, output.time(), row))
}

/// Also sums the pieces of each article.
fn pieces(key: &str, row: &Option<String>, stock: &mut Stock, output: &mut Output) -> Result<(), HandlerError> {
    shelf(key, row, stock, output)?.by(|(article, _)| article.clone()).try_for_each(|(article, change)| {
        let updated = stock.pieces.update_by(&article, output.time(), &change, |sum| {
            change.old.iter().for_each(|(_, pieces)| sum.remove(*pieces));
            change.new.iter().for_each(|(_, pieces)| sum.add(*pieces));
        });
        let Some((sum, _)) = updated else { return Err(unknown_row("pieces")) };
        output.send(&TOTALS, &article, &sum.value())
    })
}

#[test]
fn an_aggregate_cannot_retract_a_row_that_is_older_than_it() {
    let table = |key: &str, row: &Option<String>, stock: &mut Stock, output: &mut Output| {
        shelf(key, row, stock, output).map(drop)
    };
    let mut before = Harness::from(processor(SubTopology::new().input(SHELVES, table)));
    before.send(&SHELVES, "a1", &Some("tea 5".to_owned()));
    let mut after = Harness::from(processor(SubTopology::new().input(SHELVES, pieces)).sink(TOTALS));
    after.remember(&before);
    assert_eq!(after.send(&SHELVES, "a1", &Some("tea 3".to_owned())), Outcome::Skipped);
    assert_eq!(written(&mut after, &TOTALS), []);
    for row in ["rice 5", "rice 3"] {
        assert_eq!(after.send_at(0, &SHELVES, "a2", &Some(row.to_owned())), Outcome::Done);
    }
    assert_eq!(written(&mut after, &TOTALS), [("rice".to_owned(), 5, 0), ("rice".to_owned(), 3, 0)]);
}

/// An aggregate that appends this many characters; a negative number clears it with an event of that size.
struct Notebook;

impl Decider for Notebook {
    type Id = str;
    type State = String;
    type Command = i64;
    type Event = String;

    fn decide(_: &str, _: Option<&String>, letters: &i64) -> Result<Vec<String>, Rejection> {
        let letter = if *letters < 0 { "-" } else { "x" };
        Ok(vec![letter.repeat(usize::try_from(letters.abs()).map_err(|error| error.to_string())?)])
    }

    fn evolve(text: Option<String>, event: &String) -> String {
        if event.starts_with('-') { String::new() } else { text.unwrap_or_default() + event }
    }
}

struct Notebooks(Table<Utf8, AggregateState<String>>);

impl State for Notebooks {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("notebooks-changelog", &mut self.0);
    }
}

const PAGES: Topic<Utf8, Utf8> = Topic::new("pages");

fn note(key: &str, letters: &i64, notebooks: &mut Notebooks, output: &mut Output) -> Result<(), HandlerError> {
    let mut events = decide::<Notebook, _>(&mut notebooks.0, key, letters, output).into_iter();
    events.try_for_each(|(version, event)| output.of_version(version, |output| output.send(&PAGES, key, &event)))
}

#[test]
fn a_command_is_rejected_if_its_state_or_event_is_too_large() {
    let part = SubTopology::<Notebooks>::new().input(SALES, note);
    let mut harness = Harness::from(Processor::new(INFO, "notebooks").part(part).commands(SALES).sink(PAGES));
    for letters in [600_000, 600_000, -1_100_000, 5] {
        assert_eq!(harness.send(&SALES, "ada", &letters), Outcome::Done);
    }
    let [state, event] = harness.rejections().try_into().expect("two are refused");
    assert!(state.contains("would grow to 1200") && event.contains("`pages` did not accept"), "{state}\n{event}");
    let pages = harness.written(&PAGES);
    let pages = pages.iter().map(|page| (page.headers.get_str("topology-version"), page.value.len()));
    assert_eq!(pages.collect::<Vec<_>>(), [(Some("1"), 600_000), (Some("2"), 5)]);
}
