//! The cluster and the registry that create and open the data of a release.

use std::net::Ipv4Addr;
use std::path::Path;

use serde_json::Value;
use topology_tests::cluster::Cluster;
use topology_tests::ports;
use topology_tests::registry::Registry;

/// The data of a release is read years after it was recorded, so nothing in it may expire.
pub(super) const NOTHING_EXPIRES: [&str; 4] = [
    "--config=log.retention.ms=-1",
    "--config=offsets.retention.minutes=2147483647",
    "--config=transactional.id.expiration.ms=2147483647",
    "--config=num.partitions=1",
];

pub(super) fn start_cluster(data: &Path) -> Cluster {
    Cluster::up(data, &NOTHING_EXPIRES)
}

/// Starts a registry that stores its schemas in `topic`, and waits until it is ready.
pub(super) fn start_registry(cluster: &Cluster, topic: &str) -> Registry {
    let [port] = ports::ephemeral();
    let registry = Registry::spawn_at((Ipv4Addr::LOCALHOST, port).into(), &cluster.servers, &["--topic", topic], &[]);
    registry.wait_ready();
    registry
}

/// Like [`request`], and asserts that the status is 200. Returns the body of the response.
#[track_caller]
pub(super) fn send_json(registry: &Registry, method: &str, path: &str, body: &Value) -> Value {
    let (status, response) = request(registry, method, path, &body.to_string());
    assert_eq!(status, 200, "{method} {path}: {response}");
    response
}

/// Sends a request as `application/json`. Unlike with [`Registry::send`], any method can have any body, or none.
#[track_caller]
pub(super) fn request(registry: &Registry, method: &str, path: &str, body: &str) -> (u16, Value) {
    let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
    let request = ureq::http::Request::builder().method(method).uri(registry.endpoint(path));
    let request = request.header("content-type", "application/json").body(body.to_owned());
    let mut response = agent.run(request.expect("the request is valid")).expect("the registry responds");
    let text = response.body_mut().read_to_string().expect("the response is complete");
    (response.status().as_u16(), serde_json::from_str(&text).unwrap_or(Value::String(text)))
}
