//! Implements [Protobuf's JSON mapping](https://protobuf.dev/programming-guides/json/) with Serde.
//!
//! Generated code lists the fields of a message in [`serde_as_message`](crate::serde_as_message), the members of a
//! `oneof` in [`serde_as_one_of`](crate::serde_as_one_of), and enums in
//! [`serde_as_enumeration`](crate::serde_as_enumeration). This module decides their JSON. It does not depend on
//! `prost`, so the events crate implements the mapping of the well-known types.

mod form;
mod macros;
mod paths;

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserializer, Serialize, Serializer};

pub use form::{Form, Plain};
pub use paths::{paths_of_text, paths_to_text};

/// A Protobuf message that is serialized field by field.
pub trait Message: Default {
    /// Writes every field that is set.
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error>;

    /// Reads the value of the field `name`. Returns false if the message has no such field.
    fn read<'de, M: MapAccess<'de>>(&mut self, name: &str, members: &mut M) -> Result<bool, M::Error>;
}

/// The value of a `oneof`, which is serialized as a field of the enclosing message.
pub trait OneOf: Sized {
    /// Writes the field that is set.
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error>;

    /// Reads the value of the field `name`. Returns false if the `oneof` has no such field.
    fn read<'de, M: MapAccess<'de>>(this: &mut Option<Self>, name: &str, members: &mut M) -> Result<bool, M::Error>;
}

/// A Protobuf enum. Message fields store its values as `i32`.
pub trait Enumeration: Copy + TryFrom<i32> + Into<i32> {
    /// The name of the value in the schema.
    fn name(self) -> &'static str;

    /// Looks up a value by its name.
    fn of(name: &str) -> Option<Self>;
}

impl<T: Message> Message for Box<T> {
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error> {
        T::write(self, members)
    }

    fn read<'de, M: MapAccess<'de>>(&mut self, name: &str, members: &mut M) -> Result<bool, M::Error> {
        T::read(self, name, members)
    }
}

/// Writes a field.
pub fn write<F: Form<T>, T, M: SerializeMap>(name: &'static str, value: &T, members: &mut M) -> Result<(), M::Error> {
    members.serialize_entry(name, &As::<F, T>(value, PhantomData))
}

/// Writes a field unless it is empty, zero or `None`.
pub fn write_set<F: Form<T>, T, M: SerializeMap>(
    name: &'static str,
    value: &T,
    members: &mut M,
) -> Result<(), M::Error> {
    if F::is_unset(value) { Ok(()) } else { write::<F, T, M>(name, value, members) }
}

/// Reads a field value; `None` for a `null` that means "not set".
pub fn read<'de, F: Form<T>, T, M: MapAccess<'de>>(members: &mut M) -> Result<Option<T>, M::Error> {
    members.next_value_seed(Nullable::<F, T>(PhantomData))
}

/// Serializes a message or a `oneof` as an object.
pub fn serialize<S: Serializer>(
    serializer: S,
    write: impl FnOnce(&mut S::SerializeMap) -> Result<(), S::Error>,
) -> Result<S::Ok, S::Error> {
    let mut members = serializer.serialize_map(None)?;
    write(&mut members)?;
    members.end()
}

/// Deserializes a message, and skips unknown fields.
pub fn message<'de, T: Message, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_map(Object(T::default()))
}

/// Deserializes a `oneof` from an object with one of its fields.
pub fn one_of<'de, T: OneOf, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let member: Member<T> = deserializer.deserialize_map(Object(Member(None)))?;
    member.0.ok_or_else(|| D::Error::custom("the object has none of the fields of the oneof"))
}

/// Deserializes an enum value from its name or its number.
pub fn enumeration<'de, T: Enumeration, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let number = <T as Form<i32>>::read(deserializer)?;
    T::try_from(number).map_err(|_| D::Error::custom(format_args!("the enum has no value {number}")))
}

/// Implements `Serialize` for a value through the mapping `F`.
struct As<'a, F, T>(&'a T, PhantomData<F>);

impl<F: Form<T>, T> Serialize for As<'_, F, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        F::write(self.0, serializer)
    }
}

/// Deserializes a value through the mapping `F`.
struct Read<F, T>(PhantomData<(F, T)>);

impl<'de, F: Form<T>, T> DeserializeSeed<'de> for Read<F, T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        F::read(deserializer)
    }
}

/// Deserializes `null`, or a value through the mapping `F`.
struct Nullable<F, T>(PhantomData<(F, T)>);

impl<'de, F: Form<T>, T> DeserializeSeed<'de> for Nullable<F, T> {
    type Value = Option<T>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<T>, D::Error> {
        deserializer.deserialize_option(self)
    }
}

impl<'de, F: Form<T>, T> Visitor<'de> for Nullable<F, T> {
    type Value = Option<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value or null")
    }

    fn visit_none<E: Error>(self) -> Result<Option<T>, E> {
        Ok(F::null())
    }

    fn visit_unit<E: Error>(self) -> Result<Option<T>, E> {
        Ok(F::null())
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<T>, D::Error> {
        F::read(deserializer).map(Some)
    }
}

/// Reads the fields of a JSON object into a message.
struct Object<T>(T);

impl<'de, T: Message> Visitor<'de> for Object<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(mut self, mut members: M) -> Result<T, M::Error> {
        while let Some(name) = members.next_key::<String>()? {
            if !self.0.read(&name, &mut members)? {
                members.next_value::<IgnoredAny>()?;
            }
        }
        Ok(self.0)
    }
}

/// Adapts a `oneof` to a message without other fields.
struct Member<T>(Option<T>);

impl<T> Default for Member<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: OneOf> Message for Member<T> {
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error> {
        self.0.iter().try_for_each(|value| value.write(members))
    }

    fn read<'de, M: MapAccess<'de>>(&mut self, name: &str, members: &mut M) -> Result<bool, M::Error> {
        T::read(&mut self.0, name, members)
    }
}

#[cfg(test)]
mod tests;
