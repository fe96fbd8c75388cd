//! Decides whether an entry of a configuration has a secret, by the name of its key and the form of its value.

use super::name::{self, Certainty, NameKind};
use super::url_passwords;

/// What certainly precedes a secret within a value, in lower case.
const CERTAIN_LEADS: [&str; 6] = [
    "password=",
    "secret=",
    "authorization:bearer ",
    "authorization:basic ",
    "begin private key-----",
    "begin rsa private key-----",
];

/// Whether a value without variables is a secret as a whole.
pub(crate) fn classify_literal(key: &str, value: &str) -> Option<Certainty> {
    match name::classify(key, NameKind::Key) {
        _ if matches!(value, "true" | "false") => None,
        // A JAAS configuration for Kerberos or IAM has no secret, so its options decide.
        Some(Certainty::Likely) if is_ordinary(key, value) || is_query(value) || key.ends_with("jaas.config") => None,
        None if is_login(key, value) || is_token(value) || (is_generated(value) && name::may_be_private_key(key)) => {
            Some(Certainty::Likely)
        }
        certainty => certainty,
    }
}

/// Whether a value contains a secret, as a URL, a connection string, a JAAS configuration, an HTTP header or a key file can.
/// Each variable of the value must be written as `${X}`.
pub(crate) fn classify_parts(key: &str, value: &str) -> Option<Certainty> {
    if !value.contains([':', '=', ' ']) {
        return None;
    }
    let lower = value.to_ascii_lowercase().replace("authorization: ", "authorization:");
    let options = CERTAIN_LEADS.into_iter().flat_map(|lead| lower.split(lead).skip(1));
    let oracle = lower.strip_prefix("jdbc:oracle:").and_then(|url| Some(url.split_once('@')?.0.split_once('/')?.1));
    if options.chain(oracle).any(starts_literally) || !url_passwords(value, Certainty::Certain).is_empty() {
        return Some(Certainty::Certain);
    }
    let has_secret =
        lower.split_once("private key-----").is_some_and(|(_, rest)| starts_literally(rest.trim_start_matches("\\n")))
            || url_passwords(value, Certainty::Likely).into_iter().any(|place| !is_harmless(&value[place]))
            || (!is_query(value) && has_secret_option(key, value));
    has_secret.then_some(Certainty::Likely)
}

fn starts_literally(text: &str) -> bool {
    let text = text.trim_start_matches(['"', '\'', '\\', '\n']);
    !text.is_empty() && !text.starts_with(['$', ';', '&', ' '])
}

/// Whether a value has a `NAME=SECRET`, a `"NAME": "SECRET"` or, in a list of HTTP headers, a `NAME: SECRET`.
fn has_secret_option(key: &str, value: &str) -> bool {
    let has_headers = key.contains("header") && !key.starts_with("transforms.");
    value.match_indices(['=', ':']).any(|(at, sign)| {
        let before = value[..at].trim_end();
        let after = value[at + 1..].trim_start();
        if sign == ":" && !has_headers && !(before.ends_with('"') && after.starts_with('"')) {
            return false;
        }
        let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c);
        let name = before.trim_end_matches('"').rsplit(is_separator).next().unwrap_or_default();
        let rest = after.strip_prefix(['"', '\'']).unwrap_or(after);
        let option = rest.split([';', '&', ',', '|', '"', '\'', '\n', '=']).next().unwrap_or_default();
        let first = option.split(' ').next().unwrap_or_default();
        !option.contains("${") && !is_ordinary(name, first) && name::classify(name, NameKind::Key).is_some()
    })
}

/// Whether a value is no secret, although its name suggests one.
fn is_ordinary(key: &str, value: &str) -> bool {
    let looks_random = value.len() >= 12 && value.contains(|c: char| c.is_ascii_digit());
    is_harmless(value) || (name::is_vague(key) && !looks_random)
}

/// Whether a value is at least 32 characters of hexadecimal or base64 text, as no name of a column or a field is.
fn is_generated(value: &str) -> bool {
    let is_encoded = value.chars().all(|c| c.is_ascii_alphanumeric() || "+/=".contains(c));
    value.len() >= 32 && is_encoded && value.contains(|c: char| c.is_ascii_digit() || c == '=') && !is_harmless(value)
}

/// Whether a value is a switch or the path of a file.
fn is_harmless(value: &str) -> bool {
    // Base64 can start with a slash too, but has capitals and no dot.
    let is_path = ["/", "./", "../", "file:"].iter().any(|start| value.starts_with(start))
        && (value.contains('.') || (value.matches('/').count() > 1 && !value.contains(char::is_uppercase)));
    let is_file = matches!(value.rsplit_once('.'), Some((_, "jks" | "json" | "key" | "p12" | "p8" | "pem" | "pfx")));
    let switches = ["", "\\", "true", "false", "yes", "no", "on", "off", "none", "null", "auto", "default"];
    is_path || is_file || switches.iter().any(|word| value.eq_ignore_ascii_case(word))
}

/// Whether a value is SQL, whose tables and columns can have any name.
fn is_query(value: &str) -> bool {
    let verbs = ["select", "insert", "update", "upsert", "delete", "merge", "with", "where"];
    let first = value.trim_start().split_once(char::is_whitespace);
    first.is_some_and(|(first, _)| verbs.iter().any(|verb| first.eq_ignore_ascii_case(verb)))
}

/// Whether an entry is like `http.auth: USER:PASSWORD`.
fn is_login(key: &str, value: &str) -> bool {
    ["auth", "login", "userinfo", "user.info"].iter().any(|end| key.ends_with(end))
        && value.contains(':')
        && !value.contains("://")
}

/// Whether a value is a bearer token or a JSON Web Token.
fn is_token(value: &str) -> bool {
    value.strip_prefix("Bearer ").is_some_and(starts_literally) || (value.starts_with("eyJ") && value.contains(".eyJ"))
}
