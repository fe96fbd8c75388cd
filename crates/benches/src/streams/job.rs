//! The benchmark jobs. Each runs both as a generated service and in Kafka Streams.

/// A flow of `streams/topology.yaml`, and its equivalent in Kafka Streams.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Job {
    /// The name of the service.
    pub(crate) name: &'static str,
    /// The name of the job in `Jobs.java`.
    pub(crate) peer: &'static str,
    /// The `processing.guarantee` values to run Kafka Streams with: the service's own guarantee and, for stateful jobs,
    /// also the cheaper `at_least_once`.
    pub(crate) guarantees: &'static [&'static str],
    pub(crate) inputs: &'static [&'static str],
    pub(crate) output: &'static str,
    /// The number of records in the first input. Throughput is computed from this number.
    pub(crate) records: u32,
    /// The total number of records in all inputs.
    pub(crate) input_records: u32,
    /// The total number of records that Kafka Streams processes, including those of repartition topics.
    pub(crate) peer_records: u32,
    pub(crate) outcome: Outcome,
}

/// Which part of the output must be the same for the generated service and for Kafka Streams.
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

const EXACTLY_ONCE: &str = "exactly_once_v2";
const AT_LEAST_ONCE: &str = "at_least_once";

impl Job {
    /// The heaviest jobs come last, because the broker is slow until its JIT compiler has warmed up.
    pub(crate) const ALL: [Self; 6] = [
        Self {
            name: "filter",
            peer: "filter",
            guarantees: &[AT_LEAST_ONCE],
            inputs: &["events"],
            output: "filtered",
            records: EVENTS,
            input_records: EVENTS,
            peer_records: EVENTS,
            outcome: Outcome::Records,
        },
        Self {
            name: "filter-exactly",
            peer: "filter",
            guarantees: &[EXACTLY_ONCE],
            inputs: &["events"],
            output: "filtered-exactly",
            records: EVENTS,
            input_records: EVENTS,
            peer_records: EVENTS,
            outcome: Outcome::Records,
        },
        Self {
            name: "join",
            peer: "join",
            guarantees: &[EXACTLY_ONCE, AT_LEAST_ONCE],
            inputs: &["orders", "users"],
            output: "sold",
            records: ORDERS,
            input_records: ORDERS + USERS,
            peer_records: ORDERS + USERS,
            outcome: Outcome::Records,
        },
        Self {
            name: "tumbling",
            peer: "tumbling",
            guarantees: &[EXACTLY_ONCE, AT_LEAST_ONCE],
            inputs: &["readings"],
            output: "sums",
            records: READINGS,
            input_records: READINGS,
            peer_records: READINGS,
            outcome: Outcome::LastOfMinute,
        },
        Self {
            name: REKEYED,
            peer: "rekeyed",
            guarantees: &[EXACTLY_ONCE, AT_LEAST_ONCE],
            inputs: &["readings"],
            output: "regrouped",
            records: READINGS,
            input_records: READINGS,
            peer_records: 2 * READINGS,
            outcome: Outcome::LastOfMinute,
        },
        Self {
            name: "wordcount",
            peer: "wordcount",
            guarantees: &[EXACTLY_ONCE, AT_LEAST_ONCE],
            inputs: &["lines"],
            output: "words",
            records: LINES,
            input_records: LINES,
            peer_records: LINES * (1 + WORDS),
            outcome: Outcome::LastOfKey,
        },
    ];

    /// The same job with another number of records in its first input.
    pub(crate) fn with_records(self, records: u32) -> Self {
        let table_records = self.input_records - self.records;
        let peer_records = (self.peer_records - table_records) / self.records * records + table_records;
        Self { records, input_records: records + table_records, peer_records, ..self }
    }
}
