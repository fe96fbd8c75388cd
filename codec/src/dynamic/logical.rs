//! The logical types of a schema.

use std::fmt;

use super::Primitive;

/// The `logicalType` of a primitive or a fixed. Conversion ignores one that does not apply to the underlying type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Logical {
    /// A date, a time of day or a timestamp.
    Time(Time),
    /// `decimal`
    Decimal {
        /// The number of digits, which only the lenient dialect checks.
        precision: u32,
        /// The number of digits after the point.
        scale: u32,
    },
    /// `uuid`
    Uuid,
    /// `duration`
    Duration,
    /// An unknown logical type, by name.
    Other(String),
}

impl fmt::Display for Logical {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Time(time) => f.write_str(time.name()),
            Self::Decimal { scale, .. } => write!(f, "decimal of scale {scale}"),
            Self::Uuid => f.write_str("uuid"),
            Self::Duration => f.write_str("duration"),
            Self::Other(name) => f.write_str(name),
        }
    }
}

macro_rules! times {
    ($($variant:ident $name:literal $primitive:ident,)*) => {
        /// A logical type that counts days or fractions of a second.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Time {
            $(#[doc = concat!("`", $name, "`")] $variant,)*
        }

        impl Time {
            /// The type with this name in a schema.
            pub fn named(name: &str) -> Option<Self> {
                [$(Self::$variant),*].into_iter().find(|time| time.name() == name)
            }

            fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// The underlying type.
            pub fn primitive(self) -> Primitive {
                match self { $(Self::$variant => Primitive::$primitive,)* }
            }

            /// Formats a value of the underlying type as ISO 8601.
            pub fn format(self, number: i64) -> String {
                match self { $(Self::$variant => crate::$variant(number.try_into().unwrap_or_default()).to_string(),)* }
            }

            /// Parses ISO 8601 that is no more precise than this type.
            pub fn parse(self, text: &str) -> Option<i64> {
                match self { $(Self::$variant => Some(text.parse::<crate::$variant>().ok()?.0.into()),)* }
            }
        }
    };
}

times! {
    Date "date" Int,
    TimeMillis "time-millis" Int,
    TimeMicros "time-micros" Long,
    TimestampMillis "timestamp-millis" Long,
    TimestampMicros "timestamp-micros" Long,
    TimestampNanos "timestamp-nanos" Long,
    LocalTimestampMillis "local-timestamp-millis" Long,
    LocalTimestampMicros "local-timestamp-micros" Long,
    LocalTimestampNanos "local-timestamp-nanos" Long,
}
