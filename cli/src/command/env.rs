//! `env`: prints the Kafka client settings of a service, for the selected or the running environment.

use std::collections::BTreeMap;
use std::path::Path;

use export::internal::client::{ClientSettings, Role};
use operate::internal::connect::lookup;
use operate::internal::local::{Endpoints, running};
use provision::connection::{self, Url};
use topology::internal::ir::{AuthVariable, AuthVariableKind, Cluster, Environment, Registry, Service, Topology};

use crate::args::{ClientKind, EnvArgs, EnvFormat};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::terminal::Terminal;

pub(crate) fn run(args: &EnvArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let state = running::state(&project)?;
    let mut global = scope.global.clone();
    global.env = global.env.or_else(|| state.as_ref().map(|state| state.environment.clone()));
    let environment = global.environment(topology)?;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    operate::internal::context::require_in_environment(topology, &args.service)?;
    let service = service(topology, &args.service)?;
    let role = role(args, service)?;
    let state = state.filter(|state| state.environment == environment.name.as_str());
    let running = state.and_then(|state| Endpoints::from_record(&state.endpoints));
    let (bootstrap_servers, registry_url) = addresses(environment, running.as_ref())?;
    let (bootstrap_servers, registry_url) = (bootstrap_servers.as_str(), registry_url.as_deref());
    warn_of_override("TOPOLOGY_BOOTSTRAP_SERVERS", Some(bootstrap_servers), scope.terminal);
    warn_of_override("TOPOLOGY_SCHEMA_REGISTRY_URL", registry_url, scope.terminal);
    let authentication = &authentication(environment, &project.root, args.format)?;
    let settings =
        ClientSettings { topology, environment, service, bootstrap_servers, registry_url, authentication, role };
    scope.terminal.result(&match args.format {
        EnvFormat::Librdkafka => settings.librdkafka(),
        EnvFormat::Java => settings.java(),
        EnvFormat::Dotenv => settings.dotenv(),
        EnvFormat::Json => settings.json(),
    });
    Ok(ExitStatus::Clean)
}

fn service<'t>(topology: &'t Topology, name: &str) -> Result<&'t Service, Failure> {
    topology.services.iter().find(|service| service.name.as_str() == name).ok_or_else(|| {
        let names: Vec<&str> = topology.services.iter().map(|service| service.name.as_str()).collect();
        let failure = Failure::usage(format!("the manifest has no service `{name}`"));
        if names.is_empty() { failure } else { failure.help(format!("choose one of: {}", names.join(", "))) }
    })
}

fn role(args: &EnvArgs, service: &Service) -> Result<Option<Role>, Failure> {
    let (role, verb) = match args.client {
        None => return Ok(None),
        Some(ClientKind::Producer) => (Role::Producer, "writes"),
        Some(ClientKind::Consumer) => (Role::Consumer, "reads"),
    };
    if args.format == EnvFormat::Dotenv {
        return Err(Failure::usage("the dotenv format always has the settings of all clients").help("omit `--client`"));
    }
    if !export::internal::client::needs_client(role, service) {
        return Err(Failure::usage(format!("`{}` {verb} no topics", service.name)).help("omit `--client`"));
    }
    Ok(Some(role))
}

/// The bootstrap servers and the registry URL. Those that `up` provides are known only while it runs.
fn addresses(environment: &Environment, running: Option<&Endpoints>) -> Result<(String, Option<String>), Failure> {
    let running = || {
        running.ok_or_else(|| {
            Failure::environment(format!(
                "environment `{}` is not running, so its addresses are not known",
                environment.name
            ))
            .help("start it with `topology up --detach --wait`, or select another one with `--env`")
        })
    };
    let servers = match &environment.cluster {
        Cluster::External(cluster) => connection::bootstrap_servers(cluster, lookup)?.join(","),
        Cluster::Embedded(_) | Cluster::Kafka(_) => running()?.bootstrap_servers.join(","),
    };
    let registry = match &environment.registry {
        Registry::External { url, .. } => Some(connection::filled_url(url, lookup)?),
        Registry::Local => running()?.registry_url.as_ref().map(Url::from),
        Registry::Absent => None,
    };
    if registry.as_ref().is_some_and(|url| url.reveal_login().is_some()) {
        return Err(Failure::usage("the URL of the schema registry contains credentials, which are never printed")
            .help("move them to `registry.username` and `registry.password`"));
    }
    Ok((servers, registry.map(|url| url.to_string())))
}

/// The values of the authentication variables that may be printed.
fn authentication(
    environment: &Environment,
    root: &Path,
    format: EnvFormat,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut variables = environment.authentication.variables();
    if let Some(headers) = environment.authentication.redacted_headers() {
        variables.retain(|variable| variable.name != headers.name);
        // A client would send the placeholder of a dotenv file. The other formats list such headers in notes.
        variables.extend((format != EnvFormat::Dotenv).then_some(headers));
    }
    variables.retain(|variable| variable.kind != AuthVariableKind::Secret || variable.is_partly_secret());
    let mut values = BTreeMap::new();
    for AuthVariable { name, value, kind } in variables {
        let text = value.fill(lookup).map_err(|missing| {
            Failure::usage(missing.to_string())
                .help(format!("set it: environment `{}` uses it for {name}", environment.name))
        })?;
        let masked = topology::mask_passwords(&text);
        if kind == AuthVariableKind::File {
            values.insert(name, root.join(text).display().to_string());
        } else if masked == text || format != EnvFormat::Dotenv {
            values.insert(name, masked);
        }
    }
    Ok(values)
}

/// Warns if a variable overrides an address. Other commands use these variables, but `env` prints their values, so it
/// must not read them.
fn warn_of_override(variable: &str, printed: Option<&str>, terminal: Terminal) {
    if lookup(variable).is_some_and(|value| !value.is_empty() && Some(value.as_str()) != printed) {
        terminal
            .report(&format!("warning: {variable} is set to another address; `env` prints that of the environment"));
    }
}
