//! Converts the entries of one changelog partition for an aggregation that has gained or lost functions.
//!
//! The functions of each accumulator are rearranged, and so are those of the recorded schemas. The result looks like
//! the state of a version with the new functions, so the usual [conversion](super::conversion) checks and evolves the
//! values that are kept.

use std::borrow::Cow;
use std::collections::BTreeMap;

use topology_codec::state_schema::{Chunk, ELEMENT_KEY, Layout, StateSchema};
use topology_codec::{Cursor, Decode as _, Encode as _};

use super::function::{Encoding, StoredFunction, measure};
use super::shape::Shape;
use super::{SchemaCatalog, StoreSchema, declaration};
use crate::streams::operator::aggregate::{CountDistinct, Owner, Sum};
use crate::streams::state::elements::ElementStore;

const DISTINCT: &str = "count_distinct";
/// Every empty accumulator is encoded as a prefix of these bytes.
const EMPTY: &[u8] = &[0; 32];

/// Converts accumulators and the elements of their collections. Its methods return `None` for an unreadable value.
#[derive(Debug)]
pub(crate) struct FieldMigration {
    catalog: SchemaCatalog,
    /// For each new function, the position of the old function whose values it keeps.
    sources: Vec<Option<usize>>,
    /// The names of the old functions, and their shapes under each fingerprint.
    old_names: Vec<String>,
    shapes: BTreeMap<u32, Vec<Shape>>,
    /// The positions of the functions that are collections.
    old_collections: Vec<usize>,
    new_collections: Vec<usize>,
    /// For each new function, whether it is a sum that is null until it has a value.
    pub(crate) nullable_sums: Vec<bool>,
}

/// The old and the new changelog key of an element.
type MovedElement = (Vec<u8>, Vec<u8>);

impl FieldMigration {
    /// `recorded` has the partition's schemas by their keys, and `latest` is the fingerprint of its last value.
    pub(crate) fn new(
        own: &StoreSchema,
        sources: Vec<Option<usize>>,
        recorded: &BTreeMap<Vec<u8>, StateSchema>,
        latest: Option<u32>,
    ) -> Self {
        let described = own.describe();
        let is_latest = |old: &&StateSchema| Some(old.fingerprint) == latest;
        let usable = recorded.values().filter(is_latest).find(|old| rearranged(old, &described, &sources).is_some());
        let old_names = usable.map(function_names).unwrap_or_default();
        let mut catalog = SchemaCatalog::new(own.clone());
        let mut shapes = BTreeMap::new();
        // Schemas with other functions remain from before a rebuild, and describe no value.
        for (key, old) in recorded.iter().filter(|(_, old)| function_names(old) == old_names) {
            let Some(schema) = rearranged(old, &described, &sources) else { continue };
            // An incompatible schema matters only if a value has it, and then the conversion fails.
            catalog.restore(key, Some(&declaration::record(schema))).ok();
            shapes.extend(shapes_of(old, own, &sources).map(|shapes| (old.fingerprint, shapes)));
        }
        catalog.mark_complete();
        let old_collections = collections(&old_names);
        let new_collections = collections(&function_names(&described));
        Self { catalog, sources, old_names, shapes, old_collections, new_collections, nullable_sums: Vec::new() }
    }

    /// Converts an accumulator. Also returns the elements of dropped functions that it still needs.
    pub(crate) fn accumulator(&mut self, record_key: &[u8], value: &[u8]) -> Option<(Vec<u8>, Vec<MovedElement>)> {
        let (fingerprint, mut rest) = value.split_first_chunk()?;
        let fingerprint = u32::from_be_bytes(*fingerprint);
        let age = if self.catalog.own.layout == Layout::DatedAggregation { measure::<i64>(rest)? } else { 0 };
        let mut body = rest.split_off(..age)?.to_vec();
        let parts = self.shapes.get(&fingerprint)?.iter().map(|shape| shape.take(&mut rest).map(Cow::Borrowed));
        let mut parts: Vec<Cow<'_, [u8]>> = parts.collect::<Option<_>>()?;
        if !rest.is_empty() {
            return None;
        }
        let moved = self.move_distinct_log(record_key, &mut parts).unwrap_or_default();
        let (conversion, own) = self.catalog.conversion(Some(fingerprint)).ok()??;
        for (index, (source, function)) in self.sources.iter().zip(&own.functions).enumerate() {
            if source.is_none() && self.nullable_sums.get(index) == Some(&true) {
                Sum::NULL_PREFIX.encode(&mut body);
            }
            match source {
                Some(position) => body.extend_from_slice(&parts[*position]),
                None => body.extend_from_slice(empty(function)?),
            }
        }
        Some((conversion.apply(record_key, &body, &own.functions)?, moved))
    }

    /// The new changelog key of an element; `None` if its function is dropped.
    pub(crate) fn element_key(&self, key: &[u8]) -> Option<Vec<u8>> {
        let (before, position, after) = Owner::split_at_position(ElementStore::name_of(key)?)?;
        let mut moved = key[..ELEMENT_KEY.len() + before].to_vec();
        self.new_collection(*self.old_collections.get(usize::try_from(position).ok()?)?)?.encode(&mut moved);
        moved.extend_from_slice(after);
        Some(moved)
    }

    /// Converts the value of the element with this new key.
    pub(crate) fn element(&mut self, key: &[u8], value: &[u8]) -> Option<Vec<u8>> {
        let position = Owner::position_in(ElementStore::name_of(key)?)?;
        let list = self.catalog.own.functions.iter().position(|function| function.list == Some(position));
        let Some(index) = list else { return Some(value.to_vec()) };
        let Chunk { fingerprint, values } = Chunk::split(value);
        let (conversion, own) = self.catalog.conversion(fingerprint).ok()??;
        conversion.apply_to_chunk(values, index, &own.functions[index])
    }

    /// If a dropped `count_distinct` holds the log that it shares with a kept one, moves the log to that function.
    fn move_distinct_log(&self, key: &[u8], parts: &mut [Cow<'_, [u8]>]) -> Option<Vec<MovedElement>> {
        let sets = (0..parts.len()).filter(|old| self.old_names[*old] == DISTINCT);
        let decode = |old: usize| Some((old, CountDistinct::decode(&mut Cursor::new(&parts[old])).ok()?));
        let is_kept = |old: &usize| self.sources.contains(&Some(*old));
        let (from, holder) =
            sets.clone().filter(|old| !is_kept(old)).filter_map(decode).find(|(_, set)| set.holds_log())?;
        let (to, mut member) = sets.filter(is_kept).filter_map(decode).find(|(_, set)| set.shares_log())?;
        let chunks = |position| holder.log_chunks(Owner { key, position, fingerprint: 0 });
        let names = chunks(index_of(&self.old_collections, from)?).into_iter().zip(chunks(self.new_collection(to)?));
        member.take_over_log(holder);
        let part = parts[to].to_mut();
        part.clear();
        member.encode(part);
        Some(names.map(|(old, new)| ([ELEMENT_KEY, &old].concat(), [ELEMENT_KEY, &new].concat())).collect())
    }

    /// The position among the new collections of the old function at this position.
    fn new_collection(&self, old: usize) -> Option<i32> {
        index_of(&self.new_collections, self.sources.iter().position(|source| *source == Some(old))?)
    }
}

/// Describes the values of `old` once they have the functions of `own`; `None` if `old` lacks a function that is kept.
fn rearranged(old: &StateSchema, own: &StateSchema, sources: &[Option<usize>]) -> Option<StateSchema> {
    let mut schema = StateSchema { fingerprint: old.fingerprint, layout: old.layout, ..own.clone() };
    let functions = schema.accumulator.as_mut()?.functions.iter_mut().zip(&mut schema.rows);
    for ((function, row), source) in functions.zip(sources) {
        let Some(source) = *source else { continue };
        let kept = old.accumulator.as_ref()?.functions.get(source).filter(|kept| kept.name == function.name)?;
        function.clone_from(kept);
        row.clone_from(old.rows.get(source)?);
    }
    Some(schema)
}

fn shapes_of(old: &StateSchema, own: &StoreSchema, sources: &[Option<usize>]) -> Option<Vec<Shape>> {
    let shapes = old.accumulator.as_ref()?.functions.iter().enumerate().map(|(position, function)| {
        let kept = sources.iter().zip(&own.functions).find(|(source, _)| **source == Some(position));
        match kept.map(|(_, kept)| kept.encoding) {
            Some(Encoding::Fixed { measure, .. }) => Some(Shape::Measured(measure)),
            _ => Shape::of(function, old.rows.get(position)?),
        }
    });
    shapes.collect()
}

fn empty(function: &StoredFunction) -> Option<&'static [u8]> {
    let length = if let Encoding::Fixed { measure, .. } = function.encoding { measure(EMPTY)? } else { 1 };
    EMPTY.get(..length)
}

fn function_names(schema: &StateSchema) -> Vec<String> {
    schema.accumulator.iter().flat_map(|all| &all.functions).map(|function| function.name.clone()).collect()
}

fn collections(names: &[String]) -> Vec<usize> {
    (0..names.len()).filter(|position| matches!(names[*position].as_str(), DISTINCT | "collect")).collect()
}

fn index_of(collections: &[usize], function: usize) -> Option<i32> {
    collections.iter().position(|other| *other == function)?.try_into().ok()
}
