//! Builds the services for commands that run one outside its consumer group.

use std::path::Path;

use codegen::internal::crates::service_crates;
use launch::proc::identity::RunId;
use operate::internal::local::services::{self, Instance};
use operate::internal::program::ServiceProgram;
use operate::internal::settings::require_flow_settings;
use topology::internal::ir::{Environment, Service, Topology};

use crate::cargo::{self, BuildOutput, Profile};
use crate::command::Scope;
use crate::failure::Failure;
use crate::project::Project;
use crate::{generation, interrupt};

/// The executables of a project.
pub(crate) struct Executables<'p> {
    project: &'p Project,
    topology: &'p Topology,
    environment: &'p Environment,
    run: RunId,
    built: BuildOutput,
}

impl<'p> Executables<'p> {
    /// Generates the code and builds every service, unless one of those that are `needed` lacks a setting.
    pub(crate) fn build(project: &'p Project, needed: &[&Service], scope: &Scope) -> Result<Self, Failure> {
        Self::build_with(Profile::Dev, project, needed, scope)
    }

    /// Like [`Self::build`], with any profile.
    pub(crate) fn build_with(
        profile: Profile,
        project: &'p Project,
        needed: &[&Service],
        scope: &Scope,
    ) -> Result<Self, Failure> {
        let topology = project.checked(scope.terminal)?;
        let environment = scope.global.environment(topology)?;
        needed.iter().try_for_each(|service| require_flow_settings(service, environment))?;
        generation::report(&generation::write(project, topology)?, scope.terminal);
        let run = RunId::new().map_err(|error| Failure::environment("cannot start a build").because(&error))?;
        let built = interrupt::block_on(cargo::build(project, topology, profile, &run, scope.terminal))?;
        Ok(Self { project, topology, environment, run, built })
    }

    pub(crate) fn program<'a>(&'a self, service: &'a Service) -> Result<ServiceProgram<'a>, Failure> {
        let Self { project, topology, environment, run, built } = self;
        let executable = executable(topology, built, service)?;
        Ok(ServiceProgram { executable, root: &project.root, topology, service, environment, run })
    }
}

/// The path of a built service.
pub(crate) fn executable<'b>(
    topology: &Topology,
    built: &'b BuildOutput,
    service: &Service,
) -> Result<&'b Path, Failure> {
    let crates = service_crates(topology.as_declared()).into_iter().find(|crates| crates.service == service.name);
    let binary = crates.map_or_default(|crates| crates.binary);
    Ok(built.executables.get(&binary).ok_or_else(|| services::no_executable(&service.name, &binary))?)
}

/// Every instance of every service that `up` runs.
pub(crate) fn instances(topology: &Topology) -> Vec<Instance> {
    services::instances(topology, service_crates(topology).into_iter().map(|crates| crates.binary).collect())
}
