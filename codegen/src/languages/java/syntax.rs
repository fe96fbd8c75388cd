//! Writes the small parts of Java code: lists, blocks, literals and Javadoc.

use super::wrapping::CONTINUATION;
use crate::internal::languages::template::fill;

/// The most characters in one constant, whose limit is 65,535 bytes.
const CONSTANT_LENGTH: usize = 10_000;
/// The length of a line in a text block, without its indentation.
const TEXT_LENGTH: usize = 90;

/// The items that are not empty, one below the other.
pub(super) fn lines(items: impl IntoIterator<Item = String>) -> String {
    joined(items, "\n")
}

/// The items that are not empty, with blank lines between them.
pub(super) fn paragraphs(items: impl IntoIterator<Item = String>) -> String {
    joined(items, "\n\n")
}

fn joined(items: impl IntoIterator<Item = String>, separator: &str) -> String {
    let items = items.into_iter().filter(|item| !item.is_empty());
    items.map(|item| item.trim_end().to_owned()).collect::<Vec<_>>().join(separator)
}

/// Arguments or parameters. If one has several lines, each starts on a new line.
pub(super) fn list(items: impl IntoIterator<Item = String>) -> String {
    let items: Vec<String> = items.into_iter().collect();
    if items.iter().any(|item| item.contains('\n')) { continued(&items.join(",\n")) } else { items.join(", ") }
}

/// Method calls on `first`, each on its own line.
pub(super) fn chain(first: &str, calls: impl IntoIterator<Item = String>) -> String {
    first.to_owned() + &continued(&lines(calls.into_iter().map(|call| format!(".{call}"))))
}

fn continued(code: &str) -> String {
    code.lines().flat_map(|line| ["\n", if line.is_empty() { "" } else { CONTINUATION }, line]).collect()
}

/// A declaration or a statement with its body in braces.
pub(super) fn block(head: &str, body: &str) -> String {
    let template = "
        {{head}} {
            {{body}}
        }";
    fill!(if body.is_empty() { "{{head}} {}" } else { template }, head, body)
}

/// A string literal in ASCII.
pub(super) fn literal(text: &str) -> String {
    format!("\"{}\"", escaped(text).replace('"', "\\\""))
}

/// Escapes everything but quotes.
fn escaped(text: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(b'\n') => "\\n".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        // The compiler replaces Unicode escapes before it finds the ends of lines.
        Ok(byte) => format!("\\{byte:03o}"),
        Err(_) => format!("\\u{unit:04x}"),
    };
    text.encode_utf16().map(escape).collect()
}

/// An expression for a string of any length.
pub(super) fn long_literal(text: &str) -> String {
    if text.len() <= TEXT_LENGTH {
        return literal(text);
    }
    let characters: Vec<char> = text.chars().collect();
    let blocks: Vec<String> = characters.chunks(CONSTANT_LENGTH).map(|it| text_block(&String::from_iter(it))).collect();
    match blocks.as_slice() {
        [only] => only.clone(),
        _ => code!("String.join({{parts}})", parts = list([literal("")].into_iter().chain(blocks))),
    }
}

/// The compiler removes the white space at the end of a line, and joins a line that ends in a backslash to the next.
fn text_block(text: &str) -> String {
    // javac's check of the indentation takes these characters for line ends, and warns.
    if text.contains(['\u{2028}', '\u{2029}']) {
        return literal(text);
    }
    let rows = text.split_inclusive('\n').flat_map(rows).map(|row| match row.strip_suffix('\n') {
        Some(content) if !content.ends_with(char::is_whitespace) => escaped(content) + "\n",
        _ => escaped(&row) + "\\\n",
    });
    let content = rows.collect::<String>().replace(r#""""#, r#""\""#);
    format!("\"\"\"\n{content}\"\"\"")
}

/// Splits a long line after commas and spaces.
fn rows(line: &str) -> Vec<String> {
    let mut rows: Vec<String> = Vec::new();
    for word in line.split_inclusive([',', ' ']) {
        match rows.last_mut() {
            Some(row) if row.len() + word.len() <= TEXT_LENGTH => row.push_str(word),
            _ => rows.push(word.to_owned()),
        }
    }
    rows
}

/// The documentation of a schema or a manifest as Javadoc; empty if there is none.
pub(super) fn javadoc(text: Option<&str>) -> String {
    let escape = |c: char| match c {
        '<' => "&lt;".to_owned(),
        '>' => "&gt;".to_owned(),
        '&' => "&amp;".to_owned(),
        '@' | '\\' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            format!("&#{};", u32::from(c))
        }
        '\n' => c.to_string(),
        _ if c.is_control() => " ".to_owned(),
        _ => c.to_string(),
    };
    let escaped = text.unwrap_or_default().trim().chars().map(escape).collect::<String>().replace("*/", "*&#47;");
    escaped.replace("\n\n", "\n\n<p>")
}

/// The Javadoc tag of a record component; empty if it has no documentation.
pub(super) fn parameter_tag(name: &str, javadoc: &str) -> String {
    if javadoc.is_empty() { String::new() } else { format!("@param {name} {javadoc}") }
}

/// A Javadoc comment; empty without text.
pub(super) fn comment(javadoc: &str) -> String {
    match javadoc.trim() {
        "" => String::new(),
        text if text.contains('\n') => format!("/**\n{}\n */", lines(text.lines().map(|line| format!(" * {line}")))),
        text => format!("/** {text} */"),
    }
}
