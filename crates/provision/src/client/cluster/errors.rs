//! Converts the client library's errors into a description of the cause, with advice.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::error::Error as StdError;
use std::io;

use krafka::error::{ErrorCode, KrafkaError, ProtocolErrorKind};

use crate::model::error::{Error, Reason};
use crate::model::reply::Reply;

/// The cluster's response to one item of an admin request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ItemResponse {
    /// The change was made.
    Done,
    /// The resource already exists, possibly with other settings than requested.
    AlreadyExists,
    /// The change was rejected, and nothing changed.
    Rejected { why: String, help: String },
    /// There was no response, so the change may or may not have been made.
    Unknown { why: String, help: String },
}

impl ItemResponse {
    pub(crate) fn of(result: Result<(), KrafkaError>) -> Self {
        match result {
            Ok(()) => Self::Done,
            Err(KrafkaError::Broker { code: ErrorCode::TopicAlreadyExists, .. }) => Self::AlreadyExists,
            Err(KrafkaError::Broker { code: ErrorCode::RequestTimedOut, message }) => Self::unknown(message),
            Err(KrafkaError::Broker { code, message }) => {
                Self::Rejected { help: help(code).into(), why: refusal(code, &message) }
            }
            Err(KrafkaError::Config { message }) => {
                Self::Rejected { why: message, help: "correct the manifest and plan again".into() }
            }
            Err(error) => Self::unknown(reason(&error).to_string()),
        }
    }

    /// The response for an error that leaves the outcome unknown.
    pub(crate) fn from_error(error: &Error) -> Self {
        Self::Unknown { why: error.to_string(), help: error.help() }
    }

    fn unknown(why: String) -> Self {
        let help = "run `apply` again: the step may or may not have taken effect, and completed steps are not repeated";
        Self::Unknown { why, help: help.into() }
    }
}

/// The broker's error message, or the name of the error code if there is no message.
fn refusal(code: ErrorCode, message: &str) -> String {
    if message.is_empty() || message == format!("{code:?}") {
        format!("Kafka returned {code:?}")
    } else {
        message.to_owned()
    }
}

fn help(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed => {
            "grant this principal Create, Alter and AlterConfigs on the topic, or use another principal"
        }
        ErrorCode::InvalidReplicationFactor => "lower `replication_factor`, or start more brokers",
        ErrorCode::PolicyViolation => "change the manifest to satisfy the cluster's policy",
        ErrorCode::InvalidConfig => "correct the value under `config` in the manifest",
        ErrorCode::InvalidPartitions => "plan again: the number of partitions changed in the meantime",
        ErrorCode::InvalidTopic => {
            "choose another name: this one collides with an existing topic (metric names treat `.` and `_` alike)"
        }
        ErrorCode::UnknownTopicOrPartition => "plan again: the topic was deleted in the meantime",
        ErrorCode::NotController | ErrorCode::BrokerNotAvailable => {
            "run `apply` again when the controller is available"
        }
        ErrorCode::ThrottlingQuotaExceeded => "run `apply` again later: the cluster is throttling topic changes",
        _ => "see the error above; the controller's log may have details",
    }
}

/// Classifies an error by its whole chain of causes.
pub(crate) fn reason(error: &KrafkaError) -> Reason {
    match error {
        KrafkaError::Timeout { .. } | KrafkaError::DeliveryTimeout { .. } => Reason::Timeout,
        KrafkaError::Auth { message, .. } => authentication(message),
        KrafkaError::Broker { code, message } => match code {
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed => Reason::Authorization(refusal(*code, message)),
            ErrorCode::SaslAuthenticationFailed | ErrorCode::UnsupportedSaslMechanism | ErrorCode::IllegalSaslState => {
                Reason::Authentication(refusal(*code, message))
            }
            ErrorCode::RequestTimedOut => Reason::Timeout,
            _ => Reason::Other(refusal(*code, message)),
        },
        KrafkaError::Network(error) => network(error),
        KrafkaError::Protocol { kind: ProtocolErrorKind::InvalidLength, message } => other_protocol(message),
        other => Reason::Other(other.to_string()),
    }
}

/// Detects a TLS listener. The library reads the first four bytes of a response as its length, and a TLS alert (RFC
/// 8446, section 5.1) starts with the byte 21 and the version 3.
fn other_protocol(message: &str) -> Reason {
    let mut lengths = message.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<u32>().ok());
    if lengths.any(|length| length >> 16 == 0x1503) {
        Reason::ExpectsTls
    } else {
        Reason::OtherProtocol("Kafka's protocol")
    }
}

/// The library reports a failed TLS handshake as a failed authentication.
fn authentication(message: &str) -> Reason {
    let is_tls =
        ["TLS", "certificate", "handshake"].iter().any(|word| message.contains(word)) && !message.contains("SASL");
    if is_tls { Reason::Tls(message.to_owned()) } else { Reason::Authentication(message.to_owned()) }
}

/// Classifies an I/O error by its outermost recognized cause.
fn network(error: &io::Error) -> Reason {
    // With TLS 1.3, the rejection of a client certificate arrives after the handshake, as a read error.
    if let Some((_, alert)) = error.to_string().split_once("received fatal alert") {
        return Reason::Tls(format!("received fatal alert{alert}"));
    }
    of_kind(error).unwrap_or_else(|| match error.get_ref() {
        Some(inner) => cause(inner),
        None => Reason::Other(error.to_string()),
    })
}

fn cause(error: &(dyn StdError + 'static)) -> Reason {
    if let Some(error) = error.downcast_ref::<KrafkaError>() {
        reason(error)
    } else if let Some(error) = error.downcast_ref::<io::Error>() {
        network(error)
    } else if let Some(inner) = error.source() {
        cause(inner)
    } else if error.to_string().contains("lookup") {
        Reason::UnknownHost
    } else {
        Reason::Other(error.to_string())
    }
}

fn of_kind(error: &io::Error) -> Option<Reason> {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => Some(Reason::Refused),
        io::ErrorKind::TimedOut => Some(Reason::Timeout),
        io::ErrorKind::ConnectionReset
        | io::ErrorKind::ConnectionAborted
        | io::ErrorKind::BrokenPipe
        | io::ErrorKind::UnexpectedEof => Some(Reason::Closed),
        _ => None,
    }
}

/// The results of a request by the names of its items.
type ItemResults = Result<HashMap<String, Result<(), KrafkaError>>, KrafkaError>;

pub(super) fn response_for(name: &str, result: &mut ItemResults) -> ItemResponse {
    ItemResponse::of(result_for(name, result))
}

/// The result for one item of a request. If the whole request failed, every item gets that error.
pub(super) fn result_for(name: &str, result: &mut ItemResults) -> Result<(), KrafkaError> {
    let no_result =
        || Err(KrafkaError::broker(ErrorCode::UnknownServerError, "the controller returned no result for it"));
    match result {
        Ok(items) => items.remove(name).unwrap_or_else(no_result),
        Err(error) => Err(error.clone()),
    }
}

pub(crate) fn failed(action: &'static str, error: KrafkaError) -> Error {
    Error::Cluster { action, reason: reason(&error), source: Box::new(error) }
}

/// Converts an error response to [`Reply::Withheld`]. Other failures, such as a timeout, remain errors.
pub(crate) fn withheld<T>(error: KrafkaError, action: &'static str) -> Result<Reply<T>, Error> {
    Ok(Reply::Withheld(match error {
        KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. } => {
            "this principal needs Describe and DescribeConfigs on the cluster to list them".to_owned()
        }
        KrafkaError::Broker { code, .. } => format!("the cluster refused to list them ({code:?})"),
        KrafkaError::Protocol { kind: ProtocolErrorKind::UnknownApiVersion, .. } => {
            "the cluster does not support this API".to_owned()
        }
        error => return Err(failed(action, error)),
    }))
}

/// Converts the result of a change that needs permissions on the cluster. `resources` names their kind for the message.
pub(crate) fn cluster_response(outcome: Result<(), KrafkaError>, resources: &str) -> ItemResponse {
    match outcome {
        Err(KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. }) => ItemResponse::Rejected {
            why: format!("this principal is not authorized to change {resources}"),
            help: "grant this principal Alter and AlterConfigs on the cluster, or use another principal".to_owned(),
        },
        outcome => ItemResponse::of(outcome),
    }
}
