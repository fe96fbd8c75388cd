//! Runs a cluster as a separate process, and controls it from other processes.
//!
//! [`serve`] runs a cluster until it is asked to stop. It opens the Unix socket `control.sock` in the data directory,
//! or in a private temporary directory for an in-memory cluster. A [`Client`] connects to that socket. Each request and
//! each reply is one line of JSON, and each request includes the protocol version.

pub(crate) mod control_socket;

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::api::fault::{Action, Fault, FaultInForce};
use crate::api::status::Status;
use crate::error::{Error, FaultError};
use crate::server::cluster::running::{Running, run};
use crate::server::cluster::{Builder, Started};

/// The version of the control protocol.
pub const VERSION: u32 = 1;

/// The file name of the control socket in a data directory.
pub const SOCKET: &str = "control.sock";

/// How long a client waits for a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// A request of the control protocol.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "request", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// Returns the status of the cluster.
    Status,
    /// Activates a fault.
    Inject {
        /// The fault.
        fault: Fault,
    },
    /// Lifts the active fault that equals the given one.
    Lift {
        /// The fault.
        fault: Fault,
    },
    /// Lifts a fault by its id.
    Clear {
        /// The id of the fault.
        id: u32,
    },
    /// Lifts every fault.
    ClearAll,
    /// Performs a one-time action.
    Perform {
        /// The action.
        action: Action,
    },
    /// Stops the cluster. The connection closes when the shutdown is complete.
    Stop,
}

/// A reply of the control protocol.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "reply", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reply {
    /// The reply to [`Request::Status`].
    Status {
        /// The status of the cluster.
        status: Box<Status>,
    },
    /// The fault is now active.
    Injected {
        /// The id of the fault.
        id: u32,
    },
    /// The request succeeded.
    Done,
    /// The request failed.
    Refused {
        /// The cause.
        reason: FaultError,
    },
    /// The request is malformed, or has an unsupported protocol version.
    NotUnderstood {
        /// The error message.
        reason: String,
        /// The protocol version that the cluster supports.
        version: u32,
    },
}

/// One line of the protocol: a request and its protocol version.
#[derive(Debug, Serialize, Deserialize)]
struct Line {
    version: u32,
    #[serde(flatten)]
    request: Request,
}

/// Runs a cluster on the current thread until `stop` completes or a [`Client`] requests a shutdown.
///
/// `ready` is called once, when every broker accepts requests. `stop` is polled inside a Tokio runtime. Printing and
/// signal handling are left to the caller.
///
/// # Errors
///
/// Fails if the cluster cannot start, in which case `ready` is not called.
pub fn serve(builder: &Builder, ready: impl FnOnce(&Started), stop: impl Future<Output = ()>) -> Result<(), Error> {
    let (folder, private) = match &builder.folder {
        Some(folder) => (folder.clone(), false),
        None => (std::env::temp_dir().join(format!("topology-{}", uuid::Uuid::new_v4())), true),
    };
    let failed = |source| Error::Folder { folder: folder.clone(), source };
    if private {
        std::fs::DirBuilder::new().mode(0o700).create(&folder).map_err(failed)?;
    } else {
        std::fs::create_dir_all(&folder).map_err(failed)?;
    }
    let builder = builder.clone().control_socket(builder.control.clone().unwrap_or_else(|| folder.join(SOCKET)));
    let result = run(&builder, |running: &Running| ready(&running.started), stop);
    if private {
        // The directory contains only the socket.
        drop(std::fs::remove_dir_all(&folder));
    }
    result
}

/// An error in controlling a cluster that runs in another process.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The connection failed, usually because no cluster listens on the socket.
    #[error("no cluster responds at {}", path.display())]
    Unreachable {
        /// The path of the socket.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
    /// The connection was lost or timed out.
    #[error("the cluster did not respond")]
    BrokenOff(#[source] std::io::Error),
    /// The reply is malformed, or does not match the request.
    #[error("cannot parse the cluster's response: {0}")]
    Unreadable(String),
    /// The cluster rejected the request.
    #[error(transparent)]
    Refused(FaultError),
    /// The cluster cannot parse the request, because it runs another version of this program.
    #[error(
        "the cluster uses version {theirs} of the control protocol, but this program uses version {VERSION}: {reason}"
    )]
    OtherVersion {
        /// The cluster's protocol version.
        theirs: u32,
        /// The cluster's error message.
        reason: String,
    },
}

/// A connection to the control socket of a cluster. Each method sends one request, and blocks until the reply arrives.
#[derive(Debug)]
pub struct Client {
    stream: BufReader<UnixStream>,
}

impl Client {
    /// Connects to the cluster that uses a data directory.
    ///
    /// # Errors
    ///
    /// Fails if no cluster is running in that directory.
    pub fn of_folder(folder: &Path) -> Result<Self, ClientError> {
        Self::connect(&folder.join(SOCKET))
    }

    /// Connects to a control socket, such as [`Started::control`].
    ///
    /// # Errors
    ///
    /// Fails if no cluster listens on the socket.
    pub fn connect(socket: &Path) -> Result<Self, ClientError> {
        let unreachable = |source| ClientError::Unreachable { path: socket.to_owned(), source };
        let stream = control_socket::with_short_path(socket, |path| UnixStream::connect(path)).map_err(unreachable)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT)).map_err(unreachable)?;
        Ok(Self { stream: BufReader::new(stream) })
    }

    /// Returns the current status of the cluster.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not respond.
    pub fn status(&mut self) -> Result<Status, ClientError> {
        match self.call(Request::Status)? {
            Reply::Status { status } => Ok(*status),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the active faults.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not respond.
    pub fn faults(&mut self) -> Result<Vec<FaultInForce>, ClientError> {
        self.status().map(|status| status.faults)
    }

    /// Activates a fault and returns its id.
    ///
    /// # Errors
    ///
    /// Fails if the fault names an unknown broker, API or error code, or is already active.
    pub fn inject(&mut self, fault: Fault) -> Result<u32, ClientError> {
        match self.call(Request::Inject { fault })? {
            Reply::Injected { id } => Ok(id),
            other => Err(unexpected(&other)),
        }
    }

    /// Deactivates a fault.
    ///
    /// # Errors
    ///
    /// Fails if the fault is not active.
    pub fn lift(&mut self, fault: Fault) -> Result<(), ClientError> {
        self.done(Request::Lift { fault })
    }

    /// Deactivates a fault by its id.
    ///
    /// # Errors
    ///
    /// Fails if the fault is not active.
    pub fn clear(&mut self, id: u32) -> Result<(), ClientError> {
        self.done(Request::Clear { id })
    }

    /// Deactivates every fault.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not respond.
    pub fn clear_all(&mut self) -> Result<(), ClientError> {
        self.done(Request::ClearAll)
    }

    /// Performs a one-time action.
    ///
    /// # Errors
    ///
    /// Fails if the action names an unknown partition or broker, or is impossible in the cluster's current state.
    pub fn perform(&mut self, action: Action) -> Result<(), ClientError> {
        self.done(Request::Perform { action })
    }

    /// Stops the cluster, and waits until the shutdown is complete.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not respond.
    pub fn stop(mut self) -> Result<(), ClientError> {
        self.done(Request::Stop)?;
        let mut rest = String::new();
        // The shutdown closes the connection, so this read ends with either EOF or an error.
        drop(self.stream.read_line(&mut rest));
        Ok(())
    }

    fn done(&mut self, request: Request) -> Result<(), ClientError> {
        match self.call(request)? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    fn call(&mut self, request: Request) -> Result<Reply, ClientError> {
        let unreadable = |error: serde_json::Error| ClientError::Unreadable(error.to_string());
        let mut line = serde_json::to_string(&Line { version: VERSION, request }).map_err(unreadable)?;
        line.push('\n');
        self.stream.get_mut().write_all(line.as_bytes()).map_err(ClientError::BrokenOff)?;
        let mut reply = String::new();
        if self.stream.read_line(&mut reply).map_err(ClientError::BrokenOff)? == 0 {
            return Err(ClientError::BrokenOff(std::io::ErrorKind::UnexpectedEof.into()));
        }
        match serde_json::from_str(&reply).map_err(unreadable)? {
            Reply::Refused { reason } => Err(ClientError::Refused(reason)),
            Reply::NotUnderstood { reason, version } => Err(ClientError::OtherVersion { theirs: version, reason }),
            reply => Ok(reply),
        }
    }
}

fn unexpected(reply: &Reply) -> ClientError {
    ClientError::Unreadable(format!("unexpected response: {reply:?}"))
}
