//! Parses Avro schemas (`.avsc` JSON, `.avpr` protocols and `.avdl` IDL), and prints and compares them.
//!
//! * [`model`]: the typed representation of schemas.
//! * `tree` and `idl` convert a file in any notation to JSON.
//! * [`parse()`] parses all files of a project together and resolves names across them.
//! * `versions` tells apart the definitions that several files give one name.
//! * `canonical` computes the Parsing Canonical Form and its fingerprint.
//! * `text` serializes a schema, either as a registry stores it or with every reference inlined.
//! * `wrapper` gives a name to a root that has none.
//! * [`document`]: one schema with its references, as a registry stores it.
//! * [`compatibility`]: whether a reader's schema can read data written with a writer's schema.

pub mod model;
mod name;
mod tree;
mod idl;
mod parse;
mod versions;
pub mod canonical;
mod text;
mod wrapper;
pub mod document;
pub mod compatibility;
#[cfg(test)]
mod tests;

pub use document::{Document, Fingerprints};
pub(crate) use idl::imports;
pub use model::{Field, FixedLogical, FullName, Logical, NamedKind, NamedType, Place, Schemas, Symbol, Type, TypeId};
pub use parse::{File, Parsed, parse};
pub use tree::Notation;

/// What the manifest's resolver needs. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use super::parse::parse_pinned;
    pub use super::versions::Pins;
}
