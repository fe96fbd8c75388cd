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
//! Two rules are stricter than the specification's. Two different logical types of one base type (`timestamp-millis` and
//! `timestamp-micros`, decimals of different scale) do not resolve, because the numbers would mean something else.
//! Neither does a named type that matches several union branches, but none by its full name or an alias.

mod compile;
mod run;
mod same;

use topology_codec::DecodeError;
use topology_codec::dynamic::{Arena, NodeId};
use topology_codec::internal::bytes_root;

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
        /// Which schema: "writer's" or "reader's".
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

/// How a symbol that the reader's enum lacks is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(dead_code, reason = "only state stores use it, and this layer does not know the feature `streams`")]
pub(crate) enum UnknownSymbols {
    /// The symbol is read as the enum's default, if there is one.
    Default,
    /// The record cannot be read.
    Refuse,
}

/// Where the data comes from, which selects the rules of resolution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    /// The records of a topic, which are resolved according to the specification.
    Topic,
    /// The values of a state store. The writer's aliases also match fields, because after a rollback the previous
    /// version must read the fields that the newer version has renamed.
    #[allow(dead_code, reason = "only state stores use it, and this layer does not know the feature `streams`")]
    Store(UnknownSymbols),
}

/// The compiled steps that convert records of one writer schema.
#[derive(Debug)]
pub(crate) struct Plan {
    steps: Vec<Step>,
    start: StepId,
    /// Whether the roots are `bytes`, which have no length in a topic.
    is_from_bytes: bool,
    is_to_bytes: bool,
}

/// Compares a writer schema with the reader schema. `references` are the writer schema's references, in order.
pub(crate) fn resolve(writer: &str, references: &[String], reader: &str) -> Result<Resolution, ResolutionError> {
    let (arena, [writer, reader]) = parse(writer, references, reader)?;
    if arena.is_bytes(writer) == arena.is_bytes(reader) && same::are_same(&arena, writer, reader) {
        return Ok(Resolution::Same);
    }
    Plan::compile(&arena, [writer, reader], Origin::Topic).map(Resolution::Transcode)
}

fn parse(writer: &str, references: &[String], reader: &str) -> Result<(Arena, [NodeId; 2]), ResolutionError> {
    let mut arena = Arena::default();
    let writer = arena.parse(references, writer).map_err(|what| ResolutionError::Schema { whose: "writer's", what })?;
    let reader = arena.parse(&[], reader).map_err(|what| ResolutionError::Schema { whose: "reader's", what })?;
    Ok((arena, [writer, reader]))
}

impl Plan {
    fn compile(arena: &Arena, [writer, reader]: [NodeId; 2], origin: Origin) -> Result<Self, ResolutionError> {
        let mut compiler = Compiler::new(arena, origin);
        let start = compiler.step(writer, reader)?;
        Ok(Self {
            steps: compiler.into_steps(),
            start,
            is_from_bytes: arena.is_bytes(writer),
            is_to_bytes: arena.is_bytes(reader),
        })
    }

    /// Re-encodes a writer's record with the reader schema.
    pub(crate) fn transcode(&self, body: &[u8]) -> Result<Vec<u8>, ResolutionError> {
        let encoded = self.is_from_bytes.then(|| bytes_root::with_length(body));
        let mut resolved = Resolver::new(&self.steps, encoded.as_deref().unwrap_or(body)).resolve_all(self.start)?;
        if self.is_to_bytes {
            bytes_root::remove_length(&mut resolved, 0);
        }
        Ok(resolved)
    }
}

#[allow(dead_code, reason = "only state stores use it, and this layer does not know the feature `streams`")]
impl Plan {
    /// Compiles a plan even for identical encodings, because only a plan can find the end of an embedded record.
    pub(crate) fn between(writer: &str, reader: &str, symbols: UnknownSymbols) -> Result<Self, ResolutionError> {
        let (arena, [writer, reader]) = parse(writer, &[], reader)?;
        Self::compile(&arena, [writer, reader], Origin::Store(symbols))
    }

    /// Re-encodes the record at the start of `bytes`. Returns the result and the number of bytes consumed.
    pub(crate) fn transcode_first(&self, bytes: &[u8]) -> Result<(Vec<u8>, usize), ResolutionError> {
        Resolver::new(&self.steps, bytes).first(self.start).map(|(record, rest)| (record, rest.offset()))
    }

    /// The number of the writer's fields that the reader does not have.
    pub(crate) fn dropped_fields(&self) -> usize {
        let dropped = |step: &Step| match step {
            Step::Record(record) => record.fields.iter().filter(|(_, slot)| slot.is_none()).count(),
            _ => 0,
        };
        self.steps.iter().map(dropped).sum()
    }
}

#[cfg(test)]
mod tests;
