//! Confirms the ids of the input topics before a transaction is committed.
//!
//! A consumer continues at its old offset in a recreated topic, and its records do not show which topic they are from.
//! Only an id that is requested after the fetch does. So every transaction requests the ids once its input is complete,
//! and reads the response after it has flushed its records and sent its offsets, by when the response has usually
//! arrived. The request uses the transactional client, because the consumer's connections are held up by fetches.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use super::commit_loop::{Aborted, CommitLoop};
use super::pending::PendingCommit;
use crate::client::producer::acks::AckBatch;
use crate::engine::worker::RollbackCause;
use crate::librdkafka::TopicIds;

/// The timeout of one request. A broker that has failed does not respond, and a later request may go to another one.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// How many requests are sent before the transaction is aborted.
const MAX_REQUESTS: usize = 10;

/// A request for the ids of the topics whose offsets a transaction commits.
pub(super) struct TopicCheck<'a> {
    commits: &'a [PendingCommit],
    topics: Vec<&'static str>,
    ids: TopicIds<'a>,
}

impl<'a> TopicCheck<'a> {
    /// Sends the request. Returns `None` if the cluster has no topic ids.
    pub(super) fn start(commit_loop: &'a CommitLoop, commits: &'a [PendingCommit]) -> Option<Self> {
        let ends = commits.iter().flat_map(|pending| &pending.ends);
        let topics: BTreeSet<_> = ends.filter(|end| end.topic_id.is_some()).map(|end| end.topic).collect();
        let ids = commit_loop.writer().topic_ids().filter(|_| !topics.is_empty())?;
        let topics = Vec::from_iter(topics);
        ids.request(&topics);
        Some(Self { commits, topics, ids })
    }

    /// Waits for the response. Fails unless every topic still has the id under which it was read.
    pub(super) fn finish(self) -> Result<(), Aborted> {
        let mut reported = HashMap::new();
        for _ in 0..MAX_REQUESTS {
            reported.extend(self.ids.poll_response(REQUEST_TIMEOUT).unwrap_or_default());
            if self.topics.iter().all(|topic| reported.contains_key(*topic)) {
                break;
            }
            self.ids.request(&self.topics);
        }
        for end in self.commits.iter().flat_map(|pending| &pending.ends).filter(|end| end.topic_id.is_some()) {
            match reported.get(end.topic) {
                Some(Some(id)) if Some(*id) == end.topic_id => {}
                Some(Some(id)) => end.partition_state.topic.observe(*id),
                Some(None) => return Err(Aborted::Retryable(format!("topic `{}` was deleted", end.topic))),
                None => return Err(Aborted::Retryable(format!("no broker reports the id of topic `{}`", end.topic))),
            }
        }
        // Look for doubts first, because the polling thread records a new id before it ends them.
        let mut ends = self.commits.iter().flat_map(|pending| &pending.ends);
        if let Some(end) = ends.find(|end| end.partition_state.topic.is_in_doubt()) {
            return Err(Aborted::Retryable(format!(
                "an input topic was recreated, and the brokers have not agreed on the id of `{}` yet; restart a broker \
                 whose metadata stays stale",
                end.topic
            )));
        }
        if self.commits.iter().any(PendingCommit::has_recreated_input) { Err(Aborted::Recreated) } else { Ok(()) }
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
