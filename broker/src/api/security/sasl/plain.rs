//! SASL/PLAIN (RFC 4616), which sends the username and the password in one message.

use std::collections::BTreeMap;

use super::{AuthFailure, Step};
use crate::storage::config::secret::Secret;

/// Verifies a token of the form `[authorization id] NUL username NUL password`.
pub(super) fn evaluate(users: &BTreeMap<String, Secret>, token: &[u8]) -> Result<Step, AuthFailure> {
    let reject = |why: &str| Err(AuthFailure::Reported(format!("Authentication failed: {why}")));
    let text = String::from_utf8_lossy(token);
    let parts: Vec<&str> = text.split('\0').collect();
    let [authorization_id, name, password] = parts[..] else {
        // Kafka's message reports at most four tokens.
        let got = parts.len().min(4);
        return Err(AuthFailure::Reported(format!("Invalid SASL/PLAIN response: expected 3 tokens, got {got}")));
    };
    if name.is_empty() {
        return reject("username not specified");
    }
    if password.is_empty() {
        return reject("password not specified");
    }
    if users.get(name).is_none_or(|known| known.0 != password) {
        return reject("Invalid username or password");
    }
    if !authorization_id.is_empty() && authorization_id != name {
        return reject("Client requested an authorization id that is different from username");
    }
    Ok(Step::Done { last: Vec::new(), name: name.to_owned(), credential_ends: None })
}
