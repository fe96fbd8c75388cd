//! Writes an expression as Rust.
//!
//! Where a null makes the whole result null, the code has a `?`. A closure ends the effect of that `?` wherever the null
//! itself is needed, so `coalesce(a + 1, 0)` is `(|| Some(sql::add(a?, 1)))().unwrap_or_else(|| 0)`.
//!
//! * `code`: a piece of Rust, and its conversions; `read`: variables and fields.

mod code;
mod read;

use code::Code;
use read::Stored;

use super::expr::{Bound, Call, Expr, Literal, Op, Root, Side};
use super::kind::Kind;
use crate::internal::typing::Types;

/// The Rust code, or why there is none.
type Written<T = Code> = Result<T, String>;

/// Writes the expressions of one stage.
#[derive(Clone)]
pub(super) struct Writer<'w> {
    types: &'w Types<'w>,
    /// The Rust names of the fields of the stage's input, which hide variables.
    fields: &'w [String],
    /// The record whose fields are read, unless it is that input.
    record: Option<Stored>,
}

impl<'w> Writer<'w> {
    pub(super) fn new(types: &'w Types<'w>, fields: &'w [String]) -> Self {
        Self { types, fields, record: None }
    }

    /// The value, which is an `Option` if it can be null.
    pub(super) fn value(&self, value: &Expr) -> Written<String> {
        let code = self.code(value)?;
        Ok(if value.is_nullable { code.option().text } else { code.text })
    }

    /// A `bool` that is false for a null.
    pub(super) fn condition(&self, condition: &Expr) -> Written<String> {
        Ok(self.is_true(condition)?.text)
    }

    fn is_true(&self, condition: &Expr) -> Written {
        if let Op::And | Op::Or = condition.op {
            let operands = condition.args.iter().map(|operand| Ok(self.is_true(operand)?.atom()));
            let operator = if condition.op == Op::And { " && " } else { " || " };
            return Ok(Code::compound(operands.collect::<Written<Vec<_>>>()?.join(operator)));
        }
        let code = self.code(condition)?;
        Ok(if condition.is_nullable { Code::compound(format!("{} == Some(true)", code.option().atom())) } else { code })
    }

    fn code(&self, value: &Expr) -> Written {
        let arguments = &value.args[..];
        let first = || self.code(&arguments[0]);
        Ok(match &value.op {
            Op::Literal(literal) => self::literal(literal, &value.kind),
            Op::Variable(_, storage) | Op::Member(_, storage) | Op::Element(storage) | Op::OnlyItem(storage) => {
                self.load(&self.stored(value)?, storage)
            }
            Op::Copy => self.copy(&arguments[0])?,
            Op::Within(root) => self.within(*root, arguments)?,
            Op::Call(_, Call::Owned) => first()?.owned(),
            Op::Call(template, call) => Code { is_optional: *call == Call::Partial, ..self.call(template, arguments)? },
            Op::Compare(comparison) => {
                Code { is_atom: false, ..self.call(&format!("{{}} {} {{}}", comparison.in_rust()), arguments)? }
            }
            Op::Not if arguments[0].op == Op::IsNull => {
                Code::new(format!("{}.is_some()", self.code(&arguments[0].args[0])?.option().atom()))
            }
            Op::Not => Code { is_atom: false, ..self.call("!{}", arguments)? },
            Op::Quotient => {
                self.call(&format!("sql::quotient({{}}, {{}}, {})", value.kind.scale().unwrap_or(0)), arguments)?
            }
            Op::Optional => {
                let option = first()?.option();
                Code::new(if arguments[0].kind == Kind::Text { option.borrowed_text() } else { option }.atom())
            }
            Op::Required => {
                let option = first()?.option();
                Code { is_borrowed: option.is_borrowed, ..Code::new(format!("sql::required({})", option.text)) }
            }
            Op::IsNull => Code::new(format!("{}.is_none()", first()?.option().atom())),
            Op::Each => {
                // Text that is computed for an item cannot be borrowed.
                let item = match &arguments[1] {
                    item if item.op == Op::Optional => self.code(&item.args[0])?.closure_body(),
                    item => self.code(item)?.text,
                };
                first()?.present().method(&format!("iter().map(|{}| {item})", read::ITEM)).by_value()
            }
            Op::And | Op::Or if value.is_nullable => {
                let operands = arguments.iter().map(|it| Ok(format!("&|| {}", self.code(it)?.closure_body())));
                let (name, operands) =
                    (if value.op == Op::And { "and" } else { "or" }, operands.collect::<Written<Vec<_>>>()?);
                Code { is_optional: true, ..Code::new(format!("sql::{name}(&[{}])", operands.join(", "))) }
            }
            Op::And | Op::Or => self.is_true(value)?,
            Op::Case => self.case(value)?,
            Op::Coalesce => self.coalesce(value)?,
            Op::Window(bound, window @ super::expr::Window::Regular { offset, .. })
                if let Some(size) = window.tumbling() =>
            {
                let start = format!("sql::bin({size}, {{}}, {offset})");
                let template = match bound {
                    Bound::Start => start,
                    Bound::End => format!("sql::add({start}, {size})"),
                    Bound::Time => format!("sql::add({start}, {})", size - 1000),
                };
                self.call(&template, arguments)?
            }
            Op::Window(..) => return Err("the bounds of these windows exist only after `GROUP BY`".to_owned()),
            Op::Row(_) => return Err("a key with several fields is no value; use its fields".to_owned()),
            Op::RowNumber(_) | Op::Aggregate(_) | Op::Output(..) => {
                return Err("an aggregate function or a row number cannot be used here; use a subquery".to_owned());
            }
        })
    }

    /// Fills the placeholders of a template with values that are not null.
    fn call(&self, template: &str, arguments: &[Expr]) -> Written {
        let (mut pieces, mut exits) = (template.split("{}"), false);
        let mut text = pieces.next().unwrap_or_default().to_owned();
        for (argument, after) in arguments.iter().zip(pieces) {
            let code = self.code(argument)?.present();
            let code = if argument.kind == Kind::Text { code.borrowed_text() } else { code };
            let is_enclosed =
                (text.ends_with(['(', '[']) || text.ends_with(", ")) && after.starts_with([')', ']', ',']);
            exits |= code.exits;
            text += &if is_enclosed { code.text } else { code.atom() };
            text += after;
        }
        Ok(Code { exits, ..Code::new(text) })
    }

    fn within(&self, root: Root, arguments: &[Expr]) -> Written {
        let of = |record| Self { record, ..self.clone() };
        let side = |side| if side == Side::Left { "event" } else { "other" };
        match root {
            Root::Side(Side::Left) => of(None).code(&arguments[0]),
            Root::Side(Side::Right) => of(Some(Stored::variable("other"))).code(&arguments[0]),
            Root::Record => of(Some(self.container(&arguments[1])?)).code(&arguments[0]),
            Root::OptionalSide(own) => {
                let (name, value) = (side(own), of(Some(Stored::variable(side(own)))).code(&arguments[0])?.option());
                let guard = arguments.get(1).map(|guard| self.condition(guard)).transpose()?;
                let guard = guard.map_or_default(|guard| format!(" if {guard}"));
                let text = format!("match {name} {{ Some({name}){guard} => {}, _ => None }}", value.text);
                Ok(Code { text, is_atom: false, ..value })
            }
        }
    }

    /// Values that have one Rust type, apart from nulls.
    fn alike<'e>(&self, values: impl Iterator<Item = &'e Expr>, kind: &Kind) -> Written<Vec<Code>> {
        let codes = values.map(|value| self.code(value)).collect::<Written<Vec<Code>>>()?;
        let stays_borrowed = kind.is_scalar() && codes.iter().all(|code| code.is_borrowed);
        Ok(if stays_borrowed { codes } else { codes.into_iter().map(Code::owned).collect() })
    }

    fn case(&self, case: &Expr) -> Written {
        let results = self.alike(case.args.chunks(2).filter_map(<[Expr]>::last), &case.kind)?;
        let is_borrowed = results[0].is_borrowed;
        let results: Vec<String> =
            results.into_iter().map(|it| if case.is_nullable { it.option() } else { it }.text).collect();
        let conditions = case
            .args
            .as_chunks::<2>()
            .0
            .iter()
            .map(|branch| self.is_true(&branch[0]))
            .collect::<Written<Vec<Code>>>()?;
        let text = if let ([condition], [then, otherwise]) = (&conditions[..], &results[..]) {
            format!("if {} {{ {then} }} else {{ {otherwise} }}", condition.text)
        } else {
            // Unlike `else if`, the arms of a `match` do not nest.
            let guards = conditions.iter().map(|condition| format!(" if {}", condition.atom())).chain([String::new()]);
            let arms: Vec<String> =
                guards.zip(results).map(|(guard, result)| format!("_{guard} => {result}")).collect();
            format!("match () {{ {} }}", arms.join(", "))
        };
        Ok(Code { is_optional: case.is_nullable, is_borrowed, ..Code::compound(text) })
    }

    fn coalesce(&self, call: &Expr) -> Written {
        let values = self.alike(call.args.iter(), &call.kind)?.into_iter().zip(&call.args);
        let otherwise = |first: Code, (code, value): (Code, &Expr)| {
            let (method, text) =
                if value.is_nullable { ("or_else", code.closure_body()) } else { ("unwrap_or_else", code.text) };
            Code { is_optional: value.is_nullable, ..first.option().method(&format!("{method}(|| {text})")) }
        };
        let mut values = values;
        let first = values.next().ok_or("`coalesce` needs an argument")?.0;
        Ok(values.fold(first, otherwise))
    }
}

fn literal(literal: &Literal, kind: &Kind) -> Code {
    let float = if *kind == Kind::Real { "f32" } else { "f64" };
    let text = match literal {
        Literal::Null => match kind {
            Kind::Boolean => "None::<bool>".to_owned(),
            Kind::Integer => "None::<i32>".to_owned(),
            Kind::Numeric(_) => "None::<sql::AnyDecimal>".to_owned(),
            Kind::Real | Kind::Double => format!("None::<{float}>"),
            Kind::Null | Kind::Text => "None::<&str>".to_owned(),
            Kind::Bytes => "None::<&[u8]>".to_owned(),
            Kind::Interval => "None::<sql::Interval>".to_owned(),
            Kind::Composite(_) | Kind::Row => "None".to_owned(),
            Kind::BigInt | Kind::Whole | Kind::Date | Kind::Time | Kind::Timestamp(_) => "None::<i64>".to_owned(),
        },
        Literal::Boolean(value) => value.to_string(),
        Literal::Integer(value) if *kind == Kind::Integer => format!("{value}_i32"),
        Literal::Integer(value) => format!("{value}_i64"),
        Literal::Decimal(value) => format!("sql::dec!({value})"),
        Literal::Float(bits) => match f64::from_bits(*bits) {
            value if value.is_finite() => format!("{value:?}_{float}"),
            value if value.is_nan() => format!("{float}::NAN"),
            value => format!("{float}::{}INFINITY", if value < 0.0 { "NEG_" } else { "" }),
        },
        Literal::Text(text) => format!("{text:?}"),
        Literal::Interval { months, micros } => format!("sql::interval({months}, {micros})"),
        Literal::EmptyArray if *kind == Kind::Bytes => r#""".as_bytes()"#.to_owned(),
        Literal::EmptyArray => "Vec::new()".to_owned(),
    };
    let (is_optional, is_borrowed) = (*literal == Literal::Null, matches!(kind, Kind::Null | Kind::Text | Kind::Bytes));
    Code { is_optional, is_borrowed, is_atom: !text.starts_with('-'), ..Code::new(text) }
}
