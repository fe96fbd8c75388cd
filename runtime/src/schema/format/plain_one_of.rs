//! The format of plain JSON values whose type a header names.

use std::marker::PhantomData;

use topology_codec::Event;

use super::{Format, PlainJson, Presence, private};
use crate::schema::topic_schemas::{SideSchemas, Undecodable};

/// An enum over several JSON Schemas, without a schema id. The first of the [topic's headers](crate::Topic::with_headers)
/// identifies the variant.
#[derive(Clone, Copy, Debug)]
pub struct PlainOneOf<T>(PhantomData<fn() -> T>);

impl<T: Event> private::Sealed for PlainOneOf<T> {}

impl<T: Event> Format for PlainOneOf<T> {
    type Value = T;
    type Borrowed = T;

    const HAS_TYPE_HEADER: bool = true;

    fn schema_of(value: &T) -> Option<usize> {
        Some(value.contract())
    }

    fn encode(value: &T, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        PlainJson::<T>::encode(value, schemas, out)
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<T, Undecodable> {
        let (contract, body) = schemas.headers.split(payload.ok_or(Undecodable::Null)?)?;
        Ok(T::read(contract, body)?)
    }

    fn copy_body(payload: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> bool {
        schemas.headers.split(payload).is_ok_and(|(_, body)| PlainJson::<T>::copy_body(body, schemas, out))
    }

    fn encode_body(value: &T, body: &[u8], schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        PlainJson::<T>::encode_body(value, body, schemas, out)
    }
}
