//! Checks a new schema against the earlier versions of its subject.

use super::{Difference, Direction, Effect, Level, Policy};
use crate::{Document, Format, avro, json_schema, protobuf};

/// An earlier version of a subject.
#[derive(Clone, Copy, Debug)]
pub struct Older<'a> {
    /// The version number, or 0 for a schema without one, such as a file.
    pub version: u32,
    /// The schema of that version.
    pub document: &'a Document,
}

/// The result of a compatibility check.
#[derive(Clone, Debug)]
pub struct Report {
    /// The level that was checked.
    pub level: Level,
    /// One entry for each version and direction with a breaking difference, newest version first.
    pub failures: Vec<Failure>,
    /// One entry for each version and direction with a risky difference, newest version first.
    pub warnings: Vec<Failure>,
}

/// The differences from one earlier version, in one direction.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The earlier version.
    pub version: u32,
    /// The direction that was checked.
    pub direction: Direction,
    /// The differences, in Confluent's order. Empty if and only if the schemas have different formats.
    pub differences: Vec<Difference>,
}

impl Report {
    /// Whether the new schema may become a version of the subject.
    pub fn is_compatible(&self) -> bool {
        self.failures.is_empty()
    }
}

/// Lists the differences that affect `reader` when it reads data written with `writer`, in Confluent's order.
///
/// The list includes safe differences. Messages treat the reader as the new schema.
///
/// Returns `None` if the schemas have different formats, which no level allows.
pub fn compare(reader: &Document, writer: &Document, policy: Policy) -> Option<Vec<Difference>> {
    differences(reader, writer, Direction::Backward, policy)
}

/// Lists the differences between a new and an old schema in one direction, in Confluent's order.
///
/// The list includes safe differences. In both directions, messages describe the change from `old` to `new`, and
/// suggest changes only to `new`.
///
/// Returns `None` if the schemas have different formats, which no level allows.
pub fn differences(new: &Document, old: &Document, direction: Direction, policy: Policy) -> Option<Vec<Difference>> {
    let [reader, writer] = direction.reader_writer(new, old);
    match (reader, writer) {
        (Document::Avro(reader), Document::Avro(writer)) => {
            Some(avro::compatibility::compare(reader, writer, direction))
        }
        (Document::Protobuf(reader), Document::Protobuf(writer)) => {
            Some(protobuf::compatibility::compare(reader, writer, direction))
        }
        (Document::Json(reader), Document::Json(writer)) => {
            Some(json_schema::compatibility::compare(reader, writer, policy, direction))
        }
        _ => None,
    }
}

/// The differences that a check must find.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Search {
    Failures,
    /// Breaking and risky differences.
    Everything,
}

/// Finds at least the differences that `sought` asks for. The result may include others, which the caller ignores.
fn search(
    new: &Document,
    old: &Document,
    direction: Direction,
    policy: Policy,
    sought: Search,
) -> Option<Vec<Difference>> {
    let [reader, writer] = direction.reader_writer(new, old);
    match (reader, writer) {
        (Document::Avro(reader), Document::Avro(writer)) if sought == Search::Failures => {
            Some(avro::compatibility::failures(reader, writer, direction))
        }
        (Document::Json(reader), Document::Json(writer)) => {
            Some(json_schema::compatibility::hazards(reader, writer, policy, direction))
        }
        _ => differences(new, old, direction, policy),
    }
}

/// Checks a new schema against the live versions of its subject, which are given oldest first.
///
/// A non-transitive level checks only the latest version. Every incompatible version is reported, whereas Confluent's
/// registry stops at the newest incompatible one.
pub fn check(new: &Document, older: &[Older<'_>], level: Level, policy: Policy) -> Report {
    run(new, older, level, policy, Search::Everything)
}

/// Like [`check`], but skips risky differences: the report has no warnings, and takes a fraction of the time.
pub fn verdict(new: &Document, older: &[Older<'_>], level: Level, policy: Policy) -> Report {
    let report = run(new, older, level, policy, Search::Failures);
    Report { warnings: Vec::new(), ..report }
}

fn run(new: &Document, older: &[Older<'_>], level: Level, policy: Policy, sought: Search) -> Report {
    let mut report = Report { level, failures: Vec::new(), warnings: Vec::new() };
    let considered = if level.is_transitive() { older.len() } else { 1 };
    for one in older.iter().rev().take(considered) {
        for &direction in level.directions() {
            let mut found = search(new, one.document, direction, policy, sought);
            if level.directions() == [Direction::Forward] && sought == Search::Everything {
                found = found.map(|found| [found, history(new, one.document, policy)].concat());
            }
            report.add(one.version, direction, found);
        }
    }
    report
}

impl Report {
    fn add(&mut self, version: u32, direction: Direction, differences: Option<Vec<Difference>>) {
        let failure = |differences| Failure { version, direction, differences };
        let Some(differences) = differences else { return self.failures.push(failure(Vec::new())) };
        let (breaking, others): (Vec<_>, Vec<_>) =
            differences.into_iter().partition(|difference| difference.effect == Effect::Breaking);
        let risky: Vec<_> = others.into_iter().filter(|difference| difference.effect == Effect::Risky).collect();
        if !breaking.is_empty() {
            self.failures.push(failure(breaking));
        }
        if !risky.is_empty() {
            self.warnings.push(failure(risky));
        }
    }
}

/// The hazards of removing Protobuf elements or reusing reserved ones, which only a backward comparison finds.
fn history(new: &Document, old: &Document, policy: Policy) -> Vec<Difference> {
    if new.format() != Format::Protobuf {
        return Vec::new();
    }
    let mut found = compare(new, old, policy).unwrap_or_default();
    found.retain(|difference| protobuf::compatibility::is_history(difference.rule));
    found
}
