//! FindCoordinator, for groups and transactional ids.

use kafka_protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("find coordinator: every key type in every version", every_key_type),
    ("find coordinator: invalid keys", invalid_keys),
];

pub(crate) fn coordinator(client: &mut RecordingClient, id: &str) -> i32 {
    coordinator_of(client, id, 1)
}

/// The broker that coordinates a key. `kind` is 0 for a group, and 1 for a transactional id.
pub(crate) fn coordinator_of(client: &mut RecordingClient, key: &str, kind: i8) -> i32 {
    let request = FindCoordinatorRequest::default().with_key_type(kind).with_coordinator_keys(vec![text(key)]);
    client.until("a coordinator", |client| {
        let response = client.unrecorded(1, 4, &request);
        let found = &response.coordinators[0];
        (found.error_code == 0).then_some(found.node_id.0)
    })
}

/// Masks the coordinator's address, which differs between clusters, but preserves whether there is a coordinator.
fn mask_address(response: &mut FindCoordinatorResponse) {
    if response.node_id.0 > 0 {
        (response.node_id, response.host, response.port) = (1.into(), text(""), 1);
    }
    for found in &mut response.coordinators {
        if found.node_id.0 > 0 {
            (found.node_id, found.host, found.port) = (1.into(), text(""), 1);
        }
    }
}

fn every_key_type(client: &mut RecordingClient) {
    for kind in [0, 1] {
        let key = client.name("key");
        coordinator_of(client, &key, kind);
        for version in 0..=6 {
            if version == 0 && kind == 1 {
                continue;
            }
            let request = FindCoordinatorRequest::default().with_key_type(kind);
            let request = match version {
                0..=3 => request.with_key(text(&key)),
                _ => request.with_coordinator_keys(vec![text(&key), text(&client.name("other"))]),
            };
            client.request_sorted(1, version, &request, mask_address);
        }
    }
}

fn invalid_keys(client: &mut RecordingClient) {
    for (kind, key) in [(0, ""), (1, ""), (2, ""), (2, "no-topic"), (2, "group:topic:0"), (3, "key"), (-1, "key")] {
        let single = FindCoordinatorRequest::default().with_key_type(kind).with_key(text(key));
        let mut response = client.connect(1).request(3, &single);
        response.iter_mut().for_each(mask_address);
        client.record(&format!("kind {kind} of '{key}' v3"), &response);
        for version in [5, 6] {
            let request = FindCoordinatorRequest::default().with_key_type(kind).with_coordinator_keys(vec![text(key)]);
            let mut response = client.connect(1).request(version, &request);
            response.iter_mut().for_each(mask_address);
            client.record(&format!("kind {kind} of '{key}' v{version}"), &response);
        }
    }
    client.request(1, 6, &FindCoordinatorRequest::default());
}
