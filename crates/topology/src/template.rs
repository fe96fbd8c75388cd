//! Strings with `${VARIABLE}` references to environment variables.
//!
//! Secrets are written as variables so that a manifest can be committed. They are substituted when a client connects,
//! and never appear in output, plans or logs.

use std::fmt;

use thiserror::Error;

use crate::source::Location;

/// A string that may contain `${VARIABLE}`s. It is treated as a secret: `Debug` shows only the names of its variables.
#[derive(Clone, PartialEq, Eq)]
pub struct Template {
    text: String,
    location: Location,
}

/// The error for a `${VARIABLE}` that is not set.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("the environment variable `{name}` is not set")]
pub struct MissingVariable {
    /// Its name.
    pub name: String,
}

impl Template {
    /// Creates a template from a string and its location.
    pub fn new(text: impl Into<String>, location: Location) -> Self {
        Self { text: text.into(), location }
    }

    /// Its source location.
    pub fn location(&self) -> Location {
        self.location
    }

    /// The string as it is written, which may be a secret.
    pub(crate) fn written(&self) -> &str {
        &self.text
    }

    /// The names of its variables, in order.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.text.split("${").skip(1).filter_map(|rest| rest.split_once('}').map(|(name, _)| name))
    }

    /// Replaces every variable with the value that `lookup` returns.
    pub fn fill(&self, lookup: impl Fn(&str) -> Option<String>) -> Result<String, MissingVariable> {
        let mut pieces = self.text.split("${");
        let mut filled = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            if let Some((name, rest)) = piece.split_once('}') {
                filled += &lookup(name).ok_or_else(|| MissingVariable { name: name.to_owned() })?;
                filled += rest;
            } else {
                filled += "${";
                filled += piece;
            }
        }
        Ok(filled)
    }
}

impl fmt::Debug for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.variables()).finish()
    }
}
