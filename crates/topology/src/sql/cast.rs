//! Converts values: by `CAST`, to a common type, and to the type of a field.
//!
//! A literal is converted at once, so that a wrong one is an error of the query and not of each record.

use codec::AnyDecimal;
use codec::sql::{self as runtime, DAY, SECOND};
use schema::avro::Logical;

use super::expr::{Call, Expr, Literal, Op, Variable};
use super::kind::{Encoding, Kind, Storage};
use crate::internal::typing::{Type, Types};

/// The scale of a quotient, and of a cast to `numeric` that names none.
pub(super) const DEFAULT_SCALE: u32 = 16;

/// An expression, or why there is none.
pub(super) type Typed = Result<Expr, String>;

/// What a cast does with a value that it cannot convert.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnFailure {
    Fail,
    Null,
}

impl OnFailure {
    /// A call that returns the runtime's `Cast`.
    pub(super) fn call(self, template: &str, value: Expr, kind: Kind) -> Expr {
        match self {
            Self::Fail => Expr::call(format!("{template}.or_fail()"), [value], kind),
            Self::Null => Expr::partial(format!("{template}.or_null()"), [value], kind),
        }
    }
}

pub(super) fn cast(value: &Expr, to: &Kind) -> Typed {
    cast_with(value, to, OnFailure::Fail)
}

pub(super) fn cast_with(value: &Expr, to: &Kind, on_failure: OnFailure) -> Typed {
    if value.kind == *to {
        return Ok(value.clone());
    }
    match value.as_literal().and_then(|literal| fold(literal, &value.kind, to)) {
        Some(Ok(literal)) => return Ok(Expr::literal(literal, to.clone())),
        Some(Err(_)) if on_failure == OnFailure::Null => return Ok(Expr::null(to.clone())),
        Some(Err(error)) => return Err(error),
        None => {}
    }
    let call = |template: &str| Expr::call(template, [value.clone()], to.clone());
    let widen =
        |template: &str| Expr::strict(Op::Call(template.into(), Call::Widening), vec![value.clone()], to.clone());
    let attempt = |template: &str| on_failure.call(template, value.clone(), to.clone());
    let of_double =
        |template: &str| Ok::<_, String>(on_failure.call(template, cast(value, &Kind::Double)?, to.clone()));
    let integer = if *to == Kind::Integer { "i32" } else { "i64" };
    Ok(match (&value.kind, to) {
        (_, Kind::Text) => return to_text(value, on_failure),
        (Kind::Numeric(_), Kind::Numeric(scale)) if value.op == Op::Quotient => rounded(value, *scale),
        (Kind::Numeric(_), Kind::Double) if value.op == Op::Quotient => {
            Expr::call("sql::ratio({}, {})", value.args.clone(), Kind::Double)
        }
        (Kind::Numeric(_), _) if value.op == Op::Quotient && to.is_integer() => {
            return cast_with(&rounded(value, 0), to, on_failure);
        }
        (Kind::Numeric(from), Kind::Numeric(scale)) if scale < from => rounded(value, *scale),
        (Kind::Numeric(_), Kind::Numeric(_))
        | (Kind::BigInt | Kind::Whole, Kind::BigInt | Kind::Whole)
        | (Kind::Date | Kind::Timestamp(_), Kind::Timestamp(_)) => widen("{}"),
        (Kind::Integer, Kind::BigInt | Kind::Whole) => widen("i64::from({})"),
        (Kind::Integer | Kind::BigInt | Kind::Whole, Kind::Numeric(_)) => widen("sql::numeric({})"),
        (Kind::Integer | Kind::Real, Kind::Double) => call("f64::from({})"),
        (Kind::BigInt | Kind::Whole, Kind::Double) => call("sql::integer_to_double({})"),
        (Kind::Numeric(_), Kind::Double) => call("{}.to_f64()"),
        (from, Kind::Real) if from.is_number() || *from == Kind::Text => {
            on_failure.call("sql::to_real({})", cast_with(value, &Kind::Double, on_failure)?, Kind::Real)
        }
        (Kind::Real, Kind::Numeric(scale)) => of_double(&format!("sql::float_to_numeric({{}}, 6, {scale})"))?,
        (Kind::Double, Kind::Numeric(scale)) => attempt(&format!("sql::float_to_numeric({{}}, 15, {scale})")),
        (Kind::Real | Kind::Double, _) if to.is_integer() => {
            of_double(&format!("sql::float_to_integer::<{integer}>({{}})"))?
        }
        (from, _) if from.is_number() && to.is_integer() => attempt(&format!("sql::to_integer::<{integer}>({{}})")),
        (Kind::Boolean, _) if to.is_integer() => call(&format!("{integer}::from({{}})")),
        (Kind::Integer | Kind::BigInt, Kind::Boolean) => call("({} != 0)"),
        (Kind::Timestamp(_), Kind::Date) => call("sql::bin(sql::DAY, {}, 0)"),
        (Kind::Timestamp(_), Kind::Time) => call("i64::rem_euclid({}, sql::DAY)"),
        (Kind::Text, _) if to.is_integer() => attempt(&format!("sql::parse_integer::<{integer}>({{}})")),
        (Kind::Text, Kind::Numeric(scale)) => attempt(&format!("sql::parse_numeric({{}}, {scale})")),
        (Kind::Text, Kind::Double) => attempt("sql::parse_double({})"),
        (Kind::Text, Kind::Boolean) => attempt("sql::parse_boolean({})"),
        (Kind::Text, Kind::Date) => attempt("sql::parse_date({})"),
        (Kind::Text, Kind::Time) => attempt("sql::parse_time_of_day({})"),
        (Kind::Text, Kind::Timestamp(_)) if to.is_instant() => attempt("sql::parse_timestamptz({})"),
        (Kind::Text, Kind::Timestamp(_)) => attempt("sql::parse_timestamp({})"),
        (from, _) => return Err(format!("{from} cannot be cast to {to}{}", advice(from, to))),
    })
}

/// How to convert between times and numbers, if that is the mistake.
pub(super) fn advice(from: &Kind, to: &Kind) -> &'static str {
    match () {
        () if from.is_number() && to.is_point_in_time() => "; `to_timestamp(millis / 1000.0)` converts a number",
        () if to.is_number() && (from.is_point_in_time() || *from == Kind::Interval) => {
            "; `EXTRACT(EPOCH FROM ...)` gives its seconds"
        }
        () => "",
    }
}

/// A decimal with this scale. A quotient is rounded straight to it, and is then a number like any other.
pub(super) fn rounded(value: &Expr, scale: u32) -> Expr {
    if value.op == Op::Quotient {
        return Expr::call(format!("sql::quotient({{}}, {{}}, {scale})"), value.args.clone(), Kind::Numeric(scale));
    }
    Expr::call(format!("sql::round({{}}, {scale})"), [value.clone()], Kind::Numeric(scale))
}

fn to_text(value: &Expr, on_failure: OnFailure) -> Typed {
    let template = match &value.kind {
        Kind::Boolean | Kind::Integer | Kind::BigInt | Kind::Whole | Kind::Numeric(_) => "sql::text({})",
        Kind::Real => "sql::float_text({}, 6)",
        Kind::Double => "sql::float_text({}, 15)",
        Kind::Date => "sql::date_text({})",
        Kind::Time => "sql::time_text({})",
        time if time.is_instant() => r#"sql::timestamp_text({}, "+00")"#,
        Kind::Timestamp(_) => r#"sql::timestamp_text({}, "")"#,
        Kind::Bytes => return Ok(on_failure.call("sql::from_utf8({})", value.clone(), Kind::Text)),
        other => return Err(format!("{other} cannot be cast to text")),
    };
    Ok(Expr::call(template, [value.clone()], Kind::Text))
}

/// Converts a literal; `None` if that is left to the service.
fn fold(literal: &Literal, from: &Kind, to: &Kind) -> Option<Result<Literal, String>> {
    let float = |number: f64| Literal::Float(number.to_bits());
    Some(match (literal, to) {
        (Literal::Null, _) => Ok(Literal::Null),
        (Literal::Integer(_), _) if !from.is_integer() => return None,
        (Literal::Integer(value), Kind::BigInt | Kind::Whole) => Ok(Literal::Integer(*value)),
        (Literal::Integer(value), Kind::Numeric(_)) => Ok(Literal::Decimal((*value).into())),
        (Literal::Integer(value), Kind::Double) => Ok(float(runtime::integer_to_double(*value))),
        (Literal::Decimal(value), Kind::Numeric(scale)) if value.scale() <= *scale => Ok(literal.clone()),
        (Literal::Decimal(value), Kind::Double) => Ok(float(value.to_f64())),
        (Literal::Text(text), Kind::Integer) => {
            runtime::parse_integer::<i32>(text).0.map(|it| Literal::Integer(it.into()))
        }
        (Literal::Text(text), Kind::BigInt | Kind::Whole) => runtime::parse_integer(text).0.map(Literal::Integer),
        (Literal::Text(text), Kind::Numeric(scale)) => runtime::parse_numeric(text, *scale).0.map(Literal::Decimal),
        (Literal::Text(text), Kind::Double) => runtime::parse_double(text).0.map(float),
        (Literal::Text(text), Kind::Boolean) => runtime::parse_boolean(text).0.map(Literal::Boolean),
        (Literal::Text(text), Kind::Date) => runtime::parse_date(text).0.map(Literal::Integer),
        (Literal::Text(text), Kind::Time) => runtime::parse_time_of_day(text).0.map(Literal::Integer),
        (Literal::Text(text), _) if to.is_instant() => runtime::parse_timestamptz(text).0.map(Literal::Integer),
        (Literal::Text(text), Kind::Timestamp(_)) => runtime::parse_timestamp(text).0.map(Literal::Integer),
        (Literal::Text(text), Kind::Interval) => {
            parse_interval(text).ok_or_else(|| format!("{text:?} is not an interval such as '1 hour 30 minutes'"))
        }
        _ => return None,
    })
}

/// Parses pairs of an amount and a unit, and a time such as `01:30:00`.
fn parse_interval(text: &str) -> Option<Literal> {
    let (mut months, mut micros, text) = (0_i128, 0_i128, text.to_lowercase());
    let mut rest = Some(text.trim()).filter(|text| !text.is_empty())?;
    while !rest.is_empty() {
        let (amount, tail) =
            rest.split_at(rest.find(|it: char| it.is_whitespace() || it.is_alphabetic()).unwrap_or(rest.len()));
        if amount.contains(':') {
            (micros, rest) = (micros + i128::from(runtime::parse_time_of_day(amount).or_null()?), tail.trim_start());
            continue;
        }
        let tail = tail.trim_start();
        let (unit, tail) = tail.split_at(tail.find(|it: char| !it.is_alphabetic()).unwrap_or(tail.len()));
        let (unit_months, unit_micros) = match if unit.len() > 2 { unit.trim_end_matches('s') } else { unit } {
            "year" | "y" => (12, 0),
            "quarter" => (3, 0),
            "month" | "mon" => (1, 0),
            "week" | "w" => (0, 7 * DAY),
            "day" | "d" => (0, DAY),
            "hour" | "hr" | "h" => (0, 3600 * SECOND),
            "minute" | "min" | "m" => (0, 60 * SECOND),
            "second" | "sec" | "s" | "" => (0, SECOND),
            "millisecond" | "ms" => (0, 1000),
            "microsecond" | "us" => (0, 1),
            _ => return None,
        };
        let amount = runtime::parse_numeric(amount, 6).or_null().filter(|amount| amount.abs() < i64::MAX)?;
        let times = |unit: i64| Some(amount * unit).filter(|it| it.round(0) == *it).map(|it| it.round(0).unscaled());
        (months, micros, rest) = (months + times(unit_months)?, micros + times(unit_micros)?, tail.trim_start());
    }
    // Sums and differences of a few intervals cannot overflow.
    let micros = i64::try_from(micros).ok().filter(|micros| micros.abs() < i64::MAX >> 8)?;
    Some(Literal::Interval { months: i16::try_from(months).ok()?.into(), micros })
}

/// Casts values to one type. A string literal takes the type of the others.
pub(super) fn unified(values: &[Expr]) -> Result<Vec<Expr>, String> {
    let mut kind = Kind::Null;
    for value in values.iter().filter(|value| value.as_text().is_none()) {
        kind = kind.common(&value.kind).ok_or_else(|| format!("{kind} and {} do not match", value.kind))?;
    }
    let written = values.iter().filter_map(|value| runtime::parse_numeric(value.as_text()?, 38).or_null());
    let kind = match kind {
        Kind::Null => Kind::Text,
        Kind::Numeric(scale) => Kind::Numeric(written.map(AnyDecimal::scale).fold(scale, u32::max)),
        kind => kind,
    };
    values.iter().map(|value| cast(value, &kind)).collect()
}

/// Refuses a literal that an enum does not have.
pub(super) fn check_symbol(value: &Expr, storage: &Storage) -> Result<(), String> {
    match value.as_text().zip(storage.symbols()) {
        Some((text, symbols)) if !symbols.contains(&text) => {
            Err(format!("the enum has no value '{text}'; it has '{}'", symbols[..symbols.len().min(12)].join("', '")))
        }
        _ => Ok(()),
    }
}

/// Converts a value as an `INSERT` does: between numbers, between times, to text, and from a literal.
pub(super) fn assigned(value: &Expr, to: &Kind) -> Typed {
    let from = &value.kind;
    let is_allowed = from == to
        || value.as_literal().is_some_and(|literal| matches!(literal, Literal::Null | Literal::Text(_)))
        || (from.is_number() && to.is_number())
        || (from.is_point_in_time() && to.is_point_in_time())
        || (from.is_scalar() && *to == Kind::Text);
    if is_allowed {
        cast(value, to)
    } else {
        Err(format!("{from} does not convert to {to} by itself{}", advice(from, to)))
    }
}

/// A value in the Rust type of a field. It stays nullable if it was, and text may stay borrowed.
pub(super) fn stored(types: &Types<'_>, value: &Expr, field: &Storage) -> Typed {
    let target = field.value.not_null();
    let of_field = |template: String, value: Expr| Expr::call(template, [value], Kind::Composite(target.clone()));
    if let Op::Within(_) | Op::Required = value.op {
        let inner = stored(types, &value.args[0], field)?;
        let (kind, args) = (inner.kind.clone(), [inner].into_iter().chain(value.args[1..].iter().cloned()));
        return Ok(Expr::new(value.op.clone(), args.collect(), kind, value.is_nullable));
    }
    if *target != Type::String && value.storage().is_some_and(|own| own.is_like(field)) {
        return Ok(Expr::strict(Op::Copy, vec![value.clone()], Kind::Composite(target.clone())));
    }
    check_symbol(value, field)?;
    let converted = || assigned(value, &field.kind());
    Ok(match (&field.encoding, target, &value.kind) {
        (Encoding::Numbered(_), _, kind) if kind.is_integer() => cast(value, &Kind::Integer)?,
        (Encoding::Numbered(symbols), ..) => {
            let arms: String = symbols.iter().map(|(number, name)| format!("{name:?} => {number}_i32, ")).collect();
            of_field(format!("(match {{}} {{ {arms}__text => sql::unknown_symbol(__text) }})"), converted()?)
        }
        (Encoding::Symbols(_), ..) => of_field("sql::parse({})".into(), converted()?),
        (Encoding::ProtobufTime, ..) => of_field("sql::system_time({}).into()".into(), converted()?),
        (_, Type::Logical(Logical::Uuid), _) => of_field("sql::parse::<sql::Uuid>({})".into(), converted()?),
        (_, Type::Logical(Logical::Decimal { scale, .. }), _) => {
            of_field(format!("sql::fixed::<{scale}>({{}})"), converted()?)
        }
        (_, Type::Logical(logical), _) => {
            of_field(format!("sql::time_field::<sql::{}>({{}})", time_type(*logical)), converted()?)
        }
        (_, Type::Unsigned(name), _) => of_field(format!("sql::narrow::<{name}, _>({{}})"), converted()?),
        (_, Type::Bytes, Kind::Text) => of_field("{}.as_bytes().to_vec()".into(), value.clone()),
        (_, Type::Bytes, _) => of_field("{}.to_vec()".into(), converted()?),
        (_, Type::Vec(item), Kind::Composite(own @ Type::Vec(_))) if own != target => {
            let item = owned(types, &item_of(types, value)?, &Storage::of(types, (**item).clone()))?;
            of_field("{}.collect::<Vec<_>>()".into(), each(value, item))
        }
        (_, _, Kind::Composite(own)) if !Storage::plain(own.clone()).is_like(field) => {
            return Err(format!("its {} is not of the field's type; select its parts", value.kind));
        }
        (_, _, Kind::Composite(_)) => value.clone(),
        _ => converted()?,
    })
}

/// As [`stored`], as a value of exactly that type, which is not null even if it is an `Option`.
pub(super) fn owned(types: &Types<'_>, value: &Expr, field: &Storage) -> Typed {
    let value = stored(types, value, field)?;
    let is_text = value.kind == Kind::Text;
    let value = if is_text { value.owned(Kind::Composite(Type::String)) } else { value };
    Ok(if field.is_nullable() { value.optional() } else { value.required() })
}

/// The current item of an array, for [`each`].
pub(super) fn item_of(types: &Types<'_>, array: &Expr) -> Typed {
    let item = array.kind.item().ok_or_else(|| format!("{} is not an array", array.kind))?;
    Ok(Expr::variable(Variable::Item, Storage::of(types, item.clone())))
}

/// An iterator with a value for each item of an array.
pub(super) fn each(array: &Expr, value: Expr) -> Expr {
    Expr::new(Op::Each, vec![array.clone(), value], Kind::Composite(Type::Unknown), array.is_nullable)
}

/// The Rust name of a date or time type.
fn time_type(logical: Logical) -> &'static str {
    match logical {
        Logical::Date => "Date",
        Logical::TimeMillis => "TimeMillis",
        Logical::TimeMicros => "TimeMicros",
        Logical::TimestampMillis => "TimestampMillis",
        Logical::TimestampNanos => "TimestampNanos",
        Logical::LocalTimestampMillis => "LocalTimestampMillis",
        Logical::LocalTimestampMicros => "LocalTimestampMicros",
        Logical::LocalTimestampNanos => "LocalTimestampNanos",
        _ => "TimestampMicros",
    }
}
