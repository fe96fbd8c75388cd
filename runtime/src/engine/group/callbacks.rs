//! The consumer's callbacks, which run on the polling thread: errors, statistics, rebalances and commits.

use std::sync::atomic::Ordering;

use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{Consumer as _, ConsumerContext, Rebalance, RebalanceProtocol};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use rdkafka::types::RDKafkaRespErr;
use rdkafka::{Statistics, statistics};

use super::member::{Client, Member};
use super::positions;
use crate::client::config;
use crate::service::readiness::Need;

impl ClientContext for Member {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        self.report_error(&error, reason);
    }

    fn stats(&self, statistics: Statistics) {
        config::note_brokers(&statistics, &self.readiness);
        self.prefetch.note_statistics(&statistics);
        self.balance.get().into_iter().for_each(|balance| balance.note_statistics(&statistics));
        for (topic, partition, owned) in self.assignment().iter_mut() {
            let reported = statistics.topics.get(topic).and_then(|topic| topic.partitions.get(&partition));
            let Some(reported) = reported else { continue };
            if self.transactions.is_none() {
                owned.committed = (reported.committed_offset >= 0).then_some(reported.committed_offset);
            }
            owned.first = reported.lo_offset.max(0);
            // The client learns a partition's end offset from fetches, which stop while the prefetch queue is full.
            owned.is_full = reported.fetchq_cnt > 0 && reported.hi_offset == owned.end;
            owned.end = reported.hi_offset;
            if reported.hi_offset >= 0 && !owned.is_full {
                let lag = if has_read_all(reported) && owned.partition_state.is_idle() {
                    0
                } else {
                    owned.lag(reported.hi_offset)
                };
                self.metrics.set_lag(topic, partition, lag, owned.partition_state.behind());
            }
        }
    }
}

/// Whether the client has fetched and delivered everything up to the end offset. Transaction markers have offsets too,
/// but are never processed.
fn has_read_all(reported: &statistics::Partition) -> bool {
    reported.fetchq_cnt == 0 && reported.next_offset >= reported.hi_offset
}

impl ConsumerContext for Member {
    /// Rebalances as the client does by default, but also assigns and revokes the partitions that follow others.
    fn rebalance(&self, client: &Client, code: RDKafkaRespErr, partitions: &mut TopicPartitionList) {
        let is_assignment = code == RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
        self.balance.get().into_iter().for_each(|balance| balance.rebalance(client, is_assignment, partitions));
        self.co_partitioning.add_to(partitions);
        let is_cooperative = matches!(client.rebalance_protocol(), RebalanceProtocol::Cooperative);
        if is_assignment {
            self.begin_assignment(client, partitions);
            let mut positioned = partitions.clone();
            let resolved = positions::fill(client, &mut positioned, &self.shutdown);
            self.start_tasks(&positioned, &resolved);
            for (topic, partition) in &resolved.stale {
                partitions.set_partition_offset(topic, *partition, Offset::Beginning).ok();
            }
            // An auto-committing client must fetch the committed offsets itself, or its statistics lack them.
            let partitions = if self.transactions.is_some() { &positioned } else { &*partitions };
            let outcome =
                if is_cooperative { client.incremental_assign(partitions) } else { client.assign(partitions) };
            self.log_assignment_error("assign", outcome);
            return self.post_rebalance(client, &Rebalance::Assign(&positioned));
        }
        let rebalance = match code {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS => Rebalance::Revoke(partitions),
            code => Rebalance::Error(KafkaError::Rebalance(code.into())),
        };
        self.pre_rebalance(client, &rebalance);
        let outcome = if is_cooperative { client.incremental_unassign(partitions) } else { client.unassign() };
        self.log_assignment_error("unassign", outcome);
        self.post_rebalance(client, &rebalance);
    }

    fn pre_rebalance(&self, client: &Client, rebalance: &Rebalance<'_>) {
        match rebalance {
            // `rebalance` starts the tasks.
            Rebalance::Assign(_) => {}
            Rebalance::Revoke(list) => {
                if client.assignment_lost() {
                    self.readiness.set_waiting(Need::Group, format!("rejoining group `{}`", self.group));
                }
                self.revoke(client, list);
            }
            Rebalance::Error(error) => tracing::warn!(group = self.group, "the rebalance failed: {error}"),
        }
    }

    fn post_rebalance(&self, _: &Client, rebalance: &Rebalance<'_>) {
        self.metrics.rebalanced();
        self.rebalances.fetch_add(1, Ordering::Relaxed);
        if let Rebalance::Assign(_) = rebalance {
            self.readiness.mark_met(Need::Group);
        }
        tracing::info!(group = self.group, "owns {}", self.describe());
    }

    fn commit_callback(&self, result: KafkaResult<()>, _: &TopicPartitionList) {
        let Err(error) = result else { return };
        if error.rdkafka_error_code() == Some(RDKafkaErrorCode::NoOffset) {
            return;
        }
        self.metrics.commit_failed();
        tracing::info!(group = self.group, "an offset commit failed and will be retried: {error}");
    }
}
