//! Renders findings and records for users, scripts and CI services.
//!
//! * [`human`]: source excerpts, for terminals; `clip` shortens long lines.
//! * [`json`], [`sarif`], [`github`]: for programs.
//! * [`record`]: a record of a topic, for terminals.

mod clip;
pub(crate) mod compatibility;
pub(crate) mod github;
pub(crate) mod human;
pub(crate) mod json;
pub(crate) mod record;
pub(crate) mod sarif;

use topology::{Diagnostic, Severity};

use crate::plural::counted;

pub(crate) fn severity_word(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Advice => "advice",
    }
}

/// How many findings there are of each severity.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct Summary {
    pub(crate) errors: usize,
    pub(crate) warnings: usize,
    pub(crate) advice: usize,
}

impl Summary {
    pub(crate) fn of(diagnostics: &[Diagnostic]) -> Self {
        let count = |severity| diagnostics.iter().filter(|diagnostic| diagnostic.severity == severity).count();
        Self { errors: count(Severity::Error), warnings: count(Severity::Warning), advice: count(Severity::Advice) }
    }
}

impl std::fmt::Display for Summary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let parts = [(self.errors, "error"), (self.warnings, "warning"), (self.advice, "hint")];
        let parts: Vec<String> =
            parts.iter().filter(|(count, _)| *count > 0).map(|(count, word)| counted(count, word)).collect();
        if parts.is_empty() { f.write_str("no findings") } else { f.write_str(&parts.join(", ")) }
    }
}
