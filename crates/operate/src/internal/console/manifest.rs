//! Reloads the manifest while the console runs, so that an edit that has been applied does not show as drift.
//!
//! The console keeps the cluster and registry addresses that it started with.

use std::path::PathBuf;

use provision::internal::Desired;
use topology::internal::ir::Environment;

use crate::failure::Failure;
use crate::internal::project::{self, Project};
use crate::operations::context::ClusterContext;

/// A connected cluster with the last valid version of the manifest.
#[derive(Debug)]
pub struct Loaded {
    pub context: ClusterContext,
    pub environment: Option<Environment>,
    pub(super) project: Option<Project>,
    /// The path passed with `--manifest`.
    manifest: Option<PathBuf>,
}

impl Loaded {
    /// The project must be [attached](Project::attach) to the context. `manifest` and `environment` are the arguments
    /// that it was [loaded](Project::load) with.
    pub fn new(
        context: ClusterContext,
        project: Option<Project>,
        manifest: Option<PathBuf>,
        environment: Option<&str>,
    ) -> Result<Self, Failure> {
        let environment = context.manifest().map(|topology| project::environment(topology, environment));
        Ok(Self { environment: environment.transpose()?.cloned(), context, project, manifest })
    }

    /// Reads the manifest again. `None` if it has not changed.
    pub(super) fn reload(&self) -> Result<Option<Self>, Failure> {
        let Some((previous, environment)) = self.project.as_ref().zip(self.environment.as_ref()) else {
            return Ok(None);
        };
        let environment = Some(environment.name.as_str());
        let project = Project::load(self.manifest.as_deref(), environment)?;
        if texts(&project).eq(texts(previous)) {
            return Ok(None);
        }
        if project.has_errors() {
            return Err(Failure::findings("it has errors now").help("`topology lint` shows them"));
        }
        let mut context = self.context.reopen()?;
        project.attach(&mut context, self.context.environment.clone());
        Self::new(context, Some(project), self.manifest.clone(), environment).map(Some)
    }

    /// The resources that the manifest declares; none without a manifest.
    pub(super) fn desired(&self) -> Desired {
        let declared = self.context.manifest().zip(self.environment.as_ref());
        declared.map_or_default(|(topology, environment)| Desired::for_environment(topology, environment))
    }
}

fn texts(project: &Project) -> impl Iterator<Item = &str> {
    project.sources.iter().map(|(_, source)| source.text.as_str())
}
