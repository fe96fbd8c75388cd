//! Detects topics that are deleted and recreated under the same name while they are read.
//!
//! The client continues at its old offset. If the new topic is shorter, that offset is out of range, and the client
//! starts over; if it is longer, the records before that offset would be skipped. This module only tracks topic ids. A
//! task whose topic has a new id is rolled back and starts over (`worker/rollback.rs`), and no transaction commits what
//! it has read before that (`transactions/topic_check.rs`).
//!
//! An unknown id from one broker is either that of a new topic, or that of an old one in stale metadata. So it only
//! puts the topic in doubt, which holds back transactions. An id counts once the brokers agree on it.

use std::collections::{HashMap, VecDeque};
use std::iter::{from_fn, repeat};
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;

use super::member::Client;
use crate::librdkafka::{NO_TOPIC_ID, TopicId, TopicIds};
use crate::record::time;
use crate::service::readiness::{Readiness, Stall};

/// How often topic ids are requested.
const INTERVAL: Duration = Duration::from_secs(1);

/// How long a reported topic id counts as current. Only a process pause or an outage delays the next report this long.
const LEASE: Duration = Duration::from_millis(2_500);

/// Polls the ids of the topics that a member reads.
pub(super) struct RecreationWatch<'a> {
    topics: &'a [&'a str],
    ids: TopicIds<'a>,
    requested_at: Option<Instant>,
    /// The wall-clock send time of each request that has no response yet.
    unanswered: VecDeque<i64>,
    missing: HashMap<String, Stall>,
}

/// The ids on which the brokers have agreed for one topic name. All partitions of the topic share them.
#[derive(Debug, Default)]
pub(crate) struct TopicHistory {
    /// From oldest to newest. A broker with stale metadata may report an old id again.
    ids: Mutex<Vec<TopicId>>,
    /// The index of the last id, which is read without the lock.
    newest: AtomicUsize,
    /// When that id was last known to be current, by the wall clock, which also runs while the machine is suspended.
    checked: AtomicI64,
    /// How often a broker has reported an unknown id, and how many of these reports preceded the last agreement.
    doubts: AtomicUsize,
    resolved_doubts: AtomicUsize,
}

/// Which of the topics with the same name a partition is read from.
#[derive(Debug, Default)]
pub(crate) struct TopicIdentity {
    history: Arc<TopicHistory>,
    /// An index into the history. If that is still empty, the first id in it applies.
    read: AtomicUsize,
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
}

impl TopicHistory {
    /// Records one broker's id as of `requested_at`, the time of its request, because the process may have paused since.
    pub(super) fn observe_as_of(&self, id: TopicId, requested_at: i64) {
        self.observe(id);
        self.checked.fetch_max(requested_at, Ordering::Relaxed);
    }

    /// The identity of the newest topic.
    pub(super) fn current(self: &Arc<Self>) -> TopicIdentity {
        TopicIdentity { history: Arc::clone(self), read: AtomicUsize::new(self.newest.load(Ordering::Acquire)) }
    }

    pub(super) fn newest(&self) -> Option<TopicId> {
        self.ids().last().copied()
    }

    /// Whether the topic was recreated while this member was running.
    pub(super) fn is_recreated(&self) -> bool {
        self.ids().len() > 1
    }

    /// The count of doubts so far, for [`Self::agree`].
    pub(super) fn doubts(&self) -> usize {
        self.doubts.load(Ordering::Acquire)
    }

    /// Whether a broker has reported an unknown id since the brokers last agreed.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.resolved_doubts.load(Ordering::Acquire) < self.doubts()
    }

    /// Records the id on which the brokers agree, or `None` for a deleted topic. `doubts` was read before the requests.
    pub(super) fn agree(&self, id: Option<TopicId>, doubts: usize) {
        let mut ids = self.ids();
        if let Some(id) = id.filter(|id| *id != NO_TOPIC_ID && !ids.contains(id)) {
            self.newest.store(ids.len(), Ordering::Release);
            ids.push(id);
        }
        self.resolved_doubts.fetch_max(doubts, Ordering::AcqRel);
    }

    fn observe(&self, id: TopicId) {
        if id != NO_TOPIC_ID && !self.ids().contains(&id) {
            self.doubts.fetch_add(1, Ordering::AcqRel);
        }
    }

    fn ids(&self) -> MutexGuard<'_, Vec<TopicId>> {
        self.ids.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TopicIdentity {
    /// Records an id that one broker has reported.
    pub(crate) fn observe(&self, id: TopicId) {
        self.history.observe(id);
    }

    /// Whether the topic may have been recreated, but the brokers have not agreed on its id yet.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.history.is_in_doubt()
    }

    /// Requests the topic id unless it was reported within `LEASE`. If there is no response, waits as long to retry.
    pub(crate) fn confirm(&self, request: impl FnOnce() -> Option<TopicId>) {
        let (now, checked) = (time::now(), &self.history.checked);
        if now.saturating_sub(checked.load(Ordering::Relaxed)) > time::milliseconds(LEASE) {
            match request() {
                Some(id) => self.history.observe_as_of(id, now),
                None => checked.store(time::now() + time::milliseconds(LEASE), Ordering::Relaxed),
            }
        }
    }

    /// Whether the topic was recreated, and reading has not moved to the new one yet.
    pub(crate) fn is_outdated(&self) -> bool {
        self.read.load(Ordering::Acquire) != self.history.newest.load(Ordering::Acquire)
    }

    /// Records that the newest topic is read from now on.
    pub(crate) fn adopt(&self) {
        self.read.store(self.history.newest.load(Ordering::Acquire), Ordering::Release);
    }

    /// The id of the topic that is being read.
    pub(crate) fn id(&self) -> Option<TopicId> {
        self.history.ids().get(self.read.load(Ordering::Acquire)).copied()
    }

    /// That id, if this member has also known a deleted topic of the same name.
    pub(crate) fn id_if_recreated(&self) -> Option<TopicId> {
        (self.read.load(Ordering::Acquire) > 0).then(|| self.id())?
    }

    /// The identity of a topic that has replaced another.
    #[cfg(test)]
    pub(crate) fn recreated(old: TopicId, new: TopicId) -> Self {
        let history = Arc::<TopicHistory>::default();
        history.agree(Some(old), 0);
        history.agree(Some(new), 0);
        history.current()
    }

    /// The id of the newest topic with the same name.
    pub(crate) fn newest(&self) -> Option<TopicId> {
        self.history.newest()
    }
}

impl Clone for TopicIdentity {
    fn clone(&self) -> Self {
        Self { history: Arc::clone(&self.history), read: AtomicUsize::new(self.read.load(Ordering::Acquire)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_from_before_a_pause_is_ignored() {
        let (identity, old, new) = (TopicIdentity::default(), (1, 1), (2, 2));
        identity.history.agree(Some(old), 0);
        identity.history.observe_as_of(old, time::now() - 2 * time::milliseconds(LEASE));
        identity.confirm(|| Some(new));
        assert!(identity.is_in_doubt());
        identity.confirm(|| unreachable!("the id was just confirmed"));
    }

    #[test]
    fn neither_a_first_id_nor_stale_metadata_is_a_recreation() {
        let (identity, old, new) = (TopicIdentity::default(), (1, 1), (2, 2));
        let agree = |id| identity.history.agree(Some(id), identity.history.doubts());
        let state = || (identity.id(), identity.is_outdated(), identity.is_in_doubt());
        agree(NO_TOPIC_ID);
        agree(old);
        assert_eq!(state(), (Some(old), false, false));
        agree(new);
        identity.adopt();
        identity.observe(old);
        assert_eq!(state(), (Some(new), false, false));
        identity.observe((3, 3));
        assert_eq!(state(), (Some(new), false, true));
        agree(new);
        assert_eq!(state(), (Some(new), false, false));
    }
}
