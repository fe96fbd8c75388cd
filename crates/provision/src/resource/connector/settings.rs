//! Adds the address and the login of a Connect cluster to a connection, with the variables of its connectors.
//!
//! Variables are substituted only when a client is created, so a command that sends no request to a worker needs none.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use auth::{Credentials, Server, Url};
use topology::internal::ir::{AuthVariable, ConfigText, ConnectProvider, Environment, Registry, Topology};
use topology::template::Template;

use super::written::WrittenConfigs;
use crate::client::connection::{Connection, RegistryEndpoint, authentication, fill, fill_address};
use crate::model::error::Error;

/// Returns the value of an environment variable.
pub(super) type Lookup = Arc<dyn Fn(&str) -> Option<String> + Send + Sync>;

/// The Connect cluster of a connection, with its variables not yet substituted.
pub(super) struct ConnectSettings {
    address: Address,
    /// The directory of the manifest.
    pub(super) root: PathBuf,
    /// The variables that the declared connectors use.
    pub(super) variables: BTreeSet<String>,
    pub(super) lookup: Lookup,
}

/// Marks a connection whose plans leave connectors out.
struct SkipConnectors;

#[derive(Clone)]
enum Address {
    /// A URL that `up` or the command line supplies.
    Given(Url),
    Declared {
        url: Template,
        login: Option<(Template, Template)>,
        authentication: Vec<AuthVariable>,
    },
}

impl Connection {
    /// Sets the Connect cluster at a URL. Its login is in the URL, or in variables such as `TOPOLOGY_CONNECT_PASSWORD`.
    #[must_use]
    pub fn with_connect_at(
        self,
        url: impl Into<Url>,
        lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let (address, variables) = (Address::Given(url.into()), BTreeSet::new());
        self.with_extension(ConnectSettings { address, root: PathBuf::new(), variables, lookup: Arc::new(lookup) })
    }

    /// Gives variables of connectors these values, instead of those of the environment.
    #[must_use]
    pub fn with_connector_variables(self, values: BTreeMap<String, String>) -> Self {
        let Some(settings) = self.connect_settings() else { return self };
        let (address, variables) =
            (settings.address.clone(), settings.variables.iter().chain(values.keys()).cloned().collect());
        let others = Arc::clone(&settings.lookup);
        let lookup: Lookup = Arc::new(move |name| values.get(name).cloned().or_else(|| others(name)));
        let root = settings.root.clone();
        self.with_extension(ConnectSettings { address, root, variables, lookup })
    }

    /// Leaves connectors out of plans, so that everything else can be applied while no worker runs.
    #[must_use]
    pub fn skipping_connectors(self) -> Self {
        self.with_extension(SkipConnectors)
    }

    pub(super) fn skips_connectors(&self) -> bool {
        self.extension::<SkipConnectors>().is_some()
    }

    pub(super) fn connect_settings(&self) -> Option<&ConnectSettings> {
        self.extension()
    }

    /// The variables of connectors: the addresses of this connection, and those of the environment.
    pub(super) fn connector_variables(&self, settings: &ConnectSettings) -> Lookup {
        let (servers, lookup) = (self.bootstrap_servers.join(","), Arc::clone(&settings.lookup));
        let registry = self.registry.as_ref().map(|registry| registry.url.clone());
        Arc::new(move |name| match name {
            ConfigText::BOOTSTRAP_SERVERS => Some(servers.clone()),
            ConfigText::REGISTRY_URL => registry.clone(),
            _ => lookup(name),
        })
    }
}

/// Sets the Connect cluster of an environment whose manifest is in the directory `root`.
///
/// `local_url` is the URL of the worker that `up` runs, if there is one. `lookup` returns the variables of the login
/// and of the connectors.
#[must_use]
pub fn with_connect(
    connection: Connection,
    (topology, environment): (&Topology, &Environment),
    (root, local_url): (&Path, Option<&str>),
    lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
) -> Connection {
    let connection = connection.with_extension(WrittenConfigs::of(topology));
    let address = match (&environment.connect.provider, local_url) {
        (ConnectProvider::External { url, credentials }, _) => Address::Declared {
            url: Template::new(url.value.clone(), url.location),
            login: credentials.clone(),
            authentication: environment.authentication.connect_variables(),
        },
        (ConnectProvider::Local, Some(url)) => Address::Given(url.into()),
        (ConnectProvider::Local | ConnectProvider::Absent, _) => return connection,
    };
    let entries = topology.existing_connectors().flat_map(|connector| connector.config.values());
    let variables = entries.flat_map(|entry| entry.value.value.variables()).map(str::to_owned).collect();
    connection.with_extension(ConnectSettings { address, root: root.to_owned(), variables, lookup: Arc::new(lookup) })
}

impl ConnectSettings {
    /// Whether the manifest declares the URL. That of a local worker changes with its port.
    pub(super) fn is_declared(&self) -> bool {
        matches!(self.address, Address::Declared { .. })
    }

    /// The URL with its login, and the certificates and tokens.
    pub(super) fn resolve(&self) -> Result<(RegistryEndpoint, Credentials), Error> {
        let lookup = |name: &str| (self.lookup)(name);
        match &self.address {
            Address::Given(url) => {
                let own = |name: &str| lookup(&name.replace("TOPOLOGY_SCHEMA_REGISTRY_", "TOPOLOGY_CONNECT_"));
                let [username, password] = ["USERNAME", "PASSWORD"].map(|name| own(&Server::Registry.variable(name)));
                Ok((RegistryEndpoint::at(url, username.zip(password)), Credentials::read(Server::Registry, own)?))
            }
            Address::Declared { url, login, authentication } => {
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
                let variables = authentication::fill(authentication, "connect", &self.root, lookup)?;
                let credentials = Credentials::read(Server::Registry, |name| variables.get(name).cloned())?;
                Ok((RegistryEndpoint::at(&filled.trim().into(), login), credentials))
            }
        }
    }
}
