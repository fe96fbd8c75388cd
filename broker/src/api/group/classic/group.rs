//! The state and the members of one classic group.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use indexmap::IndexMap;
use kafka_protocol::messages::ResponseKind;

use crate::api::machine::RequestId;
use crate::protocol::Timestamp;

/// The state of a classic group, named as in `DescribeGroups`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The group has no members, but may have committed offsets.
    Empty,
    /// The group waits for its members to rejoin.
    PreparingRebalance,
    /// All members have joined, and the group waits for the leader's assignment.
    CompletingRebalance,
    /// The assignment is complete, and members can fetch it with `SyncGroup`.
    Stable,
}

impl State {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}

/// A parked `JoinGroup` or `SyncGroup` request, and its API version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Waiter {
    pub(crate) request_id: RequestId,
    pub(crate) version: i16,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) instance: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) rebalance_timeout: i64,
    pub(crate) session_timeout: i64,
    /// The name and metadata of each supported protocol, in order of preference.
    pub(crate) protocols: Vec<(String, Bytes)>,
    pub(crate) assignment: Bytes,
    pub(crate) joining: Option<Waiter>,
    pub(crate) syncing: Option<Waiter>,
    /// Whether the member has not yet been part of a generation.
    pub(crate) is_new: bool,
    pub(crate) expires: Option<Timestamp>,
}

impl Member {
    pub(crate) fn metadata(&self, protocol: Option<&str>) -> Bytes {
        let found = self.protocols.iter().find(|(name, _)| Some(name.as_str()) == protocol);
        found.map_or_default(|(_, metadata)| metadata.clone())
    }
}

/// The deadline of the join phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JoinEnd {
    /// The first rebalance of an empty group waits for more members, and can be extended by up to `left` milliseconds.
    Initial { at: Timestamp, left: i64 },
    /// Members that have not rejoined by this time are removed.
    Final { at: Timestamp },
}

impl JoinEnd {
    pub(crate) fn at(self) -> Timestamp {
        match self {
            Self::Initial { at, .. } | Self::Final { at } => at,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicGroup {
    pub(crate) state: State,
    pub(crate) previous: State,
    pub(crate) since: Timestamp,
    pub(crate) protocol_type: Option<String>,
    pub(crate) protocol: Option<String>,
    pub(crate) generation: i32,
    pub(crate) leader: Option<String>,
    /// The members in the order in which they joined.
    pub(crate) members: IndexMap<String, Member>,
    /// Maps the instance id of each static member to its member id.
    pub(crate) statics: BTreeMap<String, String>,
    /// The pending members, whose ids were returned with `MEMBER_ID_REQUIRED`, and their deadlines for joining.
    pub(crate) pending: BTreeMap<String, Timestamp>,
    pub(crate) unsynced: BTreeSet<String>,
    pub(crate) has_new_members: bool,
    pub(crate) join_end: Option<JoinEnd>,
    pub(crate) sync_end: Option<Timestamp>,
}

/// The inputs and outputs of one step of the state machine.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) now: Timestamp,
    /// `group.initial.rebalance.delay.ms`.
    pub(crate) initial_delay: i64,
    /// `group.max.size`.
    pub(crate) max_size: usize,
    pub(crate) responses: Vec<(RequestId, ResponseKind)>,
    /// Whether the group's metadata record must be written.
    pub(crate) persist: bool,
}

impl Step {
    pub(crate) fn respond(&mut self, waiter: Waiter, response: impl Into<ResponseKind>) {
        self.responses.push((waiter.request_id, response.into()));
    }
}

impl ClassicGroup {
    pub(crate) fn new(now: Timestamp) -> Self {
        Self {
            state: State::Empty,
            previous: State::Empty,
            since: now,
            protocol_type: None,
            protocol: None,
            generation: 0,
            leader: None,
            members: IndexMap::new(),
            statics: BTreeMap::new(),
            pending: BTreeMap::new(),
            unsynced: BTreeSet::new(),
            has_new_members: false,
            join_end: None,
            sync_end: None,
        }
    }

    pub(crate) fn enter(&mut self, state: State, now: Timestamp) {
        self.previous = self.state;
        self.state = state;
        self.since = now;
    }

    pub(crate) fn is_leader(&self, member: &str) -> bool {
        self.leader.as_deref() == Some(member)
    }

    /// Returns the largest rebalance timeout of all members.
    pub(crate) fn rebalance_timeout(&self) -> i64 {
        self.members.values().map(|member| member.rebalance_timeout).max().unwrap_or(0)
    }

    pub(crate) fn joined(&self) -> usize {
        self.members.values().filter(|member| member.joining.is_some()).count()
    }

    pub(crate) fn all_have_joined(&self) -> bool {
        self.joined() == self.members.len() && self.pending.is_empty()
    }

    /// Whether a joining member has the group's protocol type, and a protocol that all members support.
    pub(crate) fn supports(&self, protocol_type: &str, protocols: &[(String, Bytes)]) -> bool {
        if self.state == State::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        let common = |name: &str| self.members.values().all(|member| member.protocols.iter().any(|(n, _)| n == name));
        self.protocol_type.as_deref() == Some(protocol_type) && protocols.iter().any(|(name, _)| common(name))
    }

    /// Selects the protocol with the most votes among those that all members support. A tie goes to the protocol that
    /// got its first vote earliest.
    pub(crate) fn select_protocol(&self) -> Option<String> {
        let common = |name: &str| self.members.values().all(|member| member.protocols.iter().any(|(n, _)| n == name));
        let mut votes: IndexMap<&str, usize> = IndexMap::new();
        for member in self.members.values() {
            if let Some((name, _)) = member.protocols.iter().find(|(name, _)| common(name)) {
                *votes.entry(name).or_default() += 1;
            }
        }
        let max = votes.values().copied().max()?;
        votes.iter().find(|(_, count)| **count == max).map(|(name, _)| (*name).to_owned())
    }

    /// Adds a member. The first member becomes the leader.
    pub(crate) fn add(&mut self, member: Member, protocol_type: &str) {
        if self.members.is_empty() {
            self.protocol_type = Some(protocol_type.to_owned());
        }
        self.leader.get_or_insert_with(|| member.id.clone());
        self.pending.remove(&member.id);
        if let Some(instance) = &member.instance {
            self.statics.insert(instance.clone(), member.id.clone());
        }
        self.members.insert(member.id.clone(), member);
    }

    /// Removes a member or a pending member. If it was the leader, the oldest remaining member becomes the leader.
    pub(crate) fn remove(&mut self, id: &str) -> Option<Member> {
        self.pending.remove(id);
        self.unsynced.remove(id);
        let member = self.members.shift_remove(id)?;
        if let Some(instance) = &member.instance {
            self.statics.remove(instance);
        }
        if self.is_leader(id) {
            self.leader = self.members.keys().next().cloned();
        }
        Some(member)
    }

    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        let sessions = self.members.values().filter_map(|member| member.expires);
        let own = [self.join_end.map(JoinEnd::at), self.sync_end].into_iter().flatten();
        sessions.chain(self.pending.values().copied()).chain(own).min()
    }
}
