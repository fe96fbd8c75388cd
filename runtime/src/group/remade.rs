//! Notices topics that are deleted and recreated under the same name while they are read.
//!
//! The client continues at its old offset. If the new topic is shorter, that offset is out of range, and the client starts over; if
//! it is longer, the records before that offset would be skipped. This module only tracks topic ids: `supply/once.rs` rewinds.

use std::collections::HashMap;
use std::iter::from_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;

use crate::group::member::{Client, Member};
use crate::native::{TopicId, TopicIds};
use crate::readiness::{Readiness, Stall};

/// How often the cluster is asked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Polls the ids of the topics that a member reads.
pub(super) struct Remade<'a> {
    topics: &'a [&'a str],
    ids: TopicIds<'a, Member>,
    asked: Option<Instant>,
    /// The topics that do not exist at the moment.
    missing: HashMap<String, Stall>,
}

/// Which topic a partition is read from, among those that have had its name.
#[derive(Debug, Default)]
pub(crate) struct TopicIdentity {
    /// Whether the cluster has reported another id than the one that is being read.
    is_outdated: AtomicBool,
    ids: Mutex<Ids>,
}

#[derive(Debug, Default)]
struct Ids {
    read: Option<TopicId>,
    /// In the order in which they were first reported. A broker whose metadata lags reports an earlier one again.
    reported: Vec<TopicId>,
}

impl<'a> Remade<'a> {
    pub(super) fn new(client: &'a Client, topics: &'a [&'a str]) -> Self {
        Self { topics, ids: TopicIds::new(client.client()), asked: None, missing: HashMap::new() }
    }

    /// The ids that have arrived since this was last called. The service is unready while a topic is missing. Never waits.
    pub(super) fn take(&mut self, readiness: &Arc<Readiness>) -> Vec<(String, TopicId)> {
        if self.asked.is_none_or(|asked| asked.elapsed() >= INTERVAL) {
            self.asked = Some(Instant::now());
            self.ids.ask(self.topics);
        }
        let mut found = Vec::new();
        for (topic, id) in from_fn(|| self.ids.answer(Duration::ZERO)).flatten() {
            if let Some(id) = id {
                self.missing.remove(&topic);
                found.push((topic, id));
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
