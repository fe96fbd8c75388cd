//! The points at which a rollout can migrate a processor. The migration itself belongs to a higher layer.

use std::future::pending;

use crate::engine::savepoint::SavepointExchange;
use crate::processor::Processor;
use crate::service::Service;

pub(crate) trait RolloutSteps {
    /// Runs before the startup checks.
    async fn before_start(processor: &Processor, service: &Service);

    /// Runs beside the group member, and never ends. It is dropped after the member has left its group.
    async fn before_stop<T>(exchange: Option<&SavepointExchange>, group: &'static str, service: &Service) -> T;
}

/// An embedded service does nothing, because it owns neither the executable nor the signals.
pub(super) struct Embedded;

impl RolloutSteps for Embedded {
    async fn before_start(_: &Processor, _: &Service) {}

    async fn before_stop<T>(_: Option<&SavepointExchange>, _: &'static str, _: &Service) -> T {
        pending().await
    }
}
