//! The errors of starting a cluster, setting up TLS, and injecting faults.

use std::io;
use std::path::PathBuf;

/// An error in starting a cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A port cannot be bound, usually because another process uses it.
    #[error("broker {broker} cannot listen on port {port}")]
    Port {
        /// The broker that needs the port.
        broker: i32,
        /// The port.
        port: u16,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// Another process has locked the data directory.
    #[error("{} is in use by process {pid}", folder.display())]
    FolderInUse {
        /// The data directory.
        folder: PathBuf,
        /// The process that holds the lock.
        pid: u32,
    },
    /// The directory is not empty, and is not the data directory of a cluster.
    #[error("{} contains files that do not belong to an embedded cluster", folder.display())]
    FolderForeign {
        /// The directory.
        folder: PathBuf,
    },
    /// The data directory has a format that this version does not support.
    #[error("{} has format `{found}`, but this version reads format {known}", folder.display())]
    FolderFormat {
        /// The data directory.
        folder: PathBuf,
        /// The format version of the directory.
        found: String,
        /// The format version that this program reads and writes.
        known: u32,
    },
    /// The data directory cannot be read or written.
    #[error("cannot use {} as a data directory", folder.display())]
    Folder {
        /// The data directory.
        folder: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The control socket cannot be opened.
    #[error("cannot open the control socket {}", path.display())]
    ControlSocket {
        /// The path of the socket.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// A static broker config or a listener is invalid.
    #[error("{0}")]
    Setting(String),
    /// TLS cannot be set up for a listener.
    #[error("cannot set up TLS for listener {listener}")]
    Tls {
        /// The name of the listener.
        listener: String,
        /// The cause.
        #[source]
        source: TlsError,
    },
    /// The cluster's threads cannot be started.
    #[error("cannot start the cluster's threads")]
    Threads(#[source] io::Error),
}

/// An error in injecting or lifting a fault, or in performing an action.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[serde(tag = "error", rename_all = "snake_case")]
#[non_exhaustive]
pub enum FaultError {
    /// No broker has this id.
    #[error("there is no broker {broker}")]
    UnknownBroker {
        /// The requested broker id.
        broker: i32,
    },
    /// The topic does not exist, or it has no such partition.
    #[error("there is no partition {topic}-{partition}")]
    UnknownPartition {
        /// The requested topic.
        topic: String,
        /// The requested partition.
        partition: i32,
    },
    /// The Kafka protocol has no API of this name.
    #[error("there is no API `{api}`")]
    UnknownApi {
        /// The requested name.
        api: String,
    },
    /// The Kafka protocol has no error of this name or code.
    #[error("there is no error `{code}`")]
    UnknownErrorCode {
        /// The requested name or code.
        code: String,
    },
    /// The fault is already active.
    #[error("this fault is already active, as number {id}")]
    InForce {
        /// The id of the active fault.
        id: u32,
    },
    /// The fault is not active.
    #[error("no such fault is active")]
    NotInForce,
    /// The broker cannot become the partition's leader, because it is down or is not an in-sync replica.
    #[error("broker {broker} cannot lead {topic}-{partition}: it is not a live in-sync replica")]
    NotEligible {
        /// The requested broker, or −1 if any broker was acceptable.
        broker: i32,
        /// The topic.
        topic: String,
        /// The partition.
        partition: i32,
    },
    /// The change cannot be written to the metadata journal.
    #[error("cannot write the metadata journal: {reason}")]
    Journal {
        /// The message of the underlying I/O error.
        reason: String,
    },
}

/// An error in setting up TLS.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// A certificate cannot be generated.
    #[error("cannot generate a certificate")]
    Make(#[source] rcgen::Error),
    /// The PEM text has no valid certificate or key.
    #[error("cannot read the {what} from PEM")]
    Pem {
        /// The expected item: `certificate` or `key`.
        what: &'static str,
        /// The parse error.
        #[source]
        source: rustls::pki_types::pem::Error,
    },
    /// The certificate and the key do not match, or are not supported.
    #[error("cannot use the certificate and its key")]
    Use(#[source] rustls::Error),
    /// The CA certificates for client authentication cannot be used.
    #[error("cannot use the CA certificates for client authentication")]
    Clients(#[source] rustls::server::VerifierBuilderError),
    /// Client certificates can be issued only by the CA of [`Tls::development`](crate::Tls::development).
    #[error("there is no development CA to issue a certificate")]
    NoAuthority,
}
