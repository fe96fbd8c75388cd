//! The phases of a rebalance: its start, the end of the join phase, and the end of the sync phase.

use kafka_protocol::error::ResponseError;

use super::group::{ClassicGroup, JoinEnd, State, Step};
use super::response::{Listing, join_error, joined, sync_error};

impl ClassicGroup {
    /// Resumes a group that was just loaded or downgraded. If it has no leader or no assignments, a rebalance was in
    /// progress, so its members must rejoin.
    pub(crate) fn resume(&mut self, step: &mut Step) {
        let is_open = self.leader.is_none() || self.members.values().all(|member| member.assignment.is_empty());
        if self.state == State::Stable && self.protocol_type.as_deref() == Some("consumer") && is_open {
            self.prepare(step);
        }
    }

    /// Reacts to a change of the members: starts a rebalance, or tries to complete the current join phase.
    pub(crate) fn rebalance(&mut self, step: &mut Step) {
        if self.state == State::PreparingRebalance {
            self.maybe_end_joining(step);
        } else {
            self.prepare(step);
        }
    }

    pub(crate) fn prepare(&mut self, step: &mut Step) {
        if self.state == State::CompletingRebalance {
            self.drop_assignments(step, ResponseError::RebalanceInProgress);
        }
        self.sync_end = None;
        self.unsynced.clear();
        let initial = self.state == State::Empty;
        self.enter(State::PreparingRebalance, step.now);
        if initial {
            let left = (self.rebalance_timeout() - step.initial_delay).max(0);
            self.has_new_members = false;
            self.join_end = Some(JoinEnd::Initial { at: step.now + step.initial_delay, left });
            if step.initial_delay <= 0 {
                self.end_joining(step);
            }
        } else if self.all_have_joined() {
            self.end_joining(step);
        } else {
            self.join_end = Some(JoinEnd::Final { at: step.now + self.rebalance_timeout() });
        }
    }

    /// Completes the join phase if all members have joined. The initial rebalance always waits for its delay.
    pub(crate) fn maybe_end_joining(&mut self, step: &mut Step) {
        let initial = matches!(self.join_end, Some(JoinEnd::Initial { .. }));
        if self.state == State::PreparingRebalance && !initial && self.all_have_joined() {
            self.end_joining(step);
        }
    }

    /// Handles the deadline of the join phase. The initial delay is extended if new members have joined during it.
    pub(crate) fn on_join_timeout(&mut self, step: &mut Step) {
        match self.join_end {
            Some(JoinEnd::Initial { left, .. }) if self.has_new_members && left > 0 => {
                self.has_new_members = false;
                let delay = step.initial_delay.min(left);
                let left = (left - step.initial_delay).max(0);
                self.join_end = Some(JoinEnd::Initial { at: step.now + delay, left });
            }
            _ => self.end_joining(step),
        }
    }

    fn end_joining(&mut self, step: &mut Step) {
        self.join_end = None;
        let absent = self.members.values().filter(|member| member.joining.is_none() && member.instance.is_none());
        for id in absent.map(|member| member.id.clone()).collect::<Vec<_>>() {
            self.remove(&id);
        }
        if !self.elect_leader() && !self.members.is_empty() {
            // Only static members remain, and none has rejoined. Wait until they rejoin or their sessions expire.
            self.join_end = Some(JoinEnd::Final { at: step.now + self.rebalance_timeout() });
            return;
        }
        self.generation += 1;
        self.unsynced.clear();
        if self.members.is_empty() {
            self.protocol = None;
            self.enter(State::Empty, step.now);
            step.persist = true;
        } else {
            self.protocol = self.select_protocol();
            self.enter(State::CompletingRebalance, step.now);
            self.complete_joins(step);
        }
    }

    fn complete_joins(&mut self, step: &mut Step) {
        for index in 0..self.members.len() {
            let member = &self.members[index];
            let id = member.id.clone();
            if let Some(waiter) = member.joining {
                let listing = if self.is_leader(&id) { Listing::Members } else { Listing::Omitted };
                step.respond(waiter, joined(self, waiter, &id, listing));
            }
            let member = &mut self.members[index];
            member.joining = None;
            member.is_new = false;
            member.expires = Some(step.now + member.session_timeout);
            self.unsynced.insert(id);
        }
        self.sync_end = Some(step.now + self.rebalance_timeout());
    }

    /// Retains the leader if it has rejoined, or else elects the first member that has. Returns whether the group has
    /// such a leader.
    fn elect_leader(&mut self) -> bool {
        let here = |id: &String| self.members.get(id).is_some_and(|member| member.joining.is_some());
        if self.leader.as_ref().is_some_and(here) {
            return true;
        }
        match self.members.values().find(|member| member.joining.is_some()) {
            Some(member) => {
                self.leader = Some(member.id.clone());
                true
            }
            None => false,
        }
    }

    /// Removes the members that joined but did not send `SyncGroup` in time, and starts a new rebalance.
    pub(crate) fn on_sync_timeout(&mut self, step: &mut Step) {
        self.sync_end = None;
        let late = std::mem::take(&mut self.unsynced);
        if late.is_empty() || !matches!(self.state, State::CompletingRebalance | State::Stable) {
            return;
        }
        for id in late {
            self.remove(&id);
        }
        self.prepare(step);
    }

    /// Clears all assignments, and fails the parked `SyncGroup` requests.
    pub(crate) fn drop_assignments(&mut self, step: &mut Step, error: ResponseError) {
        for member in self.members.values_mut() {
            member.assignment = bytes::Bytes::new();
            if let Some(waiter) = member.syncing.take() {
                step.respond(waiter, sync_error(error));
                member.expires = Some(step.now + member.session_timeout);
            }
        }
    }

    /// Removes a member, fails its parked requests, and rebalances the remaining members.
    pub(crate) fn remove_and_rebalance(&mut self, id: &str, step: &mut Step) {
        let Some(member) = self.remove(id) else { return };
        if let Some(waiter) = member.joining {
            step.respond(waiter, join_error(waiter, "", ResponseError::UnknownMemberId));
        }
        if let Some(waiter) = member.syncing {
            step.respond(waiter, sync_error(ResponseError::UnknownMemberId));
        }
        self.after_removal(step);
    }

    pub(crate) fn after_removal(&mut self, step: &mut Step) {
        match self.state {
            State::Empty => {}
            State::Stable | State::CompletingRebalance => self.prepare(step),
            State::PreparingRebalance => self.maybe_end_joining(step),
        }
    }
}
