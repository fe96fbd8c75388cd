//! How Debezium and `JsonConverter` write a value, for each of Debezium's modes, as a JSON Schema.

use serde_json::{Value, json};

use crate::source::{Dialect, Source};
use crate::table::Column;

/// Marks a decimal whose scale a user may choose.
pub(crate) const FREE_SCALE: &str = "The column allows more digits than a decimal has. You can change the scale.";

/// The most digits of a decimal in generated code.
const MAX_PRECISION: u32 = 38;

/// The scale that Flink and Spark also give a `numeric` without one.
const DEFAULT_SCALE: u32 = 18;

/// A family of column types that Debezium writes alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Boolean,
    /// With its Connect type.
    Integer(&'static str),
    Unsigned64,
    /// With its Connect type.
    Float(&'static str),
    Decimal {
        precision: Option<u32>,
        scale: Option<u32>,
    },
    Text,
    /// A string with the name of its Connect schema, after `io.debezium.`.
    Named(&'static str),
    Uuid,
    Binary,
    Bits,
    Date,
    /// With the number of digits after the seconds.
    Time(u32),
    /// With the number of digits after the seconds.
    LocalTimestamp(u32),
    Timestamp,
    ZonedTime,
    Interval,
    /// A struct or a map, such as a geometry.
    Object,
    Vector,
    /// The bytes of the text form of a type that Debezium does not know.
    Unknown,
}

impl Encoding {
    /// A key stays text if generated code could write its value with other digits, and so as another key.
    pub(crate) fn in_key(self, column: &Column, source: &Source) -> Self {
        let schema = self.schema(source, "key.converter");
        match self {
            Self::Timestamp if schema["type"] == "string" && column.scale.is_some_and(|digits| digits != 6) => {
                Self::Named("time.ZonedTimestamp")
            }
            _ if schema["$comment"] == FREE_SCALE => Self::Text,
            _ => self,
        }
    }

    /// The schema of a value that is not null. `converter` is `key.converter` or `value.converter`.
    pub(crate) fn schema(self, source: &Source, converter: &str) -> Value {
        let is_numeric = source.mode(&format!("{converter}.decimal.format"), "base64") == "numeric";
        match self {
            Self::Boolean => plain("boolean"),
            Self::Integer(connect) => json!({ "type": "integer", "x-connect-type": connect }),
            Self::Float(connect) => json!({ "type": "number", "x-connect-type": connect }),
            Self::Unsigned64 => match source.mode("bigint.unsigned.handling.mode", "long").as_str() {
                "long" => plain("integer"),
                _ if is_numeric => json!({ "type": "integer", "minimum": 0 }),
                _ => logical("string", "bytes"),
            },
            Self::Decimal { precision, scale } => match source.mode("decimal.handling.mode", "precise").as_str() {
                "string" => decimal(precision, scale),
                "double" => plain("number"),
                _ if scale.is_none() => plain("object"),
                _ if is_numeric => plain("number"),
                _ => logical("string", "bytes"),
            },
            Self::Text => plain("string"),
            Self::Named(name) => named(plain("string"), name),
            Self::Uuid => named(logical("string", "uuid"), "data.Uuid"),
            Self::Binary | Self::Unknown => match source.mode("binary.handling.mode", "bytes").as_str() {
                "bytes" | "base64" => logical("string", "bytes"),
                _ => plain("string"),
            },
            Self::Bits => named(logical("string", "bytes"), "data.Bits"),
            Self::Object => plain("object"),
            Self::Vector => json!({ "type": "array", "items": plain("number") }),
            Self::Date
            | Self::Time(_)
            | Self::LocalTimestamp(_)
            | Self::Timestamp
            | Self::ZonedTime
            | Self::Interval => self.temporal(source),
        }
    }

    fn temporal(self, source: &Source) -> Value {
        let default = if source.dialect == Dialect::PostgreSql { "adaptive" } else { "adaptive_time_microseconds" };
        let integer = |name| logical("integer", name);
        let (schema, name) = match (self, source.mode("time.precision.mode", default).as_str()) {
            (_, "structured") => return plain("object"),
            (Self::Timestamp, _) => (logical("string", "timestamp-micros"), "ZonedTimestamp"),
            (Self::ZonedTime, _) => (plain("string"), "ZonedTime"),
            (Self::Interval, _) if source.mode("interval.handling.mode", "numeric") == "string" => {
                (plain("string"), "Interval")
            }
            (Self::Interval, _) => (plain("integer"), "MicroDuration"),
            // Debezium appends `Z` even to dates and local times.
            (_, "isostring") => return plain("string"),
            (Self::Date, _) => (integer("date"), "Date"),
            (Self::Time(_), "nanoseconds") => (plain("integer"), "NanoTime"),
            (Self::Time(_), "connect") | (Self::Time(0..=3), "adaptive") => (integer("time-millis"), "Time"),
            (Self::Time(_), _) => (integer("time-micros"), "MicroTime"),
            (_, "nanoseconds") => (plain("integer"), "NanoTimestamp"),
            (_, "connect") | (Self::LocalTimestamp(0..=3), "adaptive" | "adaptive_time_microseconds") => {
                (integer("local-timestamp-millis"), "Timestamp")
            }
            _ => (integer("local-timestamp-micros"), "MicroTimestamp"),
        };
        named(schema, &format!("time.{name}"))
    }
}

fn plain(json_type: &str) -> Value {
    json!({ "type": json_type })
}

fn logical(json_type: &str, name: &str) -> Value {
    json!({ "type": json_type, "x-topology-type": name })
}

fn named(mut schema: Value, name: &str) -> Value {
    schema["x-connect-name"] = json!(format!("io.debezium.{name}"));
    schema
}

fn decimal(precision: Option<u32>, scale: Option<u32>) -> Value {
    let mut schema = logical("string", "decimal");
    let scale = scale.unwrap_or(DEFAULT_SCALE);
    if precision.is_some_and(|precision| precision.max(scale) <= MAX_PRECISION) {
        schema["x-topology-scale"] = json!(scale);
    } else {
        schema["x-topology-scale"] = json!(scale.min(DEFAULT_SCALE));
        schema["$comment"] = json!(FREE_SCALE);
    }
    schema
}
