//! What `apply` does without being asked, as `defaults.apply` declares it.

/// The values of `defaults.apply`. The default is that of version 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ApplyDefaults {
    /// What happens to a grant, an allowing ACL or a quota that is removed from the manifest.
    pub removed_access: RemovedAccess,
    /// What happens to the versions that the manifest has registered after the declared one.
    pub newer_versions: NewerVersions,
    /// What happens to the other steps of a plan that has a problem.
    pub on_problem: OnProblem,
}

/// The value of `removed_access`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RemovedAccess {
    /// Only `--delete` revokes it.
    #[default]
    Keep,
    /// Every `apply` revokes it.
    Revoke,
}

/// The value of `newer_versions`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NewerVersions {
    /// They stay registered.
    #[default]
    Keep,
    /// They are soft-deleted.
    Delete,
}

/// The value of `on_problem`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnProblem {
    /// No step runs.
    #[default]
    Stop,
    /// The steps run that delete no data and do not depend on the problem.
    Continue,
}
