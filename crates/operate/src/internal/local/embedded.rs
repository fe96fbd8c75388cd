//! Builds the process specification of the embedded cluster, in which one process of this executable runs all brokers.

use std::collections::BTreeMap;

use launch::folder::EnvironmentFolder;
use launch::ports::{PortPlan, PortRequest};
use launch::supervisor::Port;
use launch::{Kind, ProcessSpec};
use topology::internal::ir::EmbeddedCluster;

use crate::failure::Failure;
use crate::internal::local::cluster::{current_executable, probe};

/// The name of the process. It is reserved, so no service has the same name.
const PROCESS: &str = "cluster";

/// The preferred port of the first broker. The other brokers prefer the following ports.
pub const FIRST_PORT: u16 = 19092;

/// Requests one port for each broker.
pub(super) fn port_requests(cluster: &EmbeddedCluster) -> Vec<PortRequest> {
    names(cluster).zip(FIRST_PORT..).map(|(name, port)| PortRequest::preferred(name, port)).collect()
}

pub(super) fn addresses(cluster: &EmbeddedCluster, ports: &PortPlan) -> Vec<String> {
    planned(cluster, ports).iter().map(|port| format!("127.0.0.1:{}", port.number)).collect()
}

pub(super) fn process(
    cluster: &EmbeddedCluster,
    folder: &EnvironmentFolder,
    ports: &PortPlan,
) -> Result<ProcessSpec, Failure> {
    let planned = planned(cluster, ports);
    let numbers: Vec<String> = planned.iter().map(|port| port.number.to_string()).collect();
    let data = folder.cluster().to_string_lossy().into_owned();
    let mut spec = ProcessSpec::new(PROCESS, Kind::Broker, current_executable()?);
    spec.args = ["cluster", "serve", "--ports", &numbers.join(","), "--data", &data].map(str::to_owned).to_vec();
    if cluster.ephemeral {
        spec.args.push("--ephemeral".to_owned());
    }
    spec.env = BTreeMap::from([("NO_COLOR".to_owned(), "1".to_owned())]);
    spec.probe = probe(&addresses(cluster, ports).join(","));
    spec.ports = planned;
    spec.fingerprint = format!("{} {}", env!("CARGO_PKG_VERSION"), spec.args.join(" "));
    Ok(spec)
}

fn names(cluster: &EmbeddedCluster) -> impl Iterator<Item = String> {
    (1..=cluster.brokers.value.get()).map(|number| format!("broker-{number}"))
}

fn planned(cluster: &EmbeddedCluster, ports: &PortPlan) -> Vec<Port> {
    let port = |name: String| ports.get(&name).map(|number| Port { label: name, number });
    names(cluster).filter_map(port).collect()
}
