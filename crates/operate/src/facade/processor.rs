//! Describes, resets and repartitions stream processors.

use records::Point;
use topology::Topology;
use topology::internal::bridge::{Node as _, View as _, lasting_model, lasting_service, model};
use topology::ir::Service;

use super::aggregates::service_in;
use super::program::{Progress, ServiceProgram};
use crate::event::Observer;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::processor;
pub use crate::operations::processor::{
    EventTimeProgress, InputPartition, Instances, InternalTopic, ProcessorReport, RepartitionReport, ResetReport, Wait,
    Watermark,
};
use crate::pause::ChangeOptions;

/// Describes the internal topics of a processor.
pub fn describe(context: &ClusterContext, topology: &Topology, service: &Service) -> Result<ProcessorReport, Failure> {
    let topology = model(topology);
    processor::describe(context, &topology, &service.within(&topology))
}

/// Reads the watermarks of the running instances.
pub fn watermarks(
    service: &Service,
    instances: &Instances,
    observer: &dyn Observer,
) -> Result<Vec<Watermark>, Failure> {
    processor::watermarks(&service.to_model(None), instances, observer)
}

/// Like [`watermarks`], with what the tasks wait for.
pub fn event_time_progress(
    service: &Service,
    instances: &Instances,
    observer: &dyn Observer,
) -> Result<EventTimeProgress, Failure> {
    processor::event_time_progress(&service.to_model(None), instances, observer)
}

/// A reset, which deletes the state of a processor and moves its offsets.
#[derive(Debug)]
pub struct ProcessorReset<'a>(processor::ProcessorReset<'a>);

impl<'a> ProcessorReset<'a> {
    /// Prepares the reset.
    pub fn new(
        context: &'a ClusterContext,
        topology: &'a Topology,
        service: &'a Service,
        to: Point,
    ) -> Result<Self, Failure> {
        processor::ProcessorReset::new(context, lasting_model(topology), lasting_service(topology, service), to)
            .map(Self)
    }

    /// Reports what the reset would change.
    pub fn plan(&self, options: ChangeOptions<'_>) -> Result<ResetReport, Failure> {
        self.0.plan(options)
    }

    /// Resets the processor.
    pub fn apply(&self, options: ChangeOptions<'_>) -> Result<ResetReport, Failure> {
        self.0.apply(options)
    }
}

/// A move of state to the partitions that its keys belong in.
#[derive(Debug)]
pub struct Repartition<'a>(processor::Repartition<'a>);

impl<'a> Repartition<'a> {
    /// Prepares the move.
    pub fn plan(context: &'a ClusterContext, service: &Service, options: ChangeOptions<'a>) -> Result<Self, Failure> {
        processor::Repartition::plan(context, &service_in(context, service), options).map(Self)
    }

    /// Runs the move. `progress` receives `None` whenever the process pauses or exits.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        no_move: bool,
        progress: impl FnMut(Option<Progress>) + Send,
    ) -> Result<RepartitionReport, Failure> {
        self.0.run(&program.converted().program(), no_move, progress)
    }
}
