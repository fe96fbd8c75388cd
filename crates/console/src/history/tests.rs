//! Claims about verdicts, ages and rates.

use provision::observed::PartitionLag;

use super::*;

/// A group with two members that was here on its one partition: a look every two seconds.
fn seen(positions: impl IntoIterator<Item = (i64, i64)>) -> (History, GroupStatus) {
    let mut history = History::default();
    let mut status = status(0, 0);
    for (index, (committed, end)) in (0..).zip(positions) {
        status = self::status(committed, end);
        history.add(1_000_000 + index * 2_000, &status, &BTreeSet::new());
    }
    (history, status)
}

fn status(committed: i64, end: i64) -> GroupStatus {
    let lag = u64::try_from(end - committed).ok();
    let partition =
        PartitionLag { topic: "orders".to_owned(), partition: 0, committed: Some(committed), end: Some(end), lag };
    GroupStatus {
        group: "shop.billing".to_owned(),
        state: "Stable".to_owned(),
        members: 2,
        consumers: Vec::new(),
        partitions: vec![partition],
        lag,
        problem: None,
    }
}

fn verdict(positions: impl IntoIterator<Item = (i64, i64)>) -> Verdict {
    let (history, status) = seen(positions);
    history.verdict(&status)
}

#[test]
fn a_group_that_follows_what_is_written_keeps_up() {
    assert_eq!(verdict((0..40).map(|look| (look * 10, look * 10 + 7))), Verdict::KeepsUp);
    assert_eq!(verdict((0..40).map(|look| (look * 10, 1_000))), Verdict::KeepsUp, "it catches up");
    assert_eq!(verdict((0..40).map(|look| (look * 10, look * 11 + 2))), Verdict::KeepsUp, "it is late by seconds");
    assert_eq!(verdict([(5, 6); 40]), Verdict::KeepsUp, "the end of a transaction is no record");
    assert_eq!(verdict([(5, 9); 10]), Verdict::KeepsUp, "20 s of one record are no stall yet");
}

#[test]
fn a_group_that_does_not_keep_up_is_told_by_how() {
    assert_eq!(verdict([(5, 9); 40]), Verdict::Stalled);
    assert_eq!(verdict((0..40).map(|look| (look * 10, look * 30))), Verdict::FallsBehind);
    assert_eq!(verdict((0..40).map(|look| (if look == 30 { 0 } else { look }, 40))), Verdict::Rewound);
    let (history, status) = seen([(5, 9)]);
    assert_eq!(history.verdict(&GroupStatus { members: 0, ..status.clone() }), Verdict::Stopped);
    assert_eq!(History::default().verdict(&status), Verdict::Unknown);
}

#[test]
fn half_a_minute_without_progress_is_a_stall() {
    let works_then_stands = |looks: i64| verdict((0..40 + looks).map(|look| (look.min(39), 100)));
    assert_eq!((works_then_stands(14), works_then_stands(15)), (Verdict::KeepsUp, Verdict::Stalled));
}

#[test]
fn a_group_that_hangs_on_its_first_record_is_stalled() {
    let (mut history, mut status) = (History::default(), status(0, 9));
    status.partitions[0].committed = None;
    (0..16).for_each(|look| history.add(1_000_000 + look * 2_000, &status, &BTreeSet::new()));
    assert_eq!(history.verdict(&status), Verdict::Stalled);
}

#[test]
fn records_that_wait_for_their_next_try_are_no_stall() {
    let (mut history, status, delayed) = (History::default(), status(5, 9), BTreeSet::from(["orders".to_owned()]));
    (0..40).for_each(|look| history.add(1_000_000 + look * 2_000, &status, &delayed));
    assert_eq!((history.verdict(&status), history.age()), (Verdict::KeepsUp, None));
}

/// A group on twelve partitions for an hour: where it is on each, by the look and the partition.
fn on_twelve(position: impl Fn(i64, i32) -> (i64, i64)) -> History {
    let (mut history, mut group) = (History::default(), status(0, 0));
    for look in 0..=360 {
        let partition = |partition| {
            let (committed, end) = position(look, partition);
            PartitionLag { partition, ..status(committed, end).partitions.remove(0) }
        };
        group.partitions = (0..12).map(partition).collect();
        history.add(1_000_000 + look.cast_unsigned() * 10_000, &group, &BTreeSet::new());
    }
    history
}

#[test]
fn the_oldest_record_is_that_of_the_partition_that_has_waited_longest() {
    let one_is_stuck = on_twelve(|look, partition| (if partition == 7 { 0 } else { look * 10 }, look * 10));
    assert_eq!(one_is_stuck.age(), Some(Age { milliseconds: 3_590_000, is_at_least: false }));
    let ends_of_transactions = on_twelve(|look, partition| (5, if (look, partition) == (360, 7) { 9 } else { 6 }));
    assert_eq!(ends_of_transactions.age(), Some(Age { milliseconds: 0, is_at_least: false }));
    let half_as_fast = on_twelve(|look, partition| (if partition == 7 { look * 5 } else { look * 10 }, look * 10));
    let minutes = half_as_fast.age().map(|age| age.milliseconds / 60_000);
    assert!(matches!(minutes, Some(25..=30)), "{minutes:?} of 30");
}

#[test]
fn what_has_passed_does_not_count_any_more() {
    let rewound_then_well = (0..40).map(|look| (if look == 2 { 0 } else { look }, 40));
    assert_eq!(verdict(rewound_then_well), Verdict::KeepsUp);
}

#[test]
fn lag_is_told_as_time_too() {
    let (history, _) = seen((0..40).map(|look| (look.min(10), look)));
    assert_eq!(history.age(), Some(Age { milliseconds: 27 * 2_000, is_at_least: false }));
    let (history, _) = seen([(5, 9); 40]);
    assert_eq!(history.age(), Some(Age { milliseconds: 39 * 2_000, is_at_least: true }));
    let (history, _) = seen([(9, 9); 40]);
    assert_eq!(history.age(), None);
}

#[test]
fn lag_of_a_topic_that_was_made_anew_does_not_count_what_was_before() {
    let (history, _) = seen((0..40).map(|look| if look < 20 { (500, 900) } else { (5, 9) }));
    assert_eq!(history.age(), Some(Age { milliseconds: 19 * 2_000, is_at_least: true }));
}

#[test]
fn rates_are_those_of_the_last_minute() {
    let rates = |positions: Vec<(i64, i64)>| seen(positions).0.rates("orders");
    let known = |written: &str, handled: &str| Some(Rates { written: written.to_owned(), handled: handled.to_owned() });
    assert_eq!(rates((0..60).map(|look| (look * 10, look * 500)).collect()), known("250/s", "5/s"));
    assert_eq!(rates((0..31).map(|look| (0, look / 10)).collect()), known("3/min", "0/min"));
    assert_eq!(rates(vec![(5, 9)]), None);
}

#[test]
fn a_day_is_remembered_in_little_room() {
    let (history, _) = seen((0..60 * 30 * 25).map(|look| (look, look)));
    assert_eq!(history.recent().points().count(), 301);
    assert_eq!(history.day().points().count(), 24 * 20 + 1);
    let room = history.recent.room() + history.day.room();
    assert!(room < 8_000, "a thousand groups take {room} kB");
}
