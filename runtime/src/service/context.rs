//! Gives handlers information about the process in which they run.

use std::sync::Arc;

use super::signal::StopSignal;

/// Identifies a service and its topology. Generated as a constant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServiceInfo {
    /// The topology's name in the manifest.
    pub topology: &'static str,
    /// The service's name in the manifest.
    pub name: &'static str,
}

/// Passed to every handler call; cheap to clone.
#[derive(Clone, Debug)]
pub struct Context {
    process: Arc<Process>,
    attempt: u32,
}

#[derive(Clone, Debug)]
struct Process {
    service: ServiceInfo,
    instance: String,
    stop_signal: StopSignal,
}

impl Context {
    pub(crate) fn new(service: ServiceInfo, instance: String, stop_signal: StopSignal) -> Self {
        Self { process: Arc::new(Process { service, instance, stop_signal }), attempt: 1 }
    }

    /// A deep copy with its own reference count, so that tasks that clone it per record do not contend.
    pub(crate) fn detached(&self) -> Self {
        Self { process: Arc::new(Process::clone(&self.process)), attempt: self.attempt }
    }

    pub(crate) fn set_attempt(&mut self, attempt: u32) {
        self.attempt = attempt;
    }

    /// Returns this context with another attempt number, for tests that call a handler directly.
    #[must_use]
    pub fn with_attempt(self, attempt: u32) -> Self {
        Self { attempt, ..self }
    }

    /// The running service.
    pub fn service(&self) -> ServiceInfo {
        self.process.service
    }

    /// The name of this instance of the service: `TOPOLOGY_INSTANCE`, default `0`.
    pub fn instance(&self) -> &str {
        &self.process.instance
    }

    /// The attempt number of the current record: 1 at first, 2 in the first retry.
    ///
    /// The count does not survive a restart or a rebalance: a redelivered record starts at 1.
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// Whether the service is shutting down.
    pub fn is_stopping(&self) -> bool {
        self.process.stop_signal.is_set()
    }

    /// Resolves when shutdown starts, or immediately if it already has. Cancel-safe.
    ///
    /// The record in flight then has 10 seconds to complete.
    pub async fn stopping(&self) {
        self.process.stop_signal.wait().await;
    }
}
