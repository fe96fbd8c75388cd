//! Polls the system in the background, and holds the latest results.
//!
//! * `schedule`: the threads; `polls`: what each of them reads.
//! * `cluster`: the state of brokers and replicas.

mod schedule;
mod polls;
mod cluster;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use launch::status::ProcessStatus;
use monitoring::Sample;
use provision::{ClusterLiveness, GroupStatus};
use tokio::sync::oneshot;
use topology::Topology;

use self::cluster::BrokerObservations;
pub(crate) use self::cluster::{Replication, SharedLayout};
pub(crate) use self::schedule::Poller;
use crate::events::{self, Events};
use crate::freshness::Freshness;
use crate::history::{DAY_MS, History, SPARSE_MS, Verdict, WINDOW_MS, per_second};
use crate::history_line::HistoryLine;
use crate::muted::MutedGroups;
use crate::offset_history::{OffsetHistory, Point};
use crate::scrape::Instances;
use crate::series::{Key, Metric, Store};
use crate::system::Comparison;
use crate::throughput::Throughput;
use crate::ui::units;

/// The error in place of a result before its first poll has ended.
const NOT_READ_YET: &str = "the first request for it is still waiting for a response";

/// The latest results. Large parts are shared, so that a long response can be written while polling continues.
#[derive(Debug)]
pub(crate) struct PolledState {
    pub(crate) sample: Arc<Sample>,
    pub(crate) comparison: Result<Arc<Comparison>, String>,
    /// The manifest as of the last comparison.
    pub(crate) topology: Option<Arc<Topology>>,
    pub(crate) layout: SharedLayout,
    /// Every broker that is live or has replicas.
    pub(crate) liveness: ClusterLiveness,
    brokers: BrokerObservations,
    /// When each result was measured.
    pub(crate) freshness: Freshness,
    pub(crate) muted: MutedGroups,
    pub(crate) series: Store,
    pub(crate) events: Events,
    pub(crate) instances: Instances,
    pub(crate) throughput: Throughput,
    /// The number of dead letters that have not been replayed.
    pub(crate) dead_letters: Result<usize, String>,
    /// Whether `dead_letters` is a lower bound, because a queue was not read to its end.
    pub(crate) has_more_dead_letters: bool,
    groups: BTreeMap<String, TrackedGroup>,
    /// The end offsets of the topics that no group reads, in the last minute.
    unread: BTreeMap<String, OffsetHistory>,
    /// What `history` returns for an unknown group.
    empty_history: History,
    /// When the history was last saved.
    saved_at: u64,
}

#[derive(Debug, Default)]
struct TrackedGroup {
    history: History,
    verdict: Verdict,
    /// The group's index in the latest sample, if the sample has the group.
    index: Option<usize>,
}

impl PolledState {
    /// The state before the first sample.
    pub(crate) fn new(comparison: Result<Comparison, String>) -> Self {
        let sample = Arc::new(Sample { groups: Err(NOT_READ_YET.to_owned()), ..Sample::of(Vec::new()) });
        let comparison = comparison.map(Arc::new);
        let (groups, empty_history) = (BTreeMap::new(), History::default());
        Self {
            sample,
            comparison,
            topology: None,
            layout: Arc::new(Err(NOT_READ_YET.to_owned())),
            liveness: ClusterLiveness::default(),
            brokers: BrokerObservations::default(),
            freshness: Freshness::default(),
            muted: MutedGroups::default(),
            series: Store::default(),
            events: Events::default(),
            instances: Instances::default(),
            throughput: Throughput::default(),
            dead_letters: Err(NOT_READ_YET.to_owned()),
            has_more_dead_letters: false,
            groups,
            unread: BTreeMap::new(),
            empty_history,
            saved_at: 0,
        }
    }

    /// The offsets and the members of a group.
    pub(crate) fn status(&self, group: &str) -> Option<&GroupStatus> {
        self.sample.groups.as_ref().ok()?.get(self.groups.get(group)?.index?)
    }

    pub(crate) fn history(&self, group: &str) -> &History {
        self.groups.get(group).map_or(&self.empty_history, |tracked| &tracked.history)
    }

    /// Whether a group keeps up; `Unknown` if the group is not in the latest sample.
    pub(crate) fn verdict(&self, group: &str) -> Verdict {
        let tracked = self.groups.get(group).filter(|tracked| tracked.index.is_some() && self.sample.groups.is_ok());
        tracked.map_or(Verdict::Unknown, |tracked| tracked.verdict)
    }

    /// The formatted produce rate of a topic that no group reads; `None` before the second sample.
    pub(crate) fn unread_rate(&self, topic: &str) -> Option<String> {
        let offsets = self.unread.get(topic)?;
        let (first, last) = offsets.first().zip(offsets.last()).filter(|(first, last)| first.at < last.at)?;
        Some(per_second(u64::try_from(last.end - first.end).ok()?, last.at - first.at))
    }

    /// A process that `topology up` runs.
    pub(crate) fn process(&self, name: &str) -> Option<&ProcessStatus> {
        self.sample.processes.iter().flat_map(|status| &status.processes).find(|process| process.record.name == name)
    }

    /// Restores a saved line of history. Lines must come oldest first.
    fn restore(&mut self, text: &str) {
        let Some(HistoryLine { at, groups, series, events, .. }) =
            HistoryLine::read(text).filter(|line| line.at + DAY_MS > now())
        else {
            return;
        };
        for (group, (committed, end)) in groups {
            let point = Point { at, committed, end };
            self.series.record_sparse(Key::new(Metric::Lag, &group), at, units::float(point.lag().unsigned_abs()));
            self.groups.entry(group.into_owned()).or_default().history.restore(point);
        }
        for (metric, values) in series {
            for (subject, value) in values {
                self.series.record_sparse(Key::new(metric, &subject), at, value.into());
            }
        }
        for event in events {
            self.events.add(event);
        }
        self.saved_at = at;
    }

    /// Records a sample, and returns a line of history if one is due.
    pub(crate) fn record_sample(&mut self, sample: Sample) -> Option<String> {
        let at = now();
        self.record_unread(at, &sample.written);
        events::changes(at, &self.sample, &sample).for_each(|event| self.events.add(event));
        if let Ok(comparison) = &self.comparison {
            self.throughput.record_offsets(&mut self.series, at, &sample, &comparison.observed);
        }
        self.sample = Arc::new(sample);
        let groups = self.sample.groups.as_ref().ok()?;
        self.groups.values_mut().for_each(|tracked| tracked.index = None);
        for (index, status) in groups.iter().enumerate() {
            let tracked = match self.groups.get_mut(&status.group) {
                Some(tracked) => tracked,
                None => self.groups.entry(status.group.clone()).or_default(),
            };
            tracked.history.add(at, status, &self.sample.delayed);
            tracked.verdict = tracked.history.verdict(status);
            tracked.index = Some(index);
            // Skip an incomplete sample: in the chart, it would look like a drop in lag.
            let is_complete = status.problem.is_none() && status.partitions.iter().all(|found| found.end.is_some());
            if let Some(lag) = status.lag.filter(|_| is_complete) {
                let age = tracked.history.age().map_or(0, |age| age.milliseconds);
                self.series.record(Key::new(Metric::Lag, &status.group), at, units::float(lag));
                self.series.record(Key::new(Metric::TimeLag, &status.group), at, units::float(age) / 1000.0);
            }
        }
        // Keep the history of a missing group, which reappears if only its coordinator was unavailable.
        self.groups.retain(|_, tracked| tracked.index.is_some() || tracked.history.has_recent_points(at));
        if at < self.saved_at + SPARSE_MS {
            return None;
        }
        let points = self.groups.iter().filter_map(|(name, tracked)| Some((name, tracked.history.at(at)?)));
        let mut line = HistoryLine::new(at, points.map(|(name, point)| (name.as_str(), (point.committed, point.end))));
        let since = self.saved_at.max(at - 2 * SPARSE_MS);
        // Lag is not saved, because it can be recomputed from the saved offsets.
        for (key, value) in self.series.summaries(since).filter(|(key, _)| key.metric != Metric::Lag) {
            line.series.entry(key.metric).or_default().insert((*key.subject).into(), value);
        }
        line.events = self.events.since(self.saved_at).cloned().collect();
        if line.groups.is_empty() && line.series.is_empty() {
            return None;
        }
        let text = line.text();
        self.series.expire(at);
        self.saved_at = at;
        Some(text)
    }

    fn record_unread(&mut self, at: u64, written: &BTreeMap<String, i64>) {
        self.unread.retain(|topic, _| written.contains_key(topic));
        for (topic, end) in written {
            let offsets = self.unread.entry(topic.clone()).or_default();
            offsets.add(Point { at, committed: 0, end: *end });
            offsets.remove_before(at.saturating_sub(WINDOW_MS));
        }
    }
}

/// The current time in milliseconds since 1970.
pub(crate) fn now() -> u64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}

/// Locks a mutex, ignoring poisoning.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs blocking work on a detached thread, so that it does not delay shutdown.
pub(crate) async fn run_detached<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (done, finished) = oneshot::channel();
    thread::spawn(move || drop(done.send(work())));
    finished.await.expect("the thread sends its result unless it panics")
}

#[cfg(test)]
mod tests {
    use provision::observed::PartitionLag;

    use super::*;

    #[test]
    fn a_restarted_console_restores_its_history() {
        let partition =
            PartitionLag { topic: "orders".to_owned(), partition: 0, committed: Some(5), end: Some(9), lag: Some(4) };
        let status = GroupStatus {
            group: "shop \"billing\"".to_owned(),
            state: "Empty".to_owned(),
            members: 0,
            consumers: Vec::new(),
            partitions: vec![partition],
            lag: Some(4),
            problem: None,
        };
        let new_state = || PolledState::new(Err("not compared".to_owned()));
        let mut before = new_state();
        let saved = before.record_sample(Sample::of(vec![status.clone()])).expect("the first sample is saved");
        assert_eq!(before.record_sample(Sample::of(vec![status.clone()])), None);
        let mut after = new_state();
        for line in ["{\"version\":1,\"at\":17", "{\"version\":2}", &saved] {
            after.restore(line);
        }
        let points = |polled: &PolledState| polled.history(&status.group).day().points().collect::<Vec<_>>();
        assert!(points(&after).len() == 1 && points(&after) == points(&before));
        assert_eq!((after.verdict(&status.group), before.verdict(&status.group)), (Verdict::Unknown, Verdict::Stopped));
    }
}
