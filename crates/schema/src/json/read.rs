//! A recursive descent JSON parser. It limits the nesting depth, so that no input can overflow the stack.

mod string;

use std::sync::Arc;

use super::{Json, JsonError, JsonFault, JsonKind, Member, Text};
use crate::Span;

/// The maximum nesting depth of arrays and objects. Real schemas stay under 20.
pub const MAX_DEPTH: usize = 128;

/// The byte order mark, which some editors put at the start of a file.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// The error is boxed so that the `Result` stays small and is cheap to move.
type Read<T> = Result<T, Box<JsonError>>;

/// A parsed value, with facts that the parser gathered about the input.
#[derive(Debug)]
pub(crate) struct ReadOutput {
    pub(crate) json: Json,
    /// Whether an object may have a duplicate key. `false` proves that there is none.
    pub(crate) may_repeat_keys: bool,
    /// Whether the input has comments, which the value omits.
    pub(crate) has_comments: bool,
}

/// Whether Java-style comments are allowed. Java's Avro parser accepts them anywhere before the end of the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comments {
    Rejected,
    Skipped,
}

/// Parses a string that contains exactly one JSON value, after an optional byte order mark.
///
/// A byte order mark is not valid JSON, but Avro, Jackson and `protoc` all skip it in files.
///
/// # Errors
///
/// Returns the first syntax error, or an error if the nesting exceeds [`MAX_DEPTH`].
pub fn read(text: &str) -> Result<Json, JsonError> {
    read_shared(&text.into())
}

/// Like [`read`], but without copying: the strings in the result are slices of `text`.
///
/// # Errors
///
/// The same as for [`read`].
pub fn read_shared(text: &Arc<str>) -> Result<Json, JsonError> {
    read_with_details(text, Comments::Rejected).map(|output| output.json)
}

/// Like [`read_shared`], but allows `//` and `/* */` comments before the end of the value, as Avro does.
///
/// # Errors
///
/// The same as for [`read`].
pub fn read_with_comments(text: &Arc<str>) -> Result<Json, JsonError> {
    read_with_details(text, Comments::Skipped).map(|output| output.json)
}

/// Parses a value, and also reports whether the input has comments or may have duplicate keys.
pub(crate) fn read_with_details(text: &Arc<str>, comments: Comments) -> Result<ReadOutput, JsonError> {
    let mut reader =
        Reader { whole: text, text, at: 0, depth: 0, comments, may_repeat_keys: false, has_comments: false };
    let json = reader.whole_text().map_err(|error| *error)?;
    Ok(ReadOutput { json, may_repeat_keys: reader.may_repeat_keys, has_comments: reader.has_comments })
}

struct Reader<'a> {
    whole: &'a Arc<str>,
    text: &'a str,
    at: usize,
    depth: usize,
    comments: Comments,
    may_repeat_keys: bool,
    has_comments: bool,
}

impl Reader<'_> {
    fn whole_text(&mut self) -> Read<Json> {
        if self.text.starts_with(BYTE_ORDER_MARK) {
            self.at = BYTE_ORDER_MARK.len_utf8();
        }
        self.skip_whitespace();
        let value = self.value()?;
        let may_comment = std::mem::replace(&mut self.comments, Comments::Rejected) == Comments::Skipped;
        self.skip_whitespace();
        if self.at < self.text.len() {
            let rest = &self.text[self.at..];
            let is_comment = may_comment && (rest.starts_with("//") || rest.starts_with("/*"));
            return self.expected(if is_comment {
                "the end of the text after the value (a trailing comment is not allowed)"
            } else {
                "the end of the text after the value"
            });
        }
        Ok(value)
    }

    fn value(&mut self) -> Read<Json> {
        let start = self.at;
        let kind = match self.peek() {
            Some(b'"') => JsonKind::String(self.string()?),
            Some(b'{') => self.nested(Self::object)?,
            Some(b'[') => self.nested(Self::array)?,
            Some(b'-' | b'0'..=b'9') => JsonKind::Number(self.number()?),
            Some(b'n') if self.eat_word("null") => JsonKind::Null,
            Some(b't') if self.eat_word("true") => JsonKind::Bool(true),
            Some(b'f') if self.eat_word("false") => JsonKind::Bool(false),
            _ => return self.expected("a value"),
        };
        Ok(Json { span: self.span_from(start), kind })
    }

    #[inline]
    fn nested(&mut self, read: impl FnOnce(&mut Self) -> Read<JsonKind>) -> Read<JsonKind> {
        if self.depth == MAX_DEPTH {
            return self.too_deep();
        }
        self.depth += 1;
        let kind = read(self)?;
        self.depth -= 1;
        Ok(kind)
    }

    fn object(&mut self) -> Read<JsonKind> {
        let open = self.at;
        let mut members = Vec::new();
        let mut keys = 0;
        self.at += 1;
        self.skip_whitespace();
        if self.eat(b'}') {
            return Ok(JsonKind::Object(members));
        }
        loop {
            let start = self.at;
            if self.peek() != Some(b'"') {
                return self.expected_in(open, "a key in double quotes");
            }
            let key = self.string()?;
            let key_span = self.span_from(start);
            let bit = key_bit(&self.text.as_bytes()[start + 1..self.at - 1]);
            self.may_repeat_keys |= keys & bit != 0;
            keys |= bit;
            self.skip_whitespace();
            if !self.eat(b':') {
                return self.expected_in(open, "`:`");
            }
            self.skip_whitespace();
            members.push(Member { key, key_span, value: self.value()? });
            self.skip_whitespace();
            if self.eat(b'}') {
                return Ok(JsonKind::Object(members));
            }
            if !self.eat(b',') {
                return self.expected_in(open, "`,` or `}`");
            }
            self.skip_whitespace();
        }
    }

    fn array(&mut self) -> Read<JsonKind> {
        let open = self.at;
        let mut items = Vec::new();
        self.at += 1;
        self.skip_whitespace();
        if self.eat(b']') {
            return Ok(JsonKind::Array(items));
        }
        loop {
            items.push(self.value()?);
            self.skip_whitespace();
            if self.eat(b']') {
                return Ok(JsonKind::Array(items));
            }
            if !self.eat(b',') {
                return self.expected_in(open, "`,` or `]`");
            }
            self.skip_whitespace();
        }
    }

    fn number(&mut self) -> Read<Text> {
        let start = self.at;
        self.eat(b'-');
        if !self.eat(b'0') {
            self.digits()?;
        }
        if self.eat(b'.') {
            self.digits()?;
        }
        if self.eat(b'e') || self.eat(b'E') {
            let _sign = self.eat(b'+') || self.eat(b'-');
            self.digits()?;
        }
        Ok(Text::slice(self.whole, start..self.at))
    }

    fn digits(&mut self) -> Read<()> {
        let start = self.at;
        while matches!(self.peek(), Some(b'0'..=b'9')) {
            self.at += 1;
        }
        if self.at == start { self.expected("a digit") } else { Ok(()) }
    }

    #[inline]
    fn skip_whitespace(&mut self) {
        // Machine-written JSON has no whitespace, so most calls end here.
        if self.peek().is_some_and(|byte| byte <= b' ' || byte == b'/') {
            self.skip_blank();
        }
    }

    fn skip_blank(&mut self) {
        loop {
            match self.peek() {
                Some(b' ' | b'\t' | b'\n' | b'\r') => {}
                Some(b'/') if self.comments == Comments::Skipped && self.skip_comment() => {}
                _ => return,
            }
            self.at += 1;
        }
    }

    /// If a complete comment starts here, moves to its last byte and returns `true`.
    fn skip_comment(&mut self) -> bool {
        let rest = &self.text[self.at..];
        let length = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len() - 1)
        } else if let Some(end) = rest.strip_prefix("/*").and_then(|inner| inner.find("*/")) {
            end + 3
        } else {
            return false;
        };
        self.at += length;
        self.has_comments = true;
        true
    }

    #[inline]
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    #[inline]
    fn eat(&mut self, byte: u8) -> bool {
        let is_there = self.peek() == Some(byte);
        self.at += usize::from(is_there);
        is_there
    }

    fn eat_word(&mut self, word: &str) -> bool {
        let rest = &self.text[self.at..];
        let is_there = rest.starts_with(word) && !rest[word.len()..].starts_with(|c: char| c.is_alphanumeric());
        if is_there {
            self.at += word.len();
        }
        is_there
    }

    fn span_from(&self, start: usize) -> Span {
        Span::from(start..self.at)
    }

    #[cold]
    fn too_deep<T>(&self) -> Read<T> {
        Err(Box::new(JsonError {
            fault: JsonFault::TooDeep,
            message: format!("JSON nested deeper than {MAX_DEPTH} levels"),
            span: Span::from(self.at..self.at + 1),
            opened: None,
        }))
    }

    #[cold]
    fn expected_in<T>(&self, open: usize, what: &str) -> Read<T> {
        self.unexpected(what, Some(Span::from(open..open + 1)))
    }

    #[cold]
    fn expected<T>(&self, what: &str) -> Read<T> {
        self.unexpected(what, None)
    }

    fn unexpected<T>(&self, what: &str, opened: Option<Span>) -> Read<T> {
        let (found, length) = match self.text[self.at..].chars().next() {
            None => ("the end of the text".to_owned(), 0),
            Some('\n') => ("the end of the line".to_owned(), 1),
            Some(BYTE_ORDER_MARK) => (
                "a byte order mark, which is allowed only at the start of the text".to_owned(),
                BYTE_ORDER_MARK.len_utf8(),
            ),
            Some(other) if other.is_control() => (format!("the control character {other:?}"), other.len_utf8()),
            Some(other) => (format!("`{other}`"), other.len_utf8()),
        };
        Err(Box::new(JsonError {
            fault: JsonFault::Syntax,
            message: format!("not JSON: expected {what}, found {found}"),
            span: Span::from(self.at..self.at + length),
            opened,
        }))
    }
}

/// Hashes a key to one of 64 bits, so keys with different bits are different. The factors separate Avro's attributes.
fn key_bit(key: &[u8]) -> u64 {
    let [first, .., last] = key else { return 1 };
    1 << ((key.len() + usize::from(*first) * 5 + usize::from(*last)) % 64)
}
