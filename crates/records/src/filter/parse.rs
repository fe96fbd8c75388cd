//! Parses the tokens of a filter. Precedence, from lowest to highest: `||`, `&&`, `!`, comparisons.

use serde_json::Value;

use super::token::{Kind, Token, tokens};
use super::{Expression, Operand, Operator, PARTS, Step, SyntaxError};

/// The maximum nesting depth of parentheses and `!`.
const MAX_DEPTH: usize = 64;

pub(super) fn parse(text: &str) -> Result<Expression, SyntaxError> {
    let mut parser = Parser { text, tokens: tokens(text)?, next: 0, depth: 0 };
    if parser.tokens.is_empty() {
        return Err(parser.error("the filter is empty"));
    }
    let expression = parser.or()?;
    match parser.tokens.get(parser.next) {
        None => Ok(expression),
        Some(Token { kind: Kind::Symbol("="), .. }) => Err(parser.error("`=` is not a comparison: use `==`")),
        Some(Token { kind: Kind::Symbol(")"), .. }) => Err(parser.error("unmatched `)`")),
        Some(_) => Err(parser.error("`&&` or `||` is missing")),
    }
}

struct Parser<'a> {
    text: &'a str,
    tokens: Vec<Token>,
    next: usize,
    depth: usize,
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
        let mut left = self.and()?;
        while self.take("||") {
            left = Expression::Or(Box::new(left), Box::new(self.and()?));
        }
        Ok(left)
    }

    fn and(&mut self) -> Result<Expression, SyntaxError> {
        let mut left = self.unary()?;
        while self.take("&&") {
            left = Expression::And(Box::new(left), Box::new(self.unary()?));
        }
        Ok(left)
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
        let left = self.operand()?;
        let Some(operator) = self.operator() else { return Ok(Expression::IsTrue(left)) };
        Ok(Expression::Compare(left, operator, self.operand()?))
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
            Some(Kind::Word(word)) if word == "null" => Operand::Literal(Value::Null),
            Some(Kind::Word(word)) if word == "true" || word == "false" => Operand::Literal((word == "true").into()),
            Some(Kind::Word(word)) if PARTS.contains(&word.as_str()) => return self.path(),
            Some(Kind::Word(word)) => {
                return Err(self.error(format!("`{word}` is not a part of a record: did you mean `value.{word}`?")));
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
    fn path(&mut self) -> Result<Operand, SyntaxError> {
        let mut steps = vec![self.name()?];
        loop {
            if self.take(".") {
                steps.push(self.name()?);
            } else if self.take("[") {
                steps.push(self.index()?);
                if !self.take("]") {
                    return Err(self.error("a `]` is missing"));
                }
            } else {
                return Ok(Operand::Path(steps));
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
            Some(Kind::Literal(Value::String(name))) => Some(Step::Name(name.clone())),
            Some(Kind::Literal(number)) => {
                number.as_u64().and_then(|index| usize::try_from(index).ok()).map(Step::Item)
            }
            _ => None,
        };
        let step = step.ok_or_else(|| self.error("an index or a quoted field name is missing"))?;
        self.next += 1;
        Ok(step)
    }
}
