//! Protobuf messages as the JSON that [Protobuf's documentation](https://protobuf.dev/programming-guides/json/) gives.
//!
//! Generated code lists the fields of a message in [`serde_as_message`](crate::serde_as_message), the members of a `oneof`
//! in [`serde_as_one_of`](crate::serde_as_one_of), and names enums in
//! [`serde_as_enumeration`](crate::serde_as_enumeration); what each becomes is decided here. This module knows no `prost`:
//! the crate of the events has the forms of well-known types.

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

/// A message, member by member.
pub trait Message: Default {
    /// Writes every field that is there.
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error>;

    /// Reads the value of a field, and says whether there is one of this name.
    fn read<'de, M: MapAccess<'de>>(&mut self, name: &str, members: &mut M) -> Result<bool, M::Error>;
}

/// What is in a `oneof`: a member of the message that it is in.
pub trait OneOf: Sized {
    /// Writes the member.
    fn write<M: SerializeMap>(&self, members: &mut M) -> Result<(), M::Error>;

    /// Reads the value of a member, and says whether there is one of this name.
    fn read<'de, M: MapAccess<'de>>(this: &mut Option<Self>, name: &str, members: &mut M) -> Result<bool, M::Error>;
}

/// An enum, whose fields hold numbers.
pub trait Enumeration: Copy + TryFrom<i32> + Into<i32> {
    /// The value as the schema writes it.
    fn name(self) -> &'static str;

    /// The value of that name.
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

/// Writes a member.
pub fn write<F: Form<T>, T, M: SerializeMap>(name: &'static str, value: &T, members: &mut M) -> Result<(), M::Error> {
    members.serialize_entry(name, &As::<F, T>(value, PhantomData))
}

/// Writes a member if there is something to say: not if it is empty, zero or `None`.
pub fn write_set<F: Form<T>, T, M: SerializeMap>(
    name: &'static str,
    value: &T,
    members: &mut M,
) -> Result<(), M::Error> {
    if F::is_unset(value) { Ok(()) } else { write::<F, T, M>(name, value, members) }
}

/// Reads the value of a member; `None` if it is `null` and that means nothing to it.
pub fn read<'de, F: Form<T>, T, M: MapAccess<'de>>(members: &mut M) -> Result<Option<T>, M::Error> {
    members.next_value_seed(Nullable::<F, T>(PhantomData))
}

/// Writes a message, or what is in a `oneof`, as an object.
pub fn serialize<S: Serializer>(
    serializer: S,
    write: impl FnOnce(&mut S::SerializeMap) -> Result<(), S::Error>,
) -> Result<S::Ok, S::Error> {
    let mut members = serializer.serialize_map(None)?;
    write(&mut members)?;
    members.end()
}

/// Reads a message. Members that it does not know are skipped.
pub fn message<'de, T: Message, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_map(Object(T::default()))
}

/// Reads what is in a `oneof`, from an object with that member.
pub fn one_of<'de, T: OneOf, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let member: Member<T> = deserializer.deserialize_map(Object(Member(None)))?;
    member.0.ok_or_else(|| D::Error::custom("the object has none of the fields of the oneof"))
}

/// Reads a value of an enum by its name or its number.
pub fn enumeration<'de, T: Enumeration, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let number = <T as Form<i32>>::read(deserializer)?;
    T::try_from(number).map_err(|_| D::Error::custom(format_args!("the enum has no value {number}")))
}

/// A value in a form, as Serde wants it.
struct As<'a, F, T>(&'a T, PhantomData<F>);

impl<F: Form<T>, T> Serialize for As<'_, F, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        F::write(self.0, serializer)
    }
}

/// Reads a value in a form.
struct Read<F, T>(PhantomData<(F, T)>);

impl<'de, F: Form<T>, T> DeserializeSeed<'de> for Read<F, T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        F::read(deserializer)
    }
}

/// Reads a value in a form, or `null`.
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

/// Reads the members of an object into a value.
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

/// A message that is nothing but a `oneof`.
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
