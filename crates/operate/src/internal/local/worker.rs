//! Builds the process specification of the Kafka Connect worker.
//!
//! A worker leaves a reference that it cannot resolve in the value, and reports nothing. This module refuses such references.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use launch::ProcessSpec;
use launch::distribution::Lookup;
use launch::kafka::connect::{self as local, Artifact, WorkerSpec};
use launch::ports::{CONNECT_PORT, PortRequest};
use launch::proc::identity::RunId;
use topology::internal::ir::{
    ConfigReference, ConfigText, Connect, ConnectProvider, Connector, Environment, MavenArtifact, Plugin, Topology,
};
use worktree::Files;

use crate::failure::Failure;
use crate::internal::connect::lookup;
use crate::internal::local::{Endpoints, running};
use crate::internal::project::Project;
use crate::operations::processes::failed;

/// The name of the process, and the label of its port.
pub const PROCESS: &str = Connect::PROCESS;

/// The worker that `up` starts for an environment.
#[derive(Clone, Copy, Debug)]
pub struct LocalWorker<'a> {
    project: &'a Project,
    topology: &'a Topology,
    environment: &'a Environment,
}

/// A reference, after the connector or the worker that has it as messages name them.
type Reference<'a> = (String, ConfigReference<'a>);

/// The URL of the worker of the running `up`, if it runs this environment and has a worker.
pub fn url(project: &Project, environment: &Environment) -> Option<String> {
    let state = running::state(project).ok()??;
    let is_running = state.environment == environment.name.as_str();
    let worker = state.processes.get(PROCESS).filter(|record| is_running && record.is_connect_worker())?;
    Some(format!("http://127.0.0.1:{}", worker.ports.first()?.number))
}

impl<'a> LocalWorker<'a> {
    /// `None` if the workers of the environment run elsewhere, or if it has no connectors and no removed one is left.
    pub fn of(project: &'a Project, topology: &'a Topology, environment: &'a Environment) -> Option<Self> {
        let worker = Self { project, topology, environment };
        let is_local = matches!(environment.connect.provider, ConnectProvider::Local);
        let is_name_free = || topology.services.iter().all(|service| service.name.as_str() != PROCESS);
        (is_local && (worker.has_connectors() || (worker.marker().exists() && is_name_free()))).then_some(worker)
    }

    fn has_connectors(self) -> bool {
        self.topology.existing_connectors().next().is_some()
    }

    /// The file that exists while the cluster may store a connector of this worker.
    fn marker(self) -> PathBuf {
        running::folder(self.project).environment(self.environment.name.as_str()).connect().join("in-use")
    }

    /// Makes every later `up` start the worker until [`Self::release_if_empty`], because only a worker can delete a connector.
    pub fn mark_in_use(self) -> Result<(), Failure> {
        Files::NAMED.replace(self.marker(), "").map_err(|error| self.marker_failure("write", &error))
    }

    /// Ends the use of the worker if no connector is declared. The removed ones must have been deleted.
    pub fn release_if_empty(self) -> Result<(), Failure> {
        if self.has_connectors() {
            return Ok(());
        }
        Files::NAMED.remove_file(self.marker()).map_err(|error| self.marker_failure("delete", &error))
    }

    fn marker_failure(self, action: &str, error: &std::io::Error) -> Failure {
        Failure::environment(format!("cannot {action} `{}`", self.marker().display())).because(error)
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
        if let Some((owner, ConfigReference { provider, .. })) =
            self.references().find(|(_, it)| !is_known(it.provider))
        {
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
        self.variables()?;
        self.check_files()
    }

    /// Fails if the running worker could not resolve a reference, such as one to a variable that it was not started with.
    pub fn check_running(self) -> Result<(), Failure> {
        if url(self.project, self.environment).is_none() {
            return Ok(());
        }
        let folder = running::folder(self.project).environment(self.environment.name.as_str());
        let is_limited = !self.environment.connect.config.contains_key(local::ALLOWED_VARIABLES);
        let mut names = self.variable_references().map(|(_, reference)| reference.key);
        match names.find(|name| is_limited && !local::has_variable(&folder, name)) {
            Some(name) => {
                Err(Failure::environment(format!("the running Connect worker cannot resolve `${{env:{name}}}`"))
                    .help("run `topology up`, which restarts the worker with the variable and applies the manifest"))
            }
            None => self.check_files(),
        }
    }

    /// Fails if Kafka's provider `file` or `directory` would not find a key. A plan cannot tell that for a password.
    fn check_files(self) -> Result<(), Failure> {
        for (owner, ConfigReference { provider, path, key }) in self.references() {
            let is_custom = self.environment.connect.config.contains_key(&format!("config.providers.{provider}.class"));
            let place = self.project.root.join(path);
            let (is_found, help) = match provider {
                "file" => (has_property(&place, key), format!("add a line `{key}=VALUE` to the file `{path}`")),
                "directory" => {
                    (place.join(key).is_file(), format!("create the file `{key}` in the directory `{path}`"))
                }
                _ => continue,
            };
            if !is_found && !is_custom {
                let problem =
                    format!("{owner} refers to `${{{provider}:{path}:{key}}}`, which the worker would not find");
                return Err(Failure::usage(problem).help(format!("{help}; a relative path starts at the manifest")));
            }
        }
        Ok(())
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

    /// The value of each variable that a `${env:NAME}` refers to, and the time zone if a sink depends on it.
    fn variables(self) -> Result<BTreeMap<String, String>, Failure> {
        let entry = |(owner, ConfigReference { key, .. }): Reference<'a>| {
            Ok((key.to_owned(), lookup(key).ok_or_else(|| unset(&owner, key))?))
        };
        let needs_utc = self.topology.existing_connectors().any(Connector::needs_utc);
        let time_zone = needs_utc.then(|| Ok(("TZ".to_owned(), "UTC".to_owned())));
        time_zone.into_iter().chain(self.variable_references().map(entry)).collect()
    }

    fn variable_references(self) -> impl Iterator<Item = Reference<'a>> {
        self.references().filter(|(_, reference)| reference.provider == "env")
    }

    fn references(self) -> impl Iterator<Item = Reference<'a>> {
        let connectors = self.topology.existing_connectors();
        let configs = connectors.map(|connector| (format!("connector `{}`", connector.name), &connector.config));
        let configs = configs.chain([("the Connect worker".to_owned(), &self.environment.connect.config)]);
        configs.flat_map(|(owner, config)| {
            let references = config.values().flat_map(|entry| entry.value.value.references());
            references.map(move |reference| (owner.clone(), reference))
        })
    }
}

/// Whether a Java properties file can be read, and has a key.
fn has_property(file: &Path, key: &str) -> bool {
    let text = Files::NAMED.read_text(file).unwrap_or_default().replace("\\\n", "").replace('\\', "");
    let mut rests = text.lines().filter_map(|line| line.trim_start().strip_prefix(key));
    rests.any(|rest| rest.is_empty() || rest.starts_with(['=', ':', ' ', '\t']))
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
