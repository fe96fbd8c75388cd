//! The Kafka client settings of a service, for programs in any language.

use std::collections::BTreeMap;

use topology::Topology;
use topology::internal::bridge::{Node as _, View as _, model};
use topology::ir::{Environment, Service};

use crate::internal::client;
pub use crate::internal::client::Role;

/// The client settings of a service in one environment.
#[derive(Clone, Copy, Debug)]
pub struct ClientSettings<'a> {
    /// The topology.
    pub topology: &'a Topology,
    /// The environment.
    pub environment: &'a Environment,
    /// The service.
    pub service: &'a Service,
    /// The comma-separated bootstrap servers, without variables.
    pub bootstrap_servers: &'a str,
    /// The URL of the schema registry, without variables.
    pub registry_url: Option<&'a str>,
    /// The values of the environment's authentication variables that are not secret, by name. Paths are absolute.
    pub authentication: &'a BTreeMap<String, String>,
    /// The kind of client to configure. Default: all that the service needs.
    pub role: Option<Role>,
}

impl ClientSettings<'_> {
    /// Renders one JSON document, with the librdkafka properties of each client.
    pub fn json(&self) -> String {
        self.with_model(|settings| settings.json())
    }

    /// Renders librdkafka properties.
    pub fn librdkafka(&self) -> String {
        self.with_model(|settings| settings.librdkafka())
    }

    /// Renders properties for the Java clients and Confluent's serializers.
    pub fn java(&self) -> String {
        self.with_model(|settings| settings.java())
    }

    /// Renders the variables that a service receives.
    pub fn dotenv(&self) -> String {
        self.with_model(|settings| settings.dotenv())
    }

    fn with_model(&self, render: impl FnOnce(client::ClientSettings<'_>) -> String) -> String {
        let Self { topology, environment, service, bootstrap_servers, registry_url, authentication, role } = *self;
        let topology = &*model(topology);
        let (environment, service) = (&environment.within(topology), &service.within(topology));
        render(client::ClientSettings {
            topology,
            environment,
            service,
            bootstrap_servers,
            registry_url,
            authentication,
            role,
        })
    }
}

impl Role {
    /// Whether a service needs a client of this kind.
    pub fn is_needed_by(self, service: &Service) -> bool {
        client::needs_client(self, &service.to_model(None))
    }
}

/// The variables that pass the group id, the topics and the librdkafka properties to a service without generated code.
pub fn service_variables(topology: &Topology, service: &Service) -> Vec<(String, String)> {
    let topology = model(topology);
    client::service_variables(&topology, &service.within(&topology))
}
