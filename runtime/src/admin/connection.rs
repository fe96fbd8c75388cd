//! The first request of an admin operation, which finds out whether the cluster is reachable and accepts the login.
//!
//! librdkafka reports every failure of this request as a transport error, and the real cause as a separate event.

use std::collections::HashMap;
use std::iter;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::metadata::Metadata;
use rdkafka::statistics::Statistics;
use rdkafka::types::RDKafkaErrorCode;
use tokio::task::block_in_place;

use super::driver::{blocking, error};
use super::reader::REQUEST_TIMEOUT;
use crate::client::config;
use crate::service::ServiceError;

/// Reading the queued events stops when no event arrives for this long, or after [`MAX_EVENTS`] events.
const EVENT_TIMEOUT: Duration = Duration::from_millis(50);
const MAX_EVENTS: usize = 1000;

/// A client context that records why connections fail.
#[derive(Default)]
struct FailureContext(Mutex<Failures>);

/// librdkafka's message for the latest failure of each kind.
#[derive(Default)]
struct Failures {
    login: Option<String>,
    connection: Option<String>,
}

/// The number of partitions of each topic.
pub(super) fn partition_counts(config: &ClientConfig) -> Result<HashMap<String, i32>, ServiceError> {
    let metadata = fetch_metadata(config)?;
    let count = |partitions: usize| i32::try_from(partitions).unwrap_or(i32::MAX);
    Ok(metadata.topics().iter().map(|topic| (topic.name().to_owned(), count(topic.partitions().len()))).collect())
}

/// Fetches the metadata of all topics. The error includes the reason that the broker or identity provider gave.
fn fetch_metadata(config: &ClientConfig) -> Result<Metadata, ServiceError> {
    let client: Authenticated<BaseConsumer<FailureContext>> =
        blocking(|| config.create_with_context(FailureContext::default()))?;
    block_in_place(|| client.fetch_metadata(None, REQUEST_TIMEOUT)).map_err(|cause| {
        block_in_place(|| iter::from_fn(|| client.poll(EVENT_TIMEOUT)).take(MAX_EVENTS).for_each(drop));
        let Failures { login, connection } =
            std::mem::take(&mut *client.context().0.lock().unwrap_or_else(PoisonError::into_inner));
        match login {
            Some(reason) => error(
                format!("cannot log in to the cluster: {reason}"),
                "check the service's credentials, and run the command again; nothing was changed",
            ),
            None => error(
                format!("cannot read from the cluster: {}", connection.unwrap_or_else(|| cause.to_string())),
                "check the cluster, and run the command again; nothing was changed",
            ),
        }
    })
}

impl ClientContext for FailureContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if config::is_login_failure(&error, reason) {
            failures.login = Some(reason.to_owned());
        } else if error.rdkafka_error_code() != Some(RDKafkaErrorCode::AllBrokersDown) {
            failures.connection = Some(reason.to_owned());
        }
    }

    /// The default implementation would log the statistics.
    fn stats(&self, _: Statistics) {}
}

impl ConsumerContext for FailureContext {}
