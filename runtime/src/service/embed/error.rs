//! The error of a service inside an application.

use crate::record::error::Chain;
use crate::service::ServiceError;

/// Why a service could not start, or has failed. The message includes the causes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: String,
}

/// The class of an [`Error`], for an application that reacts to some of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A variable, a setting or a credential is not valid, or the service cannot run in this process.
    Config,
    /// A schema is not registered, or the registry has refused its lookup.
    Schema,
    /// The connection or the shutdown has reached its time limit.
    Timeout,
    /// Records that were queued have not been acknowledged.
    Undelivered,
    /// The service was shut down before it became ready.
    ShutDown,
    /// Anything else has stopped the service, such as a record under `then: stop`.
    Failed,
}

impl Error {
    /// The class of the error.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }

    pub(crate) fn of(error: &ServiceError) -> Self {
        let kind = match error {
            ServiceError::Settings(_) | ServiceError::Credentials(_) | ServiceError::Client { .. } => ErrorKind::Config,
            #[cfg(feature = "outbox")]
            ServiceError::Database { .. } => ErrorKind::Config,
            ServiceError::Unregistered { .. } | ServiceError::Registry { .. } => ErrorKind::Schema,
            ServiceError::ShutdownTimeout => ErrorKind::Timeout,
            ServiceError::Unflushed { .. } | ServiceError::Lost(_) => ErrorKind::Undelivered,
            _ => ErrorKind::Failed,
        };
        Self::new(kind, Chain(error).to_string())
    }
}
