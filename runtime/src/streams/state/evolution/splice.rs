//! Combines two accumulators of one aggregation, function by function, for the backfill of a field.

use std::borrow::Cow;
use std::collections::BTreeSet;

use topology_codec::Encode as _;
use topology_codec::internal::migration::{NEEDS_A_RECORD, NULLABLE_SUM};
use topology_codec::state_identity::StateIdentity;

use super::function::Measure;
use super::{SchemaCatalog, StoreSchema};
use crate::streams::operator::aggregate::{Owner, Sum};
use crate::streams::state::elements::ElementStore;

/// Every empty accumulator is encoded as a prefix of these bytes.
const EMPTY: &[u8] = &[0; 32];
const UNREADABLE: &str = "a stored value cannot be split into its fields";

/// Takes some functions of an unwindowed aggregation from a replayed accumulator, and the others from the stored one.
pub(crate) struct FieldSplice {
    fingerprint: u32,
    functions: Vec<SplicedFunction>,
}

struct SplicedFunction {
    field: String,
    measure: Measure,
    is_collection: bool,
    is_replayed: bool,
    /// Its accumulator before the first record; `None` if the field would then have no value.
    empty: Option<Vec<u8>>,
}

impl FieldSplice {
    /// The error explains why the fields cannot be separated.
    pub(crate) fn new(schema: &StoreSchema, own: &StateIdentity, replayed: &BTreeSet<String>) -> Result<Self, String> {
        let mut functions = Vec::new();
        let mut distinct = BTreeSet::new();
        for (field, function) in own.fields.iter().map(|field| field.name.clone()).zip(&schema.functions) {
            let (measure, is_collection) = function.accumulator.ok_or(UNREADABLE)?;
            let is_replayed = replayed.contains(&field);
            let has = |property: &str| own.properties.contains_key(&format!("{property}{field}"));
            let mut empty = Vec::new();
            if has(NULLABLE_SUM) {
                Sum::NULL_PREFIX.encode(&mut empty);
            }
            empty.extend_from_slice(&EMPTY[..measure(EMPTY).ok_or(UNREADABLE)?]);
            let empty = (!has(NEEDS_A_RECORD)).then_some(empty);
            distinct.extend((function.describe().name == "count_distinct").then_some(is_replayed));
            functions.push(SplicedFunction { field, measure, is_collection, is_replayed, empty });
        }
        if distinct.len() > 1 {
            return Err("its `count_distinct` fields are stored together, and only some of them are named".to_owned());
        }
        Ok(Self { fingerprint: schema.fingerprint, functions })
    }

    /// Whether the element with this changelog key belongs to a replayed function.
    pub(crate) fn replays_element(&self, key: &[u8]) -> bool {
        let position = ElementStore::name_of(key).and_then(Owner::position_in);
        let mut collections = (0..).zip(self.functions.iter().filter(|function| function.is_collection));
        collections.any(|(own, function)| Some(own) == position && function.is_replayed)
    }

    /// The combined accumulator. The functions of a side that has no row are empty.
    pub(crate) fn accumulator(&self, stored: Option<&[u8]>, replayed: Option<&[u8]>) -> Result<Vec<u8>, String> {
        let stored = stored.map(|value| self.split(value).ok_or(UNREADABLE)).transpose()?;
        let replayed = replayed.map(|value| self.split(value).ok_or(UNREADABLE)).transpose()?;
        let mut value = self.fingerprint.to_be_bytes().to_vec();
        for (position, function) in self.functions.iter().enumerate() {
            let side = if function.is_replayed { &replayed } else { &stored };
            let part = side.as_ref().map(|parts| parts[position]).or(function.empty.as_deref());
            let missing = || format!("a row would have no value for `{}`, which is not nullable", function.field);
            value.extend_from_slice(part.ok_or_else(missing)?);
        }
        Ok(value)
    }

    fn split<'v>(&self, value: &'v [u8]) -> Option<Vec<&'v [u8]>> {
        let mut rest = value.get(size_of::<u32>()..)?;
        let mut parts = Vec::new();
        for function in &self.functions {
            parts.push(rest.split_off(..(function.measure)(rest)?)?);
        }
        rest.is_empty().then_some(parts)
    }
}

impl SchemaCatalog {
    /// The key and the value of a changelog record in the schemas and the function order of this build.
    pub(crate) fn own_entry(&mut self, key: &[u8], value: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
        let value = self.convert(key, value).ok()?;
        let Some(order) = self.order() else { return Some((key.to_vec(), value.into_owned())) };
        let (key, value) = order.to_own(key, Some(&*value)).ok()?;
        Some((key.into_owned(), value.map(Cow::into_owned)?))
    }
}
