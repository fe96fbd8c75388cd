//! The errors of running a local environment.
//!
//! Each message names the operation that failed, and [`Error::help`] suggests a fix. An underlying error is the
//! `source`, and is not part of the message.

use std::io;
use std::path::{Path, PathBuf};

use crate::port_conflict::TakenPort;

/// Why a local environment could not be started, observed or stopped.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A file or directory could not be read or written.
    #[error("cannot {action} `{}`", path.display())]
    File {
        /// The operation, as a verb phrase: `write`, `create the directory`.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// A file that this tool wrote cannot be parsed.
    #[error("`{}` does not have the expected content", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The parse error.
        #[source]
        source: serde_json::Error,
    },
    /// The process table cannot be read, so processes cannot be identified.
    #[error("cannot read the process table, which is needed to identify processes")]
    ProcUnavailable(#[source] io::Error),
    /// Another supervisor holds the project's lock.
    #[error("{}", locked_summary(*holder, *is_stopping))]
    Locked {
        /// The id of the process that holds the lock, if the lock file has it.
        holder: Option<u32>,
        /// Whether that supervisor is stopping, and will soon release the lock.
        is_stopping: bool,
    },
    /// Other processes use ports that clients rely on.
    #[error("{}", taken_summary(taken))]
    PortsTaken {
        /// Each port, with its purpose and its owner.
        taken: Vec<TakenPort>,
    },
    /// No free port was found near the preferred one.
    #[error("no free port for {label} between {from} and {to}")]
    NoFreePort {
        /// The purpose of the port.
        label: String,
        /// The first port tried.
        from: u16,
        /// The last port tried.
        to: u16,
    },
    /// The string is not a Kafka version.
    #[error("`{0}` is not an Apache Kafka version such as `4.3.1`")]
    KafkaVersion(String),
    /// The Kafka version does not support the coordination mode.
    #[error("Apache Kafka {version} does not support {coordination}")]
    Coordination {
        /// The requested version.
        version: String,
        /// The requested coordination mode.
        coordination: &'static str,
    },
    /// No Java runtime was found.
    #[error("no Java was found for Apache Kafka {kafka}; searched {}", looked.join(", "))]
    JavaMissing {
        /// The Kafka version to run.
        kafka: String,
        /// Each location that was searched, with the result.
        looked: Vec<String>,
        /// The supported Java versions.
        needs: &'static str,
    },
    /// Only unsupported Java versions were found.
    #[error("Apache Kafka {kafka} needs {needs}, but found only {}", found.join(", "))]
    JavaUnsuitable {
        /// The Kafka version to run.
        kafka: String,
        /// The supported Java versions.
        needs: &'static str,
        /// The version and path of each Java runtime that was found.
        found: Vec<String>,
    },
    /// `KAFKA_HOME` does not contain the requested version.
    #[error("`KAFKA_HOME` is `{}`, which contains {found} instead of Apache Kafka {wanted}", home.display())]
    KafkaHome {
        /// The value of `KAFKA_HOME`.
        home: PathBuf,
        /// The requested version.
        wanted: String,
        /// What the directory contains instead.
        found: String,
    },
    /// Kafka is not installed, and Maven is not available to download it.
    #[error("Apache Kafka {version} was not found, and neither was Maven to fetch it; searched {}", looked.join(", "))]
    MavenMissing {
        /// The requested version.
        version: String,
        /// Each location that was searched, with the result.
        looked: Vec<String>,
    },
    /// Maven exited with an error.
    #[error("Maven could not fetch Apache Kafka {version} ({status}):\n{}", indented(lines))]
    MavenFailed {
        /// The requested version.
        version: String,
        /// Maven's exit status, as text.
        status: String,
        /// Maven's error lines, or else the end of its output.
        lines: Vec<String>,
    },
    /// The download lacks a required jar.
    #[error("Maven fetched Apache Kafka {version} without `{missing}`")]
    Incomplete {
        /// The requested version.
        version: String,
        /// The file that is missing.
        missing: String,
    },
    /// A plugin of the Connect worker could not be installed.
    #[error("cannot install plugin `{plugin}`: {reason}")]
    Plugin {
        /// Its coordinates or its path.
        plugin: String,
        /// The cause.
        reason: String,
        /// The suggested fix.
        help: &'static str,
    },
    /// The data directory belongs to a cluster with a different version, size or coordination mode.
    #[error("`{}` contains data of {found}, but the manifest declares {wanted}", path.display())]
    DataOfAnother {
        /// The data directory.
        path: PathBuf,
        /// The cluster that wrote the data.
        found: String,
        /// The requested cluster.
        wanted: String,
    },
    /// Kafka's storage tool could not format a node.
    #[error("formatting the storage of Kafka node {node} {status}:\n{}", indented(lines))]
    FormatFailed {
        /// The node id.
        node: u8,
        /// The tool's exit status, as text.
        status: String,
        /// The last lines of the tool's output.
        lines: Vec<String>,
    },
    /// A program could not be started at all.
    #[error("cannot start `{program}`")]
    Spawn {
        /// The program.
        program: String,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// Processes did not become ready.
    #[error("{}", not_ready_summary(processes))]
    NotReady {
        /// Each process that is not ready, and why.
        processes: Vec<NotReady>,
    },
    /// A process or cluster specification is invalid, for example because dependencies form a cycle.
    #[error("{0}")]
    Specification(String),
    /// No process has the requested name.
    #[error("no process is named `{name}`; the processes are {}", known.join(", "))]
    UnknownProcess {
        /// The requested name.
        name: String,
        /// The names of all processes.
        known: Vec<String>,
    },
    /// The supervisor is stopping and accepts no more requests.
    #[error("the environment is stopping")]
    Stopping,
    /// A request to the running supervisor failed.
    #[error("the running supervisor does not respond on `{}`", socket.display())]
    Control {
        /// The control socket.
        socket: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The running supervisor responded with an error.
    #[error("{message}")]
    Refused {
        /// The error message.
        message: String,
        /// The suggested fix.
        help: Option<String>,
    },
}

/// A process that did not become ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotReady {
    /// The process name.
    pub name: String,
    /// The phase of the process and the latest detail, as text.
    pub reason: String,
    /// The last lines of its log.
    pub lines: Vec<String>,
}

impl Error {
    /// A suggested fix, as an imperative sentence.
    pub fn help(&self) -> Option<String> {
        Some(match self {
            Self::File { path, source, .. } => file_help(path, source)?,
            Self::Corrupt { path, .. } => corrupt_help(path),
            Self::ProcUnavailable(_) => {
                "on Linux, mount /proc; in a container or sandbox, allow access to process information".to_owned()
            }
            Self::Locked { is_stopping: true, .. } => {
                "try again in a moment; `topology status` shows which processes are still running".to_owned()
            }
            Self::Locked { .. } => "use `topology status` to see it and `topology down` to stop it".to_owned(),
            Self::PortsTaken { .. } => {
                "stop the process that uses the port, set another port, or set TOPOLOGY_ANY_PORT=1 to use free ports"
                    .to_owned()
            }
            Self::NoFreePort { .. } => "set TOPOLOGY_ANY_PORT=1 to search the whole range of ports".to_owned(),
            Self::KafkaVersion(_) => "give the full version: three numbers separated by dots".to_owned(),
            Self::Coordination { .. } => "use `kraft` with Kafka 4, and `zookeeper` only with Kafka 3.9".to_owned(),
            Self::JavaMissing { needs, .. } | Self::JavaUnsuitable { needs, .. } => {
                format!("install {needs} (Debian: `apt install openjdk-17-jre-headless`) or point JAVA_HOME at one")
            }
            Self::KafkaHome { wanted, .. } => format!("unset KAFKA_HOME or point it at an unpacked Kafka {wanted}"),
            Self::MavenMissing { version, .. } => format!(
                "install Maven (Debian: `apt install maven`) or point KAFKA_HOME at an unpacked Kafka {version}"
            ),
            Self::MavenFailed { version, .. } => {
                format!("check the network and Maven's settings, or point KAFKA_HOME at an unpacked Kafka {version}")
            }
            Self::DataOfAnother { .. } => {
                "run `topology down --purge` to delete this data, or use a separate environment for the other cluster"
                    .to_owned()
            }
            Self::NotReady { processes } => {
                let name = processes.first().map_or("NAME", |process| process.name.as_str());
                format!("run `topology logs {name}` to see more of its log")
            }
            Self::Incomplete { .. } => "check the mirror in Maven's settings".to_owned(),
            Self::Plugin { help, .. } => (*help).to_owned(),
            Self::Refused { help, .. } => help.clone()?,
            Self::Control { .. } => "run `topology down` to stop the processes of a hung supervisor".to_owned(),
            Self::Spawn { source, .. } if source.kind() == io::ErrorKind::NotFound => {
                "install it or add it to PATH".to_owned()
            }
            _ => return None,
        })
    }

    pub(crate) fn file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::File { action, path, source }
    }
}

fn corrupt_help(path: &Path) -> String {
    match path.file_name().and_then(|name| name.to_str()) {
        Some("state.json") => {
            "run `topology down` to stop this project's processes and remove the file; `up` recreates it".to_owned()
        }
        Some("cluster.json") => {
            "run `topology down --purge` to delete it together with the local cluster's data".to_owned()
        }
        _ => format!("delete `{}`; it will be recreated", path.display()),
    }
}

fn file_help(path: &Path, source: &io::Error) -> Option<String> {
    Some(match source.kind() {
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            format!("make `{}` writable for you, or move the project", path.parent().unwrap_or(path).display())
        }
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "free some disk space; `topology down --purge` deletes the local cluster's data".to_owned()
        }
        _ => return None,
    })
}

fn locked_summary(holder: Option<u32>, is_stopping: bool) -> String {
    let holder = holder.map_or("another process".to_owned(), |pid| format!("process {pid}"));
    if is_stopping {
        format!("{holder} is still stopping this project")
    } else {
        format!("{holder} is already running this project")
    }
}

fn taken_summary(taken: &[TakenPort]) -> String {
    taken.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

fn not_ready_summary(processes: &[NotReady]) -> String {
    let sentence = |process: &NotReady| {
        let lines = if process.lines.is_empty() { "" } else { "; its last lines:\n" };
        format!("`{}` is not ready: {}{lines}{}", process.name, process.reason, indented(&process.lines))
    };
    processes.iter().map(sentence).collect::<Vec<_>>().join("\n")
}

fn indented(lines: &[String]) -> String {
    lines.iter().map(|line| format!("    {line}")).collect::<Vec<_>>().join("\n")
}
