//! Deletes the group that carries the messages of a savepoint, because lag monitors take it for a stalled consumer.
//!
//! A command does that when it ends. An instance does it after a command that was killed or lacks the ACL.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use topology_codec::internal::savepoint::LEASE;

use crate::client::standalone::QuietContext;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Brokers log each denial.
const RETRY_INTERVAL: Duration = Duration::from_mins(1);

/// When an instance deletes the messages that it has seen.
#[derive(Default)]
pub(super) struct Cleanup {
    due: Option<Instant>,
    has_warned: bool,
}

impl Cleanup {
    /// Notes that the group exists and is in use.
    pub(super) fn postpone(&mut self) {
        self.due = Some(Instant::now() + LEASE + REQUEST_TIMEOUT);
    }

    /// Notes that the group is gone.
    pub(super) fn cancel(&mut self) {
        self.due = None;
    }

    pub(super) fn run_if_due(&mut self, config: &ClientConfig) {
        if self.due.take_if(|due| *due <= Instant::now()).is_none() {
            return;
        }
        let Err(error) = delete_group(config) else { return };
        self.due = Some(Instant::now() + RETRY_INTERVAL);
        if !std::mem::replace(&mut self.has_warned, true) {
            tracing::warn!(
                "cannot delete group `{}`, for which monitors show a false lag: {error}; this service needs Delete on \
                 that group, which `topology apply` grants if the manifest has `access`",
                config.get("group.id").unwrap_or_default()
            );
        }
    }
}

/// Deletes the group of this configuration, if it exists. Blocks.
pub(crate) fn delete_group(config: &ClientConfig) -> KafkaResult<()> {
    let group = config.get("group.id").unwrap_or_default();
    let admin: Authenticated<AdminClient<QuietContext>> = config.create_with_context(QuietContext)?;
    let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT));
    match wait(admin.delete_groups(&[group], &options))?.pop() {
        None | Some(Ok(_) | Err((_, RDKafkaErrorCode::GroupIdNotFound))) => Ok(()),
        Some(Err((_, code))) => Err(KafkaError::AdminOp(code)),
    }
}

/// The client's own thread completes its requests, so this works inside and outside a runtime.
fn wait<T>(request: impl Future<Output = T>) -> T {
    let mut request = pin!(request);
    loop {
        match request.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(response) => return response,
            Poll::Pending => thread::sleep(POLL_INTERVAL),
        }
    }
}
