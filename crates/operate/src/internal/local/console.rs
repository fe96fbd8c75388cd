//! Builds the process specification of the console. No process waits for the console, and `up` continues if it fails.

use std::hash::{DefaultHasher, Hash, Hasher};

use launch::ports::PortRequest;
use launch::supervisor::{Port, Probe};
use launch::{Kind, ProcessSpec};
use topology::internal::ir::Environment;

use crate::failure::Failure;
use crate::internal::local::cluster::current_executable;
use crate::internal::project::Project;

/// The name of the process. If a service has this name, `up` starts no console.
pub const PROCESS: &str = "console";

/// The default port.
pub const PORT: u16 = 8090;

/// The environment variable with the access token. A command-line argument would be visible to every local user.
pub const TOKEN: &str = "TOPOLOGY_CONSOLE_TOKEN";

/// Requests the default port.
pub fn port_request() -> PortRequest {
    PortRequest::optional(PROCESS, PORT)
}

/// The options of the console.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    pub port: u16,
    pub allows_writes: bool,
}

/// The console's process, which starts once the cluster is ready.
pub fn process(
    project: &Project,
    environment: &Environment,
    Options { port, allows_writes }: Options,
    infrastructure: &[ProcessSpec],
) -> Result<ProcessSpec, Failure> {
    let manifest = project.root.join(&project.manifest).to_string_lossy().into_owned();
    let mut spec = ProcessSpec::new(PROCESS, Kind::Console, current_executable()?);
    spec.args = ["console", "--port", &port.to_string(), "--manifest", &manifest, "--env", environment.name.as_str()]
        .map(str::to_owned)
        .to_vec();
    spec.args.extend(allows_writes.then(|| "--allow-writes".to_owned()));
    // Like `up`, the console must ignore any addresses that are exported in the user's shell.
    let env = [("NO_COLOR", "1"), ("TOPOLOGY_BOOTSTRAP_SERVERS", ""), ("TOPOLOGY_SCHEMA_REGISTRY_URL", "")];
    spec.env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    // A static file is cheap to probe, whereas a page would query the cluster.
    spec.probe = Probe::Http { url: format!("http://127.0.0.1:{port}/console.css") };
    spec.ports = vec![Port { label: "http".to_owned(), number: port }];
    spec.depends_on = infrastructure.iter().map(|process| process.name.clone()).collect();
    // The fingerprint covers the manifest so that an edit restarts the console, which reads its addresses only once.
    let mut hasher = DefaultHasher::new();
    for (_, source) in project.sources.iter() {
        source.text.hash(&mut hasher);
    }
    spec.fingerprint = format!("{} {} {:016x}", env!("CARGO_PKG_VERSION"), spec.args.join(" "), hasher.finish());
    Ok(spec)
}
