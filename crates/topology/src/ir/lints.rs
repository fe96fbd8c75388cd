//! The levels that replace the severities of findings.

use std::collections::BTreeMap;

use super::Layer;
use crate::source::Spanned;

/// How the findings of a code are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LintLevel {
    /// Not at all.
    Allow,
    /// As warnings.
    Warn,
    /// As errors.
    Deny,
}

/// The level of one code.
#[derive(Clone, Debug)]
pub(crate) struct Lint {
    /// The level, with the location of its entry in `lints`, or of the `version` whose default it is.
    pub(crate) level: Spanned<LintLevel>,
    /// [`Layer::BuiltIn`] for a default, and otherwise [`Layer::Declaration`].
    pub(crate) layer: Layer,
}

/// The levels by code. A code without an entry has the severity of its rule.
pub(crate) type Lints = BTreeMap<&'static str, Lint>;
