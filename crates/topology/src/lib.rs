//! Parses and resolves a manifest, and provides all pure analyses of the resulting topology.
//!
//! In reading order:
//! * [`source`]: source files and locations.
//! * [`diagnostic`]: a finding, as a value.
//! * [`name`]: validated names.
//! * [`alias`]: the old names of manifest keys and lint codes.
//! * [`template`]: strings with environment variables; secrets.
//! * [`verbatim`]: maps positions in a YAML scalar to the file.
//! * [`expression`]: a Rust expression written in the manifest.
//! * [`platform`]: the restrictions of managed Kafka platforms.
//! * [`ir`]: the resolved topology, which everything downstream reads.
//! * [`grammar`]: the keys of the manifest, with their types and descriptions.
//! * `encoding`: UTF-8 decoding.
//! * `findings`: collects the findings of a run; `damage`: the parts of a topology that its errors affect.
//! * `secret`: finds secrets in URLs and in text that does not parse.
//! * `syntax`: parses YAML to a tree with source locations.
//! * `resolve`: resolves that tree to a topology, and reports errors.
//! * [`mod@load`]: the entry point, from the bytes of a manifest to findings and a topology.
//! * [`rust`]: the Rust names and types of schemas in generated code.
//! * [`fn@lint`]: finds declarations that cannot work, lose data or are likely mistakes.
//! * `allowance`: suppresses allowed findings.
//! * [`fn@check`]: collects all findings of a project.
//! * [`effective`]: the effective values of an environment, and where each comes from.
//! * [`mod@explain`]: the explanation of each finding.
//! * [`compatibility`]: compares two versions of a schema or a topology.
//! * [`mod@graph`]: diagrams of the system.
//! * [`cost`]: monthly cost estimates.
//! * [`yaml`]: the YAML writer, for imports and exports.
//! * [`mod@import`]: generates a manifest from an existing cluster.
//! * [`mod@convert`]: generates a manifest from the files of other tools.
//! * [`access`]: derives the ACLs that services need.
//! * [`json_schema`]: the JSON Schema of the manifest.
//! * [`editor`]: completion, hover, navigation and rename.
//! * [`fix`]: applies the fixes that are safe.
//!
//! This crate uses no network, no files and no clock.

#[cfg(test)]
mod testing;
pub mod source;
pub mod diagnostic;
pub mod name;
pub mod alias;
pub mod template;
pub mod verbatim;
pub mod expression;
pub mod platform;
pub mod ir;
pub mod grammar;
mod encoding;
mod findings;
mod damage;
mod secret;
mod syntax;
mod resolve;
pub mod load;
pub mod rust;
mod lint;
mod allowance;
mod check;
pub mod effective;
pub mod explain;
pub mod compatibility;
pub mod graph;
pub mod cost;
pub mod yaml;
pub mod import;
pub mod convert;
pub mod access;
pub mod json_schema;
pub mod editor;
pub mod fix;

pub use check::{check, check_on};
pub use diagnostic::{Diagnostic, Severity};
pub use ir::Topology;
pub use lint::{POLICY_VIOLATION, UPDATES_AS_RECORDS, lint};
pub use load::{Loaded, load, load_project};
pub use secret::mask_passwords;
