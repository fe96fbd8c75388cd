//! The exit codes, which scripts and CI depend on.

use std::process::ExitCode;

/// The result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExitStatus {
    /// 0: success.
    Clean,
    /// 1: the project has errors: lint errors, stale generated files, or code that does not compile.
    Findings,
    /// 2: a usage error. clap uses the same code.
    Usage,
    /// 2 with `plan --detailed-exitcode`: there are changes, as in Terraform.
    Changes,
    /// 3: an environment error: network, disk, a missing program, a process that died.
    Environment,
}

impl From<ExitStatus> for ExitCode {
    fn from(status: ExitStatus) -> Self {
        Self::from(match status {
            ExitStatus::Clean => 0,
            ExitStatus::Findings => 1,
            ExitStatus::Usage | ExitStatus::Changes => 2,
            ExitStatus::Environment => 3,
        })
    }
}
