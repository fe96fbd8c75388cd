//! Tests of processors: what comes in, and what is to come out.
//!
//! Values are data as the manifest has them, each part with its place. Whether they fit the schemas of their topics is for
//! whoever writes their bytes to say, at those places.

use std::time::Duration;

use serde_json::{Map, Number, Value};

use super::TopicId;
use crate::source::{Location, Spanned};

/// The code of findings about values of tests that do not fit their topics.
pub const MISFIT: &str = "test::value";

/// The code of findings about tests that fail.
pub const FAILED: &str = "test::failed";

/// The code of findings about tests that pass only if every topic has one partition.
pub const NEEDS_ONE_PARTITION: &str = "test::needs-one-partition";

/// One test of a processor.
#[derive(Clone, Debug)]
pub struct Test {
    /// What it claims, in the words of the manifest.
    pub name: Spanned<String>,
    /// What happens, one after the other.
    pub given: Vec<Spanned<Step>>,
    /// What topics have at the end. Others are not looked at.
    pub expected: Vec<(Spanned<TopicId>, Expected)>,
    /// All dead letters at the end, where the test says anything about them.
    pub dead_letters: Option<Spanned<Vec<DeadLetter>>>,
    /// All commands that the aggregate is to refuse, where the test says anything about them.
    pub rejected: Option<Spanned<Vec<DeadLetter>>>,
    /// How many partitions topics have, where the test says so. Default: as declared.
    pub partitions: Option<TestPartitions>,
    /// Whether the records up to each `wait` or `crash` are all in their topics before the first of them is processed.
    pub is_backlog: bool,
}

/// How many partitions topics have in a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestPartitions {
    /// One each, so that all keys share one task.
    One,
    /// As many as on a cluster.
    Declared,
}

/// Something that happens in a test.
#[derive(Clone, Debug)]
pub enum Step {
    /// A record comes.
    Record(GivenRecord),
    /// Time passes without one.
    Wait(Duration),
    /// The process ends between two records, and another one starts.
    Crash,
}

/// A record that a processor reads.
#[derive(Clone, Debug)]
pub struct GivenRecord {
    /// Its topic, which the processor reads.
    pub topic: Spanned<TopicId>,
    /// The partition that the test names for it, or 0.
    pub partition: i32,
    /// Whether the test names its partition. Otherwise its key decides, as it does for a producer.
    pub names_partition: bool,
    /// Its time, in milliseconds since 1970. Default: that of the test by then.
    pub at: i64,
    /// Its key; none where the topic has no keys.
    pub key: Option<Datum>,
    /// Its value; a null is a tombstone.
    pub value: Datum,
    /// Its headers, each a name and a text.
    pub headers: Vec<(String, String)>,
}

/// What a topic has at the end of a test.
#[derive(Clone, Debug)]
pub enum Expected {
    /// These records and no others, those of each key in their order.
    Records(Vec<ExpectedRecord>),
    /// The last value of each of these keys; null where there is none.
    Table(Vec<(Spanned<String>, Datum)>),
}

/// A record that a processor is to write. What it leaves out is not compared.
#[derive(Clone, Debug)]
pub struct ExpectedRecord {
    /// Where it is written.
    pub location: Location,
    /// Its key; none where the topic has no keys.
    pub key: Option<Datum>,
    /// Its value, or some of its fields.
    pub value: Option<Datum>,
    /// Its time, in milliseconds since 1970.
    pub at: Option<Spanned<i64>>,
    /// Some of its headers, each a name and a text.
    pub headers: Vec<(String, String)>,
}

/// A record that a processor is to give up, or a command that it is to refuse.
#[derive(Clone, Debug)]
pub struct DeadLetter {
    /// The topic that it was read from.
    pub topic: Spanned<TopicId>,
    /// What it is.
    pub record: ExpectedRecord,
    /// A part of the reason.
    pub error: Option<Spanned<String>>,
}

/// A value of YAML.
#[derive(Clone, Debug)]
pub struct Datum {
    /// Where it is written; for a list or a mapping, where its key is.
    pub location: Location,
    /// What it is.
    pub kind: DatumKind,
}

/// What a [`Datum`] is.
#[derive(Clone, Debug)]
pub enum DatumKind {
    /// Nothing.
    Null,
    /// A text; without quotes it may be a number, `true` or `false`.
    Scalar {
        /// The text.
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
    /// When tests begin: 2026-01-01T00:00:00Z, in milliseconds since 1970. Windows of every length that divides a week begin
    /// then too.
    pub const START: i64 = 1_767_225_600_000;

    /// Whether it says nothing about partitions, and so may have been written when tests ran on one.
    pub fn ignores_partitions(&self) -> bool {
        let names_partition =
            |step: &Spanned<Step>| matches!(&step.value, Step::Record(record) if record.names_partition);
        self.partitions.is_none() && !self.is_backlog && !self.given.iter().any(names_partition)
    }
}

impl Datum {
    /// The same as JSON.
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

    /// The text of a scalar, with quotes or without.
    pub fn text(&self) -> Option<&str> {
        match &self.kind {
            DatumKind::Scalar { text, .. } => Some(text),
            DatumKind::Null | DatumKind::List(_) | DatumKind::Mapping(_) => None,
        }
    }

    /// Where a part of it is written, such as `items[2].price`; what is not there is missing from the part around it.
    pub fn locate(&self, part: &str) -> Location {
        let part = part.strip_prefix('.').unwrap_or(part);
        match &self.kind {
            DatumKind::List(items) => {
                // JSON Schema counts items as if they were names.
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
                    // The name may be what is wrong.
                    (DatumKind::Scalar { .. }, _) => name.location.to(value.location),
                    (_, "") => name.location,
                    _ => value.locate(rest),
                })
            }
            DatumKind::Null | DatumKind::Scalar { .. } => self.location,
        }
    }
}

/// A scalar without quotes.
fn plain(text: &str) -> Value {
    match text {
        "true" => true.into(),
        "false" => false.into(),
        _ => text.parse::<Number>().map_or_else(|_| text.into(), Value::Number),
    }
}
