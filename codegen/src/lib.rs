//! Generates Rust crates, and packages in other languages, from a topology.
//!
//! In reading order:
//! * [`mod@file`]: the generated files, and who owns each.
//! * [`crates`]: the names and directories of a project's packages.
//! * `package`: the `Cargo.toml` of one package.
//! * `proto_set`: the Protobuf files of all schemas as one set of types.
//! * [`events`]: the crate of event types with their codecs.
//! * [`services`]: one library crate for each service.
//! * [`project`]: the workspace, and the scaffold of each service's binary.
//! * [`languages`]: the packages and stubs in Python and Java.
//! * `vendor`: the project's copies of the runtimes.
//! * [`lock`]: the hashes of the generated files.
//! * `api`: the changes to the packages that break their callers.
//! * [`compare`]: compares the files on disk with their expected content.
//! * [`locate`]: maps a span in generated code back to the manifest.
//! * `generation`: combines all of these; `facade`: the released API.
//!
//! [`generate`] is pure: it does not access the disk, and the same topology always gives the same bytes.

pub mod file;
mod package;
mod proto_set;
mod vendor;
mod api;
pub mod compare;
mod render;
mod generation;
mod facade;

/// For the crates of this workspace. It may change in any release.
///
/// The facade has public modules with the names of these, whose files are beside those of all other modules.
#[doc(hidden)]
#[path = ""]
pub mod internal {
    pub mod crates;
    pub mod events;
    pub mod services;
    pub mod project;
    pub mod languages;
    pub mod lock;
    pub mod locate;

    pub use crate::generation::{generate, is_rust_project};
}

pub use facade::*;
pub use file::{File, Options, Ownership};
