//! DescribeGroups, ListGroups and DeleteGroups on classic groups.

use kafka_protocol::messages::{DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest};

use super::groups::{assignment, group, join, join_alone, leave, member, sync};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("describe groups: in every state", described),
    ("list groups: by state and by type", listed),
    ("delete groups: in every state", deleted),
];

fn described(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let request = DescribeGroupsRequest::default().with_groups(vec![group.clone()]);
    for version in [0, 5, 6] {
        client.request(broker, version, &request);
    }
    // Kafka describes a new group only once it has a record in the offsets topic, so a member first joins and leaves.
    let before = join_alone(client, broker, &group, &[]);
    client.unrecorded(broker, 5, &leave(&group, &[(&before.id, None)]));
    let first = client.unrecorded(broker, 9, &join(&group, "").with_group_instance_id(Some(text("one"))));
    client.request(broker, 6, &request);
    let first = member(&group, &first, Some("one"));
    let assigned = vec![assignment(&first.id, b"all")];
    client.unrecorded(broker, 5, &sync(&first).with_assignments(assigned));
    for version in 0..=6 {
        let request = request.clone().with_include_authorized_operations(version >= 3);
        client.request(broker, version, &request);
    }
    client.unrecorded(broker, 5, &leave(&group, &[("", Some("one"))]));
    client.request(broker, 6, &request);
    client.request(broker, 6, &DescribeGroupsRequest::default());
}

fn listed(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let only = join_alone(client, broker, &group, &[]);
    let filters: [(&[&str], &[&str]); 9] = [
        (&[], &[]),
        (&["Stable"], &[]),
        (&["stable", "Empty"], &[]),
        (&["Empty"], &[]),
        (&["Nonsense"], &[]),
        (&[], &["classic"]),
        (&[], &["Consumer", "share"]),
        (&[], &["nonsense"]),
        (&["Stable"], &["Classic"]),
    ];
    for state in ["stable", "empty"] {
        for (states, types) in filters {
            for version in [0, 3, 4, 5] {
                if (version < 4 && !states.is_empty()) || (version < 5 && !types.is_empty()) {
                    continue;
                }
                let request = ListGroupsRequest::default()
                    .with_states_filter(states.iter().map(|state| text(state)).collect())
                    .with_types_filter(types.iter().map(|kind| text(kind)).collect());
                client.record(&format!("{state}, {states:?}, {types:?}"), &());
                client.request_sorted(broker, version, &request, |response| {
                    response.groups.retain(|listed| listed.group_id == group);
                });
            }
        }
        client.unrecorded(broker, 5, &leave(&group, &[(&only.id, None)]));
    }
}

fn deleted(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let request = DeleteGroupsRequest::default().with_groups_names(vec![group.clone()]);
    client.request(broker, 2, &request);
    let only = join_alone(client, broker, &group, &[]);
    client.request(broker, 0, &request);
    client.request(broker, 2, &request);
    client.unrecorded(broker, 5, &leave(&group, &[(&only.id, None)]));
    client.request(broker, 2, &request);
    client.request(broker, 2, &request);
    client.request(broker, 6, &DescribeGroupsRequest::default().with_groups(vec![group]));
    client.request(broker, 2, &DeleteGroupsRequest::default());
}
