//! Parses aggregate option values, which the compiler passes on as space-separated tokens in the text format.

use super::literal;
use super::options::OptionValue;
use crate::protobuf::limits::is_name;

/// Parses `key : value` pairs. The compiler validates them, so unexpected input simply ends the value.
pub(super) fn parse(text: &str) -> OptionValue {
    let mut reader = Reader { tokens: tokens(text), at: 0 };
    OptionValue::Map(reader.members())
}

#[derive(Clone, Debug, PartialEq)]
enum Token {
    Text(Vec<u8>),
    Word(String),
    Symbol(u8),
}

fn tokens(text: &str) -> Vec<Token> {
    let bytes = text.as_bytes();
    let (mut tokens, mut at) = (Vec::new(), 0);
    while let Some(&byte) = bytes.get(at) {
        match byte {
            b'"' => {
                let (value, next) = string(bytes, at + 1);
                tokens.push(Token::Text(value));
                at = next;
            }
            _ if is_name(byte) => {
                let end = bytes[at..].iter().position(|&byte| !is_name(byte)).map_or(bytes.len(), |end| at + end);
                tokens.push(Token::Word(text[at..end].to_owned()));
                at = end;
            }
            _ if byte.is_ascii_whitespace() => at += 1,
            _ => {
                tokens.push(Token::Symbol(byte));
                at += 1;
            }
        }
    }
    tokens
}

/// Decodes a string. The compiler escapes strings with Rust's `escape_default`.
fn string(bytes: &[u8], mut at: usize) -> (Vec<u8>, usize) {
    let mut value = Vec::new();
    while let Some(&byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'"' => break,
            b'\\' => {
                let escape = bytes.get(at).copied().unwrap_or(b'\\');
                at += 1;
                match escape {
                    b'n' => value.push(b'\n'),
                    b'r' => value.push(b'\r'),
                    b't' => value.push(b'\t'),
                    b'x' => {
                        let digits = bytes.get(at..at + 2).and_then(|digits| std::str::from_utf8(digits).ok());
                        value.extend(digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()));
                        at += 2;
                    }
                    other => value.push(other),
                }
            }
            other => value.push(other),
        }
    }
    (value, at)
}

struct Reader {
    tokens: Vec<Token>,
    at: usize,
}

impl Reader {
    fn is_symbol(&self, symbol: u8) -> bool {
        self.tokens.get(self.at) == Some(&Token::Symbol(symbol))
    }

    fn skip(&mut self, symbol: u8) -> bool {
        let found = self.is_symbol(symbol);
        self.at += usize::from(found);
        found
    }

    fn members(&mut self) -> Vec<(String, OptionValue)> {
        let mut members = Vec::new();
        while let Some(key) = self.key() {
            self.skip(b':');
            let Some(value) = self.value() else { break };
            members.push((key, value));
            while self.skip(b',') || self.skip(b';') {}
        }
        members
    }

    /// Parses a field name, or an extension or type name in brackets.
    fn key(&mut self) -> Option<String> {
        if self.skip(b'[') {
            let mut key = "[".to_owned();
            while !self.skip(b']') {
                match self.tokens.get(self.at)? {
                    Token::Word(word) => key.push_str(word),
                    Token::Symbol(symbol) => key.push(char::from(*symbol)),
                    Token::Text(_) => return None,
                }
                self.at += 1;
            }
            key.push(']');
            return Some(key);
        }
        let Some(Token::Word(word)) = self.tokens.get(self.at) else { return None };
        let word = word.clone();
        self.at += 1;
        Some(word)
    }

    fn value(&mut self) -> Option<OptionValue> {
        for (open, close) in [(b'{', b'}'), (b'<', b'>')] {
            if self.skip(open) {
                let members = self.members();
                self.skip(close);
                return Some(OptionValue::Map(members));
            }
        }
        if self.skip(b'[') {
            let mut values = Vec::new();
            while !self.skip(b']') {
                values.push(self.value()?);
                self.skip(b',');
            }
            return Some(OptionValue::List(values));
        }
        let sign = if self.skip(b'-') { "-" } else { "" };
        match self.tokens.get(self.at)?.clone() {
            Token::Word(word) => {
                self.at += 1;
                Some(OptionValue::Literal(format!("{sign}{word}")))
            }
            Token::Text(mut text) => {
                self.at += 1;
                while let Some(Token::Text(more)) = self.tokens.get(self.at) {
                    text.extend(more);
                    self.at += 1;
                }
                Some(OptionValue::Literal(literal::text(&text)))
            }
            Token::Symbol(_) => None,
        }
    }
}
