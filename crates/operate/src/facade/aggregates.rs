//! Reads the history of event-sourced aggregates, and verifies or rebuilds their state.

use topology::internal::bridge::{Node as _, View as _};
use topology::internal::ir;
use topology::ir::Service;

use super::program::{Progress, ServiceProgram};
use crate::failure::Failure;
use crate::operations::aggregates;
pub use crate::operations::aggregates::{
    AggregateDiff, AggregateReport, HistoryReport, Moment, ReplayTotals, TimelineEvent, VerifyReport,
};
use crate::operations::context::ClusterContext;
use crate::pause::ChangeOptions;

/// A query for the events of one aggregate.
#[derive(Debug)]
pub struct HistoryQuery<'a>(aggregates::HistoryQuery<'a>);

impl<'a> HistoryQuery<'a> {
    /// Prepares the query for the aggregate with this id.
    pub fn new(
        context: &'a ClusterContext,
        service: &Service,
        id: &'a str,
        until: Option<Moment>,
        limit: usize,
    ) -> Result<Self, Failure> {
        aggregates::HistoryQuery::new(context, &service_in(context, service), id, until, limit).map(Self)
    }

    /// Runs the query.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        progress: impl FnMut(Option<Progress>),
    ) -> Result<HistoryReport, Failure> {
        self.0.run(&program.converted().program(), progress)
    }
}

/// Compares the stored state of every aggregate with the state that its events give.
pub fn verify(
    context: &ClusterContext,
    program: &ServiceProgram<'_>,
    progress: impl FnMut(Option<Progress>),
) -> Result<VerifyReport, Failure> {
    aggregates::verify(context, &program.converted().program(), progress)
}

/// Replaces the stored state of every aggregate with the state that its events give.
pub fn rebuild<'p>(
    context: &ClusterContext,
    service: &Service,
    options: ChangeOptions<'_>,
    build: impl FnOnce() -> Result<ServiceProgram<'p>, Failure>,
    progress: impl FnMut(Option<Progress>) + Send,
) -> Result<ReplayTotals, Failure> {
    let built = std::cell::OnceCell::new();
    let build = || build().map(|program| built.get_or_init(|| program.converted()).program());
    aggregates::rebuild(context, &service_in(context, service), options, build, progress)
}

/// The IR of a service of the context's manifest.
pub(super) fn service_in(context: &ClusterContext, service: &Service) -> ir::Service {
    service.to_model(context.manifest().and_then(|topology| service.original(topology)))
}
