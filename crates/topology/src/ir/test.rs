//! The manifest tests of processors: input records and expected output.
//!
//! Values are stored as written, each part with its location. The test runner validates them against the schemas of
//! their topics when it serializes them, and reports errors at those locations.

use std::time::Duration;

use serde_json::{Map, Number, Value};

use super::{StageId, TopicId};
use crate::source::{Location, Spanned};

/// The code for a test value that does not match the schema of its topic.
pub const VALUE_MISMATCH: &str = "test::value";

/// The code of findings about tests that fail.
pub const FAILED: &str = "test::failed";

/// The code of findings about tests that pass only if every topic has one partition.
pub const NEEDS_ONE_PARTITION: &str = "test::needs-one-partition";

/// One test of a processor.
#[derive(Clone, Debug, PartialEq)]
pub struct Test {
    /// The name of the test.
    pub name: Spanned<String>,
    /// The steps, in order.
    pub given: Vec<Spanned<Step>>,
    /// The expected contents of topics at the end. Other topics are not checked.
    pub expected: Vec<(Spanned<TopicId>, Expected)>,
    /// All expected dead letters, if the test checks them.
    pub dead_letters: Option<Spanned<Vec<DeadLetter>>>,
    /// All commands that the aggregate is expected to reject, if the test checks them.
    pub rejected: Option<Spanned<Vec<DeadLetter>>>,
    /// The partitioning mode, if the test sets one. Default: as declared.
    pub partitions: Option<TestPartitions>,
    /// Whether the input is a backlog: all records up to the next `wait` or `crash` are written before the first is
    /// processed.
    pub is_backlog: bool,
}

/// The answer that a test gives in place of some calls of an `enrich` stage.
#[derive(Clone, Debug, PartialEq)]
pub struct Stub {
    /// The stage.
    pub stage: StageId,
    /// The key of the records that it answers; `None` for any key.
    pub key: Option<Datum>,
    /// The value that the call returns, or the reason why it fails.
    pub answer: Result<Datum, String>,
}

/// The partition count of topics in a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestPartitions {
    /// One each, so that all keys share one task.
    One,
    /// As many as on a cluster.
    Declared,
}

/// A step of a test.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// A record arrives.
    Record(GivenRecord),
    /// Time passes without records.
    Wait(Duration),
    /// The process crashes between two records, and restarts.
    Crash,
}

/// An input record of a test.
#[derive(Clone, Debug, PartialEq)]
pub struct GivenRecord {
    /// Its topic, which the processor reads.
    pub topic: Spanned<TopicId>,
    /// The partition that the test names for it, or 0.
    pub partition: i32,
    /// Whether the test specifies the partition. If not, the key determines the partition, as it does for a producer.
    pub names_partition: bool,
    /// Its timestamp, in epoch milliseconds. Default: the current time of the test.
    pub at: i64,
    /// Its key; `None` if the topic has no keys.
    pub key: Option<Datum>,
    /// Its value; a null is a tombstone.
    pub value: Datum,
    /// Its headers, as names and string values.
    pub headers: Vec<(String, String)>,
}

/// The expected contents of a topic at the end of a test.
#[derive(Clone, Debug, PartialEq)]
pub enum Expected {
    /// Exactly these records, in order for each key.
    Records(Vec<ExpectedRecord>),
    /// The last value of each listed key; null if the key must have no value.
    Table(Vec<(Spanned<String>, Datum)>),
}

/// An expected output record. Omitted parts are not compared.
#[derive(Clone, Debug, PartialEq)]
pub struct ExpectedRecord {
    /// Its source location.
    pub location: Location,
    /// Its key; `None` if the topic has no keys.
    pub key: Option<Datum>,
    /// Its value, or the subset of its fields to compare.
    pub value: Option<Datum>,
    /// Its timestamp, in epoch milliseconds.
    pub at: Option<Spanned<i64>>,
    /// The headers to compare, as names and string values. Other headers are ignored.
    pub headers: Vec<(String, String)>,
}

/// A record that is expected to be dead-lettered, or a command that is expected to be rejected.
#[derive(Clone, Debug, PartialEq)]
pub struct DeadLetter {
    /// The topic that it was read from.
    pub topic: Spanned<TopicId>,
    /// The record.
    pub record: ExpectedRecord,
    /// A substring of the reason.
    pub error: Option<Spanned<String>>,
}

/// A YAML value.
#[derive(Clone, Debug, PartialEq)]
pub struct Datum {
    /// Its source location; for a list or a mapping, that of its key.
    pub location: Location,
    /// Its content.
    pub kind: DatumKind,
}

/// The content of a [`Datum`].
#[derive(Clone, Debug, PartialEq)]
pub enum DatumKind {
    /// Null.
    Null,
    /// A scalar. If it is unquoted, it may be a number, `true` or `false`.
    Scalar {
        /// The content of the scalar.
        text: String,
        /// Whether it is written without quotes.
        is_plain: bool,
    },
    /// Values in order.
    List(Vec<Datum>),
    /// Values by name.
    Mapping(Vec<(Spanned<String>, Datum)>),
}

impl Test {
    /// The start time of tests: 2026-01-01T00:00:00Z, in epoch milliseconds. It is a window boundary for every window
    /// size that divides a week.
    pub const START: i64 = 1_767_225_600_000;

    /// Whether the test specifies nothing about partitions. Such a test may have been written for an earlier release,
    /// in which tests ran on one partition.
    pub fn ignores_partitions(&self) -> bool {
        let names_partition =
            |step: &Spanned<Step>| matches!(&step.value, Step::Record(record) if record.names_partition);
        self.partitions.is_none() && !self.is_backlog && !self.given.iter().any(names_partition)
    }
}

impl Datum {
    /// Converts the value to JSON.
    pub fn to_json(&self) -> Value {
        match &self.kind {
            DatumKind::Null => Value::Null,
            DatumKind::Scalar { text, is_plain: true } => plain(text),
            DatumKind::Scalar { text, is_plain: false } => text.as_str().into(),
            DatumKind::List(items) => items.iter().map(Self::to_json).collect(),
            DatumKind::Mapping(members) => {
                let members = members.iter().map(|(name, value)| (name.value.clone(), value.to_json()));
                Value::Object(members.collect::<Map<_, _>>())
            }
        }
    }

    /// The content of a scalar, quoted or not.
    pub fn text(&self) -> Option<&str> {
        match &self.kind {
            DatumKind::Scalar { text, .. } => Some(text),
            DatumKind::Null | DatumKind::List(_) | DatumKind::Mapping(_) => None,
        }
    }

    /// The location of a part such as `items[2].price`, or of the nearest enclosing part if it is missing.
    pub fn locate(&self, part: &str) -> Location {
        let part = part.strip_prefix('.').unwrap_or(part);
        match &self.kind {
            DatumKind::List(items) => {
                // Accept `.2` as well as `[2]`, because JSON Schema paths write array indexes like property names.
                let part = part.strip_prefix('[').unwrap_or(part);
                let (index, rest) =
                    part.split_at(part.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(part.len()));
                let item = index.parse::<usize>().ok().and_then(|index| items.get(index));
                let found = item.map(|item| (item, rest.strip_prefix(']').unwrap_or(rest)));
                found.map_or(self.location, |(item, rest)| item.locate(rest))
            }
            DatumKind::Mapping(members) => {
                let rest =
                    |name: &str| part.strip_prefix(name).filter(|rest| matches!(rest.get(..1), None | Some("." | "[")));
                let found = members.iter().find_map(|(name, value)| Some((name, value, rest(&name.value)?)));
                found.map_or(self.location, |(name, value, rest)| match (&value.kind, rest) {
                    // The error may be in the name, so the location includes it.
                    (DatumKind::Scalar { .. }, _) => name.location.to(value.location),
                    (_, "") => name.location,
                    _ => value.locate(rest),
                })
            }
            DatumKind::Null | DatumKind::Scalar { .. } => self.location,
        }
    }
}

/// Converts an unquoted scalar to a JSON boolean, number or string.
fn plain(text: &str) -> Value {
    match text {
        "true" => true.into(),
        "false" => false.into(),
        _ => text.parse::<Number>().map_or_else(|_| text.into(), Value::Number),
    }
}
