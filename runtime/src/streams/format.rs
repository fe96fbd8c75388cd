//! The value formats of repartition topics.

use std::borrow::Borrow as _;
use std::marker::PhantomData;

use topology_codec::Contract;

use super::operator::change::Change;
use super::operator::partial_aggregate::{self, Subtotal, Total};
use super::operator::retraction;
use crate::schema::format::{Format, Nullable, Presence, private};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, Undecodable};

/// The format of values that a processor passes between its sub-topologies: the plain encoding, without a schema id.
#[derive(Clone, Copy, Debug)]
pub struct Plain<T>(PhantomData<fn() -> T>);

/// The format of partial aggregates in a repartition topic: each combines several records of one key. Single records in
/// the format `F` are read too.
#[derive(Clone, Copy, Debug)]
pub struct Subtotals<F, T>(PhantomData<fn() -> (F, T)>);

/// The updates of an aggregate in a repartition topic, each with the row `V` that it retracts. A plain value in the format `F`,
/// as earlier releases wrote it, is read as an insertion whose `time` is `i64::MIN`.
#[derive(Clone, Copy, Debug)]
pub struct Changes<F, V>(PhantomData<fn() -> (F, V)>);

impl<T> private::Sealed for Plain<T> {}

impl<T: topology_codec::Encode + topology_codec::Decode + Send + Sync + 'static> Format for Plain<T> {
    type Value = T;
    type Borrowed = T;

    fn encode(value: &T, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        value.encode(out);
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, _: &SideSchemas) -> Result<T, Undecodable> {
        let mut cursor = topology_codec::Cursor::new(payload.ok_or(Undecodable::Null)?);
        let value = T::decode(&mut cursor).and_then(|value| cursor.finish().map(|()| value));
        value.map_err(|error| Undecodable::Body(topology_codec::ReadError::Avro(error)))
    }
}

impl<F: Format, T> private::Sealed for Subtotals<F, T> {}

impl<F: Format, T: Total> Format for Subtotals<F, T> {
    type Value = Subtotal<F::Value, T>;
    type Borrowed = Subtotal<F::Value, T>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode(value: &Subtotal<F::Value, T>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        match value {
            Subtotal::One(value) => F::encode(value.borrow(), schemas, out),
            Subtotal::Of(total) => {
                partial_aggregate::write(total, out);
                Presence::Bytes
            }
        }
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Subtotal<F::Value, T>, Undecodable> {
        match payload.and_then(partial_aggregate::read) {
            Some(total) => Ok(Subtotal::Of(total)),
            None => F::decode(payload, schemas).map(Subtotal::One),
        }
    }
}

impl<F, V> private::Sealed for Changes<F, V> {}

impl<F: Format, V> Format for Changes<F, V>
where
    V: From<F::Value> + topology_codec::Encode + topology_codec::Decode + Send + Sync + 'static,
{
    type Value = Change<V>;
    type Borrowed = Change<V>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode(change: &Change<V>, _: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        retraction::write(change, out);
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Change<V>, Undecodable> {
        match payload.and_then(retraction::read) {
            Some(change) => Ok(change),
            None => {
                Ok(Change { old: None, new: Nullable::<F>::decode(payload, schemas)?.map(V::from), time: i64::MIN })
            }
        }
    }
}

impl<K: Format, V: Format> Topic<K, V> {
    /// The same topic for a reader that accepts partial aggregates as well as single records.
    #[must_use]
    pub const fn with_subtotals<T: Total>(self) -> Topic<K, Subtotals<V, T>> {
        self.with_formats()
    }
}
