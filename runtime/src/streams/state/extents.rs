//! Looks up the offset ranges of many changelog partitions together, so that round trips do not grow with their number.
//!
//! A restore never gets a result that was requested before its own call, because that could miss a commit.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::changelog_reader::LogExtent;
use super::restore::{REQUEST_TIMEOUT, ids};
use crate::client::log_offsets;
use crate::client::standalone::{QuietContext, StandaloneConsumer};

/// How long an unavailable partition may delay the others.
const SHARED_TIMEOUT: Duration = Duration::from_secs(2);

/// The restores that wait for the next lookup.
#[derive(Clone, Default)]
pub(super) struct SharedLookup(Arc<Mutex<Vec<ExtentRequest>>>);

struct ExtentRequest {
    partitions: Vec<(&'static str, i32)>,
    reply: oneshot::Sender<Vec<LogExtent>>,
}

impl SharedLookup {
    /// The extent of each changelog in a partition; `None` if the lookup has failed for any partition.
    pub(super) async fn get(
        &self,
        config: Option<&ClientConfig>,
        topics: &[&'static str],
        partition: i32,
    ) -> Option<Vec<LogExtent>> {
        let config = config?.clone();
        let topic = *topics.first()?;
        let (reply, response) = oneshot::channel();
        let is_first = {
            let mut requests = self.requests();
            requests.push(ExtentRequest { partitions: of_partition(topics, partition), reply });
            requests.len() == 1
        };
        if is_first {
            let lookup = self.clone();
            spawn_blocking(move || lookup.run(config, topic).ok());
        }
        timeout(SHARED_TIMEOUT, response).await.ok()?.ok()
    }

    fn run(&self, config: ClientConfig, topic: &str) -> KafkaResult<()> {
        // The other partitions of an assignment join while the client connects.
        let connected =
            client(config).and_then(|client| client.fetch_metadata(Some(topic), SHARED_TIMEOUT).map(|_| client));
        let requests = std::mem::take(&mut *self.requests());
        let distinct: BTreeSet<_> = requests.iter().flat_map(|request| &request.partitions).copied().collect();
        let all = Vec::from_iter(distinct);
        let extents = fetch(&connected?, &all)?;
        for ExtentRequest { partitions, reply } in requests {
            let extent = |partition| extents[all.binary_search(partition).expect("all partitions were requested")];
            reply.send(partitions.iter().map(extent).collect()).ok();
        }
        Ok(())
    }

    fn requests(&self) -> MutexGuard<'_, Vec<ExtentRequest>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A client whose end offsets include open transactions.
pub(super) fn client(mut config: ClientConfig) -> KafkaResult<StandaloneConsumer> {
    QuietContext::consumer(config.set("isolation.level", "read_uncommitted"))
}

pub(super) fn of_partition(topics: &[&'static str], partition: i32) -> Vec<(&'static str, i32)> {
    topics.iter().map(|topic| (*topic, partition)).collect()
}

/// The extents of distinct `partitions`, in the same order. Blocks.
pub(super) fn fetch(client: &StandaloneConsumer, partitions: &[(&'static str, i32)]) -> KafkaResult<Vec<LogExtent>> {
    if partitions.is_empty() {
        return Ok(Vec::new());
    }
    let topics: BTreeSet<&str> = partitions.iter().map(|(topic, _)| *topic).collect();
    let ids = ids(client, &Vec::from_iter(topics))?;
    let starts = log_offsets::fetch(client, partitions, Offset::Beginning, REQUEST_TIMEOUT)?;
    let ends = log_offsets::fetch(client, partitions, Offset::End, REQUEST_TIMEOUT)?;
    let ranges = partitions.iter().zip(starts).zip(ends);
    Ok(ranges.map(|((&(topic, _), first), end)| LogExtent { topic, id: ids.get(topic).copied(), first, end }).collect())
}
