//! Stops a running service if a changelog is lost, or if an input gains partitions that the state cannot follow.
//!
//! The state in memory is still correct, but the next restore could not rebuild it. The sooner the service stops, the
//! more of the source records needed for a rebuild are still retained.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use rdkafka::topic_partition_list::Offset;

use super::changelog_ids::ChangelogIds;
use super::loss::Loss;
use super::placement::StateTopics;
use super::recovery::Recovery;
use crate::service::ServiceError;

const TICK: Duration = Duration::from_millis(100);
const TICKS_PER_CHECK: u32 = 10;

/// The last known state of the changelogs and their inputs.
#[derive(Debug)]
pub(super) struct Monitor {
    ids: ChangelogIds,
    /// The log start offset of each partition that this instance has restored.
    starts: Mutex<BTreeMap<(&'static str, i32), i64>>,
    /// The topics of each restored sub-topology and the partition count of its state, keyed by its first input.
    placed: Mutex<BTreeMap<&'static str, (Arc<StateTopics>, i32)>>,
}

impl Monitor {
    pub(super) fn new(ids: ChangelogIds) -> Self {
        Self { ids, starts: Mutex::default(), placed: Mutex::default() }
    }

    /// Records that a partition held complete state when its log start offset was `start`.
    pub(super) fn watch(&self, changelog: &'static str, partition: i32, start: i64) {
        self.starts().insert((changelog, partition), start);
    }

    /// Records the partition count for which the state of a sub-topology was built.
    pub(super) fn watch_inputs(&self, topics: Arc<StateTopics>, count: i32) {
        self.placed.lock().unwrap_or_else(PoisonError::into_inner).insert(topics.inputs[0], (topics, count));
    }

    /// Checks the changelogs until the service shuts down.
    pub(super) fn spawn(self: Arc<Self>, recovery: Arc<Recovery>) -> Result<(), ServiceError> {
        let run = move || {
            let mut suspected = None;
            for tick in (1..=TICKS_PER_CHECK).cycle().take_while(|_| !recovery.shutdown.is_set()) {
                thread::sleep(TICK);
                if tick < TICKS_PER_CHECK {
                    continue;
                }
                let found = self.find_loss(&recovery);
                // A lagging broker may not know a new topic yet, so a deletion must be seen twice in a row.
                if let Some((changelog, loss)) = found.filter(|(_, loss)| *loss != Loss::Deleted || found == suspected)
                {
                    recovery.shutdown.fail(recovery.layout.repair.lost_state(changelog, loss));
                }
                suspected = found;
                self.check_inputs(&recovery).unwrap_or_else(|error| recovery.shutdown.fail(error));
                recovery.update_formats();
            }
        };
        thread::Builder::new().name("changelogs".to_owned()).spawn(run).map(drop).map_err(ServiceError::Threads)
    }

    /// Finds a deleted, recreated or truncated changelog. Returns `None` if a request fails; the next check retries.
    fn find_loss(&self, recovery: &Recovery) -> Option<(&'static str, Loss)> {
        let Recovery { layout, probe, .. } = recovery;
        let described = probe.describe(&layout.changelogs);
        for changelog in layout.changelogs.iter().copied() {
            match described.get(changelog)? {
                None => return Some((changelog, Loss::Deleted)),
                Some(id) if self.ids.is_recreated_in(&ChangelogIds::of([(changelog, *id)].into_iter()), changelog) => {
                    // A broker with stale metadata reports the id from before a reset.
                    return (probe.ids(&[changelog]).ok()? == [*id]).then_some((changelog, Loss::Recreated));
                }
                Some(_) => {}
            }
        }
        let (partitions, before): (Vec<_>, Vec<i64>) = self.starts().iter().map(|(key, start)| (*key, *start)).unzip();
        let starts = probe.offsets(&partitions, Offset::Beginning).ok()?.into_iter().zip(before);
        let ((changelog, partition), (start, _)) =
            partitions.into_iter().zip(starts).find(|(_, (now, before))| now > before)?;
        Some((changelog, Loss::Truncated(partition, start)))
    }

    /// Checks the source topics for added partitions; no other client adds partitions to an internal topic. A lower
    /// count is ignored, because a lagging broker may report too few partitions.
    fn check_inputs(&self, Recovery { layout, probe, .. }: &Recovery) -> Result<(), ServiceError> {
        let placed = self.placed.lock().unwrap_or_else(PoisonError::into_inner).clone();
        placed.values().try_for_each(|(topics, placed)| {
            let sources: Vec<_> =
                topics.inputs.iter().copied().filter(|input| !layout.internal.contains(input)).collect();
            let grown = probe.widest(&sources).ok().filter(|(_, count)| count > placed);
            grown.map_or(Ok(()), |input| topics.check(layout.repair.service, *placed, input))
        })
    }

    fn starts(&self) -> MutexGuard<'_, BTreeMap<(&'static str, i32), i64>> {
        self.starts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
