//! Lists the tests of this binary, which has no `#[test]` functions because it also runs the services.

use super::*;

/// The path of a module, and its tests.
type Module = (&'static str, &'static [(&'static str, fn())]);

/// Lists the test functions of each module, with their argument if they take one.
///
/// `MODULE as NAME` puts tests into the submodule `MODULE::NAME`, so that `tests/tiers.txt` can give them another tier.
macro_rules! modules {
    ($($(#[$condition:meta])? $module:path $(as $name:ident)? { $($test:ident $(($argument:expr))?),+ $(,)? })+) => {
        &[$($(#[$condition])? {
            use $module as module;
            let path = concat!(stringify!($module), $("::", stringify!($name))?);
            (path, &[$((stringify!($test), || module::$test($($argument)?))),+])
        }),+]
    };
}

pub(crate) const MODULES: &[Module] = modules! {
    accounts {
        accounts_are_not_reset_when_their_changelog_is_lost,
        a_delayed_commit_does_not_rewind_revoked_partitions,
        a_command_whose_state_the_changelog_refuses_is_rejected,
        commands_in_any_partition_reach_the_aggregate_of_their_key,
    }
    accounts as kafka { accounts_survive_kills_on_apache_kafka }
    accounts as kills { accounts_survive_kills_on_the_embedded_cluster }
    #[cfg(feature = "tls")]
    acls { derived_acls_are_necessary_and_sufficient_on_the_embedded_cluster }
    #[cfg(feature = "tls")]
    acls as kafka { derived_acls_are_necessary_and_sufficient_on_apache_kafka }
    added_partitions { the_old_partitions_keep_running }
    #[cfg(feature = "tls")]
    authentication::failures {
        an_admin_command_names_the_reason_of_a_failed_login,
        a_hanging_identity_provider_is_not_blamed_on_a_broker,
    }
    #[cfg(feature = "tls")]
    authentication::mtls { client_certificates_work_and_rotate }
    #[cfg(feature = "tls")]
    authentication::oidc { tokens_outlast_an_outage_of_the_oidc_provider }
    #[cfg(feature = "tls")]
    authentication::sources { tokens_come_from_files_and_commands }
    #[cfg(feature = "tls")]
    authentication::sources as aws { iam_tokens_equal_those_of_the_aws_signer }
    budget { a_full_disk_stops_the_service_and_loses_nothing }
    budget as kafka { memory_is_bounded_while_a_broker_hangs_and_while_a_window_closes_on_apache_kafka }
    checkpoints as kafka { lost_offsets_state_and_records_on_apache_kafka }
    checkpoints::mirrored {
        mirrored_state_is_refused_until_it_is_adopted_at_stated_offsets,
        mirrored_state_without_a_cluster_id_is_refused_and_its_keys_are_counted,
        mirrored_state_that_is_incomplete_is_replaced_by_a_replay,
        mirrored_aggregates_execute_no_command_twice,
    }
    checkpoints::aggregates {
        an_aggregate_survives_a_deleted_group_and_stops_on_a_lost_changelog,
        a_rebuild_includes_events_that_follow_an_open_transaction,
    }
    checkpoints::changelogs {
        a_truncated_changelog_stops_the_service_until_a_replay(&admin::cluster()),
        a_deleted_or_recreated_changelog_stops_the_service_until_a_replay,
    }
    checkpoints::edits {
        an_offset_that_is_lost_with_a_removed_changelog_stops_the_service,
        a_flow_that_would_strand_results_stops_until_a_replay,
        a_flow_that_loses_its_only_store_stops_until_a_reset,
        a_removed_and_restored_stage_does_not_reuse_its_old_state,
        a_removed_stage_is_detected_after_the_offsets_have_expired,
    }
    checkpoints::inputs {
        inputs_recreated_during_downtime_are_read_from_the_beginning,
        an_offset_of_a_deleted_input_skips_no_record,
        an_offset_of_a_deleted_input_is_still_ignored_after_an_interrupted_restore,
        an_offset_that_a_tool_has_set_in_a_restored_input_is_used,
        an_input_that_is_recreated_under_the_processor_is_counted_once,
    }
    checkpoints::offsets {
        deleted_offsets_are_recovered(&admin::cluster()),
        rewound_offsets_apply_no_record_twice,
        advanced_offsets_skip_records,
        state_without_a_checkpoint_is_adopted_only_with_its_offsets,
        an_interrupted_adoption_is_refused_without_the_offsets,
        the_deleted_offset_of_a_partition_without_a_checkpoint_is_refused,
    }
    commands { protobuf_commands_are_accepted_as_json }
    delayed_commands { a_rejected_command_stays_rejected_until_it_is_resent }
    counts { corrupt_stores_of_tasks_and_standby_replicas_are_rebuilt }
    counts as kafka { counts_survive_kills_on_apache_kafka }
    counts as kafka_streams { kafka_streams_joins_the_counts_of_killed_instances_on_apache_kafka }
    counts as kills {
        counts_survive_kills_on_the_embedded_cluster,
        counts_survive_cluster_faults,
    }
    packs {
        a_poison_record_in_a_pack_fails_alone,
        a_skip_request_survives_commits_and_drops_only_a_failed_record,
        the_printed_command_skips_a_packed_record_in_event_time_order,
        the_printed_command_skips_a_single_record_in_event_time_order,
        packs_follow_a_checkpoint_that_earlier_releases_refuse,
    }
    embedding {
        several_services_share_a_process_and_leave_nothing_behind,
        a_queued_record_is_delivered_or_reported,
        a_backlog_does_not_starve_the_application,
        failures_reach_the_application,
        an_outbox_relays_inside_an_application,
    }
    embedding::clients {
        a_lazy_producer_waits_for_its_cluster,
        the_log_names_handled_and_abandoned_records,
    }
    flow_edits {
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
        an_interrupted_path_migration_lets_one_path_run_and_is_finished_by_the_next,
        a_path_is_migrated_after_a_part_of_it_was_deployed,
        a_new_path_waits_until_the_store_has_recorded_it,
        a_sink_cannot_move_to_a_group_that_already_reads_its_source,
        apply_marks_the_conflicts_that_acls_hide,
        a_refused_edit_gets_its_topics_before_the_remedy_and_its_acls_after_it,
        a_plan_without_read_refuses_only_a_path_with_records,
    }
    flow_edits as traffic {
        paths_and_their_rollbacks_are_migrated_under_traffic_with_derived_acls,
        a_migration_bypasses_a_copy_under_traffic_while_its_writer_continues,
    }
    evolution {
        values_that_precede_their_schema_are_converted,
        chunks_without_a_fingerprint_have_the_initial_schema,
        an_aggregate_continues_with_a_new_schema,
    }
    evolution as kafka { a_rolling_upgrade_converts_state_on_apache_kafka }
    evolution::derive {
        derived_results_equal_a_batch_computation_on_the_embedded_cluster,
        nothing_is_derived_from_a_failing_row_or_an_incomplete_changelog,
    }
    evolution::derive as kafka { derived_results_equal_a_batch_computation_on_apache_kafka }
    evolution::derive::emptied {
        a_branch_follows_converted_rows_and_discarded_updates,
        a_store_starts_empty_after_another_function_an_absence_or_a_forced_edit,
    }
    evolution::edits { an_edited_flow_stays_correct_or_is_refused_until_a_replay }
    evolution::migrator {
        fields_are_kept_added_and_dropped_on_the_embedded_cluster,
        a_longer_grace_reopens_no_window,
        the_old_flow_continues_after_a_refused_or_killed_migration,
    }
    evolution::migrator as kafka { fields_are_kept_added_and_dropped_on_apache_kafka }
    evolution::migrator::balance {
        state_is_shared_equally,
        a_task_that_the_group_assigns_is_given_up,
        a_plan_finds_the_consumers_of_unassigned_inputs,
    }
    evolution::migrator::balance as kafka { state_is_shared_equally_on_apache_kafka }
    evolution::migrator::balance as previous_release { no_task_has_two_owners_beside_the_previous_release }
    evolution::migrator::balance as variants {
        state_is_shared_equally_under_the_consumer_protocol,
        no_task_has_two_owners_during_a_change_of_protocol,
        brokers_without_the_range_assignor_are_accepted,
    }
    evolution::migrator::kubernetes {
        drawn_operations_keep_the_results_exact,
        a_crash_loop_raises_its_alerts,
    }
    evolution::migrator::rollbacks { a_release_that_crashes_is_undone }
    evolution::migrator::rollbacks as variants {
        a_remote_rollout_outlasts_an_outage_and_compaction,
        an_operators_replay_ends_the_wanted_flow,
        an_unreadable_batch_ends_a_command,
        an_operator_undoes_it_without_a_loss,
        derived_results_skip_the_updates_in_flight,
        partial_aggregates_in_flight_keep_their_windows,
    }
    evolution::migrator::rollouts {
        a_rollout_migrates_with_derived_acls,
        the_old_instances_return_after_a_killed_migration,
        a_poison_record_in_a_drain_changes_nothing,
        a_migration_retires_only_other_flows,
        a_migration_keeps_the_answers_of_release_0_3_0,
        records_in_an_abandoned_topic_prevent_a_migration,
        a_denied_savepoint_stops_no_instance,
    }
    evolution::migrator::rollouts as kafka { a_rollout_migrates_on_apache_kafka }
    evolution::partitions {
        the_derived_acls_suffice_to_move_state,
        nothing_is_processed_without_its_state,
        state_without_a_recorded_partition_count_cannot_grow,
    }
    evolution::partitions as kafka { state_follows_its_keys_into_added_partitions_on_apache_kafka }
    evolution::partitions as live { a_count_keeps_running_while_partitions_are_added }
    evolution::retractions { a_rolling_upgrade_converts_retracted_and_joined_rows_on_apache_kafka }
    exactly_once {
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
    exit_codes {
        invalid_settings_stop_a_service,
        a_fenced_consumer_exits,
        a_static_member_that_rejoins_in_time_retains_its_partitions,
        a_producer_exits_on_a_fatal_authorization_error,
    }
    failures {
        a_dead_letter_has_its_origin_and_error_in_headers,
        poison_records_and_retry_topics_do_not_trip_the_circuit_breaker,
        the_circuit_breaker_holds_back_concurrent_failures,
    }
    flow_settings {
        unit_tests_use_defaults_or_given_settings,
        services_on_one_thread_see_their_own_settings,
        lint_checks_the_names_and_types_of_settings,
    }
    gaps {
        a_shutdown_commits_no_offset_of_a_deleted_topic,
        the_log_start_offset_of_an_expired_partition_is_committed,
        deleted_records_are_reported(&admin::cluster()),
        deleted_transaction_markers_are_not_a_gap(&admin::cluster()),
        a_recreated_topic_is_processed_once(&admin::cluster()),
    }
    recreated {
        a_late_commit_skips_no_record_of_the_new_topic,
        a_late_commit_of_an_earlier_release_stops_the_service_until_a_tool_sets_the_offset,
        a_topic_that_outgrows_the_old_one_is_copied_once_and_in_order(&admin::cluster()),
        at_least_once_ends_with_the_whole_new_topic_in_order,
        concurrent_handlers_start_over_in_an_empty_topic,
        a_service_that_cannot_fetch_the_new_topic_exits,
        a_broker_with_stale_metadata_confirms_no_transaction,
        a_broker_with_stale_metadata_causes_no_record_to_be_read_again,
    }
    group_protocol {
        operations_work_on_the_embedded_cluster,
        variables_that_the_brokers_would_override_are_refused,
    }
    group_protocol as kafka {
        counts_are_exact_through_rebalances_on_the_newest_kafka,
        operations_work_on_the_newest_kafka,
        a_cluster_without_the_protocol_stops_the_service,
    }
    handlers {
        handlers_that_block_every_thread_are_reported,
        a_header_with_a_non_utf8_name_is_handled_and_forwarded,
    }
    delaying_proxy { pipelined_requests_share_a_round_trip_and_sequential_ones_do_not }
    kills { kills_lose_and_duplicate_nothing_on_the_embedded_cluster }
    kills as kafka { kills_lose_and_duplicate_nothing_on_apache_kafka }
    existing_cluster {
        python_reproduces_every_record,
        java_reproduces_every_record,
        rust_reproduces_every_record,
    }
    existing_cluster as kafka { kafka_streams_and_mirror_maker_keep_their_topics }
    porting {
        java_between_spring,
        rust_between_rdkafka,
    }
    porting as kafka {
        python_between_aiokafka_on_apache_kafka,
        java_between_franz_go_on_apache_kafka,
        rust_between_kafkajs_on_apache_kafka,
        python_between_confluent_serializers_on_apache_kafka,
    }
    java_versions {
        the_newest_libraries_work,
        spring_boot_3_consumes_and_produces,
        spring_boot_4_consumes_and_produces,
    }
    java_versions as oldest { the_oldest_libraries_work }
    languages::corpus { every_language_reads_what_every_language_writes_on_apache_kafka }
    late_requests {
        a_late_commit_cannot_end_a_later_transaction,
        a_torn_transaction_stops_the_service,
    }
    late_requests as kafka { two_hundred_late_commits_duplicate_nothing_on_apache_kafka }
    #[cfg(feature = "tls")]
    networks {
        commands_accept_the_broker_certificates_that_services_accept,
        commands_trust_system_roots_that_openssl_does_not_find,
        a_renewed_ca_is_trusted_without_a_restart,
        errors_name_the_proxy_and_loopback_bypasses_it,
        a_service_raises_its_limit_of_open_files,
    }
    other_clients {
        a_ten_megabyte_record_is_copied_and_a_keyless_one_is_skipped,
        only_stateless_at_least_once_services_may_read_uncommitted_records,
    }
    other_clients as kcat { kcat_reads_its_traceparent_back_after_two_services }
    outbox as kills { rows_committed_in_sqlite_are_relayed_once_and_in_order }
    outbox as postgres {
        an_outbox_in_postgres_reports_outages_and_recovers,
        a_relay_frozen_in_a_postgres_transaction_is_replaced,
        reordering_the_topics_of_an_outbox_in_postgres_duplicates_nothing,
        an_outbox_in_postgres_works_through_pgbouncer,
    }
    outbox as postgres_kills { rows_committed_in_postgres_are_relayed_once_and_in_order }
    outbox as late_commits { an_outbox_relay_fences_its_late_commits }
    large_transactions {
        a_fenced_client_a_kill_and_slow_brokers_lose_nothing,
        a_transaction_that_would_time_out_is_repeated_in_parts,
        a_configured_timeout_keeps_transactions_small,
    }
    pipelining {
        a_configured_timeout_holds_behind_a_first_record,
        a_refused_first_batch_is_neither_lost_nor_overtaken,
        an_overtaken_first_batch_is_not_taken_for_written,
        a_refused_first_command_is_not_lost,
        held_records_keep_their_order_and_partition_and_fill_batches,
        held_records_fail_together_without_the_write_permission,
        murmur2_keeps_records_without_a_key_in_one_partition,
    }
    pipelining as slow {
        a_slow_transaction_keeps_its_timeout_if_the_brokers_allow_no_more,
        a_slow_transaction_gets_a_longer_timeout,
    }
    purge { a_refused_purge_of_a_repartition_topic_is_reported }
    queueing {
        queued_records_retain_their_order_headers_and_timestamps,
        a_queued_record_that_is_lost_is_reported,
    }
    record_sizes {
        only_the_oversized_record_of_a_refused_batch_fails,
        records_may_be_as_large_as_their_topic_allows,
        a_lowered_limit_fails_only_the_records_above_it(&admin::cluster()),
        an_oversized_record_is_dead_lettered_in_a_transaction,
        records_close_to_the_limit_do_not_block_a_transaction,
    }
    recovery {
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
    refusals {
        a_refusal_that_stops_a_service_names_its_record,
        a_refused_timestamp_fails_only_its_record(&admin::cluster()),
        state_that_outgrows_its_changelog_fails_only_its_record(&admin::cluster()),
        an_oversized_dead_letter_loses_only_its_value,
    }
    refusals as kafka { refusals_fail_only_their_records_on_apache_kafka }
    routing {
        routed_records_keep_their_null_keys_and_unknown_fields,
        state_follows_the_keys_of_librdkafka_to_added_partitions,
    }
    stages {
        each_record_gets_its_own_answers_once_and_in_order,
        manifest_tests_pass_and_errors_of_all_processors_are_shown,
    }
    remedies {
        a_longer_window_needs_no_confirmation_if_no_result_has_its_records,
        new_rows_after_a_compaction_need_no_confirmation,
        a_removed_stage_needs_confirmation_only_if_it_holds_results,
        a_compacted_table_needs_confirmation_only_if_rows_differ,
        a_changed_final_window_needs_confirmation_only_if_results_are_wrong,
        a_loss_that_arises_after_the_comparison_prevents_the_swap,
    }
    remedies as compiled { the_cli_reports_the_losses_of_generated_code }
    replays {
        a_replay_replaces_state_only_after_confirmation,
        an_admin_error_is_a_reply_only_if_the_cli_accepts_one,
    }
    #[cfg(feature = "tls")]
    scram { services_work_over_tls_with_scram }
    #[cfg(feature = "tls")]
    secrets { no_secret_appears_in_any_output }
    slow_handler { a_slow_handler_has_bounded_memory_and_retains_its_partitions }
    tokens { state_and_commands_need_the_token }
    topics {
        a_consumer_skips_records_deleted_before_it_reads_them(&admin::cluster()),
        an_exactly_once_consumer_skips_deleted_records(&admin::cluster()),
        new_partitions_are_consumed_and_count_in_the_lag(&admin::cluster()),
        lag_includes_records_behind_a_full_fetch_queue,
        services_never_auto_create_a_topic,
        a_recreated_topic_is_read_in_full_and_committed(&admin::cluster()),
        starting_at_latest_is_logged_and_misses_no_new_partition,
    }
    topics as kafka { topics_change_under_services_on_apache_kafka }
    traces {
        one_trace_follows_a_record_through_every_service(&traces::Receiver::start()),
        an_embedded_service_joins_the_trace_of_its_application(&traces::Receiver::start()),
        a_failing_collector_never_blocks_records(&traces::Receiver::start()),
    }
    traces as jaeger { spans_pass_through_jaeger }
    queries { results_equal_those_of_postgresql }
    queries as many { a_thousand_results_equal_those_of_postgresql }
    ttl {
        manifest_tests_see_rows_expire,
        a_ttl_can_be_added_and_removed_and_survives_a_kill,
        joins_of_a_backlog_see_rows_expire,
        a_new_ttl_upstream_of_an_aggregation_needs_a_migration,
    }
    ttl as memory { memory_and_changelogs_stay_level_with_ever_new_keys }
    watermarks::backlog { a_day_of_backlog_matches_a_batch_computation_on_apache_kafka }
    watermarks::disk {
        an_unusable_state_directory_stops_the_service,
        state_stays_in_memory_without_a_state_directory,
    }
    watermarks::disk as kafka { state_on_disk_survives_kills_and_corruption_on_apache_kafka }
    watermarks::inputs {
        a_timestamp_from_1970_makes_only_its_record_late,
        a_timestamp_from_next_year_fails_only_its_record,
        a_malformed_watermark_is_skipped_with_a_warning,
        partitions_that_never_receive_a_record_stall_nothing,
        a_partition_that_is_added_while_running_loses_nothing,
        a_short_producer_delay_closes_a_window_within_a_second,
    }
    watermarks::json_output { released_fields_and_metrics_still_exist }
    watermarks::manifest { manifest_tests_run_on_the_declared_partitions }
    watermarks::moved { a_move_to_another_cluster_changes_no_result }
    watermarks::moved as mirror_maker { a_move_with_mirror_maker_and_the_cli_changes_no_result }
    watermarks::producers {
        batching_and_a_fast_clock_make_no_record_late_on_the_embedded_cluster,
        an_idle_partition_follows_the_watermark_of_its_peers,
        a_tombstone_takes_effect_no_later_than_the_next_row,
        overlapping_transactions_of_a_table_delay_a_lookup_and_are_reported,
        the_idle_timeout_runs_while_a_table_is_updated,
    }
    watermarks::producers as kafka { batching_and_a_fast_clock_make_no_record_late_on_apache_kafka }
    watermarks::rolling { no_record_is_late_through_an_upgrade_and_an_election_on_apache_kafka }
    watermarks::savepoint { a_replay_under_traffic_changes_no_result(&admin::cluster()) }
    watermarks::savepoint as kafka { a_replay_under_traffic_changes_no_result_on_apache_kafka }
    watermarks::savepoint as variants {
        an_admin_replay_under_traffic_changes_no_result(&admin::cluster()),
        an_abandoned_savepoint_changes_no_result(&admin::cluster()),
    }
    watermarks::standalone {
        a_denied_read_is_an_error,
        a_consumer_does_not_start_in_place_of_an_admin_command,
        an_aggregate_is_verified_and_rebuilt(&admin::cluster()),
        a_processor_is_replayed(&admin::cluster()),
    }
    watermarks::upgrade {
        released_state_is_read_in_full,
        released_stores_on_disk_are_read_in_full,
    }
    watermarks::upgrade::stages { released_queries_windows_and_expiring_rows_continue }
    watermarks::upgrade::totals { released_totals_continue }
};
