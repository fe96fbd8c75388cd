//! Generates one package for each language other than Rust, and a stub for each of its services.
//!
//! In reading order:
//! * [`description`]: the types, topics and services, in terms that no language owns.
//! * [`layout`]: the paths that the generated files, the build and the exports agree on.
//! * `template`: how both languages fill their templates.
//! * `python`, `java`: one language each. A language reads only the description.
//!
//! The run-time code of a language is source code in `languages/` of this repository, which its package includes.

/// Run-time source files as `(path, text)` pairs. `$folder` is relative to `languages/`, and each path to `$folder`.
macro_rules! runtime_sources {
    ($folder:literal, [$($path:literal),* $(,)?]) => {
        [$(($path, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../languages/", $folder, "/", $path)))),*]
    };
}

pub mod description;
pub mod layout;
pub(crate) mod template;
pub(crate) mod python;
pub(crate) mod java;

use topology::internal::ir::{Language, Topology};

use crate::file::File;
use description::Description;

/// The packages and the stubs of the languages that the manifest names.
pub fn files(topology: &Topology) -> Vec<File> {
    topology.package_languages().into_iter().flat_map(|language| files_in(topology, language)).collect()
}

/// The package of one language, even if no service uses it, and the stubs of its services.
pub fn files_in(topology: &Topology, language: Language) -> Vec<File> {
    let topology = &*topology.without_inferred_types();
    let description = Description::new(topology, language);
    let type_names = description.type_names(topology);
    match language {
        Language::Python => python::files(topology, &description, &type_names),
        Language::Java => java::files(topology, &description, &type_names),
    }
}
