//! Tests records against a filter. It reads only the parts that the filter refers to, and builds no JSON for them.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;

use super::compare::{has_bytes, has_text};
use super::declared::undeclared_step;
use super::explain::{mismatch, suggestion};
use super::moment::Zone;
use super::subject::{Element, Subject, time};
use super::{Expression, Filter, Operand, Operator, Root, Step, Tally};
use crate::datum::Datum;
use crate::decode::{Content, Decoder, Reading, RecordTypes, Schemas};
use crate::deserializer::Format;
use crate::read::Record;
use crate::{detect, document};

/// A filter that is prepared for the records of a scan.
pub struct RecordFilter {
    filter: Filter,
    zone: Box<dyn Fn(i64) -> i64>,
    /// Whether the filter reads each [`Root`].
    reads: [bool; 7],
}

/// The result of testing a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Match {
    /// The record matches.
    Yes,
    /// The record does not match.
    No,
    /// The record does not match, but might if it could be decoded.
    Undecodable,
}

/// The result of an expression, and why it might be otherwise.
#[derive(Clone, Copy)]
struct Outcome(bool, Doubt);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Doubt {
    None,
    Inapplicable,
    Undecodable,
}

struct Evaluation<'a> {
    filter: &'a Filter,
    subject: &'a Subject<'a>,
    zone: Zone<'a>,
    tally: &'a mut Tally,
}

impl RecordFilter {
    /// Prepares a filter whose times are in UTC unless they have an offset.
    pub fn new(filter: Filter) -> Self {
        let mut reads = [false; 7];
        filter.paths.iter().for_each(|path| reads[path.root as usize] = true);
        let searches = filter.expression.searches();
        for root in [Root::Key, Root::Value] {
            reads[root as usize] |= searches || reads[Root::Unreadable as usize];
        }
        reads[Root::Headers as usize] |= searches;
        Self { filter, zone: Box::new(|millis| millis), reads }
    }

    /// Sets the zone of times without an offset. It converts milliseconds on a local clock to epoch milliseconds.
    pub fn in_zone(self, zone: impl Fn(i64) -> i64 + 'static) -> Self {
        Self { zone: Box::new(zone), ..self }
    }

    /// An empty tally for this filter.
    pub fn tally(&self) -> Tally {
        Tally::of(&self.filter)
    }

    /// Tests a record, and adds it to a tally of this filter.
    pub fn test<S: Schemas>(
        &self,
        (record, types): (&Record, RecordTypes<'_>),
        decoder: &mut Decoder<S>,
        tally: &mut Tally,
    ) -> Result<Match, S::Error> {
        let reads = |root: Root| self.reads[root as usize];
        let key = if reads(Root::Key) { decoder.key_reading(record, types)? } else { Reading::NONE };
        let value = if reads(Root::Value) { decoder.value_reading(record, types)? } else { Reading::NONE };
        let headers = if reads(Root::Headers) { decoder.header_readings(record)? } else { Vec::new() };
        let values = record.headers.iter().map(|header| header.value.as_deref());
        let headers = headers.iter().zip(values).map(|(reading, bytes)| decoder.content(reading, bytes));
        let parts = [decoder.content(&key, record.key.as_deref()), decoder.content(&value, record.value.as_deref())];
        Ok(self.test_contents(record, parts, headers.collect(), tally))
    }

    fn test_contents(
        &self,
        record: &Record,
        [key, value]: [Content<'_>; 2],
        headers: Vec<Content<'_>>,
        tally: &mut Tally,
    ) -> Match {
        let unreadable = self.reads[Root::Unreadable as usize].then(|| document::unreadable(key, value)).flatten();
        let headers = record.headers.iter().zip(headers).map(|(header, value)| (header.name(), Element::of(value)));
        let subject = Subject {
            key: Element::of(key),
            value: Element::of(value),
            headers: headers.collect(),
            partition: Datum::Integer(record.place.partition.into()),
            offset: Datum::Integer(record.place.offset),
            timestamp: time(record.timestamp),
            unreadable: unreadable.as_ref().map_or(Datum::Null, Datum::of_value),
        };
        let mut evaluation = Evaluation { filter: &self.filter, subject: &subject, zone: &self.zone, tally };
        let Outcome(is_match, doubt) = evaluation.evaluate(&self.filter.expression);
        tally.has_match |= is_match;
        tally.inapplicable += u64::from(!is_match && doubt == Doubt::Inapplicable);
        match doubt {
            _ if is_match => Match::Yes,
            Doubt::Undecodable => Match::Undecodable,
            Doubt::None | Doubt::Inapplicable => Match::No,
        }
    }
}

impl fmt::Debug for RecordFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.filter.fmt(f)
    }
}

pub(super) fn admits(filter: &Filter, record: &Value) -> bool {
    let (subject, tally) = (&Subject::of_document(record), &mut Tally::of(filter));
    Evaluation { filter, subject, zone: &|millis| millis, tally }.evaluate(&filter.expression).0
}

impl Expression {
    fn searches(&self) -> bool {
        match self {
            Self::Or(terms) | Self::And(terms) => terms.iter().any(Self::searches),
            Self::Not(inner) => inner.searches(),
            Self::Compare(..) => false,
            Self::Search(_) => true,
        }
    }
}

impl<'a> Evaluation<'a> {
    fn evaluate(&mut self, expression: &'a Expression) -> Outcome {
        match expression {
            Expression::Or(terms) => self.combine(terms, true),
            Expression::And(terms) => self.combine(terms, false),
            Expression::Not(inner) => {
                let Outcome(result, doubt) = self.evaluate(inner);
                Outcome(!result, doubt)
            }
            Expression::Compare(left, operator, right) => self.compare(left, *operator, right),
            Expression::Search(wanted) => {
                let is_found = self.subject.has(wanted, &mut self.tally.buffer);
                let is_hidden = !is_found && (self.subject.key.may_hide(wanted) || self.subject.value.may_hide(wanted));
                Outcome(is_found, if is_hidden { Doubt::Undecodable } else { Doubt::None })
            }
        }
    }

    /// Combines terms of which one with the result `decisive` decides the whole.
    fn combine(&mut self, terms: &'a [Expression], decisive: bool) -> Outcome {
        let (mut deciding, mut undecided) = (None::<Doubt>, Doubt::None);
        for term in terms {
            // Until then, the remaining terms are evaluated too, so that the tally covers them.
            if deciding == Some(Doubt::None) && self.tally.is_settled() {
                break;
            }
            match self.evaluate(term) {
                Outcome(result, doubt) if result == decisive => deciding = Some(deciding.unwrap_or(doubt).min(doubt)),
                Outcome(_, doubt) => undecided = undecided.max(doubt),
            }
        }
        deciding.map_or(Outcome(!decisive, undecided), |doubt| Outcome(decisive, doubt))
    }

    /// A comparison holds if it does for any value of a repeated header; `!=` holds if no value is equal.
    fn compare(&mut self, left: &'a Operand, operator: Operator, right: &'a Operand) -> Outcome {
        let (mut is_true, mut doubt) = (false, Doubt::None);
        self.each_value(left, &mut |this, left_value, left_doubt| {
            this.each_value(right, &mut |this, right_value, right_doubt| {
                let result = apply(operator, left_value, right_value, this.zone);
                let sides = [(left, left_value), (right, right_value)];
                this.note(sides, operator, result.is_some());
                is_true |= result == Some(true);
                let own_doubt = if result.is_some() { Doubt::None } else { Doubt::Inapplicable };
                doubt = doubt.max(left_doubt).max(right_doubt).max(own_doubt);
            });
        });
        Outcome(is_true != (operator == Operator::NotEqual), if is_true { Doubt::None } else { doubt })
    }

    /// Adds a comparison to the tally. Null fits every operator, so it proves nothing.
    fn note(&mut self, sides: [(&Operand, &Element<'_>); 2], operator: Operator, fits: bool) {
        let filter = self.filter;
        for (operand, value) in sides {
            let Operand::Path(index) = operand else { continue };
            let (usage, stage) = (&mut self.tally.paths[*index], filter.paths[*index].steps.len());
            if !fits {
                usage.fail(stage, || {
                    mismatch(&filter.paths, sides.map(|(operand, value)| (operand, &value.datum)), operator)
                });
            } else if !matches!(value.datum, Datum::Null) {
                usage.fit(stage + 1);
            }
        }
    }

    /// Calls `each` with the value of an operand, or with each value of a repeated header.
    fn each_value(&mut self, operand: &'a Operand, each: &mut dyn FnMut(&mut Self, &Element<'a>, Doubt)) {
        let index = match operand {
            Operand::Literal(literal) => return each(self, &Element::plain(literal.datum()), Doubt::None),
            Operand::Path(index) => *index,
        };
        let (subject, path) = (self.subject, &self.filter.paths[index]);
        let mut visit = |this: &mut Self, start: &Element<'a>, first_step: usize| {
            let (value, doubt) = this.resolve(index, start, first_step);
            this.tally.paths[index].has_value |= !matches!(value.datum, Datum::Null);
            each(this, &value, doubt);
        };
        let datum = match (path.root, path.steps.as_slice()) {
            (Root::Key, _) => return visit(self, &subject.key, 0),
            (Root::Value, _) => return visit(self, &subject.value, 0),
            (Root::Headers, [Step::Name(name), rest @ ..]) => {
                let named = subject.headers.iter().filter(|(header, _)| header == name);
                let (skipped, taken, first_step) =
                    if let [Step::Item(index), ..] = rest { (*index, 1, 2) } else { (0, usize::MAX, 1) };
                if named.skip(skipped).take(taken).map(|(_, value)| visit(self, value, first_step)).count() > 0 {
                    return;
                }
                Datum::Null
            }
            (Root::Headers, _) => {
                let mut text = String::new();
                for (name, value) in &subject.headers {
                    text.extend([name, "="]);
                    value.write_text(true, &mut text);
                }
                Datum::Text(text.into())
            }
            (Root::Partition, _) => subject.partition.clone(),
            (Root::Offset, _) => subject.offset.clone(),
            (Root::Timestamp, _) => subject.timestamp.clone(),
            (Root::Unreadable, _) => subject.unreadable.clone(),
        };
        visit(self, &Element::plain(datum), 0);
    }

    /// Follows a path from one of its steps on, and adds to the tally how far it fits.
    fn resolve(&mut self, index: usize, start: &Element<'a>, first_step: usize) -> (Element<'a>, Doubt) {
        let (path, usage) = (&self.filter.paths[index], &mut self.tally.paths[index]);
        let null = |doubt| (Element::plain(Datum::Null), doubt);
        let doubt = if start.is_undecodable() { Doubt::Undecodable } else { Doubt::None };
        if path.steps.len() == first_step {
            usage.fit(first_step);
            return (start.clone(), doubt);
        } else if doubt != Doubt::None {
            return null(doubt);
        }
        let mut datum = start.datum.clone();
        for (stage, step) in path.steps.iter().enumerate().skip(first_step) {
            let member = match (&datum, step) {
                (Datum::Object(fields), Step::Name(name)) => fields.field(name),
                (Datum::List(items), Step::Item(index)) => items.item(*index),
                (Datum::Null, _) => None,
                // A record's JSON has a binary header as an object with this field.
                (_, Step::Name(name)) if name == "base64" && path.root == Root::Headers && stage == first_step => {
                    Some(Datum::Text(BASE64.encode(start.bytes()).into()))
                }
                (other, step) => {
                    let lacks = if matches!(step, Step::Name(_)) { "fields" } else { "items" };
                    usage.fail(stage, || {
                        format!(
                            "`{}` is {}, which has no {lacks}, so `{path}` does not exist",
                            path.prefix(stage),
                            other.kind()
                        )
                    });
                    return null(Doubt::Inapplicable);
                }
            };
            let Some(member) = member else {
                let (steps, is_null) = (&path.steps[first_step..], matches!(datum, Datum::Null));
                let undeclared = |each_field: &mut dyn FnMut(&str)| undeclared_step(start.content?, steps, each_field);
                match (usage.fitted < path.steps.len()).then(|| undeclared(&mut |_| ())).flatten() {
                    Some(step) => usage.fail(first_step + step, || {
                        let mut fields = Vec::new();
                        undeclared(&mut |name| fields.push(name.to_owned()));
                        format!(
                            "the schema has no field `{}`{}",
                            path.prefix(first_step + step + 1),
                            suggestion(&steps[step], &fields)
                        )
                    }),
                    None if start.content.is_some_and(|content| content.schema.is_some()) => {
                        usage.fit(path.steps.len());
                    }
                    None => usage.fit(stage + usize::from(!is_null)),
                }
                return null(Doubt::None);
            };
            datum = member;
        }
        usage.fit(path.steps.len());
        (Element::plain(datum), Doubt::None)
    }
}

/// Applies an operator. A whole key, value or header can also be compared by its bytes.
fn apply(operator: Operator, left: &Element<'_>, right: &Element<'_>, zone: Zone<'_>) -> Option<bool> {
    let (Some(content), None) = (left.content, right.content) else {
        let is_symmetric = matches!(operator, Operator::Equal | Operator::NotEqual);
        if is_symmetric && left.content.is_none() && right.content.is_some() {
            return apply(operator, right, left, zone);
        }
        return operator.apply(&left.datum, &right.datum, zone);
    };
    let by_value = || operator.apply(&left.datum, &right.datum, zone);
    let by = |datum: Datum<'_>| operator.apply(&datum, &right.datum, zone);
    let Some(bytes) = content.bytes else { return by_value() };
    let is_container = matches!(left.datum, Datum::List(_) | Datum::Object(_));
    match (&right.datum, content.reading.format) {
        (Datum::Bytes(_), _) => by(Datum::Bytes(bytes)),
        (Datum::Text(text), _) if is_container && operator == Operator::Contains => {
            Some(has_text(&left.datum, &right.datum)? || has_bytes(content.unknown_bytes(), text.as_bytes()))
        }
        (Datum::Text(_), Format::Json) if is_container => by(Datum::Text(String::from_utf8_lossy(bytes))),
        (Datum::Text(text), Format::Uuid) if detect::is_uuid_text(text) => {
            operator.apply(&left.datum, &Datum::Text(text.to_ascii_lowercase().into()), zone)
        }
        (Datum::Text(text), Format::Integer(_) | Format::Uuid | Format::Binary) => {
            // Digits in the base64 of an integer are a coincidence.
            let is_digits = matches!(left.datum, Datum::Integer(_)) && text.parse::<i64>().is_ok();
            let by_bytes = || by(Datum::Bytes(bytes)).filter(|is_true| *is_true && !is_digits);
            by_value().filter(|is_true| *is_true).or_else(by_bytes).or_else(by_value)
        }
        (Datum::Integer(_), Format::Binary) if content.reading.is_detected && matches!(bytes.len(), 4 | 8) => {
            by(Datum::Integer(detect::integer(bytes)?))
        }
        _ => by_value(),
    }
}
