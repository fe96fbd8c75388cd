//! Parses the tokens of a filter. Precedence, from lowest to highest: `||`, `&&`, comparisons, `!`.

use serde_json::Value;

use super::token::{Kind, Token, tokens};
use super::{Expression, Mistake, Operand, Operator, PARTS, Step};

/// How deep brackets and `!` may nest.
const DEPTH: usize = 64;

pub(super) fn parse(text: &str) -> Result<Expression, Mistake> {
    let mut parser = Parser { text, tokens: tokens(text)?, next: 0, depth: 0 };
    if parser.tokens.is_empty() {
        return Err(parser.mistake("the filter is empty"));
    }
    let expression = parser.either()?;
    match parser.tokens.get(parser.next) {
        None => Ok(expression),
        Some(Token { kind: Kind::Sign("="), .. }) => Err(parser.mistake("`=` is not a comparison: use `==`")),
        Some(Token { kind: Kind::Sign(")"), .. }) => Err(parser.mistake("unmatched `)`")),
        Some(_) => Err(parser.mistake("`&&` or `||` is missing")),
    }
}

struct Parser<'a> {
    text: &'a str,
    tokens: Vec<Token>,
    next: usize,
    depth: usize,
}

impl Parser<'_> {
    /// A mistake at the next piece, or at the end.
    fn mistake(&self, reason: impl Into<String>) -> Mistake {
        let at = self.tokens.get(self.next).map_or(self.text.len(), |token| token.at);
        Mistake { text: self.text.to_owned(), at, reason: reason.into() }
    }

    fn take(&mut self, sign: &str) -> bool {
        let is_next = matches!(self.tokens.get(self.next), Some(Token { kind: Kind::Sign(next), .. }) if *next == sign);
        self.next += usize::from(is_next);
        is_next
    }

    fn either(&mut self) -> Result<Expression, Mistake> {
        let mut left = self.both()?;
        while self.take("||") {
            left = Expression::Either(Box::new(left), Box::new(self.both()?));
        }
        Ok(left)
    }

    fn both(&mut self) -> Result<Expression, Mistake> {
        let mut left = self.single()?;
        while self.take("&&") {
            left = Expression::Both(Box::new(left), Box::new(self.single()?));
        }
        Ok(left)
    }

    fn single(&mut self) -> Result<Expression, Mistake> {
        self.depth += 1;
        if self.depth > DEPTH {
            return Err(self.mistake("the filter is nested too deeply"));
        }
        let expression = if self.take("!") {
            Expression::Not(Box::new(self.single()?))
        } else if self.take("(") {
            let inner = self.either()?;
            if !self.take(")") {
                return Err(self.mistake("a `)` is missing"));
            }
            inner
        } else {
            self.comparison()?
        };
        self.depth -= 1;
        Ok(expression)
    }

    fn comparison(&mut self) -> Result<Expression, Mistake> {
        let left = self.operand()?;
        let Some(operator) = self.operator() else { return Ok(Expression::Holds(left)) };
        Ok(Expression::Compare(left, operator, self.operand()?))
    }

    fn operator(&mut self) -> Option<Operator> {
        let operator = match &self.tokens.get(self.next)?.kind {
            Kind::Sign("==") => Operator::Equal,
            Kind::Sign("!=") => Operator::NotEqual,
            Kind::Sign("<") => Operator::Less,
            Kind::Sign("<=") => Operator::AtMost,
            Kind::Sign(">") => Operator::Greater,
            Kind::Sign(">=") => Operator::AtLeast,
            Kind::Word(word) if word == "contains" => Operator::Contains,
            Kind::Word(word) if word == "starts_with" => Operator::StartsWith,
            _ => return None,
        };
        self.next += 1;
        Some(operator)
    }

    fn operand(&mut self) -> Result<Operand, Mistake> {
        let operand = match self.tokens.get(self.next).map(|token| &token.kind) {
            Some(Kind::Literal(value)) => Operand::Literal(value.clone()),
            Some(Kind::Word(word)) if word == "null" => Operand::Literal(Value::Null),
            Some(Kind::Word(word)) if word == "true" || word == "false" => Operand::Literal((word == "true").into()),
            Some(Kind::Word(word)) if PARTS.contains(&word.as_str()) => return self.path(),
            Some(Kind::Word(word)) => {
                return Err(self.mistake(format!("`{word}` is not a part of a record: did you mean `value.{word}`?")));
            }
            Some(Kind::Sign(_)) | None => return Err(self.missing()),
        };
        self.next += 1;
        Ok(operand)
    }

    fn missing(&self) -> Mistake {
        let before = self.next.checked_sub(1).and_then(|before| self.tokens.get(before));
        match before.map(|token| &token.kind) {
            Some(Kind::Sign(sign)) => self.mistake(format!("a value is missing after `{sign}`")),
            Some(Kind::Word(word)) => self.mistake(format!("a value is missing after `{word}`")),
            _ => self.mistake("a value is missing"),
        }
    }

    /// A part of the record and the way into it: `.name`, `["name"]`, `[0]`.
    fn path(&mut self) -> Result<Operand, Mistake> {
        let mut steps = vec![self.name()?];
        loop {
            if self.take(".") {
                steps.push(self.name()?);
            } else if self.take("[") {
                steps.push(self.index()?);
                if !self.take("]") {
                    return Err(self.mistake("a `]` is missing"));
                }
            } else {
                return Ok(Operand::Path(steps));
            }
        }
    }

    fn name(&mut self) -> Result<Step, Mistake> {
        let Some(Token { kind: Kind::Word(name), .. }) = self.tokens.get(self.next) else {
            return Err(self.mistake("a field name is missing"));
        };
        let name = Step::Name(name.clone());
        self.next += 1;
        Ok(name)
    }

    fn index(&mut self) -> Result<Step, Mistake> {
        let step = match self.tokens.get(self.next).map(|token| &token.kind) {
            Some(Kind::Literal(Value::String(name))) => Some(Step::Name(name.clone())),
            Some(Kind::Literal(number)) => {
                number.as_u64().and_then(|index| usize::try_from(index).ok()).map(Step::Item)
            }
            _ => None,
        };
        let step = step.ok_or_else(|| self.mistake("an index or a quoted field name is missing"))?;
        self.next += 1;
        Ok(step)
    }
}
