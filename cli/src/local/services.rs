//! The built services as process specifications.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use codegen::crates::{ServiceCrates, service_crates};
use launch::supervisor::{Port, Probe, Restart};
use launch::{Kind, ProcessSpec};
pub(crate) use operate::local::number_of;
use topology::Topology;
use topology::ir::{Environment, EnvironmentSetting, Service, ServiceKind};
use topology::name::ServiceName;

use crate::cargo::Built;
use crate::failure::Failure;

/// A process of a service: `billing`, or `billing-2` of several instances.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    /// The process's name.
    pub(crate) name: String,
    pub(crate) service: ServiceName,
    /// The executable that cargo builds for it, which is called differently where the name is taken.
    executable: String,
    number: u32,
    is_producer: bool,
}

/// Every process of every service: those that read before those that only write.
pub(crate) fn instances(topology: &Topology) -> Vec<Instance> {
    let crates = service_crates(topology);
    let mut services: Vec<(&Service, &ServiceCrates)> = topology.services.iter().zip(&crates).collect();
    services.sort_by_key(|(service, _)| match service.kind {
        ServiceKind::Consumer(_) => 0,
        ServiceKind::Processor(_) => 1,
        ServiceKind::Producer(_) => 2,
    });
    services.into_iter().flat_map(|(service, crates)| of_service(service, &crates.binary)).collect()
}

fn of_service(service: &Service, executable: &str) -> impl Iterator<Item = Instance> {
    let (name, count) = (&service.name, service.instances.get());
    (1..=count).map(move |number| Instance {
        name: if count == 1 { name.to_string() } else { format!("{name}-{number}") },
        service: name.clone(),
        executable: executable.to_owned(),
        number,
        is_producer: service.reading().is_none(),
    })
}

/// What all services share.
#[derive(Clone, Debug)]
pub(crate) struct Surroundings<'a> {
    pub(crate) root: &'a Path,
    pub(crate) built: &'a Built,
    /// Variables that say how to reach the environment.
    pub(crate) environment: BTreeMap<String, String>,
    /// The variables of each service's own settings.
    pub(crate) settings: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Processes that must be ready before any service.
    pub(crate) infrastructure: Vec<String>,
}

/// The variables that tell services their settings in an environment, by service.
pub(crate) fn settings(environment: &Environment) -> Result<BTreeMap<String, BTreeMap<String, String>>, Failure> {
    let variable = |name: &str| std::env::var(name).ok();
    let mut settings: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    let mut unset = Vec::new();
    for EnvironmentSetting { service, setting, value, .. } in &environment.settings {
        let missing = value.variables().filter(|name| variable(name).is_none());
        unset.extend(missing.map(|name| format!("`{name}` (`{setting}` of `{service}`)")));
        if let Ok(filled) = value.fill(variable) {
            let name = format!("TOPOLOGY_SETTING_{}", setting.to_uppercase());
            settings.entry(service.clone()).or_default().insert(name, filled);
        }
    }
    if unset.is_empty() {
        return Ok(settings);
    }
    let unset = unset.join(", ");
    Err(Failure::usage(format!("service settings need environment variables that are not set: {unset}"))
        .help("set them, and run this again"))
}

/// One specification for each instance. `port` gives the planned port of a process.
pub(crate) fn specs(
    instances: &[Instance],
    surroundings: &Surroundings<'_>,
    port: impl Fn(&str) -> Option<u16>,
) -> Result<Vec<ProcessSpec>, Failure> {
    let readers: Vec<String> =
        instances.iter().filter(|instance| !instance.is_producer).map(|instance| instance.name.clone()).collect();
    instances.iter().map(|instance| spec(instance, surroundings, &readers, port(&instance.name))).collect()
}

fn spec(
    instance: &Instance,
    surroundings: &Surroundings<'_>,
    readers: &[String],
    port: Option<u16>,
) -> Result<ProcessSpec, Failure> {
    let program = surroundings.built.executables.get(&instance.executable).ok_or_else(|| no_executable(instance))?;
    let mut spec = ProcessSpec::new(&instance.name, Kind::Service, program);
    spec.service = Some(instance.service.to_string());
    // Only a producer can have written everything; whatever reads goes on for ever.
    spec.restart = if instance.is_producer { Restart::OnFailure } else { Restart::UnlessStopped };
    spec.cwd = Some(surroundings.root.to_owned());
    spec.env = surroundings.environment.clone();
    spec.env.extend(surroundings.settings.get(instance.service.as_str()).cloned().unwrap_or_default());
    make_own(&mut spec, instance.number, port);
    spec.depends_on.clone_from(&surroundings.infrastructure);
    if instance.is_producer {
        spec.depends_on.extend_from_slice(readers);
    }
    spec.fingerprint = fingerprint(program, &spec)?;
    Ok(spec)
}

/// What tells an instance from the others of its service: its number, from 1, and its port.
fn make_own(spec: &mut ProcessSpec, number: u32, port: Option<u16>) {
    spec.env.insert("TOPOLOGY_INSTANCE".to_owned(), (number - 1).to_string());
    if let Some(port) = port {
        spec.env.insert("TOPOLOGY_HTTP_LISTEN".to_owned(), format!("127.0.0.1:{port}"));
        spec.probe = Probe::Http { url: format!("http://127.0.0.1:{port}/ready") };
        spec.ports = vec![Port { label: "http".to_owned(), number: port }];
    }
}

/// Another instance of a service that runs, as `up` built it last.
pub(crate) fn sibling(of: &ProcessSpec, name: String, number: u32, port: Option<u16>) -> Result<ProcessSpec, Failure> {
    let mut spec = ProcessSpec { name, ..of.clone() };
    make_own(&mut spec, number, port);
    spec.fingerprint = fingerprint(&of.program, &spec)?;
    Ok(spec)
}

/// Changes when the executable was linked again or the environment differs. A hash, because the environment may hold
/// passwords and fingerprints are written to disk.
fn fingerprint(program: &PathBuf, spec: &ProcessSpec) -> Result<String, Failure> {
    let lost = |error: std::io::Error| {
        Failure::world(format!("executable `{}` could not be read", program.display())).because(&error)
    };
    let metadata = std::fs::metadata(program).map_err(lost)?;
    let modified = metadata.modified().map_err(lost)?.duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut hasher = DefaultHasher::new();
    (program, metadata.len(), modified, &spec.env).hash(&mut hasher);
    Ok(format!("{:016x}", hasher.finish()))
}

fn no_executable(instance: &Instance) -> Failure {
    let (service, executable) = (&instance.service, &instance.executable);
    Failure::findings(format!("the workspace builds no executable `{executable}`"))
        .help(format!("keep the package in services/{service}, or delete that directory and run `topology generate`"))
}
