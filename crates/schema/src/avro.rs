//! Avro: files of `.avsc` JSON or `.avdl` IDL to typed schemas, and what is derived from them.
//!
//! * [`model`]: the types as data.
//! * `tree` and `idl` make JSON of a file in any notation.
//! * [`parse()`] reads all files of a project at once and links names across them.
//! * `canonical` writes the Parsing Canonical Form and its fingerprint, the identity of a schema.
//! * `text` writes a schema back: as registries store it, and as one text that needs no other file.
//! * [`document`]: one schema with its references, as a registry has it.
//! * [`compatibility`]: whether one schema reads what another wrote.

pub mod model;
mod name;
mod tree;
mod idl;
mod parse;
pub mod canonical;
mod text;
pub mod document;
pub mod compatibility;
#[cfg(test)]
mod tests;

pub use document::{Document, Fingerprints};
pub(crate) use idl::imports;
pub use model::{Field, FixedLogical, FullName, Logical, NamedKind, NamedType, Place, Schemas, Symbol, Type, TypeId};
pub use parse::{File, Parsed, parse};
pub use tree::Notation;
