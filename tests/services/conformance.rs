//! The contract of producers and consumers, as scenarios that run against every language, stand-alone and embedded.
//!
//! A scenario sees only what an operator sees: topics, offsets, the HTTP port, the log and the exit code. It checks several
//! related rules, because a JVM takes seconds to start. `tests/fixtures/conformance/README.md` specifies the programs.

mod subject;
mod system;
mod relay;
pub(crate) mod tampering;

mod batches;
mod broadcasts;
#[cfg(feature = "tls")]
pub(crate) mod credentials;
mod delivery;
mod distance;
mod failures;
mod flushes;
mod metrics;
mod neighbours;
mod offsets;
mod outages;
mod prefetching;
mod shutdown;
mod stalls;
mod unknown_types;

use std::panic::UnwindSafe;

use subject::Subject;

type Scenario = (&'static str, fn(Subject));

macro_rules! scenarios {
    ($($(#[$condition:meta])? $module:ident::$name:ident,)+) => {
        &[$($(#[$condition])? (stringify!($name), $module::$name)),+]
    };
}

/// `tests/tiers.txt` selects a scenario by its first word.
const SCENARIOS: &[Scenario] = scenarios! {
    batches::batches_wait_until_they_are_full_or_due,
    broadcasts::broadcasts_reach_every_instance_on_apache_kafka,
    broadcasts::broadcasts_reach_every_instance_on_the_embedded_cluster,
    broadcasts::broadcasts_follow_compacted_and_recreated_topics_with_derived_acls,
    #[cfg(feature = "tls")]
    credentials::credentials_rotate_without_a_restart,
    delivery::kills_lose_and_reorder_nothing_on_apache_kafka,
    delivery::kills_lose_and_reorder_nothing_on_the_embedded_cluster,
    delivery::sends_are_confirmed_only_once_they_are_written,
    distance::distant_backlogs_are_fetched_once_and_block_no_other_partition,
    distance::distant_brokers_get_a_refused_first_batch_before_the_second,
    failures::failures_are_retried_dead_lettered_and_counted,
    failures::stops_name_their_record_and_a_remedy_that_works,
    flushes::flushes_fail_for_every_caller_whose_record_is_lost,
    neighbours::neighbours_notice_nothing_in_a_rolling_deployment,
    offsets::gaps_are_reported_and_an_emptied_partition_has_none,
    offsets::groups_of_other_clients_are_taken_over,
    offsets::markers_and_aborted_records_are_no_gap,
    offsets::topics_are_read_again_only_if_they_are_recreated,
    outages::outages_of_brokers_and_the_registry_lose_nothing,
    outages::startup_errors_name_their_remedy,
    prefetching::prefetching_for_blocked_partitions_loses_nothing_in_a_rebalance,
    prefetching::prefetching_for_blocked_partitions_stops_no_other,
    prefetching::prefetching_is_bounded_and_keeps_the_order,
    shutdown::concurrent_handlers_keep_the_order_of_keys_and_commits,
    shutdown::stuck_handlers_are_reported_and_do_not_block_a_shutdown,
    stalls::stalls_of_output_and_decompression_name_their_cause,
    stalls::stalls_without_an_owner_end_with_a_rebalance,
    stalls::lasting_stalls_restart_nothing_that_a_restart_cannot_help,
    stalls::lasting_outages_after_a_rebalance_restart_nothing,
    stalls::lasting_stalls_of_a_client_that_ignores_the_leader_end,
    unknown_types::unknown_types_are_ignored_and_failures_are_not,
    unknown_types::unknown_types_leave_a_batch_whole_and_wait_for_the_registry,
};

/// The name and the function of a test for each scenario and subject.
pub(crate) fn tests() -> impl Iterator<Item = (String, impl FnOnce() + Send + UnwindSafe)> {
    Subject::all().flat_map(|subject| {
        SCENARIOS.iter().map(move |&(name, run)| (format!("conformance::{subject}::{name}"), move || run(subject)))
    })
}
