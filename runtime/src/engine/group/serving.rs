//! Tracks the brokers that have served the records of a partition, until they have confirmed the id of its topic.
//!
//! Any other broker may have stale metadata, but one that has served records of a recreated topic knows its new id.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The brokers whose records a task has taken, and which have not confirmed the topic id since.
#[derive(Debug, Default)]
pub(crate) struct ServingBrokers(Mutex<Served>);

#[derive(Debug, Default)]
struct Served {
    /// The number of the last fetch.
    fetch: u64,
    /// The number of each broker's last fetch.
    brokers: BTreeMap<i32, u64>,
    is_refuted: bool,
}

impl ServingBrokers {
    /// Records the brokers of fetched records, before these are processed.
    pub(crate) fn add(&self, brokers: impl Iterator<Item = i32>) {
        let (mut served, mut last) = (self.served(), None);
        served.fetch += 1;
        let fetch = served.fetch;
        let changes = brokers.filter(|broker| last.replace(*broker) != Some(*broker));
        served.brokers.extend(changes.map(|broker| (broker, fetch)));
    }

    /// The number of the last fetch, and the brokers that must confirm the fetches up to it.
    pub(crate) fn unconfirmed(&self) -> (u64, Vec<i32>) {
        let served = self.served();
        (served.fetch, served.brokers.keys().copied().collect())
    }

    pub(crate) fn confirm(&self, fetch: u64) {
        self.served().brokers.retain(|_, last| *last > fetch);
    }

    /// Records that a broker has reported another topic id, so that no record of the task may be committed.
    pub(crate) fn refute(&self) {
        self.served().is_refuted = true;
    }

    pub(crate) fn is_refuted(&self) -> bool {
        self.served().is_refuted
    }

    /// Records that the task has discarded all uncommitted records.
    pub(crate) fn clear(&self) {
        let mut served = self.served();
        served.brokers.clear();
        served.is_refuted = false;
    }

    fn served(&self) -> MutexGuard<'_, Served> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_confirms_only_the_fetches_before_its_request() {
        let serving = ServingBrokers::default();
        serving.add([1, 1, 2, 1].into_iter());
        let (fetch, brokers) = serving.unconfirmed();
        assert_eq!(brokers, [1, 2]);
        serving.add([2].into_iter());
        serving.confirm(fetch);
        assert_eq!(serving.unconfirmed().1, [2]);
    }
}
