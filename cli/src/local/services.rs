//! Builds the process specifications of the services that `up` runs.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use codegen::crates::service_crates;
use launch::supervisor::{Port, Probe, Restart};
use launch::{Kind, ProcessSpec};
pub(crate) use operate::local::number_of;
use topology::Topology;
use topology::ir::{Command, Environment, EnvironmentSetting, Service, ServiceKind};
use topology::name::ServiceName;

use crate::cargo::BuildOutput;
use crate::failure::Failure;
use crate::local::commands;
use crate::local::schemas::SchemaDigests;

/// One process of a service: `billing`, or `billing-2` if there are several instances.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    /// The process's name.
    pub(crate) name: String,
    pub(crate) service: ServiceName,
    program: Program,
    number: u32,
    is_producer: bool,
    /// A digest of the schemas of the service's topics. A generated executable changes with these schemas, but a
    /// `command` does not.
    schemas: u64,
}

/// The program that an instance runs.
#[derive(Clone, Debug)]
enum Program {
    /// The name of the executable that Cargo builds. It differs from the service's name if another package has that
    /// name.
    Built(String),
    Command(Command),
}

impl Instance {
    /// The path of its readiness endpoint; `None` if it has no HTTP port.
    pub(crate) fn ready_path(&self) -> Option<&str> {
        match &self.program {
            Program::Built(_) => Some("/ready"),
            Program::Command(command) => command.ready.as_deref(),
        }
    }

    /// Whether it serves the metrics of the runtime.
    pub(crate) fn has_metrics(&self) -> bool {
        matches!(self.program, Program::Built(_))
    }
}

/// Every instance of every service: consumers first, then processors, then producers. `binaries` are the names of the
/// executables of the generated services, in the order of the manifest.
pub(crate) fn instances(topology: &Topology) -> Vec<Instance> {
    let mut binaries = service_crates(topology).into_iter().map(|crates| Program::Built(crates.binary));
    let program = |service: &Service| service.command().cloned().map(Program::Command);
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
    services.into_iter().flat_map(|(service, program)| of_service(service, program, digests.of(service))).collect()
}

fn of_service(service: &Service, program: Program, schemas: u64) -> impl Iterator<Item = Instance> {
    let (name, count) = (&service.name, service.instances.get());
    (1..=count).map(move |number| Instance {
        name: if count == 1 { name.to_string() } else { format!("{name}-{number}") },
        service: name.clone(),
        program: program.clone(),
        number,
        is_producer: service.reading().is_none(),
        schemas,
    })
}

/// The inputs that the specifications of all services share.
#[derive(Clone)]
pub(crate) struct SharedInputs<'a> {
    pub(crate) root: &'a Path,
    pub(crate) built: &'a BuildOutput,
    /// The variables with the addresses and credentials of the environment.
    pub(crate) environment: BTreeMap<String, String>,
    /// The variables of each service's own settings.
    pub(crate) settings: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Processes that must be ready before any service.
    pub(crate) infrastructure: Vec<String>,
}

/// The variables that carry the settings of each service in an environment, by service. `client_variables` adds those
/// of a service with `command`.
pub(crate) fn settings(
    topology: &Topology,
    environment: &Environment,
) -> Result<BTreeMap<String, BTreeMap<String, String>>, Failure> {
    let variable = |name: &str| std::env::var(name).ok();
    let mut settings: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    let mut unset = Vec::new();
    for EnvironmentSetting { service, setting, value, .. } in &environment.settings {
        if !topology.deployed_services().any(|launched| launched.name.as_str() == service) {
            continue;
        }
        let missing = value.variables().filter(|name| variable(name).is_none());
        unset.extend(missing.map(|name| format!("`{name}` (`{setting}` of `{service}`)")));
        if let Ok(filled) = value.fill(variable) {
            let name = format!("TOPOLOGY_SETTING_{}", setting.to_uppercase());
            settings.entry(service.clone()).or_default().insert(name, filled);
        }
    }
    if unset.is_empty() {
        for service in topology.services.iter().filter(|service| service.command().is_some()) {
            commands::complete(topology, service, settings.entry(service.name.to_string()).or_default())?;
        }
        return Ok(settings);
    }
    let unset = unset.join(", ");
    Err(Failure::usage(format!("service settings need environment variables that are not set: {unset}"))
        .help("set them, and run the command again"))
}

/// One specification for each instance. `port` returns the assigned port of a process.
pub(crate) fn specs(
    instances: &[Instance],
    shared: &SharedInputs<'_>,
    port: impl Fn(&str) -> Option<u16>,
) -> Result<Vec<ProcessSpec>, Failure> {
    let readers: Vec<String> =
        instances.iter().filter(|instance| !instance.is_producer).map(|instance| instance.name.clone()).collect();
    instances.iter().map(|instance| spec(instance, shared, &readers, port(&instance.name))).collect()
}

fn spec(
    instance: &Instance,
    shared: &SharedInputs<'_>,
    readers: &[String],
    port: Option<u16>,
) -> Result<ProcessSpec, Failure> {
    let mut spec = invocation(instance, shared)?;
    spec.service = Some(instance.service.to_string());
    // Only a producer can finish; a service that consumes runs indefinitely.
    spec.restart = if instance.is_producer { Restart::OnFailure } else { Restart::UnlessStopped };
    spec.env = shared.environment.clone();
    spec.env.extend(shared.settings.get(instance.service.as_str()).cloned().unwrap_or_default());
    set_identity(&mut spec, instance.number, port.zip(instance.ready_path()));
    spec.depends_on.clone_from(&shared.infrastructure);
    if instance.is_producer {
        spec.depends_on.extend_from_slice(readers);
    }
    spec.fingerprint = fingerprint(&spec)?;
    if matches!(instance.program, Program::Command(_)) {
        spec.fingerprint += &format!("-{:016x}", instance.schemas);
    }
    Ok(spec)
}

/// A specification with the program, the arguments and the working directory of an instance.
fn invocation(instance: &Instance, shared: &SharedInputs<'_>) -> Result<ProcessSpec, Failure> {
    let SharedInputs { root, built, .. } = shared;
    let new = |program: &PathBuf| ProcessSpec::new(&instance.name, Kind::Service, program);
    match &instance.program {
        Program::Built(name) => {
            let program = built.executables.get(name).ok_or_else(|| no_executable(&instance.service, name))?;
            Ok(ProcessSpec { cwd: Some(root.to_path_buf()), ..new(program) })
        }
        Program::Command(command) => {
            let removed =
                || Failure::environment(format!("the program of `{}` is no longer installed", instance.service));
            Ok(ProcessSpec {
                args: command.words.value.iter().skip(1).cloned().collect(),
                cwd: Some(commands::directory(root, command)),
                probe: Probe::Alive,
                ..new(&commands::program(root, command).ok_or_else(removed)?)
            })
        }
    }
}

/// Sets what distinguishes an instance from the others of its service: its number, starting at 1, and its port with the
/// readiness path.
fn set_identity(spec: &mut ProcessSpec, number: u32, http: Option<(u16, &str)>) {
    spec.env.insert("TOPOLOGY_INSTANCE".to_owned(), (number - 1).to_string());
    if let Some((port, path)) = http {
        spec.env.insert("TOPOLOGY_HTTP_LISTEN".to_owned(), format!("127.0.0.1:{port}"));
        spec.probe = Probe::Http { url: format!("http://127.0.0.1:{port}{path}") };
        spec.ports = vec![Port { label: "http".to_owned(), number: port }];
    }
}

/// Copies the specification of a running instance for another instance of the same service.
pub(crate) fn sibling(of: &ProcessSpec, name: String, number: u32, port: Option<u16>) -> Result<ProcessSpec, Failure> {
    let mut spec = ProcessSpec { name, ..of.clone() };
    set_identity(&mut spec, number, port.zip(probed_path(of)));
    let schemas = of.fingerprint.find('-').map_or("", |start| &of.fingerprint[start..]);
    spec.fingerprint = fingerprint(&spec)? + schemas;
    Ok(spec)
}

fn probed_path(spec: &ProcessSpec) -> Option<&str> {
    let Probe::Http { url } = &spec.probe else { return None };
    let address = url.strip_prefix("http://")?;
    address.find('/').map(|start| &address[start..])
}

/// A hash of the executable, the arguments, the files that they name, and the environment variables. They are hashed
/// because the variables may hold passwords, and fingerprints are written to disk.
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

fn no_executable(service: &ServiceName, executable: &str) -> Failure {
    Failure::findings(format!("the workspace builds no executable `{executable}`"))
        .help(format!("keep the package in services/{service}, or delete that directory and run `topology generate`"))
}
