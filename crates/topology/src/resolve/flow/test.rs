//! Resolves the `tests` of a processor, each with its `given` and `expect`.
//!
//! Times are converted to timestamps here. Values stay as written, and are validated against their schemas when they
//! are serialized.

mod stubs;

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::fields::{Field, Fields, list};
use super::super::{time, unit};
use super::Scope;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::test::{DEAD_LETTER, EXPECTED, GIVEN, REJECTED, TEST, WAIT};
use crate::grammar::word::Word;
use crate::internal::ir::{
    Datum, DatumKind, DeadLetter, Expected, ExpectedRecord, GivenRecord, Operation, Payload, Reading, Stage, Step,
    Stub, Test, TestPartitions, Then, TopicId,
};
use crate::source::Spanned;
use crate::syntax::{Kind, Value};

const A_STEP: &str = "a record such as `{ in: TOPIC, key: KEY, value: VALUE }`, `{ wait: 10m }` or `crash`";
const A_TIME: &str = "a time such as `90s` or `2026-01-01T00:01:30Z`";

/// The step `crash`.
#[derive(Clone, Copy)]
struct Crash;

impl Word for Crash {
    const NOUN: &'static str = "a test step";
    const WORDS: &'static [(&'static str, Self)] = &[("crash", Self)];
}

/// The context of a test's steps.
struct StepContext {
    /// The current time of the test, which `wait` steps and record timestamps advance.
    clock: i64,
    partitions: Option<TestPartitions>,
}

/// The declarations that the tests of a processor can name.
pub(super) struct Subject<'s, 't> {
    pub(super) processor: &'t str,
    pub(super) flow: &'s [Stage],
    pub(super) reading: &'s Reading,
    pub(super) scope: &'s Scope<'s, 't>,
}

/// Returns the tests, and the stubs of each by its name.
pub(super) fn tests<'t>(
    field: &Field<'t>,
    subject: &Subject<'_, 't>,
    findings: &mut Findings,
) -> (Vec<Test>, BTreeMap<String, Vec<Stub>>) {
    let (mut tests, mut stubs) = (Vec::new(), BTreeMap::new());
    for entry in field.named_entries(findings).unwrap_or_default() {
        let Some(fields) = Fields::of_named(&TEST, entry.key, entry.value, findings) else { continue };
        if let Some(field) = fields.get("stubs") {
            stubs.insert(entry.key.text().to_owned(), stubs::resolve(&field, subject.flow, findings));
        }
        tests.extend(subject.test(&entry, &fields, findings));
    }
    (tests, stubs)
}

impl<'t> Subject<'_, 't> {
    fn test(&self, entry: &Field<'t>, fields: &Fields<'t>, findings: &mut Findings) -> Option<Test> {
        let given = fields.require("given", "[{ in: TOPIC, key: KEY, value: VALUE }]", findings);
        let partitions = fields.get("partitions").and_then(|field| field.word(findings)).map(|word| word.value);
        let is_backlog = fields.get("backlog").and_then(|field| field.flag(findings)).unwrap_or_default();
        let given = given.and_then(|field| self.given(&field, partitions, findings));
        let dead_letters_field = fields.get("dead_letters");
        let rejected = fields.get("rejected");
        let expected = match (fields.get("expect"), dead_letters_field.as_ref().or(rejected.as_ref())) {
            (None, Some(_)) => Some(Vec::new()),
            (None, None) => {
                fields.require("expect", "{ TOPIC: [{ key: KEY, value: VALUE }] }", findings);
                None
            }
            (Some(field), _) => self.expected(&field, findings),
        };
        let dead_letters = match dead_letters_field {
            None => None,
            Some(field) => Some(Spanned::new(self.dead_letters(&field, findings)?, field.key.location())),
        };
        let rejected = match rejected {
            None => None,
            Some(field) => Some(Spanned::new(self.rejected(&field, findings)?, field.key.location())),
        };
        let name = Spanned::new(entry.key.text().to_owned(), entry.key.location());
        Some(Test { name, given: given?, expected: expected?, dead_letters, rejected, partitions, is_backlog })
    }

    fn given(
        &self,
        field: &Field<'t>,
        partitions: Option<TestPartitions>,
        findings: &mut Findings,
    ) -> Option<Vec<Spanned<Step>>> {
        let items = field.items("a list of records and `crash` steps", findings)?;
        let mut context = StepContext { clock: Test::START, partitions };
        // All steps are read, so that every error is reported.
        let steps: Vec<_> = items.iter().map(|item| self.step(field, item, &mut context, findings)).collect();
        steps.into_iter().collect()
    }

    fn step(
        &self,
        list: &Field<'t>,
        item: Value<'t>,
        context: &mut StepContext,
        findings: &mut Findings,
    ) -> Option<Spanned<Step>> {
        let first = place(item);
        let step = match item.kind() {
            Kind::Scalar(_) => {
                Field { value: item, ..*list }.word::<Crash>(findings)?;
                Step::Crash
            }
            Kind::Mapping(entries) if entries.iter().any(|(key, _)| key.text() == "wait") => {
                let fields = Fields::read(&WAIT, list.subject.name, first, item, findings)?;
                let time = time::length(&fields.get("wait")?, findings)?;
                context.clock = context.clock.saturating_add(millis(time));
                Step::Wait(time)
            }
            Kind::Mapping(_) => {
                let fields = Fields::read(&GIVEN, list.subject.name, first, item, findings)?;
                Step::Record(self.record(&fields, context, findings)?)
            }
            _ => return Field { value: item, ..*list }.mismatch(A_STEP, findings),
        };
        Some(Spanned::new(step, first.location()))
    }

    fn record(&self, fields: &Fields<'t>, context: &mut StepContext, findings: &mut Findings) -> Option<GivenRecord> {
        let topic = fields.require("in", "TOPIC", findings).and_then(|field| self.read_topic(&field, findings));
        let at = fields.get("at").map(|field| time(&field, findings));
        let value = fields.require("value", "VALUE", findings).and_then(|field| datum_of(&field));
        let headers = headers(fields, findings);
        let topic = topic?;
        let key = self.key(fields, topic.value, findings);
        let last = match context.partitions {
            Some(TestPartitions::One) => 0,
            Some(TestPartitions::Declared) | None => self.scope.topics[topic.value.index()].partitions.value.get() - 1,
        };
        let partition = fields.get("partition").map(|field| field.number(0..=last, findings));
        let names_partition = partition.is_some();
        let partition = partition.map_or(Some(0), |number| i32::try_from(number?.value).ok());
        let at = at.map_or(Some(context.clock), |at| Some(at?.value))?;
        context.clock = at.max(context.clock);
        Some(GivenRecord { topic, partition: partition?, names_partition, at, key: key?, value: value?, headers })
    }

    /// Reads the key of a record. The key is required if the topic has keys.
    #[expect(clippy::option_option, reason = "distinguishes an invalid key from a topic without keys")]
    fn key(&self, fields: &Fields<'t>, topic: TopicId, findings: &mut Findings) -> Option<Option<Datum>> {
        if self.scope.topics[topic.index()].key.value == Payload::Nothing && fields.get("key").is_none() {
            return Some(None);
        }
        fields.require("key", "KEY", findings).and_then(|field| datum_of(&field)).map(Some)
    }

    fn expected(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Vec<(Spanned<TopicId>, Expected)>> {
        let entries = field.named_entries(findings)?;
        let expected: Vec<_> = entries.iter().map(|entry| self.topic(entry, findings)).collect();
        expected.into_iter().collect()
    }

    fn topic(&self, entry: &Field<'t>, findings: &mut Findings) -> Option<(Spanned<TopicId>, Expected)> {
        let named = Field { value: entry.key, ..*entry };
        let topic = self.scope.declared.find(&named, findings)?;
        let written: Vec<TopicId> = self.written().collect();
        if !written.contains(&topic.value) {
            findings.push(self.wrong_topic("test::unwritten-topic", "write", &named, &written));
            return None;
        }
        let expected = match entry.value.kind() {
            Kind::Sequence(items) => {
                let records: Vec<_> = items
                    .iter()
                    .map(|item| {
                        let fields = Fields::read(&EXPECTED, entry.subject.name, place(item), item, findings)?;
                        self.expected_record(&fields, topic.value, findings)
                    })
                    .collect();
                Expected::Records(records.into_iter().collect::<Option<_>>()?)
            }
            Kind::Mapping(entries) => {
                let values = entries.iter().map(|(key, value)| {
                    Some((Spanned::new(key.text().to_owned(), key.location()), datum(key, value)?))
                });
                Expected::Table(values.collect::<Option<_>>()?)
            }
            _ => return entry.mismatch("a list of records, or a mapping with the last value of each key", findings),
        };
        Some((topic, expected))
    }

    fn written(&self) -> impl Iterator<Item = TopicId> {
        self.flow.iter().flat_map(|stage| stage.operation.sinks()).map(|topic| topic.value)
    }

    fn expected_record(&self, fields: &Fields<'t>, topic: TopicId, findings: &mut Findings) -> Option<ExpectedRecord> {
        let key = self.key(fields, topic, findings);
        let value = fields.get("value").and_then(|field| datum_of(&field));
        let at = match fields.get("at") {
            None => None,
            Some(field) => Some(time(&field, findings)?),
        };
        Some(ExpectedRecord { location: fields.place, key: key?, value, at, headers: headers(fields, findings) })
    }

    fn dead_letters(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Vec<DeadLetter>> {
        let items = field.items("a list of records", findings)?;
        if self.reading.on_error.then != Then::DeadLetter {
            let message = format!("processor `{}` has no dead-letter topic", self.processor);
            findings.push(
                Diagnostic::error("test::no-dead-letters", message)
                    .label(field.key.location(), "no record can be dead-lettered")
                    .note("A failed record stops the service or is skipped, unless `on_error` has `then: dead_letter`.")
                    .help("add `on_error: { then: dead_letter }` to the processor, or remove `dead_letters`"),
            );
            return None;
        }
        let records: Vec<_> = items
            .iter()
            .map(|item| {
                let fields = Fields::read(&DEAD_LETTER, field.subject.name, place(item), item, findings)?;
                let topic = fields.require("in", "TOPIC", findings)?;
                let topic = self.read_topic(&topic, findings)?;
                self.dead_letter(&fields, topic, findings)
            })
            .collect();
        records.into_iter().collect()
    }

    /// Reads the commands that an aggregate is expected to reject.
    fn rejected(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Vec<DeadLetter>> {
        let items = field.items("a list of commands", findings)?;
        let commands = self.commands().cloned().or_else(|| {
            let message = format!("processor `{}` is not an aggregate and cannot reject commands", self.processor);
            findings.push(
                Diagnostic::error("test::no-commands", message)
                    .label(field.key.location(), "no command can be rejected")
                    .note("Only aggregates accept or reject commands.")
                    .help("remove `rejected`"),
            );
            None
        })?;
        let rejected: Vec<_> = items
            .iter()
            .map(|item| {
                let fields = Fields::read(&REJECTED, field.subject.name, place(item), item, findings)?;
                self.dead_letter(&fields, commands.clone(), findings)
            })
            .collect();
        rejected.into_iter().collect()
    }

    /// The topic of commands, if the processor is an aggregate.
    fn commands(&self) -> Option<&Spanned<TopicId>> {
        let decides = self.flow.iter().any(|stage| matches!(stage.operation, Operation::Decide { .. }));
        self.flow.iter().filter(|_| decides).find_map(|stage| stage.operation.source())
    }

    fn dead_letter(&self, fields: &Fields<'t>, topic: Spanned<TopicId>, findings: &mut Findings) -> Option<DeadLetter> {
        let error = fields.get("error").and_then(|field| field.verbatim("a substring of the reason", findings));
        let error = error.map(|text| Spanned::new(text.value.to_owned(), text.location));
        Some(DeadLetter { record: self.expected_record(fields, topic.value, findings)?, topic, error })
    }

    /// Reads the topic of an input record.
    fn read_topic(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Spanned<TopicId>> {
        let topic = self.scope.declared.find(field, findings)?;
        let mut read: Vec<TopicId> =
            self.flow.iter().filter_map(|stage| Some(stage.operation.source()?.value)).collect();
        // The test of an aggregate can also supply earlier events as input.
        read.extend(self.commands().and_then(|_| self.written().next()));
        if !read.contains(&topic.value) {
            findings.push(self.wrong_topic("test::unread-topic", "read", field, &read));
            return None;
        }
        Some(topic)
    }

    /// The error for a topic that the processor does not read, or does not write.
    fn wrong_topic(&self, code: &'static str, verb: &str, field: &Field<'t>, topics: &[TopicId]) -> Diagnostic {
        let mut names: Vec<&str> = topics.iter().map(|topic| self.scope.topics[topic.index()].name.as_str()).collect();
        names.dedup();
        let message = format!("processor `{}` does not {verb} topic `{}`", self.processor, field.value.text());
        let finding =
            field.point(Diagnostic::error(code, message), format!("the processor does not {verb} this topic"));
        if names.is_empty() {
            return finding.help(format!("the processor does not {verb} any topic"));
        }
        finding.help(format!("the processor {verb}s {}", list(&names)))
    }
}

/// Reads the headers of a record, as names and string values.
fn headers(fields: &Fields<'_>, findings: &mut Findings) -> Vec<(String, String)> {
    let entries = fields.get("headers").and_then(|field| field.named_entries(findings)).unwrap_or_default();
    let header =
        |entry: &Field<'_>| Some((entry.key.text().to_owned(), entry.verbatim("a string", findings)?.value.to_owned()));
    entries.iter().filter_map(header).collect()
}

/// Reads a duration since the start of the test, or a timestamp.
fn time(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<i64>> {
    let text = field.verbatim(A_TIME, findings)?;
    let since = unit::duration(text.value).ok().and_then(|time| Test::START.checked_add(millis(time)));
    match since.or_else(|| unit::timestamp(text.value)) {
        Some(timestamp) => Some(Spanned::new(timestamp, text.location)),
        None => field.mismatch(A_TIME, findings),
    }
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// The node that findings about a list item point at: the item's first key if it is a mapping, and otherwise the item.
fn place(item: Value<'_>) -> Value<'_> {
    match item.kind() {
        Kind::Mapping(entries) => entries.iter().next().map_or(item, |(key, _)| key),
        _ => item,
    }
}

fn datum_of(field: &Field<'_>) -> Option<Datum> {
    datum(field.key, field.value)
}

/// Converts a YAML value; `None` if an error has already been reported for it.
fn datum(key: Value<'_>, value: Value<'_>) -> Option<Datum> {
    let kind = match value.kind() {
        Kind::Unusable => return None,
        Kind::Null => DatumKind::Null,
        Kind::Scalar(scalar) => DatumKind::Scalar { text: scalar.text.to_string(), is_plain: scalar.is_plain },
        Kind::Sequence(items) => {
            DatumKind::List(items.iter().map(|item| datum(place(item), item)).collect::<Option<_>>()?)
        }
        Kind::Mapping(entries) => {
            let member = |(key, value): (Value<'_>, Value<'_>)| {
                Some((Spanned::new(key.text().to_owned(), key.location()), datum(key, value)?))
            };
            DatumKind::Mapping(entries.iter().map(member).collect::<Option<_>>()?)
        }
    };
    let is_scalar = matches!(kind, DatumKind::Scalar { .. });
    let location = if is_scalar || !value.text().is_empty() { value.location() } else { key.location() };
    Some(Datum { location, kind })
}
