//! Differential tests of the `schema` crate against other implementations, on thousands of generated schemas.
//!
//! * `avro` and `idl` compare with Apache Avro's Java libraries.
//! * `json_schema` and `protobuf` compare with Apicurio Registry (`apicurio`), Python's `jsonschema` and `protoc`.
//! * `decimals` compares the arithmetic of the codec with the crate `bigdecimal`.
//! * `hostile` runs the parsers on hostile input.
//! * `oracle` runs the programs that wrap those libraries, and `random` is a portable random number generator.
//!
//! Each external implementation is downloaded on first use.

mod apicurio;
mod avro;
mod decimals;
mod hostile;
mod idl;
mod json_schema;
mod oracle;
mod protobuf;
mod random;
