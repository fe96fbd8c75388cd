//! FindCoordinator, for groups and transactional ids.

use kafka_protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("find coordinator: of every kind in every version", every_kind),
    ("find coordinator: what it refuses", coordinators_refused),
];

/// The broker that coordinates a transactional id.
pub(crate) fn coordinator(client: &mut RecordingClient, id: &str) -> i32 {
    coordinator_of(client, id, 1)
}

/// The broker that coordinates a key of this type: 0 a group, 1 a transactional id.
pub(crate) fn coordinator_of(client: &mut RecordingClient, key: &str, kind: i8) -> i32 {
    let request = FindCoordinatorRequest::default().with_key_type(kind).with_coordinator_keys(vec![text(key)]);
    client.until("a coordinator", |client| {
        let response = client.quiet(1, 4, &request);
        let found = &response.coordinators[0];
        (found.error_code == 0).then_some(found.node_id.0)
    })
}

/// Where it is differs between clusters; that there is one does not.
fn anywhere(response: &mut FindCoordinatorResponse) {
    if response.node_id.0 > 0 {
        (response.node_id, response.host, response.port) = (1.into(), text(""), 1);
    }
    for found in &mut response.coordinators {
        if found.node_id.0 > 0 {
            (found.node_id, found.host, found.port) = (1.into(), text(""), 1);
        }
    }
}

fn every_kind(client: &mut RecordingClient) {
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
            client.request_sorted(1, version, &request, anywhere);
        }
    }
}

fn coordinators_refused(client: &mut RecordingClient) {
    for (kind, key) in [(0, ""), (1, ""), (2, ""), (2, "no-topic"), (2, "group:topic:0"), (3, "key"), (-1, "key")] {
        let single = FindCoordinatorRequest::default().with_key_type(kind).with_key(text(key));
        let answer = client.connect(1).request(3, &single);
        client.note(
            &format!("kind {kind} of '{key}' v3"),
            &answer.map(|mut answer| {
                anywhere(&mut answer);
                answer
            }),
        );
        for version in [5, 6] {
            let request = FindCoordinatorRequest::default().with_key_type(kind).with_coordinator_keys(vec![text(key)]);
            let answer = client.connect(1).request(version, &request);
            client.note(
                &format!("kind {kind} of '{key}' v{version}"),
                &answer.map(|mut answer| {
                    anywhere(&mut answer);
                    answer
                }),
            );
        }
    }
    client.request(1, 6, &FindCoordinatorRequest::default());
}
