//! Runs the executable of a service for an administrative task, outside its consumer group.
//!
//! The executable is built from the project directory, so a developer can see what changed code makes of existing
//! records before any instance runs it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use launch::command::{Helper, Stream};
use launch::folder::Project as StateFolder;
use launch::proc::identity::RunId;
use provision::Connection;
use serde_json::Value;
use topology::Topology;
use topology::ir::{Environment, SaslMechanism, Service};

use crate::failure::Failure;
use crate::interrupt;
use crate::local::known_settings;

/// The built executable of a service.
#[derive(Clone, Copy, Debug)]
pub struct ServiceProgram<'a> {
    /// The path of the executable.
    pub executable: &'a Path,
    /// The project directory.
    pub root: &'a Path,
    /// The manifest that declares the service.
    pub topology: &'a Topology,
    /// The service.
    pub service: &'a Service,
    /// The environment that provides the service's settings.
    pub environment: &'a Environment,
    /// The id that marks the child processes of this command.
    pub run: &'a RunId,
}

/// The task of an admin process. Each has an environment variable that carries the request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum AdminMode {
    /// Read, verify or rebuild aggregates from their events.
    History,
    /// Rebuild the state of a processor from its source topics.
    Replay,
}

impl ServiceProgram<'_> {
    /// Sends a request about the history of aggregates, and calls `each` with every line of the response.
    pub fn history(&self, connection: &Connection, request: &Value, each: impl FnMut(Value)) -> Result<(), Failure> {
        interrupt::block_on(self.wait(self.admin_process(connection, AdminMode::History, request), each))
    }

    /// A process in the project directory, with the service's settings.
    pub(crate) fn process(&self) -> Helper {
        let process = Helper::new(self.executable, self.run).current_dir(self.root);
        known_settings(self.environment, self.service).fold(process, |process, (name, value)| process.env(name, value))
    }

    /// A process that connects to the cluster and handles one request.
    pub(crate) fn admin_process(&self, connection: &Connection, mode: AdminMode, request: &Value) -> Helper {
        let variables = service_variables(connection).into_iter();
        let process = variables.fold(self.process(), |process, (name, value)| process.env(name, value));
        let process = match mode {
            AdminMode::History => process.env("TOPOLOGY_HISTORY", request.to_string()),
            AdminMode::Replay => {
                // The rebuilt state may not fit in memory.
                let state = StateFolder::new(self.root).environment(self.environment.name.as_str()).state();
                let process = process.env("TOPOLOGY_STATE_DIR", &state).env("TOPOLOGY_STATE_FOLDER", &state);
                process.env("TOPOLOGY_REPLAY", request.to_string())
            }
        };
        let registry = connection.registry.as_ref().map(|registry| registry.url.clone());
        process
            .env("TOPOLOGY_BOOTSTRAP_SERVERS", connection.bootstrap_servers.join(","))
            .env("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.unwrap_or_default())
            .env("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0")
            // Brokers identify an instance by this name, so it must differ from those of the running instances.
            .env("TOPOLOGY_INSTANCE", "beside")
            .env("TOPOLOGY_LOG", "warn")
    }

    /// Runs an admin process until it exits, and calls `each` with every JSON line on its stdout.
    pub(crate) async fn wait(&self, process: Helper, mut each: impl FnMut(Value)) -> Result<(), Failure> {
        let mut lines = Vec::new();
        let ended = process.run(|stream, line| match serde_json::from_str(line) {
            Ok(message) if stream == Stream::Out => each(message),
            _ => lines.push(line.to_owned()),
        });
        let name = &self.service.name;
        let ended = ended.await.map_err(|error| Failure::world(format!("cannot start `{name}`")).because(&error))?;
        if ended.status.success() {
            return Ok(());
        }
        if lines.is_empty() {
            return Err(Failure::world(format!("`{name}` did not finish: it {}", ended.in_words())));
        }
        Err(parse_failure(&lines))
    }
}

/// The variables of a generated service that carry a connection's security and the registry's credentials.
pub fn service_variables(connection: &Connection) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    let mut set = |name: &str, value: &str| variables.insert(format!("TOPOLOGY_{name}"), value.to_owned());
    let security = &connection.security;
    let protocol = match (&security.tls, &security.sasl) {
        (None, None) => "PLAINTEXT",
        (Some(_), None) => "SSL",
        (None, Some(_)) => "SASL_PLAINTEXT",
        (Some(_), Some(_)) => "SASL_SSL",
    };
    set("SECURITY_PROTOCOL", protocol);
    if let Some(file) = security.tls.as_ref().and_then(|tls| tls.ca_file.as_ref()) {
        set("SSL_CA_FILE", file);
    }
    if let Some(login) = &security.sasl {
        let mechanism = match login.mechanism {
            SaslMechanism::Plain => "PLAIN",
            SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
            SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
        };
        set("SASL_MECHANISM", mechanism);
        set("SASL_USERNAME", &login.username);
        set("SASL_PASSWORD", &login.password);
    }
    if let Some((username, password)) = connection.registry.as_ref().and_then(|registry| registry.credentials.as_ref())
    {
        set("SCHEMA_REGISTRY_USERNAME", username);
        set("SCHEMA_REGISTRY_PASSWORD", password);
    }
    variables
}

/// Parses the output of a failed process: its last error, and as the cause any earlier lines, such as a panic message.
fn parse_failure(lines: &[String]) -> Failure {
    let Some(start) = lines.iter().rposition(|line| line.starts_with("error: ")) else {
        return Failure::world(lines.join("\n"));
    };
    let (before, error) = (lines[..start].join("\n"), lines[start..].join("\n"));
    let error = error.trim_start_matches("error: ");
    let (message, help) = error.split_once("\n  help: ").map_or((error, None), |(message, help)| (message, Some(help)));
    let failure = Failure::world(message);
    let failure = if before.is_empty() { failure } else { failure.because(&io::Error::other(before)) };
    match help {
        Some(help) => failure.help(help),
        None => failure,
    }
}
