//! Parses the query string of a request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::SystemTime;

use axum::http::Uri;
use topology_codec::TimestampMillis;

use super::{HERE, HttpError};
use crate::schema::prefix::PREFIX;
use crate::service::settings::duration;
use crate::streams::query::dispatch::StoreCatalog;
use crate::streams::query::{Keys, QueryFilter, Rows};

const DEFAULT_LIMIT: usize = 20;
const MAX_LIMIT: usize = 10_000;

/// The parameter that carries the sender's environment prefix. Earlier releases have no prefixes, and reject it.
const SENDER_PREFIX: &str = "sender_prefix";

/// The name and value of the parameter to add to a request with [`HERE`]; `None` if this environment has no prefix. The
/// value needs no escaping.
pub(crate) fn sender_prefix() -> Option<(&'static str, &'static str)> {
    (!PREFIX.is_empty()).then(|| (SENDER_PREFIX, PREFIX.as_str()))
}

pub(crate) struct Parameters(BTreeMap<String, String>);

impl Parameters {
    pub(crate) fn of(uri: &Uri, known: &[&str]) -> Result<Self, HttpError> {
        let mut parameters = BTreeMap::new();
        for pair in uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let [name, value] = [name, value].map(decoded);
            if name != SENDER_PREFIX && !known.contains(&name.as_str()) {
                let error = format!("unknown parameter `{name}`");
                let known = known.iter().filter(|name| **name != HERE).copied().collect::<Vec<_>>().join(", ");
                return Err(HttpError::bad_request(
                    error,
                    if known.is_empty() {
                        "this route takes no parameters".to_owned()
                    } else {
                        format!("the parameters are: {known}")
                    },
                ));
            }
            parameters.insert(name, value);
        }
        let parameters = Self(parameters);
        parameters.check_sender(PREFIX.as_str())?;
        Ok(parameters)
    }

    /// Rejects a request from an instance with another environment prefix. The sender's address for the owner may be
    /// stale, and may now belong to the same service in another environment.
    fn check_sender(&self, own: &str) -> Result<(), HttpError> {
        if self.get(HERE).is_none() || self.get(SENDER_PREFIX).unwrap_or_default() == own {
            return Ok(());
        }
        Err(HttpError::unavailable("the address of the owning instance now belongs to another environment"))
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The filter for a stage. Its limit includes one extra key, which shows whether there are more.
    pub(super) fn wanted(
        &self,
        stage: &'static str,
        rows: Rows,
        catalog: &StoreCatalog,
    ) -> Result<QueryFilter, HttpError> {
        let keys = match (self.get("key"), self.get("prefix"), self.get("limit")) {
            (Some(key), None, None) => {
                let bad_request = |expected| {
                    let error = format!("cannot parse `{key}` as a key of stage `{stage}`");
                    HttpError::bad_request(error, format!("the key must be {expected}"))
                };
                if rows.key.is_partitionable() {
                    Keys::One(rows.key.parse(key).map_err(bad_request)?)
                } else {
                    let like = "JSON, because it has a schema; query without `key` to see examples";
                    let printer = rows.key.printer(&catalog.described);
                    let like = rows.key.parse_json(&printer, key).map_err(|_| bad_request(like))?;
                    let stored = rows.key.stored_keys(&printer, &like);
                    Keys::Like(like, stored, Arc::new(printer))
                }
            }
            (Some(_), ..) => {
                return Err(HttpError::bad_request(
                    "`key` cannot be combined with `prefix` or `limit`",
                    "remove either `key` or the other parameters",
                ));
            }
            (None, prefix, limit) => {
                let bad_request =
                    |why| HttpError::bad_request(format!("stage `{stage}` cannot be queried by prefix"), why);
                let prefix = prefix.map(|prefix| rows.key.prefix(prefix)).transpose().map_err(bad_request)?;
                let limit = limit.map_or(Some(DEFAULT_LIMIT), |limit| limit.parse().ok());
                let limit = limit.filter(|limit| (1..=MAX_LIMIT).contains(limit)).ok_or_else(|| {
                    HttpError::bad_request(
                        "`limit` is out of range or not a number",
                        format!("pass a number from 1 to {MAX_LIMIT}"),
                    )
                })?;
                Keys::First { prefix: prefix.unwrap_or_default(), limit: limit + 1 }
            }
        };
        let time = (self.moment("since")?, self.moment("until")?);
        if !rows.has_windows && time != (None, None) {
            let error = format!("stage `{stage}` has no windows");
            return Err(HttpError::bad_request(error, "`since` and `until` apply only to windowed stages"));
        }
        Ok(QueryFilter { stage, keys, time: (time.0.unwrap_or(i64::MIN), time.1.unwrap_or(i64::MAX)) })
    }

    /// Parses a timestamp, a date, or a duration before now.
    fn moment(&self, name: &str) -> Result<Option<i64>, HttpError> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let ago = || {
            let then = SystemTime::now().checked_sub(duration(text)?)?;
            Some(TimestampMillis::from(then))
        };
        let moment = ago().or_else(|| text.parse().ok()).or_else(|| format!("{text}T00:00:00Z").parse().ok());
        moment.map(|moment| Some(moment.0)).ok_or_else(|| {
            let help = "pass a timestamp such as `2026-03-01T09:30:00Z`, or a duration before now such as `2h`";
            HttpError::bad_request(format!("cannot parse `{name}` as a time: `{text}`"), help)
        })
    }
}

/// Decodes the percent-encoding of a URL.
fn decoded(text: &str) -> String {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let Some((first, behind)) = rest.split_first() {
        let escaped = behind.get(..2).filter(|_| *first == b'%').and_then(|digits| str::from_utf8(digits).ok());
        let escaped = escaped.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        bytes.push(match (escaped, first) {
            (Some(byte), _) => byte,
            (None, b'+') => b' ',
            (None, first) => *first,
        });
        rest = if escaped.is_some() { &behind[2..] } else { behind };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forwarded_request_must_come_from_the_same_environment() {
        let parse = |uri: &'static str| Parameters::of(&Uri::from_static(uri), &["key", HERE]);
        let status = parse("/commands?here=YQ&sender_prefix=dev.").err().map(|error| error.status.as_u16());
        assert_eq!(status, Some(503));
        assert!(parse("/commands?here=YQ").unwrap().check_sender("dev.").is_err());
        assert!(parse("/commands?key=a").unwrap().check_sender("dev.").is_ok());
        let forwarded =
            [(HERE, "YQ"), (SENDER_PREFIX, "dev.")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        let forwarded = Parameters(forwarded.into());
        assert!(forwarded.check_sender("dev.").is_ok());
        assert!(forwarded.check_sender("dev.eu.").is_err());
    }

    #[test]
    fn decodes_escapes_and_leaves_malformed_ones() {
        let texts = ["caf%C3%A9+%2B1", "100%", "%zz", "a%2"];
        assert_eq!(texts.map(decoded), ["café +1", "100%", "%zz", "a%2"]);
    }
}
