//! Assesses reassignments and their cancellation.

use super::model::{CancelReassignment, PlacedPartition, Reassign, ReassignedPartition};
use crate::model::config::MIN_ISR;
use crate::model::risk::{Risk, Scope};
use crate::resource::risk::Assessor;

/// The size from which copying replicas noticeably slows other clients.
const LARGE_COPY_BYTES: u64 = 1_000_000_000;

pub(crate) const UNTHROTTLED: &str =
    "Without a throttle, replication can saturate the network and the disks: limit it with `--throttle 50MB`.";
pub(crate) const THROTTLED: &str = "New replicas never catch up if the topic's write rate exceeds the throttle.";

impl Assessor<'_> {
    pub(crate) fn reassignment(&self, change: &Reassign) -> Vec<Risk> {
        let mut risks = if change.before == change.after { Vec::new() } else { self.replication_factor(change) };
        for (planned, seen) in self.placed(&change.topic, &change.partitions) {
            let is_planned = |broker: &&i32| planned.before.contains(broker) || planned.after.contains(broker);
            if let Some(broker) = seen.before().iter().find(|broker| !is_planned(broker)) {
                let cause = format!("the replica of partition {} on broker {broker} is deleted", planned.partition);
                let text = format!("The replica of partition {} on broker {broker} is deleted.", planned.partition);
                risks.push(Risk::data_loss(cause, Scope::Unmeasured, text));
            }
        }
        if change.bytes().is_some_and(|bytes| bytes >= LARGE_COPY_BYTES) {
            risks.push(Risk::disruption(UNTHROTTLED));
        }
        risks
    }

    /// A cancellation is risky because it returns to the original replicas, whether or not they have caught up.
    pub(crate) fn cancellation(&self, change: &CancelReassignment) -> Vec<Risk> {
        let lagging = self.placed(&change.topic, &change.partitions).filter(|(planned, seen)| {
            seen.is_reassigning() && !planned.after.iter().any(|broker| seen.in_sync.contains(broker))
        });
        let risk = |(ReassignedPartition { partition, .. }, _): (&ReassignedPartition, _)| {
            let text = format!(
                "No original replica of partition {partition} is in sync. Kafka refuses the cancellation or, with unclean \
                 leader election, loses the records that only the new replicas have."
            );
            Risk::data_loss(format!("no original replica of partition {partition} is in sync"), Scope::Unmeasured, text)
        };
        lagging.map(risk).collect()
    }

    fn replication_factor(&self, change: &Reassign) -> Vec<Risk> {
        let (after, in_sync) = (change.after, self.min_in_sync(change));
        let cause = || format!("`{MIN_ISR}` is {in_sync} with {after} replicas");
        let mut risks = Vec::new();
        if after < change.before && after == 1 {
            risks.push(Risk::disruption(
                "A partition is offline whenever its only broker is down, and is lost if that broker's disk fails.",
            ));
        } else if after < change.before && in_sync >= after {
            let text = format!(
                "Producers with `acks=all` fail while any of the {after} replicas is offline, because \
                 `{MIN_ISR}` is {in_sync}."
            );
            risks.push(Risk::lockout(cause(), text));
        }
        if in_sync > after {
            let text = format!(
                "`{MIN_ISR}` is {in_sync}, more than the new replication factor: older brokers reject every \
                 write with `acks=all`."
            );
            risks.push(Risk::lockout(cause(), text));
        }
        risks
    }

    /// The `min.insync.replicas` in force once the plan is applied.
    fn min_in_sync(&self, change: &Reassign) -> u32 {
        let set = match &change.min_in_sync {
            Some(value) => value.after.clone(),
            None => self.config_after(&change.topic).remove(MIN_ISR),
        };
        let default = self.observed.topics.get(&change.topic).and_then(|seen| seen.defaults.get(MIN_ISR));
        set.as_ref().or(default).and_then(|value| value.trim().parse().ok()).unwrap_or(1)
    }

    /// Pairs planned partitions with their observed placement.
    fn placed<'p>(
        &'p self,
        topic: &str,
        planned: &'p [ReassignedPartition],
    ) -> impl Iterator<Item = (&'p ReassignedPartition, &'p PlacedPartition)> + use<'p> {
        let seen = self.observed.placement.topics.get(topic);
        planned.iter().filter_map(move |planned| Some((planned, seen?.get(usize::try_from(planned.partition).ok()?)?)))
    }
}
