//! Queries on their way to the tasks that own state.
//!
//! Each task that has its state leaves a line here by which it is asked. Which instance has the partitions that are not here is
//! told by the positions of the group: whoever commits one notes where it is.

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
use crate::streams::sub_topology::State;

/// How long a task may take to come to a query: it may be at a record.
const PATIENCE: Duration = Duration::from_secs(5);

/// For how long it is taken for true how many partitions a topic has. Services read new ones within seconds, too.
const REMEMBERED: Duration = Duration::from_secs(5);

/// What a part keeps, whatever the partition.
#[derive(Clone, Debug)]
pub(crate) struct StoreCatalog {
    pub(crate) stages: Vec<QueryableStage>,
    /// The Protobuf messages among their keys and values.
    pub(crate) described: Vec<Described>,
    /// The topics that are read together.
    pub(crate) topics: Vec<&'static str>,
}

impl StoreCatalog {
    pub(crate) fn of<S: State>(topics: Vec<&'static str>) -> Self {
        let mut query = Query::default();
        S::new().show(&mut query);
        let described = query.described().to_vec();
        Self { stages: query.into_answer().0, described, topics }
    }
}

/// What can be asked in this instance.
#[derive(Default)]
pub(crate) struct Queries {
    begun: OnceLock<(Vec<StoreCatalog>, InstanceAddress)>,
    /// Set when the processor is about to join its group.
    pub(crate) group: Arc<OnceLock<GroupHandle>>,
    /// How many partitions topics have had a moment ago.
    counts: Mutex<BTreeMap<&'static str, (i32, Instant)>>,
    /// By part and partition.
    lines: Mutex<BTreeMap<(usize, i32), UnboundedSender<PendingQuery>>>,
}

/// A query that waits for its answer.
#[derive(Debug)]
pub(crate) struct PendingQuery {
    wanted: Option<QueryFilter>,
    answers: Sender<PartitionAnswer>,
    partition: i32,
}

/// What one partition has.
#[derive(Debug)]
pub(crate) struct PartitionAnswer {
    pub(crate) partition: i32,
    /// Or what an expression of the flow said when it panicked.
    pub(crate) found: Result<(Vec<QueryableStage>, Vec<Row>), String>,
}

impl PendingQuery {
    pub(crate) fn wanted(&self) -> Option<QueryFilter> {
        self.wanted.clone()
    }

    pub(crate) fn answer(self, found: Result<(Vec<QueryableStage>, Vec<Row>), String>) {
        // Whoever has asked may have gone.
        self.answers.send(PartitionAnswer { partition: self.partition, found }).ok();
    }
}

impl Queries {
    /// Says what the parts of the processor keep, and where it is for its other instances.
    pub(crate) fn begin(&self, parts: Vec<StoreCatalog>, place: InstanceAddress) {
        self.begun.set((parts, place)).ok();
    }

    /// What the parts keep, and where this instance is; none before the processor has begun.
    pub(crate) fn begun(&self) -> Option<(&[StoreCatalog], &InstanceAddress)> {
        self.begun.get().map(|(parts, place)| (parts.as_slice(), place))
    }

    /// How many partitions a topic has. Blocks if that is not known.
    pub(crate) fn partitions(&self, members: &GroupHandle, topic: &'static str) -> Result<i32, KafkaError> {
        let known = self.counts.lock().unwrap_or_else(PoisonError::into_inner).get(topic).copied();
        if let Some((count, _)) = known.filter(|(_, since)| since.elapsed() < REMEMBERED) {
            return Ok(count);
        }
        let count = members.partitions(topic)?;
        self.counts.lock().unwrap_or_else(PoisonError::into_inner).insert(topic, (count, Instant::now()));
        Ok(count)
    }

    /// From now on the task of a partition answers.
    pub(crate) fn open(&self, part: usize, partition: i32) -> UnboundedReceiver<PendingQuery> {
        let (line, asked) = unbounded_channel();
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).insert((part, partition), line);
        asked
    }

    /// The partitions whose tasks are here and answer.
    pub(crate) fn open_partitions(&self, part: usize) -> Vec<i32> {
        let lines = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
        let of_part = lines.iter().filter(|((of, _), line)| *of == part && !line.is_closed());
        of_part.map(|((_, partition), _)| *partition).collect()
    }

    /// Asks the tasks of partitions that are here. Blocks. Some may be missing in the answers: those that have gone, or are at
    /// a record for too long.
    pub(crate) fn ask(&self, part: usize, partitions: &[i32], wanted: Option<&QueryFilter>) -> Vec<PartitionAnswer> {
        let (answers, answered) = channel();
        let lines = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
        for partition in partitions {
            if let Some(line) = lines.get(&(part, *partition)) {
                let asked = PendingQuery { wanted: wanted.cloned(), answers: answers.clone(), partition: *partition };
                line.send(asked).ok();
            }
        }
        drop((answers, lines));
        let deadline = Instant::now() + PATIENCE;
        let next = || answered.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
        std::iter::from_fn(next).collect()
    }
}

impl fmt::Debug for Queries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queries").field("begun", &self.begun).finish_non_exhaustive()
    }
}
