//! Reads and writes the logical types of JSON Schema for generated code.
//!
//! A string is read in any exact notation, and written by the type's own `Serialize`. An integer is Avro's number.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::{DeserializeSeed, Error, Visitor};
use serde::{Deserializer, Serialize, Serializer};

use crate::logical::decimal::parse_unscaled;
use crate::{
    Date, Decimal, LocalTimestampMicros, LocalTimestampMillis, TimeMicros, TimeMillis, TimestampMicros,
    TimestampMillis, Uuid,
};

/// The microseconds that Debezium writes for the timestamps `infinity` and `-infinity`.
const INFINITE_MICROS: [i64; 2] = [9_223_372_036_825_200_000, -9_223_372_036_832_400_000];

/// Milliseconds from the year 10000 on are infinity, or the microseconds of a column that has become more precise. The
/// largest number remains valid, because arithmetic saturates at it.
const IMPLAUSIBLE_MILLIS: Range<i64> = 253_402_300_800_000..i64::MAX;

/// The days to which both infinite dates overflow in Debezium.
const INFINITE_DAYS: Range<i64> = -2_147_483_647..-600_000_000;

/// A type that is read from a string.
pub trait FromText: Sized {
    /// Parses a string; `None` unless the type can hold its value exactly.
    fn from_text(text: &str) -> Option<Self>;

    /// Describes the strings that it accepts.
    fn expected() -> String;
}

/// A type that is read from an integer.
pub trait FromInteger: Sized {
    /// Converts a number; `None` if it is out of range, or stands for infinity.
    fn from_integer(number: i64) -> Option<Self>;
}

/// A type that is written as an integer, or a container of it.
pub trait ToIntegers {
    /// The same structure with integers.
    fn to_integers(&self) -> impl Serialize;
}

/// Reads a string. Errors name the `property`.
pub fn string<T>(property: &'static str) -> LogicalSeed<T, ()> {
    LogicalSeed { property, base: (), target: PhantomData }
}

/// Reads an integer with the seed `base`. Errors name the `property`.
pub fn integer<T, S>(property: &'static str, base: S) -> LogicalSeed<T, (S,)> {
    LogicalSeed { property, base: (base,), target: PhantomData }
}

/// Writes a value with its dates and times as integers.
pub fn as_integers<T: ToIntegers, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    value.to_integers().serialize(serializer)
}

/// The result of [`string`] and [`integer`].
#[derive(Debug)]
pub struct LogicalSeed<T, B> {
    property: &'static str,
    base: B,
    target: PhantomData<T>,
}

impl<T, B: Copy> Copy for LogicalSeed<T, B> {}

impl<T, B: Copy> Clone for LogicalSeed<T, B> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<'de, T: FromText> DeserializeSeed<'de> for LogicalSeed<T, ()> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<T: FromText> Visitor<'_> for LogicalSeed<T, ()> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a string in `{}`", self.property)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        let error = || E::custom(format_args!("`{}` is `{text:.60}`, which is not {}", self.property, T::expected()));
        T::from_text(text).ok_or_else(error)
    }
}

impl<'de, T: FromInteger, S: DeserializeSeed<'de, Value = i64>> DeserializeSeed<'de> for LogicalSeed<T, (S,)> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        let property = self.property;
        let number = self.base.0.deserialize(deserializer)?;
        let error = || {
            D::Error::custom(format_args!(
                "`{property}` is {number}, which is infinity, out of range or in another unit"
            ))
        };
        T::from_integer(number).ok_or_else(error)
    }
}

impl<const SCALE: u32> FromText for Decimal<SCALE> {
    fn from_text(text: &str) -> Option<Self> {
        parse_unscaled(text, SCALE).map(Self::from_unscaled)
    }

    fn expected() -> String {
        format!("a finite decimal of 128 bits with at most {SCALE} digits after the point")
    }
}

impl FromText for Uuid {
    fn from_text(text: &str) -> Option<Self> {
        text.parse().ok()
    }

    fn expected() -> String {
        "a UUID".to_owned()
    }
}

impl FromText for Vec<u8> {
    fn from_text(text: &str) -> Option<Self> {
        STANDARD.decode(text).ok()
    }

    fn expected() -> String {
        "Base64".to_owned()
    }
}

macro_rules! times {
    ($($($name:ident)* => $is_infinite:expr;)*) => {$($(
        impl FromText for $name {
            fn from_text(text: &str) -> Option<Self> {
                text.parse().ok()
            }

            fn expected() -> String {
                format!("a finite value with the form and precision of `{}`", Self::default())
            }
        }

        impl FromInteger for $name {
            fn from_integer(number: i64) -> Option<Self> {
                let is_infinite: fn(i64) -> bool = $is_infinite;
                i128::from(number).try_into().ok().map(Self).filter(|_| !is_infinite(number))
            }
        }

        impl ToIntegers for $name {
            fn to_integers(&self) -> impl Serialize {
                self.0
            }
        }
    )*)*};
}

times! {
    Date => |days| INFINITE_DAYS.contains(&days);
    TimeMillis TimeMicros => |_| false;
    TimestampMillis LocalTimestampMillis => |millis| IMPLAUSIBLE_MILLIS.contains(&millis.saturating_abs());
    TimestampMicros LocalTimestampMicros => |micros| INFINITE_MICROS.contains(&micros);
}

impl<T: ToIntegers> ToIntegers for Option<T> {
    fn to_integers(&self) -> impl Serialize {
        self.as_ref().map(T::to_integers)
    }
}

impl<T: ToIntegers> ToIntegers for Vec<T> {
    fn to_integers(&self) -> impl Serialize {
        self.iter().map(T::to_integers).collect::<Vec<_>>()
    }
}

impl<T: ToIntegers> ToIntegers for BTreeMap<String, T> {
    fn to_integers(&self) -> impl Serialize {
        self.iter().map(|(name, value)| (name, value.to_integers())).collect::<BTreeMap<_, _>>()
    }
}
