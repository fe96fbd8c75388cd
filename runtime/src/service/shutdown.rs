//! Bounds the time that a service takes to shut down.
//!
//! Several calls of librdkafka wait for a broker without a timeout, and a handler can block its thread. So each phase has a deadline,
//! and a watchdog terminates the process if it outlives the last one.

use std::time::Duration;

use tokio::time::sleep;

use super::{ServiceError, Shutdown, failed};
use crate::librdkafka;

/// The time limits of a graceful shutdown.
#[derive(Debug)]
pub(crate) struct ShutdownDeadline;

impl ShutdownDeadline {
    /// How long the record in flight, or the function of a producer service, may take to finish.
    pub(crate) const WORK: Duration = Duration::from_secs(10);
    /// How long to wait for the acknowledgements of sent records.
    pub(crate) const FLUSH: Duration = Duration::from_secs(10);
    /// The time from the start of the shutdown by which offsets must be committed and the group left.
    pub(crate) const GROUP: Duration = Duration::from_secs(14);
    /// The time from the start of the shutdown after which unacknowledged records count as lost.
    pub(crate) const ACKNOWLEDGEMENTS: Duration = Duration::from_millis(19_250);
    /// The time from the start of the shutdown after which the process is terminated. The documented limit is 20 s.
    pub(super) const PROCESS: Duration = Duration::from_millis(19_500);
}

/// Terminates the process at the last deadline, with the exit code that it would have had. Runs on the watch thread.
pub(super) async fn watchdog(shutdown: Shutdown) {
    shutdown.wait().await;
    sleep(ShutdownDeadline::PROCESS).await;
    tracing::warn!("{}", ServiceError::ShutdownTimeout);
    let Some(error) = shutdown.error() else { librdkafka::exit(0) };
    let _ = failed(error);
    librdkafka::exit(1)
}
