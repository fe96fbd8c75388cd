//! An Apache Kafka cluster that several tests use at once. The first of them starts it, and it stops after the last one.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;

use super::job::log_directory;
use super::programs::Environment;
use crate::shell;

#[derive(Debug)]
pub(super) struct SharedKafka {
    /// `single` or `cluster`.
    size: String,
    environment: Environment,
    /// The process that runs it, and the line `NAME=VALUE` with which tests find it.
    started: OnceLock<Result<(Child, String), String>>,
}

/// The program of the package `topology-tests` that runs a cluster until its stdin closes.
pub(super) fn program(environment: &Environment) -> Command {
    let mut command = shell::command(shell::target().join("debug/shared-kafka"));
    command.envs(environment.iter().cloned());
    command
}

impl SharedKafka {
    pub(super) fn new(size: &str, environment: Environment) -> Self {
        Self { size: size.to_owned(), environment, started: OnceLock::new() }
    }

    /// Waits until the cluster is ready, and returns the variable that tells a test where it is.
    pub(super) fn variable(&self) -> Result<(String, String), String> {
        let log = log_directory().join(format!("shared-kafka-{}.log", self.size));
        let start = || -> std::io::Result<(Child, String)> {
            let mut command = program(&self.environment);
            command.arg(&self.size).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?);
            let (mut child, mut line) = (command.spawn()?, String::new());
            BufReader::new(child.stdout.as_mut().expect("it is piped")).read_line(&mut line)?;
            Ok((child, line))
        };
        let started = self.started.get_or_init(|| start().map_err(|error| format!("starting Apache Kafka: {error}")));
        let variable = started.as_ref().map_err(String::clone)?.1.trim().split_once('=');
        let (name, value) = variable
            .ok_or_else(|| format!("Apache Kafka did not start:\n{}", shell::read(&log).unwrap_or_default()))?;
        Ok((name.to_owned(), value.to_owned()))
    }
}

impl Drop for SharedKafka {
    fn drop(&mut self) {
        if let Some(Ok((child, _))) = self.started.get_mut() {
            // `wait` closes its stdin.
            drop(child.wait());
        }
    }
}
