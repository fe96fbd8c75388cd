//! The JSON Schema compatibility rules: Confluent's, with its names, and additional ones for what it does not compare.
//!
//! Any rule that Confluent accepts but that may break a reader is [`Risky`](Effect::Risky). The submodules define the
//! rules by subject, and this module has the shared macro and the lenient policy.

/// Declares a constant for each rule, and `LIST`, which contains them all.
macro_rules! rules {
    ($($name:ident $effect:ident [$($text:expr),* $(,)?])*) => {
        $(pub(in super::super) const $name: &crate::compatibility::Rule = &super::rule(
            stringify!($name),
            crate::compatibility::Effect::$effect,
            &[$($text),*],
        );)*

        pub(super) const LIST: &[crate::compatibility::Rule] =
            &[$(super::rule(stringify!($name), crate::compatibility::Effect::$effect, &[$($text),*])),*];
    };
}

pub(super) mod general;
mod bounds;
pub(super) mod scalar;
pub(super) mod object;
pub(super) mod property;
pub(super) mod array;
pub(super) mod combination;
#[expect(dead_code, reason = "these rules are documented, but the comparison never reports them")]
mod registry_only;
pub(super) mod extra;

use crate::Format;
use crate::compatibility::{Effect, Policy, Rule};

pub(super) use bounds::Bounds;

/// Every rule, grouped by subject, in the order in which they are documented.
pub const RULES: &[&[Rule]] = &[
    general::LIST,
    bounds::LIST,
    scalar::LIST,
    object::LIST,
    property::LIST,
    array::LIST,
    combination::LIST,
    registry_only::LIST,
    extra::LIST,
];

const fn rule(name: &'static str, effect: Effect, texts: &[&'static str]) -> Rule {
    Rule::new(name, Format::Json, effect, texts)
}

/// The rules for the four ways in which a bound can change.
#[derive(Debug)]
pub(super) struct Bound {
    pub(super) keyword: &'static str,
    pub(super) is_upper: bool,
    pub(super) added: &'static Rule,
    pub(super) removed: &'static Rule,
    pub(super) increased: &'static Rule,
    pub(super) decreased: &'static Rule,
}

/// The rules that the lenient policy treats as safe: changes to which properties exist, but not to their schemas.
const SAFE_IF_LENIENT: &[&str] = &[
    "ADDITIONAL_PROPERTIES_NARROWED",
    "ADDITIONAL_PROPERTIES_REMOVED",
    "UNEVALUATED_PROPERTIES_NARROWED",
    "UNEVALUATED_PROPERTIES_REMOVED",
    "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
    "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
];

pub(super) fn effect(rule: &Rule, policy: Policy) -> Effect {
    match policy {
        Policy::Lenient if SAFE_IF_LENIENT.contains(&rule.name) => Effect::Safe,
        _ => rule.effect,
    }
}
