//! The built-in functions for times, and the windows that a query asks for.

use codec::sql::{self as runtime, DAY, SECOND};

use super::Binder;
use crate::sql::cast::{Typed, assigned, cast};
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Bound, Expr, Literal, Op, Window};
use crate::sql::kind::Kind;
use crate::sql::relation::Relation;

pub(super) const NAMES: [&str; 20] = [
    "extract",
    "date_part",
    "date_trunc",
    "date_bin",
    "timezone",
    "to_char",
    "to_timestamp",
    "to_date",
    "tumble",
    "tumble_start",
    "tumble_end",
    "tumble_rowtime",
    "hop",
    "hop_start",
    "hop_end",
    "hop_rowtime",
    "session",
    "session_start",
    "session_end",
    "session_rowtime",
];

/// The fields that the runtime's `extract` has.
const FIELDS: [&str; 11] =
    ["year", "isoyear", "quarter", "month", "week", "day", "doy", "dow", "isodow", "hour", "minute"];

/// The patterns of `to_char`, each before its prefixes, with those of `strftime`. Patterns with `FM` have no padding.
const PATTERNS: [(&str, &str); 29] = [
    ("YYYY", "%Y"),
    ("IYYY", "%G"),
    ("YY", "%y"),
    ("FMMonth", "%B"),
    ("FMDay", "%A"),
    ("Month", ""),
    ("Day", ""),
    ("Mon", "%b"),
    ("MON", "%^b"),
    ("Dy", "%a"),
    ("DY", "%^a"),
    ("FMMM", "%-m"),
    ("FMDD", "%-d"),
    ("MM", "%m"),
    ("DDD", "%j"),
    ("DD", "%d"),
    ("IW", "%V"),
    ("HH24", "%H"),
    ("HH12", "%I"),
    ("HH", "%I"),
    ("MI", "%M"),
    ("SS", "%S"),
    ("MS", "%3f"),
    ("US", "%6f"),
    ("AM", "%p"),
    ("PM", "%p"),
    ("TZH:TZM", "%:z"),
    ("T", "T"),
    ("Z", "Z"),
];

impl Binder<'_> {
    /// `None` if the function takes no such arguments.
    pub(super) fn time_function(&self, name: &str, arguments: &[Expr]) -> Result<Option<Expr>> {
        let time = |value: &Expr| {
            if value.kind.is_point_in_time() { Ok(value.clone()) } else { assigned(value, &Kind::LOCAL) }
        };
        let word = |value: &Expr| {
            value.as_text().map(str::to_lowercase).ok_or_else(|| format!("the unit of `{name}` must be a literal"))
        };
        let typed = match (name, arguments) {
            ("extract", [field, value]) => word(field).and_then(|field| extract(&field, value)),
            ("date_part", [field, value]) => {
                word(field).and_then(|field| cast(&extract(&field, value)?, &Kind::Double))
            }
            ("date_trunc", [unit, value]) => word(unit).and_then(|unit| truncated(&unit, &time(value)?)),
            ("date_bin", [stride, value, origin]) => length(stride).and_then(|stride| {
                let (value, origin) = (time(value)?, time(origin)?);
                Ok(Expr::call(
                    format!("sql::bin({stride}, {{}}, {{}})"),
                    [value.clone(), origin],
                    value.kind.in_micros(),
                ))
            }),
            ("timezone", [zone, value]) if zone.kind == Kind::Text => {
                time(value).and_then(|value| at_time_zone(&value, zone))
            }
            ("to_char", [value, format]) if value.kind.is_point_in_time() || value.kind == Kind::Time => {
                strftime(format)
                    .map(|format| Expr::call("sql::format_time({}, {})", [value.clone(), format], Kind::Text))
            }
            ("to_timestamp", [seconds]) if seconds.kind.is_number() => cast(seconds, &Kind::Numeric(6))
                .map(|seconds| Expr::call("sql::from_seconds({})", [seconds], Kind::INSTANT)),
            ("to_timestamp" | "to_date", [text, format]) if text.kind == Kind::Text => {
                strftime(format).and_then(|format| {
                    let time = Expr::call("sql::parse_time({}, {})", [text.clone(), format], Kind::INSTANT);
                    if name == "to_date" { cast(&time, &Kind::Date) } else { Ok(time) }
                })
            }
            (_, [time, lengths @ ..]) if ["tumble", "hop", "session"].iter().any(|it| name.starts_with(it)) => {
                let (shape, bound) = name.split_once('_').unwrap_or((name, "start"));
                let window = window(self.relation, (shape, self.at), time, lengths)?;
                let position = ["start", "end"].iter().position(|known| *known == bound).unwrap_or(2);
                Ok(window_columns(window, time)[position].1.clone())
            }
            _ => return Ok(None),
        };
        self.typed(typed).map(Some)
    }
}

/// The windows of a call of `tumble`, `hop` or `session`, which must be over the event time.
pub(in crate::sql) fn window(
    relation: &Relation,
    (shape, at): (&str, Span),
    time: &Expr,
    intervals: &[Expr],
) -> Result<Window> {
    let length = |interval| length(interval).map_err(|error| at.mistyped(error));
    let regular = |size, every, offset: &[Expr]| {
        let (size, every) = (length(size)?, length(every)?);
        if every > size {
            return Err(at.mistyped("the slide is longer than the windows").help("write the slide before the size"));
        }
        let offset =
            offset.iter().map(|offset| micros(offset).map_err(|error| at.mistyped(error))).sum::<Result<i64>>()?;
        Ok(Window::Regular { size, every, offset: offset.rem_euclid(every) })
    };
    let window: Result<Window> = match (shape, intervals) {
        ("tumble", [size, offset @ ..]) if offset.len() < 2 => regular(size, size, offset),
        ("hop", [every, size, offset @ ..]) if offset.len() < 2 => regular(size, every, offset),
        ("session", [gap]) => length(gap).map(|gap| Window::Session { gap }),
        ("cumulate", _) => {
            Err(at.unsupported("`CUMULATE`", "use `TUMBLE`, whose results grow until their window ends"))
        }
        _ => Err(at
            .mistyped(format!("`{shape}` has the wrong number of intervals"))
            .help("`TUMBLE` takes a size, `HOP` a slide and a size, and `SESSION` a gap")),
    };
    let window = window?;
    if !relation.is_time_for(time, window) {
        let name = relation.name_of(time).unwrap_or("COLUMN");
        return Err(at
            .inexact("the time of the window is not the event time of a stream")
            .note("Windows close as the event time advances. Only tumbling windows fit into later ones.")
            .help(format!("write `event_time`, or add `time: {name}` to the `source` stage")));
    }
    Ok(window)
}

/// The bounds of the window of a time, with the names of their columns.
pub(in crate::sql) fn window_columns(window: Window, time: &Expr) -> [(&'static str, Expr); 3] {
    [("window_start", Bound::Start), ("window_end", Bound::End), ("window_time", Bound::Time)]
        .map(|(name, bound)| (name, Expr::strict(Op::Window(bound, window), vec![time.clone()], Kind::EVENT_TIME)))
}

fn micros(interval: &Expr) -> std::result::Result<i64, String> {
    match cast(interval, &Kind::Interval).ok().as_ref().and_then(Expr::as_literal) {
        Some(Literal::Interval { months: 0, micros }) if micros % 1000 == 0 => Ok(*micros),
        Some(Literal::Interval { months: 1.., .. }) => {
            Err("months have different lengths; group by `date_trunc('month', event_time)` instead".to_owned())
        }
        _ => Err("expected a literal interval of days, hours, minutes, seconds or milliseconds".to_owned()),
    }
}

fn length(interval: &Expr) -> std::result::Result<i64, String> {
    micros(interval)
        .and_then(|micros| if micros > 0 { Ok(micros) } else { Err("the interval must be positive".to_owned()) })
}

fn extract(field: &str, value: &Expr) -> Typed {
    let call = |template: &str, kind| Ok(Expr::call(template, [value.clone()], kind));
    let unit = |seconds: i64| seconds * SECOND;
    match (&value.kind, field.strip_suffix('s').unwrap_or(field)) {
        (Kind::Interval, "epoch") => call("{}.seconds()", Kind::Numeric(6)),
        (Kind::Interval, "day") => call("({}.micros / sql::DAY)", Kind::Whole),
        (Kind::Interval, "hour") => call(&format!("({{}}.micros % sql::DAY / {})", unit(3600)), Kind::Whole),
        (Kind::Interval, "minute") => call(&format!("({{}}.micros % {} / {})", unit(3600), unit(60)), Kind::Whole),
        (Kind::Interval, "second") => call(&format!("sql::seconds({{}}.micros % {})", unit(60)), Kind::Numeric(6)),
        (Kind::Date | Kind::Time | Kind::Timestamp(_), "epoch") => call("sql::seconds({})", Kind::Numeric(6)),
        (Kind::Time | Kind::Timestamp(_), "second") => {
            call(&format!("sql::seconds(i64::rem_euclid({{}}, {}))", unit(60)), Kind::Numeric(6))
        }
        (Kind::Time, field @ ("hour" | "minute")) => call(&format!("sql::extract({field:?}, {{}})"), Kind::Whole),
        (Kind::Date | Kind::Timestamp(_), field) if FIELDS.contains(&field) => {
            call(&format!("sql::extract({field:?}, {{}})"), Kind::Whole)
        }
        (kind, _) => Err(format!("{kind} has no field `{field}`")),
    }
}

fn truncated(unit: &str, time: &Expr) -> Typed {
    /// The first Monday of 1970.
    const MONDAY: i64 = 4 * DAY;
    let bin = |length: i64, origin: i64| format!("sql::bin({length}, {{}}, {origin})");
    let template = match unit.strip_suffix('s').unwrap_or(unit) {
        "millisecond" => bin(1000, 0),
        "second" => bin(SECOND, 0),
        "minute" => bin(60 * SECOND, 0),
        "hour" => bin(3600 * SECOND, 0),
        "day" => bin(DAY, 0),
        "week" => bin(7 * DAY, MONDAY),
        "month" => "sql::first_of_months({}, 1)".to_owned(),
        "quarter" => "sql::first_of_months({}, 3)".to_owned(),
        "year" => "sql::first_of_months({}, 12)".to_owned(),
        _ => return Err(format!("a time cannot be truncated to `{unit}`")),
    };
    Ok(Expr::call(template, [time.clone()], if time.kind == Kind::Date { Kind::INSTANT } else { time.kind.clone() }))
}

fn at_time_zone(time: &Expr, zone: &Expr) -> Typed {
    if let Some(name) = zone.as_text().filter(|name| !runtime::is_time_zone(name)) {
        return Err(format!("time zone '{name}' does not exist; write a name such as 'Europe/Berlin'"));
    }
    let is_instant = time.kind.is_instant() || time.kind == Kind::Date;
    let (template, kind) =
        if is_instant { ("sql::to_local({}, {})", Kind::LOCAL) } else { ("sql::to_instant({}, {})", Kind::INSTANT) };
    Ok(Expr::call(template, [time.clone(), zone.clone()], kind))
}

/// Translates a format of `to_char`. Letters that are no pattern need double quotes.
fn strftime(format: &Expr) -> Typed {
    let mut rest = format.as_text().ok_or("the format of a time must be a literal")?;
    let mut translated = String::new();
    while let Some(first) = rest.chars().next() {
        let is_prefix = |pattern: &str, has_letters: bool| {
            rest.get(..pattern.len())
                .is_some_and(|it| it == pattern || (!has_letters && it.eq_ignore_ascii_case(pattern)))
        };
        let found =
            PATTERNS.iter().find(|(pattern, to)| is_prefix(pattern, to.ends_with(['B', 'b', 'A', 'a', 'p', 'T', 'Z'])));
        let (text, length) = match found {
            Some((pattern, to)) if !to.is_empty() => ((*to).to_owned(), pattern.len()),
            None if first == '"' => {
                rest[1..].split_once('"').map(|(it, _)| (it.replace('%', "%%"), it.len() + 2)).ok_or("unclosed `\"`")?
            }
            None if !first.is_ascii_alphabetic() => (first.to_string().replace('%', "%%"), first.len_utf8()),
            _ => {
                return Err(format!("'{rest}' is no pattern such as YYYY, MM, FMMonth, DD, FMDay, HH24, MI, SS or MS"));
            }
        };
        if text == "%m" && (translated.ends_with("%I:") || translated.ends_with("%H:")) {
            return Err("`MM` is the month; write `HH24:MI:SS` for the time".to_owned());
        }
        (translated, rest) = (translated + &text, &rest[length..]);
    }
    Ok(Expr::text(translated))
}
