//! Formats JSON with an indentation of two spaces. A value that fits on one line stays on one line.

use super::{INDENT, WIDTH, braces};
use crate::json::{Comments, Json, JsonError, JsonKind, read_with_details};

/// Formats JSON. Keys keep their order, and strings and numbers keep their spelling.
///
/// `value` must have been parsed from `text`.
pub fn json(text: &str, value: &Json) -> String {
    let mut output = String::with_capacity(text.len() * 2);
    let mut layout = Layout { text, output: &mut output };
    layout.value(value, 0, 0);
    output.push('\n');
    output
}

/// Formats the JSON of an Avro schema. A file with comments keeps its line breaks, so that each comment stays in place.
///
/// # Errors
///
/// Returns an error if `text` is not valid JSON.
pub fn avro(text: &str) -> Result<String, JsonError> {
    let output = read_with_details(&text.into(), Comments::Skipped)?;
    Ok(if output.has_comments { braces(text) } else { json(text, &output.json) })
}

struct Layout<'a> {
    text: &'a str,
    output: &'a mut String,
}

impl Layout<'_> {
    /// Writes a value on a line of which `used` columns are already taken.
    fn value(&mut self, value: &Json, depth: usize, used: usize) {
        let start = self.output.len();
        if self.inline(value, start + WIDTH.saturating_sub(used)) {
            return;
        }
        self.output.truncate(start);
        match &value.kind {
            JsonKind::Array(items) => {
                self.block(('[', ']'), items, depth, |layout, item, column| layout.value(item, depth + 1, column));
            }
            JsonKind::Object(members) => self.block(('{', '}'), members, depth, |layout, member, column| {
                let key = &layout.text[member.key_span.range()];
                layout.output.push_str(key);
                layout.output.push_str(": ");
                let column = column + key.chars().count() + 2;
                layout.value(&member.value, depth + 1, column);
            }),
            _ => self.output.push_str(&self.text[value.span.range()]),
        }
    }

    fn block<T>(
        &mut self,
        (open, close): (char, char),
        parts: &[T],
        depth: usize,
        mut write: impl FnMut(&mut Self, &T, usize),
    ) {
        self.output.push(open);
        let column = (depth + 1) * INDENT;
        for (position, part) in parts.iter().enumerate() {
            self.output.push_str(if position == 0 { "\n" } else { ",\n" });
            self.output.extend(std::iter::repeat_n(' ', column));
            // Reserve a column for the trailing comma.
            write(self, part, column + 1);
        }
        self.output.push('\n');
        self.output.extend(std::iter::repeat_n(' ', depth * INDENT));
        self.output.push(close);
    }

    /// Tries to write a value on one line. Returns `false` if the output passes `end`, or is too nested to read.
    fn inline(&mut self, value: &Json, end: usize) -> bool {
        match &value.kind {
            JsonKind::Array(items) => {
                self.output.push('[');
                for (position, item) in items.iter().enumerate() {
                    self.output.push_str(if position == 0 { "" } else { ", " });
                    if !self.inline(item, end) {
                        return false;
                    }
                }
                self.output.push(']');
            }
            JsonKind::Object(members) => {
                if members.iter().any(|member| has_nested_object(&member.value)) {
                    return false;
                }
                self.output.push_str(if members.is_empty() { "{" } else { "{ " });
                for (position, member) in members.iter().enumerate() {
                    self.output.push_str(if position == 0 { "" } else { ", " });
                    self.output.push_str(&self.text[member.key_span.range()]);
                    self.output.push_str(": ");
                    if !self.inline(&member.value, end) {
                        return false;
                    }
                }
                self.output.push_str(if members.is_empty() { "}" } else { " }" });
            }
            _ => self.output.push_str(&self.text[value.span.range()]),
        }
        self.output.len() <= end
    }
}

/// Whether a member is too deeply nested for one line. An inline object may contain scalars, arrays without objects,
/// and flat objects.
fn has_nested_object(value: &Json) -> bool {
    match &value.kind {
        JsonKind::Array(items) => items.iter().any(|item| matches!(&item.kind, JsonKind::Object(_))),
        JsonKind::Object(members) => {
            members.iter().any(|member| matches!(&member.value.kind, JsonKind::Object(_) | JsonKind::Array(_)))
        }
        _ => false,
    }
}
