//! Maps tokens of generated code to the manifest tokens that they came from.
//!
//! The generator preserves the order of an expression's tokens but reformats them, and the printer may add a comma or
//! parentheses. The two are therefore aligned as token sequences, and spans are mapped token by token.

use std::ops::Range;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use similar::{Algorithm, DiffOp, capture_diff_slices};

/// A token and its byte range.
struct Token {
    text: String,
    range: Range<usize>,
}

/// Maps `range` in `generated` to the range of the same tokens in `written`. An empty range selects the token at its
/// position.
pub(super) fn align(written: &str, generated: &str, range: Range<usize>) -> Option<Range<usize>> {
    let written = tokens(written)?;
    let generated = tokens(generated)?;
    let touched = |token: &Token| token.range.start < range.end.max(range.start + 1) && range.start < token.range.end;
    let first = generated.iter().position(touched)?;
    let last = generated.iter().rposition(touched)?;
    let texts = |tokens: &[Token]| tokens.iter().map(|token| token.text.clone()).collect::<Vec<_>>();
    let mut matched: Vec<(&Token, &Token)> = Vec::new();
    for operation in capture_diff_slices(Algorithm::Myers, &texts(&generated), &texts(&written)) {
        if let DiffOp::Equal { old_index, new_index, len } = operation {
            let pairs = generated[old_index..old_index + len].iter().zip(&written[new_index..new_index + len]);
            matched.extend(pairs.zip(old_index..).filter(|(_, at)| (first..=last).contains(at)).map(|(pair, _)| pair));
        }
    }
    let (first, last) = (matched.first()?, matched.last()?);
    // Matched tokens have the same text, so a range inside one token, such as a name in a format string, has the same
    // offsets in the other.
    let start = first.1.range.start + range.start.saturating_sub(first.0.range.start);
    let end = last.1.range.end - last.0.range.end.saturating_sub(range.end.max(range.start + 1));
    Some(start..end)
}

fn tokens(text: &str) -> Option<Vec<Token>> {
    let mut tokens = Vec::new();
    flatten(text.parse().ok()?, &mut tokens);
    Some(tokens)
}

fn flatten(stream: TokenStream, tokens: &mut Vec<Token>) {
    for token in stream {
        let TokenTree::Group(group) = token else {
            tokens.push(Token { text: token.to_string(), range: token.span().byte_range() });
            continue;
        };
        let (open, close) = match group.delimiter() {
            Delimiter::Parenthesis => ("(", ")"),
            Delimiter::Brace => ("{", "}"),
            Delimiter::Bracket => ("[", "]"),
            Delimiter::None => ("", ""),
        };
        tokens.push(Token { text: open.to_owned(), range: group.span_open().byte_range() });
        flatten(group.stream(), tokens);
        tokens.push(Token { text: close.to_owned(), range: group.span_close().byte_range() });
    }
}

#[cfg(test)]
mod tests {
    use super::align;

    fn aligned<'a>(written: &'a str, generated: &str, part: &str) -> Option<&'a str> {
        let start = generated.find(part).unwrap_or_default();
        align(written, generated, start..start + part.len()).map(|range| &written[range])
    }

    #[test]
    fn aligns_tokens_despite_reformatting_and_added_punctuation() {
        let written = "lines.iter().map( |l| l.price*2.0 ).sum::<f64>() > limit(a,b)";
        let generated =
            "lines.iter().map(|l| { l.price * 2.0 }).sum::<f64>()\n    > limit(\n        a,\n        b,\n    )";
        assert_eq!(aligned(written, generated, "l.price * 2.0"), Some("l.price*2.0"));
        assert_eq!(aligned(written, generated, "limit(\n        a,\n        b,\n    )"), Some("limit(a,b)"));
        assert_eq!(aligned(written, generated, "b,"), Some("b"));
    }

    #[test]
    fn aligns_part_of_a_token() {
        assert_eq!(aligned("f( \"{a} {b}\")", "f(\"{a} {b}\")", "b}"), Some("b}"));
    }

    #[test]
    fn handles_multi_byte_characters() {
        assert_eq!(aligned("\"größe\" == größe", "\"größe\"\n    == größe", "== größe"), Some("== größe"));
    }

    #[test]
    fn a_token_added_by_the_printer_has_no_location() {
        assert_eq!(aligned("f(a)", "f(a,)", ","), None);
    }
}
