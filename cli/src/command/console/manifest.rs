//! Reloads the manifest while the console runs, so that an edit that has been applied does not show as drift.
//!
//! The console keeps the cluster and registry addresses that it started with.

use provision::Desired;
use topology::ir::Environment;

use crate::args::Global;
use crate::failure::Failure;
use crate::project::{self, Project};
use crate::session::Session;

/// A session with the last valid version of its manifest.
pub(super) struct Loaded {
    pub(super) session: Session,
    pub(super) environment: Option<Environment>,
}

impl Loaded {
    pub(super) fn new(session: Session, global: &Global) -> Result<Self, Failure> {
        let environment = session.context.topology().map(|topology| project::environment(topology, global));
        Ok(Self { environment: environment.transpose()?.cloned(), session })
    }

    /// Reads the manifest again. `None` if it has not changed.
    pub(super) fn reload(&self, global: &Global) -> Result<Option<Self>, Failure> {
        let Session { project, target, context } = &self.session;
        let Some((previous, environment)) = project.as_ref().zip(self.environment.as_ref()) else { return Ok(None) };
        let global = Global { env: Some(environment.name.to_string()), ..global.clone() };
        let project = Project::load(&global)?;
        if texts(&project).eq(texts(previous)) {
            return Ok(None);
        }
        if project.has_errors() {
            return Err(Failure::findings("it has errors now").help("`topology lint` shows them"));
        }
        Self::new(Session::new(project, target.clone(), context.reopen()?), &global).map(Some)
    }

    /// The resources that the manifest declares; none without a manifest.
    pub(super) fn desired(&self) -> Desired {
        let declared = self.session.context.topology().zip(self.environment.as_ref());
        declared.map(|(topology, environment)| Desired::for_environment(topology, environment)).unwrap_or_default()
    }
}

fn texts(project: &Project) -> impl Iterator<Item = &str> {
    project.sources.iter().map(|(_, source)| source.text.as_str())
}
