//! Estimates the width of labels.
//!
//! The font of a diagram is unknown, so widths are estimated from common fonts, and cards have enough padding for the
//! error.

use unicode_width::UnicodeWidthChar;

/// The maximum width of a line. Only a line of a single character can exceed it.
const MAX_WIDTH: i64 = 230;
/// The maximum number of lines, which fits the longest topic name. Longer text is truncated.
const MAX_LINES: usize = 9;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) text: String,
    pub(super) width: i64,
}

/// Wraps a label at a font size. Lines break after characters such as `.` and `-` where possible.
pub(super) fn lines(text: &str, size: i64) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut rest = text;
    while !rest.is_empty() && lines.len() < MAX_LINES {
        let (line, others) = rest.split_at(end_of_line(rest, size));
        rest = others;
        let is_cut_off = lines.len() + 1 == MAX_LINES && !rest.is_empty();
        let text = if is_cut_off { format!("{line}…") } else { line.trim_end().to_owned() };
        lines.push(Line { width: width(&text, size), text });
    }
    lines
}

/// The number of bytes of `text` that fit into one line.
fn end_of_line(text: &str, size: i64) -> usize {
    let mut sum = 0;
    let mut word_end = None;
    for (at, letter) in text.char_indices() {
        sum += hundredths(letter) * size;
        if sum > MAX_WIDTH * 100 && at > 0 {
            return word_end.unwrap_or(at);
        }
        if !letter.is_alphanumeric() {
            word_end = Some(at + letter.len_utf8());
        }
    }
    text.len()
}

/// The width of `text` on one line.
pub(super) fn width(text: &str, size: i64) -> i64 {
    (text.chars().map(hundredths).sum::<i64>() * size).div_euclid(100) + 1
}

/// The width of a character, in hundredths of the font size.
fn hundredths(letter: char) -> i64 {
    match letter {
        'i' | 'j' | 'l' | 'I' | ' ' | '.' | ',' | ':' | ';' | '\'' | '|' | '/' | '!' => 29,
        'f' | 'r' | 't' | '-' | '(' | ')' | '[' | ']' => 36,
        'm' | 'w' | 'M' | 'W' | '@' | '%' => 87,
        'A'..='Z' => 72,
        _ if letter.is_ascii() => 58,
        _ => match letter.width() {
            Some(0) | None => 0,
            Some(1) => 68,
            Some(_) => 100,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(text: &str) -> Vec<String> {
        lines(text, 13).into_iter().map(|line| line.text).collect()
    }

    #[test]
    fn long_names_are_broken_between_words() {
        assert_eq!(texts("orders"), ["orders"]);
        assert_eq!(
            texts("commerce.fulfilment.shipment-dispatched.v2"),
            ["commerce.fulfilment.shipment-", "dispatched.v2"]
        );
        assert!(texts("").is_empty());
    }

    #[test]
    fn no_line_exceeds_the_maximum_width() {
        for text in ["W".repeat(249), "注文".repeat(40), "e\u{301}".repeat(300), "🧾".repeat(100), "a-".repeat(5000)]
        {
            let lines = lines(&text, 13);
            assert!(lines.len() <= MAX_LINES && lines.iter().all(|line| line.width <= MAX_WIDTH + 14), "{lines:?}");
        }
        assert_eq!(texts(&"a".repeat(249)).concat().len(), 249, "the longest topic name is not truncated");
    }
}
