//! Reads the state of the project's running `up`.

use launch::folder::Project as StateFolder;
use launch::proc::identity::Identity;
use launch::state::{ProcessRecord, State};

use crate::failure::Failure;
use crate::internal::project::{self, Project};

/// The directory with the project's local state.
pub fn folder(project: &Project) -> StateFolder {
    StateFolder::new(&project.root)
}

/// Fails if a symbolic link in the local state leaves the repository.
pub fn check_links(project: &Project) -> Result<(), Failure> {
    folder(project)
        .check()
        .map_err(|error| Failure::findings("the local state of the project is not usable").because(&error))
}

/// The state that the last supervisor wrote; `None` after a clean shutdown. A corrupt file also counts as `None`,
/// because `down` finds the project's processes without it and rewrites it.
pub fn last(project: &Project) -> Result<Option<State>, Failure> {
    crate::operations::processes::last_state(&folder(project))
}

/// The names of processes that a killed supervisor has left running.
pub fn orphans(project: &Project) -> Result<Vec<String>, Failure> {
    let alive = |record: &ProcessRecord| record.identity.is_some_and(Identity::is_alive);
    let records = last(project)?.into_iter().flat_map(|state| state.processes.into_values());
    Ok(records.filter(alive).map(|record| record.name).collect())
}

/// The state of the supervisor, if one is running.
pub fn state(project: &Project) -> Result<Option<State>, Failure> {
    crate::operations::processes::state(&folder(project))
}

/// Fails if the environment of `--env` does not exist, or another one is running.
pub fn check_environment(project: &Project, wanted: Option<&str>) -> Result<(), Failure> {
    let (Some(wanted), Some(topology)) = (wanted, &project.topology) else {
        return Ok(());
    };
    // With errors in the manifest, the environment may exist but have failed to load.
    if !project.has_errors() {
        project::environment(topology, Some(wanted))?;
    }
    match state(project)? {
        Some(state) if state.environment != wanted => {
            Err(Failure::usage(format!("environment `{}` is running, not `{wanted}`", state.environment))
                .help("omit `--env` to use the running environment"))
        }
        _ => Ok(()),
    }
}
