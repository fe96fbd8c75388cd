//! Starts and supervises processes: Apache Kafka, the registry, generated services.
//!
//! This crate does not depend on the manifest, a Kafka client or generated code. The caller translates a topology into
//! [`ClusterSpec`](kafka::ClusterSpec)s and [`ProcessSpec`]s, and supplies the readiness probes.
//!
//! In reading order:
//!
//! * [`folder`]: the layout of a project's local state (`.topology/`).
//! * [`proc`]: the identity and resource usage of processes, and the owners of ports.
//! * [`lock`], [`state`], [`run`]: the project lock, the list of started processes, and recovery after a supervisor
//!   crash.
//! * [`command`]: helper processes (Maven, the storage tool, a build) that are killed when their future is dropped.
//! * [`java`], [`distribution`]: finding Java and Apache Kafka.
//! * [`ports`]: assigning all ports before any process starts.
//! * [`kafka`]: the configuration files and process specifications of a Kafka cluster and a Connect worker.
//! * [`supervisor`]: starting, probing, restarting and stopping processes in dependency order.
//! * [`logs`]: writing, rotating and reading log files.
//! * [`control`]: the socket through which other commands talk to a running supervisor.
//! * [`background`]: a process that serves a data directory without a supervisor.
//! * [`status`]: the status report of the running processes.
//!
//! The private modules define what several of these share.
//!
//! An outline of `topology up`:
//!
//! ```no_run
//! use launch::{control, distribution::Distribution, folder::Project, kafka, ports, run::Run, supervisor::*};
//! # use topology_launch as launch;
//! # async fn up(spec: kafka::ClusterSpec) -> Result<(), launch::Error> {
//! let project = Project::new(".");
//! let (run, orphans) = Run::begin(&project, "kafka", &|line| eprintln!("{line}")).await?;
//! let folder = run.folder().clone();
//! let plan = ports::plan(&folder, &spec.port_requests(), ports::Mode::Preferred, &[])?;
//! let kafka = Distribution::find(&spec.version, run.id(), &|line| eprintln!("{line}")).await?;
//! let cluster = kafka::prepare(&kafka::Setup { folder: &folder, run: run.id(), spec: &spec, distribution: &kafka, ports: &plan, progress: &|_| {} }).await?;
//!
//! let supervisor = Supervisor::new(run, Settings::default());
//! let _server = control::serve(supervisor.clone(), std::sync::Arc::new(|_label: &str| None))?;
//! let changes = supervisor.reconcile(cluster.processes(|_broker| Probe::None), Others::Keep).await?;
//! supervisor.wait_ready(&changes.started, std::time::Duration::from_secs(90)).await?;
//! // Apply and build, then add the services: `supervisor.reconcile(all, Others::Stop)`.
//! supervisor.stopped().await;
//! # drop(orphans);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests prepare their own files"))]

pub mod background;
pub mod command;
pub mod control;
pub mod distribution;
mod error;
pub mod folder;
pub mod java;
pub mod kafka;
pub mod lock;
pub mod logs;
mod pipe;
mod port_conflict;
pub mod ports;
mod probe;
pub mod proc;
pub mod run;
mod socket;
mod spec;
pub mod state;
pub mod status;
pub mod supervisor;
mod version;

pub use error::Error;
pub use supervisor::{Kind, ProcessSpec};
pub use worktree::Refusal;

/// A callback that receives progress messages during a slow operation, one sentence at a time.
pub type Progress<'a> = &'a (dyn Fn(&str) + Send + Sync);
