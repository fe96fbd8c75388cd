//! Adds client certificates and token sources to a connection, from an environment or from `TOPOLOGY_*` variables.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use auth::{Credentials, Server, Url, VariableError};
use topology::internal::ir::{AuthVariable, AuthVariableKind, Authentication, SaslMechanism};

use super::{Connection, RegistryEndpoint, SaslLogin, Security, Tls};
use crate::model::error::Error;

const PROTOCOL: &str = "TOPOLOGY_SECURITY_PROTOCOL";
const MECHANISM: &str = "TOPOLOGY_SASL_MECHANISM";
const MECHANISMS: [SaslMechanism; 3] = [SaslMechanism::Plain, SaslMechanism::ScramSha256, SaslMechanism::ScramSha512];

/// The certificates and tokens of a connection.
#[derive(Clone, Default)]
pub(crate) struct ConnectionCredentials {
    brokers: Credentials,
    /// The registry's credentials with its URL, so that they are never sent to another registry.
    registry: Option<(String, Credentials)>,
    /// The settings of the kinds that live on other servers, by their type.
    extensions: BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>,
    /// The TLS tunnel, which is started on first need and shared by the clones of a connection.
    #[cfg(feature = "tls")]
    pub(crate) tunnel: Arc<std::sync::OnceLock<crate::client::cluster::tunnel::Tunnel>>,
}

impl Connection {
    /// Attaches the settings of a kind of resource, and replaces those of the same type.
    pub(crate) fn with_extension<T: Any + Send + Sync>(mut self, settings: T) -> Self {
        self.passwords.connection.extensions.insert(TypeId::of::<T>(), Arc::new(settings));
        self
    }

    pub(crate) fn extension<T: Any>(&self) -> Option<&T> {
        self.passwords.connection.extensions.get(&TypeId::of::<T>())?.downcast_ref()
    }

    /// Connects to a cluster with the security settings of the variables that services read.
    pub fn from_variables(
        bootstrap_servers: Vec<String>,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let lookup = |name: &str| lookup(name).filter(|value| !value.is_empty());
        let credentials = Credentials::read(Server::Brokers, lookup)?;
        let protocol = lookup(PROTOCOL).map_or_else(|| "plaintext".to_owned(), |text| text.to_ascii_lowercase());
        let has_password = protocol.starts_with("sasl_") && !credentials.has_token();
        let has_tls = protocol.ends_with("ssl") || credentials.has_certificate();
        let security = Security {
            tls: has_tls.then(|| Tls { ca_file: credentials.ca_file().map(str::to_owned) }),
            sasl: has_password.then(|| SaslLogin::from_variables(lookup)).transpose()?,
        };
        let mut connection = Self { security, ..Self::local(bootstrap_servers, None) };
        connection.passwords.connection.brokers = credentials;
        let fitting = connection.security_protocol();
        if fitting != protocol {
            return Err(problem(PROTOCOL, format!("it is `{protocol}`, but the other variables describe `{fitting}`")));
        }
        Ok(connection)
    }

    /// Sets the registry, with the credentials of the variables that services read.
    pub fn with_registry_at(
        mut self,
        url: impl Into<Url>,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let [username, password] = ["USERNAME", "PASSWORD"].map(|name| lookup(&Server::Registry.variable(name)));
        let endpoint = RegistryEndpoint::at(&url.into(), username.zip(password));
        // The CA file of this connection takes precedence over the variable for brokers.
        let ca_file = |name: &str| self.ca_file().filter(|_| name == "TOPOLOGY_SSL_CA_FILE").map(str::to_owned);
        let credentials = Credentials::read(Server::Registry, |name| ca_file(name).or_else(|| lookup(name)))?;
        self.passwords.connection.registry = Some((endpoint.url.clone(), credentials));
        Ok(self.with_registry(endpoint))
    }

    /// Adds the certificates and tokens of an environment whose manifest is in the directory `root`.
    pub fn with_authentication(
        mut self,
        authentication: &Authentication,
        root: &Path,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let mut variables = fill(&authentication.cluster_variables(), "cluster.security", root, &lookup)?;
        let brokers = Credentials::read(Server::Brokers, |name| variables.get(name).cloned())?;
        if let Some(tls) = &mut self.security.tls {
            tls.ca_file = brokers.ca_file().map(str::to_owned);
        }
        self.passwords.connection.brokers = brokers;
        if let Some(endpoint) = &self.registry {
            variables.extend(fill(&authentication.registry_variables(), "registry", root, &lookup)?);
            let credentials = Credentials::read(Server::Registry, |name| variables.get(name).cloned())?;
            self.passwords.connection.registry = Some((endpoint.url.clone(), credentials));
        }
        Ok(self)
    }

    /// The client certificate and the token source for the brokers.
    pub fn credentials(&self) -> &Credentials {
        &self.passwords.connection.brokers
    }

    /// The certificates and the token source for a registry.
    pub fn registry_credentials(&self, endpoint: &RegistryEndpoint) -> Credentials {
        let own = self.passwords.connection.registry.as_ref().filter(|(url, _)| *url == endpoint.url);
        own.map_or_default(|(_, credentials)| credentials.clone()).or_ca_file(self.ca_file())
    }

    /// The PEM file of CA certificates for the brokers.
    pub fn ca_file(&self) -> Option<&str> {
        self.security.tls.as_ref()?.ca_file.as_deref()
    }

    /// Kafka's `security.protocol`, in lower case.
    pub fn security_protocol(&self) -> &'static str {
        match (&self.security.tls, self.security.sasl.is_some() || self.credentials().has_token()) {
            (None, false) => "plaintext",
            (Some(_), false) => "ssl",
            (None, true) => "sasl_plaintext",
            (Some(_), true) => "sasl_ssl",
        }
    }
}

impl SaslLogin {
    /// Kafka's `sasl.mechanism`.
    pub fn mechanism_name(&self) -> &'static str {
        mechanism_name(self.mechanism)
    }

    fn from_variables(lookup: impl Fn(&str) -> Option<String>) -> Result<Self, Error> {
        let require = |name: &str| lookup(name).ok_or_else(|| problem(name, "not set, but SASL needs it"));
        let name = require(MECHANISM)?;
        let mechanism = MECHANISMS.into_iter().find(|known| mechanism_name(*known).eq_ignore_ascii_case(&name));
        let expected = "expected PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, AWS_MSK_IAM, or OAUTHBEARER with a token source";
        let mechanism = mechanism.ok_or_else(|| problem(MECHANISM, expected))?;
        Ok(Self {
            mechanism,
            username: require("TOPOLOGY_SASL_USERNAME")?,
            password: require("TOPOLOGY_SASL_PASSWORD")?,
        })
    }
}

fn mechanism_name(mechanism: SaslMechanism) -> &'static str {
    match mechanism {
        SaslMechanism::Plain => "PLAIN",
        SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
        SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
    }
}

/// Substitutes `${VARIABLE}`s and makes paths absolute.
pub(crate) fn fill(
    declared: &[AuthVariable],
    setting: &'static str,
    root: &Path,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<BTreeMap<String, String>, Error> {
    // An empty value would switch the credential off, and the client would connect as someone else.
    let lookup = |name: &str| lookup(name).filter(|value| !value.is_empty());
    let mut variables = BTreeMap::new();
    for AuthVariable { name, value, kind } in declared {
        let value = match value.fill(lookup) {
            Ok(path) if *kind == AuthVariableKind::File => {
                // Released versions resolved `ca_file` against the working directory.
                let earlier = (name == "TOPOLOGY_SSL_CA_FILE").then(|| path.clone());
                let others = earlier.and_then(|path| std::path::absolute(path).ok());
                let existing = [root.join(&path)].into_iter().chain(others).find(|file| file.exists());
                existing.unwrap_or_else(|| root.join(path)).display().to_string()
            }
            Ok(text) => text,
            Err(source) => return Err(Error::Credentials { setting, source }),
        };
        variables.insert(name.clone(), value);
        if let Some(prefix) = name.strip_suffix("TOKEN_COMMAND") {
            variables.insert(format!("{prefix}COMMAND_DIR"), root.display().to_string());
        }
    }
    Ok(variables)
}

fn problem(variable: &str, problem: impl Into<String>) -> Error {
    VariableError { variable: variable.to_owned(), problem: problem.into() }.into()
}
