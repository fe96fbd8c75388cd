//! Translates accumulators between the order of the functions in the manifest and their order in a changelog.

use std::borrow::Cow;

use topology_codec::Encode as _;
use topology_codec::state_identity::reordered;
use topology_codec::state_schema::Layout;

use super::StoreSchema;
use super::function::{Measure, measure};
use crate::streams::operator::aggregate::Owner;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::store::{IncompatibleState, RESERVED_PREFIX};

#[derive(Debug)]
pub(crate) struct FunctionOrder {
    to_stored: Permutation,
    to_own: Permutation,
}

/// One direction of the translation.
#[derive(Debug)]
struct Permutation {
    is_dated: bool,
    /// Measures the encoded length of each function, in source order.
    source: Vec<Measure>,
    /// For each function of the target, its position in the source.
    order: Vec<usize>,
    /// As `order`, but only for the collections. The key of an element contains the position of its collection.
    collections: Vec<usize>,
}

type Entry<'e> = (Cow<'e, [u8]>, Option<Cow<'e, [u8]>>);

impl FunctionOrder {
    /// `order` has the position in `own` of each stored function. Also returns `own` in the stored order.
    pub(super) fn new(own: &StoreSchema, order: &[usize]) -> (Self, StoreSchema) {
        let declared = own.functions[..order.len()].iter().map(|function| function.accumulator);
        let functions: Vec<(Measure, bool)> =
            declared.collect::<Option<_>>().expect("generated code declares the accumulators of several functions");
        let inverse: Vec<usize> =
            (0..order.len()).filter_map(|own| order.iter().position(|other| *other == own)).collect();
        let is_dated = own.layout == Layout::DatedAggregation;
        let to_stored = Permutation::new(is_dated, &functions, order);
        let to_own = Permutation::new(is_dated, &reordered(&functions, order), &inverse);
        let mut stored = own.reordered(order);
        for function in &mut stored.functions {
            function.list = function.list.map(|position| to_stored.collection(position));
        }
        (Self { to_stored, to_own }, stored)
    }

    /// Translates a change of the store to changelog order.
    pub(crate) fn to_stored<'e>(&self, key: &'e [u8], value: Option<&'e [u8]>) -> Entry<'e> {
        self.to_stored.apply(key, value).expect("a store can decode the accumulators that it has encoded")
    }

    /// Translates a changelog record to the order of the store.
    pub(crate) fn to_own<'e>(&self, key: &'e [u8], value: Option<&'e [u8]>) -> Result<Entry<'e>, IncompatibleState> {
        self.to_own.apply(key, value).ok_or(IncompatibleState)
    }
}

impl Permutation {
    fn new(is_dated: bool, source: &[(Measure, bool)], order: &[usize]) -> Self {
        let among_collections = |position: &usize| source[..*position].iter().filter(|(_, spills)| *spills).count();
        let collections = order.iter().filter(|position| source[**position].1).map(among_collections).collect();
        Self {
            is_dated,
            source: source.iter().map(|(measure, _)| *measure).collect(),
            order: order.to_vec(),
            collections,
        }
    }

    fn apply<'e>(&self, key: &'e [u8], value: Option<&'e [u8]>) -> Option<Entry<'e>> {
        if key.starts_with(RESERVED_PREFIX) {
            let (before, position, after) = Owner::split_at_position(ElementStore::name_of(key)?)?;
            let mut moved = key[..key.len() - ElementStore::name_of(key)?.len() + before].to_vec();
            self.collection(position).encode(&mut moved);
            moved.extend_from_slice(after);
            return Some((Cow::Owned(moved), value.map(Cow::Borrowed)));
        }
        let Some(value) = value else { return Some((Cow::Borrowed(key), None)) };
        let age = if self.is_dated { measure::<i64>(value.get(size_of::<u32>()..)?)? } else { 0 };
        let ((header, mut rest), mut functions) = (value.split_at_checked(size_of::<u32>() + age)?, Vec::new());
        for measure in &self.source {
            functions.push(rest.split_off(..measure(rest)?)?);
        }
        let value = [&[header][..], &reordered(&functions, &self.order), &[rest]].concat().concat();
        Some((Cow::Borrowed(key), Some(Cow::Owned(value))))
    }

    /// Maps the position of a collection from source order to target order.
    fn collection(&self, position: i32) -> i32 {
        let moved = (0..).zip(&self.collections).find(|(_, source)| usize::try_from(position) == Ok(**source));
        moved.map_or(position, |(target, _)| target)
    }
}
