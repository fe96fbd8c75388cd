//! Writes block-style YAML with comments, for files that users read and edit.
//!
//! Strings are quoted so that every parser reads them back as strings, including YAML 1.1 parsers, for which `no` and
//! `12:30` are not.

use std::fmt::Write as _;

use serde_json::{Map, Value};

/// A YAML document.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    value: Value,
    /// Comments, each with the JSON pointer of the value that it precedes.
    notes: Vec<(String, String)>,
}

impl Document {
    pub(crate) fn new(value: Value) -> Self {
        Self { value, notes: Vec::new() }
    }

    /// Adds a comment before the value at a JSON pointer; `""` is the whole document.
    pub(crate) fn note(mut self, pointer: &str, text: impl Into<String>) -> Self {
        debug_assert!(self.value.pointer(pointer).is_some(), "nothing is at {pointer}");
        self.notes.push((pointer.to_owned(), text.into()));
        self
    }

    fn comment(&self, pointer: &str, indent: usize, out: &mut String) {
        for line in self.notes.iter().filter(|(at, _)| at == pointer).flat_map(|(_, text)| text.lines()) {
            line_of(out, indent, &comment(line));
        }
    }

    fn mapping(&self, entries: &Map<String, Value>, pointer: &str, indent: usize, out: &mut String) {
        for (key, value) in entries {
            let pointer = format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"));
            self.comment(&pointer, indent, out);
            self.entry(&format!("{}:", text(key)), value, &pointer, indent, out);
        }
    }

    /// Writes a key and its value.
    fn entry(&self, key: &str, value: &Value, pointer: &str, indent: usize, out: &mut String) {
        match value {
            Value::Object(entries) if !entries.is_empty() => {
                line_of(out, indent, key);
                self.mapping(entries, pointer, indent + 2, out);
            }
            Value::Array(items) if !items.is_empty() => {
                line_of(out, indent, key);
                self.list(items, pointer, indent + 2, out);
            }
            Value::String(text) if is_block(text) => {
                let end = if text.ends_with('\n') { "" } else { "-" };
                line_of(out, indent, &format!("{key} |{end}"));
                text.lines().for_each(|line| line_of(out, if line.is_empty() { 0 } else { indent + 2 }, line));
            }
            _ => line_of(out, indent, &format!("{key} {}", scalar(value))),
        }
    }

    fn list(&self, items: &[Value], pointer: &str, indent: usize, out: &mut String) {
        for (index, item) in items.iter().enumerate() {
            let pointer = format!("{pointer}/{index}");
            self.comment(&pointer, indent, out);
            let begin = out.len();
            match item {
                Value::Object(entries) if !entries.is_empty() => self.mapping(entries, &pointer, indent + 2, out),
                Value::Array(items) if !items.is_empty() => self.list(items, &pointer, indent + 2, out),
                _ => line_of(out, indent + 2, &scalar(item)),
            }
            // The dash goes on the item's first line that is not a comment.
            let lines = out[begin..].split_inclusive('\n');
            let comments: usize = lines.take_while(|line| line.trim_start().starts_with('#')).map(str::len).sum();
            let dash = begin + comments + indent;
            out.replace_range(dash..=dash, "-");
        }
    }
}

impl std::fmt::Display for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut out = String::new();
        self.comment("", 0, &mut out);
        match &self.value {
            Value::Object(entries) if !entries.is_empty() => self.mapping(entries, "", 0, &mut out),
            Value::Array(items) if !items.is_empty() => self.list(items, "", 0, &mut out),
            value => line_of(&mut out, 0, &scalar(value)),
        }
        f.write_str(&out)
    }
}

/// Formats one comment line.
pub(crate) fn comment(line: &str) -> String {
    if line.is_empty() { "#".to_owned() } else { format!("# {line}") }
}

fn line_of(out: &mut String, indent: usize, line: &str) {
    writeln!(out, "{:indent$}{line}", "").expect("a String takes everything");
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(string) => text(string),
        value => value.to_string(),
    }
}

/// Quotes a string unless every parser reads it as a string without quotes.
fn text(text: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || " ._/-:(),=+$".contains(character);
    let begins = text.starts_with(|character: char| character.is_ascii_alphabetic() || matches!(character, '/' | '$'));
    let words = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    let is_word = words.iter().any(|word| word.eq_ignore_ascii_case(text));
    let is_cut = text.contains(": ") || text.ends_with([':', ' ']);
    if is_amount(text) || begins && !is_word && !is_cut && text.chars().all(is_plain) {
        text.to_owned()
    } else {
        quoted(text)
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

fn is_printable(character: char) -> bool {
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
    fn ambiguous_strings_are_quoted() {
        let plain = ["orders", "/ready", "http://registry:8081", "a (b), c=d", "10Gi"];
        assert_eq!(plain.map(text), plain);
        for other in [
            "no",
            "Off",
            "12:30",
            "1e3",
            "0x1f",
            "",
            " a",
            "a ",
            "a: b",
            "a:",
            "# a",
            "- a",
            "~",
            "say \"a\"",
            "é",
            "a #b",
        ] {
            assert_eq!(text(other), Value::from(other).to_string());
        }
        assert_eq!(text("a\u{2028}\u{85}\n"), r#""a\u2028\u0085\n""#);
    }
}
