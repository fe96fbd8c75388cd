//! Recognises secrets for every output, and finds them in the text of a manifest without parsing it.
//!
//! * [`login`]: the parser of logins in URLs, which the clients use too.
//! * [`name`]: the names of secrets; [`value`]: the entries of a configuration that have one.
//!
//! The resolver conceals the values that it reads as secrets, but an excerpt also shows the lines around a finding.
//! Those lines may contain secrets that the resolver never read: a password in a URL, under a misspelt or repeated key,
//! or after a syntax error.

#[path = "../../../runtime/auth/src/url/login.rs"]
pub(crate) mod login;
pub(crate) mod name;
pub(crate) mod value;

use std::ops::Range;

use schema::Span;

use self::name::{Certainty, NameKind, classify};
use crate::diagnostic::{Diagnostic, Severity};
use crate::setting_kind::SettingKind;
use crate::source::{Location, Sources};

/// A user name and password in a URL.
pub(crate) struct UrlLogin<'u> {
    pub(crate) user: &'u str,
    pub(crate) password: &'u str,
    /// Its byte range in the URL, without the `@`.
    range: Range<usize>,
}

impl<'u> UrlLogin<'u> {
    /// Finds a literal login in a URL. A login whose secret consists of `${VARIABLE}`s is not returned, because it
    /// stays in the URL for clients to extract.
    pub(crate) fn find(url: &'u str) -> Option<Self> {
        let start = url.find("://")? + "://".len();
        let login = login::find(&url[start..], |port| literal_text(port).all(|c| c.is_ascii_digit()))?;
        let (user, password) = login::split(login);
        // Some HTTP servers take a token as the user name.
        let secret = if password.is_empty() && url[..start].contains("http") { user } else { password };
        literal_text(secret).next().map(|_| Self { user, password, range: start..start + login.len() })
    }

    /// The URL without this login.
    pub(crate) fn removed_from(&self, url: &str) -> String {
        format!("{}{}", &url[..self.range.start], &url[self.range.end + 1..])
    }
}

/// Whether a string is a URL with a literal password, in its login or in a parameter.
pub(crate) fn has_password(url: &str) -> bool {
    UrlLogin::find(url).is_some() || !secret_parameters(url, Certainty::Certain).is_empty()
}

/// Replaces the logins and the secret parameters of all URLs in a string with `<secret>`.
pub fn mask_passwords(text: &str) -> String {
    let mut places = url_passwords(text, Certainty::Likely);
    places.sort_by_key(|place| place.start);
    let (mut masked, mut copied) = (String::new(), 0);
    for place in places {
        if place.start >= copied {
            masked.extend([&text[copied..place.start], "<secret>"]);
        }
        copied = copied.max(place.end);
    }
    masked + &text[copied..]
}

/// Whether any word of a string is a URL with a password.
pub(crate) fn contains_password(text: &str) -> bool {
    !url_passwords(text, Certainty::Certain).is_empty()
}

/// Whether an argument of a program contains a URL with a password. `$PASSWORD` does not count, because a shell expands
/// it.
pub(crate) fn is_secret_argument(argument: &str) -> bool {
    url_passwords(argument, Certainty::Certain).into_iter().any(|place| {
        let password = argument[place].rsplit(':').next().unwrap_or_default();
        !password.trim_start_matches('"').starts_with('$')
    })
}

/// The values of parameters such as `?password=`, unless they consist of `${VARIABLE}`s.
fn secret_parameters(url: &str, least: Certainty) -> Vec<Range<usize>> {
    let Some(mut start) = url.find("://").or_else(|| url.find("${")) else { return Vec::new() };
    let mut found = Vec::new();
    for parameter in url[start..].split(['?', '&', ';']) {
        let (name, value) = parameter.split_once('=').unwrap_or_default();
        if literal_text(value).next().is_some() && classify(name, NameKind::Parameter) >= Some(least) {
            found.push(start + name.len() + 1..start + parameter.len());
        }
        start += parameter.len() + 1;
    }
    found
}

/// Whether an HTTP header carries credentials, by its name or because its value is a URL with a password.
pub(crate) fn is_secret_header(name: &str, value: &str) -> bool {
    classify(name, NameKind::Header).is_some() || !url_passwords(value, Certainty::Likely).is_empty()
}

/// Whether the manifest contains any literal part of a header's secret. An authentication scheme, as in `Bearer
/// ${TOKEN}`, does not count.
pub(crate) fn is_written_secret(name: &str, value: &str) -> bool {
    let literal: String = literal_text(value).filter(char::is_ascii_alphanumeric).collect();
    let is_scheme = ["", "apikey", "basic", "bearer", "token"].contains(&literal.to_ascii_lowercase().as_str());
    let is_certain = classify(name, NameKind::Header) == Some(Certainty::Certain) || contains_password(value);
    is_certain && !(is_scheme && value.contains("${"))
}

/// The characters of a template outside its variables.
pub(crate) fn literal_text(template: &str) -> impl Iterator<Item = char> {
    let after_variables = template.split("${").skip(1).map(|piece| piece.split_once('}').map_or("", |(_, rest)| rest));
    template.split("${").take(1).chain(after_variables).flat_map(str::chars)
}

/// Conceals everything that looks like a secret in the manifest and its included files. After an error the type of a
/// setting may be unknown, so every string among an environment's settings and headers is concealed too.
pub(crate) fn conceal_written(sources: &mut Sources, diagnostics: &[Diagnostic]) {
    let has_error = diagnostics.iter().any(|finding| finding.severity == Severity::Error);
    let doubtful: &[&str] = if has_error { &["settings:", "headers:"] } else { &[] };
    let is_yaml = |path: &str| path.rsplit_once('.').is_some_and(|(_, extension)| matches!(extension, "yaml" | "yml"));
    let manifests = sources.iter().enumerate().filter(|(index, (_, source))| *index == 0 || is_yaml(source.path()));
    let places = manifests.flat_map(|(_, (file, source))| {
        written(&source.text, doubtful).into_iter().filter_map(move |range| {
            Some(Location { file, span: Span::new(range.start.try_into().ok()?, range.end.try_into().ok()?) })
        })
    });
    for place in places.collect::<Vec<_>>() {
        sources.conceal(place);
    }
}

/// Replaces a finding whose message would reveal part of a concealed secret. That happens if YAML reads an unquoted
/// secret as an alias, a tag or a key.
pub(crate) fn without_secret(finding: Diagnostic, sources: &Sources) -> Diagnostic {
    let Some(place) = finding.labels.first().map(|label| label.location) else { return finding };
    let before = sources.get(place.file).text.get(..place.span.range().start).unwrap_or_default();
    let is_part = match finding.code {
        "yaml::unknown-alias" => true,
        "yaml::unknown-tag" | "yaml::duplicate-key" | "manifest::unknown-key" | "manifest::wrong-type" => {
            before.trim_end_matches(' ').ends_with('*')
        }
        _ => false,
    };
    if !is_part || sources.slice(place).bytes().any(|byte| byte != b'*') {
        return finding;
    }
    Diagnostic::error(finding.code, "a value that may be a secret is read as an alias, a tag or a key")
        .label(place, "not shown")
        .note("In a value without quotes, a leading `*` or `!` is YAML syntax, and so is a `,` inside `{ }`.")
        .help("write `\"${VARIABLE}\"`, or quote the value; if you mean an alias, define its anchor above this line")
}

/// The byte ranges of likely secrets in a file. Every string under one of the `doubtful` keys counts as a secret.
fn written(text: &str, doubtful: &[&str]) -> Vec<Range<usize>> {
    let mut doubtful_indent = None;
    let (mut found, mut start, mut has_credentials) = (Vec::new(), 0, false);
    for line in text.split_inclusive('\n') {
        if line.starts_with(char::is_alphabetic) {
            // Only `environments`, `access` and `connectors` have credentials. Elsewhere, a key such as `password` names
            // a field, a stage or a topic.
            has_credentials = ["env", "acc", "conn"].iter().any(|section| line.starts_with(section));
        }
        let indent = line.len() - line.trim_start().len();
        doubtful_indent.take_if(|outer| indent <= *outer && !line.trim_start().starts_with('#') && indent < line.len());
        let after_key = doubtful.iter().filter_map(|key| Some(line.find(key)? + key.len())).min();
        let doubtful_from = doubtful_indent.map(|_| 0).or(after_key).unwrap_or(line.len());
        doubtful_indent = doubtful_indent.or(after_key.map(|_| indent));
        let values = has_credentials.then(|| secret_values(line, doubtful_from)).into_iter().flatten();
        let passwords = (line.contains("://") || line.contains("${"))
            .then(|| url_passwords(line, Certainty::Likely))
            .into_iter()
            .flatten();
        found.extend(values.chain(passwords).map(|range| start + range.start..start + range.end));
        start += line.len();
    }
    found
}

/// The byte ranges of the passwords in all URLs of a string. The string is scanned twice, because a comma can either
/// separate two URLs or be part of a password, so the ranges may overlap.
fn url_passwords(text: &str, least: Certainty) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for separator in [' ', ','] {
        let mut start = 0;
        for word in text.split_inclusive(|c: char| c.is_whitespace() || c == separator) {
            let url = word.trim_end().trim_end_matches(['"', '\'', ',']);
            let places = UrlLogin::find(url).map(|login| login.range).into_iter().chain(secret_parameters(url, least));
            found.extend(places.map(|place| start + place.start..start + place.end));
            start += word.len();
        }
    }
    found
}

/// The byte ranges of secret values in one line: the values of secret keys, and every string value after the offset
/// `doubtful_from`.
fn secret_values(line: &str, doubtful_from: usize) -> Vec<Range<usize>> {
    let (mut found, mut scanned) = (Vec::new(), 0);
    let first_brace = line.find('{').unwrap_or(line.len());
    for (colon, _) in line.match_indices(':') {
        let is_name = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        let key = line[..colon].trim_end_matches(['"', '\'', ' ']).rsplit(|c| !is_name(c)).next().unwrap_or_default();
        if colon < scanned || !(is_secret_key(key) || colon >= doubtful_from) {
            continue;
        }
        let value = line[colon + 1..].trim_start();
        let start = line.len() - value.len();
        let scalar = scalar(value, if first_brace < colon { &[',', '}'] } else { &[] });
        scanned = start + scalar.len();
        let is_secret = is_secret_key(key) || SettingKind::of(scalar) == SettingKind::String;
        if is_secret && literal_text(scalar.trim_matches(['"', '\''])).next().is_some() {
            found.push(start..scanned);
        }
    }
    found
}

/// The scalar at the start of `text`, with its quotes; empty if there is none. An unquoted scalar stops at one of
/// `ends`.
///
/// An unquoted password may start with `*`, `[` or `#`, and contain `,` or `}`, so this reads more than YAML does.
fn scalar<'t>(text: &'t str, ends: &[char]) -> &'t str {
    let end = match text.chars().next() {
        None => Some(0),
        Some('{' | '[') if !is_bare_word(&text[1..]) => Some(0),
        Some('#') if text[1..].starts_with(char::is_whitespace) => Some(0),
        Some(quote @ ('"' | '\'')) => {
            let is_escaped = |at: &usize| {
                text[..*at].ends_with('\\')
                    || text[at + 1..].starts_with(quote)
                    || (*at > 1 && text[..*at].ends_with(quote))
            };
            text.match_indices(quote).skip(1).map(|(at, _)| at).find(|at| !is_escaped(at)).map(|at| at + 1)
        }
        Some(_) => text
            .char_indices()
            .find(|(at, c)| {
                (ends.contains(c) && !is_bare_word(&text[at + 1..])) || (*c == '#' && text[..*at].ends_with(' '))
            })
            .map(|(at, _)| at),
    };
    text[..end.unwrap_or(text.len())].trim_end()
}

/// Whether the rest of a line starts with a word that is neither quoted nor a key.
fn is_bare_word(rest: &str) -> bool {
    let entry = rest.split([',', '}']).next().unwrap_or_default().trim();
    !(entry.is_empty() || entry.starts_with(['#', '"', '\'', ']']) || entry.ends_with(':') || entry.contains(": "))
}

fn is_secret_key(key: &str) -> bool {
    classify(key, NameKind::Key).is_some()
}

#[cfg(test)]
mod tests;
