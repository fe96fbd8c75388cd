//! Lists the ports that an environment needs, which are assigned before any process starts.

use launch::ports::{FIRST_SERVICE_PORT, PortRequest, REGISTRY_PORT};
use topology::internal::ir::{Cluster, Environment, Registry};

use crate::internal::local::services::Instance;
use crate::internal::local::{REGISTRY, cluster, embedded};

/// The ports of the brokers, the registry and the services.
pub fn requests(environment: &Environment, instances: &[Instance]) -> Result<Vec<PortRequest>, launch::Error> {
    let mut requests = match &environment.cluster {
        Cluster::Embedded(cluster) => embedded::port_requests(cluster),
        _ => cluster::spec(environment)?.map_or_default(|spec| spec.port_requests()),
    };
    if matches!(environment.registry, Registry::Local) {
        requests.push(PortRequest::preferred(REGISTRY, REGISTRY_PORT));
    }
    let services = instances.iter().filter(|instance| instance.ready_path().is_some()).zip(FIRST_SERVICE_PORT..);
    requests.extend(services.map(|(instance, port)| PortRequest::preferred(&instance.name, port)));
    Ok(requests)
}
