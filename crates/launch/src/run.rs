//! One run of a supervisor, from taking the project's lock to removing its state file.
//!
//! A new run first stops the orphans of a killed supervisor. It finds them by the process id *and* start time in the
//! old state file, and by the run id in their environment, which also covers a child that started just before the
//! supervisor died. If the state file is lost, it finds them by the project directory in their environment. Processes
//! are never matched by name.

mod recovery;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use recovery::Orphan;

use crate::folder::{EnvironmentFolder, Project};
use crate::lock::Lock;
use crate::proc::identity::{Identity, RunId, boot_id};
use crate::state::{State, StateStore, now_millis};
use crate::{Error, Progress};

/// One run of an environment. It holds the project's lock and owns the state file.
#[derive(Debug)]
pub struct Run {
    id: RunId,
    project: Project,
    folder: EnvironmentFolder,
    pub(crate) state: Arc<StateStore>,
    _lock: Lock,
}

impl Run {
    /// Locks the project, stops the orphans of an earlier run, and writes a new state file.
    pub async fn begin(
        project: &Project,
        environment: &str,
        progress: Progress<'_>,
    ) -> Result<(Self, Vec<Orphan>), Error> {
        crate::proc::check()?;
        let lock = Lock::acquire(project)?;
        let orphans = recovery::stop_orphans(project, progress).await?;
        let folder = project.environment(environment);
        folder.create()?;
        let id = RunId::new()?;
        let supervisor = Identity::of(std::process::id())
            .ok_or_else(|| Error::ProcUnavailable(std::io::Error::other("cannot read the entry of this process")))?;
        let state = State {
            run: id.clone(),
            boot: boot_id()?,
            supervisor,
            environment: environment.to_owned(),
            started_at: now_millis(),
            is_stopping: false,
            socket: None,
            endpoints: BTreeMap::new(),
            processes: BTreeMap::new(),
        };
        let state = Arc::new(StateStore::create(project, state)?);
        Ok((Self { id, project: project.clone(), folder, state, _lock: lock }, orphans))
    }

    /// The run id, which every process of the run has in its environment.
    pub fn id(&self) -> &RunId {
        &self.id
    }

    /// The project.
    pub fn project(&self) -> &Project {
        &self.project
    }

    /// The directory of the running environment.
    pub fn folder(&self) -> &EnvironmentFolder {
        &self.folder
    }

    /// Records the environment's addresses, for `topology status`.
    pub fn set_endpoints(&self, endpoints: BTreeMap<String, String>) -> Result<(), Error> {
        self.state.change(|state| state.endpoints = endpoints)
    }
}

impl Drop for Run {
    /// Removes the state file if no process is left, so that the next run has nothing to recover.
    fn drop(&mut self) {
        let leftovers =
            self.state.snapshot().processes.values().any(|record| record.identity.is_some_and(Identity::is_alive));
        if !leftovers {
            drop(self.state.remove());
        }
    }
}

/// Stops the orphans of a killed supervisor, without starting a new run.
///
/// # Errors
///
/// [`Error::Locked`] if a supervisor is running. Stop it through [`control`](crate::control) instead.
pub async fn recover(project: &Project, progress: Progress<'_>) -> Result<Vec<Orphan>, Error> {
    crate::proc::check()?;
    if !project.root().exists() && !recovery::has_strays(project)? {
        return Ok(Vec::new());
    }
    let _lock = Lock::acquire(project)?;
    recovery::stop_orphans(project, progress).await
}
