//! Reads the passwords of users from variables and files, only when a plan needs them.

use provision::{Passwords, Plan};
use topology::internal::ir::PasswordSource;

use crate::failure::Failure;
use crate::internal::project::{self, Project};

/// The passwords that a plan sets. A blocked plan needs none.
pub fn read(project: &Project, plan: &Plan) -> Result<Passwords, Failure> {
    if plan.is_blocked() {
        return Ok(Passwords::default());
    }
    let read = |source: &PasswordSource| match source {
        PasswordSource::Variable(name) => std::env::var(name).map_err(|error| match error {
            std::env::VarError::NotPresent => "it is not set".to_owned(),
            std::env::VarError::NotUnicode(_) => "it is not valid UTF-8".to_owned(),
        }),
        PasswordSource::File(path) => {
            let bytes = worktree::Files::TRUSTED.read(project.root.join(path)).map_err(|error| error.to_string())?;
            String::from_utf8(project::without_byte_order_mark(bytes)).map_err(|_| "it is not valid UTF-8".to_owned())
        }
    };
    Passwords::of(plan, read).map_err(Failure::from)
}
