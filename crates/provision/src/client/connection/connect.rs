//! Adds the address and the login of a Connect cluster to a connection, with the variables of its connectors.
//!
//! Variables are substituted only when a client is created, so a command that sends no request to a worker needs none.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use auth::{Credentials, Server, Url};
use topology::Topology;
use topology::ir::{AuthVariable, ConfigText, ConnectProvider, Environment, Registry};
use topology::template::Template;

use super::{Connection, RegistryEndpoint, authentication, fill, fill_address};
use crate::model::error::Error;

/// Returns the value of an environment variable.
pub(crate) type Lookup = Arc<dyn Fn(&str) -> Option<String> + Send + Sync>;

/// The Connect cluster of a connection, with its variables not yet substituted.
pub(crate) struct ConnectSettings {
    address: Address,
    /// The variables that the declared connectors use.
    pub(crate) variables: BTreeSet<String>,
    pub(crate) lookup: Lookup,
}

#[derive(Clone)]
enum Address {
    /// A URL that `up` or the command line supplies.
    Given(Url),
    Declared {
        url: Template,
        login: Option<(Template, Template)>,
        authentication: Vec<AuthVariable>,
        root: PathBuf,
    },
}

impl Connection {
    /// Sets the Connect cluster of an environment whose manifest is in the directory `root`.
    ///
    /// `local_url` is the URL of the worker that `up` runs, if there is one. `lookup` returns the variables of the login
    /// and of the connectors.
    #[must_use]
    pub fn with_connect(
        mut self,
        (topology, environment): (&Topology, &Environment),
        (root, local_url): (&Path, Option<&str>),
        lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let address = match (&environment.connect.provider, local_url) {
            (ConnectProvider::External { url, credentials }, _) => Address::Declared {
                url: Template::new(url.value.clone(), url.location),
                login: credentials.clone(),
                authentication: environment.authentication.connect_variables(),
                root: root.to_owned(),
            },
            (ConnectProvider::Local, Some(url)) => Address::Given(url.into()),
            (ConnectProvider::Local | ConnectProvider::Absent, _) => return self,
        };
        let entries = topology.existing_connectors().flat_map(|connector| connector.config.values());
        let variables = entries.flat_map(|entry| entry.value.value.variables()).map(str::to_owned).collect();
        self.passwords.connection.connect =
            Some(Arc::new(ConnectSettings { address, variables, lookup: Arc::new(lookup) }));
        self
    }

    /// Sets the Connect cluster at a URL. Its login is in the URL, or in variables such as `TOPOLOGY_CONNECT_PASSWORD`.
    #[must_use]
    pub fn with_connect_at(
        mut self,
        url: impl Into<Url>,
        lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let (address, variables) = (Address::Given(url.into()), BTreeSet::new());
        self.passwords.connection.connect =
            Some(Arc::new(ConnectSettings { address, variables, lookup: Arc::new(lookup) }));
        self
    }

    /// Gives variables of connectors these values, instead of those of the environment.
    #[must_use]
    pub fn with_connector_variables(mut self, values: BTreeMap<String, String>) -> Self {
        let Some(settings) = self.passwords.connection.connect.take() else { return self };
        let (address, variables) =
            (settings.address.clone(), settings.variables.iter().chain(values.keys()).cloned().collect());
        let lookup: Lookup = Arc::new(move |name| values.get(name).cloned().or_else(|| (settings.lookup)(name)));
        self.passwords.connection.connect = Some(Arc::new(ConnectSettings { address, variables, lookup }));
        self
    }

    /// Leaves connectors out of plans, so that everything else can be applied while no worker runs.
    #[must_use]
    pub fn skipping_connectors(mut self) -> Self {
        self.passwords.connection.skips_connectors = true;
        self
    }

    pub(crate) fn skips_connectors(&self) -> bool {
        self.passwords.connection.skips_connectors
    }

    pub(crate) fn connect_settings(&self) -> Option<&ConnectSettings> {
        self.passwords.connection.connect.as_deref()
    }

    /// The variables of connectors: the addresses of this connection, and those of the environment.
    pub(crate) fn connector_variables(&self, settings: &ConnectSettings) -> Lookup {
        let (servers, lookup) = (self.bootstrap_servers.join(","), Arc::clone(&settings.lookup));
        let registry = self.registry.as_ref().map(|registry| registry.url.clone());
        Arc::new(move |name| match name {
            ConfigText::BOOTSTRAP_SERVERS => Some(servers.clone()),
            ConfigText::REGISTRY_URL => registry.clone(),
            _ => lookup(name),
        })
    }
}

impl ConnectSettings {
    /// Whether the manifest declares the URL. That of a local worker changes with its port.
    pub(crate) fn is_declared(&self) -> bool {
        matches!(self.address, Address::Declared { .. })
    }

    /// The URL with its login, and the certificates and tokens.
    pub(crate) fn resolve(&self) -> Result<(RegistryEndpoint, Credentials), Error> {
        let lookup = |name: &str| (self.lookup)(name);
        match &self.address {
            Address::Given(url) => {
                let own = |name: &str| lookup(&name.replace("TOPOLOGY_SCHEMA_REGISTRY_", "TOPOLOGY_CONNECT_"));
                let [username, password] = ["USERNAME", "PASSWORD"].map(|name| own(&Server::Registry.variable(name)));
                Ok((RegistryEndpoint::at(url, username.zip(password)), Credentials::read(Server::Registry, own)?))
            }
            Address::Declared { url, login, authentication, root } => {
                let setting = "connect.url";
                let filled = fill_address(url, setting, lookup)?;
                if !Registry::is_url(filled.trim()) || filled.trim().contains(char::is_whitespace) {
                    let written = url.fill(|name| Some(format!("${{{name}}}"))).unwrap_or_default();
                    return Err(Error::Address { setting, written, expected: "an `http://` or `https://` URL" });
                }
                let login = match login {
                    Some((username, password)) => Some((
                        fill(username, "connect.username", &lookup)?,
                        fill(password, "connect.password", &lookup)?,
                    )),
                    None => None,
                };
                let variables = authentication::fill(authentication, "connect", root, lookup)?;
                let credentials = Credentials::read(Server::Registry, |name| variables.get(name).cloned())?;
                Ok((RegistryEndpoint::at(&filled.trim().into(), login), credentials))
            }
        }
    }
}
