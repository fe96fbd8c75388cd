//! The aggregate functions of a state store, as generated code declares them.

use topology_codec::state_schema::{Definition, Function, RowType};
use topology_codec::{Cursor, Decode};

/// One function in the accumulator of an aggregation.
#[derive(Clone, Debug)]
pub struct StoredFunction {
    name: &'static str,
    pub(super) encoding: Encoding,
    /// The name and the Avro schema of its values.
    values: Option<(&'static str, &'static str)>,
    inputs: Vec<(&'static str, &'static str)>,
    /// For a `collect`, its position among the collections of the accumulator.
    pub(super) list: Option<i32>,
    /// Measures the encoded length of the function's accumulator. The flag is whether that is a collection.
    pub(super) accumulator: Option<(Measure, bool)>,
}

/// Returns the length of the value at the start of some bytes.
pub(super) type Measure = fn(&[u8]) -> Option<usize>;

/// How a function encodes its accumulator, which determines where a conversion finds the values.
#[derive(Clone, Copy, Debug)]
pub(super) enum Encoding {
    /// The accumulator is copied unchanged. `measure` returns its length at the start of a byte slice.
    Fixed {
        value_type: &'static str,
        measure: fn(&[u8]) -> Option<usize>,
    },
    Optional,
    Timed,
    List,
    Ranked,
}

impl StoredFunction {
    /// A function with the accumulator `A`, whose values must keep the type that `value_type` identifies.
    pub fn fixed<A: Decode>(name: &'static str, value_type: &'static str) -> Self {
        Self::new(name, Encoding::Fixed { value_type, measure: measure::<A> })
    }

    /// A `fold`.
    pub fn optional(name: &'static str) -> Self {
        Self::new(name, Encoding::Optional)
    }

    /// A `first` or `last`.
    pub fn timed(name: &'static str) -> Self {
        Self::new(name, Encoding::Timed)
    }

    /// A `collect` without retractions.
    pub fn list(name: &'static str) -> Self {
        Self::new(name, Encoding::List)
    }

    /// A `max_by` or `min_by` without retractions.
    pub fn ranked(name: &'static str) -> Self {
        Self::new(name, Encoding::Ranked)
    }

    fn new(name: &'static str, encoding: Encoding) -> Self {
        Self { name, encoding, values: None, inputs: Vec::new(), list: None, accumulator: None }
    }

    /// Sets the name and the Avro schema of its values.
    #[must_use]
    pub fn of(self, name: &'static str, schema: &'static str) -> Self {
        Self { values: Some((name, schema)), ..self }
    }

    /// Adds an input field that the function stores as a hash or a rank. `input_type` identifies the field's type.
    #[must_use]
    pub fn comparing(mut self, path: &'static str, input_type: &'static str) -> Self {
        self.inputs.push((path, input_type));
        self
    }

    /// Declares that the function spills its list in chunks. `position` is its index among the collections.
    #[must_use]
    pub fn with_chunks(self, position: i32) -> Self {
        Self { list: Some(position), ..self }
    }

    /// Declares the accumulator type `A`, so that the function can be stored at another position than in the manifest.
    #[must_use]
    pub fn with_accumulator<A: Decode>(self, is_collection: bool) -> Self {
        Self { accumulator: Some((measure::<A>, is_collection)), ..self }
    }

    pub(super) fn row(&self) -> RowType {
        RowType {
            is_wrapped: false,
            schemas: Vec::from_iter(self.values.map(|(name, text)| Definition::avro(name, text))),
        }
    }

    pub(super) fn describe(&self) -> Function {
        let fixed_type =
            if let Encoding::Fixed { value_type, .. } = self.encoding { Some(value_type.to_owned()) } else { None };
        let inputs = self.inputs.iter().map(|&(path, input_type)| (path.to_owned(), input_type.to_owned())).collect();
        Function { name: self.name.to_owned(), fixed_type, inputs }
    }
}

/// The length of the value at the start of `bytes`.
pub(super) fn measure<T: Decode>(bytes: &[u8]) -> Option<usize> {
    let mut cursor = Cursor::new(bytes);
    T::decode(&mut cursor).ok().map(|_| cursor.offset())
}
