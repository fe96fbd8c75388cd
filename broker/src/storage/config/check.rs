//! Parses and validates config values, with Kafka's error messages.

use super::definition::{Definition, Type};

/// A constraint on a value in addition to its type, like Kafka's `ConfigDef.Validator`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Check {
    Any,
    /// The bounds are strings, because error messages must format them exactly as Kafka does.
    Range {
        min: Option<&'static str>,
        max: Option<&'static str>,
    },
    OneOf(Vec<&'static str>),
    OneOfAnyCase(Vec<&'static str>),
    List {
        empty: bool,
        of: Vec<&'static str>,
    },
    NotEmpty,
    GzipLevel,
    ThrottledReplicas,
    OffsetReset,
}

impl Check {
    /// Parses the notation of `kafka-4.3.txt`.
    pub(crate) fn parse(text: &'static str) -> Self {
        let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
        let items = |text: &'static str| text.split(',').filter(|item| !item.is_empty()).collect::<Vec<_>>();
        match word {
            "range" => {
                let (min, max) = rest.split_once("..").unwrap_or((rest, ""));
                Self::Range { min: Some(min).filter(|min| !min.is_empty()), max: Some(max).filter(|m| !m.is_empty()) }
            }
            "one" => Self::OneOf(items(rest)),
            "one-of-any-case" => Self::OneOfAnyCase(items(rest)),
            "list" => {
                let (flags, of) = rest.split_once(' ').unwrap_or((rest, ""));
                Self::List { empty: flags.starts_with("empty"), of: items(of) }
            }
            "not-empty" => Self::NotEmpty,
            "gzip-level" => Self::GzipLevel,
            "throttled-replicas" => Self::ThrottledReplicas,
            "offset-reset" => Self::OffsetReset,
            _ => Self::Any,
        }
    }
}

impl Definition {
    /// Validates a value and normalizes it as Kafka does: trims it, removes spaces from a list, and formats a double as
    /// Java does.
    ///
    /// # Errors
    ///
    /// Returns Kafka's error message if the value is invalid.
    pub(crate) fn normalize(&self, value: &str) -> Result<String, String> {
        let normal = parse(self, value)?;
        check_constraint(self, &normal)?;
        Ok(normal)
    }
}

/// Formats the message of Kafka's `ConfigException`.
pub(crate) fn invalid(name: &str, value: &str, why: &str) -> String {
    format!("Invalid value {value} for configuration {name}: {why}")
}

fn parse(definition: &Definition, value: &str) -> Result<String, String> {
    let trimmed = value.trim();
    let number = |ok: Option<String>| {
        ok.ok_or_else(|| invalid(definition.name, value, &format!("Not a number of type {}", definition.kind.name())))
    };
    match definition.kind {
        Type::Boolean => match trimmed.to_ascii_lowercase().as_str() {
            "true" => Ok("true".to_owned()),
            "false" => Ok("false".to_owned()),
            _ => Err(invalid(definition.name, value, "Expected value to be either true or false")),
        },
        Type::Int => number(trimmed.parse::<i32>().ok().map(|value| value.to_string())),
        Type::Short => number(trimmed.parse::<i16>().ok().map(|value| value.to_string())),
        Type::Long => number(trimmed.parse::<i64>().ok().map(|value| value.to_string())),
        Type::Double => number(trimmed.parse::<f64>().ok().map(java_double)),
        Type::List => Ok(deduplicated(list(trimmed)).join(",")),
        Type::String | Type::Class | Type::Password => Ok(trimmed.to_owned()),
    }
}

/// Kafka removes duplicates from lists.
fn deduplicated(items: Vec<&str>) -> Vec<&str> {
    let mut once = Vec::new();
    for item in items {
        if !once.contains(&item) {
            once.push(item);
        }
    }
    once
}

/// Splits a comma-separated list, and trims its elements.
pub(crate) fn list(value: &str) -> Vec<&str> {
    if value.trim().is_empty() { Vec::new() } else { value.trim().split(',').map(str::trim).collect() }
}

fn check_constraint(definition: &Definition, value: &str) -> Result<(), String> {
    let reject = |why: String| Err(invalid(definition.name, value, &why));
    match &definition.check {
        Check::Range { min, max } => match (min, max) {
            (Some(min), _) if below(value, min) => reject(format!("Value must be at least {min}")),
            (_, Some(max)) if below(max, value) => reject(format!("Value must be no more than {max}")),
            _ => Ok(()),
        },
        Check::OneOf(of) if !of.contains(&value) => reject(format!("String must be one of: {}", of.join(", "))),
        Check::OneOfAnyCase(of) if !of.iter().any(|known| known.eq_ignore_ascii_case(value)) => {
            reject(format!("String must be one of (case insensitive): {}", of.join(", ")))
        }
        Check::List { empty, of } => check_list(definition.name, value, *empty, of),
        Check::NotEmpty if value.is_empty() => reject("String must be non-empty".to_owned()),
        Check::GzipLevel if value != "-1" && !(1..=9).contains(&value.parse::<i32>().unwrap_or(0)) => {
            reject(GZIP_LEVEL.to_owned())
        }
        Check::ThrottledReplicas if !is_replica_list(value) => {
            let message = format!("{} must be {THROTTLED_REPLICAS}", definition.name);
            Err(invalid(definition.name, &format!("[{}]", list(value).join(", ")), &message))
        }
        Check::OffsetReset if !is_offset_reset(value) => {
            reject(format!("Invalid value `{value}` for configuration {}. {OFFSET_RESET}", definition.name))
        }
        _ => Ok(()),
    }
}

const GZIP_LEVEL: &str = "Value must be between 1 and 9 or equal to -1";
const THROTTLED_REPLICAS: &str = "the literal '*' or a list of replicas in the following format: \
     [partitionId]:[brokerId],[partitionId]:[brokerId],...";
const OFFSET_RESET: &str =
    "The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'.";

fn check_list(name: &str, value: &str, empty: bool, of: &[&str]) -> Result<(), String> {
    let items = list(value);
    if items.is_empty() && !empty {
        let among = if of.is_empty() { "any non-empty value".to_owned() } else { format!("[{}]", of.join(", ")) };
        return Err(format!("Configuration '{name}' must not be empty. Valid values include: {among}"));
    }
    for item in items {
        if item.is_empty() {
            return Err(format!("Configuration '{name}' values must not be empty."));
        }
        if !of.is_empty() && !of.contains(&item) {
            return Err(invalid(name, item, &format!("String must be one of: {}", of.join(", "))));
        }
    }
    Ok(())
}

fn below(value: &str, bound: &str) -> bool {
    match (value.parse::<i64>(), bound.parse::<i64>()) {
        (Ok(value), Ok(bound)) => value < bound,
        _ => value.parse::<f64>().unwrap_or(0.0) < bound.parse::<f64>().unwrap_or(0.0),
    }
}

fn is_replica_list(value: &str) -> bool {
    let number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let pair =
        |text: &&str| text.split_once(':').is_some_and(|(partition, broker)| number(partition) && number(broker));
    value.is_empty() || value == "*" || list(value).iter().all(pair)
}

fn is_offset_reset(value: &str) -> bool {
    matches!(value, "latest" | "earliest") || value.strip_prefix("by_duration:").is_some_and(is_duration)
}

/// Whether Java's `Duration` parses the text as an unsigned ISO-8601 duration, such as `P1DT2H3M4.5S`.
fn is_duration(text: &str) -> bool {
    let Some(text) = text.strip_prefix('P') else { return false };
    let (days, time) = text.split_once('T').map_or((text, None), |(days, time)| (days, Some(time)));
    let parts = |text: &str, units: &str| {
        let ends = text.is_empty() || text.ends_with(|last| units.contains(last));
        ends && text.chars().all(|c| c.is_ascii_digit() || c == '.' || units.contains(c))
    };
    parts(days, "D")
        && time.is_none_or(|time| !time.is_empty() && parts(time, "HMS"))
        && !(days.is_empty() && time.is_none())
}

/// Formats a double as Java's `Double.toString` does.
fn java_double(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let text = format!("{value:E}");
    match text.split_once('E') {
        Some((digits, exponent)) if !digits.contains('.') => format!("{digits}.0E{exponent}"),
        _ => text,
    }
}
