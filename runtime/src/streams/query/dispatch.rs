//! Dispatches queries to the tasks that own the state.
//!
//! Each task registers a channel here once its state is restored. The owners of remote partitions are found in the
//! group's offset metadata, where each instance stores its address.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::error::KafkaError;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::address::InstanceAddress;
use super::json::Described;
use super::{Query, QueryFilter, QueryableStage, Row};
use crate::engine::group::handle::GroupHandle;
use crate::streams::erased::StateType;

/// How long a query waits for a task, which may be busy with a record.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the partition count of a topic is cached. Services also pick up new partitions within seconds.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

/// The state stores of a sub-topology, independent of the partition.
#[derive(Clone, Debug)]
pub(crate) struct StoreCatalog {
    pub(crate) stages: Vec<QueryableStage>,
    /// The Protobuf message types among the keys and values of the stages.
    pub(crate) described: Vec<Described>,
    /// The co-partitioned input topics.
    pub(crate) topics: Vec<&'static str>,
}

impl StoreCatalog {
    pub(crate) fn of(state_type: StateType, topics: Vec<&'static str>) -> Self {
        let mut query = Query::default();
        state_type.create().show(&mut query);
        let described = query.described().to_vec();
        Self { stages: query.into_results().0, described, topics }
    }
}

/// The registry of the queryable tasks of this instance.
#[derive(Default)]
pub(crate) struct Queries {
    started: OnceLock<(Vec<StoreCatalog>, InstanceAddress)>,
    /// Set just before the processor joins its group.
    pub(crate) group: Arc<OnceLock<GroupHandle>>,
    /// Cached partition counts, and when they were fetched.
    counts: Mutex<BTreeMap<&'static str, (i32, Instant)>>,
    /// The channel of each task, by sub-topology and partition.
    channels: Mutex<BTreeMap<(usize, i32), UnboundedSender<PendingQuery>>>,
}

/// A query that a task has not answered yet.
#[derive(Debug)]
pub(crate) struct PendingQuery {
    wanted: Option<QueryFilter>,
    responder: Sender<PartitionResult>,
    partition: i32,
}

#[derive(Debug)]
pub(crate) struct PartitionResult {
    pub(crate) partition: i32,
    pub(crate) found: Result<(Vec<QueryableStage>, Vec<Row>), QueryFailure>,
}

#[derive(Debug)]
pub(crate) enum QueryFailure {
    /// An expression of the flow panicked with this message.
    Panic(String),
    /// A store on disk is faulty.
    Disk(std::io::Error),
}

impl PendingQuery {
    pub(crate) fn wanted(&self) -> Option<QueryFilter> {
        self.wanted.clone()
    }

    pub(crate) fn respond(self, found: Result<(Vec<QueryableStage>, Vec<Row>), QueryFailure>) {
        // The requester may have timed out.
        self.responder.send(PartitionResult { partition: self.partition, found }).ok();
    }
}

impl Queries {
    /// Registers the stores of each sub-topology, and the address of this instance.
    pub(crate) fn begin(&self, catalogs: Vec<StoreCatalog>, address: InstanceAddress) {
        self.started.set((catalogs, address)).ok();
    }

    /// The stores of each sub-topology, and the address of this instance; `None` until the processor has started.
    pub(crate) fn started(&self) -> Option<(&[StoreCatalog], &InstanceAddress)> {
        self.started.get().map(|(catalogs, address)| (catalogs.as_slice(), address))
    }

    /// The partition count of a topic. Blocks unless it is cached.
    pub(crate) fn partitions(&self, members: &GroupHandle, topic: &'static str) -> Result<i32, KafkaError> {
        let known = self.counts.lock().unwrap_or_else(PoisonError::into_inner).get(topic).copied();
        if let Some((count, _)) = known.filter(|(_, since)| since.elapsed() < METADATA_MAX_AGE) {
            return Ok(count);
        }
        let count = members.partitions(topic)?;
        self.counts.lock().unwrap_or_else(PoisonError::into_inner).insert(topic, (count, Instant::now()));
        Ok(count)
    }

    /// Registers the task of a partition, and returns the channel of its queries.
    pub(crate) fn open(&self, sub_topology: usize, partition: i32) -> UnboundedReceiver<PendingQuery> {
        let (sender, pending) = unbounded_channel();
        self.channels.lock().unwrap_or_else(PoisonError::into_inner).insert((sub_topology, partition), sender);
        pending
    }

    /// The local partitions whose tasks accept queries.
    pub(crate) fn open_partitions(&self, sub_topology: usize) -> Vec<i32> {
        let channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        let of_part = channels.iter().filter(|((of, _), sender)| *of == sub_topology && !sender.is_closed());
        of_part.map(|((_, partition), _)| *partition).collect()
    }

    /// Queries the tasks of local partitions. Blocks. The result omits tasks that have ended or that time out.
    pub(crate) fn query_tasks(
        &self,
        sub_topology: usize,
        partitions: &[i32],
        wanted: Option<&QueryFilter>,
    ) -> Vec<PartitionResult> {
        let (responder, receiver) = channel();
        let channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        for partition in partitions {
            if let Some(sender) = channels.get(&(sub_topology, *partition)) {
                let pending =
                    PendingQuery { wanted: wanted.cloned(), responder: responder.clone(), partition: *partition };
                sender.send(pending).ok();
            }
        }
        drop((responder, channels));
        let deadline = Instant::now() + QUERY_TIMEOUT;
        let next = || receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
        std::iter::from_fn(next).collect()
    }
}

impl fmt::Debug for Queries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queries").field("begun", &self.started).finish_non_exhaustive()
    }
}
