//! The errors that stop a service with exit code 1.

use std::fmt;
use std::io;
use std::time::Duration;

use super::settings::SettingsError;
use crate::record::error::SendError;
use crate::schema::registry::RegistryError;

/// Why a service ended with exit code 1.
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
    #[error("cannot start threads")]
    Threads(#[source] io::Error),
    #[error("the Kafka client cannot be created: {reason}")]
    Client { reason: String },
    #[error("the Kafka client gave up: {reason}")]
    Fatal { reason: String },
    #[error("schema `{schema}` is not registered under subject `{subject}`\n  help: run `topology apply`")]
    Unregistered { schema: &'static str, subject: String },
    #[error("the schema of subject `{subject}` cannot be looked up")]
    Registry {
        subject: String,
        #[source]
        cause: RegistryError,
    },
    #[cfg(feature = "tls")]
    #[error(transparent)]
    Trust(#[from] crate::schema::registry::TrustError),
    #[error("{records} records were not acknowledged within {waited:?} and may be lost")]
    Unflushed { records: usize, waited: Duration },
    #[error(transparent)]
    Lost(SendError),
    #[error("the service's function failed: {reason}")]
    Producing { reason: String },
    #[error("the service's function {message}")]
    Panicked { message: String },
    #[error(
        "topic `{topic}` holds the state of another version of this flow\n  help: what the flow keeps has changed. Give the \
         stage another name, so that it begins anew beside the old state; make that anew with `topology replay`; empty \
         everything with `topology processors reset`, or make an aggregate anew from its events with `topology aggregates rebuild`; or go back to the version that \
         wrote it"
    )]
    Foreign { topic: String },
    #[error(
        "nothing is kept of the aggregates that have their history in {events}[{partition}], so each would begin anew\n  help: their \
         changelog was deleted, or their group is another one. The events are whole: `topology aggregates rebuild` makes it anew \
         from them"
    )]
    Forgotten { events: &'static str, partition: i32 },
    #[error(
        "TOPOLOGY_STATE_FOLDER is not set, and this flow has its state on disk (`state: disk`)\n  help: name a folder with \
         room for it; what is there can be deleted while the service does not run"
    )]
    NoStateFolder,
    #[error("what the flow keeps is on disk, which does not do its part")]
    Disk(#[source] io::Error),
    #[cfg(feature = "outbox")]
    #[error("the address of the database is not understood: {reason}")]
    Database { reason: String },
    #[error("{record}\n  help: {help}")]
    Record { record: String, help: String },
}

impl ServiceError {
    pub(crate) fn client(error: impl fmt::Display) -> Self {
        Self::Client { reason: error.to_string() }
    }
}
