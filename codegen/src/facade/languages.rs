//! Generates the packages for Python and Java.

pub mod description;

use topology::Topology;
use topology::internal::bridge::model;
use topology::ir::Language;

use crate::File;
use crate::internal::languages;

/// The packages and the stubs of the languages that the manifest names.
pub fn files(topology: &Topology) -> Vec<File> {
    languages::files(&model(topology))
}

/// The package of one language, even if no service uses it, and the stubs of its services.
pub fn files_in(topology: &Topology, language: Language) -> Vec<File> {
    languages::files_in(&model(topology), language)
}

/// The paths on which generated files, builds and exports agree.
pub mod layout {
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::internal::languages::layout;
    pub use crate::internal::languages::layout::{
        JAVA_JAR, JAVA_LIBRARIES, JAVA_REACTOR, PYTHON_MAIN, PYTHON_REQUIREMENTS, PYTHON_SOURCES, SERVICE_REQUIREMENTS,
        entry_file, extension, package_folder, service_folder,
    };

    /// The name of the Python package, as it is imported.
    pub fn python_module(topology: &Topology) -> String {
        layout::python_module(&model(topology))
    }

    /// The name of the Python package, as it is installed.
    pub fn python_distribution(topology: &Topology) -> String {
        layout::python_distribution(&model(topology))
    }

    /// The directories of a project that are not Rust crates.
    pub fn non_rust_folders(topology: &Topology) -> Vec<String> {
        layout::non_rust_folders(&model(topology))
    }
}
