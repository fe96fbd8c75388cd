//! Errors of the HTTP layer: routing, media types, authentication and limits.
//!
//! [`HttpError`] also wraps the [`ApiError`]s of the registry's logic. Both are sent in Confluent's format,
//! `{"error_code": .., "message": ..}`, and their messages start with Confluent's wording.

use std::time::Duration;

use thiserror::Error;

use crate::core::error::ApiError;
use crate::limiter::LimiterError;

/// Any error response.
#[derive(Debug, Error)]
pub(crate) enum HttpError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("HTTP 404 Not Found: there is nothing at this path; GET /openapi.json lists the paths")]
    UnknownPath,
    #[error("HTTP 404 Not Found: `{text}` is not a {what}")]
    InvalidPathParameter { what: &'static str, text: String },
    #[error("HTTP 404 Not Found: the parameter `{name}` must be a whole number, not `{text}`")]
    NotANumber { name: &'static str, text: String },
    #[error("HTTP 400 Bad Request: the query holds percent-encoded bytes that are not UTF-8")]
    InvalidQueryEncoding,
    #[error("HTTP 405 Method Not Allowed: this path takes {allowed}")]
    MethodNotAllowed { allowed: String },
    #[error("HTTP 406 Not Acceptable: responses are application/vnd.schemaregistry.v1+json or application/json")]
    NotAcceptable,
    #[error("HTTP 408 Request Timeout: the body did not arrive within {} s", .0.as_secs())]
    BodyTimeout(Duration),
    #[error("HTTP 400 Bad Request: the body could not be read completely")]
    IncompleteBody,
    #[error("HTTP 413 Request Entity Too Large: the body is larger than {limit} bytes; --max-body raises the limit")]
    BodyTooLarge { limit: usize },
    #[error("HTTP 414 Request-URI Too Long: the path and the query are longer than {limit} bytes")]
    UriTooLong { limit: usize },
    #[error(
        "HTTP 415 Unsupported Media Type: `{0}` is not supported; send application/vnd.schemaregistry.v1+json, \
         application/vnd.schemaregistry+json, application/json or application/octet-stream"
    )]
    UnsupportedMediaType(String),
    #[error("HTTP 415 Unsupported Media Type: the content encoding `{0}` is not supported; send the body unencoded")]
    UnsupportedEncoding(String),
    #[error("Unauthorized: this registry requires a user name and a password (HTTP basic authentication)")]
    Unauthorized,
    #[error("Service Unavailable: {queued} password checks are already queued; try again in a moment")]
    TooManyLogins { queued: usize },
    #[error("User is denied operation {operation}: `{user}` has the role {has} and this needs {needs}")]
    Forbidden { user: String, operation: String, has: &'static str, needs: &'static str },
    #[error("Too Many Requests: this address has exceeded its rate limit; try again in {} s", .retry_after.as_secs())]
    TooManyRequests { retry_after: Duration },
    #[error("Service Unavailable: {running} schema checks are running and {queued} are queued; try again in a moment")]
    Busy { running: usize, queued: usize },
    #[error("Subject {subject} is in read-only mode: this registry was started with --read-only")]
    ReadOnly { subject: String },
    #[error(
        "Internal Server Error: the request failed because of a bug in the registry; see the registry's log \
        output"
    )]
    Panicked,
}

impl From<LimiterError> for HttpError {
    fn from(error: LimiterError) -> Self {
        match error {
            LimiterError::QueueFull { running, queued } => Self::Busy { running, queued },
            LimiterError::Panicked => Self::Panicked,
        }
    }
}

impl HttpError {
    /// Confluent's error code.
    pub(crate) fn code(&self) -> u32 {
        match self {
            Self::Api(error) => error.code(),
            Self::UnknownPath | Self::InvalidPathParameter { .. } | Self::NotANumber { .. } => 404,
            Self::InvalidQueryEncoding | Self::IncompleteBody => 400,
            Self::MethodNotAllowed { .. } => 405,
            Self::NotAcceptable => 406,
            Self::BodyTimeout(_) => 408,
            Self::BodyTooLarge { .. } => 413,
            Self::UriTooLong { .. } => 414,
            Self::UnsupportedMediaType(_) | Self::UnsupportedEncoding(_) => 415,
            Self::Unauthorized => 401,
            Self::Forbidden { .. } => 40301,
            Self::TooManyRequests { .. } => 429,
            Self::Busy { .. } | Self::TooManyLogins { .. } => 503,
            Self::ReadOnly { .. } => 42205,
            Self::Panicked => 500,
        }
    }

    /// The HTTP status: the first three digits of the error code.
    pub(crate) fn status(&self) -> u16 {
        let code = self.code();
        let status = if code >= 1000 { code / 100 } else { code };
        u16::try_from(status).unwrap_or(500)
    }
}
