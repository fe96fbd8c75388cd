//! Handles `SyncGroup`, `Heartbeat` and `LeaveGroup`, expires sessions, and validates offset commits.

use bytes::Bytes;
use kafka_protocol::error::ResponseError;

use super::group::{ClassicGroup, State, Step, Waiter};
use super::response::{join_error, sync_error, synced};
use crate::api::group::offsets::commit::Committer;

#[derive(Clone, Debug)]
pub(crate) struct Sync {
    pub(crate) waiter: Waiter,
    pub(crate) member_id: String,
    pub(crate) instance: Option<String>,
    pub(crate) generation: i32,
    pub(crate) protocol_type: Option<String>,
    pub(crate) protocol: Option<String>,
    /// The assignment of each member id. Only the leader sends these.
    pub(crate) assignments: Vec<(String, Bytes)>,
}

impl ClassicGroup {
    /// Handles a member's request for its assignment. The leader's request provides the assignments of all members.
    pub(crate) fn sync(&mut self, sync: Sync, step: &mut Step) {
        if let Err(error) = self.check_sync(&sync) {
            return step.respond(sync.waiter, sync_error(error));
        }
        self.unsynced.remove(&sync.member_id);
        if self.unsynced.is_empty() {
            self.sync_end = None;
        }
        let leads = self.is_leader(&sync.member_id);
        let Some(member) = self.members.get_mut(&sync.member_id) else { return };
        if self.state == State::Stable {
            member.expires = Some(step.now + member.session_timeout);
            let assignment = member.assignment.clone();
            return step.respond(sync.waiter, synced(self, assignment));
        }
        member.syncing = Some(sync.waiter);
        if leads {
            self.assign(sync.assignments, step);
        }
    }

    fn check_sync(&self, sync: &Sync) -> Result<(), ResponseError> {
        let differs = |declared: &Option<String>, current: &Option<String>| {
            declared.is_some() && current.is_some() && declared != current
        };
        self.check_member(&sync.member_id, sync.instance.as_deref())?;
        if sync.generation != self.generation {
            Err(ResponseError::IllegalGeneration)
        } else if differs(&sync.protocol_type, &self.protocol_type) || differs(&sync.protocol, &self.protocol) {
            Err(ResponseError::InconsistentGroupProtocol)
        } else {
            match self.state {
                State::Empty => Err(ResponseError::UnknownMemberId),
                State::PreparingRebalance => Err(ResponseError::RebalanceInProgress),
                State::CompletingRebalance | State::Stable => Ok(()),
            }
        }
    }

    fn assign(&mut self, assignments: Vec<(String, Bytes)>, step: &mut Step) {
        for member in self.members.values_mut() {
            member.assignment = Bytes::new();
        }
        for (id, assignment) in assignments {
            if let Some(member) = self.members.get_mut(&id) {
                member.assignment = assignment;
            }
        }
        self.enter(State::Stable, step.now);
        step.persist = true;
        for index in 0..self.members.len() {
            let member = &mut self.members[index];
            let Some(waiter) = member.syncing.take() else { continue };
            member.expires = Some(step.now + member.session_timeout);
            let assignment = member.assignment.clone();
            step.respond(waiter, synced(self, assignment));
        }
    }

    /// Renews a member's session.
    ///
    /// # Errors
    ///
    /// Every error tells the member to rejoin.
    pub(crate) fn heartbeat(
        &mut self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
        step: &Step,
    ) -> Result<(), ResponseError> {
        self.check_member(id, instance)?;
        if generation != self.generation {
            return Err(ResponseError::IllegalGeneration);
        }
        self.touch(id, step);
        match self.state {
            State::Empty => Err(ResponseError::UnknownMemberId),
            State::PreparingRebalance => Err(ResponseError::RebalanceInProgress),
            State::CompletingRebalance | State::Stable => Ok(()),
        }
    }

    /// Restarts a member's session timeout.
    pub(crate) fn touch(&mut self, id: &str, step: &Step) {
        if let Some(member) = self.members.get_mut(id) {
            member.expires = Some(step.now + member.session_timeout);
        }
    }

    /// Removes a member, identified by its member id or only by its instance id. After removing all members of a
    /// request, the caller must start the rebalance with [`ClassicGroup::after_removal`].
    pub(crate) fn leave(
        &mut self,
        id: &str,
        instance: Option<&str>,
        step: &mut Step,
    ) -> Result<Departure, ResponseError> {
        if self.pending.contains_key(id) {
            self.remove(id);
            return Ok(Departure::Pending);
        }
        let id = if id.is_empty() {
            instance.and_then(|instance| self.statics.get(instance)).cloned().ok_or(ResponseError::UnknownMemberId)?
        } else {
            self.check_member(id, instance)?;
            id.to_owned()
        };
        if let Some(member) = self.remove(&id) {
            if let Some(waiter) = member.joining {
                step.respond(waiter, join_error(waiter, "", ResponseError::UnknownMemberId));
            }
            if let Some(waiter) = member.syncing {
                step.respond(waiter, sync_error(ResponseError::UnknownMemberId));
            }
        }
        Ok(Departure::Member)
    }

    pub(crate) fn tick(&mut self, step: &mut Step) {
        let due: Vec<String> =
            self.pending.iter().filter(|(_, until)| **until <= step.now).map(|(id, _)| id.clone()).collect();
        for id in due {
            self.remove(&id);
            self.maybe_end_joining(step);
        }
        let due = self.members.values().filter(|member| member.expires.is_some_and(|until| until <= step.now));
        for id in due.map(|member| member.id.clone()).collect::<Vec<_>>() {
            self.on_session_timeout(&id, step);
        }
        if self.join_end.is_some_and(|end| end.at() <= step.now) {
            self.on_join_timeout(step);
        }
        if self.sync_end.is_some_and(|at| at <= step.now) {
            self.on_sync_timeout(step);
        }
    }

    /// Handles an expired session. A member with a parked request cannot send heartbeats, so it stays unless it is new.
    fn on_session_timeout(&mut self, id: &str, step: &mut Step) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.expires = None;
        let waits = member.joining.is_some() || member.syncing.is_some();
        if member.is_new || !waits {
            self.remove_and_rebalance(id, step);
        }
    }
}

/// The kind of member that left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Departure {
    Member,
    /// A pending member, which got an id but never joined with it.
    Pending,
}

impl ClassicGroup {
    /// Checks that a client may commit offsets now.
    ///
    /// # Errors
    ///
    /// Fails if the group has members and the client is not a member of the current generation, or if the group is
    /// waiting for the leader's assignment.
    pub(crate) fn check_commit(&self, committer: Committer<'_>) -> Result<(), ResponseError> {
        let Committer { member, instance, generation, transactional, .. } = committer;
        if generation < 0 && self.state == State::Empty {
            return Ok(());
        }
        if generation >= 0 || !member.is_empty() || instance.is_some() {
            self.check_member(member, instance)?;
            if generation != self.generation {
                return Err(ResponseError::IllegalGeneration);
            }
        } else if !transactional && self.state != State::Empty {
            return Err(ResponseError::UnknownMemberId);
        }
        if !transactional && self.state == State::CompletingRebalance {
            return Err(ResponseError::RebalanceInProgress);
        }
        Ok(())
    }
}
