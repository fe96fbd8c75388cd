//! Bumps the group epoch, computes the target assignment, and reconciles each member with it.
//!
//! A member must revoke a partition before another member gets it, so a partition never has two owners.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::group::{ConsumerGroup, Member, MemberState, StepContext};
use crate::api::group::assign::{Input, Partitions};
use crate::storage::metadata::Metadata;

impl ConsumerGroup {
    /// Bumps the group epoch if `bump` is set or the subscribed topics have changed.
    pub(crate) fn refresh(&mut self, bump: bool, context: &StepContext<'_>) {
        let topics = self.subscribed(context.metadata);
        if bump || topics != self.topics {
            self.topics = topics;
            self.epoch += 1;
        }
    }

    /// Returns the partition count of every subscribed topic that exists.
    pub(crate) fn subscribed(&self, metadata: &Metadata) -> BTreeMap<Uuid, i32> {
        let topics = self.members.values().flat_map(Member::subscribed_topics).filter_map(|name| metadata.topic(name));
        topics.map(|topic| (topic.id, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))).collect()
    }

    /// Computes the current epoch's target assignment, or postpones that until the assignment interval has passed.
    pub(crate) fn maybe_assign(&mut self, context: &StepContext<'_>) {
        self.assign_at = None;
        if self.epoch <= self.assignment_epoch || self.members.is_empty() {
            return;
        }
        let earliest = self.assigned_at + context.assignment_interval;
        if self.assigned_at > 0 && context.now < earliest {
            self.assign_at = Some(earliest);
            return;
        }
        let subscribed = |member: &Member| {
            member.subscribed_topics().filter_map(|name| Some(context.metadata.topic(name)?.id)).collect()
        };
        let members = self.members.values();
        let instances = members.clone().filter_map(|member| Some((member.id.clone(), member.instance.clone()?)));
        let input = Input {
            subscriptions: members.clone().map(|member| (member.id.clone(), subscribed(member))).collect(),
            instances: instances.collect(),
            topics: self.topics.clone(),
            last: std::mem::take(&mut self.target),
        };
        self.target = self.assignor(context.assignors).assign(&input);
        self.assignment_epoch = self.epoch;
        self.assigned_at = context.now;
    }

    /// Moves a member one step towards its target assignment. `owned` are the partitions that its heartbeat reports.
    pub(crate) fn reconcile(&mut self, id: &str, owned: Option<&Partitions>) {
        let Some(member) = self.members.get(id) else { return };
        let still_holds = |partitions: &Partitions| owned.is_none_or(|owned| !owned.is_disjoint(partitions));
        let next = match member.state {
            MemberState::Stable if member.epoch == self.assignment_epoch => return,
            MemberState::Unrevoked if still_holds(&member.revoking) => return,
            _ => self.step(member, still_holds),
        };
        self.members.insert(id.to_owned(), next);
    }

    fn step(&self, member: &Member, still_holds: impl Fn(&Partitions) -> bool) -> Member {
        let none = Partitions::new();
        let target = self.target.get(&member.id).unwrap_or(&none);
        let retained: Partitions = member.assigned.intersection(target).copied().collect();
        let revoking: Partitions = member.assigned.difference(&retained).copied().collect();
        if !revoking.is_empty() && still_holds(&revoking) {
            return moved(member, member.epoch, MemberState::Unrevoked, retained, revoking);
        }
        let missing = target.difference(&retained).copied();
        let (owned, free): (Partitions, Partitions) = missing.partition(|key| self.is_owned_by_other(key, &member.id));
        let state = if owned.is_empty() { MemberState::Stable } else { MemberState::Unreleased };
        let assigned = retained.union(&free).copied().collect();
        moved(member, self.assignment_epoch, state, assigned, none)
    }
}

fn moved(member: &Member, epoch: i32, state: MemberState, assigned: Partitions, revoking: Partitions) -> Member {
    let previous_epoch = member.epoch;
    Member { epoch, previous_epoch, state, assigned, revoking, ..member.clone() }
}
