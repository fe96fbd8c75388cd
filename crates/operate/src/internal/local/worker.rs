//! Builds the process specification of the Kafka Connect worker.
//!
//! A worker leaves a reference that it cannot resolve in the value, and reports nothing. This module refuses such references.

use std::collections::{BTreeMap, BTreeSet};

use launch::distribution::Lookup;
use launch::kafka::connect::{self as local, Artifact, WorkerSpec};
use launch::ports::{CONNECT_PORT, PortRequest};
use launch::proc::identity::RunId;
use launch::{Kind, ProcessSpec};
use topology::Topology;
use topology::ir::{ConfigPart, ConfigText, Connect, ConnectProvider, Environment, MavenArtifact, Plugin};

use crate::failure::Failure;
use crate::internal::connect::lookup;
use crate::internal::local::{Endpoints, running};
use crate::internal::project::Project;
use crate::local::failed;

/// The name of the process, and the label of its port.
pub const PROCESS: &str = Connect::PROCESS;

/// The worker that `up` starts for an environment.
#[derive(Clone, Copy, Debug)]
pub struct LocalWorker<'a> {
    project: &'a Project,
    topology: &'a Topology,
    environment: &'a Environment,
}

/// A `${provider:key}` in a configuration.
struct Reference<'a> {
    /// The connector or the worker that has it, for messages.
    owner: String,
    provider: &'a str,
    key: &'a str,
}

/// The URL of the worker of the running `up`, if it runs this environment and has a worker.
pub fn url(project: &Project, environment: &Environment) -> Option<String> {
    let state = running::state(project).ok()??;
    let is_running = state.environment == environment.name.as_str();
    let worker = state.processes.get(PROCESS).filter(|record| is_running && record.kind == Kind::Connect)?;
    Some(format!("http://127.0.0.1:{}", worker.ports.first()?.number))
}

impl<'a> LocalWorker<'a> {
    /// `None` if the environment has no connectors, or its workers run elsewhere.
    pub fn of(project: &'a Project, topology: &'a Topology, environment: &'a Environment) -> Option<Self> {
        let is_local = matches!(environment.connect.provider, ConnectProvider::Local);
        (is_local && topology.existing_connectors().next().is_some()).then_some(Self { project, topology, environment })
    }

    /// Requests the default port.
    pub fn port_request(self) -> PortRequest {
        PortRequest::preferred(PROCESS, CONNECT_PORT)
    }

    /// Fails if a variable of a connector is not set, or the worker could not resolve a reference.
    pub fn check(self) -> Result<(), Failure> {
        let declared = self.environment.connect.config.get("config.providers");
        let declared = declared.map_or("", |names| names.value.value.written());
        let is_known = |name: &str| local::has_provider(name) || declared.split(',').any(|own| own.trim() == name);
        if let Some(Reference { owner, provider, .. }) = self.references().find(|found| !is_known(found.provider)) {
            return Err(Failure::findings(format!(
                "{owner} uses config provider `{provider}`, which the worker lacks"
            ))
            .help(
                "use `env`, `file` or `directory` in this environment, or add the provider to `config.providers` \
                     under `connect.config`; for a literal `${`, write `$${`",
            ));
        }
        let is_set = |name: &str| {
            [ConfigText::BOOTSTRAP_SERVERS, ConfigText::REGISTRY_URL].contains(&name) || lookup(name).is_some()
        };
        for connector in self.topology.existing_connectors() {
            let mut names = connector.config.values().flat_map(|entry| entry.value.value.variables());
            if let Some(name) = names.find(|name| !is_set(name)) {
                return Err(unset(&format!("connector `{}`", connector.name), name));
            }
        }
        self.variables().map(drop)
    }

    /// Fails if a connector refers to a variable that the running worker was not started with.
    pub fn check_running(self) -> Result<(), Failure> {
        if url(self.project, self.environment).is_none()
            || self.environment.connect.config.contains_key(local::ALLOWED_VARIABLES)
        {
            return Ok(());
        }
        let folder = running::folder(self.project).environment(self.environment.name.as_str());
        let names: BTreeSet<&str> = self.variable_references().map(|reference| reference.key).collect();
        match names.into_iter().find(|name| !local::has_variable(&folder, name)) {
            Some(name) => {
                Err(Failure::environment(format!("the running Connect worker cannot resolve `${{env:{name}}}`"))
                    .help("run `topology up`, which restarts the worker with the variable and applies the manifest"))
            }
            None => Ok(()),
        }
    }

    /// Installs Apache Kafka and the plugins, and specifies the process, which starts after those in `depends_on`.
    pub async fn process(
        self,
        (endpoints, depends_on): (&Endpoints, Vec<String>),
        port: u16,
        run: &RunId,
        progress: launch::Progress<'_>,
    ) -> Result<ProcessSpec, Failure> {
        let cannot = |error: launch::Error| failed("the Connect worker could not be prepared", &error);
        let version = self.environment.connect.version.as_ref();
        let spec = WorkerSpec {
            name: PROCESS.to_owned(),
            version: version
                .map_or(local::DEFAULT_VERSION, |version| version.value.as_str())
                .parse()
                .map_err(cannot)?,
            bootstrap_servers: endpoints.bootstrap_servers.join(","),
            port,
            group: self.topology.worker_group(),
            topics: self.topology.worker_topics(),
            plugins: self.topology.plugins().into_iter().map(plugin).collect(),
            config: self.config(endpoints)?,
            variables: self.variables()?,
        };
        let folder = running::folder(self.project).environment(self.environment.name.as_str());
        let process = local::prepare(&spec, (&folder, &Lookup::from_environment()), run, progress).await;
        Ok(ProcessSpec { depends_on, ..process.map_err(cannot)? })
    }

    /// The properties that the connectors need, and those of the environment with their variables replaced.
    fn config(self, endpoints: &Endpoints) -> Result<BTreeMap<String, String>, Failure> {
        let value_of = |name: &str| match name {
            ConfigText::BOOTSTRAP_SERVERS => Some(endpoints.bootstrap_servers.join(",")),
            ConfigText::REGISTRY_URL => endpoints.registry_url.clone(),
            _ => lookup(name),
        };
        let entries = self.environment.connect.config.iter().map(|(key, entry)| {
            let value = entry.value.value.fill(value_of);
            Ok((key.clone(), value.map_err(|missing| unset(&format!("`{key}` of the Connect worker"), &missing.name))?))
        });
        let exactly_once = ("exactly.once.source.support".to_owned(), "enabled".to_owned());
        let derived = self.topology.has_transactional_sources().then_some(Ok(exactly_once));
        derived.into_iter().chain(entries).collect()
    }

    /// The value of each variable that a `${env:NAME}` refers to.
    fn variables(self) -> Result<BTreeMap<String, String>, Failure> {
        let entry = |Reference { owner, key, .. }: Reference<'a>| {
            Ok((key.to_owned(), lookup(key).ok_or_else(|| unset(&owner, key))?))
        };
        self.variable_references().map(entry).collect()
    }

    fn variable_references(self) -> impl Iterator<Item = Reference<'a>> {
        self.references().filter(|reference| reference.provider == "env")
    }

    fn references(self) -> impl Iterator<Item = Reference<'a>> {
        let connectors = self.topology.existing_connectors();
        let configs = connectors.map(|connector| (format!("connector `{}`", connector.name), &connector.config));
        let configs = configs.chain([("the Connect worker".to_owned(), &self.environment.connect.config)]);
        configs.flat_map(|(owner, config)| {
            config.values().flat_map(|entry| entry.value.value.parts()).filter_map(move |part| {
                let ConfigPart::Reference(text) = part else { return None };
                let inner = text.strip_prefix("${")?.strip_suffix('}')?;
                let (provider, key) = (inner.split(':').next()?, inner.rsplit(':').next()?);
                Some(Reference { owner: owner.clone(), provider, key })
            })
        })
    }
}

fn plugin(plugin: &Plugin) -> local::Plugin {
    match plugin.clone() {
        Plugin::Maven(MavenArtifact { group, artifact, version, extension, classifier }) => {
            local::Plugin::Maven(Artifact { group, artifact, version, extension, classifier })
        }
        Plugin::Path(path) => local::Plugin::Path(path.into()),
    }
}

fn unset(owner: &str, variable: &str) -> Failure {
    Failure::usage(format!("{owner} needs the environment variable `{variable}`, which is not set"))
        .help(format!("export `{variable}` before running `topology up`"))
}
