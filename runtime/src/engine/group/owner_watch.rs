//! Detects partitions that the group has assigned to no member, and has the member rejoin.
//!
//! The group's leader assigns from one Metadata response. If that lacks a topic, as just after its creation, the group
//! is stable without it. A member cannot tell that from being a spare instance, so it asks the coordinator. A new client
//! could only cause another rebalance, which rejoining does too, so the service never stops.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;

use super::member::{Client, REQUEST_TIMEOUT};
use crate::client::config;
use crate::librdkafka::describe_group;
use crate::service::group_protocol::GroupProtocol;
use crate::service::readiness::Stall;

const AFTER_REBALANCE: Duration = Duration::from_secs(5);
/// Longer than a member takes to hand over a partition, or to discover a new one. The group is stable meanwhile.
const CONFIRMATION: Duration = Duration::from_secs(15);
const INTERVAL: Duration = Duration::from_mins(1);
/// A rejoin interrupts the member's other partitions too, and cannot help if the leader lacks an ACL for the topic.
const MAX_REJOINS: u32 = 5;

pub(super) struct OwnerWatch {
    due: Instant,
    /// The member's count of rebalances at the last call.
    rebalances: u64,
    /// The partitions without an owner in the last check, if no rebalance has followed it.
    suspects: BTreeSet<(&'static str, i32)>,
    stall: Option<Stall>,
    /// The rejoins that have not helped. Each one doubles the time of the next confirmation.
    rejoins: u32,
}

impl OwnerWatch {
    pub(super) fn new() -> Self {
        let due = Instant::now() + INTERVAL;
        Self { due, rebalances: 0, suspects: BTreeSet::new(), stall: None, rejoins: 0 }
    }

    /// Makes the service unready while a partition of `topics` has no owner. Returns whether the member must rejoin.
    /// Blocks when a check is due.
    pub(super) fn needs_rejoin(&mut self, client: &Client, topics: &[&'static str]) -> bool {
        let member = client.context();
        let rebalances = member.rebalances.load(Ordering::Relaxed);
        if std::mem::replace(&mut self.rebalances, rebalances) != rebalances {
            self.suspects.clear();
            self.due = Instant::now() + AFTER_REBALANCE;
        }
        if Instant::now() < self.due {
            return false;
        }
        let earlier = std::mem::take(&mut self.suspects);
        let Some(unowned) = unowned(client, topics) else {
            self.due = Instant::now() + CONFIRMATION;
            return false;
        };
        if unowned.is_empty() {
            *self = Self { rebalances, ..Self::new() };
            return false;
        }
        let Some((topic, partition)) = unowned.intersection(&earlier).next() else {
            (self.suspects, self.due) = (unowned, Instant::now() + CONFIRMATION * (1 << self.rejoins));
            return false;
        };
        let reason = format!("{topic}[{partition}] has no owner in group `{}`", member.group);
        self.stall.replace(member.readiness.stall(reason));
        self.due = Instant::now() + CONFIRMATION;
        // Under the consumer protocol, the coordinator assigns the partitions, and corrects itself.
        let may_help = self.rejoins < MAX_REJOINS && member.protocol == GroupProtocol::Classic;
        self.rejoins += u32::from(may_help);
        may_help
    }
}

/// The partitions without an owner, or `None` if the group is rebalancing or the cluster does not respond.
fn unowned(client: &Client, topics: &[&'static str]) -> Option<BTreeSet<(&'static str, i32)>> {
    let group = describe_group(client.client(), client.context().group, REQUEST_TIMEOUT).ok()?;
    let owned: BTreeSet<(&str, i32)> = group.owned.iter().map(|(topic, partition)| (&**topic, *partition)).collect();
    let mut unowned = group.is_stable.then(BTreeSet::new)?;
    for &topic in topics {
        let partitions = match config::partition_leaders(client.client(), topic) {
            Err(reason) if reason.starts_with(config::NO_BROKER) => return None,
            // A topic that is deleted or denied has no partitions to assign, and is reported elsewhere.
            partitions => partitions.unwrap_or_default(),
        };
        let partitions = partitions.into_iter().map(|(partition, _)| (topic, partition));
        unowned.extend(partitions.filter(|partition| !owned.contains(partition)));
    }
    Some(unowned)
}
