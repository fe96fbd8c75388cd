//! The workspace around the generated crates, and the files of a new project.
//!
//! In reading order:
//! * `scaffold`: the workspace, and the binaries that the user completes.
//! * [`workspace`]: excludes the directories of other languages from the workspace.
//! * `example`: the sample values that a scaffolded producer sends.
//! * `new`: the initial files of a new project.
//! * [`rename`]: updates the user's package after its service was renamed.

mod scaffold;
pub mod workspace;
mod example;
mod new;
mod workflow;
pub mod rename;

pub use new::new_project;
pub use scaffold::files;

/// For the crates of this workspace. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use super::workflow::provisioning_workflow;
}
