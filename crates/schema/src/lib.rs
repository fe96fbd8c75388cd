//! Parses Avro, Protobuf and JSON Schema with spans, and computes canonical forms, fingerprints and compatibility.
//!
//! In reading order:
//! * [`span`]: byte ranges in source text.
//! * [`json`]: a JSON parser that records the span of every value.
//! * [`finding`]: diagnostics about a schema.
//! * [`mod@format`] and [`source`]: the source text of a schema and of its references.
//! * [`imports`]: finds the imports of a schema before it is parsed.
//! * [`suggest`]: "did you mean" suggestions for misspelled names.
//! * [`avro`], [`protobuf`] and [`json_schema`]: the three formats.
//! * [`document`]: a parsed schema of any format.
//! * [`compatibility`]: checks a new schema against the earlier versions of its subject.
//! * [`layout`]: formats schema files.
//! * [`contract`] and [`identity`]: the metadata and rules that a registry stores with a schema, and the schema's hash.
//!
//! This crate performs no I/O. Generated code does not depend on it, so services do not have to compile it.

mod collect;
pub mod span;
pub mod json;
pub mod finding;
pub mod format;
pub mod source;
pub mod imports;
pub mod suggest;
pub mod avro;
pub mod protobuf;
pub mod json_schema;
pub mod document;
pub mod compatibility;
pub mod layout;
pub mod contract;
pub mod identity;

pub use document::{Document, Parsed};
pub use finding::{Finding, Severity};
pub use format::Format;
pub use source::{Referenced, Source, Strictness};
pub use span::{Place, Span};

/// For the crates of this workspace. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::collect::CollectMap;
    pub use crate::json_schema::logical::{LogicalType, LogicalTypeError};
    pub use crate::json_schema::validator::Validator;
}

// The earlier name of a released module.
#[doc(hidden)]
pub use suggest as near;
