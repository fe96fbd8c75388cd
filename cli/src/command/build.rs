//! `build`: builds the services, and shows compiler errors in expressions at their location in the manifest.

use launch::proc::identity::RunId;

use crate::args::BuildArgs;
use crate::cargo::Profile;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{generation, interrupt, toolchain};

pub(crate) fn run(args: &BuildArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    generation::report(&generation::write(&project, topology)?, scope.terminal);
    let id = RunId::new().map_err(|error| Failure::environment("the build could not be started").because(&error))?;
    let goal = toolchain::Goal::Develop(Profile::from_release(args.release));
    let build = toolchain::build(&project, topology, goal, &id, scope.terminal);
    let built = interrupt::block_on(build)?;
    for (name, path) in built.artifacts(&project, topology) {
        scope.terminal.result(&format!("{name}\t{}\n", path.display()));
    }
    Ok(ExitStatus::Clean)
}
