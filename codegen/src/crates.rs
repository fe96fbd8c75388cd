//! The names and directories of a project's packages.
//!
//! The service `billing` of the topology `shop` has two packages: the library `shop-billing` in `generated/billing`,
//! and the binary `billing` in `services/billing`. If a name is already taken, `-service` is appended to it, so that
//! every valid topology can be built. `package.rust.name` replaces `shop` in the names of the libraries.

use std::collections::BTreeSet;

use topology::internal::ir::Topology;
use topology::name::ServiceName;

/// The packages of one service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceCrates {
    /// The service.
    pub service: ServiceName,
    /// The package of the generated library, such as `shop-billing`; its Rust name has `_` for `-`.
    pub library: String,
    /// The directory of the library, such as `generated/billing`.
    pub library_folder: String,
    /// The name of the package and the executable that the user owns, such as `billing`.
    pub binary: String,
    /// The directory of the binary, such as `services/billing`.
    pub binary_folder: String,
}

/// The directories under `generated/` that do not belong to a service.
const OTHER_FOLDERS: [&str; 3] = ["events", "runtime", "codec"];

/// The dependencies of a project. A binary with the same name could not link them.
const OTHER_PACKAGES: [&str; 5] = ["topology-runtime", "topology-client-auth", "topology-codec", "tokio", "tracing"];

/// The directories that Cargo creates beside executables.
const CARGO_FOLDERS: [&str; 4] = ["build", "deps", "examples", "incremental"];

/// The packages of every generated service, in the order of [`Topology::generated_services`].
pub fn service_crates(topology: &Topology) -> Vec<ServiceCrates> {
    let all = topology.rust_libraries().zip(library_crates(topology));
    all.filter(|(service, _)| service.is_rust()).map(|(_, crates)| crates).collect()
}

/// The packages of every service that has a library, in the order of [`Topology::rust_libraries`]. No binary is
/// scaffolded for a service that is external or has a command.
pub fn library_crates(topology: &Topology) -> Vec<ServiceCrates> {
    let mut folders: BTreeSet<String> = OTHER_FOLDERS.map(str::to_owned).into();
    let mut packages: BTreeSet<String> = OTHER_PACKAGES.map(str::to_owned).into();
    packages.insert(events_package(topology));
    // Names are assigned over all declared services, so that they do not depend on the environment.
    let services = topology.as_declared().rust_libraries().map(|service| &service.name);
    let libraries: Vec<(ServiceName, String, String)> = services
        .map(|service| {
            let folder = claim(&mut folders, service.as_str());
            let package = claim(&mut packages, &format!("{}-{folder}", package_prefix(topology)));
            (service.clone(), package, format!("generated/{folder}"))
        })
        .collect();
    packages.extend(CARGO_FOLDERS.map(str::to_owned));
    let binary = |(service, library, library_folder): (ServiceName, String, String)| {
        let binary = claim(&mut packages, service.as_str());
        let binary_folder = format!("services/{service}");
        ServiceCrates { service, library, library_folder, binary, binary_folder }
    };
    let existing: BTreeSet<&ServiceName> = topology.rust_libraries().map(|service| &service.name).collect();
    libraries.into_iter().map(binary).filter(|crates| existing.contains(&crates.service)).collect()
}

/// The package of the event types.
pub(crate) fn events_package(topology: &Topology) -> String {
    format!("{}-events", package_prefix(topology))
}

/// The name under which the libraries depend on the event types. It ignores `package`, because the user's functions are
/// compiled inside the libraries and can mention it.
pub(crate) fn events_alias(topology: &Topology) -> String {
    format!("{}-events", topology.name.value)
}

/// The start of the names of all generated packages.
pub(crate) fn package_prefix(topology: &Topology) -> &str {
    topology.package().rust.as_ref().and_then(|rust| rust.name.as_deref()).unwrap_or(topology.name.value.as_str())
}

/// Whether the manifest of a Rust project has anything that needs the events crate.
pub(crate) fn has_event_crate(topology: &Topology) -> bool {
    !topology.schemas.is_empty() || topology.rust_libraries().next().is_some() || topology.package().rust.is_some()
}

pub(crate) fn rust_name(package: &str) -> String {
    package.replace('-', "_")
}

fn claim(taken: &mut BTreeSet<String>, wanted: &str) -> String {
    let mut name = wanted.to_owned();
    while !taken.insert(name.clone()) {
        name += "-service";
    }
    name
}
