//! Decides whether an aggregation can continue with the accumulators of another version.
//!
//! The service, `lint --against` and `plan` share this check. Each of them also compares the schemas of the stored values.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// What the state of an aggregation depends on, apart from the schemas of its values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accumulator {
    /// Its functions and its window, without any type.
    pub definition: String,
    /// The functions, in encoding order.
    pub functions: Vec<Function>,
}

/// One aggregate function.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Function {
    /// Its name in expressions.
    pub name: String,
    /// Identifies the function's value type if the values cannot be converted to another type. This applies to
    /// intermediate numeric results, and to values that are retracted by comparing bytes.
    pub fixed_type: Option<String>,
    /// Identifies the types of the input fields that it stores only as a hash or a rank, keyed by field path. A `#` in
    /// a key introduces a detail of the type, such as its unit.
    pub inputs: BTreeMap<String, String>,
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
    /// Checks that the accumulators of `writer` can be converted to this version.
    ///
    /// # Errors
    ///
    /// Returns the first incompatibility.
    pub fn converts(&self, writer: &Self) -> Result<(), Mismatch> {
        if self.definition != writer.definition || self.functions.len() != writer.functions.len() {
            return Err(Mismatch::Definition);
        }
        match self.functions.iter().zip(&writer.functions).find(|(own, other)| own.fixed_type != other.fixed_type) {
            Some((own, _)) => Err(Mismatch::Type(own.name.clone())),
            None => self.compares_like(writer),
        }
    }

    /// Checks that the hashes and ranks of `writer` have the same meaning in this version. No other check is needed if
    /// both versions have the same fingerprint.
    ///
    /// # Errors
    ///
    /// Returns the first input that both versions read with different types.
    pub fn compares_like(&self, writer: &Self) -> Result<(), Mismatch> {
        for (own, other) in self.functions.iter().zip(&writer.functions) {
            let has_changed = |path: &&String| other.inputs.get(*path).is_some_and(|old| *old != own.inputs[*path]);
            // Only a decimal has a scale, and its digits do not compare with those of an integer.
            let scale = |inputs: &BTreeMap<String, String>, path: &str| {
                inputs
                    .get(&format!("{path}#unit"))
                    .filter(|unit| unit.starts_with("scale ") && *unit != "scale 0")
                    .cloned()
            };
            let is_rescaled = |path: &&String| {
                other.inputs.contains_key(*path) && scale(&own.inputs, path) != scale(&other.inputs, path)
            };
            if let Some(path) = own.inputs.keys().find(|path| has_changed(path) || is_rescaled(path)) {
                let path = path.split('#').next().unwrap_or_default().to_owned();
                return Err(Mismatch::Input { function: own.name.clone(), path });
            }
        }
        Ok(())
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
