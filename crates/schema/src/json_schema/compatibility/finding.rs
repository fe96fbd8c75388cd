//! Collects the differences of a comparison.

use std::rc::Rc;

use super::{message, rule};
use crate::compatibility::{Difference, Direction, Effect, Policy, Rule};
use crate::span::Place;

/// One difference, at a path that is relative to the schemas that were compared.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) effect: Effect,
    pub(super) path: String,
    pub(super) details: Rc<Details>,
}

/// The parts of a difference that do not depend on its path.
#[derive(Clone, Debug)]
pub(super) struct Details {
    pub(super) rule: &'static Rule,
    pub(super) what: String,
    /// The help for the backward and for the forward direction.
    pub(super) help: Option<[String; 2]>,
    pub(super) places: Places,
}

/// The locations of a difference in the two schemas.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Places {
    pub(super) writer: Option<Place>,
    pub(super) reader: Option<Place>,
}

/// The result of comparing two schemas.
#[derive(Clone, Debug)]
pub(super) struct Outcome {
    pub(super) found: Vec<Change>,
    /// The worst effect, including that of differences which are reported elsewhere.
    pub(super) effect: Effect,
}

/// Which differences the caller needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    All,
    /// Only risky and breaking differences.
    Hazards,
}

/// Builds an [`Outcome`].
#[derive(Debug)]
pub(super) struct Findings {
    policy: Policy,
    wanted: Wanted,
    outcome: Outcome,
}

impl Places {
    pub(super) fn new(writer: impl Into<Option<Place>>, reader: impl Into<Option<Place>>) -> Self {
        Self { writer: writer.into(), reader: reader.into() }
    }

    /// Fills in missing locations from `others`.
    pub(super) fn or(self, others: Self) -> Self {
        Self { writer: self.writer.or(others.writer), reader: self.reader.or(others.reader) }
    }
}

impl Outcome {
    pub(super) const fn nothing(effect: Effect) -> Self {
        Self { found: Vec::new(), effect }
    }

    pub(super) fn is_compatible(&self) -> bool {
        self.effect < Effect::Breaking
    }

    pub(super) fn is_safe(&self) -> bool {
        self.effect == Effect::Safe
    }

    /// The first difference with the worst effect, which explains the enclosing difference.
    pub(super) fn cause(&self) -> Option<&Details> {
        self.first_worst().map(|found| &*found.details)
    }

    /// A copy of the outcome that contains only its cause.
    pub(super) fn summary(&self) -> Self {
        Self { found: self.first_worst().cloned().into_iter().collect(), effect: self.effect }
    }

    fn first_worst(&self) -> Option<&Change> {
        self.found.iter().find(|found| found.effect == self.effect)
    }
}

impl Findings {
    pub(super) fn new(policy: Policy, wanted: Wanted) -> Self {
        Self { policy, wanted, outcome: Outcome::nothing(Effect::Safe) }
    }

    pub(super) fn policy(&self) -> Policy {
        self.policy
    }

    pub(super) fn add(
        &mut self,
        rule: &'static Rule,
        path: impl Into<String>,
        places: Places,
        what: impl Into<String>,
    ) {
        let details = Details { rule, what: what.into(), help: None, places };
        self.push(path.into(), details);
    }

    /// Adds a difference with specific help. `texts` holds the description, the backward help and the forward help.
    pub(super) fn add_with_help(&mut self, rule: &'static Rule, path: String, places: Places, texts: [String; 3]) {
        let [what, backward, forward] = texts;
        self.push(path, Details { rule, what, help: Some([backward, forward]), places });
    }

    /// Adds a difference that takes its description, help and locations from a nested difference.
    pub(super) fn add_with_cause(&mut self, rule: &'static Rule, cause: &Details, places: Places, others: &str) {
        let fix = || [Direction::Backward, Direction::Forward].map(|direction| cause.rule.fix(direction).to_owned());
        let help = cause.help.clone().unwrap_or_else(fix);
        let what = format!("{}{others}", cause.what);
        self.push(String::new(), Details { rule, what, help: Some(help), places: cause.places.or(places) });
    }

    fn push(&mut self, path: String, details: Details) {
        let effect = rule::effect(details.rule, self.policy);
        if effect == Effect::Safe && self.wanted == Wanted::Hazards {
            return;
        }
        self.outcome.effect = self.outcome.effect.max(effect);
        self.outcome.found.push(Change { effect, path, details: Rc::new(details) });
    }

    /// Adds the differences of a nested comparison at `path`.
    pub(super) fn merge(&mut self, path: &str, outcome: &Outcome) {
        self.outcome.effect = self.outcome.effect.max(outcome.effect);
        self.outcome.found.extend(outcome.found.iter().map(|found| found.below(path)));
    }

    /// Adds the differences of a nested comparison at `path` as safe, because the policy allows them.
    pub(super) fn merge_as_safe(&mut self, path: &str, outcome: &Outcome) {
        let allowed = outcome.found.iter().map(|found| Change { effect: Effect::Safe, ..found.below(path) });
        self.outcome.found.extend(allowed);
    }

    pub(super) fn finish(self) -> Outcome {
        self.outcome
    }
}

impl Change {
    fn below(&self, path: &str) -> Self {
        Self { path: format!("{path}{}", self.path), ..self.clone() }
    }

    pub(super) fn into_difference(self, direction: Direction) -> Difference {
        let Details { rule, what, help, places } = Rc::unwrap_or_clone(self.details);
        let path = if self.path.is_empty() { "#/".to_owned() } else { format!("#{}", self.path) };
        let help = help.map(|[backward, forward]| match direction {
            Direction::Backward => backward,
            Direction::Forward => forward,
        });
        Difference {
            rule,
            effect: self.effect,
            message: message::message(rule.name, &path, direction.roles()),
            path,
            what,
            help,
            reader: places.reader,
            writer: places.writer,
        }
    }
}
