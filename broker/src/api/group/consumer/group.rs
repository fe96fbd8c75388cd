//! The state of one consumer group: its epochs, its members and their assignments.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::error::ResponseError;

use crate::api::group::assign::{Assignor, Partitions};
use crate::protocol::Timestamp;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::{Metadata, TopicPartition};

/// The member epoch with which a member leaves the group.
pub(crate) const LEAVE: i32 = -1;
/// The member epoch with which a static member leaves temporarily.
pub(crate) const STATIC_LEAVE: i32 = -2;

/// The state of a consumer group, named as in `ConsumerGroupDescribe`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Empty,
    Assigning,
    Reconciling,
    Stable,
}

impl State {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

/// The reconciliation state of a member. The discriminants are those of Kafka's records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum MemberState {
    #[default]
    Stable = 0,
    /// The member must revoke partitions, and has not yet confirmed the revocation.
    Unrevoked = 1,
    /// The member waits for partitions that other members have not yet revoked.
    Unreleased = 2,
}

/// The `JoinGroup` data of a member that uses the classic protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClassicMember {
    pub(crate) session_timeout: i64,
    /// The name and subscription of each supported protocol, in order of preference.
    pub(crate) protocols: Vec<(String, Bytes)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) instance: Option<String>,
    pub(crate) rack: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) topics: BTreeSet<String>,
    pub(crate) regex: Option<String>,
    /// The topics that the regex matched at the member's last heartbeat.
    pub(crate) matched: BTreeSet<String>,
    pub(crate) assignor: Option<String>,
    pub(crate) rebalance_timeout: i64,
    pub(crate) epoch: i32,
    pub(crate) previous_epoch: i32,
    pub(crate) state: MemberState,
    pub(crate) assigned: Partitions,
    pub(crate) revoking: Partitions,
    /// Set only while the member uses the classic protocol.
    pub(crate) classic: Option<ClassicMember>,
}

impl Member {
    /// Iterates over the subscribed topic names, including those of topics that do not exist.
    pub(crate) fn subscribed_topics(&self) -> impl Iterator<Item = &String> {
        self.topics.union(&self.matched)
    }

    /// Whether both members have the same topic names and regex. An empty regex counts as none.
    pub(super) fn subscribes_as(&self, other: &Self) -> bool {
        let regex = |member: &Self| member.regex.clone().filter(|regex| !regex.is_empty());
        self.topics == other.topics && regex(self) == regex(other)
    }
}

/// The deadlines of a member. They are not persisted, so a new coordinator restarts them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Timers {
    pub(crate) session: Timestamp,
    /// The deadline for confirming a revocation.
    pub(crate) revocation: Option<Timestamp>,
    /// The deadline for a classic member to rejoin.
    pub(crate) joining: Option<Timestamp>,
    /// The deadline for a classic member to send `SyncGroup` after it has joined.
    pub(crate) syncing: Option<Timestamp>,
}

impl Timers {
    pub(crate) fn first(&self) -> Timestamp {
        [self.revocation, self.joining, self.syncing].into_iter().flatten().fold(self.session, Timestamp::min)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ConsumerGroup {
    pub(crate) epoch: i32,
    pub(crate) assignment_epoch: i32,
    pub(crate) assigned_at: Timestamp,
    pub(crate) members: BTreeMap<String, Member>,
    pub(crate) target: BTreeMap<String, Partitions>,
    /// The partition count of each subscribed topic, as of the current group epoch.
    pub(crate) topics: BTreeMap<uuid::Uuid, i32>,
    pub(crate) timers: BTreeMap<String, Timers>,
    /// The time of a target assignment that `consumer.assignment.interval.ms` has postponed.
    pub(crate) assign_at: Option<Timestamp>,
}

impl Default for ConsumerGroup {
    /// A new group starts at epoch 1, without subscriptions or assignments.
    fn default() -> Self {
        Self {
            epoch: 1,
            assignment_epoch: 1,
            assigned_at: 0,
            members: BTreeMap::new(),
            target: BTreeMap::new(),
            topics: BTreeMap::new(),
            timers: BTreeMap::new(),
            assign_at: None,
        }
    }
}

/// The inputs of one step of the state machine.
#[derive(Clone, Debug)]
pub(crate) struct StepContext<'a> {
    pub(crate) now: Timestamp,
    pub(crate) metadata: &'a Metadata,
    pub(crate) session_timeout: i64,
    pub(crate) assignment_interval: i64,
    pub(crate) max_size: usize,
    /// The configured assignors. The first is the default.
    pub(crate) assignors: &'a [Assignor],
}

impl ConsumerGroup {
    pub(crate) fn state(&self) -> State {
        let settled = |member: &Member| member.state == MemberState::Stable && member.epoch == self.assignment_epoch;
        if self.members.is_empty() {
            State::Empty
        } else if self.epoch > self.assignment_epoch {
            State::Assigning
        } else if self.members.values().all(settled) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        self.members.values().any(|member| member.topics.contains(topic) || member.matched.contains(topic))
    }

    pub(crate) fn static_member(&self, instance: &str) -> Option<&Member> {
        self.members.values().find(|member| member.instance.as_deref() == Some(instance))
    }

    /// Whether a member other than `except` owns the partition, even if that member is revoking it.
    pub(crate) fn is_owned_by_other(&self, key: &TopicPartition, except: &str) -> bool {
        let holds = |member: &Member| member.assigned.contains(key) || member.revoking.contains(key);
        self.members.values().any(|member| member.id != except && holds(member))
    }

    /// Returns the assignor that most members request, or else the default.
    pub(crate) fn assignor(&self, allowed: &[Assignor]) -> Assignor {
        let votes = |assignor: &Assignor| {
            self.members.values().filter(|member| member.assignor.as_deref() == Some(assignor.name())).count()
        };
        let default = allowed.first().copied().unwrap_or(Assignor::Uniform);
        let max = allowed.iter().map(votes).max().unwrap_or(0);
        if max == 0 { default } else { allowed.iter().copied().find(|one| votes(one) == max).unwrap_or(default) }
    }

    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.timers.values().map(Timers::first).chain(self.assign_at).min()
    }

    /// Looks up a member, or fails with `UNKNOWN_MEMBER_ID`.
    pub(crate) fn member(&self, id: &str, group: &str) -> Result<&Member, ApiError> {
        let unknown =
            || ApiError::new(ResponseError::UnknownMemberId, format!("Member {id} is not a member of group {group}."));
        self.members.get(id).ok_or_else(unknown)
    }
}
