//! Decides whether an aggregation can continue with the accumulators of another version.
//!
//! The service, `lint --against` and `plan` share this check. Each of them also compares the schemas of the stored values.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// What the state of an aggregation depends on, beside the schemas of its values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accumulator {
    /// Its functions and its window, without any type.
    pub definition: String,
    /// In the order of their encodings.
    pub functions: Vec<Function>,
}

/// One aggregate function.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Function {
    /// Its name in expressions.
    pub name: String,
    /// Identifies the type of its values if they cannot be converted to another: they are numbers in a running computation, or are
    /// retracted by their bytes.
    pub fixed_type: Option<String>,
    /// Identifies the types of the input fields that it stores only as a hash or as a rank, by their paths. A `#` starts a
    /// detail of that type, such as its unit.
    pub inputs: BTreeMap<String, String>,
}

/// An element with some values of a `collect`. It is written once, so it can be older than its accumulator.
#[derive(Clone, Copy, Debug)]
pub struct Chunk<'b> {
    /// The fingerprint of its writer; `None` in format 1, and for an element of another function.
    pub fingerprint: Option<u32>,
    /// An Avro array that is not empty.
    pub values: &'b [u8],
}

/// Why accumulators cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// The functions or the window differ.
    Definition,
    /// The function with this name has another [fixed type](Function::fixed_type).
    Type(String),
    /// An [input](Function::inputs) has another type.
    Input {
        /// The name of the function.
        function: String,
        /// The path of the field.
        path: String,
    },
}

impl Accumulator {
    /// Checks that the accumulators of `writer` can be converted to these.
    ///
    /// # Errors
    ///
    /// The first reason why they cannot.
    pub fn converts(&self, writer: &Self) -> Result<(), Mismatch> {
        if self.definition != writer.definition || self.functions.len() != writer.functions.len() {
            return Err(Mismatch::Definition);
        }
        match self.functions.iter().zip(&writer.functions).find(|(own, other)| own.fixed_type != other.fixed_type) {
            Some((own, _)) => Err(Mismatch::Type(own.name.clone())),
            None => self.compares_like(writer),
        }
    }

    /// Checks that the hashes and ranks of `writer` have the same meaning. That suffices if both have the same fingerprint.
    ///
    /// # Errors
    ///
    /// The first input that both read, with different types.
    pub fn compares_like(&self, writer: &Self) -> Result<(), Mismatch> {
        for (own, other) in self.functions.iter().zip(&writer.functions) {
            let has_changed = |path: &&String| other.inputs.get(*path).is_some_and(|old| *old != own.inputs[*path]);
            if let Some(path) = own.inputs.keys().find(has_changed) {
                let path = path.split('#').next().unwrap_or_default().to_owned();
                return Err(Mismatch::Input { function: own.name.clone(), path });
            }
        }
        Ok(())
    }
}

impl<'b> Chunk<'b> {
    /// What precedes the values in format 2. Every other element starts with a positive count.
    pub fn header(fingerprint: u32) -> Vec<u8> {
        [&[0], &fingerprint.to_be_bytes()[..]].concat()
    }

    /// Separates an element from its header.
    pub fn split(element: &'b [u8]) -> Self {
        match element.split_first_chunk::<5>() {
            Some(([0, fingerprint @ ..], values)) => {
                Self { fingerprint: Some(u32::from_be_bytes(*fingerprint)), values }
            }
            _ => Self { fingerprint: None, values: element },
        }
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Definition => f.write_str("the state has other aggregate functions or another window"),
            Self::Type(function) => write!(f, "the values of `{function}` have another type, and cannot be converted"),
            Self::Input { function, path } => {
                write!(
                    f,
                    "`{path}` has another type, so `{function}` cannot compare it with the values that it has seen"
                )
            }
        }
    }
}

impl std::error::Error for Mismatch {}
