//! Adds partitions to topics, and waits until clients can use them.

use std::collections::BTreeMap;
use std::time::Duration;

use topology::name::TopicName;

use super::journal::Journal;
use super::topics::{IsApplied, TopicChange};
use super::{Event, Outcome};
use crate::cluster::{Cluster, ItemResponse};
use crate::plan::{AddPartitions, CreateTopic, Step};

impl TopicChange for AddPartitions {
    fn topic(&self) -> &TopicName {
        &self.topic
    }

    fn records(&self) -> usize {
        self.after.saturating_sub(self.before) as usize
    }

    async fn send(cluster: &Cluster, changes: &[&Self]) -> Vec<ItemResponse> {
        let totals: Vec<_> = changes.iter().map(|change| (change.topic.as_str(), change.after)).collect();
        cluster.add_partitions(&totals).await
    }

    fn in_doubt(response: &ItemResponse) -> Option<IsApplied<Self>> {
        let is_applied: IsApplied<Self> = |change, topic| topic.partitions == change.after;
        matches!(response, ItemResponse::Rejected { .. }).then_some(is_applied)
    }
}

/// How long to wait until every broker knows a leader for each new partition: a minute, plus 10 ms per partition,
/// because each replica creates several files.
fn leader_timeout(partitions: u32) -> Duration {
    Duration::from_mins(1) + Duration::from_millis(10) * partitions
}

/// Completes the steps that create topics or partitions, once clients can use them.
pub(super) async fn finish<'a>(
    cluster: &Cluster,
    created: Vec<(&'a Step, &'a CreateTopic)>,
    grown: Vec<(&'a Step, &'a AddPartitions)>,
    journal: &mut Journal<'a>,
) {
    let created = created.into_iter().map(|(step, change)| (step, &change.topic, change.partitions));
    let grown = grown.into_iter().map(|(step, change)| (step, &change.topic, change.after));
    let growing: Vec<(&Step, &TopicName, u32)> = created.chain(grown).collect();
    if growing.is_empty() {
        return;
    }
    let wanted: BTreeMap<String, u32> =
        growing.iter().map(|(_, topic, partitions)| (topic.to_string(), *partitions)).collect();
    let timeout = leader_timeout(wanted.values().sum());
    let missing = cluster.wait_until_usable(wanted, timeout, |topics| journal.emit(Event::Waiting { topics })).await;
    for (step, topic, _) in growing {
        let note = missing.contains_key(topic.as_str()).then(|| {
            format!("after {} s, some brokers still report partitions of the topic without a leader", timeout.as_secs())
        });
        journal.finish(step, Outcome::Done { note });
    }
}
