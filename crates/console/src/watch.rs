//! Polls the system in the background, and holds the latest results.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use launch::status::ProcessStatus;
use provision::{ClusterLiveness, GroupStatus, Layout};
use tokio::sync::oneshot;

use crate::course::{Course, Point};
use crate::events::{self, Event, EventKind, Events};
use crate::history::{DAY_MS, History, SPARSE_MS, Verdict, WINDOW_MS, per_second};
use crate::moment::Moment;
use crate::scrape::Instances;
use crate::series::{Key, Metric, Store};
use crate::system::{Comparison, Now, System};
use crate::throughput::Throughput;
use crate::ui::units;

/// The intervals of a poll.
#[derive(Clone, Copy, Debug)]
struct Rhythm {
    /// The minimum interval while a page is open.
    every: Duration,
    /// The minimum interval while no page is open.
    unseen: Duration,
    /// The maximum interval after slow responses.
    longest: Duration,
}

/// Processes and consumer groups.
const LOOK: Rhythm =
    Rhythm { every: Duration::from_secs(2), unseen: Duration::from_secs(10), longest: Duration::from_secs(15) };

/// The comparison with the manifest.
const COMPARE: Rhythm =
    Rhythm { every: Duration::from_secs(10), unseen: Duration::from_mins(1), longest: Duration::from_mins(5) };

/// Broker liveness. A failed broker must show within three seconds.
const FEEL: Rhythm =
    Rhythm { every: Duration::from_secs(1), unseen: Duration::from_secs(10), longest: Duration::from_secs(1) };

/// The metrics of service instances.
const SCRAPE: Rhythm =
    Rhythm { every: Duration::from_secs(5), unseen: Duration::from_secs(15), longest: Duration::from_secs(5) };

/// The dead-letter count, which reads every dead-letter topic.
const DEAD_LETTERS: Rhythm =
    Rhythm { every: Duration::from_secs(5), unseen: Duration::from_hours(1), longest: Duration::from_mins(2) };

/// The run history, for the markers in charts.
const APPLIES: Rhythm =
    Rhythm { every: Duration::from_secs(5), unseen: Duration::from_mins(5), longest: Duration::from_mins(5) };

/// A page counts as open for this long after its last request.
const ATTENTION: Duration = Duration::from_secs(30);

/// A poll waits this many times as long as it took, so that it costs the brokers less than 1 % of their time.
pub(crate) const REST: u32 = 100;

/// The latest results. Large parts are shared, so that a long response can be written while polling continues.
#[derive(Debug)]
pub(crate) struct Seen {
    pub(crate) now: Arc<Now>,
    pub(crate) comparison: Result<Arc<Comparison>, String>,
    pub(crate) pulse: ClusterLiveness,
    pub(crate) series: Store,
    pub(crate) events: Events,
    pub(crate) instances: Instances,
    pub(crate) throughput: Throughput,
    /// The number of dead letters that have not been replayed, if it is known.
    pub(crate) dead_letters: Option<usize>,
    /// Whether that number is too low, because a queue was not read to its end.
    pub(crate) has_more_dead_letters: bool,
    groups: BTreeMap<String, Followed>,
    /// The ends of the topics that no group reads, in the last minute.
    unread: BTreeMap<String, Course>,
    /// The history of an unknown group.
    nothing: History,
    /// When the history was last saved.
    kept: u64,
}

/// The history and the status of a group.
#[derive(Debug, Default)]
struct Followed {
    history: History,
    verdict: Verdict,
    /// Its position in the latest sample, if it is in it.
    index: Option<usize>,
}

impl Seen {
    /// The state before the first sample.
    pub(crate) fn new(comparison: Result<Comparison, String>) -> Self {
        let (now, comparison) = (Arc::new(Now::of(Vec::new())), comparison.map(Arc::new));
        let (groups, nothing) = (BTreeMap::new(), History::default());
        Self {
            now,
            comparison,
            pulse: ClusterLiveness::default(),
            series: Store::default(),
            events: Events::default(),
            instances: Instances::default(),
            throughput: Throughput::default(),
            dead_letters: None,
            has_more_dead_letters: false,
            groups,
            unread: BTreeMap::new(),
            nothing,
            kept: 0,
        }
    }

    /// The offsets and the members of a group.
    pub(crate) fn status(&self, group: &str) -> Option<&GroupStatus> {
        self.now.groups.as_ref().ok()?.get(self.groups.get(group)?.index?)
    }

    /// The lag history of a group.
    pub(crate) fn history(&self, group: &str) -> &History {
        self.groups.get(group).map_or(&self.nothing, |followed| &followed.history)
    }

    /// The status of a group; unknown if it is not in the latest sample.
    pub(crate) fn verdict(&self, group: &str) -> Verdict {
        let followed = self.groups.get(group).filter(|followed| followed.index.is_some() && self.now.groups.is_ok());
        followed.map_or(Verdict::Unknown, |followed| followed.verdict)
    }

    /// The formatted produce rate of a topic that no group reads; `None` before the second sample.
    pub(crate) fn unread_rate(&self, topic: &str) -> Option<String> {
        let course = self.unread.get(topic)?;
        let (first, last) = course.first().zip(course.last()).filter(|(first, last)| first.at < last.at)?;
        Some(per_second(u64::try_from(last.end - first.end).ok()?, last.at - first.at))
    }

    /// A process that `topology up` runs.
    pub(crate) fn process(&self, name: &str) -> Option<&ProcessStatus> {
        self.now.processes.iter().flat_map(|status| &status.processes).find(|process| process.record.name == name)
    }

    /// Whether every known broker is unresponsive.
    pub(crate) fn is_silent(&self) -> bool {
        let brokers = &self.pulse.brokers;
        !brokers.is_empty() && brokers.iter().all(|broker| broker.problem.is_some())
    }

    /// Restores a saved line of history. Lines must come oldest first.
    fn recall(&mut self, text: &str) {
        let Some(Moment { at, groups, series, events, .. }) =
            Moment::read(text).filter(|moment| moment.at + DAY_MS > now())
        else {
            return;
        };
        for (group, (committed, end)) in groups {
            let point = Point { at, committed, end };
            self.series.record_sparse(Key::new(Metric::Lag, &group), at, units::float(point.lag().unsigned_abs()));
            self.groups.entry(group.into_owned()).or_default().history.recall(point);
        }
        for (metric, values) in series {
            for (subject, value) in values {
                self.series.record_sparse(Key::new(metric, &subject), at, value.into());
            }
        }
        for event in events {
            self.events.add(event);
        }
        self.kept = at;
    }

    /// Takes a sample, and returns a line of history if one is due.
    pub(crate) fn see(&mut self, now: Now) -> Option<String> {
        let at = self::now();
        self.see_unread(at, &now.written);
        events::changes(at, &self.now, &now).for_each(|event| self.events.add(event));
        if let Ok(comparison) = &self.comparison {
            self.throughput.see_offsets(&mut self.series, at, &now, &comparison.observed);
        }
        self.now = Arc::new(now);
        let groups = self.now.groups.as_ref().ok()?;
        self.groups.values_mut().for_each(|followed| followed.index = None);
        for (index, status) in groups.iter().enumerate() {
            let followed = match self.groups.get_mut(&status.group) {
                Some(followed) => followed,
                None => self.groups.entry(status.group.clone()).or_default(),
            };
            followed.history.add(at, status, &self.now.delayed);
            followed.verdict = followed.history.verdict(status);
            followed.index = Some(index);
            // The lag of some partitions only would look like a drop.
            let is_complete = status.problem.is_none() && status.partitions.iter().all(|found| found.end.is_some());
            if let Some(lag) = status.lag.filter(|_| is_complete) {
                let age = followed.history.age().map_or(0, |age| age.milliseconds);
                self.series.record(Key::new(Metric::Lag, &status.group), at, units::float(lag));
                self.series.record(Key::new(Metric::TimeLag, &status.group), at, units::float(age) / 1000.0);
            }
        }
        // The groups of an unavailable coordinator reappear with it.
        self.groups.retain(|_, followed| followed.index.is_some() || followed.history.is_of_today(at));
        if at < self.kept + SPARSE_MS {
            return None;
        }
        let points = self.groups.iter().filter_map(|(name, followed)| Some((name, followed.history.at(at)?)));
        let mut moment = Moment::new(at, points.map(|(name, point)| (name.as_str(), (point.committed, point.end))));
        let since = self.kept.max(at - 2 * SPARSE_MS);
        // The lag follows from the offsets of the groups.
        for (key, value) in self.series.summaries(since).filter(|(key, _)| key.metric != Metric::Lag) {
            moment.series.entry(key.metric).or_default().insert((*key.subject).into(), value);
        }
        moment.events = self.events.since(self.kept).cloned().collect();
        if moment.groups.is_empty() && moment.series.is_empty() {
            return None;
        }
        let line = moment.text();
        self.series.expire(at);
        self.kept = at;
        Some(line)
    }

    /// Takes the sizes and end offsets of all partitions.
    pub(crate) fn see_layout(&mut self, layout: &Layout) {
        self.throughput.see_layout(&mut self.series, now(), layout);
    }

    fn see_unread(&mut self, at: u64, written: &BTreeMap<String, i64>) {
        self.unread.retain(|topic, _| written.contains_key(topic));
        for (topic, end) in written {
            let course = self.unread.entry(topic.clone()).or_default();
            course.add(Point { at, committed: 0, end: *end });
            course.forget_before(at.saturating_sub(WINDOW_MS));
        }
    }
}

/// In milliseconds since 1970.
pub(crate) fn now() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX)
}

/// A system and its latest poll results.
pub(crate) struct Watch {
    pub(crate) system: Box<dyn System>,
    seen: Mutex<Seen>,
    /// The time of the last request.
    asked: Mutex<Instant>,
}

impl std::fmt::Debug for Watch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

impl Watch {
    /// Polls once, and then in the background until the watch is dropped.
    pub(crate) fn begin(system: Box<dyn System>) -> Arc<Self> {
        let mut seen = Seen::new(system.compare());
        system.recall(&mut |moment| seen.recall(moment));
        let watch = Arc::new(Self { system, seen: Mutex::new(seen), asked: Mutex::new(Instant::now()) });
        watch.look();
        repeat(&watch, LOOK, Self::look);
        watch.scrape();
        repeat(&watch, SCRAPE, Self::scrape);
        repeat(&watch, FEEL, |watch| {
            let pulse = watch.system.pulse();
            watch.lock().pulse = pulse;
            Duration::ZERO
        });
        repeat(&watch, COMPARE, |watch| {
            let begun = Instant::now();
            let comparison = watch.system.compare().map(Arc::new);
            watch.lock().comparison = comparison;
            begun.elapsed()
        });
        repeat(&watch, DEAD_LETTERS, |watch| {
            let begun = Instant::now();
            let queues = watch.system.dead_letters().ok();
            let mut seen = watch.lock();
            seen.has_more_dead_letters = queues.iter().flatten().any(|queue| !queue.is_whole);
            seen.dead_letters = queues.map(|queues| queues.iter().map(|queue| queue.waiting).sum());
            begun.elapsed()
        });
        repeat(&watch, APPLIES, Self::mark_applies);
        watch
    }

    fn mark_applies(&self) -> Duration {
        let begun = Instant::now();
        let applies = self.system.applies().unwrap_or_default();
        let events = &mut self.lock().events;
        for apply in applies.into_iter().filter(|apply| apply.at_ms + DAY_MS > now()) {
            events.add(Event {
                at_ms: apply.at_ms,
                kind: EventKind::Apply,
                subject: String::new(),
                text: apply.summary,
            });
        }
        begun.elapsed()
    }

    fn scrape(&self) -> Duration {
        let (topology, scrapes) = (self.system.topology(), self.system.scrape());
        let Seen { instances, events, series, .. } = &mut *self.lock();
        instances.update(scrapes, events);
        if let Some(topology) = topology {
            instances.record(&topology, series, now());
        }
        Duration::ZERO
    }

    fn look(&self) -> Duration {
        let now = self.system.now();
        let took = now.took;
        let kept = self.lock().see(now);
        if let Some(moment) = kept {
            self.system.remember(&moment);
        }
        took
    }

    /// The polled state, for a request.
    pub(crate) fn seen(&self) -> MutexGuard<'_, Seen> {
        *self.asked.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
        self.lock()
    }

    /// Whether a page was requested recently.
    pub(crate) fn is_attended(&self) -> bool {
        self.asked.lock().unwrap_or_else(PoisonError::into_inner).elapsed() < ATTENTION
    }

    /// The polled state, for a background task.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs blocking work on a detached thread, so that it does not delay shutdown.
pub(crate) async fn apart<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (done, finished) = oneshot::channel();
    thread::spawn(move || drop(done.send(work())));
    finished.await.expect("the thread sends what it has done, unless it panics")
}

/// Repeats a poll. It returns how long the cluster took, which determines the next interval.
fn repeat(watch: &Arc<Watch>, rhythm: Rhythm, look: fn(&Watch) -> Duration) {
    let watch = Arc::downgrade(watch);
    thread::spawn(move || {
        let (mut pause, mut begun) = (rhythm.every, Instant::now());
        loop {
            thread::sleep(pause);
            let Some(watch) = watch.upgrade() else { break };
            if !watch.is_attended() && begun.elapsed() < rhythm.unseen {
                continue;
            }
            begun = Instant::now();
            pause = rhythm.every.max((look(&watch) * REST).min(rhythm.longest));
        }
    });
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
        let nothing = || Seen::new(Err("nobody looks".to_owned()));
        let mut before = nothing();
        let kept = before.see(Now::of(vec![status.clone()])).expect("the first look is kept");
        assert_eq!(before.see(Now::of(vec![status.clone()])), None);
        let mut after = nothing();
        for line in ["{\"version\":1,\"at\":17", "{\"version\":2}", &kept] {
            after.recall(line);
        }
        let points = |seen: &Seen| seen.history(&status.group).day().points().collect::<Vec<_>>();
        assert!(points(&after).len() == 1 && points(&after) == points(&before));
        assert_eq!((after.verdict(&status.group), before.verdict(&status.group)), (Verdict::Unknown, Verdict::Stopped));
    }
}
