//! Detects that a member has lost its partitions although the client does not report it.
//!
//! librdkafka (2.16, `rd_kafka_cgrp_revoke_all_rejoin_maybe`) ignores a session that expires during a rebalance, and
//! rejoins with the partitions that it has left. The coordinator's `MEMBER_ID_REQUIRED` then makes it revoke them, but
//! a static member never gets that error. Another member may have processed them meanwhile. So partitions are valid only
//! under the member id to which they were assigned. Under the consumer protocol, the client reports every loss.

use rdkafka::consumer::Consumer as _;
use rdkafka::topic_partition_list::TopicPartitionList;

use super::{Client, Member};
use crate::librdkafka::GroupMetadata;
use crate::service::group_protocol::GroupProtocol;

impl Member {
    /// The metadata with which the offsets of the assigned partitions may be committed. Can block after a rebalance.
    pub(in crate::engine::group) fn group_metadata(&self, client: &Client) -> Option<GroupMetadata> {
        let metadata = self.owner_metadata(client)?;
        self.balance.get().is_none_or(|balance| balance.may_commit(client, &metadata.member())).then_some(metadata)
    }

    fn owner_metadata(&self, client: &Client) -> Option<GroupMetadata> {
        let metadata = GroupMetadata::of(client)?;
        let is_owner = self.protocol == GroupProtocol::Consumer || *self.assigned_to() == Some(metadata.member_id());
        is_owner.then_some(metadata)
    }

    /// Whether the assigned partitions may already have had another owner.
    pub(in crate::engine::group) fn is_assignment_lost(&self, client: &Client) -> bool {
        client.assignment_lost() || (self.protocol == GroupProtocol::Classic && self.owner_metadata(client).is_none())
    }

    /// Begins an assignment. Partitions that were assigned to an earlier member id are revoked, and added to
    /// `partitions`, so that they start again from their committed offsets.
    pub(in crate::engine::group) fn begin_assignment(&self, client: &Client, partitions: &mut TopicPartitionList) {
        let retained = self.assignment().partitions();
        if retained.count() > 0 && self.is_assignment_lost(client) {
            self.revoke(client, &retained);
            self.log_assignment_error("unassign", client.incremental_unassign(&retained));
            for element in retained.elements() {
                partitions.add_partition(element.topic(), element.partition());
            }
        }
        let member_id = GroupMetadata::of(client).map(|metadata| metadata.member_id());
        *self.assigned_to() = member_id;
    }
}
