//! Tests of the order and the persistence of timers.

use super::*;
use crate::schema::format::Utf8;

type Counts = Timers<Utf8, i64>;

/// Calls a function that counts its calls, and sets the timer to the result of `timer`.
fn call(timers: &mut Counts, key: &str, time: i64, timer: impl FnOnce() -> Option<i64>) {
    let mut turn = timers.turn::<()>(key, time);
    *turn.value.get_or_insert_default() += 1;
    turn.stage.timers.set(key_state::UNNAMED, timer());
    timers.put(key, turn);
}

/// Processes a record whose call sets a timer. Returns the timers that fire before it; `again` computes the next
/// time of each.
fn handle(
    timers: &mut Counts,
    (key, time, timer): (&str, i64, Option<i64>),
    again: fn(i64) -> Option<i64>,
) -> Vec<(String, i64)> {
    let mut firings = Vec::new();
    timers.pass_record(key, time);
    while let Some(due) = timers.next_due().expect("no timer repeats endlessly") {
        call(timers, &due.key, due.time, || again(due.time));
        firings.push((due.key, due.time));
    }
    call(timers, key, time, || timer);
    firings
}

fn record(timers: &mut Counts, key: &str, time: i64, timer: Option<i64>) -> Vec<(String, i64)> {
    let firings = handle(timers, (key, time, timer), |_| None);
    timers.keep();
    firings
}

fn firings(expected: &[(&str, i64)]) -> Vec<(String, i64)> {
    expected.iter().map(|(key, time)| ((*key).to_owned(), *time)).collect()
}

fn restarted(timers: &mut Counts) -> Counts {
    let mut new = Counts::new(1);
    timers.changes(&mut |key, value, time| new.restore(key, value, time).expect("the fingerprint is the same"));
    new
}

#[test]
fn timers_fire_once_in_order_before_the_record_that_reaches_them() {
    let mut timers = Counts::new(1);
    assert_eq!(record(&mut timers, "a", 0, Some(20)), []);
    assert_eq!(record(&mut timers, "b", 1, Some(10)), []);
    assert_eq!(record(&mut timers, "c", 9, None), []);
    assert_eq!(record(&mut timers, "c", 20, None), firings(&[("b", 10), ("a", 20)]));
    assert_eq!(record(&mut timers, "c", 30, None), []);
}

#[test]
fn a_record_ahead_of_the_watermark_fires_only_its_own_timer() {
    let mut timers = Counts::new(1);
    timers.advance(0);
    record(&mut timers, "a", 0, Some(10));
    record(&mut timers, "b", 0, Some(5));
    assert_eq!(record(&mut timers, "a", 20, Some(30)), firings(&[("a", 10)]));
    assert_eq!(record(&mut timers, "a", 29, Some(39)), []);
}

#[test]
fn setting_a_timer_again_replaces_its_time() {
    let mut timers = Counts::new(1);
    record(&mut timers, "a", 0, Some(10));
    record(&mut timers, "a", 1, Some(15));
    record(&mut timers, "b", 2, Some(10));
    record(&mut timers, "b", 3, None);
    assert_eq!(record(&mut timers, "c", 12, None), []);
    assert_eq!(record(&mut timers, "c", 20, None), firings(&[("a", 15)]));
    assert_eq!(timers.queue.order.first(), None);
}

#[test]
fn a_timer_that_is_set_again_catches_up_among_the_others() {
    let mut timers = Counts::new(1);
    record(&mut timers, "a", 0, Some(10));
    record(&mut timers, "b", 0, Some(15));
    let each_ten = |time| Some(time + 10);
    let all = handle(&mut timers, ("c", 30, None), each_ten);
    assert_eq!(all, firings(&[("a", 10), ("b", 15), ("a", 20), ("b", 25), ("a", 30)]));
}

#[test]
fn a_timer_in_the_past_fires_with_the_next_record() {
    let mut timers = Counts::new(1);
    assert_eq!(record(&mut timers, "a", 50, Some(5)), []);
    // The record is late, and the firing timer is set to the same time again.
    assert_eq!(handle(&mut timers, ("b", 20, None), Some), firings(&[("a", 5)]));
    timers.keep();
    assert_eq!(record(&mut timers, "b", 20, None), firings(&[("a", 5)]));
    assert_eq!(record(&mut timers, "b", 20, None), []);
}

#[test]
fn a_failed_record_neither_fires_nor_sets_a_timer() {
    let mut timers = Counts::new(1);
    record(&mut timers, "a", 0, Some(10));
    assert_eq!(handle(&mut timers, ("b", 99, Some(100)), |time| Some(time + 50)), firings(&[("a", 10), ("a", 60)]));
    timers.undo();
    assert_eq!((timers.len(), timers.clock.now()), (1, 0));
    assert_eq!(record(&mut timers, "c", 200, None), firings(&[("a", 10)]));
    assert_eq!(timers.turn::<()>("a", 200).value, Some(2));
}

#[test]
fn values_timers_and_the_clock_are_restored() {
    let mut timers = Counts::new(1);
    record(&mut timers, "", 0, Some(60));
    record(&mut timers, "a", 1, None);
    let mut timers = restarted(&mut timers);
    assert_eq!((timers.len(), timers.turn::<()>("a", 1).value), (2, Some(1)));
    // A record that stores nothing still advances the clock.
    timers.pass(50);
    timers.forget("a");
    timers.keep();
    let later = restarted(&mut timers);
    assert_eq!((later.len(), later.clock.now()), (0, 50));
    assert_eq!(record(&mut timers, "b", 60, None), firings(&[("", 60)]));
}

#[test]
fn an_endlessly_repeating_timer_fails_the_record() {
    let mut timers = Counts::new(1);
    record(&mut timers, "a", 0, Some(1));
    timers.pass(i64::MAX);
    timers.queue.changed.insert(b"a".as_slice().into(), MAX_FIRINGS - 2);
    let error = loop {
        match timers.next_due() {
            Ok(due) => call(&mut timers, "a", 0, || due.map(|due| due.time + 1)),
            Err(error) => break error,
        }
    };
    assert!(!error.is_retryable() && error.to_string().contains("1970-01-01T00:00:00.003Z"), "{error}");
    timers.undo();
    assert_eq!(record(&mut timers, "b", 1, None), firings(&[("a", 1)]));
}

/// Fires the timers that are due at `time`. Each call can change the timers.
fn fire(timers: &mut Counts, time: i64, call: fn(&mut ProcessContext<()>)) -> Vec<(String, i64)> {
    let mut fired = Vec::new();
    timers.pass_record("a", time);
    while let Some(due) = timers.next_due().expect("no timer repeats endlessly") {
        let mut turn = timers.turn(&due.key, due.time);
        fired.push((turn.stage.fired_timer().expect("a timer fires").to_owned(), due.time));
        call(&mut turn.stage);
        timers.put(&due.key, turn);
    }
    fired
}

fn with_named(named: &[(&str, i64)]) -> Counts {
    let mut timers = Counts::new(1);
    let mut turn = timers.turn::<()>("a", 0);
    for (name, time) in named {
        turn.stage.set_named_timer(name, *time);
    }
    timers.put("a", turn);
    timers.keep();
    timers
}

#[test]
fn named_timers_fire_by_time_and_name_after_a_restart_and_a_rollback() {
    let mut timers = restarted(&mut with_named(&[("ship", 10), ("pay", 10), ("", 10), ("remind", 5), ("close", 30)]));
    let expected = firings(&[("remind", 5), ("", 10), ("pay", 10), ("ship", 10)]);
    assert_eq!(fire(&mut timers, 20, |_| {}), expected);
    timers.undo();
    assert_eq!(fire(&mut timers, 20, |_| {}), expected);
    timers.keep();
    timers.forget("a");
    assert_eq!((timers.len(), timers.queue.order.first()), (0, None));
}

#[test]
fn a_timer_can_cancel_another_of_the_same_time() {
    let mut timers = with_named(&[("pay", 10), ("ship", 10), ("track", 10)]);
    assert_eq!(fire(&mut timers, 10, |stage| stage.cancel_named_timer("ship")), firings(&[("pay", 10), ("track", 10)]));
}

#[test]
fn a_timer_that_is_set_in_the_past_does_not_delay_the_others() {
    let mut timers = with_named(&[("again", 10), ("pay", 10), ("ship", 15)]);
    let fired = fire(&mut timers, 20, |stage| stage.set_named_timer("again", 10));
    assert_eq!(fired, firings(&[("again", 10), ("pay", 10), ("ship", 15)]));
}

#[test]
fn a_record_ahead_of_the_watermark_fires_all_earlier_timers_of_its_key() {
    let mut timers = with_named(&[("pay", 10), ("ship", 10), ("remind", 5), ("close", 30)]);
    timers.advance(1);
    assert_eq!(fire(&mut timers, 20, |_| {}), firings(&[("remind", 5), ("pay", 10), ("ship", 10)]));
}

#[test]
fn a_key_without_named_timers_is_stored_in_format_1() {
    let mut timers = Counts::new(1);
    timers.restore(b"a\0", Some(b"\0\0\0\x01\x02\x14\x02\x06"), 0).expect("it is format 1");
    let mut values = Vec::new();
    timers.all(&mut |_, value, _| values.extend(value.map(<[u8]>::to_vec)));
    assert_eq!(values[0], b"\0\0\0\x01\x02\x14\x02\x06");
    assert_eq!(fire(&mut timers, 10, |_| {}), firings(&[("", 10)]));
}

#[test]
fn tombstones_keep_their_place_among_the_values() {
    let mut store = Timers::<Utf8, i64>::new(1);
    let mut turn = store.turn::<i64>("a", 0);
    let expected = [None, Some(1), None, None, Some(2), Some(3), None];
    for record in expected {
        match record {
            Some(value) => turn.stage.send(value),
            None => turn.stage.send_tombstone(),
        }
    }
    assert_eq!(turn.stage.sent(), [1, 2, 3]);
    assert_eq!(turn.stage.sent_records().map(Option::<&i64>::copied).collect::<Vec<_>>(), expected);
    assert_eq!(store.finish("a", turn).collect::<Vec<_>>(), expected);
}
