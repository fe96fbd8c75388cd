//! API errors, with Confluent's error codes.
//!
//! Clients act on the error code, whose first three digits are the HTTP status. Some clients also match on the message,
//! so each message starts with Confluent's wording, and further detail follows. Errors of the HTTP layer, which occur
//! before a subject is examined, are `HttpError`s.

use thiserror::Error;

use crate::core::names::{Subject, Version};

/// An error response of the registry.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum ApiError {
    #[error("Subject '{0}' not found.")]
    SubjectNotFound(Subject),
    /// Confluent's error for deleting a configuration or mode that is not set.
    #[error("Subject '{0}' not found. It has no {1} of its own to delete")]
    SettingNotFound(String, &'static str),
    #[error("Version {0} not found.")]
    VersionNotFound(String),
    #[error("Schema {}not found", .0.as_ref().map_or_default(|id| format!("{id} ")))]
    SchemaNotFound(Option<String>),
    #[error("Subject '{0}' was soft deleted. Set permanent=true to delete permanently")]
    SubjectSoftDeleted(Subject),
    #[error("Subject '{0}' was not deleted first before being permanently deleted")]
    SubjectNotSoftDeleted(Subject),
    #[error("Subject '{0}' Version {1} was soft deleted. Set permanent=true to delete permanently")]
    VersionSoftDeleted(Subject, Version),
    #[error("Subject '{0}' Version {1} was not deleted first before being permanently deleted")]
    VersionNotSoftDeleted(Subject, Version),
    #[error("Subject '{0}' does not have subject-level compatibility configured")]
    NoSubjectCompatibility(String),
    #[error("Subject '{0}' does not have subject-level mode configured")]
    NoSubjectMode(String),
    #[error("{0}")]
    Incompatible(String),
    #[error("The request body is not valid JSON for this endpoint: {0}")]
    MalformedBody(String),
    #[error("{0}")]
    InvalidSchema(String),
    #[error(
        "The specified version '{0}' is not a valid version id. \
         Allowed values are between [1, 2^31-1] and the string \"latest\""
    )]
    InvalidVersion(String),
    #[error(
        "Invalid compatibility level `{0}`. Valid values are none, backward, forward, full, backward_transitive, \
         forward_transitive, and full_transitive"
    )]
    InvalidCompatibilityLevel(String),
    #[error("Invalid compatibility policy `{0}`. Valid values are strict and lenient")]
    InvalidCompatibilityPolicy(String),
    #[error("Invalid mode `{0}`. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, IMPORT, and FORWARD")]
    InvalidMode(String),
    #[error("Invalid mode `{mode}` for {scope}: it applies only to the whole registry. Set it with PUT /mode")]
    GlobalOnlyMode { mode: &'static str, scope: String },
    #[error("{0}")]
    OperationNotPermitted(String),
    #[error(
        "One or more references exist to the schema {{magic=1,keytype=SCHEMA,subject={0},version={1}}}. \
         It is referred to by {2}: delete that first"
    )]
    ReferenceExists(Subject, Version, String),
    #[error("The specified subject '{subject}' is not a valid subject: {reason}")]
    InvalidSubject { subject: String, reason: &'static str },
    #[error(
        "The schema exceeds the maximum record size of the schemas topic: raise the topic's max.message.bytes to \
        store it"
    )]
    SchemaTooLarge,
    #[error("Invalid rule set: {0}")]
    InvalidRuleSet(String),
    #[error("The specified context '{0}' is not empty: delete its subjects permanently first")]
    ContextNotEmpty(String),
    #[error(
        "Unrecognized field: {0}. The request was rejected because the field would be lost: correct its name or \
        remove it"
    )]
    UnsupportedField(String),
    #[error("Error in the backend data store: {0}")]
    Store(String),
    /// The HTTP layer appends retry advice, which depends on the request.
    #[error("The write was not confirmed in time. It may or may not have been written: {0}")]
    Timeout(String),
    #[error("Error while forwarding the request to the leader: {0}")]
    Forwarding(String),
    /// Like [`ApiError::Timeout`], for a forwarded request to which the leader did not respond.
    #[error("Error while forwarding the request to the leader, which may or may not have applied it: {0}")]
    ForwardingUnconfirmed(String),
    #[error("{0}")]
    UnknownLeader(String),
    #[error("The registry is still reading its log: {0}")]
    NotReady(String),
}

/// Truncates client input for an error message, so that the size of a response stays bounded.
pub(crate) fn truncated(text: &str) -> String {
    text.chars().take(200).collect()
}

impl ApiError {
    /// Confluent's error code.
    pub(crate) fn code(&self) -> u32 {
        match self {
            Self::MalformedBody(_) => 400,
            Self::UnsupportedField(_) => 422,
            Self::NotReady(_) => 503,
            Self::SubjectNotFound(_) | Self::SettingNotFound(..) => 40401,
            Self::VersionNotFound(_) => 40402,
            Self::SchemaNotFound(_) => 40403,
            Self::SubjectSoftDeleted(_) => 40404,
            Self::SubjectNotSoftDeleted(_) => 40405,
            Self::VersionSoftDeleted(..) => 40406,
            Self::VersionNotSoftDeleted(..) => 40407,
            Self::NoSubjectCompatibility(_) => 40408,
            Self::NoSubjectMode(_) => 40409,
            Self::Incompatible(_) => 40901,
            Self::InvalidSchema(_) => 42201,
            Self::InvalidVersion(_) => 42202,
            Self::InvalidCompatibilityLevel(_) | Self::InvalidCompatibilityPolicy(_) => 42203,
            Self::InvalidMode(_) | Self::GlobalOnlyMode { .. } => 42204,
            Self::OperationNotPermitted(_) => 42205,
            Self::ReferenceExists(..) => 42206,
            Self::InvalidSubject { .. } => 42208,
            Self::SchemaTooLarge => 42209,
            Self::InvalidRuleSet(_) => 42210,
            Self::ContextNotEmpty(_) => 42211,
            Self::Store(_) => 50001,
            Self::Timeout(_) => 50002,
            Self::Forwarding(_) | Self::ForwardingUnconfirmed(_) => 50003,
            Self::UnknownLeader(_) => 50004,
        }
    }
}
