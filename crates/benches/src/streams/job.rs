//! What both sides are given to do.

/// A flow of `streams/topology.yaml`, and what Kafka Streams does instead.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Job {
    /// The service.
    pub(crate) name: &'static str,
    /// What `Jobs.java` calls it.
    pub(crate) peer: &'static str,
    /// What Kafka Streams promises: the same as the service, and where that is more than it is asked for, less as well.
    pub(crate) guarantees: &'static [&'static str],
    pub(crate) inputs: &'static [&'static str],
    pub(crate) output: &'static str,
    /// How many records are counted: those of the first input.
    pub(crate) records: u32,
    /// How many records the inputs have.
    pub(crate) given: u32,
    /// How many records Kafka Streams reads in all, those of the topics in between too.
    pub(crate) read: u32,
    pub(crate) outcome: Outcome,
}

/// What has to be equal at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Every record of the output.
    Records,
    /// The last value of each key.
    LastOfKey,
    /// The last value of each key in each minute.
    LastOfMinute,
}

pub(crate) const LINES: u32 = 500_000;
pub(crate) const WORDS: u32 = 8;
pub(crate) const READINGS: u32 = 1_000_000;
pub(crate) const ORDERS: u32 = 1_000_000;
pub(crate) const USERS: u32 = 100_000;
pub(crate) const EVENTS: u32 = 1_000_000;
pub(crate) const MEMBERS: u32 = 10_000_000;
pub(crate) const COMMANDS: u32 = 2_000_000;
pub(crate) const OWNERS: u32 = 1_000_000;
pub(crate) const HISTORY: u32 = 10_000_000;

/// The job with a window downstream of `key_by`.
pub(crate) const REKEYED: &str = "rekeyed";

const ONCE: &str = "exactly_once_v2";
const AT_LEAST_ONCE: &str = "at_least_once";

impl Job {
    /// The heaviest come last: a broker is slow until it has compiled what it does.
    pub(crate) const ALL: [Self; 6] = [
        Self {
            name: "filter",
            peer: "filter",
            guarantees: &[AT_LEAST_ONCE],
            inputs: &["events"],
            output: "chosen",
            records: EVENTS,
            given: EVENTS,
            read: EVENTS,
            outcome: Outcome::Records,
        },
        Self {
            name: "filter-exactly",
            peer: "filter",
            guarantees: &[ONCE],
            inputs: &["events"],
            output: "exact",
            records: EVENTS,
            given: EVENTS,
            read: EVENTS,
            outcome: Outcome::Records,
        },
        Self {
            name: "join",
            peer: "join",
            guarantees: &[ONCE, AT_LEAST_ONCE],
            inputs: &["orders", "users"],
            output: "sold",
            records: ORDERS,
            given: ORDERS + USERS,
            read: ORDERS + USERS,
            outcome: Outcome::Records,
        },
        Self {
            name: "tumbling",
            peer: "tumbling",
            guarantees: &[ONCE, AT_LEAST_ONCE],
            inputs: &["readings"],
            output: "sums",
            records: READINGS,
            given: READINGS,
            read: READINGS,
            outcome: Outcome::LastOfMinute,
        },
        Self {
            name: REKEYED,
            peer: "rekeyed",
            guarantees: &[ONCE, AT_LEAST_ONCE],
            inputs: &["readings"],
            output: "regrouped",
            records: READINGS,
            given: READINGS,
            read: 2 * READINGS,
            outcome: Outcome::LastOfMinute,
        },
        Self {
            name: "wordcount",
            peer: "wordcount",
            guarantees: &[ONCE, AT_LEAST_ONCE],
            inputs: &["lines"],
            output: "words",
            records: LINES,
            given: LINES,
            read: LINES * (1 + WORDS),
            outcome: Outcome::LastOfKey,
        },
    ];
}
