//! Maps positions in a YAML scalar to positions in the file.
//!
//! YAML folds lines, strips indentation and resolves escapes, so the content of a scalar is not always a substring of
//! the file. A finding about one word must still point at that word.

use std::ops::Range;

use schema::Span;

/// Maps the content of a scalar to the file, as a list of pieces that appear verbatim in the file.
///
/// Each piece is a start offset in the scalar and a start offset in the file. There is at least one piece, and the
/// first starts at offset 0 of the scalar.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verbatim {
    first: u32,
    others: Box<[(u32, u32)]>,
}

/// The quoting style of a scalar, which determines its escapes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quotes {
    /// No quotes and no escapes.
    None,
    /// Single quotes. A literal `'` is doubled.
    Single,
    /// Double quotes, with backslash escapes.
    Double,
}

impl Verbatim {
    /// Aligns `text` with its source `written`, which starts at offset `base` and excludes the enclosing quotes.
    /// Whitespace may differ. Returns `None` for an escape that does not contain its own character, such as `\x20`.
    pub(crate) fn find(text: &str, written: &str, base: u32, quotes: Quotes) -> Option<Self> {
        let mut pieces = Vec::new();
        if written.starts_with(text) && !(quotes == Quotes::Double && text.contains('\\')) {
            return Some(Self { first: base, others: Box::default() });
        }
        let mut rest = written;
        let mut last = None;
        for (at, letter) in text.char_indices().filter(|(_, letter)| !letter.is_whitespace()) {
            rest = after_gap(rest, quotes);
            rest = after_escape(rest, letter, quotes);
            let place = written.len() - rest.len();
            if last != Some(place.wrapping_sub(at)) {
                last = Some(place.wrapping_sub(at));
                pieces.push((u32::try_from(at).ok()?, base.checked_add(u32::try_from(place).ok()?)?));
            }
            rest = rest.strip_prefix(letter)?;
        }
        let first = pieces.first()?.1;
        Some(Self { first, others: pieces.into_iter().skip(1).collect() })
    }

    /// Whether the content appears in the file in one piece.
    pub fn is_unbroken(&self) -> bool {
        self.others.is_empty()
    }

    /// The positions of a part of the content.
    pub(crate) fn part(&self, range: Range<usize>) -> Self {
        let within = |(text, _): &&(u32, u32)| (*text as usize) > range.start && (*text as usize) < range.end;
        let start = u32::try_from(range.start).unwrap_or(u32::MAX);
        let others = self.others.iter().filter(within).map(|(text, file)| (text - start, *file)).collect();
        Self { first: self.offset(range.start), others }
    }

    /// Maps a byte range of the content to the range in the file from its first character to its last.
    pub(crate) fn span(&self, range: Range<usize>) -> Span {
        let start = self.offset(range.start);
        // The end is computed from the last character, because the next piece may start several lines below.
        let end = if range.is_empty() { start } else { self.offset(range.end - 1).saturating_add(1) };
        Span::new(start, end)
    }

    fn offset(&self, at: usize) -> u32 {
        let at = u32::try_from(at).unwrap_or(u32::MAX);
        let piece = self.others.partition_point(|(text, _)| *text <= at).checked_sub(1).map(|index| self.others[index]);
        let (text, file) = piece.unwrap_or((0, self.first));
        file.saturating_add(at - text)
    }
}

/// Skips whitespace and escaped line breaks.
fn after_gap(written: &str, quotes: Quotes) -> &str {
    let rest = written.trim_start();
    match rest.strip_prefix('\\') {
        Some(line) if quotes == Quotes::Double && line.starts_with(['\n', '\r']) => after_gap(line, quotes),
        _ => rest,
    }
}

/// Skips the escape character in front of `letter`, if there is one.
fn after_escape(written: &str, letter: char, quotes: Quotes) -> &str {
    let escape = match quotes {
        Quotes::None => None,
        Quotes::Single => (letter == '\'').then_some('\''),
        Quotes::Double => matches!(letter, '"' | '\\' | '/').then_some('\\'),
    };
    let escaped = escape.and_then(|escape| written.strip_prefix(escape));
    escaped.filter(|rest| rest.starts_with(letter)).unwrap_or(written)
}

#[cfg(test)]
mod tests {
    use super::{Quotes, Verbatim};

    /// The source text that corresponds to `part` of the scalar's content.
    fn shown<'w>(text: &str, written: &'w str, quotes: Quotes, part: &str) -> Option<&'w str> {
        let start = text.find(part).expect("the text has the part");
        let found = Verbatim::find(text, written, 0, quotes)?;
        written.get(found.span(start..start + part.len()).range())
    }

    #[test]
    fn finds_words_in_blocks_and_folds() {
        let block = "a > 1\n    // why\n      && b\n";
        assert_eq!(shown("a > 1\n// why\n  && b\n", block, Quotes::None, "b"), Some("b"));
        assert_eq!(shown("a > 1\n// why\n  && b\n", block, Quotes::None, "1\n// why"), Some("1\n    // why"));
        assert_eq!(shown("a > 1 && b", "a >\n  1\n  && b", Quotes::None, "1 && b"), Some("1\n  && b"));
        assert_eq!(shown("é > ü", "é\n  > ü", Quotes::None, "ü"), Some("ü"));
    }

    #[test]
    fn finds_words_in_a_part() {
        let (text, written) = ("sum(a + b)", "sum(a\n  + b)");
        let part = Verbatim::find(text, written, 0, Quotes::None).expect("the text is in the source").part(4..9);
        assert_eq!(written.get(part.span(4..5).range()), Some("b"));
        assert_eq!(written.get(part.span(0..5).range()), Some("a\n  + b"));
    }

    #[test]
    fn finds_words_beside_escapes() {
        assert_eq!(shown(r#"a == "x" && b"#, r#"a == \"x\" && b"#, Quotes::Double, "b"), Some("b"));
        assert_eq!(shown(r#"a == "x""#, r#"a == \"x\""#, Quotes::Double, r#""x""#), Some(r#""x\""#));
        assert_eq!(shown("a == 'x' && b", "a == ''x'' && b", Quotes::Single, "b"), Some("b"));
        assert_eq!(shown("a && b", "a && \\\n  b", Quotes::Double, "b"), Some("b"));
        assert_eq!(shown(r"a \d b", r"a \\d b", Quotes::Double, "d b"), Some("d b"));
    }

    #[test]
    fn escapes_of_other_characters_have_no_mapping() {
        assert_eq!(Verbatim::find("a é", r"a \xe9", 0, Quotes::Double), None);
        assert_eq!(Verbatim::find("a b", r"a\tb", 0, Quotes::Double), None);
    }
}
