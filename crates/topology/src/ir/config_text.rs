//! The values in the configuration of a connector or a worker, which have three kinds of placeholder.
//!
//! `${NAME}` is an environment variable of the CLI. `${provider:...}` is resolved by a config provider of the worker,
//! and passes through. `$${name}` becomes `${name}`, for classes that have placeholders of their own.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::secret::name::{Certainty, NameKind, classify, is_clear};
use crate::secret::value::{classify_literal, classify_parts};
use crate::template::MissingVariable;

/// A configuration value as it is written.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ConfigText(String);

/// A part of a [`ConfigText`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigPart<'t> {
    /// Text that the worker gets as it is.
    Literal(&'t str),
    /// The name of an environment variable of the CLI.
    Variable(&'t str),
    /// A reference to a config provider, with its `${` and `}`.
    Reference(&'t str),
}

/// A `${provider:key}` or `${provider:path:key}`, which a worker resolves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfigReference<'t> {
    /// The name of the config provider.
    pub provider: &'t str,
    /// The path; empty if there is none.
    pub path: &'t str,
    /// The key.
    pub key: &'t str,
}

impl ConfigText {
    /// The variable that stands for the bootstrap servers of the environment.
    pub const BOOTSTRAP_SERVERS: &str = "TOPOLOGY_BOOTSTRAP_SERVERS";
    /// The variable that stands for the URL of the environment's schema registry.
    pub const REGISTRY_URL: &str = "TOPOLOGY_SCHEMA_REGISTRY_URL";

    /// A value as it is written in a manifest.
    pub fn new(written: impl Into<String>) -> Self {
        Self(written.into())
    }

    /// The value that gives a worker exactly this text.
    pub fn escaped(text: &str) -> Self {
        let (mut written, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once("${") {
            let reference = after.find('}').filter(|end| after[..*end].contains(':') && !before.ends_with('$'));
            let (inner, remainder) = after.split_at(reference.map_or(0, |end| end + 1));
            written.extend([before, if reference.is_some() { "${" } else { "$${" }, inner]);
            rest = remainder;
        }
        Self(written + rest)
    }

    /// The value as it is written. In a manifest without findings, it contains no secret.
    pub fn written(&self) -> &str {
        &self.0
    }

    /// Its parts, in order.
    pub fn parts(&self) -> Vec<ConfigPart<'_>> {
        let (mut parts, mut rest) = (Vec::new(), self.0.as_str());
        while let Some(start) = rest.find("${") {
            let (before, placeholder) = rest.split_at(start);
            let (before, part, length) = match (before.strip_suffix('$'), placeholder.find('}')) {
                (Some(before), _) => (before, ConfigPart::Literal("${"), "${".len()),
                (None, Some(end)) if placeholder[..end].contains(':') => {
                    (before, ConfigPart::Reference(&placeholder[..=end]), end + 1)
                }
                (None, Some(end)) => (before, ConfigPart::Variable(&placeholder["${".len()..end]), end + 1),
                (None, None) => break,
            };
            parts.extend([ConfigPart::Literal(before), part]);
            rest = &placeholder[length..];
        }
        parts.push(ConfigPart::Literal(rest));
        parts.retain(|part| *part != ConfigPart::Literal(""));
        parts
    }

    /// The names of its environment variables, in order.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.parts()
            .into_iter()
            .filter_map(|part| if let ConfigPart::Variable(name) = part { Some(name) } else { None })
    }

    /// Its references to config providers, in order.
    pub fn references(&self) -> impl Iterator<Item = ConfigReference<'_>> {
        self.parts().into_iter().filter_map(|part| {
            let ConfigPart::Reference(text) = part else { return None };
            let (provider, rest) = text.strip_prefix("${")?.strip_suffix('}')?.split_once(':')?;
            let (path, key) = rest.split_once(':').unwrap_or(("", rest));
            Some(ConfigReference { provider, path, key })
        })
    }

    /// The value for a worker, with every variable replaced by the value that `lookup` returns.
    pub fn fill(&self, lookup: impl Fn(&str) -> Option<String>) -> Result<String, MissingVariable> {
        let fill = |part| match part {
            ConfigPart::Literal(text) | ConfigPart::Reference(text) => Ok(text.to_owned()),
            ConfigPart::Variable(name) => lookup(name).ok_or_else(|| MissingVariable { name: name.to_owned() }),
        };
        self.parts().into_iter().map(fill).collect()
    }

    /// Whether it is not empty, and has neither a variable nor a reference.
    pub fn is_literal(&self) -> bool {
        !self.0.is_empty() && self.parts().iter().all(|part| matches!(part, ConfigPart::Literal(_)))
    }

    /// Whether it reveals a secret as the value of `key`: the key is that of a secret, or the value has one, as a URL, a
    /// JAAS configuration, an HTTP header or a key file can.
    pub fn reveals_secret(&self, key: &str) -> bool {
        self.secret_certainty(key).is_some()
    }

    /// Whether it is a literal secret, and `key` clearly says so.
    #[doc(hidden)]
    pub fn is_named_secret(&self, key: &str) -> bool {
        self.is_literal() && is_clear(key) && self.reveals_secret(key)
    }

    pub(crate) fn secret_certainty(&self, key: &str) -> Option<Certainty> {
        // The colon of a reference would be taken for the one that precedes a password.
        let plain = |part| if let ConfigPart::Literal(text) = part { text } else { "${X}" };
        let text: String = self.parts().into_iter().map(plain).collect();
        let whole = if self.is_literal() { classify_literal(key, &text) } else { None };
        whole.max(classify_parts(key, &text))
    }

    /// Whether a config provider may put a secret into it, as the value of `key`.
    pub fn refers_to_secret(&self, key: &str) -> bool {
        // The provider may return a value that looks random.
        let resolved = |part| if let ConfigPart::Literal(text) = part { text } else { "x1x2x3x4x5x6x7x8" };
        self.references().next().is_some() && Self(self.parts().into_iter().map(resolved).collect()).reveals_secret(key)
    }

    /// Whether the name of a configuration key leaves no doubt that its value is a secret.
    pub fn is_secret_key(key: &str) -> bool {
        classify(key, NameKind::Key) == Some(Certainty::Certain)
    }

    /// Whether the words of a configuration key suggest that its value is a secret.
    pub fn is_likely_secret_key(key: &str) -> bool {
        classify(key, NameKind::Key).is_some()
    }

    /// The name of the variable that replaces a secret of a connector in an import or an export.
    pub fn secret_variable(connector: &str, key: &str) -> String {
        let start = if connector.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
        format!("{start}{connector}_{key}").to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_")
    }
}

/// Shows only the names of its variables, because a manifest that fails `lint` may contain a secret.
impl fmt::Debug for ConfigText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.variables()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::ConfigText;

    #[test]
    fn only_variables_are_substituted() {
        let text = ConfigText::new("${HOST}/${env:A}/${file:/a:b}/$${topic}/$1/${");
        let filled = text.fill(|name| Some(name.to_lowercase())).unwrap();
        assert_eq!(filled, "host/${env:A}/${file:/a:b}/${topic}/$1/${");
    }

    #[test]
    fn an_escaped_text_is_filled_to_itself() {
        for text in ["a${topic}b${env:A}", "$${x}", "$${env:A}", "${", "${a${b}}", "${a:${b}}", "${a${b:c}}", "$", ""] {
            assert_eq!(ConfigText::escaped(text).fill(|_| None).as_deref(), Ok(text));
        }
    }

    #[test]
    fn a_secret_is_found_by_its_key_or_its_form() {
        for (key, value, expected) in [
            ("database.password", "hunter2", true),
            ("database.password", "${env:PASSWORD}", false),
            ("database.password", "", false),
            ("aws.secret.access.key", "abc", true),
            ("message.key.columns", "id", false),
            ("connection.url", "jdbc:postgresql://db/a?password=hunter2", true),
            ("connection.url", "jdbc:postgresql://db/a?password=${env:PASSWORD}", false),
            ("connection.uri", "mongodb://app:hunter2@db", true),
            ("connection.uri", "mongodb://${env:USER}:${env:PASSWORD}@db", false),
            ("connection.url", "jdbc:oracle:thin:scott/hunter2@db:1521/a", true),
            ("connection.url", "jdbc:oracle:thin:scott/${PASSWORD}@db:1521/a", false),
            ("connection.url", "jdbc:oracle:thin:@//db:1521/a", false),
            ("gcs.credentials.json", "{}", true),
            ("keyfile", r#"{"private_key": "-----BEGIN PRIVATE KEY-----\nhunter2"}"#, true),
            ("headers", "Authorization: Bearer hunter2", true),
            ("headers", "Authorization:Basic ${LOGIN}", false),
            ("sasl.jaas.config", r#"Plain required username="${USER}" password="hunter2";"#, true),
            ("sasl.jaas.config", r#"OAuth required clientId="${ID}" clientSecret="hunter2";"#, true),
            ("sasl.jaas.config", r#"Plain required username="app" password="${PASSWORD}";"#, false),
        ] {
            assert_eq!(ConfigText::new(value).reveals_secret(key), expected, "{key}: {value}");
        }
    }
}
