//! Creates topics, and sends batches of topic changes to the controller.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use topology::name::TopicName;

use super::Outcome;
use super::batch::batches;
use super::journal::Journal;
use crate::cluster::{Cluster, ItemResponse, TopicToCreate};
use crate::observed::ObservedTopic;
use crate::plan::{CreateTopic, Step};
use crate::setting::same_config;

const AMBIGUOUS_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A change that is sent to the controller in batches of topics.
pub(super) trait TopicChange: Sized {
    fn topic(&self) -> &TopicName;

    /// The number of metadata records that the controller writes for the change.
    fn records(&self) -> usize;

    /// Sends changes in one request, and returns a response for each.
    async fn send(cluster: &Cluster, changes: &[&Self]) -> Vec<ItemResponse>;

    /// If this response leaves the outcome open, returns how to determine it from the topic. Another client, or an
    /// earlier attempt whose response was lost, may have made the same change.
    fn in_doubt(response: &ItemResponse) -> Option<IsApplied<Self>>;
}

/// Checks whether a topic already reflects a change.
pub(super) type IsApplied<C> = fn(&C, &ObservedTopic) -> bool;

/// Sends batches to the controller, and skips the remaining batches once a request gets no response.
pub(super) struct Controller<'r, 'a> {
    cluster: &'r Cluster,
    journal: &'r mut Journal<'a>,
    is_reachable: bool,
}

impl<'r, 'a> Controller<'r, 'a> {
    pub(super) fn new(cluster: &'r Cluster, journal: &'r mut Journal<'a>) -> Self {
        Self { cluster, journal, is_reachable: true }
    }

    /// Sends steps of one kind, and returns those that the controller accepted. The caller completes them once every
    /// broker has the change.
    pub(super) async fn send<C: TopicChange>(&mut self, steps: Vec<(&'a Step, &'a C)>) -> Vec<(&'a Step, &'a C)> {
        let mut done = Vec::new();
        for batch in batches(steps, |(_, change)| change.records()) {
            let sent = batch.iter().map(|(step, _)| *step);
            if !self.is_reachable {
                self.journal.skip(sent, "the cluster stopped responding");
                continue;
            }
            self.journal.start(sent).await;
            let changes: Vec<&C> = batch.iter().map(|(_, change)| *change).collect();
            let responses = resolve_ambiguous(self.cluster, &changes, C::send(self.cluster, &changes).await).await;
            for ((step, change), response) in batch.into_iter().zip(responses) {
                self.is_reachable &= !matches!(response, ItemResponse::Unknown { .. });
                match response {
                    ItemResponse::Done => done.push((step, change)),
                    ItemResponse::AlreadyExists => {
                        self.journal.finish(step, conflict(self.cluster, change.topic()).await)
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
    let deadline = Instant::now() + cluster.timeouts().longest_request();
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
        if Instant::now() > deadline
            || !responses.iter().any(|response| matches!(response, ItemResponse::Unknown { .. }))
        {
            return responses;
        }
        sleep(AMBIGUOUS_POLL_INTERVAL).await;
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

    async fn send(cluster: &Cluster, changes: &[&Self]) -> Vec<ItemResponse> {
        let topics = changes.iter().map(|change| TopicToCreate::planned(change));
        cluster.create_topics(&topics.collect::<Vec<_>>()).await
    }

    fn in_doubt(response: &ItemResponse) -> Option<IsApplied<Self>> {
        let is_applied: IsApplied<Self> = |change, topic| {
            let mut config = change.config.clone();
            config.retain(|key, value| !topic.implies(key, value));
            (topic.partitions, topic.replication_factor) == (change.partitions, change.replication_factor)
                && same_config(&topic.config, &config)
        };
        matches!(response, ItemResponse::AlreadyExists | ItemResponse::Unknown { .. }).then_some(is_applied)
    }
}
