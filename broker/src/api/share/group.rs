//! The members of a share group and their assignment, as pure logic.
//!
//! As with Kafka's `simple` assignor, every partition gets at least one member, and members share partitions if there
//! are more members than partitions.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::protocol::Timestamp;

/// Partition indexes by topic id.
pub(super) type Partitions = BTreeMap<Uuid, Vec<i32>>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Member {
    pub(super) epoch: i32,
    pub(super) previous_epoch: i32,
    pub(super) rack: Option<String>,
    pub(super) client_id: String,
    pub(super) client_host: String,
    pub(super) topics: BTreeSet<String>,
    pub(super) assignment: Partitions,
    /// Whether the member has not yet received its current assignment.
    pub(super) assignment_pending: bool,
    pub(super) deadline: Timestamp,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Group {
    pub(super) epoch: i32,
    pub(super) members: BTreeMap<String, Member>,
    /// The id and the partition count of each subscribed topic, as of the last assignment.
    topics: BTreeMap<String, (Uuid, i32)>,
}

impl Group {
    pub(super) fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    /// Recomputes the assignment if the members or subscriptions have `changed`, or if the subscribed topics have.
    pub(super) fn assign(&mut self, changed: bool, describe: impl Fn(&str) -> Option<(Uuid, i32)>) {
        let names: BTreeSet<String> = self.members.values().flat_map(|member| member.topics.iter().cloned()).collect();
        let topics = names.into_iter().filter_map(|name| describe(&name).map(|known| (name, known))).collect();
        if !changed && topics == self.topics {
            return;
        }
        self.topics = topics;
        self.epoch += 1;
        let mut next: BTreeMap<&String, Partitions> = BTreeMap::new();
        for (name, (id, count)) in &self.topics {
            let subscribers: Vec<&String> =
                self.members.iter().filter(|(_, member)| member.topics.contains(name)).map(|(id, _)| id).collect();
            let partitions: Vec<i32> = (0..*count).collect();
            for index in 0..partitions.len().max(subscribers.len()) {
                let partition = partitions.get(index % partitions.len().max(1));
                let subscriber = subscribers.get(index % subscribers.len().max(1));
                if let (Some(partition), Some(subscriber)) = (partition, subscriber) {
                    next.entry(subscriber).or_default().entry(*id).or_default().push(*partition);
                }
            }
        }
        let mut next: BTreeMap<String, Partitions> =
            next.into_iter().map(|(id, partitions)| (id.clone(), partitions)).collect();
        for (id, member) in &mut self.members {
            let assignment = next.remove(id).unwrap_or_default();
            member.assignment_pending |= assignment != member.assignment;
            member.assignment = assignment;
        }
    }

    pub(super) fn expired(&self, now: Timestamp) -> Vec<String> {
        self.members.iter().filter(|(_, member)| member.deadline <= now).map(|(id, _)| id.clone()).collect()
    }
}
