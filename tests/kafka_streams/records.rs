//! The input and output records of these tests, and a generator of random input.

use std::fmt;

use runtime::Topic;
use runtime::format::{Nullable, Utf8};

/// A topic with string keys and nullable string values.
pub(crate) type StringTopic = Topic<Utf8, Nullable<Utf8>>;

pub(crate) const LEFT: StringTopic = Topic::new("left");
pub(crate) const RIGHT: StringTopic = Topic::new("right");
pub(crate) const OUT: StringTopic = Topic::new("out");

/// A record of `left` or `right`.
#[derive(Clone)]
pub(crate) struct InputRecord {
    pub(crate) topic: &'static str,
    pub(crate) key: String,
    pub(crate) value: Option<String>,
    pub(crate) time: i64,
}

/// A record of `out`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OutputRecord {
    pub(crate) key: String,
    pub(crate) value: Option<String>,
    pub(crate) time: i64,
}

impl fmt::Debug for InputRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}={} at {}", self.topic, self.key, self.value.as_deref().unwrap_or("null"), self.time)
    }
}

impl fmt::Debug for OutputRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={} at {}", self.key, self.value.as_deref().unwrap_or("null"), self.time)
    }
}

/// The parameters of a random input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InputSpec {
    pub(crate) topics: &'static [&'static str],
    pub(crate) keys: &'static [&'static str],
    /// The maximum lateness of a record, in milliseconds behind the latest timestamp.
    pub(crate) late: i64,
    /// The maximum time between two records, in milliseconds, apart from occasional gaps.
    pub(crate) step: i64,
    /// How many records in ten have a null value.
    pub(crate) nulls: u8,
    /// The numbers of records that are processed and committed together. The flow runs once for each.
    pub(crate) batch_sizes: &'static [usize],
    pub(crate) value: fn(&mut fastrand::Rng, usize) -> String,
}

impl Default for InputSpec {
    fn default() -> Self {
        Self {
            topics: &["left"],
            keys: &["a", "b", "ab"],
            late: 15,
            step: 8,
            nulls: 0,
            batch_sizes: &[1, 7],
            value: letter,
        }
    }
}

/// A value that cycles through the 26 letters.
pub(crate) fn letter(_: &mut fastrand::Rng, number: usize) -> String {
    char::from(b'a' + u8::try_from(number % 26).expect("the remainder fits")).to_string()
}

pub(crate) fn digit(random: &mut fastrand::Rng, _: usize) -> String {
    random.u8(0..10).to_string()
}

impl InputSpec {
    pub(crate) fn records(self, seed: u64) -> Vec<InputRecord> {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut now = random.i64(0..30);
        let record = |number| {
            // Most records are in order, some have the same timestamp, and occasionally there is a gap.
            now += if random.u8(0..12) == 0 { random.i64(0..8 * self.step) } else { random.i64(0..=self.step) };
            let behind = if random.bool() { 0 } else { random.i64(0..=self.late) };
            InputRecord {
                topic: self.topics[random.usize(0..self.topics.len())],
                key: self.keys[random.usize(0..self.keys.len())].to_owned(),
                value: (random.u8(0..10) >= self.nulls).then(|| (self.value)(&mut random, number)),
                time: (now - behind).max(0),
            }
        };
        (0..60).map(record).collect()
    }
}
