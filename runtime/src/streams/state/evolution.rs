//! Schema evolution of state: a store reads values that were written with other versions of its schemas.
//!
//! Every changelog partition [records](topology_codec::state_schema) the schemas of its writers. A restore applies Avro
//! schema resolution to each value whose fingerprint differs from the store's. The changelog retains the old value
//! until its key is updated, so a deployment rewrites nothing. Local files with another fingerprint are discarded
//! instead of converted, because they may lack fields that the changelog has.
//!
//! Two kinds of values carry no schema version: whole records that release 0.1.0 accumulated, and `collect` chunks in
//! format 1. They are read with the [initial](INITIAL_ID) schemas of their changelog partition. If the partition has
//! recorded none yet, they are read with the store's own schemas.
//!
//! * [`declaration`], [`function`]: the schemas that generated code declares for a store.
//! * [`conversion`]: rewrites the rows inside one value.
//! * [`order`]: reorders the functions of an accumulator between manifest order and changelog order.
//! * [`migration`]: adds and drops the functions of an accumulator. [`shape`] finds their boundaries.
//! * [`partials`]: does the same for the partial aggregates that were in flight during a migration.
//! * [`splice`]: combines the functions of two accumulators.

mod conversion;
mod declaration;
mod function;
mod migration;
mod order;
pub(crate) mod partials;
mod shape;
mod splice;

use std::borrow::Cow;
use std::collections::BTreeMap;

use topology_codec::state_schema::{
    Chunk, INITIAL_ID, Layout, LostField, SCHEMA_KEY, StateSchema, WRITER_KEY, are_equivalent,
};

use super::elements::ElementStore;
use super::store::{ChangeSink, IncompatibleState, RESERVED_PREFIX};
use crate::streams::operator::aggregate::Owner;
use conversion::Conversion;
pub use declaration::StoreSchema;
pub use function::StoredFunction;
use function::measure;
pub(crate) use migration::FieldMigration;
use order::FunctionOrder;
pub(crate) use splice::FieldSplice;

/// The schemas that a store declares, and the schemas that one partition of its changelog has recorded.
#[derive(Debug)]
pub(crate) struct SchemaCatalog {
    declared: StoreSchema,
    /// `declared` with its functions in changelog order. `order` translates between the two orders if they differ.
    own: StoreSchema,
    order: Option<FunctionOrder>,
    /// The schema records by key: the raw value, and its parsed form if this release can parse it.
    recorded: BTreeMap<Vec<u8>, (Vec<u8>, Option<StateSchema>)>,
    /// The conversion for the values of each version; `None` if they cannot be read. Compiled on first use.
    conversions: BTreeMap<Version, Option<Conversion>>,
    /// Whether the changelog has been searched for schemas up to its end.
    is_complete: bool,
    /// Every schema seen so far. Their aliases give the history of the field names.
    history: Vec<StateSchema>,
    /// The schemas whose values have been converted. `has_lost_fields` is set if a later schema shows that a conversion
    /// dropped a renamed field.
    converted: Vec<StateSchema>,
    has_lost_fields: bool,
    /// Whether `announce` has checked that the changelog's record of the store's own schemas is up to date.
    is_announced: bool,
}

/// The fingerprint of a value; `None` if it has the initial schemas.
type Version = Option<u32>;

/// Whether a changelog key belongs to a schema record, or to the record with the writer's schema id.
pub(crate) fn is_schema_key(key: &[u8]) -> bool {
    key.starts_with(SCHEMA_KEY) || key == WRITER_KEY
}

impl SchemaCatalog {
    pub(crate) fn new(own: StoreSchema) -> Self {
        Self {
            declared: own.clone(),
            own,
            order: None,
            recorded: BTreeMap::new(),
            conversions: BTreeMap::new(),
            is_complete: false,
            history: Vec::new(),
            converted: Vec::new(),
            has_lost_fields: false,
            is_announced: false,
        }
    }

    /// Sets the order of the functions in stored accumulators. `order` has the manifest position of each stored
    /// function, and is empty if both orders are equal.
    pub(crate) fn reorder(&mut self, order: &[usize]) {
        let (order, own) = (!order.is_empty()).then(|| FunctionOrder::new(&self.declared, order)).unzip();
        (self.order, self.own) = (order, own.unwrap_or_else(|| self.declared.clone()));
        self.conversions.clear();
    }

    /// Translates accumulators to and from changelog order; `None` if that equals the manifest order.
    pub(crate) fn order(&self) -> Option<&FunctionOrder> {
        self.order.as_ref()
    }

    /// Whether values were converted before a later schema showed that one of their fields had been renamed.
    pub(crate) fn has_lost_fields(&self) -> bool {
        self.has_lost_fields
    }

    /// Copies the schema history of another catalog.
    pub(crate) fn inherit_history(&mut self, other: &Self) {
        self.history.clone_from(&other.history);
    }

    pub(crate) fn changelog(&self) -> &'static str {
        self.own.changelog
    }

    pub(crate) fn mark_complete(&mut self) {
        self.is_complete = true;
        self.conversions.clear();
    }

    /// Applies a changelog record with a [schema key](is_schema_key). Fails if values have the store's own fingerprint
    /// but a different meaning, such as timestamps in another unit.
    pub(crate) fn restore(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), IncompatibleState> {
        if key == WRITER_KEY {
            return Ok(());
        }
        self.conversions.clear();
        self.is_announced = false;
        let Some(value) = value else {
            self.recorded.remove(key);
            return Ok(());
        };
        let schema = StateSchema::read(value);
        if let Some(renamer) = schema.as_ref().filter(|schema| !self.history.contains(schema)) {
            let own = self.own.describe();
            self.has_lost_fields |= self.converted.iter().any(|writer| follows_renames(&own, writer, renamer).is_err());
            self.history.push(renamer.clone());
        }
        let is_sibling =
            |other: &&StateSchema| are_equivalent(other.fingerprint, self.own.fingerprint) && key != self.own.key();
        let sibling = schema.as_ref().filter(is_sibling).map(|other| self.conversion_from(other));
        self.recorded.insert(key.to_vec(), (value.to_vec(), schema));
        sibling.transpose().map(drop).map_err(|reason| self.refuse(&reason))
    }

    /// Converts a changelog value to the store's own schema.
    #[inline]
    pub(crate) fn convert<'v>(&mut self, key: &[u8], value: &'v [u8]) -> Result<Cow<'v, [u8]>, IncompatibleState> {
        if key.starts_with(RESERVED_PREFIX) {
            return self.convert_element(key, value);
        }
        let (fingerprint, body) = value.split_first_chunk().ok_or(IncompatibleState)?;
        let fingerprint = u32::from_be_bytes(*fingerprint);
        if are_equivalent(fingerprint, self.own.fingerprint) {
            return Ok(Cow::Borrowed(value));
        }
        let converted = match self.own.unversioned.filter(|old| are_equivalent(fingerprint, old.fingerprint)) {
            Some(unversioned) => {
                let (record, body) = without_record_schema(body, self.own.layout).ok_or(IncompatibleState)?;
                match self.conversion(None)? {
                    Some((conversion, own)) => conversion.apply(key, &body, &own.functions),
                    None if record.is_some_and(|record| record != unversioned.record) => None,
                    None => Some([&self.own.fingerprint.to_be_bytes(), &body[..]].concat()),
                }
            }
            None => self
                .conversion(Some(fingerprint))?
                .and_then(|(conversion, own)| conversion.apply(key, body, &own.functions)),
        };
        converted.map(Cow::Owned).ok_or(IncompatibleState)
    }

    /// Converts a value with a reserved key. Only `collect` chunks can differ in schema from their accumulator.
    fn convert_element<'v>(&mut self, key: &[u8], value: &'v [u8]) -> Result<Cow<'v, [u8]>, IncompatibleState> {
        let position = ElementStore::name_of(key).and_then(Owner::position_in);
        let index = self.own.functions.iter().position(|function| position.is_some() && function.list == position);
        let Chunk { fingerprint, values } = Chunk::split(value);
        let is_own = fingerprint.is_some_and(|fingerprint| are_equivalent(fingerprint, self.own.fingerprint));
        let Some(index) = index.filter(|_| !is_own) else { return Ok(Cow::Borrowed(value)) };
        let Some((conversion, own)) = self.conversion(fingerprint)? else { return Ok(Cow::Borrowed(value)) };
        conversion.apply_to_chunk(values, index, &own.functions[index]).map(Cow::Owned).ok_or(IncompatibleState)
    }

    /// The conversion for the values of a version; `None` if they are assumed to have the store's own schemas.
    fn conversion(&mut self, version: Version) -> Result<Option<(&Conversion, &StoreSchema)>, IncompatibleState> {
        if version.is_none() && !self.recorded.contains_key(&StateSchema::key(INITIAL_ID)) {
            return if self.is_complete { Ok(None) } else { Err(IncompatibleState) };
        }
        if !self.conversions.contains_key(&version) {
            let conversion = self.compile(version);
            let writers = self.with_version(version).map(|(_, writer)| writer);
            let writers: Vec<_> =
                writers.filter(|writer| conversion.is_some() && !self.converted.contains(writer)).cloned().collect();
            self.converted.extend(writers);
            self.conversions.insert(version, conversion);
        }
        Ok(Some((self.conversions[&version].as_ref().ok_or(IncompatibleState)?, &self.own)))
    }

    /// Emits the records that precede the changes of a commit: the store's schemas if the changelog lacks them, and
    /// then the schema id.
    pub(crate) fn announce(&mut self, sink: &mut dyn FnMut(&[u8], &[u8])) {
        if !std::mem::replace(&mut self.is_announced, true) {
            // The record is outdated if the accumulators had another order when this version last ran.
            let (key, own) = (self.own.key(), self.own.describe().accumulator);
            let recorded = self.recorded.get(&key).and_then(|(_, recorded)| recorded.as_ref());
            if recorded.is_some_and(|recorded| recorded.accumulator != own) {
                self.recorded.remove(&key);
            }
        }
        if !self.recorded.contains_key(&self.own.key()) {
            let initial = self.own.initial().map(|schema| (StateSchema::key(INITIAL_ID), schema));
            for (key, schema) in initial.into_iter().chain([(self.own.key(), self.own.describe())]) {
                self.recorded.entry(key).or_insert_with_key(|key| {
                    let value = declaration::record(schema.clone());
                    sink(key, &value);
                    (value, Some(schema))
                });
            }
        }
        sink(WRITER_KEY, &self.own.id.to_be_bytes());
    }

    /// Emits the recorded schemas, for a snapshot or a checkpoint.
    pub(crate) fn emit_all(&self, sink: ChangeSink<'_>) {
        self.recorded.iter().for_each(|(key, (value, _))| sink(key, Some(value), 0));
    }

    /// The keys of other schemas with the store's fingerprint. They are obsolete once all values are rewritten.
    pub(crate) fn siblings(&self) -> impl Iterator<Item = &[u8]> {
        let is_other = |(key, schema): &(&[u8], &StateSchema)| {
            *key != self.own.key() && (*key != StateSchema::key(INITIAL_ID) || **schema != self.own.describe())
        };
        self.with_version(Some(self.own.fingerprint)).filter(is_other).map(|(key, _)| key)
    }

    /// The keys of all other schemas.
    pub(crate) fn others(&self) -> impl Iterator<Item = &[u8]> {
        self.recorded.keys().filter(|key| **key != self.own.key()).map(Vec::as_slice)
    }

    /// Compiles the conversion from a writer's schemas. The error explains why its values cannot be read.
    fn conversion_from(&self, writer: &StateSchema) -> Result<Conversion, String> {
        let (own, conversion) = (self.own.describe(), Conversion::new(writer, &self.own)?);
        let mut renamers = self.history.iter().chain([&own]);
        renamers.try_for_each(|renamer| follows_renames(&own, writer, renamer)).map_err(|lost| lost.to_string())?;
        Ok(conversion)
    }

    fn with_version(&self, version: Version) -> impl Iterator<Item = (&[u8], &StateSchema)> {
        let schemas = self.recorded.iter().filter_map(|(key, (_, schema))| Some((key.as_slice(), schema.as_ref()?)));
        schemas.filter(move |(key, schema)| match version {
            Some(fingerprint) => are_equivalent(schema.fingerprint, fingerprint),
            None => *key == StateSchema::key(INITIAL_ID),
        })
    }

    /// Compiles the conversion for a fingerprint. Several versions can share a fingerprint, and a value does not
    /// identify its writer, so every such version must be readable.
    fn compile(&self, version: Version) -> Option<Conversion> {
        let conversions = self.with_version(version).map(|(_, writer)| match writer.can_evolve {
            true => self.conversion_from(writer),
            false => Err("the flow that wrote them retracts or joins these rows in their serialized form".to_owned()),
        });
        let conversions: Result<Vec<Conversion>, String> = conversions.collect();
        let conversions = conversions.map_err(|reason| self.refuse(&reason)).ok()?;
        // The versions can differ in their aliases, so some conversions drop fewer fields.
        let conversion = conversions.into_iter().min_by_key(Conversion::dropped_fields)?;
        let topic = self.own.changelog;
        if conversion.dropped_fields() > 0 {
            tracing::warn!(
                topic,
                "the state has fields that this version does not know; keys that it updates lose them"
            );
        } else {
            tracing::info!(topic, "converting state that was written with another schema");
        }
        Some(conversion)
    }

    /// Logs why values cannot be read. This is not fatal yet, because later records may overwrite those values.
    fn refuse(&self, reason: &str) -> IncompatibleState {
        // Functions may only have been reordered. The search that follows finds their order, and then tries again.
        if self.is_complete || self.own.functions.len() < 2 {
            tracing::warn!(topic = self.own.changelog, "cannot read the values of another schema: {reason}");
        }
        IncompatibleState
    }
}

fn follows_renames(own: &StateSchema, writer: &StateSchema, renamer: &StateSchema) -> Result<(), LostField> {
    let mut rows = own.rows.iter().zip(&writer.rows).zip(&renamer.rows);
    rows.try_for_each(|((own, written), renamed)| own.follows_renames(written, renamed))
}

/// Splits an [unversioned](declaration::Unversioned) value into the optional fingerprint of its record schema and the
/// rest. Builds after release 0.1.0 wrote that fingerprint after a marker that is not a valid `Option` index.
fn without_record_schema(body: &[u8], layout: Layout) -> Option<(Option<u64>, Vec<u8>)> {
    const MARKER: u8 = 4;
    let (age, accumulator) = body.split_at(if layout == Layout::DatedAggregation { measure::<i64>(body)? } else { 0 });
    Some(match accumulator.split_first_chunk::<9>() {
        Some(([MARKER, record @ ..], rest)) => (Some(u64::from_be_bytes(*record)), [age, rest].concat()),
        _ => (None, body.to_vec()),
    })
}

#[cfg(test)]
mod tests;
