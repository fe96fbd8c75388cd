//! Counts the results that a changed final window would lose or repeat in a topic that a replay does not rewrite.
//!
//! The old flow has emitted everything before its first open window, and the new flow will emit everything from its own
//! first open window. The records between these two times are in no result, or in two.

use std::collections::BTreeMap;
use std::io;

use topology_codec::internal::description::{Windows, emits_final};
use topology_codec::internal::migration::{closed_until, earlier_windows};
use topology_codec::state_identity::StateIdentity;

use super::diff::{Side, StateDiff};

/// A final window that closes at other times than the one that wrote the state.
pub(super) struct ChangedWindow {
    pub(super) stage: String,
    /// Whether both windows are tumbling or hopping. Otherwise every open window counts as affected.
    pub(super) is_regular: bool,
}

/// The number of open results in each partition, by the start of their window. The start is `None` if it is unknown.
type OpenResults = BTreeMap<i32, BTreeMap<Option<i64>, u64>>;

/// The open windows of the old and the new flow.
#[derive(Default)]
pub(super) struct OpenWindows {
    stored: OpenResults,
    rebuilt: OpenResults,
}

impl ChangedWindow {
    /// An unchanged definition, whose state can still have closed other windows than a replay.
    pub(super) fn of(own: &StateIdentity) -> Option<Self> {
        Some(Self { stage: own.stage.clone(), is_regular: final_window(own)?.is_regular() })
    }

    pub(super) fn between(recorded: &StateIdentity, own: &StateIdentity) -> Option<Self> {
        let old = final_window(recorded)?;
        let new = final_window(own)?;
        let is_regular = old.is_regular() && new.is_regular();
        // After a migration of the windows or their grace period, a replay can reopen those that had closed.
        let was_migrated = closed_until(recorded) > i64::MIN || !earlier_windows(recorded).is_empty();
        (old != new || recorded.grace != own.grace || was_migrated)
            .then(|| Self { stage: own.stage.clone(), is_regular })
    }

    pub(super) fn open_windows(&self, changelog: &str, rows: &mut StateDiff) -> io::Result<OpenWindows> {
        let mut open = OpenWindows::default();
        rows.each_key(changelog, |side, partition, key| {
            let start = key.last_chunk().filter(|_| self.is_regular).map(|start| i64::from_be_bytes(*start));
            let results = match side {
                Side::Stored => &mut open.stored,
                Side::Rebuilt => &mut open.rebuilt,
            };
            *results.entry(partition).or_default().entry(start).or_default() += 1;
        })?;
        Ok(open)
    }
}

impl OpenWindows {
    /// Whether the stored state has no open window.
    pub(super) fn is_store_empty(&self) -> bool {
        self.stored.is_empty()
    }

    /// The number of open results of the old flow that can have records of a window that the replay has closed.
    /// `latest_discarded` is the time of the latest record in such a window.
    pub(super) fn lost(&self, latest_discarded: i64) -> u64 {
        let results = starting_before(&self.stored, &self.rebuilt);
        results.filter(|(start, _)| *start <= Some(latest_discarded)).map(|(_, count)| count).sum()
    }

    /// The number of open results of the new flow that can have records of a window that the old flow has closed.
    /// `latest_emitted` is the time of the latest record in such a window.
    pub(super) fn repeated(&self, latest_emitted: i64) -> u64 {
        let results = starting_before(&self.rebuilt, &self.stored);
        results.filter(|(start, _)| *start <= Some(latest_emitted)).map(|(_, count)| count).sum()
    }
}

fn final_window(identity: &StateIdentity) -> Option<Windows<'_>> {
    Windows::of(identity).filter(|_| emits_final(identity))
}

/// The windows of `own` that start before all windows that `other` has in the same partition.
fn starting_before(own: &OpenResults, other: &OpenResults) -> impl Iterator<Item = (Option<i64>, u64)> {
    own.iter().flat_map(move |(partition, windows)| {
        let first = other.get(partition).and_then(|windows| *windows.keys().next()?).unwrap_or(i64::MAX);
        windows.range(..Some(first)).map(|(start, count)| (*start, *count))
    })
}
