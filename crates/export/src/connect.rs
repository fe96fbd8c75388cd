//! Derives the Kafka Connect workers and the connectors of a deployment, for every format.
//!
//! An export deploys workers if the environment has a local one, or names their `image`. It creates the connectors only if
//! it also creates the topics. Otherwise `topology apply` is needed anyway, and two tools would overwrite each other.
//!
//! No CLI runs where an export is applied, so a `${NAME}` becomes `${env:NAME}`, a variable of the workers.

mod secrets;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::{ConfigText, Connect, ConnectProvider, Connector, Environment, Topology};
use topology::template::Template;

use crate::image::{ImagePattern, named};
use crate::login::{self, Client, FileKind};
use crate::service::{self, SecretScope, Value, Variable};
use crate::upgrade::listed;
use crate::{Error, text};

/// The port of the REST API.
pub(crate) const PORT: u16 = 8083;

/// What an operator must know before deleting a connector.
pub(crate) const DELETION: &str = "Delete the connectors that are no longer exported.\nTheir offsets remain, and so does what they \
     have created elsewhere, such as a replication slot.\nA renamed connector has no offsets, and reads everything again.";

/// The config providers of every worker, which are those of `topology up`.
const PROVIDERS: [(&str, &str); 3] =
    [("env", "EnvVarConfigProvider"), ("file", "FileConfigProvider"), ("directory", "DirectoryConfigProvider")];

const DEFAULTS: [(&str, &str); 5] = [
    ("key.converter", "org.apache.kafka.connect.json.JsonConverter"),
    ("value.converter", "org.apache.kafka.connect.json.JsonConverter"),
    // The default of the brokers.
    ("config.storage.replication.factor", "-1"),
    ("offset.storage.replication.factor", "-1"),
    ("status.storage.replication.factor", "-1"),
];

/// The worker properties that every format sets itself.
const DERIVED: [&str; 7] = [
    "bootstrap.servers",
    "group.id",
    "config.storage.topic",
    "offset.storage.topic",
    "status.storage.topic",
    "listeners",
    "plugin.path",
];

/// The Connect cluster of an environment that has connectors.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Workers<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    /// Whether the export creates the connectors.
    pub(crate) has_connectors: bool,
}

impl<'t> Workers<'t> {
    /// `None` if the environment has no connectors. Until [`Self::with_connectors`], the export creates none.
    pub(crate) fn of(topology: &'t Topology, environment: &'t Environment) -> Option<Self> {
        topology.existing_connectors().next().map(|_| Self { topology, environment, has_connectors: false })
    }

    pub(crate) fn with_connectors(self, has_connectors: bool) -> Self {
        Self { has_connectors, ..self }
    }

    /// Whether the manifest wants the exports to deploy the workers.
    pub(crate) fn are_wanted(self) -> bool {
        let connect = &self.environment.connect;
        connect.image.is_some() || matches!(connect.provider, ConnectProvider::Local)
    }

    /// Whether the export deploys the workers.
    pub(crate) fn are_deployed(self) -> bool {
        self.are_wanted() && self.unsupported_login().is_none()
    }

    /// The kind of login that would need more than properties, such as libraries or options of the JVM.
    fn unsupported_login(self) -> Option<&'static str> {
        let variables = login::cluster(self.environment, "");
        let has = |name: &str| variables.iter().any(|variable| variable.name == name);
        let has_certificate = login::files(&variables).any(|file| file.kind == FileKind::Certificate);
        let logins = [
            (login::cluster_token(self.environment).is_some(), "a token"),
            (has("TOPOLOGY_SSL_KEY_PASSWORD"), "an encrypted key"),
            (has_certificate && has("TOPOLOGY_SASL_PASSWORD"), "both a password and a certificate"),
        ];
        logins.into_iter().find_map(|(is_used, login)| is_used.then_some(login))
    }

    /// The workers as a client of Kafka.
    pub(crate) fn client(self) -> Client<'t> {
        let (name, principal) = (Connect::PROCESS.to_owned(), self.topology.worker_principal());
        Client { name, principal, service: None, workers: Some(self) }
    }

    pub(crate) fn image(self, pattern: Option<&ImagePattern>) -> String {
        let declared = self.environment.connect.image.as_ref();
        declared.map_or_else(|| named(pattern, self.topology, Connect::PROCESS), |image| image.value.clone())
    }

    pub(crate) fn count(self) -> u32 {
        self.environment.connect.workers.as_ref().map_or(1, |count| count.value.get())
    }

    /// The variables of a worker: its login, and those that its properties and its connectors refer to.
    pub(crate) fn variables(self, addresses: (&str, &str)) -> Vec<Variable> {
        let mut variables = login::cluster(self.environment, addresses.0);
        let mut of_registry = login::registry(self.environment, addresses.1);
        for name in self.required_variables(addresses) {
            if let Some(index) = of_registry.iter().position(|known| known.name == name) {
                variables.push(of_registry.remove(index));
            } else if variables.iter().all(|known| known.name != name) {
                variables.push(Variable { value: Value::External(SecretScope::Service, name.clone()), name });
            }
        }
        variables
    }

    /// The names in the `${env:NAME}`s that a worker will have to resolve.
    pub(crate) fn required_variables(self, addresses: (&str, &str)) -> BTreeSet<String> {
        let references = self.references(addresses).into_iter();
        references.filter_map(|(provider, key)| (provider == "env").then_some(key)).collect()
    }

    /// The provider and the key of every reference that a worker will have to resolve.
    fn references(self, addresses: (&str, &str)) -> BTreeSet<(String, String)> {
        let own = self.environment.connect.config.values().filter(|_| self.are_deployed()).map(|entry| (entry, true));
        let entries = self.topology.existing_connectors().flat_map(|connector| connector.config.values());
        let mut references = BTreeSet::new();
        // `topology apply` substitutes the variables of the connectors that it creates.
        for (entry, is_exported) in own.chain(entries.map(|entry| (entry, self.has_connectors))) {
            let text = &entry.value.value;
            let variables = text.variables().filter(|name| is_exported && self.address(name, addresses).is_none());
            references.extend(variables.map(|name| ("env".to_owned(), name.to_owned())));
            references.extend(text.references().map(|it| (it.provider.to_owned(), it.key.to_owned())));
        }
        references
            .extend(self.all_secrets().into_iter().filter_map(|(_, variable)| Some(("env".to_owned(), variable?))));
        references
    }

    /// The value of a variable that stands for an address of the environment, if it is known before deployment.
    fn address(self, name: &str, (brokers, registry): (&str, &str)) -> Option<String> {
        let variables = match name {
            ConfigText::BOOTSTRAP_SERVERS => login::cluster(self.environment, brokers),
            ConfigText::REGISTRY_URL => login::registry(self.environment, registry),
            _ => return None,
        };
        let Value::Literal(text) = variables.into_iter().find(|known| known.name == name)?.value else { return None };
        Some(text)
    }

    /// A value as a worker gets it.
    pub(crate) fn value(self, text: &ConfigText, addresses: (&str, &str)) -> String {
        let value = text.fill(|name| self.address(name, addresses).or_else(|| Some(reference(name))));
        value.expect("every variable has a replacement")
    }

    /// The value for `bootstrap.servers`.
    pub(crate) fn bootstrap_servers(self, addresses: (&str, &str)) -> String {
        self.address(ConfigText::BOOTSTRAP_SERVERS, addresses)
            .unwrap_or_else(|| reference(ConfigText::BOOTSTRAP_SERVERS))
    }

    /// The configuration of a connector, except for `name`.
    pub(crate) fn connector_config(self, connector: &Connector, addresses: (&str, &str)) -> BTreeMap<String, String> {
        let config = self.topology.connector_config(connector).into_iter();
        let mut config: BTreeMap<_, _> = config.map(|(key, text)| (key, self.value(&text, addresses))).collect_map();
        config.extend(self.secret_references(Some(connector)));
        config
    }

    /// The worker properties, except for the login and those that are derived.
    pub(crate) fn properties(self, addresses: (&str, &str)) -> BTreeMap<String, String> {
        let mut properties = BTreeMap::from(DEFAULTS.map(|(key, value)| (key.to_owned(), value.to_owned())));
        properties.extend(PROVIDERS.map(|(name, class)| {
            (format!("config.providers.{name}.class"), format!("org.apache.kafka.common.config.provider.{class}"))
        }));
        if self.topology.has_transactional_sources() {
            properties.insert("exactly.once.source.support".to_owned(), "enabled".to_owned());
        }
        let own = self.environment.connect.config.iter();
        properties.extend(own.map(|(key, entry)| (key.clone(), self.value(&entry.value.value, addresses))));
        properties.extend(self.secret_references(None));
        properties.insert("config.providers".to_owned(), self.providers().join(","));
        properties
    }

    fn providers(self) -> Vec<&'t str> {
        let declared = self.environment.connect.config.get("config.providers").map(|entry| entry.value.value.written());
        let standard = PROVIDERS.map(|(name, _)| name);
        let own = declared.unwrap_or_default().split(',').map(str::trim);
        standard.into_iter().chain(own.filter(|name| !name.is_empty() && !standard.contains(name))).collect()
    }

    /// Fails for a configuration that deployed workers would ignore or leave unresolved. `built_in` are the additional
    /// config providers of the format.
    pub(crate) fn check(self, addresses: (&str, &str), built_in: &[&str]) -> Result<(), Error> {
        let connectors = self.topology.existing_connectors().filter(|_| self.has_connectors);
        let own = self.are_deployed().then_some(&self.environment.connect.config);
        for (key, entry) in connectors.map(|connector| &connector.config).chain(own).flatten() {
            let place = || format!("the Connect setting `{}`", key.escape_default());
            text::check_value(key, place)?;
            text::check_value(entry.value.value.written(), place)?;
        }
        let Some(own) = own else { return Ok(()) };
        if let Some(key) = DERIVED.into_iter().find(|key| own.contains_key(*key)) {
            return Err(unsupported(
                format!("the export derives `{key}` of the workers"),
                "remove it from `connect.config`",
            ));
        }
        let (providers, mut names) = (self.providers(), BTreeSet::new());
        for (provider, key) in self.references(addresses) {
            if !providers.contains(&provider.as_str()) && !built_in.contains(&provider.as_str()) {
                return Err(unsupported(
                    format!("the exported workers have no config provider `{}`", provider.escape_default()),
                    "use `env`, `file` or `directory`, or add the provider to `config.providers` under `connect.config`",
                ));
            }
            // The variables of Compose are in upper case.
            if provider == "env" && !(text::is_variable_name(&key) && names.insert(key.to_uppercase())) {
                return Err(unsupported(
                    format!("the exported workers cannot have the variable `{}`", key.escape_default()),
                    "name it with upper-case letters, digits and `_`, and do not start with a digit",
                ));
            }
        }
        Ok(())
    }

    /// What the export leaves out. `instead` says why it creates no connectors.
    pub(crate) fn skipped(self, instead: &str) -> Vec<String> {
        let login = self.unsupported_login().filter(|_| self.are_wanted()).map(|login| {
            format!(
                "the Connect workers, because the export cannot configure their login with {login}\n    \
                 help: deploy them yourself, with the group `{}` and the topics {}",
                self.topology.worker_group(),
                listed(self.topology.worker_topics())
            )
        });
        let help = "help: create and update them with `topology apply`, once the workers run";
        let connectors = (!self.has_connectors).then(|| format!("the connectors, because {instead}\n    {help}"));
        login.into_iter().chain(connectors).collect()
    }

    /// What the operator must give the workers, which leave a reference in place if they cannot resolve it.
    pub(crate) fn warnings(self, addresses: (&str, &str)) -> Vec<String> {
        let variables = self.required_variables(addresses);
        let variables = (self.has_connectors && !self.are_deployed() && !variables.is_empty()).then(|| {
            format!(
                "the exported connectors read the variables {} of the workers\n    \
                 help: set them there, and configure the config provider `env`",
                listed(variables.iter().map(|name| name.escape_default().to_string()))
            )
        });
        let has_files =
            self.references(addresses).iter().any(|(provider, _)| provider == "file" || provider == "directory");
        let files = "the export does not include the files of `${file:...}` and `${directory:...}`\n    \
                     help: mount them into the Connect workers, or use `${env:NAME}`";
        self.secret_warnings()
            .into_iter()
            .chain(variables)
            .chain((has_files && self.are_deployed()).then(|| files.to_owned()))
            .collect()
    }

    /// The variables with which the console reaches the workers. `deployed` is their URL if the export deploys them.
    pub(crate) fn console_variables(self, deployed: Option<String>) -> Vec<Variable> {
        let (url, credentials) = match (deployed, &self.environment.connect.provider) {
            (Some(url), _) => return vec![Variable::text("CONNECT_URL", url)],
            (None, ConnectProvider::External { url, credentials }) => (url, credentials),
            (None, ConnectProvider::Local | ConnectProvider::Absent) => return Vec::new(),
        };
        let value = Value::plain(Template::new(&url.value, url.location), "connect-url");
        let mut variables = vec![Variable { name: "TOPOLOGY_CONNECT_URL".to_owned(), value }];
        if credentials.is_some() {
            variables.push(Variable::external("CONNECT_USERNAME", SecretScope::Connect, "username"));
            variables.push(Variable::external("CONNECT_PASSWORD", SecretScope::Connect, "password"));
        }
        variables.extend(login::connect(self.environment));
        variables
    }

    /// The declared URL of the workers, unless it has variables.
    pub(crate) fn url(self) -> Option<String> {
        let ConnectProvider::External { url, .. } = &self.environment.connect.provider else { return None };
        service::literal(&Template::new(&url.value, url.location))
    }
}

/// A reference to a variable of the workers.
pub(crate) fn reference(variable: &str) -> String {
    format!("${{env:{variable}}}")
}

pub(crate) fn unsupported(problem: String, help: &'static str) -> Error {
    Error::UnsupportedConnect { problem, help }
}
