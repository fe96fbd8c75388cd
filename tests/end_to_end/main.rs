//! Runs the examples from the manifest to the running system, as a user does, on the embedded cluster and on Apache Kafka.
//!
//! A test is named `SCENARIO::FUNCTION`. Scenarios are independent of each other, and `tests/tiers.txt` assigns each to a tier.
//! The tests of a scenario run on one system, in the order of this file. Each finds the system running and leaves it running,
//! until the last ones stop it. The remaining tests still run after a failure.

mod audit;
mod bank;
mod changes;
mod checkouts;
mod clients;
mod console;
mod exports;
mod faults;
mod flow;
mod formats;
mod handlers;
mod kafka;
mod manifest_tests;
mod operations;
mod processors;
mod replicas;
mod scenario;
mod services;
mod shutdown;
mod startup;
mod storefront;
mod warehouse;

use std::sync::{Mutex, PoisonError};

use libtest_mimic::{Arguments, Failed, Trial};

use scenario::Scenario;

/// The name of a test function, and the function.
type TestCase = (&'static str, fn(&mut Scenario));

/// Lists the name of each scenario with its test functions.
macro_rules! scenarios {
    ($($scenario:ident { $($module:ident::$test:ident),+ $(,)? })+) => {
        &[$((stringify!($scenario), &[$((stringify!($test), $module::$test)),+])),+]
    };
}

const SCENARIOS: &[(&str, &[TestCase])] = scenarios! {
    startup {
        startup::up_says_who_has_a_port_that_is_taken,
        startup::up_on_kafka_without_java_says_what_was_looked_for,
        startup::up_on_an_unwritable_folder_says_so,
    }
    shop {
        // These two need no running system.
        manifest_tests::tests_of_the_manifest_pass_or_show_what_came,
        manifest_tests::tests_of_services_pass,
        flow::up_brings_orders_from_the_producer_to_the_handler,
        flow::status_shows_every_process_ready_and_the_lag,
        flow::logs_follow_one_service,
        flow::a_plan_after_up_is_empty,
        exports::the_shop_starts_from_its_systemd_export,
        changes::a_change_is_planned_applied_and_gone,
        changes::an_expression_that_rustc_rejects_is_shown_in_the_manifest,
        changes::up_again_restarts_only_what_changed,
        changes::a_service_comes_and_goes_while_the_system_runs,
        services::a_consumer_that_was_stopped_starts_again,
        services::a_schema_waits_for_the_services_that_use_it,
        services::partitions_that_up_adds_are_read_within_seconds,
        services::logs_show_every_instance_that_runs,
        services::a_renamed_service_goes_on_where_it_was,
        operations::a_service_has_more_instances_until_the_next_up,
        operations::a_service_is_moved_while_it_is_down,
        operations::a_console_that_is_stopped_during_a_reset_restarts_the_service,
        operations::a_record_that_stops_a_service_is_skipped,
        processors::a_processor_forgets_what_it_has_counted,
        operations::dead_letters_go_back,
        changes::another_environment_is_refused_while_one_runs,
        faults::poison_records_are_given_up_and_counted,
        faults::an_expression_that_panics_costs_one_record,
    }
    shop_faults {
        faults::a_broker_stopped_while_orders_flow_loses_nothing,
        faults::a_cluster_killed_while_orders_flow_loses_nothing,
        faults::a_registry_that_is_killed_comes_back_with_its_ids,
        faults::a_service_that_is_killed_loses_nothing,
        shutdown::ctrl_c_leaves_no_process_and_keeps_the_data,
        shutdown::up_continues_where_it_was,
        shutdown::orphans_of_a_killed_supervisor_are_ended,
        shutdown::purge_removes_the_data,
        shutdown::ctrl_c_in_every_phase_leaves_nothing,
    }
    shop_clients {
        flow::a_second_client_library_exchanges_records,
        flow::kafkas_own_tool_sees_the_topics_as_declared,
        console::the_console_works_in_a_browser,
        exports::the_shop_starts_from_its_kubernetes_export,
        exports::the_shop_starts_from_its_compose_export,
        console::the_console_explains_a_system_in_trouble,
    }
    shop_kafka { kafka::the_shop_runs_on_apache_kafka }
    shop_zookeeper { kafka::the_shop_runs_on_zookeeper }
    kafka { kafka::a_user_comes_and_goes_on_apache_kafka }
    parcels {
        operations::a_system_becomes_a_project_whose_plan_is_empty,
        formats::parcels_of_every_format_come_from_and_go_to_a_foreign_client,
        formats::parcels_whose_bytes_do_not_fit_are_skipped_and_counted,
        formats::parcels_of_a_wrong_schema_are_refused_by_the_broker,
        formats::parcels_newer_than_the_services_are_read,
        formats::parcels_older_than_the_services_are_read,
    }
    parcels_kafka { formats::parcels_of_every_format_pass_apache_kafka }
    warehouse { warehouse::rows_find_those_that_they_refer_to }
    bank { bank::accounts_are_what_their_history_says }
    handlers { handlers::handlers_write_once_run_side_by_side_and_take_many }
    storefront { storefront::an_application_produces_through_a_generated_client }
    checkouts { checkouts::a_build_takes_nothing_from_another_checkout }
    new_project { shutdown::a_new_project_runs_without_java }
};

fn main() {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let current: &'static Mutex<(&'static str, Scenario)> = Box::leak(Box::default());
    let mut trials = Vec::new();
    for &(scenario, tests) in SCENARIOS {
        for &(name, test) in tests {
            trials.push(Trial::test(format!("{scenario}::{name}"), move || {
                let mut current = current.lock().unwrap_or_else(PoisonError::into_inner);
                if current.0 != scenario {
                    // This stops the previous scenario's system, whose directory the next scenario may reuse.
                    *current =
                        (scenario, if scenario == "shop" { Scenario::with_few_orders() } else { Scenario::default() });
                }
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| test(&mut current.1)))
                    .map_err(|panic| reason(panic.as_ref()))
            }));
        }
    }
    let conclusion = libtest_mimic::run(&arguments, trials);
    current.lock().unwrap_or_else(PoisonError::into_inner).1.end();
    conclusion.exit();
}

fn reason(panic: &(dyn std::any::Any + Send)) -> Failed {
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned())).unwrap_or_default().into()
}
