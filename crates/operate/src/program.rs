//! Runs the executable of a service for an administrative task, outside its consumer group.
//!
//! The executable is built from the project directory, so a developer can see the effect of changed code on existing
//! records before any instance runs it. [`codec::admin`] defines the messages.

mod error_output;

use std::collections::BTreeMap;
use std::path::Path;

pub use codec::admin::Progress;
use codec::admin::{Operation, Reply, Request};
use launch::command::{Helper, Stream};
use launch::proc::identity::RunId;
use provision::Connection;
use serde_json::json;
use topology::internal::ir::{Environment, Service, Topology};

use self::error_output::ErrorOutput;
use crate::failure::Failure;
use crate::operations::processes::{known_settings, prefix_variables};
use crate::operations::settings::require_flow_settings;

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

impl ServiceProgram<'_> {
    /// Fails if the flow uses settings, and a setting is missing or refers to an unset variable. Falling back to the
    /// default would give different results from those of the running instances.
    pub fn require_settings(&self) -> Result<(), Failure> {
        require_flow_settings(self.service, self.environment)
    }

    /// A process in the project directory, with the service's settings and the environment's prefix.
    pub(crate) fn process(&self) -> Helper {
        let process = Helper::new(self.executable, self.run).current_dir(self.root);
        let variables = known_settings(self.environment, self.service).chain(prefix_variables(self.topology));
        variables.fold(process, |process, (name, value)| process.env(name, value))
    }

    /// A process that connects to the cluster and handles one request.
    pub(crate) fn admin_process<O: Operation>(&self, connection: &Connection, operation: O) -> Helper {
        let variables = service_variables(connection).into_iter();
        let process = variables.fold(self.process(), |process, (name, value)| process.env(name, value));
        let registry = connection.registry.as_ref().map(|registry| registry.url.clone());
        process
            .env(O::VARIABLE, json!(Request { operation, status_replies: true }).to_string())
            .env("TOPOLOGY_BOOTSTRAP_SERVERS", connection.bootstrap_servers.join(","))
            .env("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.unwrap_or_default())
            .env("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0")
            // Brokers identify an instance by this name, so it must not be the name of a running instance.
            .env("TOPOLOGY_INSTANCE", "beside")
            .env("TOPOLOGY_LOG", "warn")
    }

    /// Runs the admin process until it exits, and calls `each` with every reply.
    pub(crate) async fn wait<Output: serde::de::DeserializeOwned>(
        &self,
        process: Helper,
        mut each: impl FnMut(Reply<Output>),
    ) -> Result<(), Failure> {
        let mut output = ErrorOutput::default();
        let ended = process.run(|stream, line| match serde_json::from_str(line) {
            Ok(reply) if stream == Stream::Out => each(reply),
            _ => output.push(stream, line),
        });
        let name = &self.service.name;
        let ended =
            ended.await.map_err(|error| Failure::environment(format!("cannot start `{name}`")).because(&error))?;
        if ended.status.success() {
            return Ok(());
        }
        Err(output.into_failure(&format!("`{name}` did not finish: it {}", ended.in_words())))
    }
}

/// The environment variables that pass a connection's security settings and credentials to a generated service.
pub fn service_variables(connection: &Connection) -> BTreeMap<String, String> {
    let mut variables = connection.credentials().variables().clone();
    if let Some(endpoint) = &connection.registry {
        variables.extend(connection.registry_credentials(endpoint).variables().clone());
    }
    let mut set = |name: &str, value: &str| variables.insert(format!("TOPOLOGY_{name}"), value.to_owned());
    set("SECURITY_PROTOCOL", &connection.security_protocol().to_uppercase());
    if let Some(file) = connection.ca_file() {
        set("SSL_CA_FILE", file);
    }
    if let Some(login) = &connection.security.sasl {
        set("SASL_MECHANISM", login.mechanism_name());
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
