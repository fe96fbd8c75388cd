//! Detects topics that are deleted and recreated under the same name while they are read.
//!
//! The client continues at its old offset. If the new topic is shorter, that offset is out of range, and the client
//! starts over; if it is longer, the records before that offset would be skipped. This module only tracks topic ids:
//! `queue/fetched.rs` rewinds.

use std::collections::{HashMap, VecDeque};
use std::iter::{from_fn, repeat};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;

use super::member::{Client, Member};
use crate::librdkafka::{TopicId, TopicIds};
use crate::record::time;
use crate::service::readiness::{Readiness, Stall};

/// How often topic ids are requested.
const INTERVAL: Duration = Duration::from_secs(1);

/// How long a reported topic id counts as current. Only a process pause or an outage delays the next report this long.
pub(crate) const LEASE: Duration = Duration::from_millis(2_500);

/// Polls the ids of the topics that a member reads.
pub(super) struct RecreationWatch<'a> {
    topics: &'a [&'a str],
    ids: TopicIds<'a, Member>,
    requested_at: Option<Instant>,
    /// The wall-clock send time of each request that has no response yet.
    unanswered: VecDeque<i64>,
    missing: HashMap<String, Stall>,
}

/// Tracks which incarnation of a topic is being read, by topic id.
#[derive(Debug, Default)]
pub(crate) struct TopicIdentity {
    /// Whether the cluster has reported another id than the one that is being read.
    is_outdated: AtomicBool,
    /// When the id was last known to be current, by the wall clock, which also runs while the machine is suspended.
    checked: AtomicI64,
    ids: Mutex<Ids>,
}

#[derive(Debug, Default)]
struct Ids {
    read: Option<TopicId>,
    /// The ids in the order in which they were first reported. A broker with stale metadata may report an old id again.
    reported: Vec<TopicId>,
}

impl<'a> RecreationWatch<'a> {
    pub(super) fn new(client: &'a Client, topics: &'a [&'a str]) -> Self {
        Self {
            topics,
            ids: TopicIds::new(client.client()),
            requested_at: None,
            unanswered: VecDeque::new(),
            missing: HashMap::new(),
        }
    }

    /// The ids that have arrived since this was last called, each with the time of its request.
    /// The service is unready while a topic is missing. Never waits.
    pub(super) fn take(&mut self, readiness: &Arc<Readiness>) -> Vec<(String, TopicId, i64)> {
        if self.requested_at.is_none_or(|requested_at| requested_at.elapsed() >= INTERVAL) {
            self.requested_at = Some(Instant::now());
            self.unanswered.push_back(time::now());
            self.ids.request(self.topics);
        }
        let mut found = Vec::new();
        let responses = from_fn(|| {
            Some((self.ids.poll_response(Duration::ZERO)?, self.unanswered.pop_front().unwrap_or_default()))
        });
        for ((topic, id), requested_at) in
            responses.flat_map(|(ids, requested_at)| ids.into_iter().zip(repeat(requested_at)))
        {
            if let Some(id) = id {
                self.missing.remove(&topic);
                found.push((topic, id, requested_at));
            } else {
                let reason = format!("topic `{topic}` was deleted; `topology apply` creates it");
                self.missing.entry(topic).or_insert_with(|| readiness.stall(reason));
            }
        }
        found
    }

    /// The ids that these topics have now. Blocks for at most `timeout`.
    pub(super) fn fetch(client: &Client, topics: &[&str], timeout: Duration) -> HashMap<String, TopicId> {
        let ids = TopicIds::fetch(client.client(), topics, timeout).into_iter();
        ids.filter_map(|(topic, id)| Some((topic, id?))).collect()
    }
}

impl TopicIdentity {
    /// Records an id that the cluster has reported. The first one is the id of the topic that is being read.
    pub(crate) fn observe(&self, id: TopicId) {
        let mut ids = self.ids();
        if !ids.reported.contains(&id) {
            ids.reported.push(id);
            let is_outdated = *ids.read.get_or_insert(id) != id;
            self.is_outdated.store(is_outdated, Ordering::Release);
        }
    }

    /// Requests the topic id unless it was reported within `max_age`. If there is no response, waits `LEASE` to retry.
    pub(crate) fn confirm(&self, max_age: Duration, request: impl FnOnce() -> Option<TopicId>) {
        let now = time::now();
        if now.saturating_sub(self.checked.load(Ordering::Relaxed)) > time::milliseconds(max_age) {
            match request() {
                Some(id) => self.observe_as_of(id, now),
                None => self.checked.store(time::now() + time::milliseconds(LEASE), Ordering::Relaxed),
            }
        }
    }

    /// Records an id as current at `requested_at`, the time of its request, because the process may have paused since.
    pub(crate) fn observe_as_of(&self, id: TopicId, requested_at: i64) {
        self.observe(id);
        self.checked.fetch_max(requested_at, Ordering::Relaxed);
    }

    /// Whether the topic was recreated, and reading has not moved to the new one yet.
    pub(crate) fn is_outdated(&self) -> bool {
        self.is_outdated.load(Ordering::Acquire)
    }

    /// Records that the newest topic is read from now on, and returns its id.
    pub(crate) fn adopt(&self) -> Option<TopicId> {
        let mut ids = self.ids();
        ids.read = ids.reported.last().copied();
        self.is_outdated.store(false, Ordering::Release);
        ids.read
    }

    /// The id of the topic that is being read.
    pub(crate) fn id(&self) -> Option<TopicId> {
        self.ids().read
    }

    fn ids(&self) -> MutexGuard<'_, Ids> {
        self.ids.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_from_before_a_pause_is_ignored() {
        let (identity, old, new) = (TopicIdentity::default(), (1, 1), (2, 2));
        identity.observe_as_of(old, time::now() - 2 * time::milliseconds(LEASE));
        identity.confirm(LEASE, || Some(new));
        assert!(identity.is_outdated());
        identity.confirm(LEASE, || unreachable!("the id was just confirmed"));
    }
}
