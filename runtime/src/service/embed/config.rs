//! The configuration of a service inside an application.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::service::context::ServiceInfo;
use crate::service::settings::Settings;
use crate::service::{Service, ServiceError};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// The `TOPOLOGY_*` variables of a service, from the environment or from code. They are validated when the service starts.
///
/// ```
/// use topology_runtime::embed::Config;
///
/// let config = Config::new("kafka:9092").schema_registry("http://registry:8081").kafka("linger.ms", "1");
/// ```
#[derive(Clone)]
#[must_use]
pub struct Config {
    pub(in crate::service) variables: BTreeMap<OsString, OsString>,
    /// The names that were set in code.
    explicit: Vec<String>,
    served_at: Option<SocketAddr>,
    pub(crate) connect_timeout: Duration,
}

impl Config {
    /// Creates a configuration with these comma-separated brokers, ignoring the environment.
    pub fn new(bootstrap_servers: &str) -> Self {
        Self::of(BTreeMap::new()).set("TOPOLOGY_BOOTSTRAP_SERVERS", bootstrap_servers)
    }

    /// Reads the configuration from the process's environment.
    pub fn from_env() -> Self {
        Self::of(std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"TOPOLOGY_")).collect())
    }

    fn of(variables: BTreeMap<OsString, OsString>) -> Self {
        Self { variables, explicit: Vec::new(), served_at: None, connect_timeout: CONNECT_TIMEOUT }
    }

    /// Sets a variable by its full name, such as `TOPOLOGY_SASL_PASSWORD`.
    pub fn set(mut self, variable: &str, value: impl Into<OsString>) -> Self {
        self.variables.insert(variable.into(), value.into());
        self.explicit.push(variable.to_owned());
        self
    }

    /// Sets the URL of the schema registry.
    pub fn schema_registry(self, url: &str) -> Self {
        self.set("TOPOLOGY_SCHEMA_REGISTRY_URL", url)
    }

    /// Sets a librdkafka property, such as `linger.ms`.
    pub fn kafka(self, property: &str, value: &str) -> Self {
        self.set(&format!("TOPOLOGY_KAFKA_{}", property.to_ascii_uppercase().replace('.', "_")), value)
    }

    /// Sets how long `connect_now` waits for brokers, topics and schemas, or for an outbox's database. After
    /// `connect_lazy`, each record waits that long. Default: 30 s.
    pub fn connect_timeout(self, connect_timeout: Duration) -> Self {
        Self { connect_timeout, ..self }
    }

    /// Declares the address at which the application serves the [`router`](super::ServiceHandle::router) under `/`.
    ///
    /// Other instances and clients send interactive queries and commands there. Without an address, both are disabled.
    pub fn served_at(self, address: SocketAddr) -> Self {
        Self { served_at: Some(address), ..self }
    }

    pub(super) fn into_service(self, info: ServiceInfo) -> Result<Service, ServiceError> {
        let config = if self.served_at.is_some() { self } else { self.set("TOPOLOGY_HTTP_STATE", "off") };
        let address = config.served_at.unwrap_or((Ipv4Addr::UNSPECIFIED, 0).into());
        let service = Service::new(info, Settings::of(config.variables, config.explicit)?, address)?;
        Ok(Service {
            is_embedded: true,
            #[cfg(feature = "opentelemetry")]
            tracer: Some(crate::service::telemetry::tracer::Tracer::global()),
            ..service
        })
    }
}

/// Omits the values, which may be secrets.
impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config").field("variables", &self.variables.keys()).finish_non_exhaustive()
    }
}
