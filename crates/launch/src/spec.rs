//! The specification of a supervised process.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::probe::Probe;

/// The role of a process. It determines the default grace period, and the order in which orphans are stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A node of a ZooKeeper ensemble.
    Coordination,
    /// A Kafka broker.
    Broker,
    /// The schema registry.
    Registry,
    /// A service of the manifest.
    Service,
    /// The web console. It is optional, so its readiness is never awaited.
    Console,
}

impl Kind {
    /// The name used in messages and in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Coordination => "coordination",
            Self::Broker => "broker",
            Self::Registry => "registry",
            Self::Service => "service",
            Self::Console => "console",
        }
    }

    /// The time between SIGTERM and SIGKILL: 25 s for services, 10 s for brokers, 5 s for the registry, otherwise 3 s.
    ///
    /// A service allows 10 s for in-flight work and 10 s for acknowledgements, and then leaves its consumer group.
    /// Killing it earlier would lose records that it could still have written.
    pub fn grace(self) -> Duration {
        Duration::from_secs(match self {
            Self::Coordination | Self::Console => 3,
            Self::Broker => 10,
            Self::Registry => 5,
            Self::Service => 25,
        })
    }
}

/// The restart policy for a process that exits on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// Restarts after any exit. For processes that should never exit on their own.
    Always,
    /// Restarts unless the exit status is 0. Status 0 means that the process has finished, and a reconciliation starts
    /// it again only if it has changed. For processes with finite work.
    OnFailure,
    /// Restarts unless the exit status is 0. Status 0 means that the process was stopped from outside, and it can be
    /// started again on request. For processes that never finish on their own.
    UnlessStopped,
    /// Never restarts.
    Never,
}

/// A port that a process listens on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// The purpose: `kafka`, `controller`, `http`.
    pub label: String,
    /// The number.
    pub number: u16,
}

/// One process to be supervised.
#[derive(Clone, Serialize, Deserialize)]
pub struct ProcessSpec {
    /// The name of the process and of its log file. It may contain letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// The role of the process.
    pub kind: Kind,
    /// The service that the process is an instance of. A service can have several instances. Default: none.
    #[serde(default)]
    pub service: Option<String>,
    /// The program, looked up in PATH unless it has a slash.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Environment variables, which override inherited values.
    pub env: BTreeMap<String, String>,
    /// The working directory. Default: the supervisor's.
    pub cwd: Option<PathBuf>,
    /// The readiness probe.
    pub probe: Probe,
    /// Names of processes that must be ready before it starts, and that stop after it.
    pub depends_on: Vec<String>,
    /// The time between SIGTERM and SIGKILL. Default: [`Kind::grace`].
    pub grace: Duration,
    /// A file that the process writes during shutdown, once its data is safely on disk. The process is killed shortly
    /// after the file appears, so that it does not wait for peers that have already stopped. Default: none.
    pub saved_file: Option<PathBuf>,
    /// The restart policy. Default: [`Restart::OnFailure`] for services, otherwise [`Restart::Always`].
    pub restart: Restart,
    /// The ports it listens on, for `status`.
    pub ports: Vec<Port>,
    /// A hash of the process's inputs. A reconciliation restarts the process when it changes.
    pub fingerprint: String,
}

impl ProcessSpec {
    /// A process with the defaults of its kind, without arguments, dependencies, probe or fingerprint.
    pub fn new(name: impl Into<String>, kind: Kind, program: impl Into<PathBuf>) -> Self {
        Self {
            name: name.into(),
            kind,
            service: None,
            program: program.into(),
            args: Vec::new(),
            env: BTreeMap::new(),
            cwd: None,
            probe: Probe::None,
            depends_on: Vec::new(),
            grace: kind.grace(),
            saved_file: None,
            restart: if kind == Kind::Service { Restart::OnFailure } else { Restart::Always },
            ports: Vec::new(),
            fingerprint: String::new(),
        }
    }
}

/// Omits the arguments and the values of variables, which may be secrets.
impl std::fmt::Debug for ProcessSpec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ProcessSpec")
            .field("name", &self.name)
            .field("kind", &self.kind)
            .field("program", &self.program)
            .field("env", &self.env.keys())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_has_no_secret() {
        let mut spec = ProcessSpec::new("web", Kind::Service, "sh");
        spec.args.push("postgres://ada:hunter2@db".to_owned());
        spec.env.insert("TOPOLOGY_SASL_PASSWORD".to_owned(), "hunter2".to_owned());
        assert!(!format!("{spec:?}").contains("hunter2"));
    }

    #[test]
    fn the_grace_period_of_a_service_covers_its_graceful_shutdown() {
        let work_and_flush = Duration::from_secs(10 + 10);
        assert!(Kind::Service.grace() > work_and_flush);
    }
}
