//! The errors that user code sees: those that handlers return, and those of sending a record.

use std::error::Error;
use std::fmt;

/// The error of a handler, which is either retryable or permanent.
///
/// Every [`Error`] converts into a retryable `HandlerError`, so `?` works in handlers. Like `anyhow::Error`, this type
/// does not implement `Error` itself. Neither do `anyhow::Error` and `Box<dyn Error + Send + Sync>`, so they need
/// `.map_err(HandlerError::retry)?`.
///
/// ```
/// use topology_runtime::HandlerError;
///
/// fn amount(text: &str) -> Result<i64, HandlerError> {
///     text.parse().map_err(HandlerError::reject)
/// }
/// assert!(!amount("ten").unwrap_err().is_retryable());
/// ```
pub struct HandlerError {
    retryable: bool,
    /// Whether the machine has failed, rather than the record. Such an error stops the service.
    pub(crate) is_fatal: bool,
    cause: Box<dyn Error + Send + Sync>,
}

impl HandlerError {
    /// A transient failure: the record is retried according to the service's `on_error`.
    pub fn retry(cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self { retryable: true, is_fatal: false, cause: cause.into() }
    }

    /// A permanent failure: the record is not retried, and `on_error.then` applies immediately.
    pub fn reject(cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self { retryable: false, is_fatal: false, cause: cause.into() }
    }

    /// A failure of the machine, rather than the record. It stops the service regardless of `on_error`.
    #[doc(hidden)]
    pub fn fatal(cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self { is_fatal: true, ..Self::reject(cause) }
    }

    /// Whether the record may be retried.
    pub fn is_retryable(&self) -> bool {
        self.retryable
    }

    /// The underlying error.
    pub fn cause(&self) -> &(dyn Error + Send + Sync + 'static) {
        &*self.cause
    }
}

impl<E: Error + Send + Sync + 'static> From<E> for HandlerError {
    fn from(cause: E) -> Self {
        Self::retry(cause)
    }
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Chain(&*self.cause))
    }
}

impl fmt::Debug for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = if self.retryable { "retry" } else { "reject" };
        write!(f, "HandlerError::{word}({:?})", self.cause)
    }
}

/// Why a record could not be sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SendError {
    /// The topic was not declared with `topic` or `sink` when the service was built.
    #[error("topic `{topic}` is not declared as an output of this service")]
    UndeclaredTopic {
        /// The destination topic.
        topic: String,
    },
    /// The cluster or the client rejected this record: it is too large, or has a timestamp, a key or a value that the
    /// topic does not allow.
    #[error("topic `{topic}` did not accept the record: {reason}")]
    Refused {
        /// The destination topic.
        topic: String,
        /// Kafka's reason.
        reason: String,
    },
    /// The write failed for a reason unrelated to this record: authorization failed, the topic was deleted, or another
    /// record in its batch was rejected.
    #[error("cannot write to topic `{topic}`: {reason}")]
    Unavailable {
        /// The destination topic.
        topic: String,
        /// Kafka's reason.
        reason: String,
    },
    /// The brokers did not acknowledge in time (2 minutes by default); whether the record was written is unknown.
    #[error("topic `{topic}` did not acknowledge the record in time: {reason}")]
    TimedOut {
        /// The destination topic.
        topic: String,
        /// Kafka's reason.
        reason: String,
    },
    /// Records that were queued earlier were not written. The current record was not queued.
    #[error("{records} queued {} not written: {first}", if *records == 1 { "record was" } else { "records were" })]
    Lost {
        /// The number of lost records that this error reports.
        records: u64,
        /// The error of the first lost record.
        first: Box<SendError>,
    },
    /// The producer was closed before the record was acknowledged.
    #[error("the producer was closed before topic `{topic}` acknowledged the record")]
    Closed {
        /// The destination topic.
        topic: String,
    },
}

impl SendError {
    /// Whether sending the same record again can succeed.
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Unavailable { .. } | Self::TimedOut { .. } | Self::Closed { .. })
    }
}

/// Displays the key of a record: as text if it is printable, otherwise in hexadecimal. A long key is truncated.
pub(crate) struct DisplayKey<'a>(pub(crate) &'a [u8]);

impl fmt::Display for DisplayKey<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const MAX_LENGTH: usize = 120;
        let length = match str::from_utf8(self.0) {
            Ok(text) if !text.contains(char::is_control) => {
                write!(f, "`{text:.MAX_LENGTH$}`")?;
                text.chars().count()
            }
            _ => {
                f.write_str("0x")?;
                self.0.iter().take(MAX_LENGTH).try_for_each(|byte| write!(f, "{byte:02x}"))?;
                self.0.len()
            }
        };
        if length > MAX_LENGTH { write!(f, "... ({} bytes)", self.0.len()) } else { Ok(()) }
    }
}

/// Displays an error with its causes, each after a colon.
pub(crate) struct Chain<'a>(pub(crate) &'a (dyn Error + 'static));

impl fmt::Display for Chain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)?;
        let mut source = self.0.source();
        while let Some(cause) = source {
            write!(f, ": {cause}")?;
            source = cause.source();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displays_any_key_on_one_line() {
        let display = |key: &[u8]| DisplayKey(key).to_string();
        assert_eq!([display("zoë".as_bytes()), display(b"\0\0\n\xff")], ["`zoë`", "0x00000aff"]);
        assert_eq!(display("ë".repeat(200).as_bytes()), format!("`{}`... (400 bytes)", "ë".repeat(120)));
    }
}
