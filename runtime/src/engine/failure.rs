//! Why one try of a record failed.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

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

/// The outcome of a try that did not succeed.
#[derive(Debug)]
pub(crate) enum Failure {
    /// A poison record: it will be the same the next time.
    Undecodable { side: Side, cause: Undecodable },
    /// No failure yet: the registry has to be asked about a writer's schema first.
    UnknownSchema { schemas: Arc<SideSchemas>, id: u32 },
    /// The person's code said so.
    Handler(HandlerError),
    /// The person's code panicked.
    Panicked(String),
    /// The person's code took longer than it may.
    Overdue(Duration),
    /// The call of a timer has failed, which rang before the record. It rings again before the next one.
    Timer { changelog: &'static str, time: i64, cause: Box<Failure> },
    /// A stage failed to emit what a watermark made due. It is due again before the next record.
    Due { stage: &'static str, cause: Box<Failure> },
    /// An output was not acknowledged.
    Undelivered(SendError),
}

impl Failure {
    /// Whether the same record can succeed when it is tried again.
    pub(crate) fn is_retryable(&self) -> bool {
        match self {
            Self::Undecodable { .. } => false,
            Self::UnknownSchema { .. } | Self::Panicked(_) | Self::Overdue(_) => true,
            Self::Handler(error) => error.is_retryable(),
            Self::Timer { cause, .. } | Self::Due { cause, .. } => cause.is_retryable(),
            Self::Undelivered(error) => error.is_retryable(),
        }
    }

    /// Whether it is the record's own fault. A record is never skipped for what the cluster did, or another record.
    pub(crate) fn is_the_records_fault(&self) -> bool {
        match self {
            Self::Undelivered(error) => matches!(error, SendError::Refused { .. }),
            // A handler or a flow passes on what sending returned.
            Self::Handler(error) => {
                error.cause().downcast_ref().is_none_or(|error| matches!(error, SendError::Refused { .. }))
            }
            Self::Timer { .. } | Self::Due { .. } => false,
            Self::Undecodable { .. } | Self::UnknownSchema { .. } | Self::Panicked(_) | Self::Overdue(_) => true,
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
            Self::UnknownSchema { schemas, id } => write!(f, "schema id {id} of {} is not known yet", schemas.name()),
            Self::Handler(error) => write!(f, "{error}"),
            Self::Panicked(message) => write!(f, "the handler {message}"),
            Self::Overdue(deadline) => write!(f, "the handler was not done after {deadline:?}, its deadline"),
            Self::Timer { changelog, time, cause } => {
                let time = topology_codec::TimestampMillis(*time);
                write!(
                    f,
                    "a timer for {time} rang before it, and its call failed: {cause} (`{changelog}` keeps the timer)"
                )
            }
            Self::Due { stage, cause } => {
                write!(f, "stage `{stage}` failed on a result that was due before it: {cause}")
            }
            Self::Undelivered(error) => write!(f, "{error}"),
        }
    }
}

/// Runs a person's code until it is done or its time is up. Calling it may panic as well as running it.
///
/// It comes pinned, because it holds the message: moving that from call to call costs more than many a handler.
pub(crate) async fn bounded<T>(
    handling: Pin<&mut impl Future<Output = Result<T, HandlerError>>>,
    deadline: Option<Duration>,
) -> Result<T, Failure> {
    let handling = caught(handling);
    let handled = match deadline {
        None => handling.await,
        Some(deadline) => timeout(deadline, handling).await.map_err(|_| Failure::Overdue(deadline))?,
    };
    handled.map_err(Failure::Panicked)?.map_err(Failure::Handler)
}
