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

use subject::{Form, Subject};

/// A name, the form in which it runs first, and a function.
type Scenario = (&'static str, Form, fn(Subject));

/// Lists scenarios by the submodule that gives them a tier in `tests/tiers.txt`.
macro_rules! scenarios {
    ($($group:ident { $($(#[$condition:meta])? $form:ident $module:ident::$name:ident,)+ })+) => {
        &[$((stringify!($group), &[$($(#[$condition])? (stringify!($name), Form::$form, $module::$name)),+])),+]
    };
}

const SCENARIOS: &[(&str, &[Scenario])] = scenarios! {
    recovery {
        Embedded failures::failures_are_retried_dead_lettered_and_counted,
        Standalone flushes::flushes_fail_for_every_caller_whose_record_is_lost,
        Embedded outages::outages_of_brokers_and_the_registry_lose_nothing,
    }
    kills {
        Standalone delivery::kills_lose_and_reorder_nothing_on_apache_kafka,
    }
    kafka {
        Standalone broadcasts::broadcasts_reach_every_instance_on_apache_kafka,
    }
    rules {
        Embedded batches::batches_wait_until_they_are_full_or_due,
        Standalone broadcasts::broadcasts_follow_compacted_and_recreated_topics_with_derived_acls,
        #[cfg(feature = "tls")]
        Embedded credentials::credentials_rotate_without_a_restart,
        Standalone delivery::sends_are_confirmed_only_once_they_are_written,
        Standalone distance::distant_backlogs_are_fetched_once_and_block_no_other_partition,
        Standalone distance::distant_brokers_get_a_refused_first_batch_before_the_second,
        Embedded failures::stops_name_their_record_and_a_remedy_that_works,
        Standalone neighbours::neighbours_notice_nothing_in_a_rolling_deployment,
        Standalone offsets::gaps_are_reported_and_an_emptied_partition_has_none,
        Standalone offsets::groups_of_other_clients_are_taken_over,
        Standalone offsets::markers_and_aborted_records_are_no_gap,
        Standalone offsets::topics_are_read_again_only_if_they_are_recreated,
        Standalone outages::startup_errors_name_their_remedy,
        Standalone shutdown::concurrent_handlers_keep_the_order_of_keys_and_commits,
        Embedded shutdown::stuck_handlers_are_reported_and_do_not_block_a_shutdown,
        Standalone stalls::stalls_of_output_and_decompression_name_their_cause,
        Embedded stalls::stalls_without_an_owner_end_with_a_rebalance,
        Standalone stalls::lasting_stalls_restart_nothing_that_a_restart_cannot_help,
        Standalone stalls::lasting_outages_after_a_rebalance_restart_nothing,
        Standalone stalls::lasting_stalls_of_a_client_that_ignores_the_leader_end,
        Embedded unknown_types::unknown_types_are_ignored_and_failures_are_not,
        Embedded unknown_types::unknown_types_leave_a_batch_whole_and_wait_for_the_registry,
    }
    backlogs {
        Embedded prefetching::prefetching_starves_no_partition_and_survives_a_rebalance,
        Embedded prefetching::prefetching_is_bounded_and_keeps_the_order,
    }
    embedded_cluster {
        Standalone broadcasts::broadcasts_reach_every_instance_on_the_embedded_cluster,
        Standalone delivery::kills_lose_and_reorder_nothing_on_the_embedded_cluster,
    }
};

/// The name and the function of a test for each scenario and subject. The module `again` has the second form.
pub(crate) fn tests() -> impl Iterator<Item = (String, impl FnOnce() + Send + UnwindSafe)> {
    let scenarios = SCENARIOS.iter().flat_map(|(group, scenarios)| scenarios.iter().map(move |it| (group, *it)));
    scenarios.flat_map(|(group, (name, form, run))| {
        Subject::all().map(move |subject| {
            let again = if subject.form == form { "" } else { "again::" };
            (format!("conformance::{again}{group}::{subject}::{name}"), move || run(subject))
        })
    })
}

pub(crate) fn build_fixtures() {
    Subject::all().for_each(|subject| drop(subject.command()));
}
