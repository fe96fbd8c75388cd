//! Shortens long lines to the part around their labels. A minified schema can be one line of several megabytes.

use std::ops::Range;

/// The maximum number of bytes that are shown of a line.
const MAX_LINE_BYTES: usize = 400;
/// How many bytes of a shortened line are shown before its first label.
const CONTEXT_BYTES: usize = 80;
const ELLIPSIS: &str = "…";

/// A text with shortened lines. It has as many lines as the original.
#[derive(Debug)]
pub(super) struct Clipped {
    pub(super) text: String,
    lines: Vec<Line>,
}

#[derive(Debug)]
struct Line {
    /// The range of the line in the original text.
    old: Range<usize>,
    /// The part of that range that is shown.
    visible: Range<usize>,
    /// The offset of that part in the clipped text.
    new: usize,
}

impl Clipped {
    /// Shortens the long lines. `starts` are the offsets of the labels.
    pub(super) fn new(text: &str, starts: &[usize]) -> Self {
        let mut clipped = Self { text: String::with_capacity(text.len().min(1 << 16)), lines: Vec::new() };
        let mut at = 0;
        for line in text.split_inclusive('\n') {
            clipped.push(text, at..at + line.len(), starts);
            at += line.len();
        }
        clipped
    }

    fn push(&mut self, text: &str, old: Range<usize>, starts: &[usize]) {
        let is_long = old.len() > MAX_LINE_BYTES;
        let first = starts.iter().copied().filter(|start| old.contains(start)).min().unwrap_or(old.start);
        let visible = if is_long {
            let from = boundary(text, first.saturating_sub(CONTEXT_BYTES).max(old.start));
            from..boundary(text, (from + MAX_LINE_BYTES).min(old.end))
        } else {
            old.clone()
        };
        if visible.start > old.start {
            self.text.push_str(ELLIPSIS);
        }
        let new = self.text.len();
        self.text.push_str(&text[visible.clone()]);
        if visible.end < old.end {
            self.text.push_str(ELLIPSIS);
            self.text.push_str(if text[old.clone()].ends_with('\n') { "\n" } else { "" });
        }
        self.lines.push(Line { old, visible, new });
    }

    /// Maps an offset in the original text to the clipped text. A removed byte maps to the nearest byte that is shown.
    pub(super) fn locate(&self, byte: usize) -> usize {
        let line = self.lines.partition_point(|line| line.old.end <= byte);
        match self.lines.get(line) {
            Some(line) => line.new + byte.clamp(line.visible.start, line.visible.end) - line.visible.start,
            None => self.text.len(),
        }
    }

    /// Whether the line of a byte was shortened, which changes its columns.
    pub(super) fn is_cut(&self, byte: usize) -> bool {
        let line = self.lines.partition_point(|line| line.old.end <= byte);
        self.lines.get(line).is_some_and(|line| line.visible != line.old)
    }
}

/// The first character boundary at or after an offset.
fn boundary(text: &str, mut byte: usize) -> usize {
    while !text.is_char_boundary(byte) {
        byte += 1;
    }
    byte
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_lines_stay_as_they_are() {
        let text = "one\ntwo\n\nlast";
        let clipped = Clipped::new(text, &[5]);
        assert_eq!(clipped.text, text);
        assert!((0..=text.len()).all(|byte| clipped.locate(byte) == byte));
    }

    #[test]
    fn a_shortened_line_keeps_its_label() {
        let text = format!("first\n{}HERE{}\nlast", "é".repeat(100_000), "y".repeat(100_000));
        let here = text.find("HERE").unwrap();
        let clipped = Clipped::new(&text, &[here]);
        assert!(clipped.text.len() < 1_000, "{}", clipped.text.len());
        assert_eq!(&clipped.text[clipped.locate(here)..clipped.locate(here + 4)], "HERE");
        assert_eq!((clipped.text.lines().count(), clipped.is_cut(here), clipped.is_cut(0)), (3, true, false));
        assert_eq!(clipped.locate(text.len()), clipped.text.len());
    }
}
