//! The JSON representation of Protobuf field values.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::str::FromStr;

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serializer};

use super::{As, Enumeration, Message, Read};
use crate::text::Bytes;

/// A JSON mapping for values of type `T`: [`Plain`], or a Protobuf enum, which maps its `i32` values.
pub trait Form<T> {
    /// Writes the value.
    fn write<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error>;

    /// Reads a value.
    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error>;

    /// Whether a field with this value is omitted.
    fn is_unset(_: &T) -> bool {
        false
    }

    /// The value that `null` stands for; `None` if `null` means that the field is not set.
    fn null() -> Option<T> {
        None
    }
}

/// The default mapping of a type.
#[derive(Clone, Copy, Debug)]
pub struct Plain;

macro_rules! numbers {
    ($($number:ty: |$value:ident, $serializer:ident| $write:expr;)*) => {$(
        impl Form<$number> for Plain {
            fn write<S: Serializer>($value: &$number, $serializer: S) -> Result<S::Ok, S::Error> {
                $write
            }

            fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<$number, D::Error> {
                deserializer.deserialize_any(Number(PhantomData))
            }

            fn is_unset(value: &$number) -> bool {
                *value == <$number>::default()
            }
        }
    )*};
}

// 64-bit integers are strings, because some JSON parsers read every number as a double.
numbers! {
    i32: |value, serializer| serializer.serialize_i32(*value);
    u32: |value, serializer| serializer.serialize_u32(*value);
    i64: |value, serializer| serializer.collect_str(value);
    u64: |value, serializer| serializer.collect_str(value);
    f32: |value, serializer| match non_finite_name(f64::from(*value)) {
        Some(text) => serializer.serialize_str(text),
        None => serializer.serialize_f32(*value),
    };
    f64: |value, serializer| match non_finite_name(*value) {
        Some(text) => serializer.serialize_str(text),
        None => serializer.serialize_f64(*value),
    };
}

fn non_finite_name(number: f64) -> Option<&'static str> {
    match number {
        f64::INFINITY => Some("Infinity"),
        f64::NEG_INFINITY => Some("-Infinity"),
        number if number.is_nan() => Some("NaN"),
        _ => None,
    }
}

/// Reads a number from a JSON number or a string.
struct Number<T>(PhantomData<T>);

impl<T: FromStr> Visitor<'_> for Number<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a number of type {}", std::any::type_name::<T>())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        // `1e3` and `1.0` are valid integers too. Reformatting them as a double leaves only digits.
        let in_digits = || text.parse::<f64>().ok()?.to_string().parse().ok();
        let number = text.parse().ok().or_else(in_digits);
        number.ok_or_else(|| E::invalid_value(serde::de::Unexpected::Str(text), &self))
    }
}

impl Form<bool> for Plain {
    fn write<S: Serializer>(value: &bool, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bool(*value)
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
        Deserialize::deserialize(deserializer)
    }

    fn is_unset(value: &bool) -> bool {
        !value
    }
}

impl Form<String> for Plain {
    fn write<S: Serializer>(value: &String, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(value)
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        Deserialize::deserialize(deserializer)
    }

    fn is_unset(value: &String) -> bool {
        value.is_empty()
    }
}

impl Form<Vec<u8>> for Plain {
    fn write<S: Serializer>(value: &Vec<u8>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&value.to_text())
    }

    /// Reads standard or URL-safe Base64, with or without padding.
    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        let text = String::deserialize(deserializer)?;
        let mut text = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
        text.extend(std::iter::repeat_n('=', text.len().wrapping_neg() % 4));
        Vec::from_text(text).map_err(D::Error::custom)
    }

    fn is_unset(value: &Vec<u8>) -> bool {
        value.is_empty()
    }
}

/// `prost` represents `google.protobuf.Empty` as `()`.
impl Form<()> for Plain {
    fn write<S: Serializer>(_: &(), serializer: S) -> Result<S::Ok, S::Error> {
        super::serialize(serializer, |_| Ok(()))
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(), D::Error> {
        BTreeMap::<String, serde::de::IgnoredAny>::deserialize(deserializer).map(drop)
    }
}

impl<T: Message> Form<T> for Plain {
    fn write<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
        super::serialize(serializer, |members| value.write(members))
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        super::message(deserializer)
    }
}

/// Writes the name of an enum value, or its number if the schema does not define it.
impl<T: Enumeration> Form<i32> for T {
    fn write<S: Serializer>(number: &i32, serializer: S) -> Result<S::Ok, S::Error> {
        match T::try_from(*number) {
            Ok(value) => serializer.serialize_str(value.name()),
            Err(_) => serializer.serialize_i32(*number),
        }
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i32, D::Error> {
        deserializer.deserialize_any(Value::<T>(PhantomData))
    }

    fn is_unset(number: &i32) -> bool {
        *number == 0
    }
}

/// Reads an enum value from its name or its number.
struct Value<T>(PhantomData<T>);

impl<T: Enumeration> Visitor<'_> for Value<T> {
    type Value = i32;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name or number of an enum value")
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<i32, E> {
        number.try_into().map_err(|_| E::invalid_value(serde::de::Unexpected::Signed(number), &self))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<i32, E> {
        number.try_into().map_err(|_| E::invalid_value(serde::de::Unexpected::Unsigned(number), &self))
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<i32, E> {
        T::of(name).map(Into::into).ok_or_else(|| E::invalid_value(serde::de::Unexpected::Str(name), &self))
    }
}

impl<T, F: Form<T>> Form<Option<T>> for F {
    fn write<S: Serializer>(value: &Option<T>, serializer: S) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => F::write(value, serializer),
            None => serializer.serialize_none(),
        }
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
        F::read(deserializer).map(Some)
    }

    fn is_unset(value: &Option<T>) -> bool {
        value.is_none()
    }

    fn null() -> Option<Option<T>> {
        F::null().map(Some)
    }
}

impl<T, F: Form<T>> Form<Vec<T>> for F {
    fn write<S: Serializer>(values: &Vec<T>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(values.iter().map(|value| As::<F, T>(value, PhantomData)))
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
        deserializer.deserialize_seq(Items::<F, T>(PhantomData))
    }

    fn is_unset(values: &Vec<T>) -> bool {
        values.is_empty()
    }
}

struct Items<F, T>(PhantomData<(F, T)>);

impl<'de, F: Form<T>, T> Visitor<'de> for Items<F, T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<T>, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = items.next_element_seed(Read::<F, T>(PhantomData))? {
            values.push(value);
        }
        Ok(values)
    }
}

impl<K: Display + FromStr + Ord, T, F: Form<T>> Form<BTreeMap<K, T>> for F {
    fn write<S: Serializer>(values: &BTreeMap<K, T>, serializer: S) -> Result<S::Ok, S::Error> {
        super::serialize(serializer, |members| {
            let mut values = values.iter();
            values
                .try_for_each(|(key, value)| members.serialize_entry(&key.to_string(), &As::<F, T>(value, PhantomData)))
        })
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<K, T>, D::Error> {
        deserializer.deserialize_map(Entries::<K, F, T>(PhantomData))
    }

    fn is_unset(values: &BTreeMap<K, T>) -> bool {
        values.is_empty()
    }
}

struct Entries<K, F, T>(PhantomData<(K, F, T)>);

impl<'de, K: FromStr + Ord, F: Form<T>, T> Visitor<'de> for Entries<K, F, T> {
    type Value = BTreeMap<K, T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<BTreeMap<K, T>, A::Error> {
        let mut values = BTreeMap::new();
        while let Some(name) = members.next_key::<String>()? {
            let key =
                name.parse().map_err(|_| A::Error::custom(format_args!("`{name}` is not a valid key for the map")))?;
            values.insert(key, members.next_value_seed(Read::<F, T>(PhantomData))?);
        }
        Ok(values)
    }
}
