//! Rules that stream processors commonly break, and the tests that check each rule.
//!
//! | # | rule | tests (in `streams`, unless the path starts with another module, crate or test target) |
//! |---|---|---|
//! | 1 | a tumbling window accepts records until its end and its grace have passed | `a_window_is_open_until_its_grace_has_passed` |
//! | 2 | a sliding window includes its end | `sliding::a_sliding_window_accepts_records_until_its_grace_has_passed` |
//! | 3 | stream time is per operator | `records_dropped_upstream_do_not_advance_the_time_of_a_store` |
//! | 4 | lateness is decided separately for each hopping window | `a_late_record_counts_in_the_windows_that_are_open` |
//! | 5 | no window begins before 1970 | `window::no_window_begins_before_1970`, `sliding::records_before_the_end_of_the_first_window_share_it` |
//! | 6 | a session stays open for its gap as well as its grace | `sessions::a_late_record_counts_if_it_extends_an_open_session` |
//! | 7, 8 | a record that bridges sessions retracts them, merges them in order, and is added last | `sessions::a_bridging_record_merges_sessions_in_order_and_is_added_last` |
//! | 9, 10 | an outer join emits an unmatched record once, in order, when its grace period ends | `stream_join::unmatched_records_are_emitted_once_in_order_after_the_grace_period` |
//! | 11 | a join includes both ends of its window, which are mirrored for the other side | `stream_join::window_bounds_are_inclusive_and_mirrored_for_the_other_side` |
//! | 12 | records of the same key and time all count | `stream_join::records_of_the_same_key_and_time_all_count` |
//! | 13 | a result has the latest time of its inputs | `stream_join::a_pair_has_the_later_time`, `totals_continue_after_every_restart` |
//! | 14 | a table row does not join stream records that arrived before it | `kafka_streams::tables::stream_table_joins_match_kafka_streams` |
//! | 15 | records of co-partitioned topics are processed in event-time order | `pipelines::any_pipeline_equals_its_batch_reference_under_any_schedule` |
//! | 16 | the last row to arrive wins; in a versioned table, the row with the latest time | `the_last_row_to_arrive_wins`, `versioned_table::the_times_of_rows_decide_which_one_is_valid` |
//! | 17 | a null removes a row, and is an error where a value is needed | `end_to_end::manifest_tests`, the tests of `examples/warehouse` |
//! | 18 | a row that never existed emits nothing | `change::a_join_emits_nothing_without_an_old_or_new_row` |
//! | 19 | a row that no longer passes a filter is deleted | `change::a_filter_deletes_only_rows_that_passed_before` |
//! | 20 | a row is retracted from its old group before it is added to the new one | `change::a_regrouped_row_is_retracted_before_it_is_added` |
//! | 21 | a stale foreign-key response is dropped | `foreign_key_join::a_response_to_an_older_version_is_stale` |
//! | 22 | a final value is emitted once, after a restart too | `a_window_emits_its_value_once_when_it_closes` |
//! | 23 | suppressed updates need stream time to advance, by records or by `idle` | `suppress::nothing_is_emitted_while_stream_time_stands_still`, `the_last_window_closes_without_a_record_only_with_idle` |
//! | 24 | the size of a commit changes no final value | `key_value::emits_the_last_value_of_each_key_once`, and every comparison in `kafka_streams` |
//! | 25 | keys are partitioned as by the Java client | `librdkafka::partitions::partitions_match_the_java_partitioner` |
//! | 26 | the committed offset follows the last record read, despite gaps in the offsets | `sales::repartitioned_records_are_counted_once` |
//! | 27 | stream time is restored with the state | `late_records_stay_late_after_a_restart`, `stream_time_is_restored_even_if_no_value_carries_it` |
//! | 28, 29 | state is restored up to the end of its changelog, with exactly the committed changes | `faults::restored_state_has_only_committed_changes` |
//! | 30 | a record that fails leaves no trace | `a_record_that_fails_changes_nothing`, `faults::a_transaction_that_is_aborted_leaves_nothing_in_the_state` |
//! | 31, 33 | an instance that has lost a partition commits nothing for that partition | `faults::an_evicted_instance_commits_nothing`, `services::a_zombie_copier_writes_no_duplicates` |
//! | 32 | an instance commits everything before it releases a partition | `faults::revoking_one_partition_commits_the_output_of_all` |
//! | 34 | a reassigned partition resumes at its committed offset | `services::a_copier_recovers_promptly_after_losing_its_partitions`, `faults::a_partition_resumes_from_its_replica_at_the_last_commit` |
//! | 35 | a timer fires once; one that is set again catches up in order | `timers::timers_fire_once_in_order_before_the_record_that_reaches_them`, `timers::a_timer_that_is_set_again_catches_up_among_the_others` |
//! | 36 | closed windows are deleted from the changelog | `closed_windows_are_deleted_from_the_changelog` |
//! | 37 | an instance with a slow record stays in the group | `services::a_hanging_handler_is_reported_until_it_returns` |
//! | 38 | a duplicate is detected after a restart too | `dedupe::a_failed_record_is_not_recorded_as_seen` |
//! | 39 | a dead letter is committed with the offset of its record | `sales::a_failed_record_is_dead_lettered_once` |
//! | 40 | the topics of a flow keep record timestamps, whatever the cluster's default timestamp type | the lint `flow::append-time`, `provision::resource::topic::risk::configs::a_stricter_value_is_a_risk` |
//! | 41 | a transaction with a lost record is never committed | `faults::a_transaction_with_a_lost_record_is_not_committed`, `services::an_oversized_record_is_dead_lettered_in_a_transaction` |
//! | 42 | idle offsets are recommitted, which never moves them back | `faults::a_recommitted_offset_does_not_move_back`, `services::a_delayed_commit_does_not_rewind_revoked_partitions` |
//! | 43 | a late request does not act on a later transaction | `faults::a_late_request_does_not_act_on_a_later_transaction`, `services::late_requests` |
//!
//! Bad input that `lint` and `plan` cannot find:
//!
//! | input | tests |
//! |---|---|
//! | a record from 1970, or from next year | `a_record_from_1970_is_late_and_changes_nothing`, `sales::a_record_from_next_year_closes_no_window` |
//! | 100,000 open windows | `a_hundred_thousand_open_windows_are_restored` |
//! | state of an older flow | `sales::state_of_another_flow_stops_the_service_and_is_preserved` |
//! | a full disk | `disk::a_store_that_cannot_be_written_reports_that_and_retains_its_checkpoint`, [`simulation`] |
//! | a changelog that was deleted | `provision::engine::plan::empty_state_for_already_consumed_input_is_a_risk`; of an aggregate: `services::accounts_are_not_reset_when_their_changelog_is_lost` |
//!
//! [`simulation`]: super::simulation

use std::time::Duration;

use super::*;
use crate::streams::operator::aggregate::Count;

type Counts = Windows<Utf8, Count>;

/// The starts of the windows that accept a record with this event time.
fn taken(windows: &mut Counts, time: i64) -> Vec<i64> {
    let taken: Vec<Window> = windows.of(time).collect();
    for window in &taken {
        windows.update("a", *window, time, Count::add);
    }
    windows.keep();
    taken.into_iter().map(|window| window.start.0).collect()
}

/// Restores a new store from the changelog of another.
fn restart(store: &mut dyn Store, new: &mut dyn Store) {
    store.changes(&mut |key, value, time| new.restore(key, value, time).expect("the fingerprint is the same"));
}

#[test]
fn a_window_is_open_until_its_grace_has_passed() {
    for (now, expected) in [(14, vec![0]), (15, vec![])] {
        let mut windows = Counts::new(1, TimeWindows { size: 10, every: 10, grace: 5 });
        taken(&mut windows, now);
        assert_eq!(taken(&mut windows, 9), expected);
    }
}

#[test]
fn a_late_record_counts_in_the_windows_that_are_open() {
    let mut windows = Counts::new(1, TimeWindows { size: 10, every: 2, grace: 0 });
    taken(&mut windows, 24);
    // The record falls into the windows that start at 10, 12, 14, 16 and 18.
    assert_eq!(taken(&mut windows, 19), [16, 18]);
}

#[test]
fn records_dropped_upstream_do_not_advance_the_time_of_a_store() {
    let config = TimeWindows { size: 10, every: 10, grace: 0 };
    let (mut all, mut some) = (Counts::new(1, config), Counts::new(1, config));
    for (time, passes) in [(5, true), (50, false)] {
        taken(&mut all, time);
        if passes {
            taken(&mut some, time);
        }
    }
    assert_eq!((taken(&mut all, 7), taken(&mut some, 7)), (vec![], vec![0]));
}

#[test]
fn the_last_row_to_arrive_wins() {
    let mut rows = Table::<Utf8, i64>::new(1);
    rows.change("a", 10, Some(1));
    assert_eq!(rows.change("a", 5, Some(2)), Change { old: Some(1), new: Some(2), time: 5 });
    assert_eq!(rows.row("a"), Some((&2, 5)));
}

#[test]
fn late_records_stay_late_after_a_restart() {
    let config = TimeWindows { size: 10, every: 10, grace: 0 };
    let mut windows = Counts::new(1, config);
    taken(&mut windows, 5);
    taken(&mut windows, 50);
    let mut restored = Counts::new(1, config);
    restart(&mut windows, &mut restored);
    assert_eq!(taken(&mut restored, 7), [0; 0]);

    let gap = SessionWindows { gap: 10, grace: 0 };
    let mut sessions = Sessions::<Utf8, Count>::new(1, gap);
    for time in [50, 45] {
        let window = sessions.of("a", time, Count::merge).next().expect("it is not late");
        sessions.update("a", window, time, Count::add);
        sessions.keep();
    }
    let mut restored = Sessions::<Utf8, Count>::new(1, gap);
    restart(&mut sessions, &mut restored);
    assert_eq!(restored.of("b", 39, Count::merge).next(), None);

    // The last record in the changelog is out of order, and must not set the restored clock back.
    let within = JoinWindow { before: 10, after: 10, grace: 0 };
    let mut pairs = StreamJoin::<Utf8, i64, i64>::new(1, within, Join::Outer);
    pairs.left("a", 50, 1);
    pairs.right("a", 45, 1);
    pairs.keep();
    let mut restored = StreamJoin::<Utf8, i64, i64>::new(1, within, Join::Outer);
    restart(&mut pairs, &mut restored);
    assert_eq!(restored.right("b", 39, 1).len(), 1);
}

#[test]
fn stream_time_is_restored_even_if_no_value_carries_it() {
    // A record between two windows.
    let config = TimeWindows { size: 10, every: 100, grace: 0 };
    let (mut windows, mut restored) = (Counts::new(1, config), Counts::new(1, config));
    assert_eq!([5, 50].map(|time| taken(&mut windows, time)), [vec![0], vec![]]);
    restart(&mut windows, &mut restored);
    assert_eq!(taken(&mut restored, 7), [0; 0]);

    // A duplicate.
    let (mut seen, mut restored) = (Deduplicate::<Utf8>::new(1, 10), Deduplicate::<Utf8>::new(1, 10));
    assert_eq!([100, 109].map(|time| seen.is_first("a", time)), [true, false]);
    seen.keep();
    restart(&mut seen, &mut restored);
    for _ in 0..2 {
        assert!(restored.is_first("b", 85), "what is so late is not remembered");
        restored.keep();
    }

    // A suppressed value that was emitted immediately.
    let hold = SuppressConfig { wait: 10, most: 100 };
    let (mut held, mut restored) =
        (SuppressBuffer::<Utf8, i64>::new(1, hold), SuppressBuffer::<Utf8, i64>::new(1, hold));
    held.put("a", 0, Some(1));
    held.put("a", 100, Some(2));
    assert_eq!(held.next_due().map(|due| due.time), Some(100));
    held.keep();
    restart(&mut held, &mut restored);
    restored.put("b", 50, Some(1));
    assert_eq!(restored.next_due().map(|due| due.time), Some(50));
}

#[test]
fn a_record_from_1970_is_late_and_changes_nothing() {
    let config = TimeWindows { size: 60_000, every: 60_000, grace: 5_000 };
    let mut windows = Counts::new(1, config);
    let now = 1_766_000_000_000;
    taken(&mut windows, now);
    assert_eq!((taken(&mut windows, 0), taken(&mut windows, -1), windows.len()), (vec![], vec![], 1));
    assert_eq!(taken(&mut windows, now + 1).len(), 1);
}

#[test]
fn a_hundred_thousand_open_windows_are_restored() {
    let config = TimeWindows { size: 100_000, every: 1, grace: 0 };
    let mut windows = Counts::new(1, config);
    assert_eq!(taken(&mut windows, 200_000).len(), 100_000);
    let mut restored = Counts::new(1, config);
    restart(&mut windows, &mut restored);
    // A third of the windows have closed by then.
    assert_eq!(taken(&mut restored, 233_333).len(), 100_000);
    let mut counts: Vec<i64> = Vec::new();
    restored.values(b"a", &mut |_, count, _| counts.extend(count.map(Count::value::<i64>)));
    let have = |count: i64| counts.iter().filter(|found| **found == count).count();
    assert_eq!((have(2), have(1)), (66_667, 33_333));
}

#[test]
fn closed_windows_are_deleted_from_the_changelog() {
    let mut windows = Counts::new(1, TimeWindows { size: 10, every: 10, grace: 0 });
    let mut changelog = std::collections::BTreeMap::new();
    for time in 0..1000 {
        taken(&mut windows, time);
        windows.changes(&mut |key, value, _| {
            changelog.insert(key.to_vec(), value.is_some());
        });
    }
    assert_eq!(changelog.values().filter(|has_value| **has_value).count(), 1);
}

#[test]
fn the_last_window_closes_without_a_record_only_with_idle() {
    let tick = |time: i64, state: &mut SalesState, output: &mut Output| {
        state.minutes.pass(time);
        let Some(closed) = state.minutes.next_final() else { return Ok(false) };
        output.at(closed.time, |output| output.send(&MINUTES, &closed.key, &closed.value.total.value())).map(|()| true)
    };
    let part = SubTopology::new().input(SALES, sale).idle(Duration::from_secs(5), tick);
    let (mut patient, mut idle) = (harness(), Harness::from(processor(part).sink(TOTALS).sink(MINUTES)));
    let after = |harness: &mut Harness, seconds: u64| {
        assert_eq!(harness.advance(Duration::from_secs(seconds)), []);
        written(harness, &MINUTES)
    };
    for harness in [&mut patient, &mut idle] {
        harness.send_at(1, &SALES, "tea", &2);
        assert_eq!(after(harness, 5), []);
        // No window was due, so the idle timeout has not advanced the time, and this record is not late.
        harness.send_at(0, &SALES, "tea", &3);
        assert_eq!(after(harness, 5), []);
    }
    assert_eq!((after(&mut patient, 1), after(&mut idle, 1)), (vec![], vec![("tea".to_owned(), 5, 1)]));
    assert_eq!(after(&mut idle, 60), []);
}
