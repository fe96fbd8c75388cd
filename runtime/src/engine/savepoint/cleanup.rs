//! Deletes the group that carries the messages of a savepoint, because lag monitors take it for a stalled consumer.
//!
//! A command does that when it ends. An instance does it after a command that was killed or lacks the ACL, and
//! later if the group has an answer that [must stay](Status::must_stay).

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::metadata::MetadataTopic;
use topology_codec::internal::savepoint::{LEASE, Status};

use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::librdkafka::partitions::offset_metadata;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Brokers log each denial.
const RETRY_INTERVAL: Duration = Duration::from_mins(1);
/// How long instances of release 0.3.0 may still restart after a migration.
const ROLLOUT_DURATION: Duration = Duration::from_hours(1);

/// When an instance deletes the messages that it has seen.
#[derive(Default)]
pub(super) struct Cleanup {
    due: Option<Instant>,
    /// Whether `due` is after the rollout.
    outlasts_rollout: bool,
    has_warned: bool,
}

impl Cleanup {
    /// Notes that the group exists and is in use.
    pub(super) fn postpone(&mut self) {
        self.due = Some(Instant::now() + LEASE + REQUEST_TIMEOUT);
        self.outlasts_rollout = false;
    }

    /// Notes that the group is gone.
    pub(super) fn cancel(&mut self) {
        self.due = None;
    }

    pub(super) fn run_if_due(&mut self, client: &StandaloneConsumer, inputs: &[&str], config: &ClientConfig) {
        if self.due.take_if(|due| *due <= Instant::now()).is_none() {
            return;
        }
        let group = config.get("group.id").unwrap_or_default();
        let deletion = match has_answer_that_must_stay(client, inputs) {
            Ok(true) if !self.outlasts_rollout => {
                tracing::info!("keeping group `{group}` for an hour, so that release 0.3.0 does not migrate back");
                self.due = Some(Instant::now() + ROLLOUT_DURATION);
                self.outlasts_rollout = true;
                return;
            }
            found => found.and_then(|_| delete_group(config)),
        };
        let Err(error) = deletion else { return };
        self.due = Some(Instant::now() + RETRY_INTERVAL);
        if !std::mem::replace(&mut self.has_warned, true) {
            tracing::warn!(
                "cannot delete group `{group}`, for which monitors show a false lag: {error}; this service needs \
                 Delete on that group, which `topology apply` grants if the manifest has `access`"
            );
        }
    }
}

fn has_answer_that_must_stay(client: &StandaloneConsumer, inputs: &[&str]) -> KafkaResult<bool> {
    for topic in inputs {
        let metadata = client.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?;
        let partitions = metadata.topics().iter().flat_map(MetadataTopic::partitions);
        let partitions: Vec<_> = partitions.map(|partition| (*topic, partition.id())).collect();
        if offset_metadata(client, &partitions, REQUEST_TIMEOUT)?.iter().flatten().any(|it| Status::must_stay(it)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Deletes the group of this configuration, if it exists. Blocks.
pub(crate) fn delete_group(config: &ClientConfig) -> KafkaResult<()> {
    let group = config.get("group.id").unwrap_or_default();
    let admin: Authenticated<AdminClient<QuietContext>> = config.create_with_context(QuietContext)?;
    // The request must not expire while its client exists; see `librdkafka::describe_group`.
    let options = AdminOptions::new().request_timeout(Some(Duration::from_hours(1)));
    match wait(admin.delete_groups(&[group], &options))?.pop() {
        None | Some(Ok(_) | Err((_, RDKafkaErrorCode::GroupIdNotFound))) => Ok(()),
        Some(Err((_, code))) => Err(KafkaError::AdminOp(code)),
    }
}

/// The client's own thread completes its requests, so this works inside and outside a runtime.
fn wait<T>(request: impl Future<Output = KafkaResult<T>>) -> KafkaResult<T> {
    let (mut request, started) = (pin!(request), Instant::now());
    loop {
        match request.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(response) => return response,
            Poll::Pending if started.elapsed() >= REQUEST_TIMEOUT => {
                return Err(KafkaError::AdminOp(RDKafkaErrorCode::OperationTimedOut));
            }
            Poll::Pending => thread::sleep(POLL_INTERVAL),
        }
    }
}
