//! Parses and resolves a manifest, and provides all pure analyses of the resulting topology.
//!
//! Start at [`mod@load`], which turns the bytes of a manifest into findings and a [`Topology`]. This crate uses no network, no
//! files and no clock.
//!
//! The modules form nine layers, lowest first. A module imports only modules that are listed before it, which
//! `cargo xtask guard` enforces. Some modules add methods to a type of a lower layer; the same order applies to calling them.
//!
//! 1. **Source**
//!    * [`source`]: source files and locations; `limit`: their size limits; `files`: access to the files of a project.
//!    * [`name`]: validated names; `case`: their conversion to Rust identifiers.
//!    * [`alias`]: the old names of manifest keys and lint codes.
//!    * [`diagnostic`]: a finding, as a value; `rule`: the definition of its code.
//!    * [`template`]: strings with environment variables.
//!    * [`verbatim`]: maps positions in a YAML scalar to the file.
//!    * `encoding`: UTF-8 decoding.
//! 2. **Syntax**
//!    * `findings`: collects the findings of a run.
//!    * `syntax`: parses YAML to a tree with source locations.
//!    * [`yaml`]: writes YAML, for imports and exports, and reads it back.
//! 3. **Intermediate representation**
//!    * `kafka`: ACL bindings, SASL mechanisms and topic configs; [`platform`]: the restrictions of managed Kafka platforms.
//!    * `pricing`: providers and their prices.
//!    * `setting_kind`: the types of application settings; `secret`: finds secrets in URLs and in text that does not parse.
//!    * [`expression`]: a Rust expression written in the manifest.
//!    * [`ir`]: the resolved topology, which every higher layer reads.
//!    * [`rust`]: the Rust names and types of schemas in generated code.
//!    * `typing`: the types of expressions.
//! 4. **Resolution**
//!    * [`grammar`]: the keys of the manifest, with their types and descriptions.
//!    * `resolve`: resolves the syntax tree to a topology, and reports errors.
//! 5. **Analysis**
//!    * [`access`]: derives the ACLs that services need.
//!    * [`cost`]: monthly cost estimates.
//!    * [`mod@graph`]: diagrams of the system.
//!    * [`effective`]: the effective values of an environment, and where each comes from.
//! 6. **Lint**
//!    * [`fn@lint`]: finds declarations that cannot work, lose data or are likely mistakes.
//!    * `allowance`: suppresses allowed findings; `levels`: applies the levels of `lints`.
//!    * [`compatibility`]: compares two versions of a schema or a topology.
//!    * [`mod@explain`]: every rule, with its explanation.
//!    * [`mod@load`]: parses and resolves a project. It is in this layer because `allow` can name any rule.
//!    * [`fn@check`]: collects all findings of a project.
//! 7. **Import**
//!    * [`mod@import`]: generates a manifest from an existing cluster.
//!    * [`mod@convert`]: generates a manifest from the files of other tools.
//! 8. **Editor**
//!    * [`json_schema`]: the JSON Schema of the manifest.
//!    * [`editor`]: completion, hover, navigation and rename.
//!    * [`fix`]: applies the fixes that are safe.
//!    * `edit`: sets a value in a YAML file.
//!    * [`pull`]: copies the schemas of external topics from a registry.
//!    * `reimport`: adds the topics and overrides of a cluster to a manifest.
//!    * `upgrade`: moves a manifest to the newest version.
//! 9. **Released API**
//!    * `facade`: the public types that show the IR, and the functions that take them; `shared`: one field of that type.

pub mod source;
mod limit;
mod files;
pub mod name;
mod case;
pub mod alias;
pub mod diagnostic;
mod rule;
pub mod template;
pub mod verbatim;
mod encoding;

mod findings;
mod syntax;
pub mod yaml;

mod kafka;
pub mod platform;
mod pricing;
mod setting_kind;
mod secret;
pub mod expression;

mod sql;
pub mod grammar;
mod resolve;

pub mod cost;
pub mod effective;

mod lint;
mod allowance;
mod levels;
pub mod explain;
mod check;
mod causes;

pub mod import;
pub mod convert;

pub mod json_schema;
pub mod fix;
mod edit;
pub mod pull;
mod reimport;
mod upgrade;

/// For the crates of this workspace. It may change in any release.
///
/// The facade has public modules with the names of these, whose files are beside those of all other modules.
#[doc(hidden)]
#[path = ""]
pub mod internal {
    pub mod ir;
    pub mod rust;
    pub mod typing;
    pub mod access;
    pub mod graph;
    pub mod compatibility;
    pub mod load;
    pub mod editor;

    pub use crate::causes::by_cause;
    pub use crate::check::{check, check_on, check_without_levels};
    pub use crate::facade::bridge;
    pub use crate::levels::{as_configured, denies_any, is_denied, with_levels};
    pub use crate::lint::lint;
    pub use crate::reimport::{Additions, Extended, ExtensionError, extend};
    pub use crate::shared::{SharedTopology, share, unshare};
    pub use crate::upgrade::{KeptDefault, Upgrade, UpgradeError, upgrade};
}

mod facade;
mod shared;

#[cfg(test)]
mod testing;

pub use diagnostic::{Diagnostic, Severity};
pub use facade::public::*;
pub use lint::UPDATES_AS_RECORDS;
pub use rule::POLICY_VIOLATION;
pub use secret::mask_passwords;
