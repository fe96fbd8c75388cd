//! Avro schema resolution: rewrites records from a writer schema to the reader schema.
//!
//! The generated decoder supports only the reader schema. A [`Plan`] is compiled once per writer schema and re-encodes
//! each record for that decoder, following the
//! [Avro 1.12 specification](https://avro.apache.org/docs/1.12.0/specification/#schema-resolution). In reading order:
//!
//! * [`same`]: detects identical encodings, the usual case.
//! * [`compile`]: compiles the steps of a plan.
//! * [`run`]: executes the steps on a record.
//!
//! One rule is stricter than the specification's: two different logical types of one base type (`timestamp-millis` and
//! `timestamp-micros`, decimals of different scale) do not resolve, because the numbers would mean something else.

mod compile;
mod run;
mod same;

use topology_codec::DecodeError;
use topology_codec::dynamic::Arena;

use compile::Compiler;
use run::{Resolver, Step, StepId};

/// The maximum nesting depth of schemas and records.
const MAX_DEPTH: usize = 128;

/// Why a writer's records cannot be resolved to the reader schema.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResolutionError {
    /// The text is not an Avro schema.
    #[error("cannot parse the {whose} schema: {what}")]
    Schema {
        /// Writer's or reader's.
        whose: &'static str,
        /// The parse error.
        what: String,
    },
    /// The two schemas are incompatible.
    #[error("{0}")]
    Mismatch(String),
    /// The bytes do not match the writer's schema.
    #[error("the bytes do not match the writer's schema")]
    Decode(#[from] DecodeError),
    /// The record is well-formed, but has a value that the reader schema cannot represent.
    #[error("at byte {offset}: {what}")]
    Unreadable {
        /// The byte offset of the value.
        offset: usize,
        /// A description of the problem.
        what: String,
    },
}

/// How to read the records of one writer schema.
#[derive(Debug)]
pub(crate) enum Resolution {
    /// The encodings are identical, so no rewrite is needed.
    Same,
    Transcode(Plan),
}

/// How to rewrite one writer's bytes.
#[derive(Debug)]
pub(crate) struct Plan {
    steps: Vec<Step>,
    start: StepId,
}

/// Compares a writer schema with the reader schema. `references` are the writer schema's references, in order.
pub(crate) fn resolve(writer: &str, references: &[String], reader: &str) -> Result<Resolution, ResolutionError> {
    let mut arena = Arena::default();
    let writer = arena.parse(references, writer).map_err(|what| ResolutionError::Schema { whose: "writer's", what })?;
    let reader = arena.parse(&[], reader).map_err(|what| ResolutionError::Schema { whose: "reader's", what })?;
    if same::are_same(&arena, writer, reader) {
        return Ok(Resolution::Same);
    }
    let mut compiler = Compiler::new(&arena);
    let start = compiler.step(writer, reader)?;
    Ok(Resolution::Transcode(Plan { steps: compiler.into_steps(), start }))
}

impl Plan {
    /// Re-encodes a writer's record with the reader schema.
    pub(crate) fn transcode(&self, body: &[u8]) -> Result<Vec<u8>, ResolutionError> {
        Resolver::new(&self.steps, body).whole(self.start)
    }
}

#[cfg(test)]
mod tests;
