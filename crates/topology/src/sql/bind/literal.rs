//! Binds literals, and casts to the types that a query names.

use codec::sql as runtime;
use sqlparser::ast::{self, CastKind, CharacterLength, DataType, ExactNumberInfo, TimezoneInfo, Value};

use super::Binder;
use crate::sql::cast::{DEFAULT_SCALE, OnFailure, cast, cast_with, owned, rounded, unified};
use crate::sql::error::Result;
use crate::sql::expr::{Expr, Literal, Op};
use crate::sql::kind::{Kind, Storage};
use crate::sql::operator::{arithmetic, placeholders};
use crate::sql::parse::bytes;

const MAX_PRECISION: u32 = 38;

impl Binder<'_> {
    pub(super) fn literal(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        match syntax {
            ast::Expr::Value(value) => self.constant(value),
            ast::Expr::TypedString(typed) => {
                let text = self.constant(&typed.value)?;
                self.converted(&text, &typed.data_type, OnFailure::Fail)
            }
            ast::Expr::Interval(interval) if interval.last_field.is_none() => {
                let amount = self.value(&interval.value)?;
                let unit = interval.leading_field.as_ref().map_or_default(ToString::to_string);
                let parsed = |amount: &str| cast(&Expr::text(format!("{amount} {unit}")), &Kind::Interval);
                self.typed(match (amount.as_text(), amount.as_integer()) {
                    (Some(text), _) => parsed(text),
                    (_, Some(number)) => parsed(&number.to_string()),
                    _ => parsed("1").and_then(|unit| arithmetic(&unit, '*', &amount)),
                })
            }
            ast::Expr::Array(array) => {
                let items = self.values(&array.elem)?;
                let items =
                    unified(&items).map_err(|error| self.at.mistyped(format!("the items of an array: {error}")))?;
                let kind = items.first().map_or(Kind::Text, |item| item.kind.clone());
                let storage = Storage::for_kind(&kind, items.iter().any(|item| item.is_nullable));
                let storage = storage.filter(|_| kind.is_scalar() && !items.is_empty());
                let storage = storage.ok_or_else(|| self.at.mistyped("`ARRAY` needs numbers, text or times"))?;
                let items = items
                    .iter()
                    .map(|item| self.typed(owned(self.types(), item, &storage)))
                    .collect::<Result<Vec<_>>>()?;
                Ok(Expr::call(
                    format!("Vec::from([{}])", placeholders(items.len())),
                    items,
                    Kind::Composite(storage.value.list()),
                ))
            }
            _ => self.unsupported(
                "INTERVAL",
                "an interval with `TO`",
                "write its units, as in `INTERVAL '1 day 2 hours'`",
            ),
        }
    }

    fn constant(&mut self, value: &ast::ValueWithSpan) -> Result<Expr> {
        self.saw(bytes(value.span));
        Ok(match &value.value {
            Value::Null => Expr::null(Kind::Null),
            Value::Boolean(value) => Expr::boolean(*value),
            Value::SingleQuotedString(text) | Value::EscapedStringLiteral(text) => Expr::text(text),
            Value::DollarQuotedString(text) => Expr::text(&text.value),
            Value::Number(digits, _) => {
                let digits = digits.replace('_', "");
                let decimal = || {
                    runtime::parse_numeric(&digits, MAX_PRECISION + 1)
                        .or_null()
                        .filter(|it| it.scale() <= MAX_PRECISION)
                };
                match (digits.parse::<i64>(), decimal()) {
                    (Ok(number), _) if i32::try_from(number).is_ok() => {
                        Expr::literal(Literal::Integer(number), Kind::Integer)
                    }
                    (Ok(number), _) => Expr::long(number),
                    (_, Some(number)) => Expr::literal(Literal::Decimal(number), Kind::Numeric(number.scale())),
                    _ => self.typed(cast(&Expr::text(digits), &Kind::Double))?,
                }
            }
            Value::Placeholder(_) => {
                return Err(self.at.unsupported("a parameter", "declare a setting, and write `settings.NAME`"));
            }
            _ => return Err(self.at.unsupported("this kind of literal", "write text in single quotes")),
        })
    }

    pub(super) fn cast(&mut self, value: &ast::Expr, to: &DataType, kind: &CastKind) -> Result<Expr> {
        let value = self.value(value)?;
        let on_failure =
            if matches!(kind, CastKind::TryCast | CastKind::SafeCast) { OnFailure::Null } else { OnFailure::Fail };
        self.converted(&value, to, on_failure)
    }

    fn converted(&self, value: &Expr, to: &DataType, on_failure: OnFailure) -> Result<Expr> {
        use DataType as T;
        let cast = |kind: Kind| self.typed(cast_with(value, &kind, on_failure));
        match to {
            T::Bool | T::Boolean => cast(Kind::Boolean),
            T::SmallInt(_) | T::Int2(_) => {
                let small = on_failure.call("sql::to_integer::<i16>({})", cast(Kind::BigInt)?, Kind::Integer);
                Ok(Expr::call("i32::from({})", [small], Kind::Integer))
            }
            T::Int(_) | T::Integer(_) | T::Int4(_) => cast(Kind::Integer),
            T::BigInt(_) | T::Int8(_) => cast(Kind::BigInt),
            T::Real | T::Float4 => cast(Kind::Real),
            T::Double(_) | T::DoublePrecision | T::Float8 | T::Float(ExactNumberInfo::None) => cast(Kind::Double),
            T::Numeric(digits) | T::Decimal(digits) | T::Dec(digits) => self.to_numeric(value, digits, on_failure),
            T::Varchar(Some(CharacterLength::IntegerLength { length, .. }))
            | T::CharacterVarying(Some(CharacterLength::IntegerLength { length, .. })) => {
                self.builtin("left", &[cast(Kind::Text)?, Expr::long(i64::try_from(*length).unwrap_or(i64::MAX))])
            }
            T::Text | T::String(_) | T::Varchar(_) | T::CharacterVarying(_) => cast(Kind::Text),
            T::JSON | T::JSONB if value.kind == Kind::Text => Ok(value.clone()),
            T::Date => cast(Kind::Date),
            T::Time(None, TimezoneInfo::None | TimezoneInfo::WithoutTimeZone) => cast(Kind::Time),
            T::Interval { fields: None, .. } => cast(Kind::Interval),
            T::Timestamp(digits, zone) => {
                let kind = if matches!(zone, TimezoneInfo::WithTimeZone | TimezoneInfo::Tz) { Kind::INSTANT } else { Kind::LOCAL };
                let Some(unit @ 10..) = digits.map(|digits| 10_i64.pow(6 - digits.min(6) as u32)) else { return cast(kind) };
                Ok(Expr::call(format!("sql::bin({unit}, sql::add({{}}, {}), 0)", unit / 2), [cast(kind.clone())?], kind))
            }
            _ => Err(self.at.unsupported(
                &format!("a cast to `{to}`"),
                "cast to `integer`, `bigint`, `numeric`, `double precision`, `text`, `boolean`, `date`, `time` or `timestamp`",
            )),
        }
    }

    fn to_numeric(&self, value: &Expr, digits: &ExactNumberInfo, on_failure: OnFailure) -> Result<Expr> {
        let (precision, scale) = match *digits {
            ExactNumberInfo::None => {
                let written = || Some(runtime::parse_numeric(value.as_text()?, MAX_PRECISION).or_null()?.scale());
                let scale = value.kind.scale().or_else(written).unwrap_or(DEFAULT_SCALE);
                return self.typed(cast_with(value, &Kind::Numeric(scale), on_failure));
            }
            ExactNumberInfo::Precision(precision) => (precision, 0),
            ExactNumberInfo::PrecisionAndScale(precision, scale) => (precision, scale),
        };
        let digits = u32::try_from(precision).ok().zip(u32::try_from(scale).ok());
        let (precision, scale) = digits
            .filter(|(precision, scale)| (1..=MAX_PRECISION).contains(precision) && scale <= precision)
            .ok_or_else(|| self.at.mistyped("a numeric has 1 to 38 digits, and a scale from 0 to that number"))?;
        let value = match value.kind {
            Kind::Numeric(_) if value.op == Op::Quotient => rounded(value, scale),
            Kind::Numeric(_) => value.clone(),
            _ => self.typed(cast_with(value, &Kind::Numeric(scale), on_failure))?,
        };
        Ok(on_failure.call(&format!("sql::to_numeric({{}}, {precision}, {scale})"), value, Kind::Numeric(scale)))
    }
}
