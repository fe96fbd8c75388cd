//! Polls the system in the background, and holds the latest results.
//!
//! * `schedule`: the threads; `polls`: what each of them reads.
//! * `cluster`: the state of brokers and replicas; `abandoned`: the groups that can be muted.

mod schedule;
mod polls;
mod cluster;
mod abandoned;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use launch::status::ProcessStatus;
use monitoring::Sample;
use monitoring::connectors::ConnectorSummary;
use provision::lag::{GroupBacklog, LagReport, Progress};
use provision::{ClusterLiveness, GroupStatus};
use tokio::sync::oneshot;
use topology::internal::ir::Topology;

use self::cluster::BrokerObservations;
pub(crate) use self::cluster::{Replication, SharedLayout};
pub(crate) use self::schedule::Poller;
use crate::clock::now;
use crate::events::{self, Events};
use crate::freshness::Freshness;
use crate::history::{DAY_MS, History, SPARSE_MS};
use crate::history_line::HistoryLine;
use crate::internal::system::Comparison;
use crate::muted::MutedGroups;
use crate::scrape::Instances;
use crate::series::{Key, Metric, Store};
use crate::throughput::Throughput;
use crate::units;

/// The error in place of a result before its first poll has ended.
const NOT_READ_YET: &str = "the first request for it is still waiting for a response";

/// The latest results. Large parts are shared, so that a long response can be written while polling continues.
#[derive(Debug)]
pub(crate) struct PolledState {
    pub(crate) sample: Arc<Sample>,
    /// What the log shows about the groups of `sample`, and about topics.
    pub(crate) report: Arc<LagReport>,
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
    pub(crate) connectors: Result<Arc<[ConnectorSummary]>, String>,
    groups: BTreeMap<String, TrackedGroup>,
    /// What `history` returns for an unknown group.
    empty_history: History,
    /// When the history was last saved.
    saved_at: u64,
}

#[derive(Debug, Default)]
struct TrackedGroup {
    history: History,
    progress: Progress,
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
            report: Arc::default(),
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
            connectors: Err(NOT_READ_YET.to_owned()),
            groups,
            empty_history,
            saved_at: 0,
        }
    }

    /// The offsets and the members of a group.
    pub(crate) fn status(&self, group: &str) -> Option<&GroupStatus> {
        self.sample.groups.as_ref().ok()?.get(self.groups.get(group)?.index?)
    }

    /// What the log shows about the partitions in the status of a group.
    pub(crate) fn backlog(&self, group: &str) -> Option<&GroupBacklog> {
        self.report.groups.get(self.groups.get(group)?.index?)
    }

    pub(crate) fn history(&self, group: &str) -> &History {
        self.groups.get(group).map_or(&self.empty_history, |tracked| &tracked.history)
    }

    /// A process that `topology up` runs.
    pub(crate) fn process(&self, name: &str) -> Option<&ProcessStatus> {
        self.sample.processes.iter().flat_map(|status| &status.processes).find(|process| process.record.name == name)
    }

    /// Whether the manifest has connectors in this environment.
    pub(crate) fn has_connectors(&self) -> bool {
        self.topology.as_ref().is_some_and(|topology| topology.existing_connectors().next().is_some())
    }

    /// The connectors of the latest poll; none if it failed.
    pub(crate) fn connectors(&self) -> &[ConnectorSummary] {
        self.connectors.as_deref().unwrap_or_default()
    }

    pub(crate) fn connector(&self, name: &str) -> Option<&ConnectorSummary> {
        self.connectors().iter().find(|connector| connector.name == name)
    }

    /// The name of the declared sink connector that uses a consumer group.
    pub(crate) fn sink_of_group(&self, group: &str) -> Option<&str> {
        Some(self.topology.as_ref()?.sink_of_group(group)?.name.as_str())
    }

    /// Restores a saved line of history. Lines must come oldest first.
    fn restore(&mut self, text: &str) {
        let Some(line) = HistoryLine::read(text).filter(|line| line.at + DAY_MS > now()) else { return };
        for (group, point) in line.points() {
            self.series.record_sparse(Key::new(Metric::Lag, group), point.at, units::float(point.lag));
            self.groups.entry(group.to_owned()).or_default().history.restore(point);
        }
        let HistoryLine { at, series, events, .. } = line;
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

    /// Records a sample whose lag is taken as it is.
    #[cfg(test)]
    pub(crate) fn record_sample(&mut self, sample: Sample) -> Option<String> {
        let report = LagReport::assumed(sample.groups.as_deref().unwrap_or_default());
        self.record_groups(sample, report)
    }

    /// Records a poll of the groups, and returns a line of history if one is due.
    pub(crate) fn record_groups(&mut self, sample: Sample, mut report: LagReport) -> Option<String> {
        let at = now();
        events::changes(at, &self.sample, &sample).for_each(|event| self.events.add(event));
        self.throughput.record_counters(&mut self.series, &report);
        self.groups.values_mut().for_each(|tracked| tracked.index = None);
        let sinks = self.topology.iter().flat_map(|topology| topology.sinks());
        let sinks: BTreeSet<String> = sinks.map(|(_, group)| group.to_string()).collect();
        let interval = self.topology.as_ref().map_or_default(|topology| topology.sink_commit_interval());
        for (index, (status, backlog)) in sample.groups.iter().flatten().zip(&mut report.groups).enumerate() {
            let tracked = match self.groups.get_mut(&status.group) {
                Some(tracked) => tracked,
                None => self.groups.entry(status.group.clone()).or_default(),
            };
            tracked.progress.set_commit_interval(if sinks.contains(&status.group) { interval } else { Duration::ZERO });
            tracked.progress.assess(at, status, backlog, &sample.delayed);
            tracked.index = Some(index);
            if let Some(lag) = tracked.history.add(at, status, backlog) {
                self.series.record(Key::new(Metric::Lag, &status.group), at, units::float(lag));
            }
            if let Some(age) = backlog.time_lag() {
                self.series.record(Key::new(Metric::TimeLag, &status.group), at, units::float(age.value) / 1000.0);
            }
        }
        (self.sample, self.report) = (Arc::new(sample), Arc::new(report));
        self.sample.groups.as_ref().ok()?;
        // Keep the history of a missing group, which reappears if only its coordinator was unavailable.
        self.groups.retain(|_, tracked| tracked.index.is_some() || tracked.history.has_recent_points(at));
        if at < self.saved_at + SPARSE_MS {
            return None;
        }
        let points = self.groups.iter().filter_map(|(name, tracked)| Some((name.as_str(), tracked.history.at(at)?)));
        let mut line = HistoryLine::new(at, points);
        let since = self.saved_at.max(at - 2 * SPARSE_MS);
        // Lag is saved with the offsets.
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
    use provision::lag::Verdict;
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
