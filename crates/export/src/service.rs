//! Derives what a service needs in any deployment: environment variables, its port and its maximum instance count.
//!
//! Secrets, and values that the manifest reads from environment variables, are only referenced. Each format decides
//! where the operator provides them.

use std::num::NonZeroU32;

use topology::internal::ir::{
    Cluster, Database, Environment, Port, Registry, Service, ServiceKind, SettingKind, Topology,
};
use topology::template::Template;

use crate::Credentials;
use crate::internal::client;
use crate::login::{self, LoginFile};

/// The default HTTP port of a service in its container.
const HTTP_PORT: u16 = 8080;

/// The state directory of a processor in its container.
pub(crate) const STATE: &str = "/var/lib/topology";
/// The registry image. There is no published image of `topology registry serve`.
pub(crate) const REGISTRY_IMAGE: &str = "confluentinc/cp-schema-registry:8.0.0";

/// The variable with the bootstrap servers.
pub(crate) const BOOTSTRAP_SERVERS: &str = "TOPOLOGY_BOOTSTRAP_SERVERS";
/// The variable with the CA certificates of the brokers.
pub(crate) const CA_FILE: &str = "TOPOLOGY_SSL_CA_FILE";

/// An environment variable of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) value: Value,
}

/// The value of a variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    /// A value from the manifest.
    Literal(String),
    /// A non-secret value that contains `${VARIABLE}`s, such as an address. The second field is its key in a Secret.
    Template(Template, String),
    /// The path of a file that the operator provides.
    File(LoginFile),
    /// A value that the operator provides, by scope and key.
    External(SecretScope, String),
}

/// What an external value belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SecretScope {
    /// The Kafka credentials.
    Cluster,
    /// The schema registry credentials.
    Registry,
    /// The credentials for the REST API of Kafka Connect.
    Connect,
    /// The token for `/state` and `/commands`.
    Http,
    /// The settings of one service, or the variables of the Connect workers.
    Service,
}

impl Value {
    /// The bootstrap servers, which may contain variables.
    pub(crate) fn bootstrap_servers(servers: &str, environment: &Environment) -> Self {
        Self::plain(Template::new(servers, environment.declared), "bootstrap-servers")
    }

    /// A value that is not secret.
    pub(crate) fn plain(template: Template, key: &str) -> Self {
        literal(&template).map_or_else(|| Self::Template(template, key.to_owned()), Self::Literal)
    }
}

/// The value of a template that has no variables.
pub(crate) fn literal(template: &Template) -> Option<String> {
    template.fill(|_| None).ok()
}

/// Renders a template, replacing each variable with `reference(name)`, such as another tool's syntax for it.
pub(crate) fn substituted(template: &Template, reference: impl Fn(&str) -> String) -> String {
    template.fill(|name| Some(reference(name))).expect("every variable has a replacement")
}

impl Variable {
    pub(crate) fn text(name: &str, value: impl Into<String>) -> Self {
        Self { name: format!("TOPOLOGY_{name}"), value: Value::Literal(value.into()) }
    }

    /// The variables for the state directory: `STATE_DIR`, and `STATE_FOLDER` for binaries of the first release.
    pub(crate) fn state_dir(path: &str) -> [Self; 2] {
        ["STATE_DIR", "STATE_FOLDER"].map(|name| Self::text(name, path))
    }

    pub(crate) fn external(name: &str, owner: SecretScope, key: &str) -> Self {
        Self { name: format!("TOPOLOGY_{name}"), value: Value::External(owner, key.to_owned()) }
    }
}

/// The connection variables and settings of a service. `registry` is used unless the manifest names an external one.
pub(crate) fn variables(
    topology: &Topology,
    environment: &Environment,
    service: &Service,
    (brokers, registry): (&str, &str),
) -> Vec<Variable> {
    let mut variables = login::cluster(environment, brokers);
    if has_schemas(topology) {
        variables.extend(login::registry(environment, registry));
    }
    let naming = topology.prefix_variables().into_iter().chain(topology.key_versions_variable());
    variables.extend(naming.map(|(name, text)| Variable { name: name.to_owned(), value: Value::Literal(text) }));
    for variable in topology.with_guests(service).flat_map(|member| settings(environment, member)) {
        // Services of one process may share a setting.
        if variables.iter().all(|known| known.name != variable.name) {
            variables.push(variable);
        }
    }
    if !service.is_generated() {
        let described = client::service_variables(topology, service).into_iter();
        variables.extend(described.map(|(name, text)| Variable { name, value: Value::Literal(text) }));
    }
    variables
}

impl Credentials {
    /// The token variable of a service that serves `/state` and `/commands`, or sends commands.
    pub(crate) fn http_token(self, topology: &Topology, service: &Service) -> Option<Variable> {
        let asks =
            topology.with_guests(service).any(|member| matches!(&member.kind, ServiceKind::Producer(producer) if topology.asked(producer).next().is_some()));
        let is_needed = !self.no_http_token && service.package_language().is_none() && (asks || has_state(service));
        is_needed.then(|| Variable::external("HTTP_TOKEN", SecretScope::Http, "token"))
    }
}

/// The variables for a service's settings. A setting that keeps its default gets no variable if the service is
/// generated, because the default is compiled in.
fn settings(environment: &Environment, service: &Service) -> Vec<Variable> {
    let known = |name: &str| {
        let is_meant = |setting: &&_| -> bool {
            let setting: &topology::internal::ir::EnvironmentSetting = setting;
            setting.service == service.name.as_str() && setting.setting == name
        };
        environment.settings.iter().find(is_meant)
    };
    let variable = |setting: &topology::internal::ir::Setting| {
        let name = setting.name.as_str();
        let variable = format!("SETTING_{}", name.to_uppercase());
        // A value without variable references can be exported literally.
        let text = known(name).and_then(|known| literal(&known.value));
        match (known(name), text) {
            (Some(known), Some(text)) if !known.is_secret(setting) => Some(Variable::text(&variable, text)),
            (None, _) if setting.default.is_some() && service.is_generated() => None,
            (None, _) if setting.default.is_some() && !setting.has_secret_default() => {
                setting.default.as_ref().map(|default| Variable::text(&variable, default))
            }
            _ => Some(Variable::external(&variable, SecretScope::Service, name)),
        }
    };
    service.settings.iter().filter_map(variable).collect()
}

/// Warnings about required non-secret settings without a value. A service treats an empty value as unset.
pub(crate) fn missing_settings(topology: &Topology, environment: &Environment) -> Vec<String> {
    let mut warnings = Vec::new();
    for service in topology.deployed_services().flat_map(|host| topology.with_guests(host)) {
        let required = service.settings.iter().filter(|setting| setting.default.is_none());
        for setting in required.filter(|setting| setting.kind != SettingKind::Secret) {
            let (owner, name) = (service.name.as_str(), setting.name.as_str());
            let known = environment.settings.iter().find(|known| known.service == owner && known.setting == name);
            if known.is_none_or(|known| literal(&known.value).is_some_and(|text| text.is_empty())) {
                warnings.push(format!(
                    "setting `{name}` of `{owner}` is required, and has no value in environment `{}`\n    \
                     help: set it under `services.{owner}.settings` of that environment, give it a `default`, or provide \
                     `TOPOLOGY_SETTING_{}` when you deploy",
                    environment.name,
                    name.to_uppercase()
                ));
            }
        }
    }
    warnings
}

/// The maximum useful number of instances: the largest partition count of the assigned topics. `None` for a producer.
pub(crate) fn max_instances(topology: &Topology, service: &Service) -> Option<NonZeroU32> {
    assigned_topics(topology, service).into_iter().map(|(_, partitions)| partitions).max()
}

/// The topics that are assigned to the service's group, with their partition counts. Retry topics are excluded, because
/// more instances do not shorten a backoff.
pub(crate) fn assigned_topics(topology: &Topology, service: &Service) -> Vec<(String, NonZeroU32)> {
    let mut topics: Vec<(String, NonZeroU32)> = Vec::new();
    for topic in service.reads_as_group() {
        let topic = &topology[topic.value];
        if !topics.iter().any(|(name, _)| name == topic.name.as_str()) {
            topics.push((topic.name.to_string(), topic.partitions.value));
        }
    }
    let own = topology.flow_topics(service).into_iter().filter(|topic| !topic.role.is_changelog());
    topics.extend(own.map(|topic| (topic.name.to_string(), topic.partitions)));
    topics
}

/// The path of the readiness endpoint: `/ready`, or for a service with `command` the declared path, if any.
pub(crate) fn ready_path(service: &Service) -> Option<&str> {
    service.command().map_or(Some("/ready"), |command| command.ready.as_deref())
}

pub(crate) fn has_state(service: &Service) -> bool {
    service.processor().is_some_and(topology::internal::ir::Processor::has_state)
}

/// Whether a service has state stores or global tables in `TOPOLOGY_STATE_DIR`.
pub(crate) fn has_state_dir(service: &Service) -> bool {
    service.processor().is_some_and(|processor| processor.has_state() || processor.has_globals_on_disk())
}

/// Whether a service has an `SQLite` outbox. Unlike a state store, its file cannot be restored from Kafka.
pub(crate) fn has_sqlite(service: &Service) -> bool {
    matches!(&service.kind, ServiceKind::Producer(producer) if producer.outbox == Some(Database::Sqlite))
}

/// Whether a service writes files that should survive a restart.
pub(crate) fn has_volume(service: &Service) -> bool {
    has_state_dir(service) || has_sqlite(service)
}

/// The named ports of a service's container: the declared ones, and the port of `TOPOLOGY_HTTP_LISTEN`.
pub(crate) fn ports(service: &Service) -> Vec<(&str, u16)> {
    let declared = &service.workload.ports;
    let mut ports: Vec<_> = declared.iter().map(|(name, port)| (name.as_str(), port.value.number)).collect();
    if ready_path(service).is_some() && !declared.contains_key(Port::HTTP) {
        let free = (HTTP_PORT..=u16::MAX).find(|number| ports.iter().all(|(_, taken)| taken != number));
        ports.extend(free.map(|number| (Port::HTTP, number)));
    }
    ports
}

/// The port of `TOPOLOGY_HTTP_LISTEN` in a service's container, if it has one.
pub(crate) fn http_port(service: &Service) -> Option<u16> {
    ports(service).into_iter().find(|(name, _)| *name == Port::HTTP).map(|(_, number)| number)
}

/// The variables for the HTTP port and the state of a service in a container.
pub(crate) fn container_variables(service: &Service) -> Vec<Variable> {
    let listen = http_port(service).map(|port| Variable::text("HTTP_LISTEN", format!("0.0.0.0:{port}")));
    let state = has_state(service).then(|| Variable::text("HTTP_STATE", "on"));
    let directory = has_state_dir(service).then(|| Variable::state_dir(STATE));
    listen.into_iter().chain(state).chain(directory.into_iter().flatten()).chain(auto_migration(service)).collect()
}

/// The variable with which a rollout migrates a stateful processor. Earlier releases ignore it.
pub(crate) fn auto_migration(service: &Service) -> Option<Variable> {
    (has_state(service) && !service.is_aggregate()).then(|| Variable::text("AUTO_MIGRATE", "on"))
}

/// Whether the export includes a schema registry.
pub(crate) fn has_local_registry(topology: &Topology, environment: &Environment) -> bool {
    matches!(environment.registry, Registry::Local) && has_schemas(topology)
}

/// `wanted`, with a suffix if a service already has that name.
pub(crate) fn free_name(topology: &Topology, wanted: &str) -> String {
    let mut name = wanted.to_owned();
    while topology.services.iter().any(|service| service.name.as_str() == name) {
        name += "-server";
    }
    name
}

/// Whether any topic has records with schemas.
pub(crate) fn has_schemas(topology: &Topology) -> bool {
    !topology.subjects().is_empty() || !topology.external_subjects().is_empty()
}

/// The number of brokers. An external cluster that declares none is assumed to have three.
pub(crate) fn brokers(cluster: &Cluster) -> u32 {
    match cluster {
        Cluster::Embedded(cluster) => cluster.brokers.value.get(),
        Cluster::Kafka(cluster) => cluster.brokers.value.get(),
        Cluster::External(cluster) => cluster.brokers.as_ref().map_or(3, |brokers| brokers.value.get()),
    }
}

/// The number of controllers for a cluster: odd, so that there is a majority.
pub(crate) fn controllers(brokers: u32) -> u32 {
    if brokers < 3 { 1 } else { 3 }
}
