//! Creates, alters and deletes topics in batches, and waits until every broker has the changes.

use std::collections::BTreeMap;
use std::time::Duration;

use schema::internal::CollectMap as _;
use topology::name::TopicName;

use super::model::{AddPartitions, AlterConfig, CreateTopic, DeleteTopic, ObservedTopic, has_replicas};
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::errors::ItemResponse;
use crate::client::cluster::mutation::OnThrottle;
use crate::client::cluster::topics::{ConfigChanges, TopicToCreate};
use crate::client::poll::Polling;
use crate::model::config::same_config;
use crate::model::run::Outcome;
use crate::resource::journal::{Event, Journal};
use crate::resource::step::Step;

const AMBIGUOUS_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long to wait until every broker has the altered configs. Until then, a new plan could see the old values.
const CONFIG_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait until a deleted topic has left the metadata. Until then, a new plan could still see the topic.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30);
const DELETION_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A change that is sent to the controller in batches of topics.
pub(crate) trait TopicChange: Sized {
    fn topic(&self) -> &TopicName;

    /// The number of metadata records that the controller writes for the change.
    fn records(&self) -> usize;

    /// Sends changes in one request, and returns a response for each.
    async fn send(cluster: &Cluster, changes: &[&Self], notify: OnThrottle<'_>) -> Vec<ItemResponse>;

    /// If this response leaves the outcome open, returns how to determine it from the topic. Another client, or an
    /// earlier attempt whose response was lost, may have made the same change.
    fn in_doubt(response: &ItemResponse) -> Option<IsApplied<Self>>;
}

/// Checks whether a topic already reflects a change.
type IsApplied<C> = fn(&C, &ObservedTopic) -> bool;

/// Sends batches to the controller, and skips the remaining batches once a request gets no response.
pub(crate) struct Controller<'r, 'a> {
    cluster: &'r Cluster,
    journal: &'r mut Journal<'a>,
    is_reachable: bool,
}

impl<'r, 'a> Controller<'r, 'a> {
    pub(crate) fn new(cluster: &'r Cluster, journal: &'r mut Journal<'a>) -> Self {
        Self { cluster, journal, is_reachable: true }
    }

    /// Sends steps of one kind, and returns those that the controller accepted. The caller completes them once every
    /// broker has the change.
    pub(crate) async fn send<C: TopicChange>(&mut self, steps: Vec<(&'a Step, &'a C)>) -> Vec<(&'a Step, &'a C)> {
        let mut done = Vec::new();
        for batch in batches(steps, |(_, change)| change.records()) {
            let sent = batch.iter().map(|(step, _)| *step);
            if !self.is_reachable {
                self.journal.skip(sent, "the cluster stopped responding");
                continue;
            }
            self.journal.start(sent).await;
            let changes: Vec<&C> = batch.iter().map(|(_, change)| *change).collect();
            let responses =
                C::send(self.cluster, &changes, &|topics, wait| self.journal.emit(Event::Throttled { topics, wait }))
                    .await;
            let responses = resolve_ambiguous(self.cluster, &changes, responses).await;
            for ((step, change), response) in batch.into_iter().zip(responses) {
                self.is_reachable &= !matches!(response, ItemResponse::Unknown { .. });
                match response {
                    ItemResponse::Done => done.push((step, change)),
                    ItemResponse::AlreadyExists => {
                        self.journal.finish(step, conflict(self.cluster, change.topic()).await);
                    }
                    failure => self.journal.respond(step, failure),
                }
            }
        }
        done
    }
}

/// Resolves ambiguous responses by describing their topics. A request that has timed out may still be in progress on
/// the controller, so its topics are polled.
async fn resolve_ambiguous<C: TopicChange>(
    cluster: &Cluster,
    changes: &[&C],
    mut responses: Vec<ItemResponse>,
) -> Vec<ItemResponse> {
    let mut polling = Polling::every(AMBIGUOUS_POLL_INTERVAL).timeout(cluster.timeouts().longest_request());
    loop {
        let open: Vec<(&C, IsApplied<C>, &mut ItemResponse)> = changes
            .iter()
            .zip(&mut responses)
            .filter_map(|(change, response)| Some((*change, C::in_doubt(response)?, response)))
            .collect();
        if open.is_empty() {
            return responses;
        }
        let names: Vec<&str> = open.iter().map(|(change, ..)| change.topic().as_str()).collect();
        match cluster.refresh_topics(&names).await {
            Ok(found) => {
                for (change, is_applied, response) in open {
                    if found.get(change.topic().as_str()).is_some_and(|topic| is_applied(change, topic)) {
                        *response = ItemResponse::Done;
                    }
                }
            }
            Err(error) => {
                for (.., response) in
                    open.into_iter().filter(|(.., response)| !matches!(response, ItemResponse::Unknown { .. }))
                {
                    *response = ItemResponse::from_error(&error);
                }
                return responses;
            }
        }
        let has_unknown = responses.iter().any(|response| matches!(response, ItemResponse::Unknown { .. }));
        if !has_unknown || !polling.wait().await {
            return responses;
        }
    }
}

/// The outcome of creating a topic that already exists and cannot be shown to match the plan.
async fn conflict(cluster: &Cluster, topic: &TopicName) -> Outcome {
    if cluster.hidden_topics(&[topic.as_str()]).await.is_ok_and(|hidden| !hidden.is_empty()) {
        return Outcome::Failed {
            why: "the topic exists, and this principal is not authorized to describe it".into(),
            help: "grant it Describe and DescribeConfigs on the topic, then plan again".into(),
        };
    }
    Outcome::Failed {
        why: "the topic was created in the meantime, with other settings".into(),
        help: "plan again to see how they differ".into(),
    }
}

impl TopicChange for CreateTopic {
    fn topic(&self) -> &TopicName {
        &self.topic
    }

    fn records(&self) -> usize {
        1 + self.partitions as usize + self.config.len()
    }

    async fn send(cluster: &Cluster, changes: &[&Self], notify: OnThrottle<'_>) -> Vec<ItemResponse> {
        let topics = changes.iter().map(|change| TopicToCreate::planned(change));
        cluster.create_topics(&topics.collect::<Vec<_>>(), notify).await
    }

    fn in_doubt(response: &ItemResponse) -> Option<IsApplied<Self>> {
        let is_applied: IsApplied<Self> = |change, topic| {
            let mut config = change.config.clone();
            config.retain(|key, value| !topic.implies(key, value));
            topic.partitions == change.partitions
                && has_replicas(topic.replication_factor, change.replication_factor)
                && same_config(&topic.config, &config)
        };
        matches!(response, ItemResponse::AlreadyExists | ItemResponse::Unknown { .. }).then_some(is_applied)
    }
}

impl<'a> TopicToCreate<'a> {
    pub(crate) fn planned(change: &'a CreateTopic) -> Self {
        let CreateTopic { topic, partitions, replication_factor, config } = change;
        Self { name: topic.as_str(), partitions: *partitions, replication_factor: *replication_factor, config }
    }
}

/// Completes the steps that create topics or partitions, once clients can use them.
pub(crate) async fn finish_partitions<'a>(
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
        growing.iter().map(|(_, topic, partitions)| (topic.to_string(), *partitions)).collect_map();
    let timeout = leader_timeout(wanted.values().sum());
    let missing = cluster.wait_until_usable(wanted, timeout, |topics| journal.emit(Event::Waiting { topics })).await;
    for (step, topic, _) in growing {
        let note = missing.contains_key(topic.as_str()).then(|| {
            format!("after {} s, some brokers still report partitions of the topic without a leader", timeout.as_secs())
        });
        journal.finish(step, Outcome::Done { note });
    }
}

impl TopicChange for AddPartitions {
    fn topic(&self) -> &TopicName {
        &self.topic
    }

    fn records(&self) -> usize {
        self.after.saturating_sub(self.before) as usize
    }

    async fn send(cluster: &Cluster, changes: &[&Self], notify: OnThrottle<'_>) -> Vec<ItemResponse> {
        let totals: Vec<_> = changes.iter().map(|change| (change.topic.as_str(), change.after)).collect();
        cluster.add_partitions(&totals, notify).await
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

/// Completes the steps that alter configs, once every broker has the new values.
pub(crate) async fn finish_configs<'a>(
    cluster: &Cluster,
    altered: Vec<(&'a Step, &'a AlterConfig)>,
    journal: &mut Journal<'a>,
) {
    if let Some((_, last)) = altered.last() {
        cluster.wait_until_altered(last.topic.as_str(), &changed(last), CONFIG_TIMEOUT).await;
    }
    for (step, _) in altered {
        journal.finish(step, Outcome::Done { note: None });
    }
}

impl TopicChange for AlterConfig {
    fn topic(&self) -> &TopicName {
        &self.topic
    }

    fn records(&self) -> usize {
        self.config.len()
    }

    async fn send(cluster: &Cluster, changes: &[&Self], _: OnThrottle<'_>) -> Vec<ItemResponse> {
        let changes: Vec<_> = changes.iter().map(|change| (change.topic.as_str(), changed(change))).collect();
        cluster.alter_configs(&changes).await
    }

    /// Always `None`, because setting a config is idempotent.
    fn in_doubt(_: &ItemResponse) -> Option<IsApplied<Self>> {
        None
    }
}

fn changed(change: &AlterConfig) -> ConfigChanges<'_> {
    change.config.iter().map(|(key, value)| (key.as_str(), value.after.as_deref())).collect_map()
}

/// Deletes one batch of topics, and returns those that had to wait for the mutation quota. A topic that no longer exists
/// counts as deleted.
pub(crate) async fn delete<'a>(
    cluster: &Cluster,
    batch: Vec<(&'a Step, &'a DeleteTopic)>,
    journal: &mut Journal<'a>,
) -> Vec<(&'a Step, &'a DeleteTopic)> {
    journal.start(batch.iter().map(|(step, _)| *step)).await;
    let names: Vec<&str> = batch.iter().map(|(_, change)| change.topic.as_str()).collect();
    let responses = cluster.delete_each(&names, &|topics, wait| journal.emit(Event::Throttled { topics, wait })).await;
    let mut done = Vec::new();
    let mut throttled = Vec::new();
    for ((step, change), response) in batch.into_iter().zip(responses) {
        match response {
            Some(ItemResponse::Done | ItemResponse::AlreadyExists) => done.push((step, change)),
            Some(failure) => journal.respond(step, failure),
            None => throttled.push((step, change)),
        }
    }
    let names: Vec<&str> = done.iter().map(|(_, change)| change.topic.as_str()).collect();
    wait_until_deleted(cluster, &names).await;
    for (step, _) in done {
        journal.finish(step, Outcome::Done { note: None });
    }
    throttled
}

async fn wait_until_deleted(cluster: &Cluster, names: &[&str]) {
    let mut polling = Polling::every(DELETION_POLL_INTERVAL).timeout(DELETION_TIMEOUT);
    while !names.is_empty() && !polling.is_expired() {
        if cluster.refresh_topics(names).await.is_ok_and(|found| found.is_empty()) {
            return;
        }
        polling.sleep().await;
    }
}
