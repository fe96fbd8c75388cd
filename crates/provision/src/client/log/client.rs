//! Sends Metadata, `ListOffsets` and Fetch requests to specific brokers.
//!
//! The client has its own connections, so that large responses do not delay the polls of the console. It retries
//! nothing and tracks no position; its caller does both.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::MetadataResponse;
use krafka::error::KrafkaError;
use schema::internal::CollectMap as _;
use thiserror::Error;
use tokio::task::JoinSet;

use super::batches::Fetched;
use super::requests::{self, FetchLimits, OffsetQuery, unanswered};
use crate::client::cluster::broker;
use crate::client::cluster::errors::reason;
use crate::client::cluster::offsets::PartitionId;
use crate::client::connection::Connection;
use crate::model::error::Reason;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout of a fetch, whose response can have several megabytes.
const FETCH_TIMEOUT: Duration = Duration::from_secs(15);

/// A client for the logs of partitions. Its clones share their connections.
#[derive(Clone)]
pub struct LogClient {
    connection: Arc<Connection>,
    brokers: Arc<Mutex<Brokers>>,
}

#[derive(Default)]
struct Brokers {
    addresses: BTreeMap<i32, String>,
    connections: BTreeMap<(String, Purpose), Arc<BrokerConnection>>,
}

/// What a connection is used for. A lookup that timed out behind a large fetch would close the connection of both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Lookup,
    Fetch,
}

/// The leader of each partition; `None` if the partition is offline.
pub type Leaders = BTreeMap<PartitionId, Option<i32>>;

/// How far a request sees into a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Visibility {
    /// Up to the last stable offset, as with `read_committed`.
    Stable,
    /// Up to the high watermark, as with `read_uncommitted`.
    All,
}

/// What to fetch from one partition.
#[derive(Clone, Debug)]
pub struct FetchPosition {
    /// The partition.
    pub partition: PartitionId,
    /// The first offset.
    pub offset: i64,
    /// The size limit. The first batch of a response may exceed it.
    pub max_bytes: i32,
}

/// Why a partition could not be read.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum LogError {
    /// There is no reachable leader at the moment.
    #[error("{0}")]
    Unavailable(String),
    /// The broker did not respond in time.
    #[error("the broker did not respond in time")]
    Timeout,
    /// The log does not have the offset.
    #[error("the offset is outside the log")]
    OutOfRange,
    /// The broker returned nothing, because the client has exceeded its fetch quota.
    #[error("the broker throttles every fetch; raise this principal's `consumer_byte_rate` quota")]
    Throttled,
    /// The principal lacks Read on the topic.
    #[error("topic authorization failed; grant this principal Read on the topic")]
    Unauthorized,
    /// Any other failure that a retry does not resolve.
    #[error("{0}")]
    Permanent(String),
}

impl LogError {
    /// Whether a retry cannot resolve it.
    pub fn is_permanent(&self) -> bool {
        matches!(self, Self::Unauthorized | Self::Permanent(_))
    }
}

impl std::fmt::Debug for LogClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LogClient").finish_non_exhaustive()
    }
}

impl LogClient {
    /// The timestamp with which [`Self::offsets`] returns the log start offset.
    pub const EARLIEST: i64 = -2;
    /// The timestamp with which [`Self::offsets`] returns the end offset.
    pub const LATEST: i64 = -1;

    /// Creates a client, which connects to each broker when it first needs it.
    pub fn new(connection: &Connection) -> Self {
        Self { connection: Arc::new(connection.clone()), brokers: Arc::default() }
    }

    /// The leaders of the partitions of these topics, according to the first broker that responds.
    pub async fn leaders(&self, topics: &[String]) -> Result<Leaders, LogError> {
        let metadata = self.any_metadata(topics).await?;
        let addresses = metadata.brokers.iter().map(|broker| {
            let host = if broker.host.contains(':') { format!("[{}]", broker.host) } else { broker.host.clone() };
            (broker.node_id, format!("{host}:{}", broker.port))
        });
        self.brokers().addresses.extend(addresses);
        let mut leaders = Leaders::new();
        for topic in metadata.topics {
            let name = topic.name.unwrap_or_default();
            leaders.extend(topic.partitions.iter().map(|partition| {
                ((name.clone(), partition.partition_index), Some(partition.leader_id).filter(|id| *id >= 0))
            }));
        }
        Ok(leaders)
    }

    /// The id of a topic, which changes if it is recreated; `None` if no broker reports one.
    pub async fn topic_id(&self, topic: &str) -> Option<[u8; 16]> {
        let metadata = self.any_metadata(&[topic.to_owned()]).await.ok()?;
        metadata.topics.first()?.topic_id.filter(|id| *id != [0; 16])
    }

    /// For each partition, in order, the first offset at or after its timestamp, or -1 if there is none.
    pub async fn offsets(
        &self,
        leader: i32,
        times: &[(PartitionId, i64)],
        visibility: Visibility,
    ) -> Result<Vec<Result<i64, LogError>>, LogError> {
        let mut query = OffsetQuery::default();
        for (partition, timestamp) in times {
            query.add(partition, *timestamp, None);
        }
        let broker = self.leader(leader, Purpose::Lookup).await?;
        let mut offsets: BTreeMap<_, _> = query.send(&broker, visibility).await?.collect_map();
        Ok(times.iter().map(|(partition, _)| offsets.remove(partition).unwrap_or_else(unanswered)).collect())
    }

    /// Fetches from each position, in order, without waiting for new records. `max_bytes` limits the whole response.
    pub async fn fetch(
        &self,
        leader: i32,
        positions: &[FetchPosition],
        visibility: Visibility,
        max_bytes: i32,
    ) -> Result<Vec<Result<Fetched, LogError>>, LogError> {
        let broker = self.leader(leader, Purpose::Fetch).await?;
        // The time that the broker has muted the connection for must not count towards the timeout.
        broker.await_throttle().await;
        requests::fetch(&broker, positions, FetchLimits { visibility, max_bytes, timeout: FETCH_TIMEOUT }).await
    }

    /// Opens the connection that [`Self::fetch`] will use. That call reports any failure.
    pub async fn prepare_fetch(&self, leader: i32) {
        drop(self.leader(leader, Purpose::Fetch).await);
    }

    /// Asks the bootstrap servers, and then the other known brokers.
    async fn any_metadata(&self, topics: &[String]) -> Result<MetadataResponse, LogError> {
        let known = self.brokers().addresses.values().cloned().collect();
        match self.metadata(self.connection.bootstrap_servers.clone(), topics).await {
            Ok(metadata) => Ok(metadata),
            Err(error) => self.metadata(known, topics).await.map_err(|_| error),
        }
    }

    /// Asks all these brokers at once, so that a frozen one causes no delay.
    async fn metadata(&self, addresses: Vec<String>, topics: &[String]) -> Result<MetadataResponse, LogError> {
        let mut tasks = JoinSet::new();
        for address in addresses {
            let (client, topics) = (self.clone(), topics.to_vec());
            tasks.spawn(async move {
                let broker = client.connect(address, Purpose::Lookup).await?;
                let metadata = broker::metadata(&broker, topics.iter().map(String::as_str).collect()).await?;
                // With ZooKeeper, a broker that has just started knows no broker and no topic yet.
                if metadata.brokers.is_empty() { unanswered() } else { Ok(metadata) }
            });
        }
        let mut response = unanswered();
        while let Some(joined) = tasks.join_next().await {
            response = joined.expect("a request does not panic");
            if response.is_ok() {
                break;
            }
        }
        response
    }

    async fn leader(&self, id: i32, purpose: Purpose) -> Result<Arc<BrokerConnection>, LogError> {
        let address = self.brokers().addresses.get(&id).cloned();
        let address = address.ok_or_else(|| LogError::Unavailable(format!("broker {id} is not in the cluster")))?;
        self.connect(address, purpose).await
    }

    async fn connect(&self, address: String, purpose: Purpose) -> Result<Arc<BrokerConnection>, LogError> {
        let key = (address, purpose);
        let open = self.brokers().connections.get(&key).filter(|broker| broker.is_usable()).cloned();
        if let Some(broker) = open {
            return Ok(broker);
        }
        let broker = Arc::new(Box::pin(broker::connect(&key.0, &self.connection, REQUEST_TIMEOUT)).await?);
        self.brokers().connections.insert(key, Arc::clone(&broker));
        Ok(broker)
    }

    fn brokers(&self) -> MutexGuard<'_, Brokers> {
        self.brokers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<KrafkaError> for LogError {
    fn from(error: KrafkaError) -> Self {
        match reason(&error) {
            Reason::Timeout => Self::Timeout,
            reason @ Reason::Authentication(_) => Self::Permanent(reason.to_string()),
            reason => Self::Unavailable(reason.to_string()),
        }
    }
}
