//! A port of Java's `SchemaCompatibility`, with the same rules, order and locations.
//!
//! Java recurses. This port uses a task stack instead, because a chain of records can be as long as the schema.
//!
//! Each pair of types is compared once. A pair that recurs during its own comparison is assumed to be compatible, and
//! later occurrences use the cached result. Java repeats the differences of such a pair; this port reports each once.
//!
//! Results are appended to an event log. Trying the branches of a union logs incompatibilities that must not be
//! reported, so `Event::Skip` jumps over them. `reason` reads those events to explain why a branch failed.

mod reason;

use std::collections::{BTreeMap, BTreeSet};

use super::Node;
use super::fields::{FieldMatch, Lookup};
use super::location::{Location, Locations, Step};
use super::messages;
use crate::avro::model::{FullName, NamedKind, NamedType, Symbol, Type};
use crate::avro::text::java_alias;
use crate::avro::{Document, Field};
use crate::compatibility::{Difference, Direction};
pub(super) use reason::Reason;

/// The maximum number of type pairs to compare. Real schemas need a few thousand.
pub(super) const MAX_STEPS: usize = 100_000;

/// The number of field or symbol lookups that count as one step, because they take about as long as one type pair.
const NAMES_PER_STEP: usize = 16;

/// The maximum total number of path segments in all reported differences. Without this limit, a chain of records that
/// all differ would produce output that is quadratic in its length.
pub(super) const MAX_PATH_SEGMENTS: usize = 1_000_000;

pub(super) fn differences(reader: &Document, writer: &Document, direction: Direction) -> Vec<Difference> {
    let mut checker = Checker::default();
    let (reader, writer) = (Node::root(reader), Node::root(writer));
    checker.tasks.push(Task::Pair(reader, writer, Locations::ROOT));
    checker.run();
    let mut differences = Vec::new();
    let mut steps = 0;
    for found in checker.in_order() {
        steps += checker.locations.depth(found.at);
        if steps > MAX_PATH_SEGMENTS {
            let rest = Incompatibility { problem: Problem::TooDeep, reader, writer, at: Locations::ROOT };
            differences.push(messages::difference(&rest, None, &checker.locations, direction));
            break;
        }
        let reason = checker.reason(&found);
        differences.push(messages::difference(&found, reason.as_ref(), &checker.locations, direction));
    }
    differences
}

#[derive(Clone)]
pub(super) struct Incompatibility<'a> {
    pub(super) problem: Problem<'a>,
    pub(super) reader: Node<'a>,
    pub(super) writer: Node<'a>,
    pub(super) at: Location,
}

#[derive(Clone)]
pub(super) enum Problem<'a> {
    Name,
    FixedSize {
        reader: u32,
        writer: u32,
    },
    /// The reader's enum lacks symbols of the writer's.
    Symbols,
    MissingDefault(&'a Field),
    SeveralFields(&'a Field),
    Kinds,
    /// No branch of the reader's union can read this writer type. The index is the first trial's event.
    Branch(Node<'a>, usize),
    TooLarge,
    /// The remaining differences are omitted, because their paths exceed `MAX_PATH_SEGMENTS`.
    TooDeep,
}

#[derive(Clone)]
enum Task<'a> {
    Pair(Node<'a>, Node<'a>, Location),
    EndPair(usize),
    Report(Incompatibility<'a>),
    /// Tries the branches of the reader's union, starting at `position`.
    Try {
        found: Incompatibility<'a>,
        position: usize,
    },
    /// Ends the trial of one branch. `skip` is the index of the trial's `Event::Skip`.
    EndTry {
        found: Incompatibility<'a>,
        position: usize,
        skip: usize,
    },
    /// Looks for a branch of the reader's union that reads this branch of the writer's.
    Branch(Incompatibility<'a>),
    EndBranch {
        found: Incompatibility<'a>,
        skip: usize,
    },
}

enum Event {
    Incompatibility(usize),
    /// The comparison of this pair starts here.
    Begin(usize),
    /// A pair that is already known to be incompatible occurs again.
    Revisit(usize),
    /// The events from here to this index belong to a trial, and are not reported.
    Skip(usize),
}

/// The cached comparison of a pair in which at least one type is named.
struct PairResult {
    /// `None` while the comparison is in progress.
    is_compatible: Option<bool>,
    events: std::ops::Range<usize>,
}

#[derive(Default)]
struct Checker<'a> {
    tasks: Vec<Task<'a>>,
    /// The work done so far, which `MAX_STEPS` limits.
    steps: usize,
    /// For each comparison or trial in progress, whether it is compatible so far.
    scopes: Vec<bool>,
    pairs: BTreeMap<(usize, usize), usize>,
    compared: Vec<PairResult>,
    events: Vec<Event>,
    found: Vec<Incompatibility<'a>>,
    locations: Locations,
}

impl<'a> Checker<'a> {
    fn run(&mut self) {
        while let Some(task) = self.tasks.pop() {
            match task {
                Task::Pair(reader, writer, at) => self.pair(reader, writer, at),
                Task::EndPair(pair) => self.end_pair(pair),
                Task::Report(found) => self.report(found),
                Task::Try { found, position } => self.try_branch(found, position),
                Task::EndTry { found, position, skip } => {
                    if !self.end_trial(skip) {
                        self.tasks.push(Task::Try { found, position: position + 1 });
                    }
                }
                Task::Branch(found) => {
                    let (reader, Problem::Branch(branch, _)) = (found.reader, &found.problem) else { continue };
                    let branch = *branch;
                    let skip = self.begin_trial();
                    let found = Incompatibility { problem: Problem::Branch(branch, skip), ..found };
                    self.tasks.push(Task::EndBranch { found, skip });
                    self.tasks.push(Task::Pair(reader, branch, Locations::ROOT));
                }
                Task::EndBranch { found, skip } => {
                    if !self.end_trial(skip) {
                        self.report(found);
                    }
                }
            }
        }
    }

    /// Discards all results, and reports only that the schemas are too large to compare.
    fn abort_too_large(&mut self, reader: Node<'a>, writer: Node<'a>) {
        let (reader, writer) = (Node::root(reader.document), Node::root(writer.document));
        self.tasks.clear();
        self.events.clear();
        self.report(Incompatibility { problem: Problem::TooLarge, reader, writer, at: Locations::ROOT });
    }

    fn report(&mut self, found: Incompatibility<'a>) {
        if matches!(found.problem, Problem::SeveralFields(_)) {
            // Java throws an exception here, even while it tries a branch, so this is the only result.
            self.tasks.clear();
            self.events.clear();
        }
        // Each incompatibility counts as a step, because trials can log many that are never reported.
        self.steps += 1;
        self.events.push(Event::Incompatibility(self.found.len()));
        self.found.push(found);
        self.mark_incompatible();
    }

    fn mark_incompatible(&mut self) {
        if let Some(is_compatible) = self.scopes.last_mut() {
            *is_compatible = false;
        }
    }

    fn begin_trial(&mut self) -> usize {
        self.scopes.push(true);
        self.events.push(Event::Skip(0));
        self.events.len() - 1
    }

    fn end_trial(&mut self, skip: usize) -> bool {
        self.events[skip] = Event::Skip(self.events.len());
        self.scopes.pop().unwrap_or_default()
    }

    fn try_branch(&mut self, found: Incompatibility<'a>, position: usize) {
        let Some(branch) = found.reader.branch(position) else { return self.report(found) };
        let writer = found.writer;
        let skip = self.begin_trial();
        self.tasks.push(Task::EndTry { found, position, skip });
        self.tasks.push(Task::Pair(branch, writer, Locations::ROOT));
    }

    fn pair(&mut self, reader: Node<'a>, writer: Node<'a>, at: Location) {
        self.steps += 1;
        if self.steps > MAX_STEPS {
            return self.abort_too_large(reader, writer);
        }
        if reader.named().is_none() && writer.named().is_none() {
            return self.compare(reader, writer, at);
        }
        let key = (identity(reader), identity(writer));
        if let Some(&pair) = self.pairs.get(&key) {
            if self.compared[pair].is_compatible == Some(false) {
                self.events.push(Event::Revisit(pair));
                self.mark_incompatible();
            }
            return;
        }
        let pair = self.compared.len();
        self.pairs.insert(key, pair);
        self.compared.push(PairResult { is_compatible: None, events: self.events.len()..self.events.len() });
        self.events.push(Event::Begin(pair));
        self.scopes.push(true);
        self.tasks.push(Task::EndPair(pair));
        self.compare(reader, writer, at);
    }

    fn end_pair(&mut self, pair: usize) {
        let is_compatible = self.scopes.pop().unwrap_or_default();
        let compared = &mut self.compared[pair];
        compared.is_compatible = Some(is_compatible);
        compared.events.end = self.events.len();
        if !is_compatible {
            self.mark_incompatible();
        }
    }

    fn compare(&mut self, reader: Node<'a>, writer: Node<'a>, at: Location) {
        match (reader.schema, writer.schema) {
            (Type::Named(left), Type::Named(right)) => {
                let types = (reader.document.schemas().get(*left), writer.document.schemas().get(*right));
                self.compare_named(types, reader, writer, at);
            }
            (Type::Array(left), Type::Array(right)) => {
                let at = self.locations.child(at, Step::Key("items"));
                self.tasks.push(Task::Pair(reader.inner(left), writer.inner(right), at));
            }
            (Type::Map(left), Type::Map(right)) => {
                let at = self.locations.child(at, Step::Key("values"));
                self.tasks.push(Task::Pair(reader.inner(left), writer.inner(right), at));
            }
            (Type::Union(_), Type::Union(_)) => {
                for (position, branch) in writer.branches().enumerate().rev() {
                    let at = self.locations.child(at, Step::Position(position));
                    self.tasks.push(Task::Branch(Incompatibility {
                        problem: Problem::Branch(branch, 0),
                        reader,
                        writer,
                        at,
                    }));
                }
            }
            (_, Type::Union(_)) => {
                for (position, branch) in writer.branches().enumerate().rev() {
                    let at = self.locations.child(at, Step::Position(position));
                    self.tasks.push(Task::Pair(reader, branch, at));
                }
            }
            (Type::Union(_), _) => {
                let problem = Problem::Branch(writer, self.events.len());
                let found = Incompatibility { problem, reader, writer, at };
                self.tasks.push(Task::Try { found, position: 0 });
            }
            _ => {
                let (left, right) = (reader.kind(), writer.kind());
                if left != right && !left.reads(right) {
                    self.report(Incompatibility { problem: Problem::Kinds, reader, writer, at });
                }
            }
        }
    }

    fn compare_named(
        &mut self,
        (left, right): (&'a NamedType, &'a NamedType),
        reader: Node<'a>,
        writer: Node<'a>,
        at: Location,
    ) {
        if !matches!(
            (&left.kind, &right.kind),
            (NamedKind::Record(_), NamedKind::Record(_))
                | (NamedKind::Enum { .. }, NamedKind::Enum { .. })
                | (NamedKind::Fixed { .. }, NamedKind::Fixed { .. })
        ) {
            return self.report(Incompatibility { problem: Problem::Kinds, reader, writer, at });
        }
        let (reader, writer) = (reader.definition(), writer.definition());
        if !is_name_accepted(left, &right.name) {
            let at = self.locations.child(at, Step::Key("name"));
            self.report(Incompatibility { problem: Problem::Name, reader, writer, at });
        }
        match (&left.kind, &right.kind) {
            (NamedKind::Record(_), NamedKind::Record(_)) => self.compare_fields(reader, writer, at),
            (NamedKind::Enum { symbols, default }, NamedKind::Enum { symbols: written, .. }) => {
                self.steps += (symbols.len() + written.len()) / NAMES_PER_STEP;
                let is_default_known =
                    || default.as_ref().is_some_and(|default| symbols.iter().any(|symbol| *symbol.name == **default));
                if !missing_symbols(symbols, written).is_empty() && !is_default_known() {
                    let at = self.locations.child(at, Step::Key("symbols"));
                    self.report(Incompatibility { problem: Problem::Symbols, reader, writer, at });
                }
            }
            (NamedKind::Fixed { size, .. }, NamedKind::Fixed { size: written, .. }) if size != written => {
                let at = self.locations.child(at, Step::Key("size"));
                let problem = Problem::FixedSize { reader: *size, writer: *written };
                self.report(Incompatibility { problem, reader, writer, at });
            }
            _ => {}
        }
    }

    fn compare_fields(&mut self, reader: Node<'a>, writer: Node<'a>, at: Location) {
        let at = self.locations.child(at, Step::Key("fields"));
        let (fields, others) = (reader.fields(), writer.fields());
        self.steps += fields.declared.len() / NAMES_PER_STEP;
        let mut lookup = Lookup::new(fields, others);
        let first = self.tasks.len();
        for position in 0..fields.declared.len() {
            if lookup.same(position).is_some() {
                continue;
            }
            let Some((field, node)) = fields.get(position) else { break };
            let report = |problem| Err(Incompatibility { problem, reader, writer, at });
            let task = match lookup.find(position) {
                FieldMatch::One(position) => match others.get(position) {
                    Some((_, other)) if !node.is_trivially_equal(other) => Ok((node, other)),
                    _ => continue,
                },
                FieldMatch::None if field.default.is_some() => continue,
                // For a missing field whose type is an enum with a default, Java compares the enum with the writer's
                // whole record, which always fails.
                FieldMatch::None if has_enum_default(node) => Ok((node, writer)),
                FieldMatch::None => report(Problem::MissingDefault(field)),
                FieldMatch::Several => report(Problem::SeveralFields(field)),
            };
            let at = self.locations.child(at, Step::Position(position));
            self.tasks.push(match task {
                Ok((node, other)) => Task::Pair(node, other, self.locations.child(at, Step::Key("type"))),
                Err(found) => Task::Report(Incompatibility { at, ..found }),
            });
        }
        self.tasks[first..].reverse();
    }

    /// Returns the incompatibilities in Java's order, without duplicates.
    fn in_order(&self) -> Vec<Incompatibility<'a>> {
        let mut is_reported = vec![false; self.found.len()];
        let mut is_expanded = vec![false; self.compared.len()];
        let mut found = Vec::new();
        let mut ranges: Vec<_> = std::iter::once(0..self.events.len()).collect();
        while let Some(mut range) = ranges.pop() {
            let Some(position) = range.next() else { continue };
            match self.events[position] {
                Event::Incompatibility(index) if !std::mem::replace(&mut is_reported[index], true) => {
                    found.push(self.found[index].clone());
                }
                Event::Begin(pair) => is_expanded[pair] = true,
                Event::Skip(to) => range.start = to,
                Event::Revisit(pair) if !std::mem::replace(&mut is_expanded[pair], true) => {
                    ranges.push(range);
                    range = self.compared[pair].events.clone();
                }
                Event::Incompatibility(_) | Event::Revisit(_) => {}
            }
            ranges.push(range);
        }
        found
    }
}

fn has_enum_default(node: Node<'_>) -> bool {
    matches!(node.named().map(|named| &named.kind), Some(NamedKind::Enum { default: Some(_), .. }))
}

/// The cache key of a type: the id of a named type, or the address of an unnamed type, which occurs in only one place.
fn identity(node: Node<'_>) -> usize {
    match node.schema {
        Type::Named(id) => 2 * id.0 as usize + 1,
        other => std::ptr::from_ref(other).addr() & !1,
    }
}

/// Whether the names match. Java compares names without their namespaces, but aliases as full names.
pub(super) fn is_name_accepted(reader: &NamedType, writer: &FullName) -> bool {
    reader.name.name == writer.name || is_alias(reader, writer)
}

/// Whether `writer` is an alias of the reader. As in Java, a null-namespace alias of a namespaced type never matches.
pub(super) fn is_alias(reader: &NamedType, writer: &FullName) -> bool {
    let namespace = reader.name.namespace.as_deref();
    if reader.aliases.is_empty() {
        return false;
    }
    let writer = writer.to_string();
    reader.aliases.iter().any(|alias| java_alias(alias, namespace) == writer)
}

/// The writer's symbols that the reader's enum lacks, in the writer's order.
pub(super) fn missing_symbols<'a>(symbols: &[Symbol], written: &'a [Symbol]) -> Vec<&'a str> {
    let known: BTreeSet<&str> = symbols.iter().map(|symbol| &*symbol.name).collect();
    written.iter().map(|symbol| &*symbol.name).filter(|name| !known.contains(name)).collect()
}
