//! Writes YAML that users read and edit: exported files, with comments, and the manifests of `import`. Also reads exported
//! files back.

mod reader;

use serde_json::Value;

pub use self::reader::read;
use crate::syntax::UNRESOLVED_TAG;

/// The maximum line width for a mapping or a list in flow style.
const WIDTH: usize = 120;

/// A YAML document for other tools, which `Display` writes in block style.
#[derive(Clone, Debug)]
pub struct Document {
    value: Value,
    /// Comments, each with the JSON pointer of the value that it precedes.
    notes: Vec<(String, String)>,
}

impl Document {
    /// Creates a document without comments.
    pub fn new(value: Value) -> Self {
        Self { value, notes: Vec::new() }
    }

    /// The content, without comments.
    pub fn value(&self) -> &Value {
        &self.value
    }

    /// Adds a comment before the value at a JSON pointer; `""` is the whole document.
    pub fn note(mut self, pointer: &str, text: impl Into<String>) -> Self {
        debug_assert!(self.value.pointer(pointer).is_some(), "nothing is at {pointer}");
        self.notes.push((pointer.to_owned(), text.into()));
        self
    }
}

impl std::fmt::Display for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut writer = Writer { style: Style::Export, notes: &self.notes, out: String::new() };
        writer.comments("", 0);
        writer.block(&Yaml::from(&self.value), "", 0);
        f.write_str(&writer.out)
    }
}

/// Formats one comment line. Characters that could end the comment are escaped.
pub fn comment(line: &str) -> String {
    let shown = |character| {
        if is_printable(character) { String::from(character) } else { char::escape_default(character).collect() }
    };
    if line.is_empty() { "#".to_owned() } else { format!("# {}", line.chars().map(shown).collect::<String>()) }
}

#[derive(Clone, Debug)]
pub(crate) enum Yaml {
    Text(String),
    /// A number, a boolean or null.
    Literal(Value),
    /// A value that must be filled in, with the reason.
    Unresolved(String),
    List(Vec<Self>),
    Map(Vec<(String, Self)>),
}

impl Yaml {
    pub(crate) fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }

    pub(crate) fn unresolved(why: &str) -> Self {
        // The reason may be written as a key, which YAML limits to 1,024 characters. Leave room for escapes.
        const MAX_CHARS: usize = 400;
        Self::Unresolved(why.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(MAX_CHARS).collect())
    }

    /// Writes the indented entries of a top-level section of a manifest.
    pub(crate) fn section(entries: &[(String, Self)]) -> String {
        Self::commented_section(entries, &[])
    }

    /// Like [`Self::section`], with comments, each with the JSON pointer of the entry that it precedes.
    pub(crate) fn commented_section(entries: &[(String, Self)], notes: &[(String, String)]) -> String {
        let mut writer = Writer { style: Style::Manifest, notes, out: String::new() };
        writer.mapping(entries, "", 2);
        writer.out
    }

    /// Writes the value on one line.
    pub(crate) fn flow(&self, style: Style) -> String {
        match self {
            Self::Text(text) => style.string(text),
            Self::Literal(value) => value.to_string(),
            Self::Unresolved(why) => format!("{UNRESOLVED_TAG} {}", quoted(why)),
            Self::List(items) => {
                format!("[{}]", items.iter().map(|item| item.flow(style)).collect::<Vec<_>>().join(", "))
            }
            Self::Map(entries) if entries.is_empty() => "{}".to_owned(),
            Self::Map(entries) => {
                let entries =
                    entries.iter().map(|(key, value)| format!("{}: {}", style.string(key), value.flow(style)));
                format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

impl From<&Value> for Yaml {
    fn from(value: &Value) -> Self {
        match value {
            Value::String(text) => Self::text(text),
            Value::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Value::Object(entries) => {
                Self::Map(entries.iter().map(|(key, value)| (key.clone(), value.into())).collect())
            }
            _ => Self::Literal(value.clone()),
        }
    }
}

/// The layout and quoting of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    /// Block style. Strings are quoted as needed for every parser, including those of YAML 1.1, which do not read `no`
    /// and `12:30` as strings.
    Export,
    /// Flow style where it fits. Numeric strings need no quotes, because in a manifest the key determines the type of a
    /// value.
    Manifest,
}

impl Style {
    /// Whether a value that would start at `column` goes on the lines below its key instead.
    fn is_nested(self, value: &Yaml, column: usize) -> bool {
        match (self, value) {
            (Self::Export, Yaml::Map(entries)) => !entries.is_empty(),
            (Self::Export, Yaml::List(items)) => !items.is_empty(),
            (_, Yaml::List(items)) if items.iter().any(|item| matches!(item, Yaml::Map(_) | Yaml::Unresolved(_))) => {
                true
            }
            (_, Yaml::Map(_) | Yaml::List(_)) => column + value.flow(self).len() > WIDTH,
            _ => false,
        }
    }

    /// Writes a string, in quotes unless it is safe without them.
    fn string(self, text: &str) -> String {
        let has_only = |text: &str, others: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c));
        let is_any = |words: &[&str]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
        let is_plain = match self {
            _ if is_any(&["yes", "no", "on", "off", "true", "false", "null"]) => false,
            Self::Export => {
                let begins = text.starts_with(|first: char| first.is_ascii_alphabetic() || matches!(first, '/' | '$'));
                let is_cut = text.contains(": ") || text.ends_with([':', ' ']);
                is_amount(text) || begins && !is_cut && !is_any(&["y", "n"]) && has_only(text, " ._/-:(),=+$")
            }
            Self::Manifest => {
                let is_name = text.split("::").all(|part| !part.is_empty() && has_only(part, "._/-"));
                is_name && text.starts_with(|first: char| first.is_ascii_alphanumeric()) || text.parse::<i64>().is_ok()
            }
        };
        if is_plain { text.to_owned() } else { quoted(text) }
    }
}

struct Writer<'a> {
    style: Style,
    notes: &'a [(String, String)],
    out: String,
}

impl Writer<'_> {
    /// Writes a value on lines of its own.
    fn block(&mut self, value: &Yaml, pointer: &str, indent: usize) {
        match value {
            Yaml::Map(entries) if !entries.is_empty() => self.mapping(entries, pointer, indent),
            Yaml::List(items) if !items.is_empty() => {
                for (index, item) in items.iter().enumerate() {
                    self.item(item, &format!("{pointer}/{index}"), indent);
                }
            }
            _ => self.line(indent, &value.flow(self.style)),
        }
    }

    fn mapping(&mut self, entries: &[(String, Yaml)], pointer: &str, indent: usize) {
        for (key, value) in entries {
            self.entry(key, value, pointer, indent);
        }
    }

    fn entry(&mut self, key: &str, value: &Yaml, parent: &str, indent: usize) {
        let pointer = format!("{parent}/{}", key.replace('~', "~0").replace('/', "~1"));
        self.comments(&pointer, indent);
        let key = self.style.string(key);
        match value {
            Yaml::Text(text) if self.style == Style::Export && is_block(text) => {
                self.line(indent, &format!("{key}: |{}", if text.ends_with('\n') { "" } else { "-" }));
                text.lines().for_each(|line| self.line(if line.is_empty() { 0 } else { indent + 2 }, line));
            }
            _ if self.style.is_nested(value, indent + key.len() + 2) => {
                self.line(indent, &format!("{key}:"));
                self.block(value, &pointer, indent + 2);
            }
            _ => self.line(indent, &format!("{key}: {}", value.flow(self.style))),
        }
    }

    fn item(&mut self, item: &Yaml, pointer: &str, indent: usize) {
        self.comments(pointer, indent);
        let begin = self.out.len();
        if self.style == Style::Export || self.style.is_nested(item, indent + 2) {
            self.block(item, pointer, indent + 2);
        } else {
            self.line(indent + 2, &item.flow(self.style));
        }
        // The dash goes on the item's first line that is not a comment.
        let lines = self.out[begin..].split_inclusive('\n');
        let comments: usize = lines.take_while(|line| line.trim_start().starts_with('#')).map(str::len).sum();
        let dash = begin + comments + indent;
        self.out.replace_range(dash..=dash, "-");
    }

    fn comments(&mut self, pointer: &str, indent: usize) {
        for line in self.notes.iter().filter(|(at, _)| at == pointer).flat_map(|(_, text)| text.lines()) {
            self.line(indent, &comment(line));
        }
    }

    fn line(&mut self, indent: usize, line: &str) {
        self.out += &format!("{:indent$}{line}\n", "");
    }
}

/// Whether a string is a quantity such as `10Gi` or `30s`, which YAML never reads as a number.
fn is_amount(text: &str) -> bool {
    let unit = text.trim_start_matches(|character: char| character.is_ascii_digit());
    unit.len() < text.len() && matches!(unit, "s" | "m" | "Ki" | "Mi" | "Gi")
}

/// Quotes a string as JSON does, and escapes the characters that YAML 1.1 rejects or treats as line breaks.
fn quoted(text: &str) -> String {
    let escaped = |character: char| match character {
        character if is_printable(character) => character.to_string(),
        character => format!("\\u{:04x}", u32::from(character)),
    };
    Value::from(text).to_string().chars().map(escaped).collect()
}

/// Whether YAML 1.1 accepts a character as it is, and does not treat it as a line break.
pub fn is_printable(character: char) -> bool {
    !character.is_control() && !matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// Whether a string can be written as a literal block scalar.
fn is_block(text: &str) -> bool {
    let ends_once = !text.trim_end_matches('\n').is_empty() && !text.ends_with("\n\n");
    text.trim_end_matches('\n').contains('\n')
        && ends_once
        && !text.starts_with([' ', '\t', '\n'])
        && text.chars().all(|character| matches!(character, '\n' | '\t') || is_printable(character))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn writes_block_style_with_comments_before_their_values() {
        let value = json!({ "a": { "b": [1, { "c": "x", "d": [] }, ["z"]] }, "e/f": "one\ntwo\n", "g": {} });
        let document = Document::new(value).note("", "All.").note("/a/b/1", "An item.").note("/a/b/1/c", "A key.");
        let document = document.note("/e~1f", "Two\nlines.");
        let expected = "# All.\na:\n  b:\n    - 1\n    # An item.\n      # A key.\n    - c: x\n      d: []\n    - - z\n\
                        # Two\n# lines.\ne/f: |\n  one\n  two\ng: {}\n";
        assert_eq!(document.to_string(), expected);
    }

    #[test]
    fn no_string_can_end_a_comment() {
        assert_eq!(comment("a\rb: c\u{85}\u{2028}é"), r"# a\rb: c\u{85}\u{2028}é");
    }

    #[test]
    fn reads_back_what_it_writes() {
        let value = json!({ "a": [1, "1", true, "true", null, "5Gi", "x\ny\n", "\r\u{a0}"], "b": {} });
        let document = Document::new(value.clone());
        assert_eq!(read(&format!("# A\n---\n{document}---\n{document}---\n")), Some(vec![value.clone(), value]));
        assert_eq!(read("a: [1"), None);
    }

    #[test]
    fn ambiguous_strings_are_quoted() {
        let text = |text| Style::Export.string(text);
        let plain = ["orders", "/ready", "http://registry:8081", "a (b), c=d", "10Gi"];
        assert_eq!(plain.map(text), plain);
        for other in "no|Off|y|12:30|1e3|0x1f|| a|a |a: b|a:|# a|- a|~|say \"a\"|é|a #b".split('|') {
            assert_eq!(text(other), Value::from(other).to_string());
        }
        assert_eq!(text("a\u{2028}\u{85}\n"), r#""a\u2028\u0085\n""#);
    }
}
