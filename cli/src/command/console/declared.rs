//! What the manifest declares, read again while the console runs: whoever edits and applies it has no differences.
//!
//! The addresses of the cluster and the registry remain those that the console began with.

use std::sync::Arc;

use provision::Desired;
use topology::Topology;
use topology::ir::Environment;

use crate::args::Global;
use crate::failure::Failure;
use crate::project::{self, Project};
use crate::site::Site;

/// A site with its manifest as it was read last.
pub(super) struct Declared {
    pub(super) site: Site,
    pub(super) topology: Option<Arc<Topology>>,
    pub(super) environment: Option<Environment>,
}

impl Declared {
    pub(super) fn of(site: Site, global: &Global) -> Result<Self, Failure> {
        let environment = site.topology().map(|topology| project::environment(topology, global)).transpose()?.cloned();
        Ok(Self { topology: site.topology().cloned().map(Arc::new), environment, site })
    }

    /// The same with the manifest as it is now; none where it has not changed.
    pub(super) fn again(&self, global: &Global) -> Result<Option<Self>, Failure> {
        let Some((known, environment)) = self.site.project().zip(self.environment.as_ref()) else { return Ok(None) };
        let global = Global { env: Some(environment.name.to_string()), ..global.clone() };
        let project = Project::load(&global)?;
        if texts(&project).eq(texts(known)) {
            return Ok(None);
        }
        if project.has_errors() {
            return Err(Failure::findings("it has errors now").help("`topology lint` shows them"));
        }
        Self::of(self.site.with(project)?, &global).map(Some)
    }

    /// What it asks of the cluster and the registry; nothing without a manifest.
    pub(super) fn desired(&self) -> Desired {
        let declared = self.topology.as_deref().zip(self.environment.as_ref());
        declared.map(|(topology, environment)| Desired::for_environment(topology, environment)).unwrap_or_default()
    }
}

fn texts(project: &Project) -> impl Iterator<Item = &str> {
    project.sources.iter().map(|(_, source)| source.text.as_str())
}
