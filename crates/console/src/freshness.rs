//! When each kind of polled data was measured, whether it is stale, and when it is polled next.
//!
//! A measurement is dated to the start of its poll, and its age is computed for each request. Data therefore ages
//! whether its next poll is slow, hangs or never starts. This module runs no poll; see `poller`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::Serialize;

use crate::clock::now;
use crate::units;

/// The console is idle after this long without a request.
const IDLE_AFTER: Duration = Duration::from_secs(30);

/// While a poll has run for longer than this, the result of the previous one is stale.
const POLL_DEADLINE: Duration = Duration::from_secs(10);

/// How long polls do not back off after a broker has failed or returned. Leaders and ISRs change many seconds later.
const SETTLING_TIME: Duration = Duration::from_mins(1);

/// The longest back-off of an idle console.
const MAX_IDLE_BACKOFF: Duration = Duration::from_mins(5);

/// How long a poll of every partition waits for another such poll, so that their responses are not in memory together.
const TURN: Duration = Duration::from_secs(1);

/// A kind of polled data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// Which brokers respond.
    Liveness,
    /// The topics and the registry, compared with the manifest.
    Comparison,
    /// The replicas, offsets and sizes of all partitions.
    Layout,
    /// The consumer groups and the processes.
    Groups,
    DeadLetters,
    /// The metrics of service instances.
    Services,
    /// The run history, which supplies the apply markers of charts.
    Applies,
    /// The status of connectors and their tasks.
    Connectors,
}

/// The timing of a poll, in seconds.
struct Timing {
    /// The shortest pause while a page is open.
    active: u64,
    /// The longest pause while a page is open.
    max: u64,
    /// The shortest pause while the console is idle.
    idle: u64,
    /// The age from which a result is stale.
    max_age: u64,
}

impl Source {
    pub(crate) const ALL: [Self; 8] = [
        Self::Liveness,
        Self::Comparison,
        Self::Layout,
        Self::Groups,
        Self::DeadLetters,
        Self::Services,
        Self::Applies,
        Self::Connectors,
    ];

    /// The name in JSON and in metric labels.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Liveness => "liveness",
            Self::Comparison => "comparison",
            Self::Layout => "layout",
            Self::Groups => "groups",
            Self::DeadLetters => "dead_letters",
            Self::Services => "services",
            Self::Applies => "applies",
            Self::Connectors => "connectors",
        }
    }

    /// What the source provides, as a plural noun phrase that starts a sentence.
    fn figures(self) -> &'static str {
        match self {
            Self::Liveness => "The states of brokers",
            Self::Comparison => "Topics and drift",
            Self::Layout => "Replicas and sizes",
            Self::Groups => "Consumer groups and processes",
            Self::DeadLetters => "Dead letters",
            Self::Services => "The metrics of services",
            Self::Applies => "Applies",
            Self::Connectors => "The states of connectors",
        }
    }

    fn timing(self) -> Timing {
        let (active, max, idle, max_age) = match self {
            // A broker failure must be visible within three seconds.
            Self::Liveness => (1, 1, 10, 10),
            Self::Comparison => (10, 45, 60, 60),
            Self::Layout => (5, 45, 60, 60),
            Self::Groups => (2, 15, 10, 30),
            Self::DeadLetters => (5, 45, 3600, 60),
            Self::Services => (5, 5, 15, 20),
            Self::Applies => (5, 300, 300, 360),
            Self::Connectors => (2, 15, 15, 30),
        };
        Timing { active, max, idle, max_age }
    }

    /// The pause after a poll as a multiple of its duration, so that polling takes about 1 % of the brokers' time.
    fn backoff_factor(self) -> u32 {
        match self {
            Self::Liveness | Self::Services => 0,
            Self::Layout => 500,
            _ => 100,
        }
    }

    fn reads_every_partition(self) -> bool {
        matches!(self, Self::Comparison | Self::Layout | Self::Groups)
    }
}

/// How a poll ended.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Outcome {
    /// The cluster took this long to respond.
    Read(Duration),
    /// The error has replaced the previous result.
    Failed,
}

/// The age of one source at the time of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Measurement {
    #[serde(skip)]
    pub(crate) source: Source,
    /// When the last completed poll started, in milliseconds since 1970; `None` before the first one has completed.
    pub(crate) measured_at_ms: Option<u64>,
    pub(crate) age_ms: Option<u64>,
    /// Whether the data may no longer describe the present.
    pub(crate) stale: bool,
    /// Whether the last poll failed, so that its data is missing or incomplete.
    pub(crate) failed: bool,
}

impl Measurement {
    pub(crate) fn is_current(self) -> bool {
        !self.stale && !self.failed
    }

    /// The age in whole seconds, such as `45 s ago`.
    pub(crate) fn ago(self) -> Option<String> {
        Some(format!("{} ago", units::duration(self.age_ms? / 1000 * 1000)))
    }

    /// A sentence that gives the age.
    pub(crate) fn sentence(self) -> String {
        match self.ago() {
            Some(ago) => format!("{} were last read {ago}.", self.source.figures()),
            None => format!("{} have not been read yet.", self.source.figures()),
        }
    }
}

/// The state of every poll.
#[derive(Debug)]
pub(crate) struct Freshness {
    polls: BTreeMap<Source, Poll>,
    last_request: Instant,
    broker_changed_at: Option<Instant>,
}

#[derive(Debug, Default)]
struct Poll {
    last: Option<Completed>,
    /// The start of the poll in progress, also in milliseconds since 1970.
    running: Option<(Instant, u64)>,
    /// Since when a new poll is wanted, regardless of the back-off.
    wanted_since: Option<Instant>,
    /// A result is stale if its poll started before this time.
    expired_at: Option<Instant>,
    /// The durations of the last two polls. The back-off uses the shorter, so that one slow response causes none.
    durations: [Duration; 2],
}

#[derive(Clone, Copy, Debug)]
struct Completed {
    started: Instant,
    started_ms: u64,
    ended: Instant,
    has_failed: bool,
}

impl Completed {
    /// The monotonic clock stops while the machine sleeps, and the wall clock can be set back, so both are consulted.
    fn age(self) -> Duration {
        self.started.elapsed().max(Duration::from_millis(now().saturating_sub(self.started_ms)))
    }
}

impl Default for Freshness {
    fn default() -> Self {
        let start = Instant::now();
        let polls = Source::ALL.map(|source| (source, Poll { wanted_since: Some(start), ..Poll::default() }));
        Self { polls: polls.into(), last_request: start, broker_changed_at: None }
    }
}

impl Freshness {
    pub(crate) fn of(&self, source: Source) -> Measurement {
        let poll = &self.polls[&source];
        let is_overdue = poll.running.is_some_and(|(since, _)| since.elapsed() > POLL_DEADLINE);
        let is_valid = |last: Completed| {
            poll.expired_at <= Some(last.started) && last.age() <= Duration::from_secs(source.timing().max_age)
        };
        Measurement {
            source,
            measured_at_ms: poll.last.map(|last| last.started_ms),
            age_ms: poll.last.map(|last| u64::try_from(last.age().as_millis()).unwrap_or(u64::MAX)),
            stale: is_overdue || !poll.last.is_some_and(is_valid),
            failed: poll.last.is_some_and(|last| last.has_failed),
        }
    }

    /// The measurements of those of `sources` that are stale.
    pub(crate) fn stale(&self, sources: &[Source]) -> Vec<Measurement> {
        sources.iter().map(|source| self.of(*source)).filter(|measurement| measurement.stale).collect()
    }

    /// Notes a request. After an idle period it expires the old results, and returns `true`.
    pub(crate) fn note_request(&mut self) -> bool {
        let was_idle = self.is_idle();
        self.last_request = Instant::now();
        for (source, poll) in self.polls.iter_mut().filter(|_| was_idle) {
            if poll.last.is_some_and(|last| last.age() > Duration::from_secs(source.timing().active)) {
                poll.expire();
            }
        }
        was_idle
    }

    /// Notes that a broker has failed or returned. That expires everything that was read from the cluster before.
    pub(crate) fn note_broker_change(&mut self) {
        self.broker_changed_at = Some(Instant::now());
        for source in [Source::Comparison, Source::Layout, Source::Groups, Source::DeadLetters] {
            self.poll(source).expire();
        }
    }

    /// Asks for a new result if the last poll ended longer ago than `pause`. A poll in progress supplies it.
    pub(crate) fn request(&mut self, source: Source, pause: Duration) {
        let poll = self.poll(source);
        if poll.last.is_some_and(|last| last.ended.elapsed() >= pause) {
            poll.wanted_since.get_or_insert(poll.running.map_or_else(Instant::now, |(since, _)| since));
        }
    }

    /// Since when a result has been awaited; `None` if none is.
    pub(crate) fn wanted_since(&self, source: Source) -> Option<Instant> {
        self.polls[&source].wanted_since
    }

    /// The time until a poll is due.
    pub(crate) fn pause(&self, source: Source) -> Duration {
        let poll = &self.polls[&source];
        let scheduled = poll.last.filter(|_| poll.wanted_since.is_none());
        let own = scheduled.map_or(Duration::ZERO, |last| self.interval(source).saturating_sub(last.ended.elapsed()));
        let rivals =
            self.polls.iter().filter(|(other, _)| source.reads_every_partition() && other.reads_every_partition());
        rivals.filter_map(|(_, poll)| Some(TURN.saturating_sub(poll.running?.0.elapsed()))).fold(own, Duration::max)
    }

    pub(crate) fn begin(&mut self, source: Source) {
        self.poll(source).running = Some((Instant::now(), now()));
    }

    /// Ends the poll in progress, after its result was stored.
    pub(crate) fn end(&mut self, source: Source, outcome: Outcome) {
        let poll = self.poll(source);
        let Some((started, started_ms)) = poll.running.take() else { return };
        let has_failed = matches!(outcome, Outcome::Failed);
        // The duration of a failure is that of a timeout, which says nothing about the load on the brokers.
        let took = if let Outcome::Read(took) = outcome { took } else { Duration::ZERO };
        poll.durations = [took, if poll.last.is_some() { poll.durations[0] } else { took }];
        poll.last = Some(Completed { started, started_ms, ended: Instant::now(), has_failed });
        poll.wanted_since = poll.expired_at.filter(|expired_at| *expired_at > started);
    }

    fn interval(&self, source: Source) -> Duration {
        let (Timing { active, max, idle, .. }, [last, previous]) = (source.timing(), self.polls[&source].durations);
        let is_settling = self.broker_changed_at.is_some_and(|at| at.elapsed() < SETTLING_TIME);
        let backoff = if is_settling { Duration::ZERO } else { last.min(previous) * source.backoff_factor() };
        let (limited, shortest) = (backoff.min(Duration::from_secs(max)), Duration::from_secs(active));
        match source {
            _ if !self.is_idle() => limited.max(shortest),
            // The status of a group is derived from its recent history, which must have no gaps.
            Source::Groups => limited.max(Duration::from_secs(idle)),
            _ => backoff.min(MAX_IDLE_BACKOFF).max(Duration::from_secs(idle)),
        }
    }

    fn is_idle(&self) -> bool {
        self.last_request.elapsed() >= IDLE_AFTER
    }

    fn poll(&mut self, source: Source) -> &mut Poll {
        self.polls.get_mut(&source).expect("every source has an entry")
    }
}

impl Poll {
    fn expire(&mut self) {
        let now = Instant::now();
        self.expired_at = Some(now);
        self.wanted_since.get_or_insert(now);
    }
}

#[cfg(test)]
mod tests;
