//! Supports classic members in a consumer group during an online migration.
//!
//! The coordinator assigns their partitions like those of any other member, but needs three classic requests for what
//! one heartbeat does. A failed `Heartbeat` tells the member to rejoin, `JoinGroup` returns its epoch as the
//! generation, and `SyncGroup` returns its partitions. There is no leader, and no member waits for the others.

pub(crate) mod handlers;

use std::collections::BTreeSet;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;

use super::group::{ClassicMember, ConsumerGroup, Member, MemberState, StepContext, Timers};
use super::heartbeat::{Heartbeat, HeartbeatResult};
use crate::api::group::assign::Partitions;
use crate::api::group::classic::join::Join;
use crate::api::group::classic::sync::Sync;
use crate::api::group::subscription::{Assignment, Details, Subscription};
use crate::storage::metadata::{Metadata, TopicPartition};

impl ConsumerGroup {
    /// Handles a classic member that joins, or rejoins to get a new epoch.
    ///
    /// # Errors
    ///
    /// Kafka's errors, including `MEMBER_ID_REQUIRED` for a new member, which must rejoin with the returned id, and
    /// `UNKNOWN_SERVER_ERROR` for a truncated subscription.
    pub(crate) fn join_classic(
        &mut self,
        join: &Join,
        context: &StepContext<'_>,
    ) -> Result<HeartbeatResult, ResponseError> {
        let is_new_member = join.member_id.is_empty();
        let member = if is_new_member { &join.fresh_id } else { &join.member_id };
        self.check_room(member, context.max_size).map_err(|error| error.error)?;
        let (_, metadata) = self.common_protocol(join).ok_or(ResponseError::InconsistentGroupProtocol)?;
        if is_new_member && join.instance.is_none() && join.waiter.version >= 4 {
            return Err(ResponseError::MemberIdRequired);
        }
        let epoch = match &join.instance {
            Some(instance) if !is_new_member => self.find_member(member, Some(instance))?.epoch,
            _ => 0,
        };
        let subscription = Subscription::read(metadata).ok_or(ResponseError::UnknownServerError)?;
        let details = subscription.details.ok_or(ResponseError::UnknownServerError)?;
        let beat = heartbeat(join, member, epoch, (subscription.topics, details), context.metadata);
        let beat = self.beat(&beat, context).map_err(|error| error.error)?;
        if let Some(timers) = self.timers.get_mut(&beat.member) {
            timers.syncing = Some(context.now + join.rebalance_timeout);
        }
        Ok(beat)
    }

    /// Returns the joining member's first protocol, provided that all classic members support one of its protocols.
    fn common_protocol<'a>(&self, join: &'a Join) -> Option<&'a (String, Bytes)> {
        let classic = self.members.values().filter_map(|member| member.classic.as_ref());
        let common =
            |name: &str| classic.clone().all(|member| member.protocols.iter().any(|(current, _)| current == name));
        let fits = join.protocol_type == "consumer" && join.protocols.iter().any(|(name, _)| common(name));
        join.protocols.first().filter(|_| fits)
    }

    /// Looks up a member by its id, and by its instance id if there is one.
    ///
    /// # Errors
    ///
    /// `UNKNOWN_MEMBER_ID`, or `FENCED_INSTANCE_ID` if another member now has the instance id.
    fn find_member(&self, id: &str, instance: Option<&str>) -> Result<&Member, ResponseError> {
        let Some(instance) = instance else { return self.members.get(id).ok_or(ResponseError::UnknownMemberId) };
        let member = self.static_member(instance).ok_or(ResponseError::UnknownMemberId)?;
        if member.id == id { Ok(member) } else { Err(ResponseError::FencedInstanceId) }
    }

    /// Looks up a classic member and checks its generation. Also returns its classic metadata.
    fn of_generation(
        &self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
    ) -> Result<(&Member, &ClassicMember), ResponseError> {
        let member = self.find_member(id, instance)?;
        let classic = member.classic.as_ref().ok_or(ResponseError::UnknownMemberId)?;
        if member.epoch == generation { Ok((member, classic)) } else { Err(ResponseError::IllegalGeneration) }
    }

    /// Returns the assignment of a classic member that has joined.
    ///
    /// # Errors
    ///
    /// `REBALANCE_IN_PROGRESS` if there is a newer target assignment, for which the member must rejoin.
    pub(crate) fn sync_classic(&mut self, sync: &Sync, context: &StepContext<'_>) -> Result<Bytes, ResponseError> {
        let (member, classic) = self.of_generation(&sync.member_id, sync.instance.as_deref(), sync.generation)?;
        let (name, subscription) = classic.protocols.first().ok_or(ResponseError::UnknownServerError)?;
        let is_other =
            |declared: &Option<String>, current: &str| declared.as_deref().is_some_and(|declared| declared != current);
        if is_other(&sync.protocol_type, "consumer") || is_other(&sync.protocol, name) {
            return Err(ResponseError::InconsistentGroupProtocol);
        }
        if self.assignment_epoch > member.epoch && member.state != MemberState::Unrevoked {
            self.start_rejoin_timeout(&sync.member_id, context);
            return Err(ResponseError::RebalanceInProgress);
        }
        let assignment = encode_assignment(&member.assigned, subscription, context.metadata);
        let session = context.now + classic.session_timeout;
        self.timers.insert(sync.member_id.clone(), Timers { session, ..Timers::default() });
        Ok(assignment)
    }

    /// Renews the session of a classic member.
    ///
    /// # Errors
    ///
    /// `REBALANCE_IN_PROGRESS` if the member must revoke partitions or can get new ones.
    pub(crate) fn heartbeat_classic(
        &mut self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
        context: &StepContext<'_>,
    ) -> Result<(), ResponseError> {
        let (_, classic) = self.of_generation(id, instance, generation)?;
        let session = context.now + classic.session_timeout;
        // The group may have no other members whose heartbeats would detect new partitions.
        self.refresh(false, context);
        self.maybe_assign(context);
        self.timers.entry(id.to_owned()).or_default().session = session;
        if self.members.get(id).is_some_and(|member| self.must_rejoin(member)) {
            self.start_rejoin_timeout(id, context);
            return Err(ResponseError::RebalanceInProgress);
        }
        Ok(())
    }

    fn must_rejoin(&self, member: &Member) -> bool {
        let waits = || {
            let missing =
                self.target.get(&member.id).into_iter().flatten().filter(|key| !member.assigned.contains(key));
            missing.into_iter().any(|key| self.is_owned_by_other(key, &member.id))
        };
        member.epoch < self.assignment_epoch
            || match member.state {
                MemberState::Stable => false,
                MemberState::Unrevoked => true,
                MemberState::Unreleased => !waits(),
            }
    }

    /// Starts the timeout within which the member must rejoin.
    fn start_rejoin_timeout(&mut self, id: &str, context: &StepContext<'_>) {
        let Some(member) = self.members.get(id) else { return };
        let until = context.now + member.rebalance_timeout;
        self.timers.entry(id.to_owned()).or_default().joining.get_or_insert(until);
    }

    /// Resolves the member of a `LeaveGroup` request, which may identify a static member only by its instance id.
    ///
    /// # Errors
    ///
    /// `UNKNOWN_MEMBER_ID` or `FENCED_INSTANCE_ID`.
    pub(crate) fn leaving(&self, id: &str, instance: Option<&str>) -> Result<String, ResponseError> {
        let current = match instance {
            Some(instance) if id.is_empty() => self.static_member(instance).ok_or(ResponseError::UnknownMemberId)?,
            _ => self.find_member(id, instance)?,
        };
        Ok(current.id.clone())
    }
}

/// Translates a `JoinGroup` request to a heartbeat. A subscription without owned partitions means that the member has
/// revoked all of them.
fn heartbeat(
    join: &Join,
    member: &str,
    epoch: i32,
    (topics, details): (BTreeSet<String>, Details),
    metadata: &Metadata,
) -> Heartbeat {
    let classic = ClassicMember { session_timeout: join.session_timeout, protocols: join.protocols.clone() };
    Heartbeat {
        member: member.to_owned(),
        epoch,
        instance: join.instance.clone(),
        rack: details.rack,
        client_id: join.client_id.clone(),
        client_host: join.client_host.clone(),
        rebalance_timeout: Some(join.rebalance_timeout),
        topics: Some(topics),
        regex: Some(String::new()),
        owned: Some(by_id(&details.owned, metadata)),
        classic: Some(classic),
        ..Heartbeat::default()
    }
}

/// Resolves partitions from topic names to topic ids, and skips unknown topics.
pub(crate) fn by_id(partitions: &[(String, i32)], metadata: &Metadata) -> Partitions {
    let key = |(topic, partition): &(String, i32)| {
        let topic = metadata.topic(topic)?.id;
        Some(TopicPartition { topic, partition: *partition })
    };
    partitions.iter().filter_map(key).collect()
}

/// Encodes an assignment for a classic member, in the version of its subscription.
pub(crate) fn encode_assignment(partitions: &Partitions, subscription: &[u8], metadata: &Metadata) -> Bytes {
    let named = |key: &TopicPartition| Some((metadata.topic_by_id(key.topic)?.name.clone(), key.partition));
    let partitions = partitions.iter().filter_map(named).collect();
    Assignment { partitions, user_data: Vec::new() }.write(subscription)
}
