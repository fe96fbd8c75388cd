//! Schema evolution of state: a store reads the values that other versions of its schemas have written.
//!
//! Every changelog partition [records](topology_codec::state_schema) the schemas of its writers. A restore converts each value with
//! another fingerprint by Avro's schema resolution. The changelog retains that value until its key changes, so a deployment rewrites
//! nothing. Local files of another fingerprint are discarded instead, because they may lack fields that the changelog has.
//!
//! * [`declaration`]: the schemas that generated code declares for a store.
//! * [`conversion`]: rewrites the rows inside one value.

mod conversion;
mod declaration;

use std::borrow::Cow;
use std::collections::BTreeMap;

use topology_codec::state_schema::{SCHEMA_KEY, StateSchema, WRITER_KEY};

use super::store::{ChangeSink, IncompatibleState, RESERVED_PREFIX};
use conversion::Conversion;
pub use declaration::StoreSchema;

/// The schemas of a store, and those that one partition of its changelog has recorded.
#[derive(Debug)]
pub(crate) struct SchemaCatalog {
    own: StoreSchema,
    /// The records by their keys, each with its schemas if this release can parse them.
    recorded: BTreeMap<Vec<u8>, (Vec<u8>, Option<StateSchema>)>,
    /// How the values of each fingerprint are read, if they can be. Compiled on first use.
    conversions: BTreeMap<u32, Option<Conversion>>,
}

/// Whether a changelog key is that of a schema, or of the id of one.
pub(crate) fn is_schema_key(key: &[u8]) -> bool {
    key.starts_with(SCHEMA_KEY) || key == WRITER_KEY
}

impl SchemaCatalog {
    pub(crate) fn new(own: StoreSchema) -> Self {
        Self { own, recorded: BTreeMap::new(), conversions: BTreeMap::new() }
    }

    /// Applies a changelog record with a [schema key](is_schema_key). Fails if values have the store's own fingerprint and another
    /// meaning, such as timestamps in another unit.
    pub(crate) fn restore(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), IncompatibleState> {
        if key == WRITER_KEY {
            return Ok(());
        }
        self.conversions.clear();
        let Some(value) = value else {
            self.recorded.remove(key);
            return Ok(());
        };
        let schema = StateSchema::read(value);
        let is_sibling = |other: &&StateSchema| other.fingerprint == self.own.fingerprint && key != self.own.key();
        let sibling = schema.as_ref().filter(is_sibling).map(|other| Conversion::new(other, &self.own.describe()));
        self.recorded.insert(key.to_vec(), (value.to_vec(), schema));
        sibling.transpose().map(drop).map_err(|reason| self.refuse(&reason))
    }

    /// A value of the changelog in the store's own schema.
    #[inline]
    pub(crate) fn convert<'v>(&mut self, key: &[u8], value: &'v [u8]) -> Result<Cow<'v, [u8]>, IncompatibleState> {
        if value.starts_with(&self.own.fingerprint.to_be_bytes()) || key.starts_with(RESERVED_PREFIX) {
            return Ok(Cow::Borrowed(value));
        }
        let (fingerprint, body) = value.split_first_chunk().ok_or(IncompatibleState)?;
        let fingerprint = u32::from_be_bytes(*fingerprint);
        if !self.conversions.contains_key(&fingerprint) {
            let conversion = self.compile(fingerprint);
            self.conversions.insert(fingerprint, conversion);
        }
        let conversion = self.conversions[&fingerprint].as_ref().ok_or(IncompatibleState)?;
        conversion.apply(key, body).map(Cow::Owned).ok_or(IncompatibleState)
    }

    /// Emits what precedes the changes of a commit: the store's schemas unless the changelog has them, and their id.
    pub(crate) fn announce(&mut self, sink: &mut dyn FnMut(&[u8], &[u8])) {
        self.recorded.entry(self.own.key()).or_insert_with_key(|key| {
            let value = self.own.to_record();
            sink(key, &value);
            (value, Some(self.own.describe()))
        });
        sink(WRITER_KEY, &self.own.id.to_be_bytes());
    }

    /// Emits the recorded schemas, for a snapshot or a checkpoint.
    pub(crate) fn emit_all(&self, sink: ChangeSink<'_>) {
        self.recorded.iter().for_each(|(key, (value, _))| sink(key, Some(value), 0));
    }

    /// The keys of the other schemas that have the store's fingerprint. They are obsolete once all values have been rewritten.
    pub(crate) fn siblings(&self) -> impl Iterator<Item = &[u8]> {
        self.with_fingerprint(self.own.fingerprint).map(|(key, _)| key).filter(|key| *key != self.own.key())
    }

    fn with_fingerprint(&self, fingerprint: u32) -> impl Iterator<Item = (&[u8], &StateSchema)> {
        let schemas = self.recorded.iter().filter_map(|(key, (_, schema))| Some((key.as_slice(), schema.as_ref()?)));
        schemas.filter(move |(_, schema)| schema.fingerprint == fingerprint)
    }

    /// A value does not say which of the versions with its fingerprint has written it, so all of them must be readable.
    fn compile(&self, fingerprint: u32) -> Option<Conversion> {
        let reader = self.own.describe();
        let conversions = self.with_fingerprint(fingerprint).map(|(_, writer)| match writer.can_evolve {
            true => Conversion::new(writer, &reader),
            false => Err("the flow that wrote them retracts or joins these rows in their serialized form".to_owned()),
        });
        let conversions: Result<Vec<Conversion>, String> = conversions.collect();
        let conversion = conversions.map_err(|reason| self.refuse(&reason)).ok()?.pop()?;
        let topic = self.own.changelog;
        if conversion.drops_fields() {
            tracing::warn!(
                topic,
                "the state has fields that this version does not know; keys that it updates lose them"
            );
        } else {
            tracing::info!(topic, "converting state that was written with another schema");
        }
        Some(conversion)
    }

    /// Later records may replace the values, so this is not fatal yet.
    fn refuse(&self, reason: &str) -> IncompatibleState {
        tracing::warn!(topic = self.own.changelog, "cannot read the values of another schema: {reason}");
        IncompatibleState
    }
}

#[cfg(test)]
mod tests;
