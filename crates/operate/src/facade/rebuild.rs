//! Rebuilds the state of a processor from its sources.

use topology::Topology;
use topology::internal::bridge::{lasting_model, lasting_service};
use topology::ir::Service;

use super::program::{Progress, ServiceProgram};
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::rebuild;
pub use crate::operations::rebuild::{RebuildReport, TopicReport};
use crate::pause::ChangeOptions;

/// A rebuild that has not started yet.
#[derive(Debug)]
pub struct Rebuild<'a> {
    /// The processor.
    pub service: &'a Service,
    /// The reasons why the rebuilt state may differ from the current one.
    pub warnings: Vec<String>,
    /// Whether records that fail are skipped, regardless of `on_error`. Default: false.
    pub skip_failed: bool,
    topology: &'a Topology,
    original: rebuild::Rebuild<'a>,
}

impl<'a> Rebuild<'a> {
    /// Prepares the rebuild of a stateful processor.
    pub fn plan(context: &'a ClusterContext, topology: &'a Topology, name: &str) -> Result<Self, Failure> {
        let model = lasting_model(topology);
        let original = rebuild::Rebuild::plan(context, model, name)?;
        let earlier = model.services.iter().take_while(|service| service.name != original.service.name);
        let (service, warnings) = (&topology.services[earlier.count()], original.warnings.clone());
        Ok(Self { service, warnings, skip_failed: original.skip_failed, topology, original })
    }

    /// Fails if the final swap would have to stop instances of `topology up`, and `options` does not allow that.
    pub fn check(&self, options: ChangeOptions<'_>) -> Result<(), Failure> {
        self.original.check(options)
    }

    /// Runs the rebuild. `progress` receives `None` whenever the process pauses or exits.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        options: ChangeOptions<'_>,
        progress: impl FnMut(Option<Progress>) + Send,
    ) -> Result<RebuildReport, Failure> {
        let mut rebuild = self.original;
        rebuild.service = lasting_service(self.topology, self.service);
        (rebuild.warnings, rebuild.skip_failed) = (self.warnings, self.skip_failed);
        rebuild.run(&program.converted().program(), options, progress)
    }
}
