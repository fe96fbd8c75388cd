//! A cursor over IDL tokens, which also builds the errors for unexpected tokens.

use super::token::{self, Kind, Token};
use super::{Import, literal};
use crate::json::{Json, JsonKind};
use crate::suggest::nearest;
use crate::{Finding, Place, Span};

/// A syntax error, which stops the parser.
pub(super) type SyntaxError = Box<Finding>;

pub(super) struct Cursor<'t> {
    file: usize,
    text: &'t str,
    pub(super) next: Token<'t>,
    /// The end offset of the previous token.
    end: u32,
    pub(super) depth: usize,
    pub(super) findings: Vec<Finding>,
    pub(super) imports: Vec<Import>,
    dangling_docs: Vec<Span>,
}

impl<'t> Cursor<'t> {
    pub(super) fn new(file: usize, text: &'t str) -> Self {
        let mut dangling_docs = Vec::new();
        let next = token::next(text, 0, &mut dangling_docs);
        Self { file, text, next, end: 0, depth: 0, findings: Vec::new(), imports: Vec::new(), dangling_docs }
    }

    pub(super) fn place(&self, span: Span) -> Place {
        Place { file: self.file, span }
    }

    pub(super) fn bump(&mut self) -> Token<'t> {
        let token = self.next;
        self.end = token.span.end;
        self.next = token::next(self.text, token.span.end as usize, &mut self.dangling_docs);
        token
    }

    /// The span from `start` to the end of the previous token.
    pub(super) fn span_from(&self, start: u32) -> Span {
        Span::new(start, self.end.max(start))
    }

    pub(super) fn is_symbol(&self, symbol: &str) -> bool {
        self.next.kind == Kind::Symbol && self.next.text == symbol
    }

    pub(super) fn is_word(&self, word: &str) -> bool {
        self.next.kind == Kind::Word && self.next.text == word
    }

    pub(super) fn eat(&mut self, symbol: &str) -> bool {
        let is_there = self.is_symbol(symbol);
        if is_there {
            self.bump();
        }
        is_there
    }

    pub(super) fn symbol(&mut self, symbol: &str, after: &str) -> Result<Token<'t>, SyntaxError> {
        if self.is_symbol(symbol) { Ok(self.bump()) } else { Err(self.expected(&format!("`{symbol}` {after}"), &[])) }
    }

    /// Parses an identifier, and removes its backticks.
    pub(super) fn name(&mut self, what: &str) -> Result<(String, Span), SyntaxError> {
        if self.next.kind != Kind::Word {
            return Err(self.expected(what, &[]));
        }
        let token = self.bump();
        Ok((token.text.replace('`', ""), token.span))
    }

    pub(super) fn string(&mut self, what: &str) -> Result<(String, Span), SyntaxError> {
        if self.next.kind != Kind::String {
            return Err(self.expected(what, &[]));
        }
        let token = self.bump();
        match literal::string(token.text) {
            Ok(text) => Ok((text, token.span)),
            Err(problem) => Err(self.syntax_error(token.span, format!("string with {problem}")).into()),
        }
    }

    pub(super) fn integer(&mut self, what: &str) -> Result<Json, SyntaxError> {
        if self.next.kind != Kind::Integer {
            return Err(self.expected(what, &[]));
        }
        let token = self.bump();
        let number = literal::integer(token.text)
            .ok_or_else(|| self.syntax_error(token.span, format!("`{}` is not a 64-bit integer", token.text)))?;
        Ok(Json { span: token.span, kind: JsonKind::Number(number.to_string().into()) })
    }

    /// Runs `read` one nesting level deeper, and enforces the depth limit.
    pub(super) fn nested<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, SyntaxError>,
    ) -> Result<T, SyntaxError> {
        if self.depth == super::MAX_DEPTH {
            let message = format!("Avro IDL nested deeper than {} levels", super::MAX_DEPTH);
            return Err(self.syntax_error(self.next.span, message).into());
        }
        self.depth += 1;
        let value = read(self);
        self.depth -= 1;
        value
    }

    /// The error for an unexpected token. It suggests one of `words` if the token looks like a misspelling.
    pub(super) fn expected(&self, what: &str, words: &[&str]) -> SyntaxError {
        let found = match self.next.kind {
            Kind::End => "the end of the text".to_owned(),
            Kind::Invalid(why) => why.to_owned(),
            _ => format!("`{}`", shortened(self.next.text)),
        };
        let finding = self.syntax_error(self.next.span, format!("not Avro IDL: expected {what}, found {found}"));
        let suggestion = (self.next.kind == Kind::Word).then_some(self.next.text);
        let suggestion = suggestion.and_then(|word| nearest(word, words.iter().copied()));
        Box::new(match suggestion {
            Some(suggestion) => finding.help(format!("did you mean `{suggestion}`?")),
            None => finding,
        })
    }

    pub(super) fn syntax_error(&self, span: Span, message: String) -> Finding {
        Finding::error("schema::not-idl", self.place(span), message)
            .label("parsing stopped here")
            .note("An `.avdl` file is Avro IDL: a namespace, imports and definitions of types, or one protocol.")
    }

    /// Reports documentation comments that are not attached to a declaration.
    pub(super) fn report_dangling_docs(&mut self) {
        for span in std::mem::take(&mut self.dangling_docs) {
            let finding = super::advice(self.place(span), "documentation comment is not attached to a declaration")
                .label("ignored, because another documentation comment follows")
                .help("begin it with `/*` and a space, or join it with the one that follows");
            self.findings.push(finding);
        }
    }

    pub(super) fn slice(&self, span: Span) -> &'t str {
        &self.text[span.range()]
    }
}

fn shortened(text: &str) -> &str {
    text.char_indices().nth(40).map_or(text, |(end, _)| &text[..end])
}
