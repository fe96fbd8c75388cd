//! A record from a producer whose clock is an hour ahead expires nothing, before or after a restore.

use super::*;
use crate::record::time;

const PRICES: Topic<Utf8, Long> = Topic::new("prices");
const REPARTITION: Topic<Utf8, Long> = Topic::new("prices-repartition");
const HISTORY: i64 = 1000;

fn ahead() -> i64 {
    time::now() + 3_600_000
}

struct Prices(VersionedTable<Utf8, i64>);

impl State for Prices {
    fn new() -> Self {
        Self(VersionedTable::new(1, HISTORY))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("prices-changelog", &mut self.0);
    }
}

/// Stores a positive price. For 0, writes the valid price, or -1 if there is none. A negative price is stored with a
/// future timestamp, like an aggregation result that inherits the timestamp of an earlier record.
fn price(key: &str, price: &i64, Prices(rows): &mut Prices, output: &mut Output) -> Result<(), HandlerError> {
    if *price == 0 {
        let valid = rows.get(key, output.time()).copied();
        return output.send(&TOTALS, key, &valid.unwrap_or(-1));
    }
    rows.change(key, if *price < 0 { ahead() } else { output.time() }, Some(*price));
    Ok(())
}

#[test]
fn a_row_that_is_ahead_does_not_expire_the_history_of_other_keys() {
    let new = |part: SubTopology<Prices>| processor(part).sink(TOTALS);
    let reading = |table| SubTopology::new().input(SALES, price).input(table, price);
    let shuffle =
        Shuffle { topic: REPARTITION.name(), writers: &[Writer { inputs: &["prices"], after: &[] }], is_timed: false };
    let forward = |key: &str, price: &i64, output: &mut Output| output.send(&REPARTITION, key, price);
    let repartitioned = new(reading(REPARTITION)).flow(PRICES, forward).repartition(REPARTITION).shuffle(shuffle);
    let flows = [
        (new(SubTopology::new().input(SALES, price)).table_input(SALES.name()), SALES),
        (new(reading(PRICES)).table_input(PRICES.name()), PRICES),
        (repartitioned.table_input(REPARTITION.name()), PRICES),
    ];
    let found = flows.map(|(processor, table)| {
        let (mut harness, start) = (Harness::with_wall_clock(processor), time::now() - 60_000);
        let mut price_after = |time: i64, key: &str, price: i64| {
            assert_eq!(harness.send_at(time, &table, key, &price), Outcome::Done);
            harness.send_at(start + 50, &SALES, "tea", &0);
            harness.written(&TOTALS).pop().map(|record| record.value)
        };
        let rows = [(start, "tea", 3), (start + 100, "tea", 4), (ahead(), "rice", 1), (start + 200, "salt", -1)];
        let later = [(start + 300, "oil", 1), (start + 100 + HISTORY, "oil", 2)];
        rows.into_iter().chain(later).filter_map(|(time, key, price)| price_after(time, key, price)).collect::<Vec<_>>()
    });
    assert_eq!(found, [[3, 3, 3, 3, 3, -1]; 3]);
}

/// One of each store that follows a watermark.
struct Stores {
    windows: Windows<Utf8, i64>,
    sessions: Sessions<Utf8, i64>,
    sliding: Sliding<Utf8, i64>,
    seen: Deduplicate<Utf8>,
    pairs: StreamJoin<Utf8, i64, i64>,
    held: SuppressBuffer<Utf8, i64>,
    timers: Timers<Utf8, i64>,
}

const CHANGELOGS: [&str; 7] = ["windows", "sessions", "sliding", "seen", "pairs", "held", "timers"];

impl State for Stores {
    fn new() -> Self {
        Self {
            windows: Windows::new(1, TimeWindows { size: 100, every: 100, grace: 0 }),
            sessions: Sessions::new(1, SessionWindows { gap: 100, grace: 0 }),
            sliding: Sliding::new(1, SlidingWindows { reach: 100, grace: 0 }),
            seen: Deduplicate::new(1, 100),
            pairs: StreamJoin::new(1, JoinWindow { before: 100, after: 100, grace: 0 }, Join::Inner),
            held: SuppressBuffer::new(1, SuppressConfig { wait: 100, most: usize::MAX }),
            timers: Timers::new(1),
        }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        let Self { windows, sessions, sliding, seen, pairs, held, timers } = self;
        let stores: [&mut dyn Store; 7] = [windows, sessions, sliding, seen, pairs, held, timers];
        CHANGELOGS.into_iter().zip(stores).for_each(|(changelog, store)| visit(changelog, store));
    }
}

/// Adds a record to every store, and writes the stream time of each.
fn store(key: &str, value: &i64, stores: &mut Stores, output: &mut Output) -> Result<(), HandlerError> {
    let (time, add) = (output.time(), |sum: &mut i64| *sum += value);
    for window in stores.windows.of(time) {
        stores.windows.update(key, window, time, add);
    }
    for window in stores.sessions.of(key, time, |all, one| *all += one) {
        stores.sessions.update(key, window, time, add);
    }
    for window in stores.sliding.of(key, time) {
        stores.sliding.update(key, window, time, add);
    }
    stores.seen.is_first(key, time);
    stores.pairs.left(key, time, *value).for_each(drop);
    stores.held.put_change(key, (), Change { old: None, new: Some(*value), time });
    stores.timers.pass_record(key, time);
    let mut turn = stores.timers.turn::<()>(key, time);
    turn.stage.wake_at(time + 100);
    stores.timers.put(key, turn).for_each(drop);
    let mut clocks = Vec::new();
    stores.each(&mut |changelog, store| clocks.extend(store.now().map(|now| (changelog, now))));
    clocks.into_iter().try_for_each(|(changelog, now)| output.send(&TOTALS, changelog, &now))
}

#[test]
fn a_record_that_is_ahead_advances_no_store_that_follows_a_watermark() {
    let watermark = |stage| {
        let changelog = Some(stage);
        Watermark { stage, changelog, inputs: &["sales"], delay: 0, after: &[], drops_late: false, fire: None }
    };
    let part =
        CHANGELOGS.into_iter().map(watermark).fold(SubTopology::new().input(SALES, store), SubTopology::watermark);
    let mut harness = Harness::with_wall_clock(processor(part).sink(TOTALS));
    for (time, key, expected) in [(1000, "tea", 1000), (ahead(), "rice", 1000), (1010, "tea", 1010)] {
        assert_eq!(harness.send_at(time, &SALES, key, &1), Outcome::Done);
        let clocks: Vec<_> = harness.written(&TOTALS).into_iter().map(|record| (record.key, record.value)).collect();
        assert_eq!(clocks, CHANGELOGS.map(|changelog| (changelog.to_owned(), expected)));
    }
}
