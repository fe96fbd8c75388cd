//! Tests of verdicts, time lag and rates.

use provision::observed::PartitionLag;

use super::*;

/// A group with two members and one partition, polled every two seconds at these committed and end offsets.
fn history_of(positions: impl IntoIterator<Item = (i64, i64)>) -> (History, GroupStatus) {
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
    let (history, status) = history_of(positions);
    history.verdict(&status)
}

#[test]
fn a_group_with_bounded_lag_keeps_up() {
    assert_eq!(verdict((0..40).map(|poll| (poll * 10, poll * 10 + 7))), Verdict::KeepsUp);
    assert_eq!(verdict((0..40).map(|poll| (poll * 10, 1_000))), Verdict::KeepsUp, "it catches up");
    assert_eq!(verdict((0..40).map(|poll| (poll * 10, poll * 11 + 2))), Verdict::KeepsUp, "it is late by seconds");
    assert_eq!(verdict([(5, 6); 40]), Verdict::KeepsUp, "the end of a transaction is not a record");
    assert_eq!(verdict([(5, 9); 10]), Verdict::KeepsUp, "20 s of one record are not yet a stall");
}

#[test]
fn each_kind_of_lag_has_its_own_verdict() {
    assert_eq!(verdict([(5, 9); 40]), Verdict::Stalled);
    assert_eq!(verdict((0..40).map(|poll| (poll * 10, poll * 30))), Verdict::FallsBehind);
    assert_eq!(verdict((0..40).map(|poll| (if poll == 30 { 0 } else { poll }, 40))), Verdict::Rewound);
    let (history, status) = history_of([(5, 9)]);
    assert_eq!(history.verdict(&GroupStatus { members: 0, ..status.clone() }), Verdict::Stopped);
    assert_eq!(History::default().verdict(&status), Verdict::Unknown);
}

#[test]
fn half_a_minute_without_progress_is_a_stall() {
    let works_then_stands = |polls: i64| verdict((0..40 + polls).map(|poll| (poll.min(39), 100)));
    assert_eq!((works_then_stands(14), works_then_stands(15)), (Verdict::KeepsUp, Verdict::Stalled));
}

#[test]
fn a_group_that_hangs_on_its_first_record_is_stalled() {
    let (mut history, mut status) = (History::default(), status(0, 9));
    status.partitions[0].committed = None;
    (0..16).for_each(|poll| history.add(1_000_000 + poll * 2_000, &status, &BTreeSet::new()));
    assert_eq!(history.verdict(&status), Verdict::Stalled);
}

#[test]
fn delayed_retries_are_not_a_stall() {
    let (mut history, status, delayed) = (History::default(), status(5, 9), BTreeSet::from(["orders".to_owned()]));
    (0..40).for_each(|poll| history.add(1_000_000 + poll * 2_000, &status, &delayed));
    assert_eq!((history.verdict(&status), history.age()), (Verdict::KeepsUp, None));
}

/// An hour of a group on twelve partitions. `position` maps a poll and a partition to the committed and end offsets.
fn with_twelve_partitions(position: impl Fn(i64, i32) -> (i64, i64)) -> History {
    let (mut history, mut group) = (History::default(), status(0, 0));
    for poll in 0..=360 {
        let partition = |partition| {
            let (committed, end) = position(poll, partition);
            PartitionLag { partition, ..status(committed, end).partitions.remove(0) }
        };
        group.partitions = (0..12).map(partition).collect();
        history.add(1_000_000 + poll.cast_unsigned() * 10_000, &group, &BTreeSet::new());
    }
    history
}

#[test]
fn time_lag_is_the_maximum_over_partitions() {
    let one_is_stuck =
        with_twelve_partitions(|poll, partition| (if partition == 7 { 0 } else { poll * 10 }, poll * 10));
    assert_eq!(one_is_stuck.age(), Some(Age { milliseconds: 3_590_000, is_lower_bound: false }));
    let ends_of_transactions =
        with_twelve_partitions(|poll, partition| (5, if (poll, partition) == (360, 7) { 9 } else { 6 }));
    assert_eq!(ends_of_transactions.age(), Some(Age { milliseconds: 0, is_lower_bound: false }));
    let half_as_fast =
        with_twelve_partitions(|poll, partition| (if partition == 7 { poll * 5 } else { poll * 10 }, poll * 10));
    let minutes = half_as_fast.age().map(|age| age.milliseconds / 60_000);
    assert!(matches!(minutes, Some(25..=30)), "{minutes:?} of 30");
}

#[test]
fn a_rewind_before_the_window_is_ignored() {
    let rewound_then_well = (0..40).map(|poll| (if poll == 2 { 0 } else { poll }, 40));
    assert_eq!(verdict(rewound_then_well), Verdict::KeepsUp);
}

#[test]
fn time_lag_is_the_age_of_the_oldest_unconsumed_record() {
    let (history, _) = history_of((0..40).map(|poll| (poll.min(10), poll)));
    assert_eq!(history.age(), Some(Age { milliseconds: 27 * 2_000, is_lower_bound: false }));
    let (history, _) = history_of([(5, 9); 40]);
    assert_eq!(history.age(), Some(Age { milliseconds: 39 * 2_000, is_lower_bound: true }));
    let (history, _) = history_of([(9, 9); 40]);
    assert_eq!(history.age(), None);
}

#[test]
fn time_lag_restarts_when_a_topic_is_recreated() {
    let (history, _) = history_of((0..40).map(|poll| if poll < 20 { (500, 900) } else { (5, 9) }));
    assert_eq!(history.age(), Some(Age { milliseconds: 19 * 2_000, is_lower_bound: true }));
}

#[test]
fn rates_cover_the_last_minute() {
    let rates = |positions: Vec<(i64, i64)>| history_of(positions).0.rates("orders");
    let known = |written: &str, handled: &str| Some(Rates { written: written.to_owned(), handled: handled.to_owned() });
    assert_eq!(rates((0..60).map(|poll| (poll * 10, poll * 500)).collect()), known("250/s", "5/s"));
    assert_eq!(rates((0..31).map(|poll| (0, poll / 10)).collect()), known("3/min", "0/min"));
    assert_eq!(rates(vec![(5, 9)]), None);
}

#[test]
fn a_day_of_history_takes_less_than_eight_kilobytes() {
    let (history, _) = history_of((0..60 * 30 * 25).map(|poll| (poll, poll)));
    assert_eq!(history.recent().points().count(), 301);
    assert_eq!(history.day().points().count(), 24 * 20 + 1);
    let bytes = history.recent.heap_bytes() + history.day.heap_bytes();
    assert!(bytes < 8_000, "a thousand groups take {bytes} kB");
}
