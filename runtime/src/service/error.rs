//! The errors that stop a service with exit code 1.

use std::fmt;
use std::io;
use std::time::Duration;

use super::settings::SettingsError;
use crate::librdkafka::open_files_advice;
use crate::record::error::{Chain, SendError};
use crate::schema::registry::RegistryError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ServiceError {
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("cannot listen on {address} (TOPOLOGY_HTTP_LISTEN)")]
    Listen {
        address: String,
        #[source]
        cause: io::Error,
    },
    #[error("cannot start the service's threads")]
    Threads(#[source] io::Error),
    #[error("cannot create the Kafka client: {reason}")]
    Client { reason: String },
    #[error("the Kafka client reported a fatal error: {reason}")]
    Fatal { reason: String },
    #[error("schema `{schema}` is not registered under subject `{subject}`\n  help: run `topology apply`")]
    Unregistered { schema: &'static str, subject: String },
    #[error("cannot look up the schema of subject `{subject}`")]
    Registry {
        subject: String,
        #[source]
        cause: RegistryError,
    },
    #[error(transparent)]
    Credentials(#[from] auth::Error),
    #[error("{records} records were not acknowledged within {waited:?} and may be lost")]
    Unflushed { records: usize, waited: Duration },
    #[error("the shutdown has reached its time limit; uncommitted records are processed again after a restart")]
    ShutdownTimeout,
    #[error(transparent)]
    Lost(SendError),
    #[error("the service's function failed: {reason}")]
    Producing { reason: String },
    #[error("the service's function {message}")]
    Panicked { message: String },
    #[error(
        "topic `{topic}` holds the state of another version of this flow\n  help: the stage's state has changed \
         incompatibly. Rebuild the state with \
         `topology replay`, or that of an aggregate with `topology aggregates rebuild`; delete all state with \
         `topology processors reset`; or roll back to the version that wrote the state"
    )]
    Foreign { topic: String },
    #[error(
        "{events}[{partition}] has events, but the state store is empty; starting would reset these aggregates\n  \
         help: the changelog was deleted, or the consumer group has changed. The events are intact: run \
         `topology aggregates rebuild` to rebuild the state from them"
    )]
    Forgotten { events: &'static str, partition: i32 },
    #[error("cannot read or write the state store on disk; {}", disk_advice(.0))]
    Disk(#[source] io::Error),
    #[error("a state store on disk is corrupt or stalled; check the device of TOPOLOGY_STATE_DIR")]
    CorruptStore(#[source] io::Error),
    #[cfg(feature = "outbox")]
    #[error("cannot parse the database URL: {reason}")]
    Database { reason: String },
    #[cfg(feature = "opentelemetry")]
    #[error("cannot export traces: {reason}")]
    Telemetry { reason: String },
    #[error("{record}\n  help: {help}")]
    Record { record: String, help: String },
}

impl ServiceError {
    pub(crate) fn client(error: impl fmt::Display) -> Self {
        let reason = error.to_string();
        let help = open_files_advice(&reason).map(|advice| format!("\n  help: {advice}"));
        Self::Client { reason: reason + &help.unwrap_or_default() }
    }
}

fn disk_advice(error: &io::Error) -> String {
    open_files_advice(&Chain(error).to_string())
        .unwrap_or_else(|| "check that TOPOLOGY_STATE_DIR is writable and has free space".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_that_runs_out_of_files_names_the_limit() {
        let message = |code| ServiceError::Disk(io::Error::other(io::Error::from_raw_os_error(code))).to_string();
        assert!(message(libc::EMFILE).contains("open files; raise it"), "{}", message(libc::EMFILE));
        assert!(message(libc::ENOSPC).contains("free space"));
    }
}
