//! Reads the ownership topic with plain Fetch requests.
//!
//! A consumer needs five round trips even for a short topic, and decompresses a whole response at once. This reader
//! needs one round trip for each response, and decompresses one batch at a time.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

use bytes::Bytes;
use krafka::__private::kafka_metadata;
use krafka::__private::network::BrokerConnection;
use krafka::error::{ErrorCode, KrafkaError};

use super::{CLAIMS_TOPIC, is_unauthorized, read_denied};
use crate::client::cluster::Cluster;
use crate::client::log::requests::{self, FetchLimits, OffsetQuery, unanswered};
use crate::client::log::{FetchPosition, LogClient, LogEntry, LogError, LogRecord, Visibility};
use crate::client::poll::Polling;

/// Other requests share the connection, and must not time out behind a response.
const FETCH_BYTES: i32 = 1 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);

type Visitor<'v> = dyn FnMut(&LogRecord<'_>) + Send + 'v;

/// The latest record of each key of the ownership topic.
pub(crate) struct LogReader<'c> {
    cursors: Vec<PartitionCursor<'c>>,
    table: BTreeMap<Bytes, LatestRecord>,
}

pub(crate) struct LatestRecord {
    pub(crate) value: Bytes,
    pub(crate) offset: i64,
    pub(crate) timestamp: Option<i64>,
}

struct PartitionCursor<'c> {
    cluster: &'c Cluster,
    partition: i32,
    /// The next offset to read.
    position: i64,
}

impl Cluster {
    /// Reads the whole topic. The reader can then poll for further records.
    pub(crate) async fn log_reader(&self) -> Result<LogReader<'_>, KrafkaError> {
        let mut reader = LogReader { cursors: self.cursors().await?, table: BTreeMap::new() };
        reader.catch_up().await?;
        Ok(reader)
    }

    /// Calls `visit` with all records of the topic in order.
    pub(crate) async fn scan(&self, visit: &mut Visitor<'_>) -> Result<(), KrafkaError> {
        read_to_end(&mut self.cursors().await?, visit).await
    }

    async fn cursors(&self) -> Result<Vec<PartitionCursor<'_>>, KrafkaError> {
        let metadata = kafka_metadata(&self.kafka);
        metadata.refresh_for_topics(Some(&[CLAIMS_TOPIC])).await?;
        let count = metadata.partition_count(CLAIMS_TOPIC).ok_or_else(|| KrafkaError::unknown_topic(CLAIMS_TOPIC))?;
        Ok((0..)
            .take(count.max(1))
            .map(|partition| PartitionCursor { cluster: self, partition, position: 0 })
            .collect())
    }
}

impl LogReader<'_> {
    pub(crate) fn table(&self) -> &BTreeMap<Bytes, LatestRecord> {
        &self.table
    }

    /// Reads new records, waiting briefly if there are none.
    pub(crate) async fn poll(&mut self) -> Result<(), KrafkaError> {
        let mut polling = Polling::every(POLL_INTERVAL).timeout(POLL_TIMEOUT);
        while self.catch_up().await? == 0 && polling.wait().await {}
        Ok(())
    }

    /// Returns the number of new records.
    async fn catch_up(&mut self) -> Result<usize, KrafkaError> {
        let mut count = 0;
        let mut add = |record: &LogRecord<'_>| {
            let Some(key) = record.key() else { return };
            count += 1;
            let Some(value) = record.value().map(Bytes::copy_from_slice) else { return drop(self.table.remove(key)) };
            let latest = LatestRecord { value, offset: record.offset, timestamp: record.timestamp() };
            self.table.insert(Bytes::copy_from_slice(key), latest);
        };
        read_to_end(&mut self.cursors, &mut add).await?;
        Ok(count)
    }
}

async fn read_to_end(cursors: &mut [PartitionCursor<'_>], visit: &mut Visitor<'_>) -> Result<(), KrafkaError> {
    for cursor in cursors {
        let limit = cursor.cluster.timeouts.call;
        let mut cause = None;
        let read = tokio::time::timeout(limit, Box::pin(cursor.read_with_retries(visit, &mut cause))).await;
        read.map_err(|_| match cause {
            None | Some(LogError::Timeout) => KrafkaError::timeout(format!("reading topic {CLAIMS_TOPIC}")),
            Some(cause) => unreadable(&cause),
        })??;
    }
    Ok(())
}

impl PartitionCursor<'_> {
    /// Stores the last retriable error in `cause`.
    async fn read_with_retries(
        &mut self,
        visit: &mut Visitor<'_>,
        cause: &mut Option<LogError>,
    ) -> Result<(), KrafkaError> {
        let mut polling = Polling::every(POLL_INTERVAL);
        loop {
            match self.read(visit).await {
                Ok(()) => return Ok(()),
                Err(LogError::Unauthorized) => return Err(read_denied()),
                Err(error) if error.is_permanent() => return Err(unreadable(&error)),
                Err(error) => *cause = Some(error),
            }
            polling.sleep().await;
            drop(kafka_metadata(&self.cluster.kafka).force_refresh(Some(&[CLAIMS_TOPIC])).await);
        }
    }

    /// Reads at least up to the current end offset. After an error, the next call continues where this one stopped.
    async fn read(&mut self, visit: &mut Visitor<'_>) -> Result<(), LogError> {
        let leader = kafka_metadata(&self.cluster.kafka).get_leader_connection(CLAIMS_TOPIC, self.partition).await;
        let leader =
            leader.map_err(|error| if is_unauthorized(&error) { LogError::Unauthorized } else { error.into() })?;
        // The high watermark in a Fetch response would not do: that of a new leader can be too low.
        let end = list_offset(self.cluster, &leader, self.partition, LogClient::LATEST);
        let (end, fetched) = tokio::join!(end, self.fetch(&leader, visit));
        let end = fetched.and(end)?;
        while self.position < end {
            let before = self.position;
            self.fetch(&leader, visit).await?;
            if self.position == before {
                return unanswered();
            }
        }
        Ok(())
    }

    async fn fetch(&mut self, leader: &BrokerConnection, visit: &mut Visitor<'_>) -> Result<(), LogError> {
        let partition = (CLAIMS_TOPIC.to_owned(), self.partition);
        let from = [FetchPosition { partition, offset: self.position, max_bytes: FETCH_BYTES }];
        let timeout = self.cluster.timeouts.request;
        let limits = FetchLimits { visibility: Visibility::Stable, max_bytes: FETCH_BYTES, timeout };
        leader.await_throttle().await;
        let fetched = requests::fetch(leader, &from, limits).await?.pop().unwrap_or_else(unanswered);
        if matches!(fetched, Err(LogError::OutOfRange)) {
            self.position = list_offset(self.cluster, leader, self.partition, LogClient::EARLIEST).await?;
        }
        fetched?.visit(self.position..i64::MAX, &mut |entry| {
            self.position = match entry {
                LogEntry::Record(record) => {
                    if !record.is_aborted {
                        visit(&record);
                    }
                    record.offset + 1
                }
                LogEntry::Marker(offset) => offset + 1,
                LogEntry::Compacted(offsets) => offsets.end,
            };
            ControlFlow::Continue(())
        })
    }
}

fn unreadable(cause: &LogError) -> KrafkaError {
    KrafkaError::broker(ErrorCode::UnknownServerError, format!("cannot read topic {CLAIMS_TOPIC}: {cause}"))
}

async fn list_offset(cluster: &Cluster, leader: &BrokerConnection, partition: i32, time: i64) -> Result<i64, LogError> {
    let epoch = kafka_metadata(&cluster.kafka).leader_epoch(CLAIMS_TOPIC, partition);
    let mut query = OffsetQuery::default();
    query.add(&(CLAIMS_TOPIC.to_owned(), partition), time, epoch);
    let offset = query.send(leader, Visibility::Stable).await?.next().map_or_else(unanswered, |(_, offset)| offset)?;
    if offset < 0 { unanswered() } else { Ok(offset) }
}
