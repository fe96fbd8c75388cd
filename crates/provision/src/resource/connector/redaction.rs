//! Removes secrets from the messages and traces of a worker, which quote the configuration.
//!
//! Only the worker knows what its config providers resolve. Such a secret is found by its surroundings, which can miss it, so
//! a trace is never stored.

use topology::internal::ir::ConfigText;

use super::client::{ConnectClient, RawConfig};
use super::status::ConnectorStatus;
use crate::client::registry::wire::Refusal;
use crate::model::error::Reason;
use crate::model::run::Outcome;

/// A secret shorter than this is redacted only as a whole word, because it could match part of an ordinary word.
const MIN_REDACTED_BYTES: usize = 8;

impl ConnectClient {
    /// A refusal whose reason lacks the secrets of a configuration, on one line.
    pub(super) fn redacted(&self, mut refusal: Refusal, config: &RawConfig) -> Refusal {
        if let Reason::Other(text) = &mut refusal.reason {
            *text = self.redact(text, config).split_whitespace().collect::<Vec<_>>().join(" ");
        }
        refusal
    }

    pub(super) fn redacted_status(&self, mut status: ConnectorStatus, config: &RawConfig) -> ConnectorStatus {
        let instances = [&mut status.connector].into_iter().chain(&mut status.tasks);
        for trace in instances.filter_map(|instance| instance.trace.as_mut()) {
            *trace = self.redact(trace, config);
        }
        status
    }

    /// Removes from a worker's message the values of variables, the secrets of a configuration, and passwords in URLs.
    pub(super) fn redact(&self, message: &str, config: &RawConfig) -> String {
        let mut text = message.to_owned();
        for (_, secret) in config.iter().filter(|(key, value)| ConfigText::escaped(value).reveals_secret(key)) {
            let is_long = secret.len() >= MIN_REDACTED_BYTES;
            text = if is_long { text.replace(secret, "<secret>") } else { words_replaced(&text, secret, "<secret>") };
        }
        for (key, value) in config {
            let written = ConfigText::escaped(value);
            for reference in written.references().filter(|reference| reference.provider == "env") {
                // A local worker has the variables of the CLI, and others may have the same values.
                let Some(own) = (self.lookup)(reference.key).filter(|own| !own.is_empty()) else { continue };
                text = words_replaced(&text, &own, &format!("${{env:{}}}", reference.key));
            }
            if written.refers_to_secret(key) {
                text = without_lines_about(&text, key);
            }
        }
        for (value, placeholder) in self.variables.iter().filter(|(value, _)| !value.is_empty()) {
            if !config.get("name").is_some_and(|name| self.written.has_literally(name, value, placeholder)) {
                text = words_replaced(&text, value, placeholder);
            }
        }
        topology::mask_passwords(&text)
    }
}

/// The outcome of a step as a run stores it. The message of a worker may quote a secret that only the worker knows.
pub(crate) fn recorded(outcome: &Outcome) -> Outcome {
    let Outcome::Failed { help, .. } = outcome else { return outcome.clone() };
    Outcome::Failed { why: "the cause is not recorded, because it may quote a secret".to_owned(), help: help.clone() }
}

/// Replaces the lines that name a key, except for stack frames.
fn without_lines_about(message: &str, key: &str) -> String {
    const CAUSE: &str = "Caused by: ";
    let shown = |line: &str| {
        if line.starts_with('\t') || !line.contains(key) {
            return line.to_owned();
        }
        let start = if line.starts_with(CAUSE) { CAUSE } else { "" };
        format!("{start}<a message about `{key}` that may quote its secret; see the log of the worker>")
    };
    message.split('\n').map(shown).collect::<Vec<_>>().join("\n")
}

/// Replaces a secret wherever it is not part of a longer word.
fn words_replaced(message: &str, secret: &str, shown: &str) -> String {
    let continues =
        |one: Option<char>, next: Option<char>| [one, next].iter().all(|c| c.is_some_and(char::is_alphanumeric));
    let (mut redacted, mut copied) = (String::new(), 0);
    for (start, _) in message.match_indices(secret) {
        let (before, after) = (&message[..start], &message[start + secret.len()..]);
        if !(continues(before.chars().next_back(), secret.chars().next())
            || continues(secret.chars().next_back(), after.chars().next()))
        {
            redacted.extend([&message[copied..start], shown]);
            copied = start + secret.len();
        }
    }
    redacted + &message[copied..]
}
