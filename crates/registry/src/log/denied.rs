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

use super::{Quiet, client_config, transactional_id};
use crate::{Error, ServerConfig};

const POLL: Duration = Duration::from_millis(50);

/// Collects the errors that librdkafka reports while it tries to connect.
#[derive(Debug, Default)]
struct Listener(Mutex<Vec<(KafkaError, String)>>);

impl ClientContext for Listener {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        Quiet.log(level, facility, message);
        // librdkafka only logs a connection that the broker closed, although that may be the cause.
        if facility == "FAIL" {
            self.note(KafkaError::Global(RDKafkaErrorCode::BrokerTransportFailure), message);
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        self.note(error, reason);
    }
}

impl ConsumerContext for Listener {}

impl Listener {
    fn note(&self, error: KafkaError, reason: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((error, reason.to_owned()));
    }
}

/// Why the cluster does not respond.
#[derive(Debug)]
pub(crate) enum Silence {
    /// The failure persists until the configuration changes.
    Lasting(Box<Error>),
    /// A retry may succeed. Holds librdkafka's last error message, if any.
    Passing(Option<String>),
}

/// Requests metadata for at most `timeout`, and classifies the errors that librdkafka reports meanwhile.
pub(crate) fn listen(config: &ServerConfig, patience: Duration) -> Silence {
    let deadline = Instant::now() + patience;
    let Ok(consumer) = client_config(config).create_with_context::<_, BaseConsumer<Listener>>(Listener::default())
    else {
        return Silence::Passing(None);
    };
    let mut last = None;
    while Instant::now() < deadline {
        if consumer.fetch_metadata(None, POLL).is_ok() {
            return Silence::Passing(None);
        }
        while consumer.poll(Duration::ZERO).is_some() {}
        for (error, reason) in consumer.context().0.lock().unwrap_or_else(PoisonError::into_inner).drain(..) {
            if let Some(error) = lasting(config, &error, &reason) {
                return Silence::Lasting(Box::new(error));
            }
            // `AllBrokersDown` only summarizes the more specific errors of each broker.
            if error.rdkafka_error_code() != Some(RDKafkaErrorCode::AllBrokersDown) {
                last = Some(reason);
            }
        }
    }
    Silence::Passing(last)
}

fn lasting(config: &ServerConfig, error: &KafkaError, reason: &str) -> Option<Error> {
    let reason = reason.to_owned();
    match error.rdkafka_error_code()? {
        RDKafkaErrorCode::Authentication => Some(Error::Login { user: user(config).to_owned(), reason }),
        // The client rejected the broker's certificate, or the broker sent an alert for a rejected or missing client
        // certificate.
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
    fn names_the_command_that_allows_what_was_denied() {
        let id = advice(&config(), RDKafkaErrorCode::TransactionalIdAuthorizationFailed).unwrap();
        assert!(id.contains("--allow-principal User:alice --transactional-id _schemas-writer"), "{id}");
        assert!(advice(&config(), RDKafkaErrorCode::TopicAuthorizationFailed).unwrap().contains("--topic _schemas"));
        assert_eq!(advice(&config(), RDKafkaErrorCode::NotLeaderForPartition), None);
    }

    #[test]
    fn a_wrong_password_and_an_unknown_authority_last() {
        let is_lasting = |code, reason| lasting(&config(), &KafkaError::Global(code), reason).is_some();
        assert!(is_lasting(RDKafkaErrorCode::Authentication, "Authentication failed"));
        assert!(is_lasting(RDKafkaErrorCode::SSL, "certificate verify failed"));
        assert!(!is_lasting(RDKafkaErrorCode::SSL, "Disconnected"), "a broker that starts");
        assert!(!is_lasting(RDKafkaErrorCode::BrokerTransportFailure, "Connection refused"));
    }
}
