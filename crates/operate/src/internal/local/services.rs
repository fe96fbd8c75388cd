//! Builds the process specifications of the services that `up` runs.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use launch::supervisor::{Port, Probe, Restart};
use launch::{Kind, ProcessSpec};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Command, Environment, EnvironmentSetting, Service, ServiceKind, Topology};
use topology::name::ServiceName;

use crate::failure::Failure;
use crate::internal::connect;
use crate::internal::local::schemas::SchemaDigests;
use crate::internal::local::{Endpoints, commands, running};
use crate::internal::project::Project;
use crate::operations::program::service_variables;
use crate::operations::settings::require_values;

/// One process of a service: `billing`, or `billing-2` if there are several instances.
#[derive(Clone, Debug)]
pub struct Instance {
    /// The process's name.
    pub name: String,
    pub service: ServiceName,
    program: Program,
    number: u32,
    role: Role,
    has_metrics: bool,
    /// Whether its runtime serves the probes by itself, once the program starts a service.
    may_listen: bool,
    /// A digest of the schemas of the service's topics. It makes a schema change restart a `command`, whose executable,
    /// unlike a generated one, stays the same.
    schemas: u64,
}

/// What the services of a process do. A process starts after those of the earlier roles, so that a new group with
/// `start: latest` misses no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Reader,
    Both,
    Producer,
}

impl Role {
    fn of(topology: &Topology, host: &Service) -> Self {
        if topology.with_guests(host).all(|service| service.reading().is_some()) {
            Self::Reader
        } else if topology.with_guests(host).any(|service| service.reading().is_some()) {
            Self::Both
        } else {
            Self::Producer
        }
    }
}

#[derive(Clone, Debug)]
enum Program {
    /// The name of the executable that Cargo builds. It differs from the service's name if another package already uses
    /// the service's name.
    Built(String),
    /// A service in another language, which has a [`PackageProgram`].
    Package,
    Command(Command),
}

/// How a built service in a language other than Rust is started. A Python service with `command` takes only
/// its environment from this.
#[derive(Clone, Debug)]
pub struct PackageProgram {
    /// The interpreter or virtual machine.
    pub program: PathBuf,
    pub args: Vec<String>,
    /// The variables that it needs besides those of every service.
    pub env: Vec<(String, String)>,
    /// A digest of the service's code and its dependencies.
    pub digest: String,
}

impl Instance {
    /// The path of its readiness endpoint; `None` if it has no HTTP port.
    pub fn ready_path(&self) -> Option<&str> {
        self.required_path().or(self.may_listen.then_some("/ready"))
    }

    /// The path that must respond before it is ready.
    fn required_path(&self) -> Option<&str> {
        match &self.program {
            Program::Built(_) | Program::Package => Some("/ready"),
            Program::Command(command) => command.ready.as_deref(),
        }
    }

    /// Whether the instance serves the runtime's metrics.
    pub fn has_metrics(&self) -> bool {
        self.has_metrics
    }
}

/// Every instance of every service: consumers first, then processors, then producers. `binaries` are the names of the
/// executables of the Rust services, in the order of the manifest.
pub fn instances(topology: &Topology, binaries: Vec<String>) -> Vec<Instance> {
    let mut binaries = binaries.into_iter().map(Program::Built);
    let program = |service: &Service| {
        service.command().cloned().map(Program::Command).or(service.language().map(|_| Program::Package))
    };
    let mut services: Vec<(&Service, Program)> = topology
        .deployed_services()
        .filter_map(|service| Some((service, program(service).or_else(|| binaries.next())?)))
        .collect();
    services.sort_by_key(|(service, _)| match service.kind {
        ServiceKind::Consumer(_) => 0,
        ServiceKind::Processor(_) => 1,
        ServiceKind::Producer(_) => 2,
    });
    let digests = SchemaDigests::new(topology);
    services
        .into_iter()
        .flat_map(|(service, program)| {
            let schemas = topology.with_guests(service).map(|member| digests.of(member)).fold(0, u64::wrapping_add);
            of_service(topology, service, program, schemas)
        })
        .collect()
}

fn of_service(
    topology: &Topology,
    service: &Service,
    program: Program,
    schemas: u64,
) -> impl Iterator<Item = Instance> {
    let (name, count) = (&service.name, service.instances.get());
    (1..=count).map(move |number| Instance {
        name: if count == 1 { name.to_string() } else { format!("{name}-{number}") },
        service: name.clone(),
        program: program.clone(),
        number,
        role: Role::of(topology, service),
        has_metrics: service.serves_metrics(),
        may_listen: service.package_language().is_some(),
        schemas,
    })
}

/// The inputs that the specifications of all services share.
#[expect(missing_debug_implementations, reason = "the variables can hold passwords")]
pub struct SharedInputs<'a> {
    pub root: &'a Path,
    /// The executables that Cargo has built, by name.
    pub executables: &'a BTreeMap<String, PathBuf>,
    /// The programs of the services in other languages.
    pub packages: &'a BTreeMap<ServiceName, PackageProgram>,
    /// The variables with the addresses and credentials of the environment.
    pub environment: BTreeMap<String, String>,
    /// The variables of each service's own settings.
    pub settings: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Processes that must be ready before any service.
    pub infrastructure: Vec<String>,
}

/// The environment variables that carry each service's settings, by service name. `client_variables` returns the
/// additional variables of a service with `command`.
pub fn settings(
    topology: &Topology,
    environment: &Environment,
    client_variables: fn(&Topology, &Service) -> Vec<(String, String)>,
) -> Result<BTreeMap<String, BTreeMap<String, String>>, Failure> {
    let variable = |name: &str| std::env::var(name).ok();
    let mut settings: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    let mut unset = Vec::new();
    for EnvironmentSetting { service, setting, value, .. } in &environment.settings {
        let host = topology.host_by_name(service).map_or(service.as_str(), |host| host.name.as_str());
        if !topology.deployed_services().any(|launched| launched.name.as_str() == host) {
            continue;
        }
        let missing = value.variables().filter(|name| variable(name).is_none());
        unset.extend(missing.map(|name| format!("`{name}` (`{setting}` of `{service}`)")));
        if let Ok(filled) = value.fill(variable) {
            let name = format!("TOPOLOGY_SETTING_{}", setting.to_uppercase());
            settings.entry(host.to_owned()).or_default().insert(name, filled);
        }
    }
    if unset.is_empty() {
        for service in topology.services.iter().filter(|service| service.command().is_some()) {
            let variables = settings.entry(service.name.to_string()).or_default();
            commands::complete(service, client_variables(topology, service), variables)?;
        }
        return Ok(settings);
    }
    let unset = unset.join(", ");
    Err(Failure::usage(format!("service settings need environment variables that are not set: {unset}"))
        .help("set them, and run the command again"))
}

/// The variables that every service gets: the addresses and credentials of the environment, its prefix and its state directory.
pub fn shared_variables(
    project: &Project,
    (topology, environment): (&Topology, &Environment),
    endpoints: &Endpoints,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut variables = if let Some(connection) = connect::external(project, environment, endpoints)? {
        service_variables(&connection)
    } else {
        let mut all = service_variables(&connect::local_with_login(environment, endpoints));
        all.retain(|name, _| name.starts_with("TOPOLOGY_SCHEMA_REGISTRY_"));
        all
    };
    variables.insert("TOPOLOGY_BOOTSTRAP_SERVERS".to_owned(), endpoints.bootstrap_servers.join(","));
    variables.extend(crate::operations::processes::prefix_variables(topology));
    if let Some(url) = &endpoints.registry_url {
        variables.insert("TOPOLOGY_SCHEMA_REGISTRY_URL".to_owned(), url.clone());
    }
    let state = running::folder(project).environment(environment.name.as_str()).state();
    // A project can use an older runtime, which reads only the second variable.
    for name in ["TOPOLOGY_STATE_DIR", "TOPOLOGY_STATE_FOLDER"] {
        variables.insert(name.to_owned(), state.to_string_lossy().into_owned());
    }
    Ok(variables)
}

/// Fails if the settings of a generated service would prevent it from starting. Variables are looked up in the running
/// supervisor, if any, because services inherit its environment.
pub fn require_settings(project: &Project, topology: &Topology, environment: &Environment) -> Result<(), Failure> {
    let guests = topology.deployed_services().flat_map(|host| topology.guests(host));
    let generated = topology.services.iter().filter(|service| service.is_generated()).chain(guests);
    let Some(state) = running::state(project)? else {
        return require_values(generated, environment, &connect::lookup);
    };
    let inherited = |name: &str| launch::proc::environment_variable(state.supervisor.pid, name);
    require_values(generated, environment, &inherited).map_err(|failure| {
        let help =
            format!("{}; a variable takes effect only after `topology down`", failure.remedy().unwrap_or_default());
        failure.help(help)
    })
}

/// One specification for each instance. `port` returns the assigned port of a process.
pub fn specs(
    instances: &[Instance],
    shared: &SharedInputs<'_>,
    port: impl Fn(&str) -> Option<u16>,
) -> Result<Vec<ProcessSpec>, Failure> {
    instances.iter().map(|instance| spec(instance, shared, instances, port(&instance.name))).collect()
}

fn spec(
    instance: &Instance,
    shared: &SharedInputs<'_>,
    all: &[Instance],
    port: Option<u16>,
) -> Result<ProcessSpec, Failure> {
    let mut spec = invocation(instance, shared)?;
    spec.service = Some(instance.service.to_string());
    // Only a producer can finish; a service that consumes runs indefinitely.
    spec.restart = if instance.role == Role::Producer { Restart::OnFailure } else { Restart::UnlessStopped };
    spec.env.extend(shared.environment.clone());
    spec.env.extend(shared.settings.get(instance.service.as_str()).cloned().unwrap_or_default());
    set_identity(
        &mut spec,
        instance.number,
        port.filter(|_| instance.ready_path().is_some()),
        instance.required_path(),
    );
    spec.depends_on.clone_from(&shared.infrastructure);
    spec.depends_on.extend(all.iter().filter(|other| other.role < instance.role).map(|other| other.name.clone()));
    spec.fingerprint = fingerprint(&spec)?;
    if matches!(instance.program, Program::Command(_)) {
        spec.fingerprint += &format!("-{:016x}", instance.schemas);
    }
    if let Some(package) = shared.packages.get(&instance.service) {
        spec.fingerprint += &format!("-{}", package.digest);
    }
    Ok(spec)
}

fn invocation(instance: &Instance, shared: &SharedInputs<'_>) -> Result<ProcessSpec, Failure> {
    let SharedInputs { root, executables, .. } = shared;
    let new = |program: &PathBuf| ProcessSpec::new(&instance.name, Kind::Service, program);
    match &instance.program {
        Program::Built(name) => {
            let program = executables.get(name).ok_or_else(|| no_executable(&instance.service, name))?;
            Ok(ProcessSpec { cwd: Some(root.to_path_buf()), ..new(program) })
        }
        Program::Package => {
            let PackageProgram { program, args, env, .. } = &shared.packages[&instance.service];
            let (args, env) = (args.clone(), env.iter().cloned().collect_map());
            Ok(ProcessSpec { args, env, cwd: Some(root.to_path_buf()), ..new(program) })
        }
        Program::Command(command) => {
            let env = shared.packages.get(&instance.service).map_or_default(commands::activation);
            let program = commands::program(root, command, env.get("PATH").map(String::as_str))
                .ok_or_else(|| commands::not_installed(&instance.service, command))?;
            Ok(ProcessSpec {
                args: command.words.value.iter().skip(1).cloned().collect(),
                env,
                cwd: Some(commands::directory(root, command)),
                probe: Probe::Alive,
                ..new(&program)
            })
        }
    }
}

/// Sets the values that differ between the instances of a service: the instance `number` (starting at 1), the port and
/// the readiness probe.
fn set_identity(spec: &mut ProcessSpec, number: u32, port: Option<u16>, path: Option<&str>) {
    spec.env.insert("TOPOLOGY_INSTANCE".to_owned(), (number - 1).to_string());
    if let Some(port) = port {
        spec.env.insert("TOPOLOGY_HTTP_LISTEN".to_owned(), format!("127.0.0.1:{port}"));
        if let Some(path) = path {
            spec.probe = Probe::Http { url: format!("http://127.0.0.1:{port}{path}") };
        }
        spec.ports = vec![Port { label: "http".to_owned(), number: port }];
    }
}

/// Copies the specification of a running instance for another instance of the same service.
pub(super) fn sibling(of: &ProcessSpec, name: String, number: u32, port: Option<u16>) -> Result<ProcessSpec, Failure> {
    let mut spec = ProcessSpec { name, ..of.clone() };
    set_identity(&mut spec, number, port.filter(|_| !of.ports.is_empty()), probed_path(of));
    let digest = of.fingerprint.find('-').map_or("", |start| &of.fingerprint[start..]);
    spec.fingerprint = fingerprint(&spec)? + digest;
    Ok(spec)
}

fn probed_path(spec: &ProcessSpec) -> Option<&str> {
    let Probe::Http { url } = &spec.probe else { return None };
    let address = url.strip_prefix("http://")?;
    address.find('/').map(|start| &address[start..])
}

/// A hash of the executable, the arguments, the files that the arguments name, and the environment variables. Only a
/// hash is safe, because fingerprints are written to disk and the variables may hold passwords.
fn fingerprint(spec: &ProcessSpec) -> Result<String, Failure> {
    let program = &spec.program;
    let lost = |error: std::io::Error| {
        Failure::environment(format!("executable `{}` could not be read", program.display())).because(&error)
    };
    let metadata = std::fs::metadata(program).map_err(lost)?;
    let modified = metadata.modified().map_err(lost)?.duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut hasher = DefaultHasher::new();
    (program, metadata.len(), modified, &spec.env, &spec.args, &spec.cwd, probed_path(spec)).hash(&mut hasher);
    // A file may also be the value of an option: `--config=app.toml`.
    let values = spec.args.iter().filter_map(|argument| Some(argument.split_once('=')?.1));
    for name in spec.args.iter().map(String::as_str).chain(values) {
        let file = spec.cwd.as_ref().and_then(|cwd| cwd.join(name).metadata().ok()).filter(std::fs::Metadata::is_file);
        file.map(|file| (file.len(), file.modified().ok())).hash(&mut hasher);
    }
    Ok(format!("{:016x}", hasher.finish()))
}

/// The failure for a service whose package the workspace does not build.
pub fn no_executable(service: &ServiceName, executable: &str) -> Failure {
    Failure::findings(format!("the workspace builds no executable `{executable}`"))
        .help(format!("keep the package in services/{service}, or delete that directory and run `topology generate`"))
}
