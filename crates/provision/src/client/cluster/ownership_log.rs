//! Reads and writes the compacted topic that stores ownership records, run records and throttle records.
//!
//! This module handles only keys and values; the module that defines a kind of record parses it.

pub(crate) mod reader;
pub(crate) mod writer;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use krafka::error::{ErrorCode, KrafkaError};

use super::Cluster;
use super::errors::{ItemResponse, failed};
use super::topics::TopicToCreate;
use crate::model::error::{Error, Reason};

/// The topic of the ownership records. Earlier releases treat this name as internal to Kafka, and ignore it.
pub const CLAIMS_TOPIC: &str = topology::internal::ir::Topic::OWNERSHIP_RECORDS;

/// The replication factor of the topic, if the cluster has enough brokers.
const REPLICATION_FACTOR: u32 = 3;

/// How long to wait until the new topic has a leader.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The key and the value of a record. A value of `None` is a tombstone.
pub(crate) type LogEntry = (Vec<u8>, Option<Vec<u8>>);

impl Cluster {
    /// Whether the ownership topic exists and this principal may describe it.
    pub(crate) fn has_ownership_log(&self) -> bool {
        krafka::__private::kafka_metadata(&self.kafka).topic_arc(CLAIMS_TOPIC).is_some()
    }

    /// Creates the ownership topic if it does not exist.
    pub(crate) async fn ensure_ownership_log(&self) -> Result<(), Error> {
        if self.has_ownership_log() {
            return Ok(());
        }
        let brokers = u32::try_from(self.broker_count()).unwrap_or(u32::MAX);
        let config = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        let replication_factor = brokers.clamp(1, REPLICATION_FACTOR);
        let topic = TopicToCreate { name: CLAIMS_TOPIC, partitions: 1, replication_factor, config: &config };
        let action = "store the ownership records";
        let fail = |reason: Reason| Error::Cluster { action, source: Box::new(reason.clone()), reason };
        match self.create_topics(&[topic], &|_, _| {}).await.pop() {
            Some(ItemResponse::Rejected { why, .. }) => {
                return Err(fail(Reason::Authorization(format!("cannot create topic {CLAIMS_TOPIC}: {why}"))));
            }
            // The controller may still create the topic after a timeout, which happens right after it has started.
            Some(ItemResponse::Unknown { why, .. }) => {
                let topic = BTreeMap::from([(CLAIMS_TOPIC.to_owned(), 1)]);
                if !self.wait_until_usable(topic, self.timeouts.longest_request(), |_| {}).await.is_empty() {
                    return Err(fail(Reason::Other(format!("cannot create topic {CLAIMS_TOPIC}: {why}"))));
                }
            }
            // The write shows whether a topic that is hidden from this principal can be used.
            Some(ItemResponse::AlreadyExists) if !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty() => {}
            None => {}
            // A topic that a concurrent run has just created has no leader yet either.
            Some(ItemResponse::Done | ItemResponse::AlreadyExists) => {
                let topic = BTreeMap::from([(CLAIMS_TOPIC.to_owned(), 1)]);
                self.wait_until_usable(topic, PROPAGATION_TIMEOUT, |_| {}).await;
            }
        }
        Ok(())
    }

    /// Creates the producer that [`Self::append`] will use, in the background. That call reports any failure.
    pub(crate) fn prepare_append(&self) {
        let cluster = self.clone();
        tokio::spawn(async move {
            if let Ok(writer) = cluster.log_writer(cluster.timeouts.call).await {
                cluster.idle_writer.lock().await.get_or_insert(writer);
            }
        });
    }

    /// Writes records, after creating the topic if necessary. `action` is for the error.
    pub(crate) async fn append(&self, entries: Vec<LogEntry>, action: &'static str) -> Result<(), Error> {
        self.ensure_ownership_log().await?;
        let written = async {
            let idle = self.idle_writer.lock().await.take();
            let writer = match idle {
                Some(writer) => writer,
                None => self.log_writer(self.timeouts.call).await?,
            };
            writer.write(entries).await?;
            *self.idle_writer.lock().await = Some(writer);
            Ok::<(), KrafkaError>(())
        };
        written.await.map_err(|error| failed(action, error))
    }
}

/// The current time in epoch milliseconds.
pub(crate) fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

pub(crate) fn read_denied() -> KrafkaError {
    KrafkaError::broker(
        ErrorCode::TopicAuthorizationFailed,
        format!("this principal is not authorized to read topic {CLAIMS_TOPIC}"),
    )
}

/// Whether the error means that this principal may not access the ownership topic.
pub(crate) fn is_unauthorized(error: &KrafkaError) -> bool {
    matches!(error, KrafkaError::Broker { code: ErrorCode::TopicAuthorizationFailed, .. })
}
