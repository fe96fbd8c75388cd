//! What a handler can ask about the process in which it runs.

use std::sync::Arc;

use super::signal::StopSignal;

/// Which service of which topology this process is; generated as a constant.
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

    /// The same context with nothing to share, so that those who clone it a million times do not wait for each other.
    pub(crate) fn apart(&self) -> Self {
        Self { process: Arc::new(Process::clone(&self.process)), attempt: self.attempt }
    }

    /// Takes note of which try of a record comes.
    pub(crate) fn set_attempt(&mut self, attempt: u32) {
        self.attempt = attempt;
    }

    /// The same context in another try of a record, for tests that call a handler themselves.
    #[must_use]
    pub fn with_attempt(self, attempt: u32) -> Self {
        Self { attempt, ..self }
    }

    /// The service that runs.
    pub fn service(&self) -> ServiceInfo {
        self.process.service
    }

    /// Which of several instances of the service this is: `TOPOLOGY_INSTANCE`, default `0`.
    pub fn instance(&self) -> &str {
        &self.process.instance
    }

    /// Which try of this record this is: 1 at first, 2 in the first retry.
    ///
    /// It does not survive a restart or a rebalance: a record that comes again after one begins at 1.
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// Whether the service was asked to end.
    pub fn is_stopping(&self) -> bool {
        self.process.stop_signal.is_set()
    }

    /// Resolves when the service is asked to end, at once if it was. Cancel-safe.
    ///
    /// The record in work is given 10 seconds from then on.
    pub async fn stop_signal(&self) {
        self.process.stop_signal.wait().await;
    }
}
