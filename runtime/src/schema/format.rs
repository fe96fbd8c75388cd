//! Defines how keys and values are serialized, with one marker type per format.
//!
//! The markers have no values; they are type parameters of [`Topic`](crate::Topic). Formats with a schema use
//! Confluent's wire format: a zero byte, the schema id as four big-endian bytes, the message indexes for Protobuf, and
//! the body. [`PlainJson`] and the formats without a schema match Kafka's built-in serializers. The set is closed, because
//! generated code needs no other format.

mod own_type;
mod plain_key;
mod plain_one_of;

use std::borrow::Borrow;
use std::marker::PhantomData;
use std::ops::Deref;

use topology_codec::{Contract, Event, SchemaFormat};

use super::spare::Spare;
use super::topic_schemas::{SideSchemas, Undecodable};

pub use own_type::Serde;
pub use plain_key::{ExactKey, PlainKey};
pub use plain_one_of::PlainOneOf;

/// A serialization format for keys or values. Only the markers in this module implement it.
pub trait Format: private::Sealed + 'static {
    /// The type that a handler receives.
    type Value: Borrow<Self::Borrowed> + Send + Sync + 'static;
    /// The type that a producer accepts.
    type Borrowed: ?Sized + Sync;

    /// The schemas to look up in the registry, if any.
    #[doc(hidden)]
    const CONTRACTS: &'static [Contract] = &[];

    /// Whether a header names the schema of a payload.
    #[doc(hidden)]
    const HAS_TYPE_HEADER: bool = false;

    /// The index of a value's schema, which is 0 unless there are several; `None` for null.
    #[doc(hidden)]
    #[inline]
    fn schema_of(_: &Self::Borrowed) -> Option<usize> {
        Some(0)
    }

    /// Appends a value's bytes to `out`.
    #[doc(hidden)]
    fn encode(value: &Self::Borrowed, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence;

    /// As [`encode`](Self::encode), but returns the reason if the type has values that cannot be written.
    #[doc(hidden)]
    #[inline]
    fn try_encode(value: &Self::Borrowed, schemas: &SideSchemas, out: &mut Vec<u8>) -> Result<Presence, String> {
        Ok(Self::encode(value, schemas, out))
    }

    /// Reads a value from all of `payload`.
    #[doc(hidden)]
    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Self::Value, Undecodable>;

    /// As [`decode`](Self::decode), but replaces `value` and may reuse its memory.
    #[doc(hidden)]
    #[inline]
    fn decode_into(payload: Option<&[u8]>, schemas: &SideSchemas, value: &mut Self::Value) -> Result<(), Undecodable> {
        Self::decode(payload, schemas).map(|decoded| *value = decoded)
    }

    /// Appends a payload without its framing, if the format can have fields that its type lacks.
    #[doc(hidden)]
    fn copy_body(_payload: &[u8], _: &SideSchemas, _out: &mut Vec<u8>) -> bool {
        false
    }

    /// As [`encode`](Self::encode), with the bytes that [`copy_body`](Self::copy_body) has found for this value.
    #[doc(hidden)]
    fn encode_body(value: &Self::Borrowed, _body: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        Self::encode(value, schemas, out)
    }

    /// Decodes a value and lends it to `take`, which lets a format avoid a copy.
    #[doc(hidden)]
    #[inline]
    fn lend<R>(
        payload: Option<&[u8]>,
        schemas: &SideSchemas,
        take: impl FnOnce(&Self::Borrowed) -> R,
    ) -> Result<R, Box<Undecodable>> {
        let Some(mut spare) = Spare::<Self::Value>::for_payload(payload) else {
            return Ok(take(Self::decode(payload, schemas)?.borrow()));
        };
        let value: &Self::Value = match &mut *spare.value {
            Some(value) => {
                Self::decode_into(payload, schemas, value)?;
                value
            }
            empty => empty.insert(Self::decode(payload, schemas)?),
        };
        let taken = take(value.borrow());
        spare.keep();
        Ok(taken)
    }
}

/// No key or no value: written as null, and ignored when read.
#[derive(Clone, Copy, Debug)]
pub struct Nothing;

/// Raw bytes.
#[derive(Clone, Copy, Debug)]
pub struct Bytes;

/// UTF-8 text without framing, as Kafka's `StringSerializer` writes it.
#[derive(Clone, Copy, Debug)]
pub struct Utf8;

/// A 32-bit number, four bytes big endian, as Kafka's `IntegerSerializer` writes it.
#[derive(Clone, Copy, Debug)]
pub struct Int;

/// A 64-bit number, eight bytes big endian, as Kafka's `LongSerializer` writes it.
#[derive(Clone, Copy, Debug)]
pub struct Long;

/// A floating-point number, eight bytes big endian, as Kafka's `DoubleSerializer` writes it.
#[derive(Clone, Copy, Debug)]
pub struct Double<T>(PhantomData<fn() -> T>);

/// An Avro record, prefixed with its schema id.
#[derive(Clone, Copy, Debug)]
pub struct Avro<T>(PhantomData<fn() -> T>);

/// A Protobuf message, prefixed with its schema id and message indexes.
#[derive(Clone, Copy, Debug)]
pub struct Protobuf<T>(PhantomData<fn() -> T>);

/// A JSON document, prefixed with its schema id.
#[derive(Clone, Copy, Debug)]
pub struct Json<T>(PhantomData<fn() -> T>);

/// A JSON document without a schema id, as Kafka Connect's `JsonConverter` writes it.
#[derive(Clone, Copy, Debug)]
pub struct PlainJson<T>(PhantomData<fn() -> T>);

/// A Protobuf message without a schema id and message indexes.
#[derive(Clone, Copy, Debug)]
pub struct PlainProtobuf<T>(PhantomData<fn() -> T>);

/// An enum over several schemas, prefixed with the schema id of the variant.
#[derive(Clone, Copy, Debug)]
pub struct OneOf<T>(PhantomData<fn() -> T>);

/// Another format, or null: `None` is a null key, or the tombstone of a compacted topic.
#[derive(Clone, Copy, Debug)]
pub struct Nullable<F>(PhantomData<fn() -> F>);

/// A key of another format that a flow does not use. It is not decoded, so it may be null.
#[derive(Clone, Copy, Debug)]
pub struct Unused<F>(PhantomData<fn() -> F>);

/// Whether the payload is null. Kafka distinguishes null from an empty value.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The payload is null.
    Null,
    /// The payload consists of the written bytes, and may be empty.
    Bytes,
}

pub(crate) mod private {
    /// Keeps the set of formats closed.
    pub trait Sealed {}
}

impl private::Sealed for Nothing {}

impl Format for Nothing {
    type Value = ();
    type Borrowed = ();

    fn schema_of((): &()) -> Option<usize> {
        None
    }

    fn encode((): &(), _: &SideSchemas, _: &mut Vec<u8>) -> Presence {
        Presence::Null
    }

    fn decode(_: Option<&[u8]>, _: &SideSchemas) -> Result<(), Undecodable> {
        Ok(())
    }
}

impl<F: Format> private::Sealed for Unused<F> {}

impl<F: Format> Format for Unused<F> {
    type Value = ();
    type Borrowed = ();

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode((): &(), _: &SideSchemas, _: &mut Vec<u8>) -> Presence {
        Presence::Null
    }

    fn decode(_: Option<&[u8]>, _: &SideSchemas) -> Result<(), Undecodable> {
        Ok(())
    }
}

impl private::Sealed for Bytes {}

impl Format for Bytes {
    type Value = Vec<u8>;
    type Borrowed = [u8];

    fn encode(value: &[u8], _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(value);
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<Vec<u8>, Undecodable> {
        payload.map(<[u8]>::to_vec).ok_or(Undecodable::Null)
    }

    #[inline]
    fn decode_into(payload: Option<&[u8]>, _: &SideSchemas, value: &mut Vec<u8>) -> Result<(), Undecodable> {
        payload.ok_or(Undecodable::Null)?.clone_into(value);
        Ok(())
    }

    #[inline]
    fn lend<R>(payload: Option<&[u8]>, _: &SideSchemas, take: impl FnOnce(&[u8]) -> R) -> Result<R, Box<Undecodable>> {
        Ok(take(payload.ok_or(Undecodable::Null)?))
    }
}

impl private::Sealed for Utf8 {}

impl Format for Utf8 {
    type Value = String;
    type Borrowed = str;

    fn encode(value: &str, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(value.as_bytes());
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<String, Undecodable> {
        let bytes = payload.ok_or(Undecodable::Null)?;
        Ok(str::from_utf8(bytes)?.to_owned())
    }

    #[inline]
    fn decode_into(payload: Option<&[u8]>, _: &SideSchemas, value: &mut String) -> Result<(), Undecodable> {
        str::from_utf8(payload.ok_or(Undecodable::Null)?)?.clone_into(value);
        Ok(())
    }

    #[inline]
    fn lend<R>(payload: Option<&[u8]>, _: &SideSchemas, take: impl FnOnce(&str) -> R) -> Result<R, Box<Undecodable>> {
        Ok(take(str::from_utf8(payload.ok_or(Undecodable::Null)?).map_err(Undecodable::Utf8)?))
    }
}

impl private::Sealed for Int {}

impl Format for Int {
    type Value = i32;
    type Borrowed = i32;

    #[inline]
    fn encode(value: &i32, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(&value.to_be_bytes());
        Presence::Bytes
    }

    #[inline]
    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<i32, Undecodable> {
        fixed(payload).map(i32::from_be_bytes)
    }
}

impl private::Sealed for Long {}

impl Format for Long {
    type Value = i64;
    type Borrowed = i64;

    #[inline]
    fn encode(value: &i64, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(&value.to_be_bytes());
        Presence::Bytes
    }

    #[inline]
    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<i64, Undecodable> {
        fixed(payload).map(i64::from_be_bytes)
    }
}

impl<T> private::Sealed for Double<T> {}

impl<T: Deref<Target = f64> + From<f64> + Send + Sync + 'static> Format for Double<T> {
    type Value = T;
    type Borrowed = T;

    fn encode(value: &T, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(&value.to_be_bytes());
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<T, Undecodable> {
        fixed(payload).map(f64::from_be_bytes).map(T::from)
    }
}

#[inline]
fn fixed<const LENGTH: usize>(payload: Option<&[u8]>) -> Result<[u8; LENGTH], Undecodable> {
    let bytes = payload.ok_or(Undecodable::Null)?;
    bytes.try_into().map_err(|_| Undecodable::Length { expected: LENGTH, found: bytes.len() })
}

/// Implements the four formats with schemas. They differ only in their types; the schemas define the encoding.
macro_rules! formats_with_schemas {
    ($($marker:ident)*) => {$(
        impl<T: Event> private::Sealed for $marker<T> {}

        impl<T: Event> Format for $marker<T> {
            type Value = T;
            type Borrowed = T;

            const CONTRACTS: &'static [Contract] = T::CONTRACTS;

            #[inline]
            fn schema_of(value: &T) -> Option<usize> {
                Some(value.contract())
            }

            fn encode(value: &T, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
                schemas.write_event(value, out)
            }

            fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<T, Undecodable> {
                schemas.read_event::<T, _>(payload, T::read)
            }

            #[inline]
            fn decode_into(payload: Option<&[u8]>, schemas: &SideSchemas, value: &mut T) -> Result<(), Undecodable> {
                let unused = schemas.unused_strings;
                schemas.read_event::<T, _>(payload, |contract, body| value.read_without(contract, body, unused))
            }

            fn copy_body(payload: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> bool {
                let contract = schemas.read_frame(payload, |contract, body| {
                    out.extend_from_slice(body);
                    Ok(T::CONTRACTS.get(contract))
                });
                contract.ok().flatten().is_some_and(|contract| contract.format != SchemaFormat::Avro)
            }

            fn encode_body(value: &T, body: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
                schemas.write_frame(value.contract(), out);
                Bytes::encode(body, schemas, out)
            }
        }
    )*};
}

formats_with_schemas!(Avro Protobuf Json OneOf);

/// Implements the formats whose values have a schema, but no schema id.
macro_rules! formats_without_framing {
    ($($marker:ident)*) => {$(
        impl<T: Event> private::Sealed for $marker<T> {}

        impl<T: Event> Format for $marker<T> {
            type Value = T;
            type Borrowed = T;

            fn encode(value: &T, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
                value.write(out);
                Presence::Bytes
            }

            fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<T, Undecodable> {
                Ok(T::read(0, payload.ok_or(Undecodable::Null)?)?)
            }

            fn copy_body(payload: &[u8], _: &SideSchemas, out: &mut Vec<u8>) -> bool {
                out.extend_from_slice(payload);
                true
            }

            fn encode_body(_: &T, body: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
                Bytes::encode(body, schemas, out)
            }
        }
    )*};
}

formats_without_framing!(PlainJson PlainProtobuf);

impl<F: Format> private::Sealed for Nullable<F> {}

impl<F: Format> Format for Nullable<F> {
    type Value = Option<F::Value>;
    type Borrowed = Option<F::Value>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;
    const HAS_TYPE_HEADER: bool = F::HAS_TYPE_HEADER;

    fn schema_of(value: &Option<F::Value>) -> Option<usize> {
        F::schema_of(value.as_ref()?.borrow())
    }

    fn encode(value: &Option<F::Value>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        match value {
            Some(value) => F::encode(value.borrow(), schemas, out),
            None => Presence::Null,
        }
    }

    fn try_encode(value: &Option<F::Value>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Result<Presence, String> {
        value.as_ref().map_or(Ok(Presence::Null), |value| F::try_encode(value.borrow(), schemas, out))
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Option<F::Value>, Undecodable> {
        match payload {
            Some(_) => F::decode(payload, schemas).map(Some),
            None => Ok(None),
        }
    }

    fn decode_into(payload: Option<&[u8]>, schemas: &SideSchemas, value: &mut Self::Value) -> Result<(), Undecodable> {
        match value {
            Some(value) if payload.is_some() => F::decode_into(payload, schemas, value),
            _ => Self::decode(payload, schemas).map(|decoded| *value = decoded),
        }
    }

    fn copy_body(payload: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> bool {
        F::copy_body(payload, schemas, out)
    }
}
