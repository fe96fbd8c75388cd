//! Derives the variables and files with which a client authenticates, for every deployment format.
//!
//! The credentials in the manifest are for `topology` commands. The operator gives each deployed client credentials of
//! the same kind, so that each service can have its own principal.

use topology::internal::ir::{
    AuthVariable, AuthVariableKind, Cluster, Environment, Registry, SaslMechanism, Security, SecurityProtocol, Service,
    TokenSource, Topology,
};
use topology::name::PrincipalName;
use topology::template::Template;

use crate::connect::Workers;
use crate::deployment::Deployment;
use crate::service::{self, SecretScope, Value, Variable};
use crate::{Credentials, console};

/// A deployed program that connects to Kafka.
#[derive(Clone, Debug)]
pub(crate) struct Client<'t> {
    pub(crate) name: String,
    pub(crate) principal: PrincipalName,
    /// `None` for the console and the Connect workers.
    pub(crate) service: Option<&'t Service>,
    pub(crate) workers: Option<Workers<'t>>,
}

/// A file that a client reads in order to connect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LoginFile {
    /// The cluster, the registry or Kafka Connect.
    pub(crate) scope: SecretScope,
    pub(crate) kind: FileKind,
    /// The path in the manifest. `None` for a file that Strimzi provides.
    pub(crate) source: Option<Template>,
}

/// The content of a [`LoginFile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    Ca,
    Certificate,
    Key,
    Token,
}

impl<'t> Client<'t> {
    pub(crate) fn of(topology: &Topology, service: &'t Service) -> Self {
        Self {
            name: service.name.to_string(),
            principal: topology.principal(service),
            service: Some(service),
            workers: None,
        }
    }

    pub(crate) fn noun(&self) -> &'static str {
        self.service.map_or(if self.is_console() { "console" } else { "connect" }, Service::noun)
    }

    pub(crate) fn is_console(&self) -> bool {
        self.service.is_none() && self.workers.is_none()
    }

    /// The client's connection variables and settings, given the addresses of the brokers and of a local registry.
    pub(crate) fn variables(
        &self,
        topology: &Topology,
        environment: &Environment,
        addresses: (&str, &str),
    ) -> Vec<Variable> {
        match (self.service, self.workers) {
            (Some(service), _) => service::variables(topology, environment, service, addresses),
            (None, Some(workers)) => workers.variables(addresses),
            (None, None) => console::variables(topology, environment, addresses),
        }
    }
}

impl LoginFile {
    /// The name that Kubernetes and cert-manager give such a file.
    pub(crate) fn name(&self) -> &'static str {
        match self.kind {
            FileKind::Ca => "ca.crt",
            FileKind::Certificate => "tls.crt",
            FileKind::Key => "tls.key",
            FileKind::Token => "token",
        }
    }

    /// The file's volume, such as `kafka-tls`. A certificate and its key share one, so that they rotate together.
    pub(crate) fn volume(&self) -> String {
        let content = match self.kind {
            FileKind::Ca => "ca",
            FileKind::Certificate | FileKind::Key => "tls",
            FileKind::Token => "token",
        };
        let server = match self.scope {
            SecretScope::Cluster => "kafka",
            SecretScope::Connect => "connect",
            _ => "registry",
        };
        format!("{server}-{content}")
    }

    /// The name under which the operator provides the volume to a client, such as `billing-kafka-tls`.
    pub(crate) fn volume_for(&self, owner: Option<&str>) -> String {
        let owner = owner.filter(|_| self.scope == SecretScope::Cluster && self.kind != FileKind::Ca);
        owner.map_or_else(|| self.volume(), |owner| format!("{owner}-{}", self.volume()))
    }

    /// The file's directory in a container.
    pub(crate) fn directory(&self) -> String {
        format!("/etc/topology/{}", self.volume().trim_end_matches("-ca"))
    }

    /// The file's path in a container.
    pub(crate) fn path(&self) -> String {
        format!("{}/{}", self.directory(), self.name())
    }

    /// The path in the manifest, unless it has variables.
    pub(crate) fn literal_source(&self) -> Option<String> {
        service::literal(self.source.as_ref()?)
    }
}

impl Credentials {
    /// The client's name if it needs its own Kafka login because services have different principals; otherwise `None`.
    pub(crate) fn owner<'c>(self, topology: &Topology, client: &'c Client<'_>) -> Option<&'c str> {
        let differs = |service| topology.principal(service) != client.principal;
        (!self.shared_login && topology.access.is_some() && topology.deployed_services().any(differs))
            .then_some(client.name.as_str())
    }
}

/// The files that the variables refer to.
pub(crate) fn files(variables: &[Variable]) -> impl Iterator<Item = &LoginFile> {
    variables.iter().filter_map(|variable| if let Value::File(file) = &variable.value { Some(file) } else { None })
}

pub(crate) fn security(environment: &Environment) -> Option<&Security> {
    match &environment.cluster {
        Cluster::External(cluster) => Some(&cluster.security),
        Cluster::Embedded(_) | Cluster::Kafka(_) => None,
    }
}

/// The source of tokens for the brokers.
pub(crate) fn cluster_token(environment: &Environment) -> Option<&TokenSource> {
    environment.authentication.cluster.token.as_ref().map(|token| &token.value)
}

/// The source of tokens for the registry.
pub(crate) fn registry_token(environment: &Environment) -> Option<&TokenSource> {
    environment.authentication.registry.token.as_ref().map(|token| &token.value)
}

pub(crate) fn uses_iam(environment: &Environment) -> bool {
    matches!(cluster_token(environment), Some(TokenSource::AwsMskIam { .. }))
}

pub(crate) fn mechanism(mechanism: SaslMechanism) -> &'static str {
    match mechanism {
        SaslMechanism::Plain => "PLAIN",
        SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
        SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
    }
}

/// The variables for the brokers.
pub(crate) fn cluster(environment: &Environment, brokers: &str) -> Vec<Variable> {
    let value = Value::bootstrap_servers(brokers, environment);
    let mut variables = vec![Variable { name: service::BOOTSTRAP_SERVERS.to_owned(), value }];
    let Some(security) = security(environment) else { return variables };
    let protocol = match security.protocol {
        SecurityProtocol::Plaintext => return variables,
        SecurityProtocol::Ssl => "ssl",
        SecurityProtocol::SaslPlaintext => "sasl_plaintext",
        SecurityProtocol::SaslSsl => "sasl_ssl",
    };
    variables.push(Variable::text("SECURITY_PROTOCOL", protocol));
    if let Some(sasl) = &security.sasl {
        variables.push(Variable::text("SASL_MECHANISM", mechanism(sasl.mechanism)));
        variables.push(Variable::external("SASL_USERNAME", SecretScope::Cluster, "username"));
        variables.push(Variable::external("SASL_PASSWORD", SecretScope::Cluster, "password"));
    }
    let others = environment.authentication.cluster_variables().into_iter();
    variables.extend(others.map(|other| deployed(other, SecretScope::Cluster)));
    variables
}

/// The variables for the schema registry; `local` is the URL of the exported one.
pub(crate) fn registry(environment: &Environment, local: &str) -> Vec<Variable> {
    let (url, credentials) = match &environment.registry {
        Registry::Absent => return Vec::new(),
        Registry::Local => return vec![Variable::text("SCHEMA_REGISTRY_URL", local)],
        Registry::External { url, credentials } => (url, credentials),
    };
    let value = Value::plain(Template::new(&url.value, url.location), "schema-registry-url");
    let mut variables = vec![Variable { name: "TOPOLOGY_SCHEMA_REGISTRY_URL".to_owned(), value }];
    if credentials.is_some() {
        variables.push(Variable::external("SCHEMA_REGISTRY_USERNAME", SecretScope::Registry, "username"));
        variables.push(Variable::external("SCHEMA_REGISTRY_PASSWORD", SecretScope::Registry, "password"));
    }
    let others = environment.authentication.registry_variables().into_iter();
    variables.extend(others.map(|other| deployed(other, SecretScope::Registry)));
    variables
}

/// The certificates, tokens and headers for the REST API of Kafka Connect.
pub(crate) fn connect(environment: &Environment) -> Vec<Variable> {
    let renamed = |variable: AuthVariable| {
        let name = variable.name.replace("_SCHEMA_REGISTRY_", "_CONNECT_");
        deployed(AuthVariable { name, ..variable }, SecretScope::Connect)
    };
    environment.authentication.connect_variables().into_iter().map(renamed).collect()
}

/// Converts an authentication variable of the manifest into the variable of a deployed client.
fn deployed(AuthVariable { name, value, kind }: AuthVariable, scope: SecretScope) -> Variable {
    let long = name.trim_start_matches("TOPOLOGY_").to_lowercase().replace('_', "-");
    let key = long
        .trim_start_matches("schema-registry-")
        .trim_start_matches("connect-")
        .trim_start_matches("oauth-")
        .trim_start_matches("ssl-");
    let file = |kind| Value::File(LoginFile { scope, kind, source: Some(value.clone()) });
    let value = match (kind, key) {
        (AuthVariableKind::File, "ca-file") => file(FileKind::Ca),
        (AuthVariableKind::File, "cert-file") => file(FileKind::Certificate),
        (AuthVariableKind::File, "key-file") => file(FileKind::Key),
        (AuthVariableKind::File, _) => file(FileKind::Token),
        // A client id is provided per client like a user name, because it determines the principal.
        (AuthVariableKind::Secret, _) | (_, "client-id") => Value::External(scope, key.to_owned()),
        (AuthVariableKind::Plain, _) => Value::plain(value, &long),
    };
    Variable { name, value }
}

/// Warnings about authentication that the operator must set up, whatever the format.
pub(crate) fn notes(Deployment { topology, environment, credentials, .. }: Deployment<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    for token in [cluster_token(environment), registry_token(environment)] {
        if let Some(TokenSource::Command(words)) = token {
            notes.extend(words.first().map(|program| {
                format!(
                    "the export does not include the token command `{program}`\n    \
                     help: install it and its configuration wherever a service runs"
                )
            }));
        }
    }
    notes.dedup();
    let has_own = |service| credentials.owner(topology, &Client::of(topology, service)).is_some();
    let has_pool = environment.authentication.cluster.extensions.iter().any(|(name, _)| name == "identityPoolId");
    if has_pool && topology.deployed_services().any(has_own) {
        let note = "all services send the same `identityPoolId`, but `access` grants ACLs to different principals\n    \
                    help: set the `principal` of every service to that pool, or remove the extension";
        notes.push(note.to_owned());
    }
    notes
}

/// The warning that secured brokers will reject the exported registry container.
pub(crate) fn local_registry_note(topology: &Topology, environment: &Environment) -> Option<String> {
    let is_secured = security(environment).is_some_and(|security| security.protocol != SecurityProtocol::Plaintext);
    let note = "the exported schema registry connects without TLS and SASL, so the brokers will refuse it\n    \
                help: name an existing registry with `registry.url`";
    (is_secured && service::has_local_registry(topology, environment)).then(|| note.to_owned())
}
