//! Runs the binary of a service for an operation that needs its code.

use std::borrow::Cow;
use std::path::Path;

use launch::proc::identity::RunId;
use topology::Topology;
use topology::internal::bridge::{Node as _, model};
use topology::internal::ir;
use topology::ir::{Environment, Service};

use crate::failure::Failure;
use crate::operations::program;
pub use crate::operations::program::{Progress, service_variables};

/// The built binary of a service.
#[derive(Clone, Copy, Debug)]
pub struct ServiceProgram<'a> {
    /// The path of the executable.
    pub executable: &'a Path,
    /// The project directory.
    pub root: &'a Path,
    /// The manifest that declares the service.
    pub topology: &'a Topology,
    /// The service.
    pub service: &'a Service,
    /// The environment that provides the service's settings.
    pub environment: &'a Environment,
    /// The id that marks the child processes of this command.
    pub run: &'a RunId,
}

impl<'a> ServiceProgram<'a> {
    pub(super) fn converted(self) -> Converted<'a> {
        let topology = model(self.topology);
        let (service, environment) = (self.service.within(&topology), self.environment.within(&topology));
        Converted { released: self, topology, service, environment }
    }
}

impl ServiceProgram<'_> {
    /// Fails if a setting that the flow reads has no value.
    pub fn require_settings(&self) -> Result<(), Failure> {
        self.converted().program().require_settings()
    }
}

/// Owns the values that a converted program borrows.
pub(super) struct Converted<'a> {
    released: ServiceProgram<'a>,
    topology: Cow<'a, ir::Topology>,
    service: ir::Service,
    environment: ir::Environment,
}

impl Converted<'_> {
    pub(super) fn program(&self) -> program::ServiceProgram<'_> {
        let Self { released: ServiceProgram { executable, root, run, .. }, topology, service, environment } = self;
        program::ServiceProgram { executable, root, topology, service, environment, run }
    }
}
