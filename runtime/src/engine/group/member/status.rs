//! Reports client errors, an empty assignment, stuck handlers, and the lag of suspended partitions.

use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::Offset;

use super::{Client, Member, REQUEST_TIMEOUT};
use crate::client::config;
use crate::librdkafka::GroupMetadata;
use crate::service::group_protocol::GroupProtocol;
use crate::service::readiness::{Need, Stuck};

impl Member {
    /// Reports an error that the client retries by itself.
    pub(in crate::engine::group) fn report_error(&self, error: &KafkaError, reason: &str) {
        let is_refused = error.rdkafka_error_code() == Some(RDKafkaErrorCode::InconsistentGroupProtocol);
        if !is_refused || self.protocol != GroupProtocol::Classic {
            return config::note_client_error(error, reason, &self.readiness);
        }
        let reason = format!(
            "cannot join group `{}`: its members do not offer the assignment strategy `{}`; set the `assignor` of a \
             consumer to theirs, or stop all of those members, and this service continues at their committed offsets",
            self.group,
            self.assignor.as_str()
        );
        if self.readiness.set_waiting(Need::Group, &reason) {
            tracing::warn!("{reason}");
        }
    }

    /// Updates the readiness of a member without partitions, which gets no rebalance under the consumer protocol.
    pub(super) fn report_empty_assignment(&self, client: &Client) {
        if self.protocol == GroupProtocol::Classic || self.assignment().iter().next().is_some() {
            return;
        }
        if GroupMetadata::of(client).is_some_and(|metadata| metadata.has_joined()) {
            self.readiness.mark_met(Need::Group);
        } else {
            self.readiness.set_waiting(Need::Group, format!("joining group `{}`", self.group));
        }
    }

    /// Reports stuck handlers: once in the log, and in `/ready` for as long as they are stuck.
    pub(super) fn report_stuck(&self) {
        let Some(limit) = self.stuck_after else { return };
        let stuck = self.assignment().stuck(limit);
        let before = self.readiness.set_stuck(stuck.clone());
        for one in stuck.iter().filter(|one| !before.contains(one)) {
            tracing::warn!(group = self.group, "{one}; later records are blocked (TOPOLOGY_STUCK_AFTER)");
        }
        for one in before.iter().filter(|one| !stuck.contains(one)) {
            let Stuck { topic, partition, offset, since } = *one;
            let seconds = since.elapsed().as_secs();
            tracing::info!(group = self.group, topic, partition, offset, "the handler returned after {seconds} s");
        }
    }

    /// Updates the lag of partitions whose fetching is suspended because their prefetch queue is full.
    pub(super) fn update_suspended_lag(&self, client: &Client) {
        let full = self.assignment().full_ends();
        if full.count() == 0 {
            return;
        }
        let ends = match client.offsets_for_times(full, REQUEST_TIMEOUT) {
            Ok(ends) => ends,
            Err(error) => {
                tracing::debug!(group = self.group, "cannot fetch end offsets: {error}");
                return;
            }
        };
        for (topic, partition, owned) in self.assignment().iter() {
            if let Some(Offset::Offset(end)) = ends.find_partition(topic, partition).map(|found| found.offset()) {
                self.metrics.set_lag(topic, partition, owned.lag(end), owned.partition_state.behind());
            }
        }
    }
}
