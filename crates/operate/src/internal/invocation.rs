//! Identifies the manifest and the user behind a change, for the run history that the cluster stores.

use provision::{Invocation, Purpose};
use topology::internal::ir::Topology;

/// Describes a run of this manifest by the current user.
pub fn invocation(topology: &Topology, purpose: Purpose) -> Invocation {
    Invocation { manifest: topology.prefixed_name(), purpose, undoes: None, by: current_user() }
}

/// The user and the machine, such as `ana@laptop`.
fn current_user() -> String {
    let named =
        ["USER", "LOGNAME"].into_iter().filter_map(|name| std::env::var(name).ok()).find(|name| !name.is_empty());
    let user = named.unwrap_or_else(|| format!("uid{}", rustix::process::getuid().as_raw()));
    let system = rustix::system::uname();
    format!("{user}@{}", system.nodename().to_string_lossy())
}
