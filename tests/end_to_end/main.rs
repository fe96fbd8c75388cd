//! The whole chain, as a user drives it: on the embedded cluster, and on Apache Kafka.
//!
//! A test is named `STORY::CLAIM`. Stories are independent of each other, and `tests/tiers.txt` assigns each to a tier. The claims of
//! a story run in the order of this file on one system: each finds the system running and leaves it running, until the last ones stop
//! it. A claim that fails does not keep the next ones from being tried.

mod audit;
mod bank;
mod changes;
mod checkouts;
mod clients;
mod console;
mod ends;
mod exports;
mod faults;
mod flow;
mod formats;
mod handlers;
mod kafka;
mod operations;
mod processors;
mod replicas;
mod services;
mod starts;
mod storefront;
mod story;
mod tables;
mod tests;

use std::sync::{Mutex, PoisonError};

use libtest_mimic::{Arguments, Failed, Trial};

use story::Story;

type Claim = (&'static str, fn(&mut Story));

const STORIES: &[(&str, &[Claim])] = &[
    (
        "starts",
        &[
            ("up_says_who_has_a_port_that_is_taken", starts::up_says_who_has_a_port_that_is_taken),
            (
                "up_on_kafka_without_java_says_what_was_looked_for",
                starts::up_on_kafka_without_java_says_what_was_looked_for,
            ),
            ("up_on_an_unwritable_folder_says_so", starts::up_on_an_unwritable_folder_says_so),
        ],
    ),
    (
        "shop",
        &[
            // These two need no running system.
            ("tests_of_the_manifest_pass_or_show_what_came", tests::tests_of_the_manifest_pass_or_show_what_came),
            ("tests_of_services_pass", tests::tests_of_services_pass),
            (
                "up_brings_orders_from_the_producer_to_the_handler",
                flow::up_brings_orders_from_the_producer_to_the_handler,
            ),
            ("status_shows_every_process_ready_and_the_lag", flow::status_shows_every_process_ready_and_the_lag),
            ("logs_follow_one_service", flow::logs_follow_one_service),
            ("a_plan_after_up_is_empty", flow::a_plan_after_up_is_empty),
            ("the_shop_starts_from_its_systemd_export", exports::the_shop_starts_from_its_systemd_export),
            ("a_change_is_planned_applied_and_gone", changes::a_change_is_planned_applied_and_gone),
            (
                "an_expression_that_rustc_rejects_is_shown_in_the_manifest",
                changes::an_expression_that_rustc_rejects_is_shown,
            ),
            ("up_again_restarts_only_what_changed", changes::up_again_restarts_only_what_changed),
            ("a_service_comes_and_goes_while_the_system_runs", changes::a_service_comes_and_goes_while_the_system_runs),
            ("a_consumer_that_was_stopped_starts_again", services::a_consumer_that_was_stopped_starts_again),
            ("a_schema_waits_for_the_services_that_use_it", services::a_schema_waits_for_the_services_that_use_it),
            (
                "partitions_that_up_adds_are_read_within_seconds",
                services::partitions_that_up_adds_are_read_within_seconds,
            ),
            ("logs_show_every_instance_that_runs", services::logs_show_every_instance_that_runs),
            ("a_renamed_service_goes_on_where_it_was", services::a_renamed_service_goes_on_where_it_was),
            (
                "a_service_has_more_instances_until_the_next_up",
                operations::a_service_has_more_instances_until_the_next_up,
            ),
            ("a_service_is_moved_while_it_is_down", operations::a_service_is_moved_while_it_is_down_and_runs_again),
            (
                "a_console_that_is_stopped_during_a_reset_restarts_the_service",
                operations::a_console_that_is_stopped_during_a_reset_restarts_the_service,
            ),
            (
                "a_record_that_stops_a_service_is_skipped",
                operations::a_record_that_stops_a_service_is_skipped_and_the_service_goes_on,
            ),
            (
                "a_processor_forgets_what_it_has_counted",
                processors::a_processor_forgets_what_it_has_counted_when_it_is_told_to,
            ),
            ("dead_letters_go_back", operations::dead_letters_go_back_to_the_service_that_gave_them_up),
            ("another_environment_is_refused_while_one_runs", changes::another_environment_is_refused_while_one_runs),
            ("poison_records_are_given_up_and_counted", faults::poison_records_are_given_up_and_counted),
            ("an_expression_that_panics_costs_one_record", faults::an_expression_that_panics_costs_one_record),
        ],
    ),
    (
        "shop_faults",
        &[
            (
                "a_broker_stopped_while_orders_flow_loses_nothing",
                faults::a_broker_stopped_while_orders_flow_loses_nothing,
            ),
            (
                "a_cluster_killed_while_orders_flow_loses_nothing",
                faults::a_cluster_killed_while_orders_flow_loses_nothing,
            ),
            (
                "a_registry_that_is_killed_comes_back_with_its_ids",
                faults::a_registry_that_is_killed_comes_back_with_its_ids,
            ),
            ("a_service_that_is_killed_loses_nothing", faults::a_service_that_is_killed_loses_nothing),
            ("ctrl_c_leaves_no_process_and_keeps_the_data", ends::ctrl_c_leaves_no_process_and_keeps_the_data),
            ("up_continues_where_it_was", ends::up_continues_where_it_was),
            ("orphans_of_a_killed_supervisor_are_ended", ends::orphans_of_a_killed_supervisor_are_ended),
            ("purge_removes_the_data", ends::purge_removes_the_data),
            ("ctrl_c_in_every_phase_leaves_nothing", ends::ctrl_c_in_every_phase_leaves_nothing),
        ],
    ),
    (
        "shop_clients",
        &[
            ("a_second_client_library_exchanges_records", flow::a_second_client_library_exchanges_records),
            ("kafkas_own_tool_sees_the_topics_as_declared", flow::kafkas_own_tool_sees_the_topics_as_declared),
            ("the_console_works_in_a_browser", console::the_console_works_in_a_browser),
            ("the_shop_starts_from_its_kubernetes_export", exports::the_shop_starts_from_its_kubernetes_export),
            ("the_shop_starts_from_its_compose_export", exports::the_shop_starts_from_its_compose_export),
            ("the_console_explains_a_system_in_trouble", console::the_console_explains_a_system_in_trouble),
        ],
    ),
    ("shop_kafka", &[("the_shop_runs_on_apache_kafka", kafka::the_shop_runs_on_apache_kafka)]),
    ("shop_zookeeper", &[("the_shop_runs_on_zookeeper", kafka::the_shop_runs_on_zookeeper)]),
    ("kafka", &[("a_user_comes_and_goes_on_apache_kafka", kafka::a_user_comes_and_goes_on_apache_kafka)]),
    (
        "parcels",
        &[
            (
                "a_system_becomes_a_project_whose_plan_is_empty",
                operations::a_system_becomes_a_project_whose_plan_is_empty,
            ),
            (
                "parcels_of_every_format_come_from_and_go_to_a_foreign_client",
                formats::records_of_every_format_come_and_go,
            ),
            ("parcels_whose_bytes_do_not_fit_are_skipped_and_counted", formats::bytes_that_do_not_fit_are_skipped),
            ("parcels_of_a_wrong_schema_are_refused_by_the_broker", formats::a_record_of_a_wrong_schema_is_refused),
            ("parcels_newer_than_the_services_are_read", formats::services_read_newer_records),
            ("parcels_older_than_the_services_are_read", formats::services_read_older_records),
        ],
    ),
    (
        "parcels_kafka",
        &[("parcels_of_every_format_pass_apache_kafka", formats::records_of_every_format_pass_apache_kafka)],
    ),
    ("warehouse", &[("rows_find_those_that_they_refer_to", tables::rows_find_those_that_they_refer_to)]),
    ("bank", &[("accounts_are_what_their_history_says", bank::accounts_are_what_their_history_says)]),
    (
        "handlers",
        &[(
            "handlers_write_once_run_side_by_side_and_take_many",
            handlers::handlers_write_once_run_side_by_side_and_take_many,
        )],
    ),
    (
        "storefront",
        &[(
            "an_application_produces_through_a_generated_client",
            storefront::an_application_produces_through_a_generated_client,
        )],
    ),
    (
        "checkouts",
        &[("a_build_takes_nothing_from_another_checkout", checkouts::a_build_takes_nothing_from_another_checkout)],
    ),
    ("new_project", &[("a_new_project_runs_without_java", ends::a_new_project_runs_without_java)]),
];

fn main() {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let current: &'static Mutex<(&'static str, Story)> = Box::leak(Box::default());
    let mut trials = Vec::new();
    for &(story, claims) in STORIES {
        for &(name, claim) in claims {
            trials.push(Trial::test(format!("{story}::{name}"), move || {
                let mut current = current.lock().unwrap_or_else(PoisonError::into_inner);
                if current.0 != story {
                    // This stops the previous story's system, whose directory the next story may use again.
                    *current = (story, if story == "shop" { Story::with_few_orders() } else { Story::default() });
                }
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| claim(&mut current.1)))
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
