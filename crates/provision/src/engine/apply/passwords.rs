//! Collects the passwords that a plan sets.
//!
//! A plan contains the source of a password, never the password itself. The caller reads the needed passwords before
//! any step runs. This module reads no variables and no files.

use std::collections::BTreeMap;

use topology::internal::ir::PasswordSource;

use crate::client::connection::Passwords;
use crate::engine::plan::Plan;
use crate::model::error::{Error, MissingPassword};
use crate::resource::change::Change;
use crate::resource::user::model::SetUser;

impl Passwords {
    /// Reads the passwords that a plan needs. `read` returns the content of a source, or the reason why it cannot be
    /// read.
    ///
    /// # Errors
    ///
    /// If any password is missing or empty. The error lists all of them.
    pub fn of(plan: &Plan, read: impl Fn(&PasswordSource) -> Result<String, String>) -> Result<Self, Error> {
        let mut passwords = BTreeMap::new();
        let mut missing = Vec::new();
        for (user, source) in wanted(plan) {
            match read(source).and_then(|text| checked(&text)) {
                Ok(password) => drop(passwords.insert(user.to_owned(), password)),
                Err(why) => missing.push(MissingPassword { user: user.to_owned(), source: source.to_string(), why }),
            }
        }
        if missing.is_empty() {
            Ok(Self { users: passwords, ..Self::default() })
        } else {
            Err(Error::Passwords { missing })
        }
    }

    pub(crate) fn check(&self, plan: &Plan) -> Result<(), Error> {
        let absent = wanted(plan).filter(|(user, _)| !self.users.contains_key(*user));
        let missing: Vec<MissingPassword> = absent
            .map(|(user, source)| {
                let why = "it was not provided".to_owned();
                MissingPassword { user: user.to_owned(), source: source.to_string(), why }
            })
            .collect();
        if missing.is_empty() { Ok(()) } else { Err(Error::Passwords { missing }) }
    }
}

/// The users that get a password, each with the source of the password.
fn wanted(plan: &Plan) -> impl Iterator<Item = (&str, &PasswordSource)> {
    plan.steps.iter().filter_map(|step| match &step.change {
        Change::SetUser(SetUser { user, password: Some(source), .. }) => Some((user.as_str(), source)),
        _ => None,
    })
}

/// Validates a password, and strips the trailing line break that a file often has.
fn checked(text: &str) -> Result<String, String> {
    let password = text.strip_suffix('\n').map_or(text, |text| text.strip_suffix('\r').unwrap_or(text));
    if password.is_empty() {
        return Err("it is empty".to_owned());
    }
    if password.chars().any(char::is_control) {
        return Err("it contains line breaks or control characters".to_owned());
    }
    Ok(password.to_owned())
}

#[cfg(test)]
mod tests {
    use super::checked;

    #[test]
    fn a_password_is_one_line_without_the_line_break() {
        assert_eq!(checked("a b\r\n"), Ok("a b".to_owned()));
        assert_eq!(checked(" a"), Ok(" a".to_owned()));
        for text in ["", "\n", "a\nb", "a\n\n"] {
            checked(text).unwrap_err();
        }
    }
}
