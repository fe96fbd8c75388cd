//! Implements `topology schema pull`, which copies the schemas of external topics and subjects from a registry.
//!
//! The result is a pure function of the project and the registered versions, and nothing records an earlier pull: a file
//! is an unedited copy if it equals one of those versions. Before its first pull a manifest does not resolve, so the
//! declarations are read from its syntax.
//!
//! * `declarations`: the schemas and the external topics, as they are written.
//! * `targets`: their subjects; `versions`: the version that each gets.
//! * `copies`: compares files with registered versions.
//! * `placement`: the file of each version; `references`: those of its references.
//! * `entries`: new and changed entries of `schemas`.
//! * `verification`: checks the project that would result.

mod declarations;
mod targets;
mod copies;
mod versions;
mod placement;
mod entries;
mod references;
mod verification;

/// What only the other crates of this workspace use. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::pull::declarations::{Declarations, PullError};
    pub use crate::pull::placement::{LocalEdits, Pulled, PulledFile, pull};
    pub use crate::pull::targets::Targets;
}
