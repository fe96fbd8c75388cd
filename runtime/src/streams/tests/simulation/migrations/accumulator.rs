//! The accumulator of an aggregation, with the functions of the installed flow and the encoding of generated code.

use super::engine::installed;
use super::flow::{ELEMENTS, Field, Function, Stage};
use crate::stream::aggregate::{Accumulator, Collect, Collection, CountDistinct, Max};
use crate::streams::tests::simulation::*;

/// The accumulator of `Stage::ALL[STAGE]`.
#[derive(Clone, Debug)]
pub(super) struct Functions<const STAGE: usize>(Vec<(Field, FunctionState)>);

#[derive(Clone, Debug)]
enum FunctionState {
    Sum(Sum<i64>),
    Max(Max<i64>),
    CountDistinct(CountDistinct),
    Collect(Collect<i64>),
}

impl<const STAGE: usize> Functions<STAGE> {
    pub(super) fn add(&mut self, value: i64) {
        for (field, state) in &mut self.0 {
            let argument = field.argument(value);
            match state {
                FunctionState::Sum(sum) => sum.add(argument),
                FunctionState::Max(max) => max.add(argument),
                FunctionState::CountDistinct(set) => (0..ELEMENTS).for_each(|copy| set.add((argument, copy))),
                FunctionState::Collect(list) => (0..ELEMENTS).for_each(|_| list.add(argument)),
            }
        }
    }

    /// The value of each field. Null is 0, and a list is its sum.
    pub(super) fn row(&self) -> Vec<i64> {
        let values = self.0.iter().map(|(_, state)| match state {
            FunctionState::Sum(sum) => sum.value(),
            FunctionState::Max(max) if max.is_empty() => 0,
            FunctionState::Max(max) => max.value(),
            FunctionState::CountDistinct(set) => set.value(),
            FunctionState::Collect(list) => list.value().iter().sum(),
        });
        values.collect()
    }
}

/// Declares the functions of these fields.
pub(super) fn stored_functions(fields: &[Field]) -> Vec<StoredFunction> {
    let mut collections = 0;
    let declared = fields.iter().map(|Field { function, .. }| {
        let name = function.name();
        let stored = match function {
            Function::Sum => StoredFunction::fixed::<Sum<i64>>(name, "long").with_accumulator::<Sum<i64>>(false),
            Function::Max => StoredFunction::fixed::<Max<i64>>(name, "long").with_accumulator::<Max<i64>>(false),
            Function::CountDistinct => {
                StoredFunction::fixed::<CountDistinct>(name, "long").with_accumulator::<CountDistinct>(true)
            }
            Function::Collect => {
                StoredFunction::list(name).with_chunks(collections).with_accumulator::<Collect<i64>>(true)
            }
        };
        collections += i32::from(matches!(function, Function::CountDistinct | Function::Collect));
        stored.of(name, "\"long\"")
    });
    declared.collect()
}

impl<const STAGE: usize> Default for Functions<STAGE> {
    fn default() -> Self {
        let empty = |function| match function {
            Function::Sum => FunctionState::Sum(Sum::default()),
            Function::Max => FunctionState::Max(Max::default()),
            Function::CountDistinct => FunctionState::CountDistinct(CountDistinct::default()),
            Function::Collect => FunctionState::Collect(Collect::default()),
        };
        Self(installed().flow.fields(Stage::ALL[STAGE]).iter().map(|field| (*field, empty(field.function))).collect())
    }
}

impl<const STAGE: usize> Accumulator for Functions<STAGE> {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        for (_, state) in &mut self.0 {
            match state {
                FunctionState::CountDistinct(set) => visit(set),
                FunctionState::Collect(list) => visit(list),
                FunctionState::Sum(_) | FunctionState::Max(_) => {}
            }
        }
    }
}

impl<const STAGE: usize> Encode for Functions<STAGE> {
    fn encode(&self, out: &mut Vec<u8>) {
        for (_, state) in &self.0 {
            match state {
                FunctionState::Sum(sum) => sum.encode(out),
                FunctionState::Max(max) => max.encode(out),
                FunctionState::CountDistinct(set) => set.encode(out),
                FunctionState::Collect(list) => list.encode(out),
            }
        }
    }
}

impl<const STAGE: usize> Decode for Functions<STAGE> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let mut decoded = Self::default();
        for (_, state) in &mut decoded.0 {
            match state {
                FunctionState::Sum(sum) => *sum = Decode::decode(cursor)?,
                FunctionState::Max(max) => *max = Decode::decode(cursor)?,
                FunctionState::CountDistinct(set) => *set = Decode::decode(cursor)?,
                FunctionState::Collect(list) => *list = Decode::decode(cursor)?,
            }
        }
        Ok(decoded)
    }
}
