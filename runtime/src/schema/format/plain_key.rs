//! The formats of keys that are JSON without a schema id.

use std::marker::PhantomData;

use serde_json::{Map, Value};
use topology_codec::internal::escape_like_connect;
use topology_codec::{Event, ReadError};

use super::{Format, PlainJson, Presence, private};
use crate::schema::topic_schemas::{SideSchemas, Undecodable};

/// A JSON key without a schema id. It has the bytes that Kafka Connect's `JsonConverter` writes, and so the same partition.
/// A key with an undeclared property cannot be decoded.
#[derive(Clone, Copy, Debug)]
pub struct PlainKey<T>(PhantomData<fn() -> T>);

/// A [`PlainKey`] of a topic that is co-partitioned with another. A key in any other notation cannot be decoded, because
/// the equal keys of the other topic can be in another partition.
#[derive(Clone, Copy, Debug)]
pub struct ExactKey<T>(PhantomData<fn() -> T>);

#[derive(Debug, thiserror::Error)]
#[error(
    "it differs at byte {0} from the compact JSON of its schema, so a join would look for it in another partition; \
     correct the key schema, or read the topic with `source` and `key_by: key` (then `to_table` for a table)"
)]
struct OtherNotation(usize);

#[derive(Debug, thiserror::Error)]
#[error("its property {0:?} is not declared, so different keys would count as one; add it to the key schema")]
struct UndeclaredProperty(String);

impl<T: Event> private::Sealed for PlainKey<T> {}

impl<T: Event> Format for PlainKey<T> {
    type Value = T;
    type Borrowed = T;

    fn encode(key: &T, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        let start = out.len();
        key.write(out);
        escape_like_connect(out, start);
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<T, Undecodable> {
        read(payload, schemas).map(|(key, _)| key)
    }
}

impl<T: Event> private::Sealed for ExactKey<T> {}

impl<T: Event> Format for ExactKey<T> {
    type Value = T;
    type Borrowed = T;

    fn encode(key: &T, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        PlainKey::<T>::encode(key, schemas, out)
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<T, Undecodable> {
        match read(payload, schemas)? {
            (key, None) => Ok(key),
            (_, Some(difference)) => Err(ReadError::json(difference).into()),
        }
    }
}

/// Decodes a key, and finds where its notation differs from ours. Fails if its type would drop a property.
fn read<T: Event>(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<(T, Option<OtherNotation>), Undecodable> {
    let key = PlainJson::<T>::decode(payload, schemas)?;
    let found = payload.unwrap_or_default();
    let mut written = Vec::with_capacity(found.len());
    PlainKey::<T>::encode(&key, schemas, &mut written);
    Ok((key, compare(found, &written)?))
}

fn compare(found: &[u8], written: &[u8]) -> Result<Option<OtherNotation>, ReadError> {
    if found == written {
        return Ok(None);
    }
    let [all, declared] =
        [found, written].map(|json| serde_json::from_slice::<Map<String, Value>>(json).unwrap_or_default());
    if let Some((name, _)) = all.into_iter().find(|(name, value)| !value.is_null() && !declared.contains_key(name)) {
        return Err(ReadError::json(UndeclaredProperty(name)));
    }
    let equal = written.iter().zip(found).take_while(|(ours, theirs)| ours == theirs).count();
    Ok(Some(OtherNotation(equal + 1)))
}
