//! The addresses, security settings and timeouts of a cluster and a registry.
//!
//! A [`Connection`] holds only resolved values: every `${VARIABLE}` is substituted, so a missing variable is an error
//! before any request. Secrets are stored only here, and `Debug` does not print them. This module opens no connection;
//! see `cluster` and `registry`.

pub(crate) mod authentication;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use auth::Url;
use topology::internal::ir::{ExternalCluster, Registry, Sasl, SaslMechanism, SecurityProtocol};
use topology::source::Spanned;
use topology::template::Template;

use self::authentication::ConnectionCredentials;
use crate::model::error::Error;

/// Resolved endpoints of a cluster and, where there is one, of a registry.
#[derive(Clone, Debug)]
pub struct Connection {
    /// `host:port` of at least one broker.
    pub bootstrap_servers: Vec<String>,
    /// The security settings for the brokers.
    pub security: Security,
    /// The schema registry, unless there is none.
    pub registry: Option<RegistryEndpoint>,
    /// The timeouts.
    pub timeouts: Timeouts,
    /// The passwords for users that a plan creates or updates.
    pub passwords: Passwords,
}

/// Request timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// The timeout of one request to a broker or registry, including connecting. Default: 5 s. A frozen broker costs
    /// this much each time it is tried.
    pub request: Duration,
    /// The timeout of a whole operation, including retries. Default: 20 s. Must exceed `request`.
    pub call: Duration,
}

/// The TLS and SASL settings for brokers, with resolved credentials.
#[derive(Clone, Debug, Default)]
pub struct Security {
    /// TLS; plain text if absent.
    pub tls: Option<Tls>,
    /// SASL with a password. Tokens are in [`Connection::credentials`].
    pub sasl: Option<SaslLogin>,
}

/// The TLS settings for brokers and the registry.
#[derive(Clone, Debug, Default)]
pub struct Tls {
    /// A PEM file with the only CA certificates to trust. Default: the system's.
    pub ca_file: Option<String>,
}

/// A SASL mechanism and the credentials for it.
#[derive(Clone)]
pub struct SaslLogin {
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// The user name.
    pub username: String,
    /// The password.
    pub password: String,
}

/// A schema registry with its credentials.
#[derive(Clone)]
pub struct RegistryEndpoint {
    /// The base URL, without a login or a trailing slash.
    pub url: String,
    /// User name and password of HTTP basic authentication.
    pub credentials: Option<(String, String)>,
    /// A token that is sent in place of user name and password (`Authorization: Bearer`).
    pub token: Option<String>,
}

impl Connection {
    /// Connects to a local plaintext cluster and its registry.
    pub fn local(bootstrap_servers: Vec<String>, registry_url: Option<String>) -> Self {
        Self {
            bootstrap_servers,
            security: Security::default(),
            registry: registry_url.map(|url| RegistryEndpoint::new(&url, None)),
            timeouts: Timeouts::default(),
            passwords: Passwords::default(),
        }
    }

    /// Resolves the endpoints of an external environment. `lookup` returns the value of an environment variable.
    ///
    /// A registry that `up` would start has no URL yet, and is omitted; see [`Connection::with_registry`]. Client
    /// certificates and tokens are added by [`Connection::with_authentication`].
    pub fn external(
        cluster: &ExternalCluster,
        registry: &Registry,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        Self::external_at(bootstrap_servers(cluster, &lookup)?, cluster, registry, lookup)
    }

    /// Like [`Connection::external`], with other bootstrap servers than those of the environment.
    pub fn external_at(
        bootstrap_servers: Vec<String>,
        cluster: &ExternalCluster,
        registry: &Registry,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let security = &cluster.security;
        let encrypted = matches!(security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl);
        Ok(Self {
            bootstrap_servers,
            security: Security {
                tls: encrypted.then(|| Tls { ca_file: security.ca_file.clone() }),
                sasl: security.sasl.as_ref().map(|sasl| SaslLogin::fill(sasl, &lookup)).transpose()?,
            },
            registry: RegistryEndpoint::fill(registry, &lookup)?,
            timeouts: Timeouts::default(),
            passwords: Passwords::default(),
        })
    }

    /// Sets the registry.
    pub fn with_registry(self, registry: RegistryEndpoint) -> Self {
        Self { registry: Some(registry), ..self }
    }

    /// Sets the passwords of users.
    pub fn with_passwords(self, mut passwords: Passwords) -> Self {
        passwords.connection = self.passwords.connection;
        Self { passwords, ..self }
    }

    /// Sets the timeouts.
    pub fn with_timeouts(self, timeouts: Timeouts) -> Self {
        Self { timeouts, ..self }
    }
}

impl RegistryEndpoint {
    /// A registry at this base URL. A login in the URL is used unless `credentials` are given.
    pub fn new(url: &str, credentials: Option<(String, String)>) -> Self {
        Self::at(&url.into(), credentials)
    }

    pub(crate) fn at(url: &Url, credentials: Option<(String, String)>) -> Self {
        let credentials = credentials.or_else(|| url.reveal_login());
        Self { url: url.address().trim_end_matches('/').to_owned(), credentials, token: None }
    }

    /// Sets a bearer token.
    pub fn with_token(self, token: impl Into<String>) -> Self {
        Self { token: Some(token.into()), ..self }
    }

    /// The endpoint of an external registry, with its variables substituted.
    pub fn fill(registry: &Registry, lookup: &impl Fn(&str) -> Option<String>) -> Result<Option<Self>, Error> {
        let Registry::External { url, credentials } = registry else {
            return Ok(None);
        };
        let credentials = match credentials {
            Some((username, password)) => {
                Some((fill(username, "registry.username", lookup)?, fill(password, "registry.password", lookup)?))
            }
            None => None,
        };
        Ok(Some(Self::at(&filled_url(url, lookup)?, credentials)))
    }
}

impl SaslLogin {
    fn fill(sasl: &Sasl, lookup: &impl Fn(&str) -> Option<String>) -> Result<Self, Error> {
        Ok(Self {
            mechanism: sasl.mechanism,
            username: fill(&sasl.username, "cluster.security.username", lookup)?,
            password: fill(&sasl.password, "cluster.security.password", lookup)?,
        })
    }
}

/// The bootstrap servers of an external cluster, with their variables substituted. A variable may hold several.
pub fn bootstrap_servers(
    cluster: &ExternalCluster,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<Vec<String>, Error> {
    let setting = "cluster.bootstrap_servers";
    let filled = fill_address(&cluster.servers(), setting, lookup)?;
    let servers: Vec<&str> = filled.split(',').map(str::trim).filter(|server| !server.is_empty()).collect();
    let is_address = |server: &&str| ExternalCluster::is_address(server) && !server.contains(char::is_whitespace);
    if servers.is_empty() || !servers.iter().all(is_address) {
        let written = cluster.bootstrap_servers.value.join(",");
        return Err(Error::Address { setting, written, expected: "a comma-separated list of `host:port`" });
    }
    Ok(servers.into_iter().map(str::to_owned).collect())
}

/// The URL of an external registry, with its variables substituted and without a login.
pub fn registry_url(url: &Spanned<String>, lookup: impl Fn(&str) -> Option<String>) -> Result<String, Error> {
    filled_url(url, lookup).map(|url| url.to_string())
}

/// Like [`registry_url`], with the login that its variables contain.
pub fn filled_url(url: &Spanned<String>, lookup: impl Fn(&str) -> Option<String>) -> Result<Url, Error> {
    let setting = "registry.url";
    let filled = fill_address(&Template::new(url.value.clone(), url.location), setting, lookup)?;
    if !Registry::is_url(filled.trim()) || filled.trim().contains(char::is_whitespace) {
        return Err(Error::Address { setting, written: url.value.clone(), expected: "an `http://` or `https://` URL" });
    }
    Ok(filled.trim().into())
}

/// Reads a stored registry URL. Released versions stored it with its login.
pub(crate) fn stored_url<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let url: Option<String> = serde::Deserialize::deserialize(deserializer)?;
    Ok(url.map(|url| Url::from(url.as_str()).to_string()))
}

pub(crate) fn fill_address(
    template: &Template,
    setting: &'static str,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<String, Error> {
    template.fill(lookup).map_err(|missing| Error::AddressVariable { setting, variable: missing.name })
}

pub(crate) fn fill(
    template: &Template,
    setting: &'static str,
    lookup: &impl Fn(&str) -> Option<String>,
) -> Result<String, Error> {
    template.fill(lookup).map_err(|source| Error::Credentials { setting, source })
}

impl Timeouts {
    /// How long a cluster may keep processing a request after the client has stopped waiting for it.
    pub(crate) fn longest_request(self) -> Duration {
        self.call * 3 / 2
    }
}

impl Default for Timeouts {
    fn default() -> Self {
        Self { request: Duration::from_secs(5), call: Duration::from_secs(20) }
    }
}

impl fmt::Debug for SaslLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslLogin")
            .field("mechanism", &self.mechanism)
            .field("username", &self.username)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for RegistryEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A user name without a password is a token.
        f.debug_struct("RegistryEndpoint").field("url", &Url::from(&self.url)).finish_non_exhaustive()
    }
}

/// Passwords by user name. They are never printed.
#[derive(Clone, Default)]
pub struct Passwords {
    pub(crate) users: BTreeMap<String, String>,
    /// The credentials of the connection itself. They are stored here because callers construct `Connection` with a
    /// struct literal, so it cannot gain a field.
    pub(crate) connection: ConnectionCredentials,
}

impl Passwords {
    pub(crate) fn get(&self, user: &str) -> Option<&str> {
        self.users.get(user).map(String::as_str)
    }
}

impl fmt::Debug for Passwords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.users.keys()).finish()
    }
}
