//! The consumer's callbacks, which run on the polling thread: errors, statistics, rebalances and commits.

use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{Consumer as _, ConsumerContext, Rebalance, RebalanceProtocol};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::TopicPartitionList;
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
        config::note_client_error(&error, reason, &self.readiness);
    }

    fn stats(&self, statistics: Statistics) {
        config::note_brokers(&statistics, &self.readiness);
        for (topic, partition, owned) in self.assignment().iter_mut() {
            let told = statistics.topics.get(topic).and_then(|topic| topic.partitions.get(&partition));
            let Some(told) = told else { continue };
            if self.transactions.is_none() {
                owned.committed = (told.committed_offset >= 0).then_some(told.committed_offset);
            }
            owned.first = told.lo_offset.max(0);
            // The client learns a partition's end offset from fetches, which stop while the prefetch queue is full.
            owned.is_full = told.fetchq_cnt > 0 && told.hi_offset == owned.end;
            owned.end = told.hi_offset;
            if told.hi_offset >= 0 && !owned.is_full {
                let lag =
                    if has_read_all(told) && owned.partition_state.is_idle() { 0 } else { owned.lag(told.hi_offset) };
                self.metrics.set_lag(topic, partition, lag, owned.partition_state.behind());
            }
        }
    }
}

/// Whether the client has fetched and delivered everything up to the end offset. Transaction markers have offsets too,
/// but are never processed.
fn has_read_all(told: &statistics::Partition) -> bool {
    told.fetchq_cnt == 0 && told.next_offset >= told.hi_offset
}

impl ConsumerContext for Member {
    /// Rebalances as the client does by default, but includes the co-partitioned topics that follow the assigned ones.
    fn rebalance(&self, client: &Client, code: RDKafkaRespErr, partitions: &mut TopicPartitionList) {
        self.beside.add_to(partitions);
        let is_cooperative = matches!(client.rebalance_protocol(), RebalanceProtocol::Cooperative);
        if code == RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS {
            let mut positioned = partitions.clone();
            positions::fill(client, &mut positioned, &self.ending);
            let rebalance = Rebalance::Assign(&positioned);
            self.pre_rebalance(client, &rebalance);
            // An auto-committing client must fetch the committed offsets itself, or its statistics lack them.
            let partitions = if self.transactions.is_some() { &positioned } else { &*partitions };
            let outcome =
                if is_cooperative { client.incremental_assign(partitions) } else { client.assign(partitions) };
            self.log_refused("assign", outcome);
            return self.post_rebalance(client, &rebalance);
        }
        let rebalance = match code {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS => Rebalance::Revoke(partitions),
            code => Rebalance::Error(KafkaError::Rebalance(code.into())),
        };
        self.pre_rebalance(client, &rebalance);
        let outcome = if is_cooperative { client.incremental_unassign(partitions) } else { client.unassign() };
        self.log_refused("unassign", outcome);
        self.post_rebalance(client, &rebalance);
    }

    fn pre_rebalance(&self, client: &Client, rebalance: &Rebalance<'_>) {
        match rebalance {
            Rebalance::Assign(list) => self.own(list),
            Rebalance::Revoke(list) => {
                if client.assignment_lost() {
                    self.readiness.waits(Need::Group, format!("rejoining group `{}`", self.group));
                }
                self.give_up(client, list);
            }
            Rebalance::Error(error) => tracing::warn!(group = self.group, "the rebalance failed: {error}"),
        }
    }

    fn post_rebalance(&self, _: &Client, rebalance: &Rebalance<'_>) {
        self.metrics.rebalanced();
        if let Rebalance::Assign(_) = rebalance {
            self.readiness.met(Need::Group);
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
