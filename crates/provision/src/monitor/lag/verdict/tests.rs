//! Tests of statuses and time lag, on a simulated clock.

use std::sync::Arc;

use super::*;
use crate::monitor::lag::backlog::{NextRecord, PartitionOwner};

const START: u64 = 1_800_000_000_000;
const POLL_MS: u64 = 2_000;
const DAY_MS: u64 = 86_400_000;

/// A group with one member and one partition, on which every offset is a record with this timestamp.
fn group(committed: i64, end: i64, timestamp_ms: Option<u64>) -> (GroupStatus, Backlog) {
    let lag = u64::try_from(end - committed).ok();
    let partition =
        PartitionLag { topic: "orders".to_owned(), partition: 0, committed: Some(committed), end: Some(end), lag };
    let (group, state) = ("billing".to_owned(), "Stable".to_owned());
    let status = GroupStatus {
        group,
        state,
        members: 1,
        consumers: Vec::new(),
        partitions: vec![partition],
        lag,
        problem: None,
    };
    (
        status,
        Backlog {
            next: (committed < end).then_some(NextRecord { offset: committed, timestamp_ms }),
            ..Backlog::default()
        },
    )
}

/// The assessment of each poll. `poll` maps its number and its time to the group.
fn assess(polls: i64, delayed: &[&str], poll: impl Fn(i64, u64) -> (GroupStatus, Backlog)) -> Vec<GroupBacklog> {
    let (mut progress, delayed) = (Progress::default(), delayed.iter().map(ToString::to_string).collect());
    let assess = |number: i64| {
        let at = START + number.unsigned_abs() * POLL_MS;
        let (status, backlog) = poll(number, at);
        let mut backlog = GroupBacklog::new(vec![backlog]);
        progress.assess(at, &status, &mut backlog, &delayed);
        backlog
    };
    (0..polls).map(assess).collect()
}

/// The successive statuses over 80 s, each with the second at which it begins.
fn verdicts(poll: impl Fn(i64, u64) -> (GroupStatus, Backlog)) -> Vec<(u64, Verdict)> {
    let mut verdicts: Vec<_> = (0..).step_by(2).zip(assess(40, &[], poll).iter().map(GroupBacklog::verdict)).collect();
    verdicts.dedup_by_key(|(_, verdict)| *verdict);
    verdicts
}

#[test]
fn one_record_that_waits_for_half_a_minute_is_a_stall() {
    assert_eq!(verdicts(|_, _| group(5, 6, Some(START))), [(0, Verdict::KeepsUp), (30, Verdict::Stalled)]);
    assert_eq!(verdicts(|_, _| group(5, 6, Some(START - DAY_MS))), [(0, Verdict::Unknown), (30, Verdict::Stalled)]);
    let delayed = assess(40, &["orders"], |_, _| group(5, 9, Some(START))).remove(39);
    assert_eq!((delayed.verdict(), delayed.time_lag()), (Verdict::KeepsUp, Some(Quantity::exact(0))));
}

#[test]
fn old_timestamps_do_not_make_a_group_fall_behind() {
    let slightly_slower = |poll, at| group(poll * 100, poll * 101 + 2, Some(at - DAY_MS));
    assert_eq!(verdicts(slightly_slower), [(0, Verdict::Unknown), (2, Verdict::KeepsUp)]);
    assert_eq!(assess(9, &[], slightly_slower)[8].time_lag(), Some(Quantity::exact(DAY_MS)));
    let too_slow = verdicts(|poll, at| group(poll * 10, poll * 30, Some(at)));
    assert_eq!(too_slow, [(0, Verdict::KeepsUp), (40, Verdict::FallsBehind)]);
    assert_eq!(verdicts(|poll, at| group(poll * 10, 1_000, Some(at))), [(0, Verdict::KeepsUp)], "it catches up");
}

#[test]
fn a_future_or_absent_timestamp_gives_the_observed_wait() {
    for timestamp in [None, Some(START + DAY_MS), Some(START + 60_000)] {
        let polls = assess(40, &[], |_, _| group(5, 9, timestamp));
        assert_eq!((polls[0].time_lag(), polls[39].time_lag()), (None, Some(Quantity::at_least(78_000))));
    }
}

#[test]
fn a_rewind_is_reported_for_a_minute() {
    let rewound = verdicts(|poll, at| group(if poll == 2 { 0 } else { poll }, 40, Some(at)));
    assert_eq!(rewound, [(0, Verdict::KeepsUp), (4, Verdict::Rewound), (64, Verdict::KeepsUp)]);
}

#[test]
fn the_end_of_a_long_transaction_is_no_stall() {
    let blocked = verdicts(|poll, _| {
        let (mut status, backlog) = group(5, 9, Some(START));
        if poll >= 30 {
            return (status, backlog);
        }
        status.partitions[0].lag = Some(0);
        (status, Backlog { pending_offsets: 4, ..Backlog::default() })
    });
    assert_eq!(blocked, [(0, Verdict::Unknown), (30, Verdict::Blocked), (60, Verdict::KeepsUp)]);
}

#[test]
fn a_new_consumer_has_half_a_minute_for_its_first_commit() {
    let uncommitted = verdicts(|_, _| {
        let (mut status, backlog) = group(0, 9, Some(START));
        status.partitions[0].committed = None;
        let (client_id, host, member_id) = Default::default();
        let owner = Some(Arc::new(PartitionOwner { client_id, host, member_id, instance_id: None }));
        (status, Backlog { owner, ..backlog })
    });
    assert_eq!(uncommitted, [(0, Verdict::KeepsUp), (30, Verdict::Uncommitted)]);
}

#[test]
fn offsets_that_cannot_be_read_are_neither_a_stall_nor_healthy() {
    let unreadable =
        Backlog { accuracy: Accuracy::AtMost, problem: Some(ReadProblem::Unauthorized), ..Backlog::default() };
    for members in [0, 1] {
        let poll = |_, _| (GroupStatus { members, ..group(5, 9, None).0 }, unreadable.clone());
        assert_eq!(verdicts(poll), [(0, Verdict::Unknown)]);
    }
}

#[test]
fn a_failed_poll_does_not_end_the_wait_for_a_transaction() {
    let blocked = |failing: std::ops::Range<i64>, lag| {
        verdicts(|poll, _| {
            let (mut status, _) = group(5, 9, None);
            if failing.contains(&poll) {
                status.partitions[0].lag = lag;
                return (status, Backlog { problem: Some(ReadProblem::Unavailable), ..Backlog::default() });
            }
            status.partitions[0].lag = Some(0);
            (status, Backlog { pending_offsets: 4, ..Backlog::default() })
        })
    };
    for lag in [None, Some(4)] {
        let resumed = [(0, Verdict::Unknown), (30, Verdict::Blocked), (40, Verdict::Unknown), (50, Verdict::Blocked)];
        assert_eq!(blocked(20..25, lag), resumed);
        assert_eq!(blocked(0..5, lag), [(0, Verdict::Unknown), (40, Verdict::Blocked)]);
    }
}

#[test]
fn offsets_that_cannot_be_read_but_grow_without_a_commit_are_a_problem() {
    let unreadable =
        Backlog { accuracy: Accuracy::AtMost, problem: Some(ReadProblem::Unauthorized), ..Backlog::default() };
    for (members, verdict) in [(0, Verdict::Stopped), (1, Verdict::Stalled)] {
        let end = |poll| if poll < 20 { 6 } else { 9 };
        let poll = |poll, _| (GroupStatus { members, ..group(5, end(poll), None).0 }, unreadable.clone());
        assert_eq!(verdicts(poll).last(), Some(&(70, verdict)));
    }
}

#[test]
fn a_group_that_commits_once_a_minute_is_judged_by_that_interval() {
    // 10 records arrive for each poll, and every 30th poll sees a commit.
    let verdicts = |records_per_commit: i64| {
        let mut progress = Progress::default();
        progress.set_commit_interval(Duration::from_mins(1));
        let verdict = |poll: i64| {
            let (at, (status, backlog)) =
                (START + poll.unsigned_abs() * POLL_MS, group(poll / 30 * records_per_commit, poll * 10, None));
            let mut backlog = GroupBacklog::new(vec![backlog]);
            progress.assess(at, &status, &mut backlog, &BTreeSet::new());
            backlog.verdict()
        };
        let mut verdicts: Vec<Verdict> = (0..300).map(verdict).collect();
        verdicts.dedup();
        verdicts
    };
    assert_eq!(verdicts(300), [Verdict::KeepsUp]);
    assert_eq!(verdicts(20), [Verdict::KeepsUp, Verdict::FallsBehind]);
    assert_eq!(verdicts(0), [Verdict::KeepsUp, Verdict::Stalled]);
}
