//! Serde support for logs and HTTP responses: dates, decimals and UUIDs are human-readable strings.
//!
//! This module needs the feature `serde`, and affects records in Kafka only through the logical types of JSON Schema.
//! A field with `#[serde(with = "topology_codec::text")]` has its bytes serialized as Base64, at any depth. Protobuf
//! messages use their own JSON mapping, in [`message`].

mod bytes;
mod decimal;
#[doc(hidden)]
pub mod json_schema;
pub mod message;

use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::str::FromStr;

use serde::Deserializer;
use serde::de::{Error, Visitor};

pub use bytes::{Bytes, deserialize, serialize};

use crate::{
    Date, Duration, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};

/// Implements `Serialize` and `Deserialize` through `Display` and `FromStr`. Generated code calls it for enums.
#[macro_export]
macro_rules! serde_as_text {
    ($($name:ty)*) => {$(
        impl $crate::serde::Serialize for $name {
            fn serialize<S: $crate::serde::Serializer>(&self, serializer: S) -> ::std::result::Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> $crate::serde::Deserialize<'de> for $name {
            fn deserialize<D: $crate::serde::Deserializer<'de>>(
                deserializer: D,
            ) -> ::std::result::Result<Self, D::Error> {
                $crate::text::parse(deserializer)
            }
        }
    )*};
}

serde_as_text! {
    Date TimeMillis TimeMicros TimestampMillis TimestampMicros TimestampNanos
    LocalTimestampMillis LocalTimestampMicros LocalTimestampNanos Uuid Duration
}

/// Deserializes a string and parses it with `FromStr`.
pub fn parse<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: FromStr<Err: Display>,
    D: Deserializer<'de>,
{
    struct Text<T>(PhantomData<T>);

    impl<T: FromStr<Err: Display>> Visitor<'_> for Text<T> {
        type Value = T;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a string")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
            text.parse().map_err(|error| E::custom(format_args!("`{text}`: {error}")))
        }
    }

    deserializer.deserialize_str(Text(PhantomData))
}

#[cfg(test)]
mod tests;
