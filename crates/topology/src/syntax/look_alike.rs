//! Detects characters that look like a space or are invisible, but are ordinary characters in YAML. Text copied from a
//! web page or a chat often contains them.

use schema::Span;

use super::Scalar;
use crate::diagnostic::Diagnostic;
use crate::source::{FileId, Location};

/// The name of a look-alike character, for messages; `None` for other characters.
fn name(letter: char) -> Option<&'static str> {
    Some(match letter {
        '\u{a0}' => "a no-break space",
        '\u{202f}' => "a narrow no-break space",
        '\u{3000}' => "an ideographic space",
        '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{205f}' => "a typographic space",
        '\u{200b}'..='\u{200d}' | '\u{2060}' => "an invisible character",
        _ => return None,
    })
}

/// The first look-alike character at a position in a line where YAML requires a space: in the indentation, after a
/// dash, or after the first colon.
fn in_line(line: &str) -> Option<(usize, char)> {
    let indented = line.trim_start_matches(' ');
    if indented.starts_with('#') {
        return None;
    }
    let item = indented.strip_prefix('-').unwrap_or(indented);
    let value = item.split_once(':').map(|(_, value)| value);
    [Some(indented), Some(item), value].into_iter().flatten().find_map(|rest| {
        let letter = rest.chars().next().filter(|letter| name(*letter).is_some())?;
        Some((line.len() - rest.len(), letter))
    })
}

/// The finding for the first look-alike character in a byte range, if any.
pub(super) fn between(start: usize, end: usize, file: FileId, text: &str) -> Option<Diagnostic> {
    let mut at = start;
    for line in text.get(start..end)?.split_inclusive('\n') {
        if let Some((inside, letter)) = in_line(line) {
            return Some(finding(letter, at + inside, file));
        }
        at += line.len();
    }
    None
}

/// The finding for a look-alike character that has turned `key: value` into a single unquoted scalar, if any.
pub(crate) fn within(scalar: &Scalar<'_>, location: Location) -> Option<Diagnostic> {
    let (inside, letter) = in_line(&scalar.text).filter(|_| scalar.is_plain)?;
    Some(finding(letter, location.span.start as usize + inside, location.file))
}

fn finding(letter: char, at: usize, file: FileId) -> Diagnostic {
    let name = name(letter).unwrap_or("a character that looks like a space");
    let location = Location { file, span: Span::from(at..at + letter.len_utf8()) };
    Diagnostic::error(
        "yaml::look-alike",
        format!("{name} (U+{:04X}) is used where YAML requires a space", u32::from(letter)),
    )
    .label(location, "here")
    .note(
        "YAML treats it as an ordinary character, so it neither ends a key nor indents a line. Text copied from a web \
         page or a chat often contains it.",
    )
    .help("replace it with a space, here and in any other copied lines")
    .fix(location, " ")
}
