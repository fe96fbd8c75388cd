//! Confirms the ids of the input topics before a transaction is committed.
//!
//! A consumer continues at its old offset in a recreated topic, and its records do not show which topic they are from.
//! Only the id that the [serving broker](crate::engine::group::serving) reports after the fetch does. So every
//! transaction requests the ids once its input is complete, and reads the responses after it has flushed its records and
//! sent its offsets, by when they have usually arrived. The requests use the transactional client, because the
//! consumer's connections are held up by fetches.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use super::commit_loop::{Aborted, CommitLoop};
use super::pending::{PendingCommit, ProcessedOffset};
use crate::client::producer::acks::AckBatch;
use crate::client::producer::transactor::Transactor;
use crate::engine::worker::RollbackCause;
use crate::librdkafka::{NO_TOPIC_ID, TopicId, TopicIds};

/// How long a response is awaited before all brokers are asked, because the one broker may have failed.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(300);
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(1);
/// How often both are awaited before the transaction is aborted.
const MAX_ATTEMPTS: usize = 5;
/// The timeout of the request to one broker, which covers all attempts.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);

/// The requests for the ids of the topics whose offsets a transaction commits.
pub(super) struct TopicCheck<'a> {
    writer: &'a dyn Transactor,
    commits: &'a [PendingCommit],
    /// Each partition, with its last fetch before the requests.
    fetches: Vec<(&'a ProcessedOffset, u64)>,
    requests: Vec<IdRequest<'a>>,
}

struct IdRequest<'a> {
    /// The broker that has served the partitions of `ends`. `None` if they have no unconfirmed records.
    broker: Option<i32>,
    ends: Vec<&'a ProcessedOffset>,
    topics: Vec<&'static str>,
    ids: TopicIds<'a>,
}

impl<'a> TopicCheck<'a> {
    /// Sends the requests. Returns `None` if the cluster is simulated.
    pub(super) fn start(commit_loop: &'a CommitLoop, commits: &'a [PendingCommit]) -> Option<Self> {
        let ends = commits.iter().flat_map(|pending| &pending.ends).filter(|end| end.topic_id.is_some());
        let last: BTreeMap<_, _> = ends.map(|end| ((end.topic, end.partition_state.partition()), end)).collect();
        let (mut by_broker, mut fetches) = (BTreeMap::<Option<i32>, Vec<&ProcessedOffset>>::new(), Vec::new());
        let mut requested = BTreeSet::new();
        for end in last.into_values() {
            let (fetch, brokers) = end.partition_state.serving.unconfirmed();
            fetches.push((end, fetch));
            for broker in brokers {
                by_broker.entry(Some(broker)).or_default().push(end);
                requested.insert(end.topic);
            }
        }
        for &(end, _) in fetches.iter().filter(|(end, _)| requested.insert(end.topic)) {
            by_broker.entry(None).or_default().push(end);
        }
        let writer = commit_loop.writer();
        let requests = by_broker.into_iter().map(|(broker, ends)| IdRequest::send(writer, broker, ends));
        Some(Self { writer, commits, fetches, requests: requests.collect::<Option<_>>()? })
    }

    /// Waits for the responses. Fails unless every topic still has the id under which it was read.
    pub(super) fn finish(self) -> Result<(), Aborted> {
        let outcome = self.requests.iter().try_for_each(|request| request.compare(self.writer));
        // Look for doubts first, because the polling thread records a new id before it ends them.
        let mut ends = self.commits.iter().flat_map(|pending| &pending.ends);
        if let Some(end) = ends.find(|end| end.partition_state.topic.is_in_doubt()) {
            return Err(Aborted::Retryable(format!(
                "an input topic was recreated, and the brokers have not agreed on the id of `{}` yet; restart a broker \
                 whose metadata stays stale",
                end.topic
            )));
        }
        if self.commits.iter().any(PendingCommit::has_recreated_input) {
            return Err(Aborted::Recreated);
        }
        outcome?;
        self.fetches.iter().for_each(|(end, fetch)| end.partition_state.serving.confirm(*fetch));
        Ok(())
    }
}

impl<'a> IdRequest<'a> {
    /// `ends` must be sorted by topic.
    fn send(writer: &'a dyn Transactor, broker: Option<i32>, ends: Vec<&'a ProcessedOffset>) -> Option<Self> {
        let (ids, mut topics) = (writer.topic_ids()?, ends.iter().map(|end| end.topic).collect::<Vec<_>>());
        topics.dedup();
        match broker {
            Some(broker) => ids.request_from(broker, &topics, REQUEST_TIMEOUT),
            None => ids.request(&topics),
        }
        Some(Self { broker, ends, topics, ids })
    }

    /// Waits for the response, and records every id that differs. Fails if a topic has none.
    fn compare(&self, writer: &dyn Transactor) -> Result<(), Aborted> {
        let reported = self.response(writer).unwrap_or_default();
        for ProcessedOffset { partition_state, topic, topic_id, .. } in &self.ends {
            match reported.get(*topic) {
                Some(Some(id)) if Some(*id) == *topic_id || *id == NO_TOPIC_ID => {}
                Some(Some(id)) => {
                    partition_state.topic.observe(*id);
                    // Even an old id counts here, because that broker may have served records of the deleted topic.
                    if self.broker.is_some() {
                        partition_state.serving.refute();
                    }
                }
                Some(None) => return Err(Aborted::Retryable(format!("topic `{topic}` was deleted"))),
                None => return Err(Aborted::Retryable(format!("no broker reports the id of topic `{topic}`"))),
            }
        }
        Ok(())
    }

    fn response(&self, writer: &dyn Transactor) -> Option<HashMap<String, Option<TopicId>>> {
        let is_complete = |ids: &HashMap<String, Option<TopicId>>| ids.len() == self.topics.len();
        (0..MAX_ATTEMPTS).find_map(|_| {
            let agreed = || Some(writer.agreed_topic_ids(&self.topics, AGREEMENT_TIMEOUT)).filter(is_complete);
            self.ids.poll_response(RESPONSE_TIMEOUT).filter(is_complete).or_else(agreed)
        })
    }
}

impl CommitLoop {
    /// Drops the pending commits that may have records of a recreated topic, and rolls their tasks back. No transaction
    /// may be open.
    pub(super) fn discard_recreated(&mut self) {
        let mut ack_batch = AckBatch::new(self.producer.shared.client.ack_registry());
        for pending in self.open.extract_if(.., |pending| pending.has_recreated_input()) {
            match pending.rollback {
                Some(rollback) => rollback.request(RollbackCause::Recreated),
                None => ack_batch.settle(pending.receipt, Ok(())),
            }
        }
        self.open.retain(|pending| !pending.is_lost());
    }
}
