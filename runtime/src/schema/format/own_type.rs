//! The format of JSON values that have a type of the application.

use std::any::type_name;
use std::error::Error;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use topology_codec::{Contract, Event, ReadError};

use super::{Format, Presence, private};
use crate::schema::topic_schemas::{SideSchemas, Undecodable};

/// The JSON format `F`, with the application's type `T` for its values.
///
/// The JSON is that of `T`, and the generated type of `F` must be able to read it too. Otherwise a record is poison, and
/// a send fails with [`SendError::Refused`](crate::SendError::Refused).
#[derive(Clone, Copy, Debug)]
pub struct Serde<F, T>(PhantomData<fn() -> (F, T)>);

#[derive(Debug, thiserror::Error)]
#[error("`{0}` rejects it")]
struct Rejected(&'static str, #[source] serde_json::Error);

impl<F, T> private::Sealed for Serde<F, T> {}

impl<F, G, T> Format for Serde<F, T>
where
    F: Format<Value = G, Borrowed = G>,
    G: Event,
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    type Value = T;
    type Borrowed = T;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    /// Producers call `try_encode`, so only the input of a test can cause this panic.
    fn encode(value: &T, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        Self::try_encode(value, schemas, out).unwrap_or_else(|reason| panic!("{reason}"))
    }

    fn try_encode(value: &T, schemas: &SideSchemas, out: &mut Vec<u8>) -> Result<Presence, String> {
        let name = type_name::<T>();
        let body = serde_json::to_vec(value).map_err(|error| format!("`{name}` cannot be serialized: {error}"))?;
        let generated = G::read(0, &body).map_err(|error| {
            format!("the JSON of `{name}` does not match the topic's schema: {}", error.source().unwrap_or(&error))
        })?;
        Ok(F::encode_body(&generated, &body, schemas, out))
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<T, Undecodable> {
        F::decode(payload, schemas)?;
        let mut body = Vec::new();
        F::copy_body(payload.ok_or(Undecodable::Null)?, schemas, &mut body);
        Ok(serde_json::from_slice(&body).map_err(|error| ReadError::json(Rejected(type_name::<T>(), error)))?)
    }
}
