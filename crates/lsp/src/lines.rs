//! Converts between byte offsets and the protocol's positions.

use std::ops;

use crate::protocol::{Position, Range};

/// The unit in which columns are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Utf8,
    Utf16,
}

/// A text with the offsets of its lines, which end with LF, CRLF or CR.
pub(crate) struct Lines<'t> {
    text: &'t str,
    starts: Vec<usize>,
    encoding: Encoding,
}

impl<'t> Lines<'t> {
    pub(crate) fn new(text: &'t str, encoding: Encoding) -> Self {
        let bytes = text.as_bytes();
        let ends_line = |at: &usize| bytes[*at] == b'\n' || (bytes[*at] == b'\r' && bytes.get(at + 1) != Some(&b'\n'));
        let starts = std::iter::once(0).chain((0..bytes.len()).filter(ends_line).map(|at| at + 1)).collect();
        Self { text, starts, encoding }
    }

    /// For a file on disk: an editor does not count its byte-order mark.
    pub(crate) fn without_byte_order_mark(mut self) -> Self {
        self.starts[0] = self.text.len() - self.text.strip_prefix('\u{feff}').unwrap_or(self.text).len();
        self
    }

    /// The byte offset of a position. A position inside a character maps to the start of the character, and a position
    /// beyond the end of a line maps to the end of the line.
    pub(crate) fn offset(&self, position: Position) -> usize {
        let Some(&start) = self.starts.get(position.line) else { return self.text.len() };
        let line = self.text[start..].split(['\r', '\n']).next().unwrap_or_default();
        let mut column = 0;
        let passed = line.char_indices().find(|(_, c)| {
            column += self.width(*c);
            column > position.character
        });
        start + passed.map_or(line.len(), |(at, _)| at)
    }

    pub(crate) fn range(&self, bytes: ops::Range<usize>) -> Range {
        Range { start: self.position(bytes.start), end: self.position(bytes.end) }
    }

    fn position(&self, offset: usize) -> Position {
        let offset = self.text.floor_char_boundary(offset).max(self.starts[0]);
        let line = self.starts.partition_point(|start| *start <= offset) - 1;
        Position { line, character: self.text[self.starts[line]..offset].chars().map(|c| self.width(c)).sum() }
    }

    fn width(&self, c: char) -> usize {
        match self.encoding {
            Encoding::Utf8 => c.len_utf8(),
            Encoding::Utf16 => c.len_utf16(),
        }
    }
}
