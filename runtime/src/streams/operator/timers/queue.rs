//! The order in which the timers of a `process` stage fire.

use std::collections::BTreeSet;
use std::sync::Arc;

use hashbrown::HashMap;

use super::key_state::KeyTimers;
use crate::streams::state::disk::time_index::TimeIndex;

/// The keys in the order of their timers. An entry can be stale: the state of the key is authoritative.
#[derive(Default)]
pub(super) struct TimerQueue {
    /// One entry stands for all timers of a key that have the same time.
    pub(super) order: TimeIndex,
    /// The timers that were set to a time that had already passed, with their keys and names. They wait for the next record.
    pub(super) deferred: BTreeSet<(i64, Arc<[u8]>, String)>,
    /// The keys whose timers the record in flight has changed, each with its number of firings before that record.
    pub(super) changed: HashMap<Arc<[u8]>, u32>,
}

impl TimerQueue {
    pub(super) fn release_deferred(&mut self) {
        std::mem::take(&mut self.deferred).into_iter().for_each(|(time, key, _)| self.order.insert(time, &key));
    }

    /// Removes and returns the first entry that is due.
    pub(super) fn pop_due(&mut self, now: i64) -> Option<(i64, Arc<[u8]>)> {
        self.order.first().filter(|time| *time <= now)?;
        self.order.pop_first()
    }

    /// The name of the timer to fire for a dequeued entry. Requeues the entry if another timer has the same time.
    pub(super) fn select<'t>(&mut self, (time, key): (i64, &Arc<[u8]>), timers: &'t KeyTimers) -> Option<&'t str> {
        let is_deferred = |name: &str| self.deferred.contains(&(time, Arc::clone(key), name.to_owned()));
        let mut due = timers.iter().filter(|(name, own)| *own == time && !is_deferred(name));
        let (first, second) = (due.next(), due.next());
        if second.is_some() {
            self.order.insert(time, key);
        }
        first.map(|(name, _)| name)
    }

    /// Applies the changes that a call at `now` has made to the timers of a key.
    pub(super) fn update(&mut self, key: &Arc<[u8]>, [before, after]: [&KeyTimers; 2], now: i64) {
        for (name, time) in before.without(after) {
            self.deferred.remove(&(time, Arc::clone(key), name.to_owned()));
            if after.iter().all(|(_, other)| other != time) {
                self.order.remove(time, key);
            }
        }
        for (name, time) in after.without(before) {
            if time > now {
                self.order.insert(time, key);
            } else {
                self.deferred.insert((time, Arc::clone(key), name.to_owned()));
            }
        }
    }

    /// Drops the firing counts of all but the busiest keys, when the timers before one record fire in several steps.
    /// The busiest keys suffice to detect a timer that fires endlessly.
    pub(super) fn retain_busiest(&mut self) {
        const RETAINED: usize = 64;
        let mut counts = Vec::from_iter(std::mem::take(&mut self.changed));
        counts.sort_unstable_by(|(key, firings), (other_key, other)| (other, key).cmp(&(firings, other_key)));
        self.changed = counts.into_iter().take(RETAINED).collect();
    }

    /// Records that a timer fires. Returns how often the timers of its key have fired before the record in flight.
    pub(super) fn count_firing(&mut self, key: Arc<[u8]>) -> u32 {
        let firings = self.changed.entry(key).or_default();
        *firings += 1;
        *firings
    }
}
