//! Parses the tokens of a filter. Precedence, from lowest to highest: `||`, `&&`, `!`, comparisons.

use super::explain::mismatch;
use super::moment::Moment;
use super::subject::{lower_case, time};
use super::token::{Kind, Token, tokens};
use super::{Expression, Filter, Literal, Operand, Operator, Part, Root, Step, SyntaxError};
use crate::datum::Datum;

/// The maximum nesting depth of parentheses and `!`.
const MAX_DEPTH: usize = 64;

/// The timestamp that an error shows as an example.
const EXAMPLE_TIME: i64 = 1_772_357_400_000;

/// Parses a condition. Anything that is not one, and was not meant as one, is text to search for.
pub(super) fn parse(text: &str) -> Result<Filter, SyntaxError> {
    condition(text).or_else(|mut error| {
        let text = text.trim();
        let first_word = text.trim_start_matches(['!', '(', ' ']).split(['.', '[']).next().and_then(Root::named);
        let has_operator = text.contains(['=', '<', '>'])
            || ["&&", "||", " contains", " starts_with"].iter().any(|operator| text.contains(operator));
        if text.is_empty() || first_word.is_some() || has_operator {
            if has_operator && !super::PARTS.iter().any(|part| text.contains(part)) {
                error.reason += " (to search for text, put it in quotes)";
            }
            return Err(error);
        }
        Ok(Filter { expression: Expression::Search(Literal::Text(lower_case(text))), paths: Vec::new() })
    })
}

/// The bytes that a quoted string, a UUID or `0x…` stands for.
pub fn literal_bytes(text: &str) -> Option<Vec<u8>> {
    if let Ok(uuid) = text.parse::<codec::Uuid>() {
        return Some(uuid.to_bytes().into());
    }
    match <[Token; 1]>::try_from(tokens(text).ok()?).ok()? {
        [Token { kind: Kind::Literal(Literal::Bytes(bytes)), .. }] => Some(bytes),
        [Token { kind: Kind::Literal(Literal::Text(string)), .. }] if text.starts_with('"') => Some(string.into()),
        _ => None,
    }
}

fn condition(text: &str) -> Result<Filter, SyntaxError> {
    let mut parser = Parser { text, tokens: tokens(text)?, next: 0, depth: 0, paths: Vec::new() };
    if parser.tokens.is_empty() {
        return Err(parser.error("the filter is empty"));
    }
    let expression = parser.or()?;
    match parser.tokens.get(parser.next) {
        None => Ok(Filter { expression, paths: parser.paths }),
        Some(Token { kind: Kind::Symbol(")"), .. }) => Err(parser.error("unmatched `)`")),
        Some(_) => Err(parser.error("`&&` or `||` is missing")),
    }
}

struct Parser<'a> {
    text: &'a str,
    tokens: Vec<Token>,
    next: usize,
    depth: usize,
    paths: Vec<Part>,
}

impl Parser<'_> {
    /// Creates an error at the next token, or at the end of the input.
    fn error(&self, reason: impl Into<String>) -> SyntaxError {
        let at = self.tokens.get(self.next).map_or(self.text.len(), |token| token.at);
        SyntaxError { text: self.text.to_owned(), at, reason: reason.into() }
    }

    fn take(&mut self, symbol: &str) -> bool {
        let is_next =
            matches!(self.tokens.get(self.next), Some(Token { kind: Kind::Symbol(next), .. }) if *next == symbol);
        self.next += usize::from(is_next);
        is_next
    }

    fn or(&mut self) -> Result<Expression, SyntaxError> {
        self.list("||", Self::and, Expression::Or)
    }

    fn and(&mut self) -> Result<Expression, SyntaxError> {
        self.list("&&", Self::unary, Expression::And)
    }

    fn list(
        &mut self,
        separator: &str,
        term: fn(&mut Self) -> Result<Expression, SyntaxError>,
        combine: fn(Vec<Expression>) -> Expression,
    ) -> Result<Expression, SyntaxError> {
        let mut terms = vec![term(self)?];
        while self.take(separator) {
            terms.push(term(self)?);
        }
        Ok(if terms.len() == 1 { terms.remove(0) } else { combine(terms) })
    }

    fn unary(&mut self) -> Result<Expression, SyntaxError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.error("the filter is nested too deeply"));
        }
        let expression = if self.take("!") {
            Expression::Not(Box::new(self.unary()?))
        } else if self.take("(") {
            let inner = self.or()?;
            if !self.take(")") {
                return Err(self.error("a `)` is missing"));
            }
            inner
        } else {
            self.comparison()?
        };
        self.depth -= 1;
        Ok(expression)
    }

    fn comparison(&mut self) -> Result<Expression, SyntaxError> {
        let start = self.next;
        let left = self.operand()?;
        if matches!(self.tokens.get(self.next), Some(Token { kind: Kind::Symbol("="), .. })) {
            return Err(self.error("`=` is not a comparison: use `==`"));
        }
        let (operator, right) = match (self.operator(), &left) {
            (Some(operator), _) => (operator, self.operand()?),
            (None, Operand::Path(_) | Operand::Literal(Literal::Boolean(_))) => {
                (Operator::Equal, Operand::Literal(Literal::Boolean(true)))
            }
            (None, Operand::Literal(Literal::Text(text))) if text.contains(':') && Moment::parse(text).is_some() => {
                // A time alone also finds the records with that timestamp, and with fields that display it with a `T`.
                self.paths.push(Part { root: Root::Timestamp, steps: Vec::new() });
                let spellings = [text.clone(), text.replacen(' ', "T", 1)];
                let mut terms = Vec::from(spellings.map(|text| Expression::Search(Literal::Text(lower_case(&text)))));
                terms.push(Expression::Compare(Operand::Path(self.paths.len() - 1), Operator::Equal, left));
                return Ok(Expression::Or(terms));
            }
            (None, Operand::Literal(literal)) => {
                return Ok(Expression::Search(match literal {
                    Literal::Text(text) | Literal::Number(text) => Literal::Text(lower_case(text)),
                    Literal::Null => Literal::Text("null".to_owned()),
                    bytes => bytes.clone(),
                }));
            }
        };
        if let Some(reason) = self.type_error(&left, operator, &right) {
            self.next = start;
            return Err(self.error(reason));
        }
        Ok(Expression::Compare(left, operator, right))
    }

    /// Why a comparison fits no record, as far as its types are known without one.
    fn type_error(&self, left: &Operand, operator: Operator, right: &Operand) -> Option<String> {
        let is_unordered = |operand| matches!(operand, &Operand::Literal(Literal::Null | Literal::Boolean(_)));
        if operator.is_ordering() && (is_unordered(left) || is_unordered(right)) {
            return Some("null, `true` and `false` have no order: use `==` or `!=`".to_owned());
        }
        let is_headers = matches!(left, Operand::Path(index) if self.paths[*index] == Part { root: Root::Headers, steps: Vec::new() });
        if is_headers && operator != Operator::Contains && *right != Operand::Literal(Literal::Null) {
            return Some(r#"`headers` needs a name, as in `headers.trace` or `headers["trace-id"]`"#.to_owned());
        }
        let (left_value, right_value) = (self.example(left)?, self.example(right)?);
        let fits = operator.apply(&left_value, &right_value, &|millis| millis).is_some();
        (!fits).then(|| mismatch(&self.paths, [(left, &left_value), (right, &right_value)], operator))
    }

    /// A value of the operand's type, if that is the same in all records.
    fn example<'o>(&self, operand: &'o Operand) -> Option<Datum<'o>> {
        match operand {
            Operand::Literal(literal) => Some(literal.datum()),
            Operand::Path(index) => match self.paths[*index].root {
                Root::Partition | Root::Offset => Some(Datum::Integer(0)),
                Root::Timestamp => Some(time(Some(EXAMPLE_TIME))),
                _ => None,
            },
        }
    }

    fn operator(&mut self) -> Option<Operator> {
        let operator = match &self.tokens.get(self.next)?.kind {
            Kind::Symbol("==") => Operator::Equal,
            Kind::Symbol("!=") => Operator::NotEqual,
            Kind::Symbol("<") => Operator::Less,
            Kind::Symbol("<=") => Operator::LessOrEqual,
            Kind::Symbol(">") => Operator::Greater,
            Kind::Symbol(">=") => Operator::GreaterOrEqual,
            Kind::Word(word) if word == "contains" => Operator::Contains,
            Kind::Word(word) if word == "starts_with" => Operator::StartsWith,
            _ => return None,
        };
        self.next += 1;
        Some(operator)
    }

    fn operand(&mut self) -> Result<Operand, SyntaxError> {
        let operand = match self.tokens.get(self.next).map(|token| &token.kind) {
            Some(Kind::Literal(value)) => Operand::Literal(value.clone()),
            Some(Kind::Word(word)) if word == "null" => Operand::Literal(Literal::Null),
            Some(Kind::Word(word)) if word == "true" || word == "false" => {
                Operand::Literal(Literal::Boolean(word == "true"))
            }
            Some(Kind::Word(word)) => {
                let unknown =
                    || self.error(format!("`{word}` is not a part of a record: did you mean `value.{word}`?"));
                let root = Root::named(word).ok_or_else(unknown)?;
                return self.path(root);
            }
            Some(Kind::Symbol(_)) | None => return Err(self.missing()),
        };
        self.next += 1;
        Ok(operand)
    }

    fn missing(&self) -> SyntaxError {
        let before = self.next.checked_sub(1).and_then(|before| self.tokens.get(before));
        match before.map(|token| &token.kind) {
            Some(Kind::Symbol(symbol)) => self.error(format!("a value is missing after `{symbol}`")),
            Some(Kind::Word(word)) => self.error(format!("a value is missing after `{word}`")),
            _ => self.error("a value is missing"),
        }
    }

    /// Parses a path: a part of the record, followed by any number of `.name`, `["name"]` and `[0]`.
    fn path(&mut self, root: Root) -> Result<Operand, SyntaxError> {
        self.next += 1;
        let mut steps = Vec::new();
        let has_steps = matches!(self.tokens.get(self.next), Some(Token { kind: Kind::Symbol("." | "["), .. }));
        if has_steps && matches!(root, Root::Partition | Root::Offset | Root::Timestamp) {
            return Err(self.error(format!("`{}` has no fields", root.name())));
        }
        loop {
            if self.take(".") {
                steps.push(self.name()?);
            } else if self.take("[") {
                steps.push(self.index()?);
                if !self.take("]") {
                    return Err(self.error("a `]` is missing"));
                }
            } else {
                self.paths.push(Part { root, steps });
                return Ok(Operand::Path(self.paths.len() - 1));
            }
        }
    }

    fn name(&mut self) -> Result<Step, SyntaxError> {
        let Some(Token { kind: Kind::Word(name), .. }) = self.tokens.get(self.next) else {
            return Err(self.error("a field name is missing"));
        };
        let name = Step::Name(name.clone());
        self.next += 1;
        Ok(name)
    }

    fn index(&mut self) -> Result<Step, SyntaxError> {
        let step = match self.tokens.get(self.next).map(|token| &token.kind) {
            Some(Kind::Literal(Literal::Text(name))) => Some(Step::Name(name.clone())),
            Some(Kind::Literal(Literal::Number(index))) => index.parse().ok().map(Step::Item),
            _ => None,
        };
        let step = step.ok_or_else(|| self.error("an index or a quoted field name is missing"))?;
        self.next += 1;
        Ok(step)
    }
}
