//! Compares the output of a test with its expectations. Order matters only among records with the same key.

use records::partial::is_same;
use serde::Serialize;
use serde_json::Value;
use topology::internal::ir::{Datum, DeadLetter, Expected, ExpectedRecord, FailureRole, Service, Side, Test, TopicId};
use topology::source::Location;

use super::codecs::TopicCodecs;
use super::runner::{OutputRecord, RecordFailure, TestOutput};

/// An expectation that a test did not meet.
#[derive(Debug)]
pub struct Mismatch {
    /// The description.
    pub message: String,
    /// The manifest locations that it concerns, the primary one first.
    pub labels: Vec<(Location, String)>,
    /// The records that differ.
    pub diffs: Vec<RecordDiff>,
}

/// An expected record and the actual record at its position. One of them may be missing.
#[derive(Debug, Serialize)]
pub struct RecordDiff {
    /// The key.
    pub key: Value,
    /// The expected value.
    pub expected: Option<Value>,
    /// The actual value.
    #[serde(rename = "got")]
    pub actual: Option<Value>,
    /// The compared fields, if both records exist.
    #[serde(skip)]
    pub fields: Vec<FieldDiff>,
    #[serde(skip)]
    location: Option<Location>,
}

/// The comparison of one field, header or timestamp.
#[derive(Debug)]
pub struct FieldDiff {
    /// The path in the value; empty for the whole value.
    pub name: String,
    /// The expected value.
    pub expected: Value,
    /// The actual value.
    pub actual: Value,
    /// Whether the two match.
    pub is_same: bool,
}

struct ActualRecord {
    key: Value,
    value: Value,
    /// The record name of its schema.
    name: Option<String>,
    timestamp: Option<i64>,
    error: String,
    headers: Vec<(String, String)>,
}

/// The parts of a record that a test specifies.
struct Expectation<'t> {
    location: Location,
    key: Value,
    value: Option<&'t Datum>,
    at: Option<i64>,
    error: Option<&'t str>,
    headers: &'t [(String, String)],
}

/// Returns every expectation that the output does not meet.
pub(super) fn failures(service: &Service, test: &Test, output: &TestOutput, codecs: &mut TopicCodecs) -> Vec<Mismatch> {
    // A failure within a backlog has no step, because the whole backlog is acknowledged at once.
    let place = |step: &Option<usize>| step.map_or(test.name.location, |step| test.given[step].location);
    if let Some((step, RecordFailure::Stopped(reason))) = output.failures.last() {
        // Report only the stop, because any other mismatch is a consequence of it.
        let labels = vec![(place(step), reason.lines().next().unwrap_or_default().to_owned())];
        return vec![Mismatch { message: format!("a record stopped `{}`", service.name), labels, diffs: Vec::new() }];
    }
    let mut mismatches = Vec::new();
    for (topic, expected) in &test.expected {
        let name = codecs.name(topic.value).to_owned();
        let actual = output.written.iter().filter(|record| record.topic == name);
        let actual: Vec<ActualRecord> = actual.map(|record| ActualRecord::of(record, topic.value, codecs)).collect();
        let diffs = match expected {
            Expected::Records(records) => {
                let expectation = records.iter().map(|record| Expectation::of(record, topic.value, codecs)).collect();
                in_order(topic.value, expectation, actual, codecs)
            }
            Expected::Table(values) => table(topic.value, values, &actual, codecs),
        };
        mismatches.extend(Mismatch::of(format!("`{name}` is not as expected"), topic.location, diffs));
    }
    if let (Some(expected), Some(group)) = (&test.dead_letters, service.group()) {
        let name = format!("{group}{}", FailureRole::DeadLetters.suffix());
        let actual: Vec<&OutputRecord> = output.written.iter().filter(|record| record.topic == name).collect();
        let diffs = dead_letters(service, &expected.value, &actual, codecs);
        mismatches.extend(Mismatch::of("the dead letters are not as expected".to_owned(), expected.location, diffs));
    }
    if let Some(rejected) = &test.rejected {
        let diffs = commands(&rejected.value, &output.rejected, codecs);
        mismatches.extend(Mismatch::of(
            "the rejected commands are not as expected".to_owned(),
            rejected.location,
            diffs,
        ));
    }
    if let Some(first) = mismatches.first_mut() {
        // Point out the records that were skipped or dead-lettered, because they may explain the mismatch.
        first.labels.extend(output.failures.iter().map(|(step, failure)| {
            let message = match failure {
                // The runtime of an earlier release gives no reason.
                RecordFailure::Skipped(reason) if reason.is_empty() => "skipped".to_owned(),
                RecordFailure::Skipped(reason) => format!("skipped: {reason}"),
                RecordFailure::DeadLettered(reason) | RecordFailure::Stopped(reason) => {
                    format!("dead-lettered: {reason}")
                }
            };
            (place(step), message)
        }));
    }
    mismatches
}

/// Pairs the records of each key in order, and returns the pairs that differ.
fn in_order(
    topic: TopicId,
    expectation: Vec<Expectation<'_>>,
    actual: Vec<ActualRecord>,
    codecs: &mut TopicCodecs,
) -> Vec<RecordDiff> {
    let mut keys: Vec<(Value, Vec<Expectation<'_>>, Vec<ActualRecord>)> = Vec::new();
    let position = |keys: &mut Vec<(Value, Vec<_>, Vec<_>)>, key: &Value| {
        keys.iter().position(|(known, ..)| known == key).unwrap_or_else(|| {
            keys.push((key.clone(), Vec::new(), Vec::new()));
            keys.len() - 1
        })
    };
    for record in expectation {
        let at = position(&mut keys, &record.key);
        keys[at].1.push(record);
    }
    for record in actual {
        let at = position(&mut keys, &record.key);
        keys[at].2.push(record);
    }
    let mut diffs = Vec::new();
    for (key, expectation, actual) in keys {
        for index in 0..expectation.len().max(actual.len()) {
            diffs.extend(diff(topic, &key, expectation.get(index), actual.get(index), codecs));
        }
    }
    diffs
}

/// Returns the keys whose latest value is not the expected one.
fn table(
    topic: TopicId,
    values: &[(topology::source::Spanned<String>, Datum)],
    actual: &[ActualRecord],
    codecs: &mut TopicCodecs,
) -> Vec<RecordDiff> {
    let mut diffs = Vec::new();
    for (name, value) in values {
        let key = codecs.key(topic, &name.value).unwrap_or_default();
        let key = codecs.normalize(topic, Side::Key, &key);
        let last = actual.iter().rev().find(|record| record.key == key).filter(|record| !record.value.is_null());
        let expectation = Expectation {
            location: name.location,
            key: key.clone(),
            value: Some(value),
            at: None,
            error: None,
            headers: &[],
        };
        let is_absent = codecs.value(topic, Side::Value, value).is_null();
        if !(is_absent && last.is_none()) {
            diffs.extend(diff(topic, &key, Some(&expectation), last, codecs));
        }
    }
    diffs
}

fn dead_letters(
    service: &Service,
    expected: &[DeadLetter],
    actual: &[&OutputRecord],
    codecs: &mut TopicCodecs,
) -> Vec<RecordDiff> {
    let mut topics: Vec<TopicId> = service.reads().map(|topic| topic.value).collect();
    topics.sort_unstable();
    topics.dedup();
    let mut diffs = Vec::new();
    for topic in topics {
        let expectation = expected.iter().filter(|entry| entry.topic.value == topic).map(|entry| Expectation {
            error: entry.error.as_ref().map(|error| error.value.as_str()),
            ..Expectation::of(&entry.record, topic, codecs)
        });
        let expectation = expectation.collect();
        let name = codecs.name(topic).to_owned();
        let actual = actual.iter().filter(|record| record.header("topology-topic") == name);
        let actual = actual.map(|record| ActualRecord::of(record, topic, codecs)).collect();
        diffs.extend(in_order(topic, expectation, actual, codecs));
    }
    diffs
}

/// Compares the rejected commands, which all come from one topic.
fn commands(expected: &[DeadLetter], actual: &[(OutputRecord, String)], codecs: &mut TopicCodecs) -> Vec<RecordDiff> {
    let Some(topic) = expected.first().map(|first| first.topic.value) else {
        // No rejections are expected, so the topic for decoding them is unknown.
        let diff = |(_, reason): &(OutputRecord, String)| RecordDiff {
            key: Value::Null,
            expected: None,
            actual: Some(reason.as_str().into()),
            fields: Vec::new(),
            location: None,
        };
        return actual.iter().map(diff).collect();
    };
    let expectation = expected.iter().map(|entry| Expectation {
        error: entry.error.as_ref().map(|error| error.value.as_str()),
        ..Expectation::of(&entry.record, topic, codecs)
    });
    let expectation = expectation.collect();
    let actual = actual
        .iter()
        .map(|(record, reason)| ActualRecord { error: reason.clone(), ..ActualRecord::of(record, topic, codecs) });
    let actual = actual.collect();
    in_order(topic, expectation, actual, codecs)
}

/// Compares a record with the parts that the test specifies. Returns `None` if they match.
fn diff(
    topic: TopicId,
    key: &Value,
    expectation: Option<&Expectation<'_>>,
    actual: Option<&ActualRecord>,
    codecs: &mut TopicCodecs,
) -> Option<RecordDiff> {
    let expected = expectation
        .map(|expectation| expectation.value.map_or(Value::Null, |datum| codecs.value(topic, Side::Value, datum)));
    let named = expected.as_ref().and_then(|expected| codecs.named(topic, expected));
    let named = named.map(|(name, value)| (name.to_owned(), value.clone()));
    let mut fields = Vec::new();
    if let (Some(expectation), Some(actual)) = (expectation, actual) {
        if let Some((name, _)) = named.as_ref().filter(|(name, _)| actual.name.as_ref() != Some(name)) {
            let other = actual.name.as_deref().unwrap_or_default();
            let (expected, actual) = (name.as_str().into(), other.into());
            fields.push(FieldDiff { name: "schema".to_owned(), is_same: false, expected, actual });
        } else if let (Some(_), Some(expected)) =
            (expectation.value, named.as_ref().map(|(_, value)| value).or(expected.as_ref()))
        {
            leaves(expected, &mut Vec::new(), &mut |path, leaf| {
                let inner = |part, name: &&str| Value::Object([((*name).to_owned(), part)].into_iter().collect());
                let part = path.iter().rev().fold(leaf.clone(), inner);
                let at_path = |value: &Value| path.iter().fold(value, |value, name| &value[*name]).clone();
                // Compare after a round trip through the schema, so that the test need not use the canonical form.
                let changed = codecs.with(topic, &actual.value, &part);
                fields.push(FieldDiff {
                    name: path.join("."),
                    expected: changed.as_ref().map_or_else(|| leaf.clone(), at_path),
                    actual: at_path(&actual.value),
                    is_same: changed.is_some_and(|changed| is_same(&changed, &actual.value)),
                });
            });
        }
        if let Some(at) = expectation.at {
            let moment = |at: Option<i64>| at.map_or(Value::Null, |at| records::timestamp::text(at).into());
            let (expected, actual) = (moment(Some(at)), moment(actual.timestamp));
            fields.push(FieldDiff { name: "at".to_owned(), is_same: expected == actual, expected, actual });
        }
        fields.extend(expectation.headers.iter().map(|header| actual.compare(header)));
        if let Some(error) = expectation.error {
            let is_same = actual.error.contains(error);
            fields.push(FieldDiff {
                name: "error".to_owned(),
                expected: error.into(),
                actual: actual.error.as_str().into(),
                is_same,
            });
        }
        if fields.iter().all(|field| field.is_same) {
            return None;
        }
    }
    let shown = |actual: &ActualRecord| match actual.name.as_ref().filter(|_| named.is_some()) {
        Some(name) => Value::Object([(name.clone(), actual.value.clone())].into_iter().collect()),
        None => actual.value.clone(),
    };
    let (location, actual) = (expectation.map(|expectation| expectation.location), actual.map(shown));
    Some(RecordDiff { key: key.clone(), expected, actual, fields, location })
}

fn leaves<'v>(value: &'v Value, path: &mut Vec<&'v str>, visit: &mut dyn FnMut(&[&'v str], &Value)) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (name, value) in fields {
                path.push(name);
                leaves(value, path, visit);
                path.pop();
            }
        }
        _ => visit(path, value),
    }
}

impl Mismatch {
    /// A mismatch for the differing records, if there are any.
    fn of(message: String, place: Location, diffs: Vec<RecordDiff>) -> Option<Self> {
        /// The limit on labels, which keeps the source excerpt readable.
        const MAX_LABELS: usize = 5;
        if diffs.is_empty() {
            return None;
        }
        let expected = diffs.iter().filter_map(|diff| {
            Some((
                diff.location?,
                if diff.actual.is_some() { "the actual record differs" } else { "this record is missing" }.to_owned(),
            ))
        });
        let mut labels: Vec<(Location, String)> = expected.take(MAX_LABELS).collect();
        let unexpected = diffs.iter().filter(|diff| diff.location.is_none()).count();
        if unexpected > 0 {
            let plural = if unexpected == 1 { "" } else { "s" };
            labels.push((place, format!("{unexpected} unexpected record{plural}")));
        }
        Some(Self { message, labels, diffs })
    }
}

impl ActualRecord {
    /// Compares an expected header with the record's last header of that name.
    fn compare(&self, (name, text): &(String, String)) -> FieldDiff {
        let actual = self.headers.iter().rfind(|(known, _)| known == name).map(|(_, text)| text.as_str());
        FieldDiff {
            name: format!("header {name}"),
            expected: text.as_str().into(),
            actual: actual.into(),
            is_same: actual == Some(text),
        }
    }

    fn of(record: &OutputRecord, topic: TopicId, codecs: &mut TopicCodecs) -> Self {
        Self {
            key: codecs.read(topic, Side::Key, record.key.as_deref()),
            value: codecs.read(topic, Side::Value, record.value.as_deref()),
            name: record
                .value
                .as_deref()
                .and_then(|bytes| codecs.name_of(topic, bytes, &record.headers))
                .map(str::to_owned),
            timestamp: record.timestamp,
            error: record.header("topology-error").to_owned(),
            headers: record.headers.clone(),
        }
    }
}

impl<'t> Expectation<'t> {
    fn of(record: &'t ExpectedRecord, topic: TopicId, codecs: &mut TopicCodecs) -> Self {
        let key = record.key.as_ref().map_or(Value::Null, |key| codecs.value(topic, Side::Key, key));
        Self {
            location: record.location,
            key: codecs.normalize(topic, Side::Key, &key),
            value: record.value.as_ref(),
            at: record.at.as_ref().map(|at| at.value),
            error: None,
            headers: &record.headers,
        }
    }
}

impl OutputRecord {
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }
}
