//! Why an attempt to process a record failed.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use topology_codec::pack::PackError;

use crate::record::error::{Chain, HandlerError, SendError};
use crate::schema::topic_schemas::{SideSchemas, Undecodable};
use crate::service::panics::caught;

/// Which part of a record could not be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Key,
    Value,
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Key => "key",
            Self::Value => "value",
        })
    }
}

/// The cause of a failed attempt.
#[derive(Debug)]
pub(crate) enum Failure {
    /// A poison record: decoding fails on every attempt.
    Undecodable { side: Side, cause: Undecodable },
    /// The damaged rest of a pack, which is a poison record too.
    CorruptPack(PackError),
    /// Not yet a failure: the writer schema must be fetched from the registry first.
    UnknownSchema { schemas: Arc<SideSchemas>, id: u32 },
    /// Neither a failure nor a success: the consumer ignores the record, because its type is not declared.
    UnknownType,
    /// Application code returned an error.
    Handler(HandlerError),
    /// Application code panicked.
    Panicked(String),
    /// Application code exceeded its deadline.
    DeadlineExceeded(Duration),
    /// A timer callback failed before the current record was processed. The timer fires again before the next record.
    Timer { changelog: &'static str, time: i64, cause: Box<Failure> },
    /// A stage failed to emit a due result, such as a closed window. The result is due again before the next record.
    Due { stage: &'static str, cause: Box<Failure> },
    /// An output was not acknowledged.
    Undelivered(SendError),
}

/// The result of a step that every record takes. It fits into a register, whereas a `Failure` would be copied by every caller.
pub(crate) type Attempt = Result<(), Box<Failure>>;

impl From<Box<Self>> for Failure {
    #[cold]
    fn from(failure: Box<Self>) -> Self {
        *failure
    }
}

impl Failure {
    /// The failure of an [`Attempt`] in which application code has returned `error`.
    #[cold]
    pub(crate) fn of_handler(error: HandlerError) -> Box<Self> {
        Box::new(Self::Handler(error))
    }

    /// The failure of a pack, or of its rest. `on_error` does not apply to a pack that a later release can read.
    #[cold]
    pub(crate) fn of_pack(error: PackError) -> Self {
        match error {
            PackError::Corrupt { .. } => Self::CorruptPack(error),
            _ => Self::Handler(HandlerError::fatal(format!("it is {error}"))),
        }
    }

    /// Whether a retry of the same record can succeed.
    pub(crate) fn is_retryable(&self) -> bool {
        match self {
            Self::Undecodable { .. } | Self::CorruptPack(_) | Self::UnknownType => false,
            Self::UnknownSchema { .. } | Self::Panicked(_) | Self::DeadlineExceeded(_) => true,
            Self::Handler(error) => error.is_retryable(),
            Self::Timer { cause, .. } | Self::Due { cause, .. } => cause.is_retryable(),
            Self::Undelivered(error) => error.is_retryable(),
        }
    }

    /// Whether the record itself caused the failure. Only then may it be skipped, and never for a failure of the
    /// cluster or of another record.
    pub(crate) fn is_the_records_fault(&self) -> bool {
        match self {
            Self::Undelivered(error) => matches!(error, SendError::Refused { .. }),
            Self::Handler(error) if error.is_fatal => false,
            // A handler or a flow may propagate a send error.
            Self::Handler(error) => {
                error.cause().downcast_ref().is_none_or(|error| matches!(error, SendError::Refused { .. }))
            }
            Self::Timer { .. } | Self::Due { .. } => false,
            Self::Undecodable { .. }
            | Self::CorruptPack(_)
            | Self::UnknownSchema { .. }
            | Self::UnknownType
            | Self::Panicked(_)
            | Self::DeadlineExceeded(_) => true,
        }
    }
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Self {
        Self::Undelivered(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Undecodable { side, cause } => write!(f, "its {side} cannot be decoded: {}", Chain(cause)),
            Self::CorruptPack(error) => write!(f, "it is {error}"),
            Self::UnknownSchema { schemas, id } => write!(f, "schema id {id} of {} is not known yet", schemas.name()),
            Self::UnknownType => f.write_str("its type is not declared"),
            Self::Handler(error) => write!(f, "{error}"),
            Self::Panicked(message) => write!(f, "the handler {message}"),
            Self::DeadlineExceeded(deadline) => write!(f, "the handler exceeded its deadline of {deadline:?}"),
            Self::Timer { changelog, time, cause } => {
                let time = topology_codec::TimestampMillis(*time);
                write!(
                    f,
                    "a timer for {time} fired before it and failed: {cause} (the timer is stored in `{changelog}`)"
                )
            }
            Self::Due { stage, cause } => {
                write!(f, "stage `{stage}` failed on a result that was due before it: {cause}")
            }
            Self::Undelivered(error) => write!(f, "{error}"),
        }
    }
}

/// Runs application code with an optional timeout, and catches panics both in the call and in its future.
///
/// The future is passed pinned because it contains the message, and moving a message costs more than many handlers do.
pub(crate) async fn bounded<T>(
    handling: Pin<&mut impl Future<Output = Result<T, HandlerError>>>,
    deadline: Option<Duration>,
) -> Result<T, Failure> {
    let handling = caught(handling);
    let handled = match deadline {
        None => handling.await,
        Some(deadline) => timeout(deadline, handling).await.map_err(|_| Failure::DeadlineExceeded(deadline))?,
    };
    handled.map_err(Failure::Panicked)?.map_err(Failure::Handler)
}
