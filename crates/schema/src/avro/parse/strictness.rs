//! Decides how strictly a schema is validated, which differs between a project and a registry.
//!
//! A project's files must follow the whole specification. A registry must accept everything that Java's parser accepts,
//! or working clients would break, so it reports the violations that Java ignores as warnings.

use crate::{Finding, Severity, Strictness};

/// The set of checks that are errors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::avro) enum Validation {
    /// Everything that the specification requires.
    #[default]
    Project,
    /// Java's checks for a new schema apply to file 0. Its references are validated as stored schemas.
    New,
    /// Only what Java's parser needs to construct a schema.
    Stored,
}

/// When Java's parser rejects a violation of the specification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JavaRejects {
    /// Only if validation of names and defaults is enabled.
    IfValidating,
    /// Java always accepts the violation.
    Never,
}

impl Validation {
    /// Lowers an error to a warning unless this level of validation enforces it.
    pub(super) fn adjust_severity(self, java_rejects: JavaRejects, finding: Finding) -> Finding {
        let is_error = match self {
            Self::Project => true,
            Self::New => java_rejects == JavaRejects::IfValidating && finding.place.file == 0,
            Self::Stored => false,
        };
        if is_error { finding } else { Finding { severity: finding.severity.min(Severity::Warning), ..finding } }
    }

    /// Whether Java's behaviour takes precedence over the specification.
    pub(super) fn is_registry(self) -> bool {
        self != Self::Project
    }
}

impl From<Strictness> for Validation {
    fn from(strictness: Strictness) -> Self {
        match strictness {
            Strictness::Strict => Self::New,
            Strictness::Lenient => Self::Stored,
        }
    }
}
