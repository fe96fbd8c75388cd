//! The released API, which takes the released types of the crate `topology`, and converts them to its IR.

pub mod languages;
pub mod services;

use topology::Topology;
use topology::internal::bridge::model;

use crate::{File, Options, internal};

/// Generates every file of the topology's project, sorted by path: the packages, the lock file and the scaffolds.
///
/// The files do not depend on the selected environment. The result is empty if the topology has services, but none
/// that is generated.
pub fn generate(topology: &Topology, options: &Options) -> Vec<File> {
    internal::generate(&model(topology), options)
}

/// Whether Cargo builds the project. It does not if the project has services, but none with a Rust binary.
pub fn is_rust_project(topology: &Topology) -> bool {
    internal::is_rust_project(&model(topology))
}

/// The names and paths of the generated crates.
pub mod crates {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::internal::crates;
    pub use crate::internal::crates::ServiceCrates;

    /// The crates of the services that have a stub.
    pub fn service_crates(topology: &Topology) -> Vec<ServiceCrates> {
        crates::service_crates(&model(topology))
    }

    /// The crates of the services that have a generated library, with or without a stub.
    pub fn library_crates(topology: &Topology) -> Vec<ServiceCrates> {
        crates::library_crates(&model(topology))
    }
}

/// Generates the crate with the types and codecs of all schemas.
pub mod events {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::File;
    use crate::internal::events;
    pub use crate::internal::events::{companions, source};

    /// The files of that crate.
    pub fn files(topology: &Topology) -> Vec<File> {
        events::files(&model(topology))
    }
}

/// Generates the files that the user owns.
pub mod project {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::File;
    use crate::internal::project;
    pub use crate::internal::project::{new_project, rename, workspace};

    /// The scaffolds of the workspace and of the Rust services.
    pub fn files(topology: &Topology) -> Vec<File> {
        project::files(&model(topology))
    }
}

/// The lock file, which lists what was generated.
pub mod lock {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::File;
    use crate::internal::lock;
    pub use crate::internal::lock::{PATH, is_generated, predates_identities, scaffolds, sha256};

    /// The lock file for these generated files and scaffolds.
    pub fn file(topology: &Topology, files: &[File], scaffolds: &[File]) -> File {
        lock::file(&model(topology), files, scaffolds)
    }
}

/// Maps positions in generated code back to the manifest.
pub mod locate {
    use std::ops::Range;

    use serde_json::Value;
    use topology::Topology;
    use topology::internal::bridge::model;
    use topology::source::Location;

    use crate::internal::locate;
    pub use crate::internal::locate::{CODE, Located};

    /// Converts the compiler's messages about expressions to findings in the manifest.
    pub fn compiler_diagnostics(
        topology: &Topology,
        messages: &[Value],
        read: &dyn Fn(&str) -> Option<String>,
    ) -> Located {
        locate::compiler_diagnostics(&model(topology), messages, read)
    }

    /// The location in the manifest of a range in a generated file.
    pub fn locate(topology: &Topology, path: &str, generated: &str, range: Range<usize>) -> Option<Location> {
        locate::locate(&model(topology), path, generated, range)
    }
}
