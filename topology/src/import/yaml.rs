//! YAML as people write manifests: what fits into a line stands there.

use std::fmt::Write as _;

use super::UNRESOLVED_TAG;

/// How long lines get.
const WIDTH: usize = 120;

/// A value to write.
#[derive(Clone, Debug)]
pub(super) enum Yaml {
    Text(String),
    /// What is no text, and needs no quotes.
    Word(&'static str),
    /// A value that must be filled in, with the reason.
    Unresolved(String),
    List(Vec<Self>),
    /// Keys in their order.
    Map(Vec<(String, Self)>),
}

impl Yaml {
    pub(super) fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }

    pub(super) fn unresolved(why: &str) -> Self {
        // YAML limits a key to 1,024 characters, and escapes lengthen the text.
        const LONGEST: usize = 400;
        Self::Unresolved(why.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(LONGEST).collect())
    }

    /// A list of texts.
    pub(super) fn texts(texts: &[String]) -> Self {
        Self::List(texts.iter().map(Self::text).collect())
    }

    /// The lines of a mapping whose values are mappings, as the sections of a manifest are.
    pub(super) fn section(entries: &[(String, Self)]) -> String {
        let mut out = String::new();
        for (key, value) in entries {
            value.entry(key, 2, &mut out);
        }
        out
    }

    fn entry(&self, key: &str, indent: usize, out: &mut String) {
        let (flow, key) = (self.flow(), quoted(key));
        write!(out, "{:indent$}{key}:", "").expect("a String takes everything");
        match self {
            Self::Map(entries) if indent + key.len() + flow.len() + 2 > WIDTH => {
                out.push('\n');
                for (key, value) in entries {
                    value.entry(key, indent + 2, out);
                }
            }
            Self::List(items) if items.iter().any(|item| matches!(item, Self::Map(_) | Self::Unresolved(_))) => {
                out.push('\n');
                for item in items {
                    writeln!(out, "{:indent$}  - {}", "", item.flow()).expect("a String takes everything");
                }
            }
            _ => writeln!(out, " {flow}").expect("a String takes everything"),
        }
    }

    /// The value in one line.
    pub(super) fn flow(&self) -> String {
        match self {
            Self::Text(text) => quoted(text),
            Self::Word(word) => (*word).to_owned(),
            Self::Unresolved(why) => format!("{UNRESOLVED_TAG} {}", serde_json::Value::from(why.as_str())),
            Self::List(items) => format!("[{}]", items.iter().map(Self::flow).collect::<Vec<_>>().join(", ")),
            Self::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| format!("{}: {}", quoted(key), value.flow()));
                format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

/// A text, in quotes unless it is a plain word or number.
fn quoted(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._/-".contains(letter);
    let begins = text.starts_with(|letter: char| letter.is_ascii_alphanumeric());
    let is_word =
        !matches!(text.to_ascii_lowercase().as_str(), "true" | "false" | "null" | "yes" | "no" | "on" | "off");
    let is_name = text.split("::").all(|part| !part.is_empty() && part.chars().all(is_plain));
    if begins && is_word && is_name || text.parse::<i64>().is_ok() {
        text.to_owned()
    } else {
        serde_json::Value::from(text).to_string()
    }
}
