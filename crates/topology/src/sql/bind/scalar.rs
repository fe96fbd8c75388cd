//! The built-in functions for text, numbers, arrays and nulls.

use codec::sql as runtime;

use super::Binder;
use crate::internal::typing::Type;
use crate::sql::cast::{DEFAULT_SCALE, Typed, assigned, cast, each, item_of, rounded, unified};
use crate::sql::error::Result;
use crate::sql::expr::{Comparison, Expr, Op};
use crate::sql::kind::Kind;
use crate::sql::operator::{self, arithmetic, compare, placeholders};

/// The type of a parameter or a result.
#[derive(Clone, Copy, PartialEq)]
enum Shape {
    Text,
    /// Text that may be omitted, with its default.
    TextOr(&'static str),
    Long,
    /// A length that is unlimited by default.
    Length,
    Double,
    Integer,
    Boolean,
    NullableText,
    Texts,
    /// A nullable array of nullable text.
    Groups,
}

use Shape::{Boolean, Double, Groups, Integer, Length, Long, NullableText, Text, TextOr, Texts};

/// The functions with fixed types: their names, of which the first is the runtime's, their parameters and their result.
const FIXED: [(&[&str], &[Shape], Shape); 31] = [
    (&["length", "char_length", "character_length"], &[Text], Integer),
    (&["upper"], &[Text], Text),
    (&["lower"], &[Text], Text),
    (&["initcap"], &[Text], Text),
    (&["md5"], &[Text], Text),
    (&["reverse"], &[Text], Text),
    (&["btrim"], &[Text, TextOr(" ")], Text),
    (&["ltrim"], &[Text, TextOr(" ")], Text),
    (&["rtrim"], &[Text, TextOr(" ")], Text),
    (&["substring", "substr"], &[Text, Long, Length], Text),
    (&["left"], &[Text, Long], Text),
    (&["right"], &[Text, Long], Text),
    (&["strpos"], &[Text, Text], Integer),
    (&["starts_with"], &[Text, Text], Boolean),
    (&["replace"], &[Text, Text, Text], Text),
    (&["split_part"], &[Text, Text, Long], Text),
    (&["repeat"], &[Text, Long], Text),
    (&["lpad"], &[Text, Long, TextOr(" ")], Text),
    (&["rpad"], &[Text, Long, TextOr(" ")], Text),
    (&["string_to_array"], &[Text, Text], Texts),
    (&["like"], &[Text, Text, TextOr("\\")], Boolean),
    (&["regexp_like"], &[Text, Text, TextOr("")], Boolean),
    (&["regexp_match"], &[Text, Text, TextOr("")], Groups),
    (&["regexp_substr"], &[Text, Text], NullableText),
    (&["regexp_replace"], &[Text, Text, Text, TextOr("")], Text),
    (&["regexp_split_to_array"], &[Text, Text, TextOr("")], Texts),
    (&["sqrt"], &[Double], Double),
    (&["exp"], &[Double], Double),
    (&["ln"], &[Double], Double),
    (&["log10", "log"], &[Double], Double),
    (&["power", "pow"], &[Double, Double], Double),
];

/// The functions of `f64` that SQL has under the same name.
const TRIGONOMETRY: [&str; 7] = ["sin", "cos", "tan", "asin", "acos", "atan", "atan2"];

/// The functions whose types depend on their arguments.
const GENERIC: [&str; 21] = [
    "coalesce",
    "nullif",
    "greatest",
    "least",
    "abs",
    "sign",
    "mod",
    "round",
    "trunc",
    "floor",
    "ceil",
    "ceiling",
    "pi",
    "radians",
    "concat",
    "concat_ws",
    "cardinality",
    "array_length",
    "array_to_string",
    "json_extract_path",
    "json_extract_path_text",
];

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    FIXED.into_iter().flat_map(|(names, ..)| names.iter().copied()).chain(TRIGONOMETRY).chain(GENERIC)
}

impl Binder<'_> {
    /// `None` if the function takes no such arguments.
    pub(super) fn scalar_function(&self, name: &str, arguments: &[Expr]) -> Result<Option<Expr>> {
        let typed = match (name, arguments) {
            ("substring", [_, pattern]) if pattern.kind == Kind::Text => {
                return self.element(&self.builtin("regexp_match", arguments)?, &Expr::long(1)).map(Some);
            }
            ("coalesce", _) => operator::coalesce(arguments),
            ("nullif", [value, other]) => compare(value, Comparison::Equal, other)
                .and_then(|is_equal| operator::case(vec![(is_equal, Expr::null(Kind::Null))], value.clone())),
            ("greatest" | "least", [_, ..]) => extreme(name, arguments),
            ("abs", [number]) if number.kind.is_number() => {
                Ok(Expr::call("sql::abs({})", arguments, number.kind.clone()))
            }
            ("sign", [number]) if number.kind.is_number() => {
                let kind =
                    if number.kind.is_float() || number.kind.is_integer() { Kind::Double } else { Kind::Numeric(0) };
                cast(&Expr::call("sql::sign({})", arguments, Kind::Integer), &kind)
            }
            ("mod", [dividend, divisor]) => arithmetic(dividend, '%', divisor),
            ("round" | "trunc" | "floor" | "ceil" | "ceiling", [number]) if number.kind.is_number() => {
                to_whole(name, number)
            }
            ("round" | "trunc", [number, places]) if number.kind.is_number() => to_places(name, number, places),
            ("pi", []) => Ok(Expr::call("std::f64::consts::PI", [], Kind::Double)),
            ("radians", [number]) if number.kind.is_number() => {
                cast(number, &Kind::Double).map(|number| Expr::call("f64::to_radians({})", [number], Kind::Double))
            }
            ("concat", [_, ..]) => joined(&Expr::text(""), arguments),
            ("concat_ws", [separator, parts @ ..]) if !parts.is_empty() => joined(separator, parts),
            ("cardinality", [array]) if array.kind.item().is_some() => Ok(cardinality(array)),
            ("array_length", [array, dimension])
                if array.kind.item().is_some() && dimension.as_integer() == Some(1) =>
            {
                return self.builtin("nullif", &[cardinality(array), Expr::long(0)]).map(Some);
            }
            ("array_to_string", [array, separator]) => item_of(self.types(), array).and_then(|item| {
                let items = each(array, assigned(&item, &Kind::Text)?.optional());
                Ok(Expr::call("sql::concat_ws({}, {})", [assigned(separator, &Kind::Text)?, items], Kind::Text))
            }),
            ("json_extract_path" | "json_extract_path_text", [json, path @ ..]) if json.kind == Kind::Text => {
                let field = |json, name| {
                    Ok(Expr::partial("sql::json_field({}, {})", [json, assigned(name, &Kind::Text)?], Kind::Text))
                };
                let text = |json| {
                    if name.ends_with("text") { Expr::partial("sql::json_text({})", [json], Kind::Text) } else { json }
                };
                path.iter().try_fold(json.clone(), field).map(text)
            }
            _ if TRIGONOMETRY.contains(&name) => {
                let parameters = &[Double; 2][..=usize::from(name == "atan2")];
                return Ok(fixed(&format!("f64::{name}"), (parameters, Double), arguments));
            }
            _ => {
                let Some((names, parameters, result)) = FIXED.iter().find(|(names, ..)| names.contains(&name)) else {
                    return Ok(None);
                };
                let call = fixed(&format!("sql::{}", names[0]), (parameters, *result), arguments);
                call.iter()
                    .filter(|_| name.starts_with("regexp"))
                    .try_for_each(|call| self.check_regex(call, parameters))?;
                return Ok(call);
            }
        };
        self.typed(typed).map(Some)
    }

    fn check_regex(&self, call: &Expr, parameters: &[Shape]) -> Result<()> {
        let flags = call.args.last().filter(|_| parameters.last() == Some(&TextOr(""))).and_then(Expr::as_text);
        let compiled = runtime::regex(call.args[1].as_text().unwrap_or_default(), flags.unwrap_or_default());
        compiled.map(drop).map_err(|error| self.at.mistyped(error))
    }
}

fn fixed(function: &str, (parameters, result): (&[Shape], Shape), arguments: &[Expr]) -> Option<Expr> {
    let argument = |(position, parameter): (usize, &Shape)| {
        let (kind, accepts): (Kind, fn(&Kind) -> bool) = match parameter {
            Long | Length => (Kind::BigInt, Kind::is_integer),
            Double => (Kind::Double, Kind::is_number),
            _ => (Kind::Text, |kind| *kind == Kind::Text),
        };
        match (arguments.get(position), parameter) {
            (Some(given), _) => cast(given, &kind).ok().filter(|_| accepts(&given.kind) || given.kind == Kind::Null),
            (None, TextOr(default)) => Some(Expr::text(*default)),
            (None, Length) => Some(Expr::long(i32::MAX.into())),
            (None, _) => None,
        }
    };
    let all: Vec<Expr> = parameters
        .iter()
        .enumerate()
        .map(argument)
        .collect::<Option<_>>()
        .filter(|_| arguments.len() <= parameters.len())?;
    let template = format!("{function}({})", placeholders(all.len()));
    Some(match result {
        Integer => Expr::call(template, all, Kind::Integer),
        Double => Expr::call(template, all, Kind::Double),
        Boolean => Expr::call(template, all, Kind::Boolean),
        Texts => Expr::call(template, all, Kind::Composite(Type::String.list())),
        Groups => Expr::partial(template, all, Kind::Composite(Type::String.optional().list())),
        NullableText => Expr::partial(template, all, Kind::Text),
        _ => Expr::call(template, all, Kind::Text),
    })
}

pub(super) fn cardinality(array: &Expr) -> Expr {
    Expr::call("sql::narrow::<i32, _>({}.len())", [array.clone()], Kind::Integer)
}

/// `||`. A chain of it is one call.
pub(super) fn concatenated(texts: Vec<Expr>) -> Expr {
    let parts = |text: Expr| {
        if matches!(&text.op, Op::Call(it, _) if it.ends_with("].concat()")) { text.args.clone() } else { vec![text] }
    };
    let parts: Vec<Expr> = texts.into_iter().flat_map(parts).collect();
    Expr::call(format!("[{}].concat()", placeholders(parts.len())), parts, Kind::Text)
}

fn joined(separator: &Expr, parts: &[Expr]) -> Typed {
    let texts = parts.iter().map(|part| Ok(assigned(part, &Kind::Text)?.optional()));
    let arguments =
        [assigned(separator, &Kind::Text)].into_iter().chain(texts).collect::<std::result::Result<Vec<_>, _>>()?;
    Ok(Expr::call(format!("sql::concat_ws({{}}, [{}])", placeholders(parts.len())), arguments, Kind::Text))
}

fn extreme(name: &str, arguments: &[Expr]) -> Typed {
    operator::comparable(arguments)?;
    let values = unified(arguments)?;
    let kind = values[0].kind.clone();
    let owned = if kind == Kind::Text { ".map(String::from)" } else { "" };
    let template = format!("sql::{name}([{}]){owned}", placeholders(values.len()));
    let result = Expr::partial(template, values.iter().map(Expr::optional).collect::<Vec<_>>(), kind);
    Ok(if values.iter().all(|value| value.is_nullable) { result } else { result.required() })
}

fn to_whole(name: &str, number: &Expr) -> Typed {
    let name = name.trim_end_matches("ing");
    Ok(match (&number.kind, name) {
        (Kind::Whole, _) => number.clone(),
        (Kind::Numeric(_), "round") => rounded(number, 0),
        (Kind::Numeric(_), "trunc") => Expr::call("sql::trunc({}, 0)", [number.clone()], Kind::Numeric(0)),
        (Kind::Numeric(_), _) => Expr::call(format!("sql::{name}({{}})"), [number.clone()], Kind::Numeric(0)),
        (_, "round") => Expr::call("f64::round_ties_even({})", [cast(number, &Kind::Double)?], Kind::Double),
        _ => Expr::call(format!("f64::{name}({{}})"), [cast(number, &Kind::Double)?], Kind::Double),
    })
}

/// PostgreSQL rounds only a `numeric` to places. A floating-point number is rounded as one.
fn to_places(name: &str, number: &Expr, places: &Expr) -> Typed {
    let places = places.as_integer().and_then(|places| i32::try_from(places).ok()).filter(|places| places.abs() <= 38);
    let places = places.ok_or_else(|| format!("the places of `{name}` must be an integer literal of at most 38"))?;
    let decimal = cast(number, &Kind::Numeric(number.kind.scale().unwrap_or(DEFAULT_SCALE)))?;
    let result = match u32::try_from(places) {
        Ok(scale) if name == "round" => rounded(&decimal, scale),
        scale => Expr::call(format!("sql::{name}({{}}, {places})"), [decimal], Kind::Numeric(scale.unwrap_or(0))),
    };
    if number.kind.is_float() { cast(&result, &Kind::Double) } else { Ok(result) }
}
