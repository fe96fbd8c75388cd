//! Processes `ConsumerGroupHeartbeat`, with which members join, stay in and leave a group.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;

use super::group::{ClassicMember, ConsumerGroup, Member, MemberState, STATIC_LEAVE, StepContext, Timers};
use crate::api::group::assign::Partitions;
use crate::protocol::api_error::ApiError;

/// A heartbeat that has passed the checks that do not depend on the group.
#[derive(Clone, Debug, Default)]
pub(crate) struct Heartbeat {
    pub(crate) group: String,
    pub(crate) member: String,
    pub(crate) epoch: i32,
    pub(crate) instance: Option<String>,
    pub(crate) rack: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    /// `None` if unchanged since the last heartbeat, like the optional fields below.
    pub(crate) rebalance_timeout: Option<i64>,
    pub(crate) topics: Option<BTreeSet<String>>,
    /// An empty string removes the regex.
    pub(crate) regex: Option<String>,
    /// The topics that the member's regex currently matches.
    pub(crate) matched: BTreeSet<String>,
    pub(crate) assignor: Option<String>,
    pub(crate) owned: Option<Partitions>,
    /// Set if this heartbeat was translated from the `JoinGroup` of a classic member.
    pub(crate) classic: Option<ClassicMember>,
}

impl Heartbeat {
    /// Whether the heartbeat has all fields, as after a reconnect. The response must then be complete too.
    fn is_full(&self) -> bool {
        let subscribes = self.topics.is_some() || self.regex.is_some();
        self.epoch == 0 || (self.rebalance_timeout.is_some() && subscribes && self.owned.is_some())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HeartbeatResult {
    pub(crate) member: String,
    pub(crate) epoch: i32,
    /// `None` if the member already knows its assignment.
    pub(crate) assignment: Option<Partitions>,
}

impl ConsumerGroup {
    /// Processes the heartbeat of a member that joins or stays, and reconciles its assignment.
    ///
    /// # Errors
    ///
    /// Fails if the member is unknown or fenced, or the group is full.
    pub(crate) fn beat(&mut self, beat: &Heartbeat, context: &StepContext<'_>) -> Result<HeartbeatResult, ApiError> {
        if beat.epoch == 0 {
            self.check_room(&beat.member, context.max_size)?;
        }
        let current = self.subscribe(beat)?;
        let before = current.assigned.clone();
        let bump = self.update(&current, beat);
        self.refresh(bump, context);
        self.maybe_assign(context);
        self.reconcile(&beat.member, beat.owned.as_ref());
        self.restart_timers(&beat.member, context);
        let member = self.member(&beat.member, &beat.group)?;
        let changed = beat.is_full() || member.assigned != before;
        let assignment = changed.then(|| member.assigned.clone());
        Ok(HeartbeatResult { member: member.id.clone(), epoch: member.epoch, assignment })
    }

    /// Checks that the group has room for this member, or fails with `GROUP_MAX_SIZE_REACHED`.
    pub(super) fn check_room(&self, member: &str, max_size: usize) -> Result<(), ApiError> {
        if self.members.contains_key(member) || self.members.len() < max_size { Ok(()) } else { Err(full(max_size)) }
    }

    /// Validates the member's id and epoch, and returns the existing member or a new one.
    fn subscribe(&mut self, beat: &Heartbeat) -> Result<Member, ApiError> {
        let Some(instance) = &beat.instance else {
            if let (0, None) = (beat.epoch, self.members.get(&beat.member)) {
                return Ok(Member { id: beat.member.clone(), ..Member::default() });
            }
            let member = self.member(&beat.member, &beat.group)?;
            check_epoch(member, beat)?;
            return Ok(member.clone());
        };
        let current = self.static_member(instance).cloned();
        match current {
            None if beat.epoch == 0 => {
                let (id, instance) = (beat.member.clone(), Some(instance.clone()));
                Ok(Member { id, instance, ..Member::default() })
            }
            None => Err(unknown_instance(instance)),
            Some(current) if beat.epoch == 0 => {
                // Classic static members never send a leave request, so a change of protocol may take over the instance
                // id without one.
                let moves = current.classic.is_some() || beat.classic.is_some();
                if current.epoch != STATIC_LEAVE && !moves {
                    return Err(unreleased(beat, instance, &current.id));
                }
                Ok(self.replace(&current, beat))
            }
            Some(current) => {
                check_instance(&current, &beat.member, instance)?;
                check_epoch(&current, beat)?;
                Ok(current)
            }
        }
    }

    /// Replaces the member id of a static member that has rejoined. The member retains its target assignment.
    fn replace(&mut self, current: &Member, beat: &Heartbeat) -> Member {
        self.members.remove(&current.id);
        self.timers.remove(&current.id);
        if let Some(target) = self.target.remove(&current.id) {
            self.target.insert(beat.member.clone(), target);
        }
        let (epoch, previous_epoch) = (0, 0);
        let (assigned, revoking) = (Partitions::new(), Partitions::new());
        Member { id: beat.member.clone(), epoch, previous_epoch, assigned, revoking, ..current.clone() }
    }

    /// Applies the fields of a heartbeat to the member. Returns whether its subscription has changed.
    fn update(&mut self, current: &Member, beat: &Heartbeat) -> bool {
        let mut member = current.clone();
        member.client_id.clone_from(&beat.client_id);
        member.client_host.clone_from(&beat.client_host);
        member.rack = beat.rack.clone().or(member.rack);
        member.rebalance_timeout = beat.rebalance_timeout.unwrap_or(member.rebalance_timeout);
        member.assignor = beat.assignor.clone().or(member.assignor);
        if let Some(topics) = &beat.topics {
            member.topics.clone_from(topics);
        }
        if let Some(regex) = &beat.regex {
            member.regex = Some(regex.clone());
        }
        member.matched.clone_from(&beat.matched);
        member.classic.clone_from(&beat.classic);
        let changed = !member.subscribes_as(current);
        self.members.insert(member.id.clone(), member);
        changed
    }

    /// Restarts a member's session timeout, and starts its revocation timeout if it must revoke partitions.
    fn restart_timers(&mut self, id: &str, context: &StepContext<'_>) {
        let Some(member) = self.members.get(id) else { return };
        let before = self.timers.get(id).and_then(|timers| timers.revocation);
        let fresh = context.now + member.rebalance_timeout;
        let revokes = member.state == MemberState::Unrevoked && member.classic.is_none();
        let revocation = revokes.then(|| before.unwrap_or(fresh));
        let session = member.classic.as_ref().map_or(context.session_timeout, |classic| classic.session_timeout);
        let timers = Timers { session: context.now + session, revocation, ..Timers::default() };
        self.timers.insert(id.to_owned(), timers);
    }

    /// Handles a member that leaves the group. A static member can leave temporarily.
    pub(crate) fn leave(&mut self, beat: &Heartbeat, context: &StepContext<'_>) -> Result<HeartbeatResult, ApiError> {
        let id = match &beat.instance {
            None => self.member(&beat.member, &beat.group)?.id.clone(),
            Some(instance) => {
                let member = self.static_member(instance).ok_or_else(|| unknown_instance(instance))?;
                check_instance(member, &beat.member, instance)?;
                member.id.clone()
            }
        };
        if beat.epoch == STATIC_LEAVE {
            if let Some(member) = self.members.get_mut(&id) {
                member.epoch = STATIC_LEAVE;
                member.state = MemberState::Stable;
                member.revoking.clear();
            }
            if let Some(timers) = self.timers.get_mut(&id) {
                timers.revocation = None;
            }
        } else {
            self.fence(&[id], context);
        }
        Ok(HeartbeatResult { member: beat.member.clone(), epoch: beat.epoch, assignment: None })
    }

    /// Removes members, which releases their partitions immediately.
    pub(crate) fn fence(&mut self, ids: &[String], context: &StepContext<'_>) {
        for id in ids {
            self.members.remove(id);
            self.timers.remove(id);
            self.target.remove(id);
        }
        if !ids.is_empty() {
            self.refresh(true, context);
        }
    }

    /// Resumes a group that was loaded from the log: resolves its subscriptions, and restarts its members' timers.
    pub(crate) fn resume(&mut self, context: &StepContext<'_>) {
        self.resolve_regexes(context.metadata);
        self.topics = self.subscribed(context.metadata);
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            self.restart_timers(&id, context);
        }
    }

    pub(crate) fn tick(&mut self, context: &StepContext<'_>) {
        let due: Vec<String> =
            self.timers.iter().filter(|(_, timers)| timers.first() <= context.now).map(|(id, _)| id.clone()).collect();
        self.fence(&due, context);
        if self.assign_at.is_some_and(|at| at <= context.now) {
            self.maybe_assign(context);
        }
    }
}

pub(crate) fn full(max_size: usize) -> ApiError {
    let message = format!("The consumer group has reached its maximum capacity of {max_size} members.");
    ApiError::new(ResponseError::GroupMaxSizeReached, message)
}

fn check_epoch(member: &Member, beat: &Heartbeat) -> Result<(), ApiError> {
    let fenced = |how: &str| {
        ApiError::new(
            ResponseError::FencedMemberEpoch,
            format!(
                "The consumer group member has a {how} member epoch ({}) than the one known by the group coordinator \
                 ({}). The member must abandon all its partitions and rejoin.",
                beat.epoch, member.epoch
            ),
        )
    };
    if beat.epoch == 0 || beat.epoch == member.epoch {
        return Ok(());
    }
    if beat.epoch > member.epoch {
        return Err(fenced("greater"));
    }
    // The previous epoch is valid if the response with the new epoch was lost. The member must then own only partitions
    // that are assigned to it.
    let owns_only_assigned = beat.owned.as_ref().is_some_and(|owned| owned.is_subset(&member.assigned));
    if beat.epoch == member.previous_epoch && owns_only_assigned { Ok(()) } else { Err(fenced("smaller")) }
}

fn check_instance(current: &Member, member: &str, instance: &str) -> Result<(), ApiError> {
    if current.id == member {
        return Ok(());
    }
    let message = format!("Static member {member} with instance id {instance} was fenced by member {}.", current.id);
    Err(ApiError::new(ResponseError::FencedInstanceId, message))
}

fn unknown_instance(instance: &str) -> ApiError {
    ApiError::new(ResponseError::UnknownMemberId, format!("Instance id {instance} is unknown."))
}

fn unreleased(beat: &Heartbeat, instance: &str, owner: &str) -> ApiError {
    let message = format!(
        "Static member {} with instance id {instance} cannot join the group because the instance id is owned by \
         {owner} member.",
        beat.member
    );
    ApiError::new(ResponseError::UnreleasedInstanceId, message)
}
