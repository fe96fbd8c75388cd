//! Explains connection, authentication and authorization failures, with advice on how to fix them.
//!
//! When librdkafka cannot connect, a request fails with only a timeout. The cause goes to the client's error callback,
//! so [`diagnose`] collects the errors from that callback.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};

use super::{QuietContext, client_config, transactional_id};
use crate::{Error, ServerConfig};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Collects the errors that librdkafka reports while it tries to connect.
#[derive(Debug, Default)]
struct ErrorCollector(Mutex<Vec<(KafkaError, String)>>);

impl ClientContext for ErrorCollector {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        QuietContext.log(level, facility, message);
        // librdkafka only logs a connection that the broker closed, although that may be the cause.
        if facility == "FAIL" {
            self.record(KafkaError::Global(RDKafkaErrorCode::BrokerTransportFailure), message);
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        self.record(error, reason);
    }
}

impl ConsumerContext for ErrorCollector {}

impl ErrorCollector {
    fn record(&self, error: KafkaError, reason: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((error, reason.to_owned()));
    }
}

/// Why the cluster does not respond.
#[derive(Debug)]
pub(crate) enum Diagnosis {
    /// The failure persists until the configuration changes.
    Permanent(Box<Error>),
    /// A retry may succeed. Holds librdkafka's last error message, if any.
    Transient(Option<String>),
}

/// Requests metadata for at most `timeout`, and classifies the errors that librdkafka reports meanwhile.
pub(crate) fn diagnose(config: &ServerConfig, timeout: Duration) -> Diagnosis {
    let deadline = Instant::now() + timeout;
    let Ok(consumer) =
        client_config(config).create_with_context::<_, BaseConsumer<ErrorCollector>>(ErrorCollector::default())
    else {
        return Diagnosis::Transient(None);
    };
    let mut last = None;
    while Instant::now() < deadline {
        if consumer.fetch_metadata(None, POLL_INTERVAL).is_ok() {
            return Diagnosis::Transient(None);
        }
        while consumer.poll(Duration::ZERO).is_some() {}
        for (error, reason) in consumer.context().0.lock().unwrap_or_else(PoisonError::into_inner).drain(..) {
            if let Some(error) = permanent_error(config, &error, &reason) {
                return Diagnosis::Permanent(Box::new(error));
            }
            // `AllBrokersDown` only summarizes the more specific errors of each broker.
            if error.rdkafka_error_code() != Some(RDKafkaErrorCode::AllBrokersDown) {
                last = Some(reason);
            }
        }
    }
    Diagnosis::Transient(last)
}

fn permanent_error(config: &ServerConfig, error: &KafkaError, reason: &str) -> Option<Error> {
    let reason = reason.to_owned();
    match error.rdkafka_error_code()? {
        RDKafkaErrorCode::Authentication => Some(Error::Login { user: user(config).to_owned(), reason }),
        // The broker's certificate is not trusted, or the client's certificate is missing or was rejected.
        _ if reason.contains("certificate verify failed") => Some(Error::Untrusted { reason }),
        _ if reason.contains("alert") && reason.contains("certificate") => Some(Error::Untrusted { reason }),
        _ => None,
    }
}

/// Describes a missing ACL, with the command that creates it. Returns `None` if `code` is not an authorization error.
pub(crate) fn advice(config: &ServerConfig, code: RDKafkaErrorCode) -> Option<String> {
    let (topic, user) = (&config.topic, user(config));
    let allow = format!("kafka-acls --add --allow-principal User:{user}");
    match code {
        RDKafkaErrorCode::TopicAuthorizationFailed => Some(format!(
            "the Kafka user {user} may not use topic {topic}; allow it: {allow} --topic {topic} --operation Read \
             --operation Write --operation Create --operation Describe --operation DescribeConfigs"
        )),
        RDKafkaErrorCode::TransactionalIdAuthorizationFailed => {
            let id = transactional_id(config);
            Some(format!(
                "the Kafka user {user} may not use transactional id {id}; allow it: {allow} --transactional-id {id} \
                 --operation Write --operation Describe"
            ))
        }
        RDKafkaErrorCode::ClusterAuthorizationFailed => Some(format!(
            "the Kafka user {user} may not change the cluster; allow it: {allow} --cluster --operation Create"
        )),
        _ => None,
    }
}

/// The registry's Kafka user name, or a placeholder if the configuration does not contain the name.
fn user(config: &ServerConfig) -> &str {
    let named = config.client_properties.get("sasl.username").map(String::as_str);
    named.unwrap_or(if config.client_properties.contains_key("security.protocol") { "NAME" } else { "ANONYMOUS" })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> ServerConfig {
        let mut config = crate::Config::new("127.0.0.1:1");
        config.client_properties.insert("sasl.username".to_owned(), "alice".to_owned());
        config.into()
    }

    #[test]
    fn advice_has_the_command_that_creates_the_missing_acl() {
        let id = advice(&config(), RDKafkaErrorCode::TransactionalIdAuthorizationFailed).unwrap();
        assert!(id.contains("--allow-principal User:alice --transactional-id _schemas-writer"), "{id}");
        assert!(advice(&config(), RDKafkaErrorCode::TopicAuthorizationFailed).unwrap().contains("--topic _schemas"));
        assert_eq!(advice(&config(), RDKafkaErrorCode::NotLeaderForPartition), None);
    }

    #[test]
    fn a_wrong_password_and_an_unknown_ca_are_permanent_errors() {
        let is_permanent = |code, reason| permanent_error(&config(), &KafkaError::Global(code), reason).is_some();
        assert!(is_permanent(RDKafkaErrorCode::Authentication, "Authentication failed"));
        assert!(is_permanent(RDKafkaErrorCode::SSL, "certificate verify failed"));
        assert!(!is_permanent(RDKafkaErrorCode::SSL, "Disconnected"), "a broker may disconnect while it starts");
        assert!(!is_permanent(RDKafkaErrorCode::BrokerTransportFailure, "Connection refused"));
    }
}
