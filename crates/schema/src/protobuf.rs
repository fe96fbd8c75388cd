//! Parses, prints and compares Protobuf files: proto2 and proto3, as text or as a serialized descriptor.
//!
//! * [`document`]: one file with its imports, as a registry stores it.
//! * [`compatibility`]: whether a reader's file can read data written with a writer's file.
//!
//! `protox` does the parsing. This module adds limits for hostile input (`limits`), the well-known imports that need no
//! reference (`well_known`), linking that reports every error with its span (`load`, `errors`, `validity`, `spans`),
//! serialized descriptors as input (`serialized`), and printing (`print`).

pub mod document;
pub mod compatibility;
mod load;
mod limits;
mod well_known;
mod errors;
mod validity;
mod spans;
mod serialized;
mod print;

pub use document::Document;
pub use prost_reflect::{Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};
pub use well_known::text as well_known_text;

/// A file descriptor in Protobuf's encoding.
pub fn encode(file: &prost_types::FileDescriptorProto) -> Vec<u8> {
    prost::Message::encode_to_vec(file)
}

#[cfg(test)]
mod tests;
