//! Detects partitions that the group has assigned to no member, and has the member rejoin.
//!
//! The group's leader assigns from one Metadata response. If that lacks a topic, as just after its creation, the group
//! is stable without it. A member cannot tell that from being a spare instance, so it asks the coordinator. A new client
//! could only cause another rebalance, which rejoining does too, so the service never stops.
//!
//! Each check has a thread and a client of its own, for the reason that [`describe_group`] gives.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::admin::AdminClient;

use super::member::Member;
use crate::client::config;
use crate::client::standalone::QuietContext;
use crate::librdkafka::describe_group;
use crate::service::group_protocol::GroupProtocol;
use crate::service::readiness::Stall;

const AFTER_REBALANCE: Duration = Duration::from_secs(5);
/// Longer than a member takes to hand over a partition, or to discover a new one. The group is stable meanwhile.
const CONFIRMATION: Duration = Duration::from_secs(15);
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(10);
/// A rejoin interrupts the member's other partitions too, and cannot help if the leader lacks an ACL for the topic.
const MAX_REJOINS: u32 = 5;

type Partitions = BTreeSet<(&'static str, i32)>;

pub(super) struct OwnerWatch {
    config: ClientConfig,
    /// The topics that the member subscribes to.
    pub(super) topics: Vec<&'static str>,
    /// `None` once the assignment is known to be complete.
    due: Option<Instant>,
    check: Option<JoinHandle<Option<Partitions>>>,
    /// The member's count of rebalances at the last call.
    rebalances: u64,
    /// The partitions without an owner in the last check, if no rebalance has followed it.
    suspects: Partitions,
    stall: Option<Stall>,
    /// The rejoins that have not helped. Each one doubles the time of the next confirmation.
    rejoins: u32,
}

impl OwnerWatch {
    pub(super) fn new(mut config: ClientConfig) -> Self {
        // This is also the client's own timeout for the request, which must not expire while the client exists.
        config.set("socket.timeout.ms", "60000").set("statistics.interval.ms", "0");
        let (topics, suspects) = (Vec::new(), Partitions::new());
        Self { config, topics, due: None, check: None, rebalances: 0, suspects, stall: None, rejoins: 0 }
    }

    /// Makes the service unready while a partition has no owner. Returns whether the member must rejoin.
    pub(super) fn needs_rejoin(&mut self, member: &Member) -> bool {
        let rebalances = member.rebalances.load(Ordering::Relaxed);
        if std::mem::replace(&mut self.rebalances, rebalances) != rebalances {
            self.suspects.clear();
            (self.check, self.due) = (None, Some(Instant::now() + AFTER_REBALANCE));
        }
        if self.check.is_none() && self.due.is_some_and(|due| due <= Instant::now()) {
            let (config, topics, group) = (self.config.clone(), self.topics.clone(), member.group);
            let check = move || unowned(&config, group, &topics);
            self.check = thread::Builder::new().name("owners".to_owned()).spawn(check).ok();
        }
        let Some(check) = self.check.take_if(|check| check.is_finished()) else { return false };
        let earlier = std::mem::take(&mut self.suspects);
        self.due = Some(Instant::now() + CONFIRMATION);
        let Ok(Some(unowned)) = check.join() else { return false };
        if unowned.is_empty() {
            (self.due, self.stall, self.rejoins) = (None, None, 0);
            return false;
        }
        let Some((topic, partition)) = unowned.intersection(&earlier).next() else {
            (self.suspects, self.due) = (unowned, Some(Instant::now() + CONFIRMATION * (1 << self.rejoins)));
            return false;
        };
        let reason = format!("{topic}[{partition}] has no owner in group `{}`", member.group);
        self.stall.replace(member.readiness.stall(reason));
        // Under the consumer protocol, the coordinator assigns the partitions, and corrects itself.
        let may_help = self.rejoins < MAX_REJOINS && member.protocol == GroupProtocol::Classic;
        self.rejoins += u32::from(may_help);
        may_help
    }
}

/// The partitions without an owner, or `None` if the group is rebalancing or the cluster does not respond. Blocks.
fn unowned(config: &ClientConfig, group: &str, topics: &[&'static str]) -> Option<Partitions> {
    let admin = config.create_with_context::<_, AdminClient<QuietContext>>(QuietContext).ok()?;
    let mut partitions = Partitions::new();
    for &topic in topics {
        match config::partition_leaders(admin.inner(), topic) {
            Ok(found) => partitions.extend(found.into_iter().map(|(partition, _)| (topic, partition))),
            Err(reason) if reason.starts_with(config::NO_BROKER) => return None,
            // A topic that is deleted or denied has no partitions to assign, and is reported elsewhere.
            Err(_) => {}
        }
    }
    let group = describe_group(admin.inner(), group, DESCRIBE_TIMEOUT).ok().filter(|group| group.is_stable)?;
    let owned = group.assignments.values().flatten();
    let owned: BTreeSet<(&str, i32)> = owned.map(|(topic, partition)| (&**topic, *partition)).collect();
    partitions.retain(|partition| !owned.contains(partition));
    Some(partitions)
}
