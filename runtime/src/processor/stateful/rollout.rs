//! The points at which a rollout can migrate a processor. The migration itself belongs to a higher layer.

use std::future::pending;
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::client::{config, group_description};
use crate::engine::savepoint::SavepointExchange;
use crate::processor::Processor;
use crate::service::{Service, ServiceError};

/// How long a rollout may take to replace one instance, and all of them, before the first ones restore all the state.
const WAIT_PER_INSTANCE: Duration = Duration::from_secs(10);
const MAX_WAIT: Duration = Duration::from_mins(1);
const DESCRIBE_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) trait RolloutSteps {
    /// Runs before the startup checks. Returns the number of instances that a migration has just stopped.
    async fn before_start(processor: &Processor, service: &Service) -> usize;

    /// Runs beside the group member, and never ends. It is dropped after the member has left its group.
    async fn before_stop<T>(exchange: Option<&SavepointExchange>, group: &'static str, service: &Service) -> T;
}

/// An embedded service does nothing, because it owns neither the executable nor the signals.
pub(super) struct Embedded;

impl RolloutSteps for Embedded {
    async fn before_start(_: &Processor, _: &Service) -> usize {
        0
    }

    async fn before_stop<T>(_: Option<&SavepointExchange>, _: &'static str, _: &Service) -> T {
        pending().await
    }
}

/// Waits in the background until the group has `count` members again. The sender is dropped then, or after a timeout.
pub(super) fn await_instances(
    count: usize,
    group: &'static str,
    service: &Service,
) -> Result<Option<watch::Receiver<()>>, ServiceError> {
    let Some(others @ 1..) = u32::try_from(count).ok().and_then(|count| count.checked_sub(1)) else { return Ok(None) };
    let timeout = MAX_WAIT.min(WAIT_PER_INSTANCE * others);
    tracing::info!("waiting up to {timeout:?} for {count} instances to share the migrated state");
    let (config, shutdown, start) = (config::client_config(service), service.shutdown().clone(), Instant::now());
    let (sender, receiver) = watch::channel(());
    let wait = move || {
        let is_complete =
            || group_description::describe(&config, group).is_ok_and(|it| it.is_stable && it.members.len() >= count);
        while start.elapsed() < timeout && !shutdown.is_set() && !is_complete() {
            thread::sleep(DESCRIBE_INTERVAL);
        }
        drop(sender);
    };
    thread::Builder::new().name("instances".to_owned()).spawn(wait).map_err(ServiceError::Threads)?;
    Ok(Some(receiver))
}
