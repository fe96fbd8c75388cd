//! The workspace around the generated crates, and the files of a new project.
//!
//! In reading order:
//! * `scaffold`: the workspace, and the binaries that the user completes.
//! * [`workspace`]: excludes the directories of other languages from the workspace.
//! * `example`: the sample values that a scaffolded producer sends.
//! * `new`: the initial files of a new project.
//! * `workflow`, `python_version`: its CI workflow, and the Python version that it declares.
//! * [`rename`]: updates the user's package after its service was renamed.
//! * `dependents`: updates the user's Cargo files after a generated crate got another name or version.

mod scaffold;
pub mod workspace;
mod example;
mod new;
mod workflow;
mod python_version;
pub mod rename;
mod dependents;

pub use new::new_project;
pub use scaffold::files;

pub use crate::internal::languages::java::runtime_project as java_runtime_project;
pub use crate::internal::languages::python::runtime_project as python_runtime_project;
pub use crate::internal::languages::python::workspace::{PYPROJECT, PYTHON_INSTALLER};
pub use crate::package::is_vendored;
pub use crate::vendor::modules::without_tests;
pub use crate::vendor::selection::vendored_crates;
pub use crate::vendor::vendored_folder;
pub use dependents::{PackageId, dependency_paths, with_package_names};
pub use new::{Starter, new_project_in};
pub use python_version::{FILE as PYTHON_VERSION_FILE, OLDEST as OLDEST_PYTHON, minor as minor_python_version};
pub use workflow::provisioning_workflow;
