//! Changes the size, the interval or the offset of tumbling and hopping windows.
//!
//! A migration chooses one event time for all partitions, later than every record so far. Earlier records belong to the
//! old windows, later ones to the new, and no window crosses that time. So every result has exactly the records between
//! its bounds, and no two windows share a start or an end. The identity of the store lists its earlier definitions.

use serde::{Deserialize, Serialize};

use crate::TimestampMillis;
use crate::internal::description::{WINDOW, WindowKind, Windows, emits_final};
use crate::state_identity::{EARLIER_WINDOWS, StateIdentity};

/// Tumbling or hopping windows without a time zone. All values are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowDefinition {
    /// The length of a window.
    pub size: i64,
    /// The interval between two starts.
    pub every: i64,
    /// The offset of the starts from the multiples of the interval.
    pub offset: i64,
}

/// An earlier definition of a store's windows, and the event time at which the next one applies.
pub type EarlierWindows = (WindowDefinition, i64);

/// An edit of the windows of an aggregation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowChange {
    old: WindowDefinition,
    new: WindowDefinition,
    /// Whether the last open window may get an earlier end, because no result has shown its end yet.
    may_end_early: bool,
    /// The event time at which the old definition took effect, if a migration has introduced it.
    since: Option<i64>,
    /// The latest event time or watermark in any partition of the store; `None` until the state has been read.
    pub latest: Option<i64>,
}

impl WindowDefinition {
    /// The windows of a store; `None` if it has none, or those of another kind.
    pub fn of(identity: &StateIdentity) -> Option<Self> {
        let Windows { kind: WindowKind::Regular { size, every: every @ 1.. }, offset, zone: "" } =
            Windows::of(identity)?
        else {
            return None;
        };
        Some(Self { size, every, offset })
    }

    /// The start of the last window that starts at or before `time`.
    pub fn last_start(self, time: i64) -> i64 {
        time.saturating_sub(time.saturating_sub(self.offset).rem_euclid(self.every))
    }

    /// The start of the first window that ends after `time`.
    pub fn first_start(self, time: i64) -> i64 {
        self.last_start(time.saturating_sub(self.size)).saturating_add(self.every)
    }
}

impl WindowChange {
    /// The line of a report.
    pub const LINE: &str = "window: from now (the open windows end first)";

    /// `None` if the windows are unchanged, or a migration cannot change them.
    pub(super) fn between(own: &StateIdentity, recorded: &StateIdentity) -> Option<Self> {
        let old = WindowDefinition::of(recorded)?;
        let new = WindowDefinition::of(own)?;
        // A retraction must reach the window that has the row, which depends on the windows upstream too.
        let retracts = super::retracts(own) || super::retracts(recorded);
        let is_final = emits_final(recorded);
        let since = earlier_windows(recorded).last().map(|(_, until)| *until);
        let change = Self { old, new, may_end_early: is_final && old.size <= old.every, since, latest: None };
        (old != new && !retracts).then_some(change)
    }

    /// The event time from which records belong to the new windows.
    pub fn boundary(&self) -> i64 {
        let Self { old, new, .. } = *self;
        let latest = self.latest.unwrap_or(0).max(0);
        if let Some(since) = self.since.filter(|since| *since > latest) {
            return since;
        }
        let end = old.last_start(latest).saturating_add(old.size).max(latest.saturating_add(1));
        if self.may_end_early { end.min(new.last_start(latest).saturating_add(new.every)) } else { end }
    }

    /// Tells the user when the new windows apply. Records that arrive before the savepoint can delay that.
    pub fn describe(&self, stage: &str) -> String {
        format!("the new windows of stage `{stage}` start at event time {} or later", TimestampMillis(self.boundary()))
    }

    /// Gives a recorded identity the windows of `own`. A definition that has never applied is replaced.
    pub(super) fn apply(mut self, own: &StateIdentity, recorded: &mut StateIdentity, watermark: i64) {
        self.latest = self.latest.max(Some(watermark));
        let mut earlier = earlier_windows(recorded);
        if self.since != Some(self.boundary()) {
            earlier.push((self.old, self.boundary()));
        }
        recorded.properties.insert(EARLIER_WINDOWS.to_owned(), serde_json::json!(earlier).to_string());
        recorded.properties.extend(own.properties.get(WINDOW).map(|window| (WINDOW.to_owned(), window.clone())));
    }
}

/// The definitions that a store has had before its current one, oldest first.
pub fn earlier_windows(identity: &StateIdentity) -> Vec<EarlierWindows> {
    let list = identity.properties.get(EARLIER_WINDOWS).and_then(|json| serde_json::from_str(json).ok());
    list.filter(|list: &Vec<EarlierWindows>| list.iter().all(|(windows, _)| windows.every > 0)).unwrap_or_default()
}
