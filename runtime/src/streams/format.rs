//! The value formats of internal topics.

mod rows;

pub use rows::{Changes, Responses, TableChanges};

use std::borrow::Borrow as _;
use std::marker::PhantomData;

use topology_codec::Contract;

use super::operator::partial_aggregate::{self, Partial, PartialFunctions, Subtotal, Total};
use crate::engine::output::Combinable as _;
use crate::schema::format::{Format, Presence, private};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, Undecodable};

/// The format of values that a processor passes between its sub-topologies: the plain encoding, without a schema id.
#[derive(Clone, Copy, Debug)]
pub struct Plain<T>(PhantomData<fn() -> T>);

/// The format of partial aggregates in a repartition topic. Each partial aggregate combines several records of one key.
/// The format also decodes single records in the format `F`.
#[derive(Clone, Copy, Debug)]
pub struct Subtotals<F, T>(PhantomData<fn() -> (F, T)>);

/// As [`Subtotals`], which reads version 1 of partial aggregates, for version 2.
#[derive(Clone, Copy, Debug)]
pub struct Partials<F, P>(PhantomData<fn() -> (F, P)>);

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
                partial_aggregate::write_total(total, out);
                Presence::Bytes
            }
        }
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Subtotal<F::Value, T>, Undecodable> {
        match payload.and_then(partial_aggregate::read_total) {
            Some(total) => Ok(Subtotal::Of(total)),
            None => F::decode(payload, schemas).map(Subtotal::One),
        }
    }
}

impl<F: Format, P> private::Sealed for Partials<F, P> {}

impl<F: Format, P: PartialFunctions> Format for Partials<F, P> {
    type Value = Subtotal<F::Value, Partial<P>>;
    type Borrowed = Self::Value;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    #[inline]
    fn encode(value: &Self::Value, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        match value {
            Subtotal::One(value) => F::encode(value.borrow(), schemas, out),
            Subtotal::Of(partial) => {
                partial.write(out);
                Presence::Bytes
            }
        }
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Self::Value, Undecodable> {
        match payload.and_then(partial_aggregate::read) {
            Some(partial) => Ok(Subtotal::Of(partial)),
            None => F::decode(payload, schemas).map(Subtotal::One),
        }
    }
}

impl<K: Format, V: Format> Topic<K, V> {
    /// As [`with_subtotals`](Self::with_subtotals), for partial aggregates of version 2.
    #[must_use]
    pub const fn with_partials<P: PartialFunctions>(self) -> Topic<K, Partials<V, P>> {
        self.with_formats()
    }

    /// The same topic for a reader that accepts partial aggregates as well as single records.
    #[must_use]
    pub const fn with_subtotals<T: Total>(self) -> Topic<K, Subtotals<V, T>> {
        self.with_formats()
    }
}
