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
mod dependency_cache;
mod exports;
mod faults;
mod flow;
mod formats;
mod handlers;
mod kafka;
mod manifest_tests;
mod operations;
mod plain_keys;
mod processors;
mod replicas;
mod revenue;
mod scenario;
mod services;
mod shutdown;
mod startup;
mod storefront;
mod warehouse;

use std::sync::{Mutex, PoisonError};

use libtest_mimic::{Arguments, Failed, Trial};

use scenario::Scenario;

type TestCase = (&'static str, fn(&mut Scenario));

/// Lists the name of each scenario with its test functions.
macro_rules! scenarios {
    ($($scenario:ident { $($module:ident::$test:ident),+ $(,)? })+) => {
        &[$((stringify!($scenario), &[$((stringify!($test), $module::$test)),+])),+]
    };
}

const SCENARIOS: &[(&str, &[TestCase])] = scenarios! {
    startup {
        startup::up_names_the_process_that_holds_a_port,
        startup::up_on_kafka_without_java_lists_where_it_searched,
        startup::up_reports_an_unwritable_directory,
        startup::up_names_what_a_connect_worker_lacks,
    }
    shop {
        // These two need no running system.
        manifest_tests::manifest_tests_pass_or_show_the_actual_output,
        manifest_tests::service_unit_tests_pass,
        flow::orders_flow_from_the_producer_to_the_handler,
        flow::status_shows_every_process_ready_and_the_lag,
        flow::logs_follow_one_service,
        flow::a_plan_after_up_is_empty,
        exports::the_shop_starts_from_its_systemd_export,
        changes::a_change_is_planned_and_applied,
        changes::an_expression_that_rustc_rejects_is_shown_in_the_manifest,
        changes::a_second_up_restarts_only_changed_services,
        changes::a_service_is_added_and_removed_while_the_system_runs,
        services::a_stopped_consumer_can_be_restarted,
        services::a_schema_is_not_registered_until_its_services_compile,
        services::partitions_that_up_adds_are_read_within_seconds,
        services::logs_show_every_running_instance,
        services::a_renamed_service_retains_its_consumer_group,
        operations::scaling_a_service_lasts_until_the_next_up,
        operations::offsets_are_reset_only_while_the_service_is_stopped,
        operations::a_console_that_is_stopped_during_a_reset_restarts_the_service,
        operations::a_record_that_stops_a_service_is_skipped,
        processors::a_processor_is_described_queried_and_reset,
        operations::dead_letters_are_replayed,
        changes::another_environment_is_refused_while_one_runs,
        faults::poison_records_are_logged_and_counted,
        faults::a_panicking_expression_fails_only_its_record,
    }
    shop_faults {
        faults::stopping_a_broker_loses_no_order,
        faults::killing_the_cluster_loses_no_order,
        faults::schema_ids_survive_killing_the_registry,
        faults::killing_a_service_loses_no_order,
        shutdown::ctrl_c_leaves_no_process_and_keeps_the_data,
        shutdown::up_resumes_from_the_committed_offsets,
        shutdown::orphans_of_a_killed_supervisor_are_stopped,
        shutdown::purge_removes_the_data,
        shutdown::ctrl_c_in_any_startup_phase_leaves_no_process,
    }
    shop_clients {
        flow::the_python_client_exchanges_records_with_the_shop,
        flow::kafka_topics_describes_the_topics_as_declared,
        console::the_console_works_in_a_browser,
        exports::the_shop_starts_from_its_kubernetes_export,
        exports::the_shop_starts_from_its_compose_export,
    }
    shop_degraded { console::the_console_diagnoses_a_degraded_system }
    shop_kafka { kafka::the_shop_runs_on_apache_kafka }
    shop_zookeeper { kafka::the_shop_runs_on_zookeeper }
    kafka { kafka::provisioning_scenarios_pass_on_apache_kafka }
    parcels {
        operations::an_imported_project_has_an_empty_plan,
        formats::every_format_is_exchanged_with_the_python_client,
        formats::undecodable_records_are_skipped_and_counted,
        formats::the_broker_rejects_records_with_a_wrong_schema,
        formats::services_read_records_with_a_newer_schema,
        formats::services_read_records_with_an_older_schema,
    }
    parcels_kafka { formats::every_format_is_exchanged_on_apache_kafka }
    warehouse { warehouse::joins_follow_updates_of_referenced_rows }
    plain_keys { plain_keys::joins_find_every_row_after_a_new_column_and_new_partitions }
    bank { bank::account_state_matches_its_event_history }
    revenue { revenue::row_changes_reach_the_target_table_through_a_crash_of_the_worker }
    revenue_kafka { revenue::connectors_resume_and_are_added_on_apache_kafka }
    handlers { handlers::exactly_once_concurrent_and_batch_handlers_keep_their_guarantees }
    storefront { storefront::an_application_produces_through_a_generated_client }
    checkouts { checkouts::a_build_reuses_no_artifact_of_another_checkout }
    new_project { shutdown::a_new_project_runs_without_java }
    dependency_cache {
        dependency_cache::later_projects_compile_no_third_party_crate,
        dependency_cache::a_cache_that_cannot_be_written_fails_no_build,
    }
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
                    let is_long = matches!(scenario, "shop" | "shop_clients");
                    *current = (scenario, if is_long { Scenario::with_few_orders() } else { Scenario::default() });
                }
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| test(&mut current.1)))
                    .map_err(|panic| reason(panic.as_ref()))
            }));
        }
    }
    let conclusion = libtest_mimic::run(&arguments, trials);
    current.lock().unwrap_or_else(PoisonError::into_inner).1.stop();
    conclusion.exit();
}

fn reason(panic: &(dyn std::any::Any + Send)) -> Failed {
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned())).unwrap_or_default().into()
}
