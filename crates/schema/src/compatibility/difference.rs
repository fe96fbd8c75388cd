//! A difference between a reader's and a writer's schema, and the rule that classifies it.

use super::Direction;
use crate::span::Place;
use crate::{Format, avro, json_schema, protobuf};

/// The effect of a difference on a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Effect {
    /// Data can still be read.
    Safe,
    /// Confluent's registry accepts the change, but it is a hazard. It is reported as a warning.
    Risky,
    /// Some data can no longer be read.
    Breaking,
}

/// A kind of difference. It has Confluent's name, unless Confluent has no such check.
#[derive(Debug, PartialEq, Eq)]
pub struct Rule {
    /// The name, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub name: &'static str,
    /// The format that the rule applies to.
    pub format: Format,
    /// The effect under the strict policy.
    pub effect: Effect,
    /// What has changed, as one sentence.
    pub what: &'static str,
    /// Why the change matters: what happens to which data, in full sentences.
    pub why: &'static str,
    /// The fix if the new schema is the reader's, in the imperative.
    pub fix: &'static str,
    /// The fix if the new schema is the writer's, or `None` if `fix` applies too. A fix always changes the new schema,
    /// because the old schema is immutable.
    pub forward_fix: Option<&'static str>,
}

impl Rule {
    /// Creates a rule. `texts` holds `what`, `why`, `fix` and, optionally, `forward_fix`.
    pub(crate) const fn new(name: &'static str, format: Format, effect: Effect, texts: &[&'static str]) -> Self {
        let (what, why, fix, forward_fix) = match *texts {
            [what, why, fix] => (what, why, fix, None),
            [what, why, fix, forward] => (what, why, fix, Some(forward)),
            _ => panic!("a rule has three texts or four"),
        };
        Self { name, format, effect, what, why, fix, forward_fix }
    }

    /// What to change in the new schema.
    pub fn fix(&self, direction: Direction) -> &'static str {
        match direction {
            Direction::Backward => self.fix,
            Direction::Forward => self.forward_fix.unwrap_or(self.fix),
        }
    }
}

/// One difference between a new and an old schema, of which one is the reader's and the other the writer's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The rule that classifies the difference.
    pub rule: &'static Rule,
    /// The effect in this comparison. A policy may make it milder than the rule's effect.
    pub effect: Effect,
    /// Confluent's path, such as `/fields/1/type` (Avro) or `#/Order/3` (Protobuf) or `#/properties/id` (JSON Schema).
    pub path: String,
    /// Confluent's message, as its registry returns it in `messages`.
    pub message: String,
    /// A description with the names and types involved: one lower-case phrase without a period.
    pub what: String,
    /// What to change in the new schema, with the names involved, in the imperative.
    pub help: Option<String>,
    /// The location in the reader's schema, if there is one.
    pub reader: Option<Place>,
    /// The location in the writer's schema, if there is one.
    pub writer: Option<Place>,
}

impl Difference {
    /// What to change in the new schema: the specific help if there is any, or else the rule's general fix.
    pub fn suggestion(&self, direction: Direction) -> &str {
        self.help.as_deref().unwrap_or_else(|| self.rule.fix(direction))
    }

    /// Whether the reader interprets the same number differently, because a decimal scale or time unit changed.
    pub fn changes_unit(&self) -> bool {
        avro::compatibility::changes_unit(self) || json_schema::compatibility::changes_unit(self)
    }
}

/// Every rule of every format.
pub fn rules() -> impl Iterator<Item = &'static Rule> {
    let others = [avro::compatibility::RULES, protobuf::compatibility::RULES];
    others.into_iter().chain(json_schema::compatibility::RULES.iter().copied()).flatten()
}

/// The rules with this name, ignoring case. Several formats may use the same name.
pub fn rule(name: &str) -> impl Iterator<Item = &'static Rule> {
    rules().filter(move |rule| rule.name.eq_ignore_ascii_case(name))
}
