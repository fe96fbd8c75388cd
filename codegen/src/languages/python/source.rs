//! Writes Python source: literals, docstrings, and modules with the imports that they use.

use std::fmt::Write;

use crate::internal::languages::template::fill;
use crate::render::HEADER;

const LINE_LENGTH: usize = 120;

/// An import statement, after the name that it binds.
pub(super) type Import<'a> = (&'a str, &'a str);

/// A generated module. `sections` are the possible imports in the order of `isort`; the unused ones are left out.
pub(super) fn module(doc: &str, sections: &[&[Import<'_>]], body: &str) -> String {
    format!("# {HEADER}\n{}", script(doc, sections, body))
}

/// As [`module`], for a file that the user owns. An import without a name is always included.
pub(super) fn script(doc: &str, sections: &[&[Import<'_>]], body: &str) -> String {
    let code = without_strings(body);
    let words: Vec<&str> = code.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != '.').collect();
    let is_used = |name: &str| name.is_empty() || words.iter().any(|word| word.split('.').next() == Some(name));
    let mut text = docstring(doc);
    for section in sections {
        let lines: Vec<&str> = section.iter().filter(|(name, _)| is_used(name)).map(|(_, line)| *line).collect();
        if !lines.is_empty() {
            text += &format!("\n{}\n", lines.join("\n"));
        }
    }
    let body = body.trim();
    if body.is_empty() {
        return text;
    }
    let is_definition = ["class ", "def ", "@"].iter().any(|start| body.starts_with(start));
    format!("{text}{}{body}\n", if is_definition { "\n\n" } else { "\n" })
}

/// Removes the literals and docstrings that this module has written.
fn without_strings(code: &str) -> String {
    let (mut kept, mut quote, mut characters) = (String::new(), None, code.chars());
    while let Some(c) = characters.next() {
        match (quote, c) {
            (None, '"' | '\'') => quote = Some(c),
            (None, c) => kept.push(c),
            (Some(_), '\\') => drop(characters.next()),
            (Some(open), c) if open == c => quote = None,
            (Some(_), _) => {}
        }
    }
    kept
}

/// A string literal on one line.
pub(super) fn string(text: &str) -> String {
    let quote = if text.contains('"') && !text.contains('\'') { '\'' } else { '"' };
    format!("{quote}{}{quote}", escaped(text, quote))
}

/// A string literal with one part for each line of its value.
pub(super) fn long_string(text: &str) -> String {
    let lines: Vec<String> = text.split_inclusive('\n').map(string).collect();
    if lines.len() < 2 { string(text) } else { block("(", &lines.join("\n"), ")") }
}

/// A bytes literal.
pub(super) fn bytes(content: &[u8]) -> String {
    format!("b\"{}\"", content.escape_ascii())
}

/// A float expression. `float` is the name of the built-in type.
pub(super) fn float(number: f64, float: &str) -> String {
    if number.is_finite() { format!("{number:?}") } else { format!("{float}(\"{number}\")") }
}

fn escaped(text: &str, quote: char) -> String {
    let mut written = String::with_capacity(text.len());
    for c in text.chars() {
        let is_invisible = matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        match c {
            '\n' => written += "\\n",
            c if c == '\\' || c == quote => written.extend(['\\', c]),
            c if c.is_control() || is_invisible => {
                write!(written, "\\u{:04x}", u32::from(c)).expect("writing to a String cannot fail");
            }
            c => written.push(c),
        }
    }
    written
}

/// A docstring with its newline; nothing for blank text.
pub(super) fn docstring(text: &str) -> String {
    let lines: Vec<String> = text.trim().lines().map(|line| escaped(line.trim_end(), '"')).collect();
    match lines.as_slice() {
        [] => String::new(),
        [line] => format!("\"\"\"{line}\"\"\"\n"),
        _ => format!("\"\"\"{}\n\"\"\"\n", lines.join("\n")),
    }
}

/// An assignment or a declaration, followed by its documentation.
pub(super) fn documented(statement: &str, doc: Option<&str>) -> String {
    let template = "
        {{statement}}
        {{doc}}
    ";
    fill!(template, statement, doc = docstring(doc.unwrap_or_default()))
}

/// Items between `open` and `close`: on one line if they fit at this depth of indentation, or else on one line each.
pub(super) fn list(open: &str, items: &[String], close: &str, depth: usize) -> String {
    let line = format!("{open}{}{close}", items.join(", "));
    if items.is_empty() || (4 * depth + line.len() <= LINE_LENGTH && !line.contains('\n')) {
        return line;
    }
    block(open, &(items.join(",\n") + ","), close)
}

/// Indented lines between two others.
pub(super) fn block(open: &str, lines: &str, close: &str) -> String {
    let template = "
        {{open}}
            {{lines}}
        {{close}}";
    fill!(template, open, lines, close)
}
