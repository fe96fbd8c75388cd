//! Resolves the names in an expression of the syntax tree, and gives it a type.
//!
//! * `names`: columns, fields and subscripts. `literal`: literals and the names of types.
//! * `call`: the calls of all functions; `scalar`, `time` and `aggregate` have the built-in ones, `user` those of `functions`.

mod aggregate;
mod call;
mod literal;
mod names;
mod scalar;
mod time;
mod user;

use sqlparser::ast::{self, BinaryOperator, InTarget, UnaryOperator};

use super::cast::{Typed, assigned, cast, each, item_of};
use super::error::{Result, Span};
use super::expr::{Comparison, Expr, Order};
use super::kind::Kind;
use super::operator::{self, and, compare, is_null, not, or};
use super::parse::Query;
use super::plan::Plan;
use super::relation::{Column, Relation};
use crate::internal::typing::{ProcessorScope, Types};
pub(super) use time::{window, window_columns};

/// The limits of an expression, within which the Rust expression can be checked and compiled.
const MAX_DEPTH: usize = 64;
const MAX_SIZE: usize = 4_000;

/// Binds the expressions of one clause.
pub(super) struct Binder<'b> {
    pub(super) scope: &'b ProcessorScope<'b>,
    pub(super) query: &'b Query,
    pub(super) plan: &'b mut Plan,
    pub(super) relation: &'b Relation,
    /// The selected columns, which count if the input has none of their name.
    pub(super) aliases: &'b [Column],
    /// The clause, if it allows neither aggregate functions nor `ROW_NUMBER`.
    pub(super) forbidding: Option<&'static str>,
    /// The start of the `SELECT`, and then the text of the expression that has been bound so far.
    pub(super) at: Span,
    pub(super) depth: usize,
}

impl<'b> Binder<'b> {
    fn types(&self) -> &'b Types<'b> {
        self.scope.types
    }

    /// Binds a whole expression, which may be a key with fields. Also returns its place.
    pub(super) fn column(&mut self, syntax: &ast::Expr) -> Result<(Expr, Span)> {
        let outer = self.at;
        self.at = Span { end: outer.start, ..outer };
        let bound = self.any(syntax);
        let at = std::mem::replace(&mut self.at, outer);
        Ok((bound?, at))
    }

    /// Binds a whole expression that must be true or false.
    pub(super) fn predicate(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        let (value, at) = self.column(syntax)?;
        boolean(&value).map_err(|error| at.mistyped(error))
    }

    /// Binds an `ORDER BY`.
    pub(super) fn ordering(&mut self, items: &[ast::OrderByExpr]) -> Result<(Vec<Expr>, Vec<Order>)> {
        let mut ordering = (Vec::new(), Vec::new());
        for item in items {
            let is_descending = item.options.sort == Some(ast::OrderBySort::Desc);
            ordering.0.push(self.value(&item.expr)?);
            ordering
                .1
                .push(Order { is_descending, has_nulls_first: item.options.nulls_first.unwrap_or(is_descending) });
        }
        self.typed(operator::rank(&ordering.0, &ordering.1).map(|(rank, _)| rank))?;
        Ok(ordering)
    }

    fn value(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        Ok(operator::scalar(&self.any(syntax)?))
    }

    fn values<'e>(&mut self, syntax: impl IntoIterator<Item = &'e ast::Expr>) -> Result<Vec<Expr>> {
        syntax.into_iter().map(|syntax| self.value(syntax)).collect()
    }

    fn condition(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        let value = self.value(syntax)?;
        self.typed(boolean(&value))
    }

    fn any(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        let outer = self.at;
        self.at = Span { start: outer.end, end: outer.end };
        self.depth += 1;
        let bound = if self.depth > MAX_DEPTH { Err(outer.too_complex()) } else { self.expression(syntax) };
        self.depth -= 1;
        self.at = outer.to(self.at);
        bound
            .and_then(|it| if it.size > MAX_SIZE || it.depth > MAX_DEPTH { Err(self.at.too_complex()) } else { Ok(it) })
    }

    /// Adds a token to the text of the current expression.
    fn saw(&mut self, token: Span) {
        self.at = self.at.to(token);
    }

    fn typed(&self, result: Typed) -> Result<Expr> {
        result.map_err(|error| self.at.mistyped(error))
    }

    fn unsupported<T>(&self, keyword: &str, construct: &str, help: &str) -> Result<T> {
        Err(self.query.find(keyword, self.at).unsupported(construct, help))
    }

    fn expression(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        use ast::Expr as E;
        let negated = |is_negated: &bool, condition: Expr| if *is_negated { not(condition) } else { condition };
        match syntax {
            E::Nested(inner) => self.any(inner),
            E::Identifier(name) => self.path(std::slice::from_ref(name)),
            E::CompoundIdentifier(path) => self.path(path),
            E::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            E::Value(_) | E::TypedString(_) | E::Interval(_) | E::Array(_) => self.literal(syntax),
            E::Cast { kind, expr, data_type, format: None } => self.cast(expr, data_type, kind),
            E::Function(call) => self.call(call),
            E::BinaryOp { op: op @ (BinaryOperator::And | BinaryOperator::Or), .. } => {
                let operands = operands(syntax, op).into_iter().map(|it| self.condition(it)).collect::<Result<_>>()?;
                Ok(if *op == BinaryOperator::And { and(operands) } else { or(operands) })
            }
            E::BinaryOp { left, op, right } => self.binary(left, op, right),
            E::UnaryOp { op: UnaryOperator::Not, expr } => Ok(not(self.condition(expr)?)),
            E::UnaryOp { op: op @ (UnaryOperator::Minus | UnaryOperator::Plus), expr } => {
                let value = self.value(expr)?;
                let negative = self.typed(operator::negative(&value))?;
                Ok(if *op == UnaryOperator::Minus { negative } else { value })
            }
            E::IsNull(value) | E::IsUnknown(value) => Ok(is_null(&self.present(value)?)),
            E::IsNotNull(value) | E::IsNotUnknown(value) => Ok(operator::is_not_null(&self.present(value)?)),
            E::IsTrue(value) | E::IsNotTrue(value) | E::IsFalse(value) | E::IsNotFalse(value) => {
                let value = negated(&matches!(syntax, E::IsFalse(_) | E::IsNotFalse(_)), self.condition(value)?);
                let holds = self.typed(operator::coalesce(&[value, Expr::boolean(false)]))?;
                Ok(negated(&matches!(syntax, E::IsNotTrue(_) | E::IsNotFalse(_)), holds))
            }
            E::IsDistinctFrom(left, right) | E::IsNotDistinctFrom(left, right) => {
                let operands = self.values([&**left, right])?;
                let operands = operator::comparable(&operands).map_err(|error| self.at.mistyped(error))?;
                let is_same = Expr::call("({} == {})", [operands[0].optional(), operands[1].optional()], Kind::Boolean);
                Ok(negated(&matches!(syntax, E::IsDistinctFrom(..)), is_same))
            }
            E::Between { expr, negated: is_negated, low, high } => {
                let operands = self.values([&**expr, low, high])?;
                let low = self.typed(compare(&operands[0], Comparison::AtLeast, &operands[1]))?;
                Ok(negated(
                    is_negated,
                    and(vec![low, self.typed(compare(&operands[0], Comparison::AtMost, &operands[2]))?]),
                ))
            }
            E::In { expr, target: InTarget::List(list), negated: is_negated, .. } => {
                let (value, items) = (self.value(expr)?, self.values(list)?);
                self.check_no_null(list)?;
                Ok(negated(is_negated, self.typed(operator::is_in(&value, &items))?))
            }
            E::AnyOp { right, .. } | E::AllOp { right, .. } if matches!(**right, E::Subquery(_)) => self.any(right),
            E::AnyOp { left, compare_op, right, .. } => self.quantified((left, compare_op, right), |holds| holds),
            E::AllOp { left, compare_op, right } => Ok(not(self.quantified((left, compare_op, right), not)?)),
            E::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            E::Subquery(_) | E::Exists { .. } | E::In { .. } => {
                // The range may still be at the start of the enclosing `SELECT`.
                let inner = self.query.find("SELECT", Span { start: self.at.start + 1, ..self.at });
                let help =
                    "`JOIN` a subquery in `FROM`; for `NOT IN` and `NOT EXISTS`, use a `LEFT JOIN` and test for null";
                Err(inner.unsupported("a subquery in an expression", help))
            }
            E::Rollup(_) | E::Cube(_) | E::GroupingSets(_) => self.unsupported(
                "GROUP",
                "`ROLLUP`, `CUBE` or `GROUPING SETS`",
                "write a `UNION ALL` of one query for each grouping",
            ),
            _ => self.special_call(syntax),
        }
    }

    /// Binds the operand of `IS NULL`.
    fn present(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        let value = self.value(syntax)?;
        // The fields of a key are null together, if an outer join has found no row.
        Ok(value.args.iter().find(|part| value.kind == Kind::Row && part.is_nullable).unwrap_or(&value).clone())
    }

    /// Refuses `NULL` among the operands of a comparison. PostgreSQL accepts it, but it is always a mistake.
    fn check_no_null<'e>(&self, operands: impl IntoIterator<Item = &'e ast::Expr>) -> Result<()> {
        if operands.into_iter().any(|it| matches!(it, ast::Expr::Value(literal) if literal.value == ast::Value::Null)) {
            return Err(self
                .at
                .mistyped("a comparison with `NULL` is never true")
                .help("write `IS NULL` or `IS NOT NULL`"));
        }
        Ok(())
    }

    fn binary(&mut self, left: &ast::Expr, op: &BinaryOperator, right: &ast::Expr) -> Result<Expr> {
        use BinaryOperator as B;
        let syntax = [left, right];
        let (left, right) = (self.any(left)?, self.any(right)?);
        if let Some(comparison) = comparison(op) {
            self.check_no_null(syntax)?;
            return self.typed(compare(&left, comparison, &right));
        }
        let operands = [operator::scalar(&left), operator::scalar(&right)];
        let arithmetic = |sign| operator::arithmetic(&operands[0], sign, &operands[1]);
        let matches =
            |flags: &str| self.builtin("regexp_like", &[operands[0].clone(), operands[1].clone(), Expr::text(flags)]);
        match op {
            B::Plus => self.typed(arithmetic('+')),
            B::Minus => self.typed(arithmetic('-')),
            B::Multiply => self.typed(arithmetic('*')),
            B::Divide => self.typed(arithmetic('/')),
            B::Modulo => self.typed(arithmetic('%')),
            B::PGExp => self.builtin("power", &operands),
            B::StringConcat => {
                let texts = operands.iter().map(|it| self.typed(assigned(it, &Kind::Text))).collect::<Result<_>>()?;
                Ok(scalar::concatenated(texts))
            }
            B::PGRegexMatch => matches(""),
            B::PGRegexIMatch => matches("i"),
            B::PGRegexNotMatch => matches("").map(not),
            B::PGRegexNotIMatch => matches("i").map(not),
            B::Arrow => self.builtin("json_extract_path", &operands),
            B::LongArrow => self.builtin("json_extract_path_text", &operands),
            B::HashArrow | B::HashLongArrow => {
                Err(self.at.unsupported(&format!("the operator `{op}`"), "write each step, as in `doc->'a'->>'b'`"))
            }
            _ => Err(self
                .at
                .unsupported(&format!("the operator `{op}`"), "compute it in one of the processor's `functions`")),
        }
    }

    /// Whether a comparison with any item of an array gives a result that passes `test`.
    fn quantified(
        &mut self,
        (left, op, array): (&ast::Expr, &BinaryOperator, &ast::Expr),
        test: fn(Expr) -> Expr,
    ) -> Result<Expr> {
        let (left, array) = (self.value(left)?, self.value(array)?);
        let comparison = comparison(op).ok_or_else(|| self.at.mistyped(format!("`{op}` is not a comparison")))?;
        let holds = self.typed(item_of(self.types(), &array).and_then(|item| compare(&left, comparison, &item)))?;
        let any = Expr::partial("sql::any({})", [each(&array, test(holds.clone()).optional())], Kind::Boolean);
        Ok(if holds.is_nullable || array.is_nullable { any } else { any.required() })
    }

    fn case(
        &mut self,
        operand: Option<&ast::Expr>,
        whens: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
    ) -> Result<Expr> {
        let (operand, mut branches) = (operand.map(|operand| self.value(operand)).transpose()?, Vec::new());
        for ast::CaseWhen { condition, result } in whens {
            let condition = match &operand {
                Some(operand) => {
                    self.value(condition).and_then(|it| self.typed(compare(operand, Comparison::Equal, &it)))?
                }
                None => self.condition(condition)?,
            };
            branches.push((condition, self.value(result)?));
        }
        let otherwise = otherwise.map_or(Ok(Expr::null(Kind::Null)), |otherwise| self.value(otherwise))?;
        self.typed(operator::case(branches, otherwise).map_err(|error| format!("the results of `CASE`: {error}")))
    }
}

/// The operands of a chain of one operator. The chain may be far longer than an expression may be deep.
pub(super) fn operands<'e>(syntax: &'e ast::Expr, operator: &BinaryOperator) -> Vec<&'e ast::Expr> {
    let (mut open, mut operands) = (vec![syntax], Vec::new());
    while let Some(part) = open.pop() {
        match part {
            ast::Expr::BinaryOp { left, op, right } if op == operator => open.extend([&**right, &**left]),
            ast::Expr::Nested(inner) => open.push(inner),
            _ => operands.push(part),
        }
    }
    operands
}

fn boolean(value: &Expr) -> Typed {
    if value.kind == Kind::Boolean || value.kind == Kind::Null || value.as_text().is_some() {
        return cast(value, &Kind::Boolean);
    }
    Err(format!("a condition must be boolean, not {}", value.kind))
}

fn comparison(op: &BinaryOperator) -> Option<Comparison> {
    Some(match op {
        BinaryOperator::Eq => Comparison::Equal,
        BinaryOperator::NotEq => Comparison::NotEqual,
        BinaryOperator::Lt => Comparison::Less,
        BinaryOperator::LtEq => Comparison::AtMost,
        BinaryOperator::Gt => Comparison::Greater,
        BinaryOperator::GtEq => Comparison::AtLeast,
        _ => return None,
    })
}
