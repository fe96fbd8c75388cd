//! Services on the runtime, each a process of its own, on embedded clusters that do what real ones do to them.
//!
//! This binary is both sides: with the name of a role in its environment it is a service, else it runs the claims. Those with
//! kills are short unless `TOPOLOGY_TEST_KILLS` says how many kills there shall be: see `kills`.

mod accounts;
mod added_partitions;
mod admin;
#[cfg(feature = "tls")]
mod authentication;
mod budget;
mod checkpoints;
mod clusters;
mod commands;
mod counts;
mod embedding;
mod ends;
mod evolution;
mod executables;
mod failures;
mod fleet;
mod flow_settings;
mod foreign;
mod gaps;
mod group_protocol;
mod handlers;
mod interchange;
mod kills;
mod late_requests;
mod load;
mod mock_registry;
#[cfg(feature = "tls")]
mod networks;
mod once;
mod outbox;
mod postgres;
mod purge;
mod queueing;
mod process;
mod recovery;
mod refusals;
#[cfg(feature = "tls")]
mod refusing_server;
mod replays;
#[cfg(feature = "tls")]
mod rights;
mod roles;
#[cfg(feature = "tls")]
mod secured;
#[cfg(feature = "tls")]
mod secrets;
mod sizes;
mod slow;
mod tokens;
mod topics;
mod traces;
mod watermarks;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Failed, Trial};

type Claim = (&'static str, fn());

const CLAIMS: &[Claim] = &[
    ("a_setting_that_is_not_understood_ends_a_service", ends::a_setting_that_is_not_understood_ends_a_service),
    (
        "embedding::several_services_share_a_process_and_leave_nothing_behind",
        embedding::several_services_share_a_process_and_leave_nothing_behind,
    ),
    ("embedding::a_queued_record_is_delivered_or_reported", embedding::a_queued_record_is_delivered_or_reported),
    ("embedding::a_backlog_does_not_starve_the_application", embedding::a_backlog_does_not_starve_the_application),
    ("embedding::failures_reach_the_application", embedding::failures_reach_the_application),
    ("embedding::an_outbox_relays_inside_an_application", embedding::an_outbox_relays_inside_an_application),
    ("traces::one_trace_follows_a_record_through_every_service", || {
        traces::one_trace_follows_a_record_through_every_service(&traces::Receiver::start());
    }),
    ("traces::an_embedded_service_joins_the_trace_of_its_application", || {
        traces::an_embedded_service_joins_the_trace_of_its_application(&traces::Receiver::start());
    }),
    ("traces::a_failing_collector_never_blocks_records", || {
        traces::a_failing_collector_never_blocks_records(&traces::Receiver::start());
    }),
    ("traces::spans_pass_through_jaeger", traces::spans_pass_through_jaeger),
    ("tokens::state_and_commands_need_the_token", tokens::state_and_commands_need_the_token),
    ("a_reader_that_was_fenced_ends", ends::a_reader_that_was_fenced_ends),
    (
        "an_instance_that_is_back_in_time_has_its_partitions_again",
        ends::an_instance_that_is_back_in_time_has_its_partitions_again,
    ),
    ("a_writer_that_the_cluster_rejects_for_good_ends", ends::a_writer_that_the_cluster_rejects_for_good_ends),
    ("a_handler_that_hangs_is_named_until_it_comes_back", handlers::a_handler_that_hangs_is_named),
    ("handlers_that_block_every_thread_are_named", handlers::handlers_that_block_every_thread_are_named),
    ("a_header_whose_name_is_no_text_is_handled_and_passed_on", handlers::a_header_whose_name_is_no_text),
    (
        "a_record_that_is_given_up_is_a_dead_letter_with_its_story",
        failures::a_record_that_is_given_up_is_a_dead_letter_with_its_story,
    ),
    (
        "a_record_is_tried_again_later_while_others_are_handled",
        failures::a_record_is_tried_again_later_while_others_are_handled,
    ),
    ("a_dead_letter_that_is_sent_back_is_tried_again", failures::a_dead_letter_that_is_sent_back_is_tried_again),
    ("a_service_for_which_everything_fails_waits", failures::a_service_for_which_everything_fails_waits),
    (
        "poison_records_and_retry_topics_do_not_trip_the_circuit_breaker",
        failures::poison_records_and_retry_topics_do_not_trip_the_circuit_breaker,
    ),
    ("a_copier_that_is_fenced_again_and_again_goes_on", recovery::a_copier_that_is_fenced_again_and_again_goes_on),
    ("added_partitions::the_old_partitions_keep_running", added_partitions::the_old_partitions_keep_running),
    (
        "late_requests::a_late_commit_cannot_end_a_later_transaction",
        late_requests::a_late_commit_cannot_end_a_later_transaction,
    ),
    (
        "late_requests::two_hundred_late_commits_double_nothing_on_apache_kafka",
        late_requests::two_hundred_late_commits_double_nothing_on_apache_kafka,
    ),
    ("late_requests::a_torn_transaction_stops_the_service", late_requests::a_torn_transaction_stops_the_service),
    ("late_requests::an_outbox_relay_fences_its_late_commits", outbox::a_relay_fences_its_late_commits),
    ("a_copier_whose_end_txn_times_out_goes_on", recovery::a_copier_whose_end_txn_times_out_goes_on),
    (
        "a_copier_reconnects_after_metadata_without_brokers",
        recovery::a_copier_reconnects_after_metadata_without_brokers,
    ),
    (
        "services_say_that_their_broker_hangs_and_end_in_time",
        recovery::services_say_that_their_broker_hangs_and_end_in_time,
    ),
    (
        "a_producer_that_blocks_its_thread_ends_in_time_and_reports_its_lost_record",
        recovery::a_producer_that_blocks_its_thread_ends_in_time_and_reports_its_lost_record,
    ),
    ("a_refusal_that_stops_a_service_names_its_record", refusals::a_refusal_that_stops_a_service_names_its_record),
    ("refusals_fail_only_their_records_on_apache_kafka", refusals::refusals_fail_only_their_records_on_apache_kafka),
    ("a_refused_timestamp_fails_only_its_record", || {
        refusals::a_refused_timestamp_fails_only_its_record(&admin::cluster());
    }),
    ("state_that_outgrows_its_changelog_fails_only_its_record", || {
        refusals::state_that_outgrows_its_changelog_fails_only_its_record(&admin::cluster());
    }),
    ("many_that_fail_at_a_time_wait_together", failures::many_that_fail_at_a_time_wait_together),
    ("an_output_is_seen_while_the_next_record_is_in_work", once::an_output_is_seen_while_the_next_record_is_in_work),
    (
        "a_copier_that_is_killed_again_and_again_copies_each_record_once",
        once::a_copier_that_is_killed_again_and_again_copies_each_record_once,
    ),
    (
        "a_copier_that_was_frozen_while_another_took_over_doubles_nothing",
        once::a_copier_that_was_frozen_doubles_nothing,
    ),
    (
        "a_copier_that_has_lost_its_partitions_goes_on_at_once",
        once::a_copier_that_has_lost_its_partitions_goes_on_at_once,
    ),
    (
        "copiers_that_wait_for_an_open_transaction_do_not_begin_anew",
        once::copiers_that_wait_for_an_open_transaction_do_not_begin_anew,
    ),
    ("of_two_copiers_with_one_identity_the_later_stays", once::of_two_copiers_with_one_identity_the_later_stays),
    ("a_copier_whose_transaction_timed_out_goes_on", once::a_copier_whose_transaction_timed_out_goes_on),
    (
        "kills_lose_and_double_nothing_on_the_embedded_cluster",
        kills::kills_lose_and_double_nothing_on_the_embedded_cluster,
    ),
    ("kills_lose_and_double_nothing_on_apache_kafka", kills::kills_lose_and_double_nothing_on_apache_kafka),
    ("counts_come_through_kills_on_the_embedded_cluster", counts::counts_come_through_kills_on_the_embedded_cluster),
    (
        "corrupt_stores_of_tasks_and_standby_replicas_are_rebuilt",
        counts::corrupt_stores_of_tasks_and_standby_replicas_are_rebuilt,
    ),
    ("counts_come_through_kills_on_apache_kafka", counts::counts_come_through_kills_on_apache_kafka),
    (
        "kafka_streams_joins_the_counts_of_killed_instances_on_apache_kafka",
        counts::kafka_streams_joins_the_counts_of_killed_instances_on_apache_kafka,
    ),
    (
        "accounts_come_through_kills_on_the_embedded_cluster",
        accounts::accounts_come_through_kills_on_the_embedded_cluster,
    ),
    ("accounts_come_through_kills_on_apache_kafka", accounts::accounts_come_through_kills_on_apache_kafka),
    (
        "accounts_do_not_begin_anew_when_their_changelog_is_lost",
        accounts::accounts_do_not_begin_anew_when_their_changelog_is_lost,
    ),
    (
        "an_instance_takes_back_nothing_in_partitions_that_it_has_given_up",
        accounts::an_instance_takes_back_nothing_in_partitions_that_it_has_given_up,
    ),
    (
        "a_command_whose_state_the_changelog_refuses_is_rejected",
        accounts::a_command_whose_state_the_changelog_refuses_is_rejected,
    ),
    (
        "commands_in_any_partition_reach_the_one_aggregate_of_their_key",
        accounts::commands_in_any_partition_reach_the_one_aggregate_of_their_key,
    ),
    (
        "a_record_too_large_for_the_dead_letters_loses_only_its_value",
        refusals::a_record_too_large_for_the_dead_letters_loses_only_its_value,
    ),
    ("gaps::a_shutdown_commits_no_offset_of_a_deleted_topic", gaps::a_shutdown_commits_no_offset_of_a_deleted_topic),
    (
        "gaps::the_log_start_offset_of_an_expired_partition_is_committed",
        gaps::the_log_start_offset_of_an_expired_partition_is_committed,
    ),
    #[cfg(feature = "tls")]
    ("secrets::a_marker_appears_nowhere", secrets::a_marker_appears_nowhere),
    #[cfg(feature = "tls")]
    (
        "networks::commands_accept_the_broker_certificates_that_services_accept",
        networks::commands_accept_the_broker_certificates_that_services_accept,
    ),
    #[cfg(feature = "tls")]
    ("networks::a_renewed_ca_is_trusted_without_a_restart", networks::a_renewed_ca_is_trusted_without_a_restart),
    #[cfg(feature = "tls")]
    (
        "networks::errors_name_the_proxy_and_loopback_needs_none",
        networks::errors_name_the_proxy_and_loopback_needs_none,
    ),
    #[cfg(feature = "tls")]
    ("networks::a_service_raises_its_limit_of_open_files", networks::a_service_raises_its_limit_of_open_files),
    ("a_service_whose_fetches_fail_is_not_ready", recovery::a_service_whose_fetches_fail_is_not_ready),
    ("checkpoints::deleted_offsets_are_recovered", || checkpoints::deleted_offsets_are_recovered(&admin::cluster())),
    (
        "checkpoints::offsets_that_are_moved_back_apply_nothing_twice",
        checkpoints::offsets_that_are_moved_back_apply_nothing_twice,
    ),
    (
        "checkpoints::inputs_that_are_recreated_meanwhile_are_read_from_their_beginning",
        checkpoints::inputs_that_are_recreated_meanwhile_are_read_from_their_beginning,
    ),
    ("checkpoints::offsets_that_are_moved_ahead_skip_records", checkpoints::offsets_that_are_moved_ahead_skip_records),
    ("checkpoints::a_truncated_changelog_stops_the_service_until_a_replay", || {
        checkpoints::a_truncated_changelog_stops_the_service_until_a_replay(&admin::cluster());
    }),
    (
        "checkpoints::a_deleted_or_recreated_changelog_stops_the_service_until_a_replay",
        checkpoints::a_deleted_or_recreated_changelog_stops_the_service_until_a_replay,
    ),
    (
        "checkpoints::state_without_a_checkpoint_is_adopted_only_with_its_offsets",
        checkpoints::state_without_a_checkpoint_is_adopted_only_with_its_offsets,
    ),
    (
        "checkpoints::a_flow_that_would_strand_results_stops_until_a_replay",
        checkpoints::a_flow_that_would_strand_results_stops_until_a_replay,
    ),
    (
        "checkpoints::a_flow_that_loses_its_only_store_stops_until_a_reset",
        checkpoints::a_flow_that_loses_its_only_store_stops_until_a_reset,
    ),
    (
        "checkpoints::a_stage_that_returns_does_not_continue_with_its_old_state",
        checkpoints::a_stage_that_returns_does_not_continue_with_its_old_state,
    ),
    (
        "checkpoints::an_aggregate_survives_its_group_and_stops_for_its_changelog",
        checkpoints::an_aggregate_survives_its_group_and_stops_for_its_changelog,
    ),
    (
        "checkpoints::a_rebuild_includes_events_that_follow_an_open_transaction",
        checkpoints::a_rebuild_includes_events_that_follow_an_open_transaction,
    ),
    (
        "checkpoints::lost_offsets_state_and_records_on_apache_kafka",
        checkpoints::lost_offsets_state_and_records_on_apache_kafka,
    ),
    ("gaps::deleted_records_are_reported", || gaps::deleted_records_are_reported(&admin::cluster())),
    (
        "gaps::records_deleted_under_a_running_service_are_reported",
        gaps::records_deleted_under_a_running_service_are_reported,
    ),
    (
        "gaps::deleted_transaction_markers_are_no_gap",
        || gaps::deleted_transaction_markers_are_no_gap(&admin::cluster()),
    ),
    ("gaps::a_recreated_topic_is_processed_once", || gaps::a_recreated_topic_is_processed_once(&admin::cluster())),
    ("a_command_in_protobuf_is_sent_as_json", commands::a_command_in_protobuf_is_sent_as_json),
    (
        "a_replay_that_nobody_waits_for_changes_nothing_and_another_one_does",
        replays::a_replay_that_nobody_waits_for_changes_nothing_and_another_one_does,
    ),
    (
        "an_admin_error_is_a_reply_only_if_the_cli_accepts_one",
        replays::an_admin_error_is_a_reply_only_if_the_cli_accepts_one,
    ),
    ("counts_come_through_faults_of_the_cluster", counts::counts_come_through_faults_of_the_cluster),
    (
        "what_is_committed_in_postgres_comes_once_and_in_order",
        outbox::what_is_committed_in_postgres_comes_once_and_in_order,
    ),
    (
        "an_outbox_in_postgres_says_what_it_waits_for_and_goes_on",
        outbox::an_outbox_in_postgres_says_what_it_waits_for_and_goes_on,
    ),
    (
        "a_relay_that_is_frozen_in_a_transaction_of_postgres_is_relieved",
        outbox::a_relay_that_is_frozen_in_a_transaction_of_postgres_is_relieved,
    ),
    (
        "reordering_the_topics_of_an_outbox_in_postgres_doubles_nothing",
        outbox::reordering_the_topics_of_an_outbox_in_postgres_doubles_nothing,
    ),
    ("an_outbox_in_postgres_works_through_pgbouncer", outbox::an_outbox_in_postgres_works_through_pgbouncer),
    (
        "what_is_committed_in_sqlite_comes_once_and_in_order",
        outbox::what_is_committed_in_sqlite_comes_once_and_in_order,
    ),
    ("a_refused_purge_of_a_repartition_topic_is_reported", purge::a_refused_purge_is_reported),
    ("what_is_queued_arrives_as_it_was_given", queueing::what_is_queued_arrives_as_it_was_given),
    ("a_queued_record_that_is_lost_is_reported", queueing::a_queued_record_that_is_lost_is_reported),
    ("records_of_a_refused_batch_are_written_but_for_the_one_too_large", sizes::records_of_a_refused_batch_are_written),
    ("records_may_be_as_large_as_their_topic_says", sizes::records_may_be_as_large_as_their_topic_says),
    ("a_lower_limit_costs_only_the_records_above_it", || {
        sizes::a_lower_limit_costs_only_records_above_it(&admin::cluster());
    }),
    (
        "a_record_above_the_limit_is_given_up_in_a_transaction",
        sizes::a_record_above_the_limit_is_given_up_in_a_transaction,
    ),
    (
        "records_close_to_the_limit_do_not_hold_up_a_transaction",
        sizes::records_close_to_the_limit_do_not_hold_up_a_transaction,
    ),
    (
        "a_record_of_ten_megabytes_passes_and_one_without_its_key_does_not",
        foreign::a_record_of_ten_megabytes_and_one_without_its_key,
    ),
    ("kcat_finds_the_traceparent_that_it_wrote_behind_two_services", foreign::kcat_finds_the_traceparent_that_it_wrote),
    ("a_handler_slower_than_the_stream_keeps_its_memory_and_its_partitions", slow::a_handler_slower_than_the_stream),
    ("records_that_are_deleted_before_they_are_read_are_passed_over", || {
        topics::records_deleted_before_they_are_read_are_passed_over(&admin::cluster());
    }),
    ("records_that_are_deleted_under_a_transaction_are_passed_over", || {
        topics::records_deleted_under_a_transaction_are_passed_over(&admin::cluster());
    }),
    #[cfg(feature = "tls")]
    ("authentication::client_certificates_work_and_rotate", authentication::mtls::client_certificates_work_and_rotate),
    #[cfg(feature = "tls")]
    ("authentication::tokens_outlast_an_outage_of_the_oidc_provider", authentication::oidc::tokens_outlast_an_outage),
    #[cfg(feature = "tls")]
    (
        "authentication::tokens_come_from_files_and_commands",
        authentication::sources::tokens_come_from_files_and_commands,
    ),
    #[cfg(feature = "tls")]
    (
        "authentication::iam_tokens_equal_those_of_the_aws_signer",
        authentication::sources::iam_tokens_equal_those_of_the_aws_signer,
    ),
    #[cfg(feature = "tls")]
    (
        "authentication::an_admin_command_names_the_reason_of_a_failed_login",
        authentication::failures::an_admin_command_names_the_reason_of_a_failed_login,
    ),
    #[cfg(feature = "tls")]
    (
        "authentication::a_hanging_identity_provider_is_not_blamed_on_a_broker",
        authentication::failures::a_hanging_identity_provider_is_not_blamed_on_a_broker,
    ),
    #[cfg(feature = "tls")]
    ("services_work_over_tls_with_scram", secured::services_work_over_tls_with_scram),
    #[cfg(feature = "tls")]
    ("services_need_each_right_that_is_derived_and_no_other", rights::services_need_each_right_and_no_other),
    #[cfg(feature = "tls")]
    ("services_need_each_derived_right_on_apache_kafka", rights::services_need_each_right_on_apache_kafka),
    ("new_partitions_are_counted_read_and_written", || {
        topics::new_partitions_are_counted_read_and_written(&admin::cluster());
    }),
    ("what_waits_behind_a_full_queue_is_counted", topics::what_waits_behind_a_full_queue_is_counted),
    ("a_topic_that_is_gone_stays_gone", topics::a_topic_that_is_gone_stays_gone),
    ("a_topic_made_anew_is_read_whole_and_committed", || {
        topics::a_topic_made_anew_is_read_whole_and_committed(&admin::cluster());
    }),
    ("a_topic_made_anew_is_copied_once", || topics::a_topic_made_anew_is_copied_once(&admin::cluster())),
    ("who_begins_at_the_end_says_so_and_misses_no_new_partition", topics::who_begins_at_the_end_says_so),
    (
        "watermarks::a_day_of_backlog_has_the_results_of_a_batch_on_apache_kafka",
        watermarks::backlog::a_day_of_backlog_has_the_results_of_a_batch,
    ),
    (
        "watermarks::state_on_disk_survives_kills_and_damage_on_apache_kafka",
        watermarks::disk::state_on_disk_survives_kills_and_damage_on_apache_kafka,
    ),
    (
        "budget::memory_is_bounded_while_a_broker_hangs_and_while_a_window_closes_on_apache_kafka",
        budget::memory_is_bounded_while_a_broker_hangs_and_while_a_window_closes,
    ),
    (
        "budget::a_full_disk_stops_the_service_and_loses_nothing",
        budget::a_full_disk_stops_the_service_and_loses_nothing,
    ),
    (
        "evolution::a_rolling_upgrade_converts_retracted_and_joined_rows_on_apache_kafka",
        evolution::retractions::a_rolling_upgrade_converts_retracted_and_joined_rows,
    ),
    (
        "watermarks::an_unusable_state_directory_stops_the_service",
        watermarks::disk::an_unusable_state_directory_stops_the_service,
    ),
    (
        "watermarks::a_timestamp_from_1970_makes_only_its_record_late",
        watermarks::inputs::a_timestamp_from_1970_makes_only_its_record_late,
    ),
    (
        "watermarks::a_timestamp_from_next_year_fails_only_its_record",
        watermarks::inputs::a_timestamp_from_next_year_fails_only_its_record,
    ),
    (
        "watermarks::a_malformed_watermark_is_skipped_with_a_warning",
        watermarks::inputs::a_malformed_watermark_is_skipped_with_a_warning,
    ),
    (
        "watermarks::partitions_that_never_receive_a_record_stall_nothing",
        watermarks::inputs::partitions_that_never_receive_a_record_stall_nothing,
    ),
    (
        "watermarks::a_partition_that_is_added_while_running_loses_nothing",
        watermarks::inputs::a_partition_that_is_added_while_running_loses_nothing,
    ),
    (
        "watermarks::a_short_producer_delay_closes_a_window_within_a_second",
        watermarks::inputs::a_short_producer_delay_closes_a_window_within_a_second,
    ),
    (
        "watermarks::producers::batching_and_a_fast_clock_make_no_record_late_on_the_embedded_cluster",
        watermarks::producers::batching_and_a_fast_clock_make_no_record_late_on_the_embedded_cluster,
    ),
    (
        "watermarks::producers::batching_and_a_fast_clock_make_no_record_late_on_apache_kafka",
        watermarks::producers::batching_and_a_fast_clock_make_no_record_late_on_apache_kafka,
    ),
    (
        "watermarks::producers::a_quiet_partition_follows_its_peers",
        watermarks::producers::a_quiet_partition_follows_its_peers,
    ),
    (
        "watermarks::producers::a_tombstone_takes_effect_no_later_than_the_next_row",
        watermarks::producers::a_tombstone_takes_effect_no_later_than_the_next_row,
    ),
    (
        "watermarks::producers::overlapping_transactions_of_a_table_delay_a_lookup_and_are_reported",
        watermarks::producers::overlapping_transactions_of_a_table_delay_a_lookup_and_are_reported,
    ),
    (
        "watermarks::producers::the_idle_timeout_runs_while_a_table_is_updated",
        watermarks::producers::the_idle_timeout_runs_while_a_table_is_updated,
    ),
    (
        "watermarks::tests_of_the_manifest_run_on_real_partitions",
        watermarks::manifest::tests_of_the_manifest_run_on_real_partitions,
    ),
    (
        "flow_settings::unit_tests_use_defaults_or_given_settings",
        flow_settings::unit_tests_use_defaults_or_given_settings,
    ),
    (
        "flow_settings::services_on_one_thread_see_their_own_settings",
        flow_settings::services_on_one_thread_see_their_own_settings,
    ),
    (
        "flow_settings::lint_checks_the_names_and_types_of_settings",
        flow_settings::lint_checks_the_names_and_types_of_settings,
    ),
    (
        "group_protocol::counts_are_exact_through_rebalances_on_the_newest_kafka",
        group_protocol::counts_are_exact_through_rebalances_on_the_newest_kafka,
    ),
    (
        "group_protocol::operations_work_on_the_embedded_cluster",
        group_protocol::operations_work_on_the_embedded_cluster,
    ),
    (
        "group_protocol::variables_that_the_brokers_would_override_are_refused",
        group_protocol::variables_that_the_brokers_would_override_are_refused,
    ),
    ("watermarks::standalone::a_denied_read_is_an_error", watermarks::standalone::a_denied_read_is_an_error),
    (
        "watermarks::standalone::a_consumer_does_not_start_in_place_of_an_admin_command",
        watermarks::standalone::a_consumer_does_not_start_in_place_of_an_admin_command,
    ),
    ("watermarks::standalone::an_aggregate_is_verified_and_rebuilt", || {
        watermarks::standalone::an_aggregate_is_verified_and_rebuilt(&admin::cluster());
    }),
    ("watermarks::standalone::a_processor_is_replayed", || {
        watermarks::standalone::a_processor_is_replayed(&admin::cluster());
    }),
    ("evolution::a_rolling_upgrade_converts_state_on_apache_kafka", evolution::a_rolling_upgrade_converts_state),
    ("evolution::values_before_their_schema_are_converted", evolution::values_before_their_schema_are_converted),
    (
        "evolution::chunks_without_a_fingerprint_have_the_initial_schema",
        evolution::chunks_without_a_fingerprint_have_the_initial_schema,
    ),
    (
        "evolution::an_edited_flow_is_right_or_refused_until_a_replay",
        evolution::edits::an_edited_flow_is_right_or_refused_until_a_replay,
    ),
    ("evolution::an_aggregate_continues_with_a_new_schema", evolution::an_aggregate_continues_with_a_new_schema),
    (
        "evolution::state_follows_its_keys_into_added_partitions_on_apache_kafka",
        evolution::partitions::state_follows_its_keys_into_added_partitions,
    ),
    (
        "evolution::the_derived_acls_suffice_to_move_state",
        evolution::partitions::the_derived_acls_suffice_to_move_state,
    ),
    (
        "evolution::nothing_is_processed_without_its_state",
        evolution::partitions::nothing_is_processed_without_its_state,
    ),
    (
        "evolution::a_count_keeps_running_while_partitions_are_added",
        evolution::partitions::a_count_keeps_running_while_partitions_are_added,
    ),
    (
        "evolution::state_without_a_recorded_partition_count_cannot_grow",
        evolution::partitions::state_without_a_recorded_partition_count_cannot_grow,
    ),
    (
        "watermarks::rolling::no_record_is_late_through_an_upgrade_and_an_election_on_apache_kafka",
        watermarks::rolling::no_record_is_late_through_an_upgrade_and_an_election,
    ),
    ("watermarks::released_state_is_read_in_full", watermarks::upgrade::released_state_is_read_in_full),
    ("topics_change_under_services_on_apache_kafka", topics::topics_change_under_services_on_apache_kafka),
    ("group_protocol::operations_work_on_the_newest_kafka", group_protocol::operations_work_on_the_newest_kafka),
    (
        "group_protocol::a_cluster_without_the_protocol_stops_the_service",
        group_protocol::a_cluster_without_the_protocol_stops_the_service,
    ),
];

fn main() -> ExitCode {
    if let Ok(role) = std::env::var(process::ROLE) {
        return roles::run(&role);
    }
    let trials = CLAIMS.iter().map(|(name, claim)| {
        Trial::test(*name, move || {
            std::panic::catch_unwind(claim).map_err(|panic| {
                let text = panic.downcast_ref::<String>().cloned();
                Failed::from(text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap_or_default())
            })
        })
    });
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}
