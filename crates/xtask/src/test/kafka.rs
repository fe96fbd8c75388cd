//! An Apache Kafka cluster that several tests share. It starts when the first test needs it, and stops after the last
//! test.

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
    /// The `shared-kafka` process and the `NAME=VALUE` line that it printed. Tests find the cluster by that variable.
    started: OnceLock<Result<(Child, String), String>>,
}

/// The command for `shared-kafka`, a program of `topology-tests` that runs a cluster until its stdin closes.
pub(super) fn program(environment: &Environment) -> Command {
    let mut command = shell::command(shell::target().join("debug/shared-kafka"));
    command.envs(environment.iter().cloned());
    command
}

impl SharedKafka {
    pub(super) fn new(size: &str, environment: Environment) -> Self {
        Self { size: size.to_owned(), environment, started: OnceLock::new() }
    }

    /// Starts the cluster if necessary, waits until it is ready, and returns the environment variable that locates it.
    pub(super) fn variable(&self) -> Result<(String, String), String> {
        let log = log_directory().join(format!("shared-kafka-{}.log", self.size));
        let start = || -> std::io::Result<(Child, String)> {
            let mut command = program(&self.environment);
            command.arg(&self.size).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?);
            let (mut child, mut line) = (command.spawn()?, String::new());
            BufReader::new(child.stdout.as_mut().expect("stdout is piped")).read_line(&mut line)?;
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
            // `Child::wait` first closes the child's stdin, which makes `shared-kafka` stop.
            drop(child.wait());
        }
    }
}
