//! Applies one partition of a changelog to its store.
//!
//! A schema record normally precedes the values that use it. It comes later if an earlier release wrote the values
//! without schemas, or if compaction has removed its first copy. So at the first unreadable value, a restore searches
//! the rest of the changelog for schemas, and then rewinds.
//!
//! The identity follows the values too, and only it shows in which order they have their functions. So a store with
//! several functions reads the end of its changelog first.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use tokio::task::yield_now;
use tokio::time::timeout;

use super::of_store;
use crate::client::read_watch::ReadWatch;
use crate::engine::partition_state::PartitionState;
use crate::engine::worker::TaskContext;
use crate::librdkafka::TopicId;
use crate::service::ServiceError;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::streams::state::changelog_reader::{ChangelogSource, ChangelogStream};
use crate::streams::state::disk::checkpoint::Sealed;
use crate::streams::state::identity::{self, describes_values};
use crate::streams::state::rewrite_start;
use crate::streams::state::snapshot::{ChangelogPosition, Snapshot};
use crate::streams::watermark::checkpoint::Checkpointed;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct ChangelogRead {
    pub(super) topic: &'static str,
    pub(super) id: Option<TopicId>,
    pub(super) snapshot: Option<Snapshot>,
    /// The records after the snapshot or replica, if there are any.
    pub(super) changes: Option<Box<dyn ChangelogStream>>,
    /// The offset at which the restore ends, and the next offset to read.
    pub(super) end: i64,
    pub(super) next: i64,
    /// The first offset of the changelog, if the restore skips records because local state already contains them.
    pub(super) skipped_from: Option<i64>,
    pub(super) has_local_state: bool,
    /// The offset from which a migration has written every key again, if a search has found one.
    pub(super) rewritten_from: Option<i64>,
    /// The keys whose latest values are incompatible with the store. A later record may still replace them.
    pub(super) incompatible: HashSet<Vec<u8>>,
    pub(super) search: Search,
}

/// The progress of the search for schemas.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Search {
    /// Only identity records are applied. Afterwards the restore starts at this offset.
    Identity(i64),
    Possible,
    /// Only schema and identity records are applied. Afterwards the restore rewinds to this offset.
    Running(i64),
    /// The search has finished, or the store has no schemas.
    Finished,
}

impl Search {
    pub(super) fn of(state: &Checkpointed, changelog: &str) -> Self {
        if state.has_schemas(changelog) { Self::Possible } else { Self::Finished }
    }
}

impl ChangelogRead {
    /// Starts at the end of the changelog if the store is empty and needs its identity. Call it before the first read.
    pub(super) fn start_with_identity(&mut self, state: &Checkpointed) {
        if self.snapshot.is_none() && self.skipped_from.is_none() && state.lacks_order(self.topic) {
            (self.search, self.next) = (Search::Identity(self.next), self.next.max(self.end - identity::TAIL_LENGTH));
        }
    }

    /// Applies records up to the end offset. Returns their number.
    pub(super) async fn read(
        &mut self,
        source: &dyn ChangelogSource,
        state: &mut Checkpointed,
        (partition_state, task_context): (&PartitionState, &TaskContext),
    ) -> Result<u64, ServiceError> {
        let (mut reported, mut records) = (Instant::now(), 0);
        let mut watch = ReadWatch::default();
        while self.next < self.end && !partition_state.is_halted() && state.check_disks().is_ok() {
            let before = self.next;
            records += self.take(state)?;
            watch.observe(self.topic, partition_state.partition(), self.next..self.end);
            self.checkpoint(state);
            if reported.elapsed() > REPORT_INTERVAL {
                reported = Instant::now();
                let Self { topic, next, end, .. } = self;
                task_context
                    .readiness
                    .set_waiting(Need::State, format!("restoring `{topic}`: at offset {next} of {end}"));
            }
            if let Search::Running(offset) = self.search
                && self.next >= self.end
            {
                // The restore starts again in that case, so the values are not yet known to be unreadable.
                if state.is_misread(self.topic) {
                    return Ok(records);
                }
                state.end_schema_search(self.topic);
                self.rewind(source, offset, partition_state).await;
            } else if let Search::Identity(offset) = self.search
                && self.next >= self.end
            {
                state.fix_order(self.topic);
                // Local state needs the earlier tombstones.
                let offset =
                    self.rewritten_from.filter(|_| !self.has_local_state).map_or(offset, |from| from.max(offset));
                self.rewind(source, offset, partition_state).await;
                self.search = Search::of(state, self.topic);
            } else if self.next > before {
                // Other partitions share this thread.
                yield_now().await;
            } else if let Some(changes) = &self.changes {
                tokio::select! {
                    () = partition_state.halted() => {}
                    _ = timeout(REPORT_INTERVAL, changes.filled()) => {}
                }
            }
        }
        if self.incompatible.is_empty() || partition_state.is_halted() {
            return Ok(records);
        }
        Err(ServiceError::Foreign { topic: self.topic.to_owned() })
    }

    /// Searches the whole changelog for an identity if the local state has none, as in the files of an earlier release.
    pub(super) async fn find_identity(
        &mut self,
        source: &dyn ChangelogSource,
        state: &mut Checkpointed,
        task: (&PartitionState, &TaskContext),
    ) -> Result<(), ServiceError> {
        let Some(first) = self.skipped_from.filter(|_| state.lacks_identity(self.topic)) else { return Ok(()) };
        self.rewind(source, first, task.0).await;
        self.search = Search::Running(self.end);
        self.read(source, state, task).await.map(drop)
    }

    /// Ends the search, and reads the changelog again from `offset`.
    async fn rewind(&mut self, source: &dyn ChangelogSource, offset: i64, partition_state: &PartitionState) {
        (self.search, self.next, self.changes) = (Search::Finished, offset, None);
        let smaller = self.rewritten_from.and_then(|_| source.for_rewrite());
        let source = smaller.as_deref().unwrap_or(source);
        let mut backoff = Backoff::startup();
        while !partition_state.is_halted() {
            match source.open(vec![(self.topic, offset)], partition_state.partition()).await {
                Ok(mut opened) => return self.changes = opened.pop(),
                Err(error) => tracing::warn!(topic = self.topic, "cannot read the changelog again yet: {error}"),
            }
            timeout(backoff.pause(), partition_state.halted()).await.ok();
        }
    }

    /// Writes a checkpoint if the store is on disk and a checkpoint is due.
    fn checkpoint(&self, state: &mut Checkpointed) {
        // The checkpoint gets no position while records are incompatible or skipped: resuming would miss them.
        let is_searching = matches!(self.search, Search::Identity(_) | Search::Running(_));
        let id = self.id.filter(|_| self.incompatible.is_empty() && !is_searching);
        let position = id.map(|topic| ChangelogPosition { topic, next: self.next });
        state.seal_due(|changelog| (changelog == self.topic).then_some(position)).into_iter().for_each(Sealed::flush);
    }

    /// Applies the records that are available.
    fn take(&mut self, state: &mut Checkpointed) -> Result<u64, ServiceError> {
        let Self { topic, id, changes: Some(changes), next, end, rewritten_from, incompatible, search, .. } = self
        else {
            return Ok(0);
        };
        let mut records = 0;
        of_store(state, topic, |store| {
            let position = changes.take(&mut |key, value, time| {
                if let Some(offset) = rewrite_start::offset(key, value, *id).filter(|offset| *offset < *end) {
                    *rewritten_from = Some(offset).max(*rewritten_from);
                }
                if let Search::Identity(_) = search {
                    (key == identity::KEY).then(|| store.restore(key, value, time).ok());
                    return;
                }
                if let Search::Running(_) = search {
                    // Errors are ignored, because they recur when the record is applied again after the search.
                    describes_values(key).then(|| store.restore(key, value, time).ok());
                    return;
                }
                records += 1;
                match store.restore(key, value, time) {
                    Err(_) if *search == Search::Possible => *search = Search::Running(*next),
                    Err(_) => drop(incompatible.insert(key.to_vec())),
                    Ok(()) if incompatible.is_empty() => {}
                    Ok(()) => drop(incompatible.remove(key)),
                }
            });
            *next = position.map_or(*next, |position| position.max(*next));
            Ok(())
        })?;
        if Some(*next) <= *rewritten_from {
            incompatible.clear();
        }
        Ok(records)
    }
}
