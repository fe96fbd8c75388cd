//! Runs services on the runtime, each in its own process, against clusters that inject realistic faults.
//!
//! This binary is both the tests and the services under test. If its environment names a role, it runs that service
//! from `fixtures`; otherwise it runs the tests. Tests that kill processes are short, unless `TOPOLOGY_TEST_KILLS` sets
//! the number of kills: see `kills`.

mod accounts;
#[cfg(feature = "tls")]
mod acls;
mod added_partitions;
mod admin;
#[cfg(feature = "tls")]
mod authentication;
mod budget;
mod checkpoints;
mod clusters;
mod commands;
mod conformance;
mod counts;
mod delaying_proxy;
mod delayed_commands;
mod embedding;
mod evolution;
mod exactly_once;
mod executables;
mod existing_cluster;
mod exit_codes;
mod failures;
mod fixtures;
mod fleet;
mod flow_edits;
mod flow_settings;
mod gaps;
mod group_protocol;
mod handlers;
mod interchange;
mod java_versions;
mod kills;
mod languages;
mod large_transactions;
mod late_requests;
mod load;
mod mirror;
mod mock_registry;
#[cfg(feature = "tls")]
mod networks;
mod other_clients;
mod outbox;
mod pipelining;
mod porting;
mod postgres;
mod packs;
mod process;
mod purge;
mod queries;
mod queueing;
mod record_sizes;
mod recovery;
mod recreated;
mod refusals;
#[cfg(feature = "tls")]
mod refusing_server;
mod released_futures;
mod released_libraries;
mod released_paths;
mod remedies;
mod replays;
mod routing;
#[cfg(feature = "tls")]
mod scram;
#[cfg(feature = "tls")]
mod secrets;
mod slow_handler;
mod stages;
mod tokens;
mod topics;
mod traces;
mod ttl;
mod watermarks;

use std::panic::UnwindSafe;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Failed, Trial};

type TestCase = (&'static str, fn());

/// Lists test functions, with their argument if they take one, under `MODULE as "PREFIX"`.
///
/// The name of a test, which `tests/tiers.txt` matches, is the prefix followed by the name of its function.
macro_rules! test_cases {
    ($($(#[$condition:meta])? $module:path as $prefix:literal { $($test:ident $(($argument:expr))?),+ $(,)? })+) => {
        &[$($(#[$condition])? {
            use $module as module;
            &[$((concat!($prefix, stringify!($test)), || module::$test($($argument)?))),+]
        }),+]
    };
}

const TEST_CASES: &[&[TestCase]] = test_cases! {
    accounts as "" {
        accounts_survive_kills_on_the_embedded_cluster,
        accounts_survive_kills_on_apache_kafka,
        accounts_are_not_reset_when_their_changelog_is_lost,
        a_delayed_commit_does_not_rewind_revoked_partitions,
        a_command_whose_state_the_changelog_refuses_is_rejected,
        commands_in_any_partition_reach_the_aggregate_of_their_key,
    }
    #[cfg(feature = "tls")]
    acls as "" {
        derived_acls_are_necessary_and_sufficient_on_the_embedded_cluster,
        derived_acls_are_necessary_and_sufficient_on_apache_kafka,
    }
    added_partitions as "added_partitions::" { the_old_partitions_keep_running }
    #[cfg(feature = "tls")]
    authentication::failures as "authentication::" {
        an_admin_command_names_the_reason_of_a_failed_login,
        a_hanging_identity_provider_is_not_blamed_on_a_broker,
    }
    #[cfg(feature = "tls")]
    authentication::mtls as "authentication::" { client_certificates_work_and_rotate }
    #[cfg(feature = "tls")]
    authentication::oidc as "authentication::" { tokens_outlast_an_outage_of_the_oidc_provider }
    #[cfg(feature = "tls")]
    authentication::sources as "authentication::" {
        tokens_come_from_files_and_commands,
        iam_tokens_equal_those_of_the_aws_signer,
    }
    budget as "budget::" {
        memory_is_bounded_while_a_broker_hangs_and_while_a_window_closes_on_apache_kafka,
        a_full_disk_stops_the_service_and_loses_nothing,
    }
    checkpoints as "checkpoints::" { lost_offsets_state_and_records_on_apache_kafka }
    checkpoints::mirrored as "checkpoints::" {
        mirrored_state_is_refused_until_it_is_adopted_at_stated_offsets,
        mirrored_state_without_a_cluster_id_is_refused_and_its_keys_are_counted,
        mirrored_state_that_is_incomplete_is_replaced_by_a_replay,
        mirrored_aggregates_execute_no_command_twice,
    }
    checkpoints::aggregates as "checkpoints::" {
        an_aggregate_survives_a_deleted_group_and_stops_on_a_lost_changelog,
        a_rebuild_includes_events_that_follow_an_open_transaction,
    }
    checkpoints::changelogs as "checkpoints::" {
        a_truncated_changelog_stops_the_service_until_a_replay(&admin::cluster()),
        a_deleted_or_recreated_changelog_stops_the_service_until_a_replay,
    }
    checkpoints::edits as "checkpoints::" {
        an_offset_that_is_lost_with_a_removed_changelog_stops_the_service,
        a_flow_that_would_strand_results_stops_until_a_replay,
        a_flow_that_loses_its_only_store_stops_until_a_reset,
        a_removed_and_restored_stage_does_not_reuse_its_old_state,
        a_removed_stage_is_detected_after_the_offsets_have_expired,
    }
    checkpoints::inputs as "checkpoints::" {
        inputs_recreated_during_downtime_are_read_from_the_beginning,
        an_offset_of_a_deleted_input_skips_no_record,
        an_offset_of_a_deleted_input_is_still_ignored_after_an_interrupted_restore,
        an_offset_that_a_tool_has_set_in_a_restored_input_is_used,
        an_input_that_is_recreated_under_the_processor_is_counted_once,
    }
    checkpoints::offsets as "checkpoints::" {
        deleted_offsets_are_recovered(&admin::cluster()),
        rewound_offsets_apply_no_record_twice,
        advanced_offsets_skip_records,
        state_without_a_checkpoint_is_adopted_only_with_its_offsets,
        an_interrupted_adoption_is_refused_without_the_offsets,
        the_deleted_offset_of_a_partition_without_a_checkpoint_is_refused,
    }
    commands as "" { protobuf_commands_are_accepted_as_json }
    delayed_commands as "delayed_commands::" { a_rejected_command_stays_rejected_until_it_is_resent }
    counts as "" {
        counts_survive_kills_on_the_embedded_cluster,
        corrupt_stores_of_tasks_and_standby_replicas_are_rebuilt,
        counts_survive_kills_on_apache_kafka,
        kafka_streams_joins_the_counts_of_killed_instances_on_apache_kafka,
        counts_survive_cluster_faults,
    }
    packs as "packs::" {
        a_poison_record_in_a_pack_fails_alone,
        a_skip_request_survives_commits_and_drops_only_a_failed_record,
        the_printed_command_skips_a_packed_record_in_event_time_order,
        the_printed_command_skips_a_single_record_in_event_time_order,
        packs_follow_a_checkpoint_that_earlier_releases_refuse,
    }
    embedding as "embedding::" {
        several_services_share_a_process_and_leave_nothing_behind,
        a_queued_record_is_delivered_or_reported,
        a_backlog_does_not_starve_the_application,
        failures_reach_the_application,
        an_outbox_relays_inside_an_application,
    }
    embedding::clients as "embedding::" {
        a_lazy_producer_waits_for_its_cluster,
        the_log_names_handled_and_abandoned_records,
    }
    flow_edits as "flow_edits::" {
        an_accepted_removal_outlives_the_offsets,
        a_source_that_is_replaced_during_an_upgrade_needs_offsets,
        a_stage_whose_changelog_was_deleted_returns_with_empty_state,
        a_replay_after_a_recreated_source_requires_confirmation,
        a_reset_names_the_stores_that_would_count_again,
        a_reset_needs_no_confirmation_if_the_stores_ignore_repeats,
        a_plan_and_a_reset_count_the_deleted_records_of_a_source,
        a_holding_stage_cannot_leave_with_all_sources,
        a_holding_stage_cannot_leave_after_the_offsets_have_expired,
        a_removed_stage_cannot_return_after_the_offsets_have_expired,
        a_renamed_processor_cannot_skip_pending_results,
        a_new_group_cannot_leave_rows_in_a_compacted_topic,
        a_sink_cannot_move_even_after_its_processor_has_dropped_it,
        held_back_results_cannot_be_rerouted,
        a_count_can_switch_to_other_records_but_not_to_a_copy,
        a_count_cannot_reach_a_copy_in_two_edits,
        an_upstream_processor_cannot_write_counted_records_again,
        a_count_that_starts_at_the_end_of_a_copy_needs_offsets,
        a_path_cannot_start_at_the_end_while_only_one_path_holds_back_results,
        an_upstream_processor_cannot_switch_back_and_forth_between_copies,
        a_refusal_names_the_deletion_of_a_leftover_changelog,
        a_migration_ends_the_wait_of_an_added_path,
        paths_and_their_rollbacks_are_migrated_under_traffic_with_derived_acls,
        a_migration_bypasses_a_copy_under_traffic_while_its_writer_continues,
        an_interrupted_path_migration_lets_one_path_run_and_is_finished_by_the_next,
        a_path_is_migrated_after_a_part_of_it_was_deployed,
        a_new_path_waits_until_the_store_has_recorded_it,
        a_sink_cannot_move_to_a_group_that_already_reads_its_source,
        apply_marks_the_conflicts_that_acls_hide,
        a_refused_edit_gets_its_topics_before_the_remedy_and_its_acls_after_it,
        a_plan_without_read_refuses_only_a_path_with_records,
    }
    evolution as "evolution::" {
        a_rolling_upgrade_converts_state_on_apache_kafka,
        values_that_precede_their_schema_are_converted,
        chunks_without_a_fingerprint_have_the_initial_schema,
        an_aggregate_continues_with_a_new_schema,
    }
    evolution::derive as "migrator::" {
        derived_results_equal_a_batch_computation_on_the_embedded_cluster,
        derived_results_equal_a_batch_computation_on_apache_kafka,
        nothing_is_derived_from_a_failing_row_or_an_incomplete_changelog,
    }
    evolution::derive::emptied as "migrator::emptied::" {
        a_branch_follows_converted_rows_and_discarded_updates,
        a_store_starts_empty_after_another_function_an_absence_or_a_forced_edit,
    }
    evolution::edits as "evolution::" { an_edited_flow_stays_correct_or_is_refused_until_a_replay }
    evolution::migrator as "migrator::" {
        fields_are_kept_added_and_dropped_on_the_embedded_cluster,
        fields_are_kept_added_and_dropped_on_apache_kafka,
        a_longer_grace_reopens_no_window,
        the_old_flow_continues_after_a_refused_or_killed_migration,
    }
    evolution::migrator::balance as "balance::" {
        state_is_shared_equally,
        state_is_shared_equally_under_the_consumer_protocol,
        state_is_shared_equally_on_apache_kafka,
        no_task_has_two_owners_during_a_change_of_protocol,
        brokers_without_the_range_assignor_are_accepted,
        a_task_that_the_group_assigns_is_given_up,
        a_plan_finds_the_consumers_of_unassigned_inputs,
        no_task_has_two_owners_beside_release_0_3_0,
    }
    evolution::migrator::kubernetes as "kubernetes::" {
        drawn_operations_keep_the_results_exact,
        a_crash_loop_raises_its_alerts,
    }
    evolution::migrator::rollbacks as "rollbacks::" {
        a_release_that_crashes_is_undone,
        a_remote_rollout_outlasts_an_outage_and_compaction,
        an_operators_replay_ends_the_wanted_flow,
        an_unreadable_batch_ends_a_command,
        an_operator_undoes_it_without_a_loss,
        derived_results_skip_the_updates_in_flight,
        partial_aggregates_in_flight_keep_their_windows,
    }
    evolution::migrator::rollouts as "migrator::rollouts::" {
        a_rollout_migrates_with_derived_acls,
        a_rollout_migrates_on_apache_kafka,
        the_old_instances_return_after_a_killed_migration,
        a_poison_record_in_a_drain_changes_nothing,
        a_migration_retires_only_other_flows,
        a_migration_keeps_the_answers_of_release_0_3_0,
        records_in_an_abandoned_topic_prevent_a_migration,
        a_denied_savepoint_stops_no_instance,
    }
    evolution::partitions as "evolution::" {
        state_follows_its_keys_into_added_partitions_on_apache_kafka,
        the_derived_acls_suffice_to_move_state,
        nothing_is_processed_without_its_state,
        a_count_keeps_running_while_partitions_are_added,
        state_without_a_recorded_partition_count_cannot_grow,
    }
    evolution::retractions as "evolution::" {
        a_rolling_upgrade_converts_retracted_and_joined_rows_on_apache_kafka,
    }
    exactly_once as "" {
        output_is_committed_while_the_next_record_is_in_flight,
        a_repeatedly_killed_copier_copies_each_record_once,
        a_zombie_copier_writes_no_duplicates,
        a_session_that_expires_during_a_rebalance_causes_no_duplicates,
        a_coordinator_that_restarts_during_a_rebalance_causes_no_duplicates,
        a_copier_recovers_promptly_after_losing_its_partitions,
        copiers_wait_for_pending_offsets_instead_of_resetting,
        a_newer_copier_with_the_same_instance_id_fences_the_older,
        a_copier_recovers_from_a_transaction_timeout,
    }
    exit_codes as "" {
        invalid_settings_stop_a_service,
        a_fenced_consumer_exits,
        a_static_member_that_rejoins_in_time_retains_its_partitions,
        a_producer_exits_on_a_fatal_authorization_error,
    }
    failures as "" {
        a_dead_letter_has_its_origin_and_error_in_headers,
        poison_records_and_retry_topics_do_not_trip_the_circuit_breaker,
        the_circuit_breaker_holds_back_concurrent_failures,
    }
    flow_settings as "flow_settings::" {
        unit_tests_use_defaults_or_given_settings,
        services_on_one_thread_see_their_own_settings,
        lint_checks_the_names_and_types_of_settings,
    }
    gaps as "gaps::" {
        a_shutdown_commits_no_offset_of_a_deleted_topic,
        the_log_start_offset_of_an_expired_partition_is_committed,
        deleted_records_are_reported(&admin::cluster()),
        deleted_transaction_markers_are_not_a_gap(&admin::cluster()),
        a_recreated_topic_is_processed_once(&admin::cluster()),
    }
    recreated as "recreated::" {
        a_late_commit_skips_no_record_of_the_new_topic,
        a_late_commit_of_an_earlier_release_stops_the_service_until_a_tool_sets_the_offset,
        a_topic_that_outgrows_the_old_one_is_copied_once_and_in_order(&admin::cluster()),
        at_least_once_ends_with_the_whole_new_topic_in_order,
        concurrent_handlers_start_over_in_an_empty_topic,
        a_service_that_cannot_fetch_the_new_topic_exits,
        a_broker_with_stale_metadata_confirms_no_transaction,
        a_broker_with_stale_metadata_causes_no_record_to_be_read_again,
    }
    group_protocol as "group_protocol::" {
        counts_are_exact_through_rebalances_on_the_newest_kafka,
        operations_work_on_the_embedded_cluster,
        variables_that_the_brokers_would_override_are_refused,
        operations_work_on_the_newest_kafka,
        a_cluster_without_the_protocol_stops_the_service,
    }
    handlers as "" {
        handlers_that_block_every_thread_are_reported,
        a_header_with_a_non_utf8_name_is_handled_and_forwarded,
    }
    delaying_proxy as "delaying_proxy::" { pipelined_requests_share_a_round_trip_and_sequential_ones_do_not }
    kills as "" {
        kills_lose_and_duplicate_nothing_on_the_embedded_cluster,
        kills_lose_and_duplicate_nothing_on_apache_kafka,
    }
    existing_cluster as "existing_cluster::" {
        python_reproduces_every_record,
        java_reproduces_every_record,
        rust_reproduces_every_record,
        kafka_streams_and_mirror_maker_keep_their_topics,
    }
    porting as "porting::" {
        python_between_confluent_serializers,
        java_between_spring,
        rust_between_rdkafka,
        python_between_aiokafka_on_apache_kafka,
        java_between_franz_go_on_apache_kafka,
        rust_between_kafkajs_on_apache_kafka,
        python_between_confluent_serializers_on_apache_kafka,
    }
    java_versions as "java_versions::" {
        the_oldest_libraries_work,
        the_newest_libraries_work,
        spring_boot_3_consumes_and_produces,
        spring_boot_4_consumes_and_produces,
    }
    languages::corpus as "languages::" { every_language_reads_what_every_language_writes_on_apache_kafka }
    late_requests as "late_requests::" {
        a_late_commit_cannot_end_a_later_transaction,
        two_hundred_late_commits_duplicate_nothing_on_apache_kafka,
        a_torn_transaction_stops_the_service,
    }
    #[cfg(feature = "tls")]
    networks as "networks::" {
        commands_accept_the_broker_certificates_that_services_accept,
        commands_trust_system_roots_that_openssl_does_not_find,
        a_renewed_ca_is_trusted_without_a_restart,
        errors_name_the_proxy_and_loopback_bypasses_it,
        a_service_raises_its_limit_of_open_files,
    }
    other_clients as "" {
        a_ten_megabyte_record_is_copied_and_a_keyless_one_is_skipped,
        only_stateless_at_least_once_services_may_read_uncommitted_records,
        kcat_reads_its_traceparent_back_after_two_services,
    }
    outbox as "" {
        rows_committed_in_postgres_are_relayed_once_and_in_order,
        an_outbox_in_postgres_reports_outages_and_recovers,
        a_relay_frozen_in_a_postgres_transaction_is_replaced,
        reordering_the_topics_of_an_outbox_in_postgres_duplicates_nothing,
        an_outbox_in_postgres_works_through_pgbouncer,
        rows_committed_in_sqlite_are_relayed_once_and_in_order,
    }
    outbox as "late_requests::" { an_outbox_relay_fences_its_late_commits }
    large_transactions as "large_transactions::" {
        a_fenced_client_a_kill_and_slow_brokers_lose_nothing,
        a_transaction_that_would_time_out_is_repeated_in_parts,
        a_configured_timeout_keeps_transactions_small,
    }
    pipelining as "pipelining::" {
        a_configured_timeout_holds_behind_a_first_record,
        a_refused_first_batch_is_neither_lost_nor_overtaken,
        an_overtaken_first_batch_is_not_taken_for_written,
        a_refused_first_command_is_not_lost,
        held_records_keep_their_order_and_partition_and_fill_batches,
        held_records_fail_together_without_the_write_permission,
        murmur2_keeps_records_without_a_key_in_one_partition,
        a_slow_transaction_keeps_its_timeout_if_the_brokers_allow_no_more,
        a_slow_transaction_gets_a_longer_timeout,
    }
    purge as "" { a_refused_purge_of_a_repartition_topic_is_reported }
    queueing as "" {
        queued_records_retain_their_order_headers_and_timestamps,
        a_queued_record_that_is_lost_is_reported,
    }
    record_sizes as "" {
        only_the_oversized_record_of_a_refused_batch_fails,
        records_may_be_as_large_as_their_topic_allows,
        a_lowered_limit_fails_only_the_records_above_it(&admin::cluster()),
        an_oversized_record_is_dead_lettered_in_a_transaction,
        records_close_to_the_limit_do_not_block_a_transaction,
    }
    recovery as "" {
        a_copier_recovers_from_repeated_fencing,
        a_copier_recovers_from_end_txn_timeouts,
        a_copier_reconnects_after_metadata_without_brokers,
        a_copier_that_waits_for_its_offsets_reports_the_end_of_an_outage,
        services_report_a_hanging_broker_and_shut_down_in_time,
        a_producer_that_blocks_its_thread_exits_in_time_and_reports_its_lost_record,
        a_service_whose_fetches_fail_is_not_ready,
        an_open_transaction_that_blocks_a_first_start_is_reported,
        an_open_transaction_that_blocks_a_restore_is_reported,
    }
    refusals as "" {
        a_refusal_that_stops_a_service_names_its_record,
        refusals_fail_only_their_records_on_apache_kafka,
        a_refused_timestamp_fails_only_its_record(&admin::cluster()),
        state_that_outgrows_its_changelog_fails_only_its_record(&admin::cluster()),
        an_oversized_dead_letter_loses_only_its_value,
    }
    released_paths as "released_paths::" { the_earlier_timer_methods_still_set_and_cancel_the_timer }
    routing as "routing::" {
        routed_records_keep_their_null_keys_and_unknown_fields,
        state_follows_the_keys_of_librdkafka_to_added_partitions,
    }
    stages as "stages::" {
        each_record_gets_its_own_answers_once_and_in_order,
        manifest_tests_pass_and_errors_of_all_processors_are_shown,
    }
    remedies as "remedies::" {
        a_longer_window_needs_no_confirmation_if_no_result_has_its_records,
        new_rows_after_a_compaction_need_no_confirmation,
        a_removed_stage_needs_confirmation_only_if_it_holds_results,
        a_compacted_table_needs_confirmation_only_if_rows_differ,
        a_changed_final_window_needs_confirmation_only_if_results_are_wrong,
        a_loss_that_arises_after_the_comparison_prevents_the_swap,
        the_cli_reports_the_losses_of_generated_code,
    }
    replays as "" {
        a_replay_replaces_state_only_after_confirmation,
        an_admin_error_is_a_reply_only_if_the_cli_accepts_one,
    }
    #[cfg(feature = "tls")]
    scram as "" { services_work_over_tls_with_scram }
    #[cfg(feature = "tls")]
    secrets as "secrets::" { no_secret_appears_in_any_output }
    slow_handler as "" { a_slow_handler_has_bounded_memory_and_retains_its_partitions }
    tokens as "tokens::" { state_and_commands_need_the_token }
    topics as "" {
        a_consumer_skips_records_deleted_before_it_reads_them(&admin::cluster()),
        an_exactly_once_consumer_skips_deleted_records(&admin::cluster()),
        new_partitions_are_consumed_and_count_in_the_lag(&admin::cluster()),
        lag_includes_records_behind_a_full_fetch_queue,
        services_never_auto_create_a_topic,
        a_recreated_topic_is_read_in_full_and_committed(&admin::cluster()),
        a_recreated_topic_is_copied_once(&admin::cluster()),
        starting_at_latest_is_logged_and_misses_no_new_partition,
        topics_change_under_services_on_apache_kafka,
    }
    traces as "traces::" {
        one_trace_follows_a_record_through_every_service(&traces::Receiver::start()),
        an_embedded_service_joins_the_trace_of_its_application(&traces::Receiver::start()),
        a_failing_collector_never_blocks_records(&traces::Receiver::start()),
        spans_pass_through_jaeger,
    }
    queries as "queries::" {
        results_equal_those_of_postgresql,
        a_thousand_results_equal_those_of_postgresql,
    }
    ttl as "ttl::" {
        manifest_tests_see_rows_expire,
        a_ttl_can_be_added_and_removed_and_survives_a_kill,
        joins_of_a_backlog_see_rows_expire,
        a_new_ttl_upstream_of_an_aggregation_needs_a_migration,
        memory_and_changelogs_stay_level_with_ever_new_keys,
    }
    watermarks::backlog as "watermarks::" { a_day_of_backlog_matches_a_batch_computation_on_apache_kafka }
    watermarks::disk as "watermarks::" {
        state_on_disk_survives_kills_and_corruption_on_apache_kafka,
        an_unusable_state_directory_stops_the_service,
        state_stays_in_memory_without_a_state_directory,
    }
    watermarks::inputs as "watermarks::" {
        a_timestamp_from_1970_makes_only_its_record_late,
        a_timestamp_from_next_year_fails_only_its_record,
        a_malformed_watermark_is_skipped_with_a_warning,
        partitions_that_never_receive_a_record_stall_nothing,
        a_partition_that_is_added_while_running_loses_nothing,
        a_short_producer_delay_closes_a_window_within_a_second,
    }
    watermarks::json_output as "watermarks::" { released_fields_and_metrics_still_exist }
    watermarks::manifest as "watermarks::" { manifest_tests_run_on_the_declared_partitions }
    watermarks::moved as "watermarks::" {
        a_move_to_another_cluster_changes_no_result,
        a_move_with_mirror_maker_and_the_cli_changes_no_result,
    }
    watermarks::producers as "watermarks::producers::" {
        batching_and_a_fast_clock_make_no_record_late_on_the_embedded_cluster,
        batching_and_a_fast_clock_make_no_record_late_on_apache_kafka,
        an_idle_partition_follows_the_watermark_of_its_peers,
        a_tombstone_takes_effect_no_later_than_the_next_row,
        overlapping_transactions_of_a_table_delay_a_lookup_and_are_reported,
        the_idle_timeout_runs_while_a_table_is_updated,
    }
    watermarks::rolling as "watermarks::rolling::" {
        no_record_is_late_through_an_upgrade_and_an_election_on_apache_kafka,
    }
    watermarks::rolling::release as "released_runtime::" { processors_of_0_3_0_and_of_today_share_a_workspace }
    watermarks::savepoint as "watermarks::savepoint::" {
        a_replay_under_traffic_changes_no_result(&admin::cluster()),
        a_replay_under_traffic_changes_no_result_on_apache_kafka,
        an_admin_replay_under_traffic_changes_no_result(&admin::cluster()),
        an_abandoned_savepoint_changes_no_result(&admin::cluster()),
    }
    watermarks::standalone as "watermarks::standalone::" {
        a_denied_read_is_an_error,
        a_consumer_does_not_start_in_place_of_an_admin_command,
        an_aggregate_is_verified_and_rebuilt(&admin::cluster()),
        a_processor_is_replayed(&admin::cluster()),
    }
    watermarks::upgrade as "watermarks::" {
        released_state_is_read_in_full,
        released_stores_on_disk_are_read_in_full,
        released_totals_continue,
    }
};

fn main() -> ExitCode {
    if let Ok(role) = std::env::var(process::ROLE) {
        return fixtures::run(&role);
    }
    let trials = TEST_CASES.iter().copied().flatten().map(|(name, test)| trial(name, *test));
    let trials = trials.chain(conformance::tests().map(|(name, test)| trial(&name, test)));
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

fn trial(name: &str, test: impl FnOnce() + Send + UnwindSafe + 'static) -> Trial {
    Trial::test(name, move || {
        std::panic::catch_unwind(test).map_err(|panic| {
            let text = panic.downcast_ref::<String>().cloned();
            Failed::from(text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap_or_default())
        })
    })
}
