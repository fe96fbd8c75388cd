//! The operators of SQL, with the result types of PostgreSQL.

use codec::sql::DAY;
use schema::avro::Logical;

use super::cast::{DEFAULT_SCALE, Typed, cast, check_symbol, unified};
use super::expr::{Call, Comparison, Expr, Literal, Op, Order};
use super::kind::Kind;
use crate::internal::typing::Type;

/// The scale to which a product is rounded, unless an operand has a larger one. It leaves 14 digits before the point.
const MAX_PRODUCT_SCALE: u32 = 24;

/// `+`, `-`, `*`, `/` or `%`.
pub(super) fn arithmetic(left: &Expr, sign: char, right: &Expr) -> Typed {
    let hint = if sign == '+' && left.kind == Kind::Text { "; `||` concatenates strings" } else { "" };
    let refused = || format!("operator `{sign}` does not exist for {} and {}{hint}", left.kind, right.kind);
    let is_time = |value: &Expr| value.kind.is_point_in_time() || matches!(value.kind, Kind::Time | Kind::Interval);
    if is_time(left) || is_time(right) {
        return time_arithmetic(left, sign, right)?.ok_or_else(refused);
    }
    let operands = unified(&[left.clone(), right.clone()]).ok().filter(|operands| operands[0].kind.is_number());
    let operands = operands.ok_or_else(refused)?;
    let kind = operands[0].kind.clone();
    let scale = |at: usize| [left, right][at].kind.scale().or(kind.scale()).unwrap_or(0);
    let largest = scale(0).max(scale(1));
    // An operand keeps its scale, so that a quotient is not rounded again.
    let decimal = |at: usize| cast([left, right][at], &Kind::Numeric(scale(at)));
    Ok(match (sign, &kind) {
        ('+', _) => Expr::strict(Op::Call("sql::add({}, {})".into(), Call::Sum), operands, kind),
        ('-', _) => Expr::strict(Op::Call("sql::sub({}, {})".into(), Call::Difference), operands, kind),
        ('*', Kind::Numeric(_)) if scale(0) + scale(1) > largest.max(MAX_PRODUCT_SCALE) => {
            let scale = largest.max(MAX_PRODUCT_SCALE);
            Expr::call(format!("sql::product({{}}, {{}}, {scale})"), [decimal(0)?, decimal(1)?], Kind::Numeric(scale))
        }
        ('*', Kind::Numeric(_)) => {
            Expr::call("sql::mul({}, {})", [decimal(0)?, decimal(1)?], Kind::Numeric(scale(0) + scale(1)))
        }
        ('*', _) => Expr::call("sql::mul({}, {})", operands, kind),
        ('/', Kind::Numeric(_) | Kind::Whole) => {
            Expr::strict(Op::Quotient, vec![decimal(0)?, decimal(1)?], Kind::Numeric(largest.max(DEFAULT_SCALE)))
        }
        ('/', _) => Expr::call("sql::div({}, {})", operands, kind),
        _ => Expr::call("sql::rem({}, {})", operands, kind),
    })
}

/// `None` if the operator does not exist for these types.
fn time_arithmetic(left: &Expr, sign: char, right: &Expr) -> Result<Option<Expr>, String> {
    let meaning = if sign == '+' { Call::Sum } else { Call::Difference };
    let linear = |template: &str, kind| {
        Expr::strict(Op::Call(template.into(), meaning), vec![left.clone(), right.clone()], kind)
    };
    let factor = |number: &Expr| cast(number, &Kind::Numeric(number.kind.scale().unwrap_or(DEFAULT_SCALE)));
    Ok(Some(match (&left.kind, sign, &right.kind) {
        (_, '+' | '-', Kind::Text | Kind::Null) if right.as_literal().is_some() => {
            let time = cast(right, &left.kind).ok().filter(|_| sign == '-');
            return time_arithmetic(left, sign, &time.map_or_else(|| cast(right, &Kind::Interval), Ok)?);
        }
        (Kind::Date | Kind::Timestamp(_), '+' | '-', Kind::Interval) => {
            let is_in_millis =
                matches!(right.as_literal(), Some(Literal::Interval { micros, .. }) if micros % 1000 == 0);
            let has_millis =
                matches!(left.kind, Kind::Timestamp(Logical::TimestampMillis | Logical::LocalTimestampMillis));
            let kind = if is_in_millis && has_millis { left.kind.clone() } else { left.kind.in_micros() };
            linear(if sign == '+' { "sql::shift({}, {})" } else { "sql::shift({}, {}.negated())" }, kind)
        }
        (Kind::Interval, '+' | '-', Kind::Interval) => {
            linear(if sign == '+' { "{}.plus({})" } else { "{}.plus({}.negated())" }, Kind::Interval)
        }
        (Kind::Date, '+' | '-', days) if days.is_integer() => {
            let template = format!("sql::{}({{}}, sql::mul({{}}, {DAY}))", if sign == '+' { "add" } else { "sub" });
            Expr::call(template, [left.clone(), cast(right, &Kind::BigInt)?], Kind::Date)
        }
        (Kind::Date, '-', Kind::Date) => Expr::call(
            "sql::narrow::<i32, _>(sql::sub({}, {}) / sql::DAY)",
            [left.clone(), right.clone()],
            Kind::Integer,
        ),
        (Kind::Date | Kind::Timestamp(_), '-', Kind::Date | Kind::Timestamp(_)) | (Kind::Time, '-', Kind::Time) => {
            linear("sql::interval(0, sql::sub({}, {}))", Kind::Interval)
        }
        (Kind::Interval, '*', number) if number.is_number() => {
            Expr::call("{}.times({})", [left.clone(), factor(right)?], Kind::Interval)
        }
        (Kind::Interval, '/', number) if number.is_number() => {
            return time_arithmetic(
                left,
                '*',
                &arithmetic(&cast(&Expr::long(1), &Kind::Whole)?, '/', &factor(right)?)?,
            );
        }
        (number, '*', Kind::Interval) if number.is_number() => return time_arithmetic(right, sign, left),
        (Kind::Interval | Kind::Integer | Kind::BigInt, '+', Kind::Date | Kind::Timestamp(_)) => {
            return time_arithmetic(right, sign, left);
        }
        _ => return Ok(None),
    }))
}

pub(super) fn negative(value: &Expr) -> Typed {
    let literal = match (value.as_literal(), value.as_integer()) {
        (_, Some(number)) => number.checked_neg().filter(|_| number != i64::from(i32::MIN)).map(Literal::Integer),
        (Some(Literal::Decimal(number)), _) => Some(Literal::Decimal(-*number)),
        (Some(Literal::Interval { months, micros }), _) => Some(Literal::Interval { months: -months, micros: -micros }),
        _ => None,
    };
    match (literal, &value.kind) {
        (Some(literal), kind) => Ok(Expr::literal(literal, kind.clone())),
        (_, Kind::Interval) => Ok(Expr::call("{}.negated()", [value.clone()], Kind::Interval)),
        (_, kind) if kind.is_number() => Ok(Expr::call("sql::neg({})", [value.clone()], kind.clone())),
        (_, kind) => Err(format!("operator `-` does not exist for {kind}")),
    }
}

/// Values of one type that Rust compares as SQL does.
pub(super) fn comparable(values: &[Expr]) -> Result<Vec<Expr>, String> {
    for storage in values.iter().filter_map(Expr::storage) {
        values.iter().try_for_each(|value| check_symbol(value, storage))?;
    }
    let values =
        unified(values).map_err(|error| error.replace("do not match", "cannot be compared without a `CAST`"))?;
    values.iter().map(ordered).collect()
}

fn ordered(value: &Expr) -> Typed {
    match &value.kind {
        kind if kind.is_float() => Ok(Expr::call("sql::ordered({})", [cast(value, &Kind::Double)?], Kind::BigInt)),
        kind if kind.is_scalar() => Ok(value.clone()),
        kind => Err(format!("values of type {kind} cannot be compared; use their fields or items")),
    }
}

/// A value whose bytes and hash are the same for all equal values.
pub(super) fn canonical(value: &Expr) -> Typed {
    match &value.kind {
        Kind::Numeric(scale) => Ok(Expr::call(
            format!("sql::fixed::<{scale}>({{}})"),
            [value.clone()],
            Kind::Composite(Type::decimal(*scale)),
        )),
        Kind::Interval => canonical(&Expr::call("{}.seconds()", [value.clone()], Kind::Numeric(6))),
        Kind::Null => canonical(&cast(value, &Kind::Text)?),
        // The result outlives the expression, so it cannot borrow text that was computed.
        Kind::Text if !value.is_read() => Ok(value.owned(Kind::Composite(Type::String))),
        _ => ordered(value),
    }
}

/// Several values as one string key.
pub(super) fn key_text(parts: &[Expr]) -> Typed {
    let text = |part: &Expr| match &part.kind {
        Kind::Numeric(_) => Ok(Expr::call("sql::text({})", [canonical(part)?], Kind::Text).optional()),
        _ => cast(part, &Kind::Text).map(|text| text.optional()),
    };
    let texts = parts.iter().map(text).collect::<Result<Vec<_>, String>>()?;
    Ok(Expr::call(format!("sql::key_text([{}])", placeholders(parts.len())), texts, Kind::Text))
}

/// The rank by which `min_by` finds the first row of an `ORDER BY`, or else `max_by`, and whether it is the latter.
pub(super) fn rank(values: &[Expr], orders: &[Order]) -> Result<(Expr, bool), String> {
    let is_largest_first = orders.first().is_some_and(|order| order.is_descending);
    let any = || Kind::Composite(Type::Unknown);
    let mut parts = Vec::new();
    for (value, order) in values.iter().zip(orders) {
        let mut part = canonical(value)?;
        if part.is_nullable {
            let name = if order.has_nulls_first == order.is_descending { "nulls_last" } else { "nulls_first" };
            part = Expr::call(format!("sql::{name}({{}})"), [part.optional()], any());
        }
        let is_reversed = order.is_descending != is_largest_first;
        parts.push(if is_reversed { Expr::call("std::cmp::Reverse({})", [part], any()) } else { part });
    }
    let rank = parts.into_iter().rev().reduce(|rest, part| Expr::call("({}, {})", [part, rest], any()));
    Ok((rank.unwrap_or_else(|| Expr::long(0)), is_largest_first))
}

pub(super) fn compare(left: &Expr, comparison: Comparison, right: &Expr) -> Typed {
    if let (Op::Row(_), Op::Row(_), Comparison::Equal) = (&left.op, &right.op, comparison)
        && left.args.len() == right.args.len()
    {
        let parts = left.args.iter().zip(&right.args).map(|(left, right)| compare(left, comparison, right));
        return Ok(and(parts.collect::<Result<_, _>>()?));
    }
    if let Some((left, right)) = left.as_integer().zip(right.as_integer()) {
        return Ok(Expr::boolean(match comparison {
            Comparison::Equal => left == right,
            Comparison::NotEqual => left != right,
            Comparison::Less => left < right,
            Comparison::AtMost => left <= right,
            Comparison::Greater => left > right,
            Comparison::AtLeast => left >= right,
        }));
    }
    Ok(Expr::strict(Op::Compare(comparison), comparable(&[scalar(left), scalar(right)])?, Kind::Boolean))
}

/// The only field of a key that has one; any other value itself.
pub(super) fn scalar(value: &Expr) -> Expr {
    if let (Op::Row(_), [only]) = (&value.op, &value.args[..]) { only.clone() } else { value.clone() }
}

pub(super) fn and(conditions: Vec<Expr>) -> Expr {
    let mut conditions: Vec<Expr> = conditions.into_iter().flat_map(|condition| condition.conjuncts()).collect();
    if conditions.len() > 1 {
        Expr::strict(Op::And, conditions, Kind::Boolean)
    } else {
        conditions.pop().unwrap_or_else(|| Expr::boolean(true))
    }
}

pub(super) fn or(mut conditions: Vec<Expr>) -> Expr {
    if conditions.len() > 1 {
        Expr::strict(Op::Or, conditions, Kind::Boolean)
    } else {
        conditions.pop().unwrap_or_else(|| Expr::boolean(false))
    }
}

pub(super) fn not(condition: Expr) -> Expr {
    match condition.as_literal() {
        Some(Literal::Boolean(value)) => Expr::boolean(!value),
        _ => Expr::strict(Op::Not, vec![condition], Kind::Boolean),
    }
}

pub(super) fn is_null(value: &Expr) -> Expr {
    if !value.is_nullable || value.as_literal().is_some() {
        return Expr::boolean(value.is_nullable);
    }
    Expr::new(Op::IsNull, vec![value.clone()], Kind::Boolean, false)
}

pub(super) fn is_not_null(value: &Expr) -> Expr {
    not(is_null(value))
}

/// `IN` with a list of values.
pub(super) fn is_in(value: &Expr, list: &[Expr]) -> Typed {
    if list.is_empty() || list.iter().any(|item| item.as_literal().is_none_or(|literal| *literal == Literal::Null)) {
        return Ok(or(list.iter().map(|item| compare(value, Comparison::Equal, item)).collect::<Result<_, _>>()?));
    }
    let operands = comparable(&[list, std::slice::from_ref(value)].concat())?;
    Ok(Expr::call(format!("[{}].contains(&{{}})", placeholders(list.len())), operands, Kind::Boolean))
}

/// `CASE`, with pairs of a condition and its result.
pub(super) fn case(branches: Vec<(Expr, Expr)>, otherwise: Expr) -> Typed {
    let (conditions, mut results): (Vec<Expr>, Vec<Expr>) = branches.into_iter().unzip();
    results.push(otherwise);
    let mut results = unified(&results)?;
    let (kind, is_nullable) = (results[0].kind.clone(), results.iter().any(|result| result.is_nullable));
    let otherwise = results.pop();
    let branches = conditions.into_iter().zip(results).flat_map(<[Expr; 2]>::from);
    Ok(Expr::new(Op::Case, branches.chain(otherwise).collect(), kind, is_nullable))
}

pub(super) fn coalesce(values: &[Expr]) -> Typed {
    let mut values = unified(values)?;
    values.truncate(values.iter().position(|value| !value.is_nullable).map_or(values.len(), |last| last + 1));
    match &values[..] {
        [] => Err("`coalesce` needs an argument".to_owned()),
        [only] => Ok(only.clone()),
        [.., last] => Ok(Expr::new(Op::Coalesce, values.clone(), last.kind.clone(), last.is_nullable)),
    }
}

/// The placeholders of a call for this many arguments.
pub(super) fn placeholders(count: usize) -> String {
    vec!["{}"; count].join(", ")
}
