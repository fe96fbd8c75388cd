//! Bearer tokens and their sources.
//!
//! * `cache`: refreshes a token in the background.
//! * `oidc`, `program`, `aws`: get a token from an identity provider, a command, or AWS credentials.

#[cfg(feature = "tls")]
mod aws;
mod cache;
mod oidc;
mod program;

use std::fs::File;
use std::io::{self, Read};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fmt, thread};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde_json::Value;

#[cfg(feature = "kafka")]
pub(crate) use cache::Subscription;
pub(crate) use cache::TokenCache;
pub(crate) use oidc::OidcClient;
pub(crate) use program::Program;

/// The maximum size of a token response. Brokers accept SASL messages of 512 KiB by default.
const MAX_BYTES: u64 = 512 << 10;
/// How long a token file must stay unchanged to count as completely written.
const SETTLE_TIME: Duration = Duration::from_millis(50);
/// Longer durations are capped at this many seconds (about 300 years), so that they can be added and printed.
const MAX_SECONDS: f64 = 1e10;

/// A bearer token.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    value: String,
    expires: Option<SystemTime>,
}

pub(crate) enum Source {
    Static(String),
    File(String),
    Command(Program),
    Oidc(OidcClient),
    #[cfg(feature = "tls")]
    MskIam {
        region: String,
    },
}

/// When a token response was generated. Its `expires_in` counts from then (RFC 6749, section 5.1).
#[derive(Clone, Copy)]
enum Issued {
    Now,
    /// The response may have been stored or cached.
    NoLaterThan(SystemTime),
}

impl Token {
    /// The secret itself.
    pub fn reveal(&self) -> &str {
        &self.value
    }

    /// When the token expires, if its source or its claims specify that.
    pub fn expires(&self) -> Option<SystemTime> {
        self.expires
    }

    /// The claim `sub` of a JSON Web Token (JWT), which is Kafka's default for the principal's name.
    pub fn subject(&self) -> Option<String> {
        payload(&self.value)?["sub"].as_str().map(str::to_owned)
    }

    /// The subject, audience and issuer of a JWT, as a phrase.
    pub fn claims(&self) -> Option<String> {
        let claims = payload(&self.value)?;
        Some(format!("subject {}, audience {} and issuer {}", claims["sub"], claims["aud"], claims["iss"]))
    }

    fn is_valid(&self) -> bool {
        self.expires.is_none_or(|expires| expires > SystemTime::now())
    }

    /// Parses a bare token, or a token response of OAuth 2.0.
    fn parse(text: &str, issued: Issued) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}').trim();
        if !text.starts_with('{') {
            return Self::new(text, None);
        }
        let response: Value = serde_json::from_str(text).map_err(|_| "the JSON is incomplete")?;
        let value = response["access_token"].as_str().ok_or("the JSON has no `access_token`")?;
        let lifetime = seconds(&response["expires_in"]).filter(|lifetime| !lifetime.is_zero());
        let expires = lifetime.map(|lifetime| match issued {
            // Unlike the claim `exp`, this does not depend on the provider's clock.
            Issued::Now => SystemTime::now() + lifetime,
            Issued::NoLaterThan(time) => claimed_expiry(value).into_iter().fold(time + lifetime, SystemTime::min),
        });
        Self::new(value, expires)
    }

    fn new(value: &str, expires: Option<SystemTime>) -> Result<Self, String> {
        if value.is_empty() {
            return Err("the token is empty".to_owned());
        }
        if !value.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("expected one token, but found spaces, several lines or other characters".to_owned());
        }
        let is_jwt = segment(value, 0).is_some_and(|header| header["alg"].is_string());
        if is_jwt && value.split('.').count() < 3 {
            return Err("the token is truncated".to_owned());
        }
        let expires = expires.or_else(|| claimed_expiry(value));
        match expires {
            Some(time) if time <= SystemTime::now() => {
                Err(format!("the token expired at {}", humantime::format_rfc3339_seconds(time)))
            }
            _ => Ok(Self { value: value.to_owned(), expires }),
        }
    }
}

impl Source {
    fn fetch(&self) -> Result<Token, String> {
        match self {
            Self::Static(value) => Token::parse(value, Issued::NoLaterThan(SystemTime::now())),
            // The file may be in the middle of a rewrite, so retry before reporting an error.
            Self::File(path) => (0..10).find_map(|_| read_settled(path).ok()).map_or_else(|| read_settled(path), Ok),
            Self::Command(program) => Token::parse(&program.output()?, Issued::NoLaterThan(SystemTime::now())),
            Self::Oidc(client) => Token::parse(&client.request()?, Issued::Now),
            #[cfg(feature = "tls")]
            Self::MskIam { region } => aws::token(region),
        }
    }
}

fn read_settled(path: &str) -> Result<Token, String> {
    let read = || File::open(path).and_then(read_limited).map_err(|error| error.to_string());
    let first = read();
    let modified = std::fs::metadata(path).and_then(|file| file.modified()).ok();
    thread::sleep(SETTLE_TIME);
    if first != read() {
        return Err("it keeps changing while it is read".to_owned());
    }
    Token::parse(&first?, Issued::NoLaterThan(modified.unwrap_or_else(SystemTime::now)))
}

fn read_limited(reader: impl Read) -> io::Result<String> {
    let mut limited = reader.take(MAX_BYTES);
    let text = io::read_to_string(&mut limited)?;
    if limited.limit() == 0 { Err(io::Error::other("it is larger than 512 KiB")) } else { Ok(text) }
}

/// The claim `exp` of a JWT.
fn claimed_expiry(token: &str) -> Option<SystemTime> {
    Some(UNIX_EPOCH + seconds(&payload(token)?["exp"])?)
}

/// The claims of a JWT. The signature is not verified; that is the server's job.
fn payload(token: &str) -> Option<Value> {
    segment(token, 1)
}

fn segment(token: &str, index: usize) -> Option<Value> {
    let json = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(index)?.trim_end_matches('=')).ok()?;
    serde_json::from_slice(&json).ok().filter(Value::is_object)
}

/// Parses a number of seconds, which some providers send as a string.
fn seconds(number: &Value) -> Option<Duration> {
    let seconds: f64 = number.as_f64().or_else(|| number.as_str()?.parse().ok())?;
    Duration::try_from_secs_f64(seconds.min(MAX_SECONDS)).ok()
}

/// Shortens another program's message to one line, and redacts any JWT in it.
fn excerpt(text: &str) -> String {
    let words: Vec<&str> =
        text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty()).collect();
    let words = words.into_iter().map(|word| if word.contains("eyJ") { "***" } else { word });
    words.collect::<Vec<_>>().join(" ").chars().take(300).collect()
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Static(_) => f.write_str("its environment variable"),
            Self::File(path) => write!(f, "the file `{path}`"),
            Self::Command(program) => write!(f, "the command `{}`", program.name),
            Self::Oidc(client) => write!(f, "{} as client `{}`", crate::Url::from(&client.endpoint), client.id),
            #[cfg(feature = "tls")]
            Self::MskIam { .. } => f.write_str("AWS credentials"),
        }
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Token").field("expires", &self.expires).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
