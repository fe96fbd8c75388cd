//! Finds the imports of a schema before it is fully parsed.
//!
//! Parsing needs the contents of every import, so the caller must discover the imports first, from the schema's text
//! alone. This module reports no errors; the parser does that later.

use crate::{Format, Source, Span, Strictness, avro, json_schema};

/// An import in a schema file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// An import's path (Protobuf, Avro IDL), or a URI without its fragment (JSON Schema).
    pub name: String,
    /// The span of the name, including its quotes.
    pub span: Span,
}

/// The imports of an Avro IDL file, without duplicates.
pub fn of_idl(text: &str) -> Vec<Import> {
    distinct(avro::imports(text))
}

/// The imports of a schema, without duplicates. Avro's JSON has none, because it references types by name.
pub fn of(format: Format, text: &str) -> Vec<Import> {
    match format {
        Format::Avro => Vec::new(),
        Format::Protobuf => distinct(protobuf(text)),
        Format::Json => distinct(json_refs(text)),
    }
}

fn distinct(imports: Vec<Import>) -> Vec<Import> {
    let mut seen = std::collections::BTreeSet::new();
    imports.into_iter().filter(|import| seen.insert(import.name.clone())).collect()
}

fn protobuf(text: &str) -> Vec<Import> {
    let mut found = Vec::new();
    let mut depth = 0_usize;
    let mut is_import = false;
    for token in (Tokens { text, at: 0 }) {
        match token {
            Token::Word("import") if depth == 0 => is_import = true,
            Token::Word("public" | "weak" | "option") if is_import => {}
            Token::String(name, span) if is_import => {
                found.push(Import { name: name.to_owned(), span });
                is_import = false;
            }
            Token::Other(b'{') => depth += 1,
            Token::Other(b'}') => depth = depth.saturating_sub(1),
            _ => is_import = false,
        }
    }
    found
}

/// The edition that a Protobuf file declares in its first statement.
pub(crate) fn edition(text: &str) -> Option<Import> {
    let mut tokens = Tokens { text, at: if text.starts_with('\u{feff}') { '\u{feff}'.len_utf8() } else { 0 } };
    let Some(Token::Word(word @ "edition")) = tokens.next() else { return None };
    let start = tokens.at - word.len();
    let (Some(Token::Other(b'=')), Some(Token::String(name, value))) = (tokens.next(), tokens.next()) else {
        return None;
    };
    Some(Import { name: name.to_owned(), span: Span::from(start..value.range().end) })
}

enum Token<'a> {
    Word(&'a str),
    /// The contents of a string and its span, which includes the quotes. Escapes are not decoded: paths need none.
    String(&'a str, Span),
    Other(u8),
}

struct Tokens<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        loop {
            let rest = self.text.get(self.at..)?;
            let first = *rest.as_bytes().first()?;
            let start = self.at;
            if rest.starts_with("//") {
                self.at += rest.find('\n').unwrap_or(rest.len());
            } else if let Some(inside) = rest.strip_prefix("/*") {
                // The `*` of the opening `/*` cannot also be part of the closing `*/`.
                self.at += inside.find("*/").map_or(rest.len(), |end| end + 4);
            } else if first == b'"' || first == b'\'' {
                let inside = &rest[1..];
                let length = string_length(inside, first);
                self.at += (length + 2).min(rest.len());
                return Some(Token::String(&inside[..length], Span::from(start..self.at)));
            } else if first.is_ascii_alphabetic() {
                let length = rest.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_')).unwrap_or(rest.len());
                self.at += length;
                return Some(Token::Word(&rest[..length]));
            } else {
                self.at += rest.chars().next().map_or(1, char::len_utf8);
                if !first.is_ascii_whitespace() {
                    return Some(Token::Other(first));
                }
            }
        }
    }
}

fn string_length(inside: &str, quote: u8) -> usize {
    let bytes = inside.as_bytes();
    let mut at = 0;
    while at < bytes.len() && bytes[at] != quote && bytes[at] != b'\n' {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    let mut at = at.min(bytes.len());
    while !inside.is_char_boundary(at) {
        at += 1;
    }
    at
}

/// Every `$ref` to another document, except those to the built-in metaschemas.
fn json_refs(text: &str) -> Vec<Import> {
    let source = Source::new(Format::Json, text);
    let document = json_schema::Document::parse(&source, Strictness::Lenient, &mut Vec::new());
    let references = document.map_or_default(|document| document.references());
    references.into_iter().map(|(name, place)| Import { name, span: place.span }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_opening_star_does_not_close_a_block_comment() {
        let text = "/*/ import \"a.proto\"; */ import \"b.proto\"; /**/ import public \"c.proto\";";
        let names: Vec<String> = of(Format::Protobuf, text).into_iter().map(|import| import.name).collect();
        assert_eq!(names, ["b.proto", "c.proto"]);
    }
}
