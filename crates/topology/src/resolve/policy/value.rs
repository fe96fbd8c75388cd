//! Resolves the rules of a policy that restrict a value. A rule is one value, a list of allowed values, or a mapping of conditions.

use super::super::fields::{Field, Fields, Shortened, either};
use super::super::unit;
use super::{bounds, check_config_key, non_empty, pattern, quantity};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::policy::{PATTERN_WORDS, VALUE_RULE};
use crate::grammar::word::Cleanup;
use crate::internal::ir::{Constraint, Guarantee, Medium, Property, Start, Then, ValueRule};
use crate::kafka::acl::{Operation, Resource};
use crate::kafka::topic_config::rejection_reason;
use crate::syntax::Kind;

/// The numeric value of a string: a duration in milliseconds, a size in bytes, or infinity for `forever`.
#[expect(clippy::cast_precision_loss, reason = "no setting depends on the last digits of a number above 2^53")]
fn magnitude(text: &str) -> Option<f64> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
    number
        .or_else(|| (text == "forever").then_some(f64::INFINITY))
        .or_else(|| Some(unit::duration(text).ok()?.as_millis() as f64))
        .or_else(|| Some(unit::bytes(text).ok()? as f64))
}

/// Reads the rule for one topic configuration.
pub(super) fn config(entry: &Field<'_>, findings: &mut Findings) -> Option<Constraint> {
    check_config_key(entry, findings);
    let key = entry.key_name().to_owned();
    let is_integer = |text: &str| magnitude(text).is_some() && !text.contains(['.', '-']) && text != "forever";
    match entry.value.kind() {
        Kind::Mapping(entries)
            if entries.iter().next().is_some()
                && entries
                    .iter()
                    .all(|(key, value)| matches!(key.text(), "min" | "max") && is_integer(value.text())) =>
        {
            Some(Constraint::Config(key, bounds(entry, quantity, findings)?))
        }
        _ => rule(entry, Property::Config(key), findings),
    }
}

/// Reads the rule under a key of `topics`, `services`, `connectors` or `acls` that names one property.
pub(super) fn of_key(field: &Field<'_>, findings: &mut Findings) -> Option<Constraint> {
    let property = match field.key_name() {
        "cleanup" => Property::Config("cleanup.policy".to_owned()),
        "guarantee" => Property::Guarantee,
        "start" => Property::Start,
        "store" => Property::Store,
        "on_error" => Property::OnError,
        "image" => Property::Image,
        "group" => Property::Group,
        "principal" => Property::Principal,
        "operation" => Property::Operation,
        "resource" => Property::Resource,
        "pattern" => Property::Pattern,
        "host" => Property::Host,
        "class" => Property::Class,
        "tasks" => Property::Tasks,
        other => unreachable!("the grammar has a rule `{other}` that is not resolved"),
    };
    rule(field, property, findings)
}

pub(super) fn rule(field: &Field<'_>, property: Property, findings: &mut Findings) -> Option<Constraint> {
    if !field.is_mapping() {
        let one_of = Some(values(field, &property, findings)?);
        return Some(Constraint::Value(property, ValueRule { one_of, ..ValueRule::default() }));
    }
    let fields = Fields::read(&VALUE_RULE, field.subject.name, field.key, field.value, findings)?;
    if VALUE_RULE.names().all(|key| key == "optional" || fields.get(key).is_none()) {
        if fields.unknown_keys(&VALUE_RULE).next().is_none() {
            fields.require("one_of", "[VALUE]", findings);
        }
        return None;
    }
    let [one_of, excluded] = ["one_of", "not"].map(|key| values(&fields.get(key)?, &property, findings));
    let [min, max] = ["min", "max"].map(|key| limit(&fields.get(key)?, &property, findings));
    if min.as_ref().zip(max.as_ref()).is_some_and(|(min, max)| min.0 > max.0) {
        findings.push(super::empty_range(field));
        return None;
    }
    let matching = fields.get("matching").and_then(|field| pattern(&field, findings)).map(|regex| regex.value);
    // Drop the whole rule if any condition is invalid, because the others would give misleading violations.
    let were_read = [one_of.is_some(), excluded.is_some(), matching.is_some(), min.is_some(), max.is_some()];
    let mut conditions = ["one_of", "not", "matching", "min", "max"].into_iter().zip(were_read);
    if conditions.any(|(key, was_read)| fields.get(key).is_some() && !was_read) {
        return None;
    }
    let is_optional = fields.get("optional").and_then(|field| field.flag(findings)).unwrap_or(false);
    let rule = ValueRule { one_of, excluded: excluded.unwrap_or_default(), matching, min, max, is_optional };
    Some(Constraint::Value(property, rule))
}

fn limit(field: &Field<'_>, property: &Property, findings: &mut Findings) -> Option<(f64, String)> {
    const EXPECTED: &str = "a number, a duration or a size";
    let text = field.text(EXPECTED, findings)?.value;
    let number = property.magnitude(text).or_else(|| field.mismatch(EXPECTED, findings))?;
    Some((number, text.to_owned()))
}

/// Reads one value or a list; `None` if any is invalid, because an incomplete list would cause false violations.
fn values(field: &Field<'_>, property: &Property, findings: &mut Findings) -> Option<Vec<String>> {
    let items = match field.value.kind() {
        Kind::Sequence(_) => non_empty(field, "a list of values", findings),
        _ => vec![*field],
    };
    let values: Vec<Option<String>> = items.iter().map(|item| value(item, property, findings)).collect();
    values.into_iter().collect::<Option<Vec<_>>>().filter(|values| !values.is_empty())
}

/// Reads a value, and checks that the property can have it. A misspelt value would forbid everything under `one_of`,
/// and nothing under `not`.
fn value(item: &Field<'_>, property: &Property, findings: &mut Findings) -> Option<String> {
    let text = item.text("a value", findings)?.value;
    let is_possible = match property {
        Property::Guarantee => item.word::<Guarantee>(findings).is_some(),
        Property::Start => item.word::<Start>(findings).is_some(),
        Property::Store => item.word::<Medium>(findings).is_some(),
        Property::OnError => item.word::<Then>(findings).is_some(),
        Property::Operation => item.word::<Operation>(findings).is_some(),
        Property::Resource => item.word::<Resource>(findings).is_some(),
        Property::Pattern if !PATTERN_WORDS.contains(&text) => return item.mismatch(&either(&PATTERN_WORDS), findings),
        Property::Config(key) if key == "cleanup.policy" => item.word::<Cleanup>(findings).is_some(),
        Property::Config(key) => is_accepted(item, (key, text), findings),
        _ => true,
    };
    is_possible.then(|| text.to_owned())
}

/// Checks that Kafka accepts a value for a topic configuration, either as written or converted to a number. Reports an
/// error if not.
fn is_accepted(item: &Field<'_>, (key, text): (&str, &str), findings: &mut Findings) -> bool {
    let number = magnitude(text).map(|number| if number.is_finite() { number } else { -1.0 });
    let is_accepted_number = number.is_some_and(|number| rejection_reason(key, &number.to_string()).is_none());
    let Some(why) = rejection_reason(key, text).filter(|_| !is_accepted_number) else { return true };
    let message = format!("`{key}` of a topic cannot be `{}`", Shortened(text));
    let finding = item.point(Diagnostic::error("topic::config-value", message), why);
    findings.push(finding.help("write a value that Kafka accepts"));
    false
}

impl Property {
    /// The number that a value of this property stands for. In a topic configuration, -1 is unlimited.
    pub(crate) fn magnitude(&self, text: &str) -> Option<f64> {
        magnitude(if matches!(self, Self::Config(_)) && text == "-1" { "forever" } else { text })
    }
}
