//! Handles `JoinGroup` for new members, rejoining members, and static members that replace their member id (KIP-345).

use bytes::Bytes;
use kafka_protocol::error::ResponseError;

use super::group::{ClassicGroup, Member, State, Step, Waiter};
use super::response::{Listing, join_error, joined, sync_error};
use crate::protocol::text;

/// How long a new member may stay parked in `JoinGroup`. As in Kafka it is five minutes, because the member cannot send
/// heartbeats yet.
const NEW_MEMBER_JOIN_TIMEOUT: i64 = 300_000;

/// A `JoinGroup` request that has passed the checks that do not depend on the group.
#[derive(Clone, Debug)]
pub(crate) struct Join {
    pub(crate) waiter: Waiter,
    /// Empty if the member has no id yet.
    pub(crate) member_id: String,
    /// The id to assign if the member is new.
    pub(crate) fresh_id: String,
    pub(crate) instance: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) session_timeout: i64,
    pub(crate) rebalance_timeout: i64,
    pub(crate) protocol_type: String,
    pub(crate) protocols: Vec<(String, Bytes)>,
}

impl Join {
    fn member(&self, id: String) -> Member {
        Member {
            id,
            instance: self.instance.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            rebalance_timeout: self.rebalance_timeout,
            session_timeout: self.session_timeout,
            protocols: self.protocols.clone(),
            ..Member::default()
        }
    }
}

impl ClassicGroup {
    /// Handles a member that joins or rejoins.
    pub(crate) fn join(&mut self, join: &Join, step: &mut Step) {
        let reject = |step: &mut Step, id: &str, error| step.respond(join.waiter, join_error(join.waiter, id, error));
        if !self.has_room(&join.member_id, step.max_size) {
            self.remove(&join.member_id);
            reject(step, "", ResponseError::GroupMaxSizeReached);
        } else if !self.supports(&join.protocol_type, &join.protocols) {
            reject(step, &join.member_id, ResponseError::InconsistentGroupProtocol);
        } else if join.member_id.is_empty() {
            self.join_new(join, step);
        } else if self.pending.contains_key(&join.member_id) {
            self.admit(join, join.member_id.clone(), step);
        } else if let Err(error) = self.check_member(&join.member_id, join.instance.as_deref()) {
            reject(step, &join.member_id, error);
        } else {
            self.rejoin(join, step);
        }
    }

    fn has_room(&self, member: &str, max: usize) -> bool {
        let current = self.members.get(member);
        match self.state {
            State::Empty => true,
            State::PreparingRebalance => {
                current.is_some_and(|current| current.joining.is_some()) || self.joined() < max
            }
            State::CompletingRebalance | State::Stable => current.is_some() || self.members.len() < max,
        }
    }

    /// Checks that the member id, and the instance id if there is one, identify a member of the group.
    ///
    /// # Errors
    ///
    /// `UNKNOWN_MEMBER_ID`, or `FENCED_INSTANCE_ID` if another member now has the instance id.
    pub(crate) fn check_member(&self, id: &str, instance: Option<&str>) -> Result<(), ResponseError> {
        match instance {
            None if self.members.contains_key(id) => Ok(()),
            None => Err(ResponseError::UnknownMemberId),
            Some(instance) => match self.statics.get(instance) {
                None => Err(ResponseError::UnknownMemberId),
                Some(current) if current != id => Err(ResponseError::FencedInstanceId),
                Some(_) => Ok(()),
            },
        }
    }

    fn join_new(&mut self, join: &Join, step: &mut Step) {
        match &join.instance {
            Some(instance) if self.statics.contains_key(instance) => self.replace(join, instance, step),
            None if join.waiter.version >= 4 => {
                self.pending.insert(join.fresh_id.clone(), step.now + join.session_timeout);
                let response = join_error(join.waiter, &join.fresh_id, ResponseError::MemberIdRequired);
                step.respond(join.waiter, response);
            }
            _ => self.admit(join, join.fresh_id.clone(), step),
        }
    }

    /// Adds a member and triggers a rebalance.
    fn admit(&mut self, join: &Join, id: String, step: &mut Step) {
        if self.state == State::PreparingRebalance && self.previous == State::Empty {
            self.has_new_members = true;
        }
        let (joining, expires) = (Some(join.waiter), Some(step.now + NEW_MEMBER_JOIN_TIMEOUT));
        self.add(Member { joining, expires, is_new: true, ..join.member(id) }, &join.protocol_type);
        self.rebalance(step);
    }

    fn rejoin(&mut self, join: &Join, step: &mut Step) {
        let same = self.members.get(&join.member_id).is_some_and(|member| member.protocols == join.protocols);
        let leads = self.is_leader(&join.member_id);
        let listing = match self.state {
            State::CompletingRebalance if same && leads => Listing::Members,
            State::CompletingRebalance if same => Listing::Omitted,
            State::Stable if same && !leads => Listing::Omitted,
            State::Empty => {
                let response = join_error(join.waiter, &join.member_id, ResponseError::UnknownMemberId);
                return step.respond(join.waiter, response);
            }
            _ => {
                self.update(&join.member_id, join);
                return self.rebalance(step);
            }
        };
        step.respond(join.waiter, joined(self, join.waiter, &join.member_id, listing));
    }

    fn update(&mut self, id: &str, join: &Join) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.protocols.clone_from(&join.protocols);
        member.rebalance_timeout = join.rebalance_timeout;
        member.session_timeout = join.session_timeout;
        member.joining = Some(join.waiter);
    }

    /// Replaces the member id of a static member that has restarted. This needs no rebalance if the group is stable and
    /// its protocol stays the same.
    fn replace(&mut self, join: &Join, instance: &str, step: &mut Step) {
        let old_id = self.statics.get(instance).cloned().unwrap_or_default();
        let old_leader = self.leader.clone().unwrap_or_default();
        self.rename(&old_id, &join.fresh_id, step);
        self.update(&join.fresh_id, join);
        match self.state {
            State::Stable if self.select_protocol() == self.protocol => {
                step.persist = true;
                self.respond_to_replacement(join, &old_leader, step);
            }
            State::Stable | State::CompletingRebalance => self.prepare(step),
            State::PreparingRebalance => self.maybe_end_joining(step),
            State::Empty => {}
        }
    }

    fn respond_to_replacement(&mut self, join: &Join, old_leader: &str, step: &mut Step) {
        let leads = self.is_leader(&join.fresh_id);
        let supports_skip_assignment = join.waiter.version >= 9;
        let listing = if leads && supports_skip_assignment { Listing::Members } else { Listing::Omitted };
        let mut response = joined(self, join.waiter, &join.fresh_id, listing);
        if supports_skip_assignment {
            response.skip_assignment = leads;
        } else {
            // An older client cannot be told to skip the assignment, so it must not learn that it is the leader.
            response.leader = text(old_leader);
        }
        step.respond(join.waiter, response);
        if let Some(member) = self.members.get_mut(&join.fresh_id) {
            member.joining = None;
            member.is_new = false;
        }
    }

    fn rename(&mut self, old: &str, new: &str, step: &mut Step) {
        let Some(index) = self.members.get_index_of(old) else { return };
        let Some((_, mut member)) = self.members.shift_remove_index(index) else { return };
        if let Some(waiter) = member.joining.take() {
            step.respond(waiter, join_error(waiter, old, ResponseError::FencedInstanceId));
        }
        if let Some(waiter) = member.syncing.take() {
            step.respond(waiter, sync_error(ResponseError::FencedInstanceId));
        }
        new.clone_into(&mut member.id);
        member.expires = Some(step.now + member.session_timeout);
        if let Some(instance) = &member.instance {
            self.statics.insert(instance.clone(), new.to_owned());
        }
        self.members.shift_insert(index, new.to_owned(), member);
        if self.is_leader(old) {
            self.leader = Some(new.to_owned());
        }
        if self.unsynced.remove(old) {
            self.unsynced.insert(new.to_owned());
        }
    }
}
