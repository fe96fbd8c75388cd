//! Selects the cluster and the schema registry that a command connects to.

use std::path::Path;

use provision::Connection;
use provision::connection::{RegistryEndpoint, Timeouts, Url, bootstrap_servers, filled_url, registry_url};
use provision::internal::hosted_on;
use provision::registry::Client;
use topology::internal::ir::{Cluster, Environment, Registry, Topology};

use crate::failure::Failure;
use crate::internal::local::{Endpoints, running, worker};
use crate::internal::project::Project;

/// The addresses that replace those of an environment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Overrides<'a> {
    pub bootstrap_servers: Option<&'a str>,
    pub registry_url: Option<&'a Url>,
}

/// The addresses of the selected environment; empty if it is local and not running.
#[derive(Debug, Default)]
pub struct Declared {
    pub bootstrap_servers: Vec<String>,
    pub registry_url: Option<String>,
}

/// The environment's own addresses. An address with an unset variable is left unexpanded, so it matches no override.
pub fn declared(project: &Project, environment: &Environment) -> Declared {
    let Cluster::External(cluster) = &environment.cluster else {
        let running = running_endpoints(project, environment);
        let declared =
            |own: Endpoints| Declared { bootstrap_servers: own.bootstrap_servers, registry_url: own.registry_url };
        return running.map_or_default(declared);
    };
    let registry_url = match &environment.registry {
        Registry::External { url, .. } => Some(registry_url(url, lookup).unwrap_or_else(|_| url.value.clone())),
        Registry::Local | Registry::Absent => None,
    };
    let servers = bootstrap_servers(cluster, lookup).unwrap_or_else(|_| cluster.bootstrap_servers.value.clone());
    Declared { bootstrap_servers: servers, registry_url }
}

/// The connection for a command. Overrides take precedence; a local environment uses the addresses of the running `up`.
pub fn connection(
    project: &Project,
    environment: &Environment,
    overrides: Overrides<'_>,
) -> Result<Connection, Failure> {
    let mut connection = match (&environment.cluster, overrides.bootstrap_servers) {
        (Cluster::External(cluster), _) => {
            // If the registry URL is overridden, the variables in the manifest's URL need not be set.
            let registry = if overrides.registry_url.is_some() { &Registry::Absent } else { &environment.registry };
            match overrides.bootstrap_servers {
                Some(servers) => Connection::external_at(split(servers), cluster, registry, lookup)?,
                None => Connection::external(cluster, registry, lookup)?,
            }
            .with_authentication(&environment.authentication, &project.root, lookup)?
        }
        (Cluster::Embedded(_) | Cluster::Kafka(_), Some(servers)) => Connection::local(split(servers), None),
        (Cluster::Embedded(_) | Cluster::Kafka(_), None) => {
            local_with_login(environment, &running_endpoints(project, environment)?)
        }
    };
    if let Some(url) = overrides.registry_url {
        connection = connection.with_registry_at(url.clone(), lookup)?;
    }
    Ok(with_workers(with_profile(connection, environment), project, environment))
}

/// Applies the limits of the environment's platform, unless its registry is one that `up` runs.
fn with_profile(connection: Connection, environment: &Environment) -> Connection {
    match &environment.profile {
        Some(profile) if !matches!(environment.registry, Registry::Local) => hosted_on(connection, profile.value),
        _ => connection,
    }
}

/// Adds the Connect cluster of the environment, which may be the worker that `up` runs.
pub fn with_workers(connection: Connection, project: &Project, environment: &Environment) -> Connection {
    let Some(topology) = &project.topology else { return connection };
    let local_url = worker::url(project, environment);
    provision::internal::with_connect(
        connection,
        (topology, environment),
        (&project.root, local_url.as_deref()),
        lookup,
    )
}

/// The connection to a cluster that the command line names, without a manifest.
pub fn named(servers: &str, registry_url: Option<&Url>) -> Result<Connection, Failure> {
    let connection = Connection::from_variables(split(servers), lookup)?;
    match registry_url {
        Some(url) => Ok(connection.with_registry_at(url.clone(), lookup)?),
        None => Ok(connection),
    }
}

/// A client for the registry of the environment, or of the running `up`.
pub fn registry(project: &Project, environment: &Environment) -> Result<Client, Failure> {
    // No broker is contacted, so the environment variables in the bootstrap servers need not be set.
    let bootstrap_servers = matches!(environment.cluster, Cluster::External(_)).then_some("");
    let overrides = Overrides { bootstrap_servers, registry_url: None };
    let connection = connection(project, environment, overrides)?;
    let endpoint = connection.registry.as_ref().ok_or_else(|| {
        Failure::usage(format!("environment `{}` has no schema registry", environment.name))
            .help("pass `--registry-url`")
    })?;
    Client::of(endpoint, &connection).map_err(Failure::from)
}

/// A client for the registry at a URL, with the credentials of the process environment. If an environment of
/// `topology` has this registry, its profile applies.
pub fn registry_at(
    url: &Url,
    ca_file: Option<&Path>,
    timeouts: Timeouts,
    topology: Option<&Topology>,
) -> Result<Client, Failure> {
    let flag = |name: &str| ca_file.filter(|_| name.ends_with("_SSL_CA_FILE")).map(|file| file.display().to_string());
    let connection = Connection::local(Vec::new(), None).with_timeouts(timeouts);
    let connection = connection.with_registry_at(url.clone(), |name| flag(name).or_else(|| lookup(name)))?;
    let endpoint = connection.registry.clone().expect("the registry was just set");
    let has_registry = |environment: &&Environment| {
        let Registry::External { url, .. } = &environment.registry else { return false };
        filled_url(url, lookup).is_ok_and(|url| url.address().trim_end_matches('/') == endpoint.url)
    };
    let environments = topology.into_iter().flat_map(|topology| &topology.environments);
    Ok(Client::of(&endpoint, &environments.filter(has_registry).fold(connection, with_profile))?)
}

/// The connection to the cluster that `up` runs.
pub fn local(endpoints: &Endpoints) -> Connection {
    Connection::local(endpoints.bootstrap_servers.clone(), endpoints.registry_url.clone())
}

/// Like [`local`], with the login of an external registry, which the state of `up` does not record.
pub fn local_with_login(environment: &Environment, endpoints: &Endpoints) -> Connection {
    // Missing login variables are not an error: this command may run in a different shell from `up`, and the registry
    // may not require a login.
    match RegistryEndpoint::fill(&environment.registry, &lookup) {
        Ok(Some(registry))
            if endpoints.registry_url.as_ref().is_some_and(|url| url.trim_end_matches('/') == registry.url) =>
        {
            local(endpoints).with_registry(registry)
        }
        _ => local(endpoints),
    }
}

/// The connection to an external cluster. It uses the local registry if `up` started one.
pub fn external(
    project: &Project,
    environment: &Environment,
    endpoints: &Endpoints,
) -> Result<Option<Connection>, Failure> {
    let Cluster::External(cluster) = &environment.cluster else {
        return Ok(None);
    };
    let connection = Connection::external(cluster, &environment.registry, lookup)?.with_authentication(
        &environment.authentication,
        &project.root,
        lookup,
    )?;
    Ok(Some(match (&environment.registry, &endpoints.registry_url) {
        (Registry::Local, Some(url)) => connection.with_registry(RegistryEndpoint::new(url, None)),
        _ => with_profile(connection, environment),
    }))
}

fn running_endpoints(project: &Project, environment: &Environment) -> Result<Endpoints, Failure> {
    let name = environment.name.as_str();
    let missing = || {
        Failure::environment(format!("environment `{name}` is not running"))
            .help("start it with `topology up`, or select a cluster with `--bootstrap-servers` and `--registry-url`")
    };
    let state = running::state(project)?.ok_or_else(missing)?;
    if state.environment != name {
        let running = &state.environment;
        return Err(Failure::environment(format!("environment `{name}` is not running, but `{running}` is")).help(
            format!("add `--env {running}`, or select a cluster with `--bootstrap-servers` and `--registry-url`"),
        ));
    }
    Endpoints::from_record(&state.endpoints).ok_or_else(missing)
}

fn split(servers: &str) -> Vec<String> {
    servers.split(',').map(|server| server.trim().to_owned()).filter(|server| !server.is_empty()).collect()
}

/// The value of an environment variable.
pub fn lookup(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
