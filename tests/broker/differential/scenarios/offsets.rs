//! OffsetCommit, OffsetFetch and OffsetDelete.

use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::{
    GroupId, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, OffsetFetchResponse, TopicName,
};

use super::groups::{group, join_alone};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("offset commit: in every version", committed_in_every_version),
    ("offset commit: invalid requests", invalid_commits),
    ("offset commit: of a group with members", committed_by_members),
    ("offset fetch: in every version", fetched_in_every_version),
    ("offset fetch: unknown partitions and members", fetch_of_unknown_offsets),
    ("offset fetch: several groups", several_groups),
    ("offset delete: empty and subscribed groups", deleted),
];

pub(crate) fn partition(index: i32, offset: i64) -> OffsetCommitRequestPartition {
    OffsetCommitRequestPartition::default()
        .with_partition_index(index)
        .with_committed_offset(offset)
        .with_committed_metadata(Some(text("m")))
}

pub(crate) fn commit(
    group: &GroupId,
    topic: TopicName,
    partitions: Vec<OffsetCommitRequestPartition>,
) -> OffsetCommitRequest {
    let topic = OffsetCommitRequestTopic::default().with_name(topic).with_partitions(partitions);
    OffsetCommitRequest::default().with_group_id(group.clone()).with_topics(vec![topic])
}

/// An OffsetFetch request for these partitions of a topic, or for all topics.
pub(crate) fn fetch(group: &GroupId, topic: Option<(TopicName, &[i32])>) -> OffsetFetchRequest {
    let topics = topic.map(|(name, partitions)| {
        vec![OffsetFetchRequestTopics::default().with_name(name).with_partition_indexes(partitions.to_vec())]
    });
    let group = OffsetFetchRequestGroup::default().with_group_id(group.clone()).with_topics(topics);
    OffsetFetchRequest::default().with_groups(vec![group]).with_topics(Some(vec![]))
}

fn fetch_old(group: &GroupId, topic: Option<(TopicName, &[i32])>) -> OffsetFetchRequest {
    let topics = topic.map(|(name, partitions)| {
        vec![OffsetFetchRequestTopic::default().with_name(name).with_partition_indexes(partitions.to_vec())]
    });
    OffsetFetchRequest::default().with_group_id(group.clone()).with_topics(topics)
}

pub(crate) fn delete(group: &GroupId, topic: TopicName, partitions: &[i32]) -> OffsetDeleteRequest {
    let partitions =
        partitions.iter().map(|index| OffsetDeleteRequestPartition::default().with_partition_index(*index));
    let topic = OffsetDeleteRequestTopic::default().with_name(topic).with_partitions(partitions.collect());
    OffsetDeleteRequest::default().with_group_id(group.clone()).with_topics(vec![topic])
}

/// Sorts groups, topics and partitions, which Kafka stores in hash maps.
pub(crate) fn in_order(response: &mut OffsetFetchResponse) {
    response.topics.sort_by_key(|topic| topic.name.clone());
    for topic in &mut response.topics {
        topic.partitions.sort_by_key(|partition| partition.partition_index);
    }
    response.groups.sort_by_key(|group| group.group_id.clone());
    for group in &mut response.groups {
        group.topics.sort_by_key(|topic| topic.name.clone());
        for topic in &mut group.topics {
            topic.partitions.sort_by_key(|partition| partition.partition_index);
        }
    }
}

/// Sends each offset request to a broker that is not the group's coordinator.
pub(crate) fn at_the_wrong_broker(client: &mut RecordingClient, broker: i32, group: &GroupId) {
    client.create("orders", &[&[1, 2]], &[]);
    let topic = client.topic("orders");
    client.request(broker, 9, &commit(group, topic.clone(), vec![partition(0, 1)]));
    client.request(broker, 9, &fetch(group, Some((topic.clone(), &[0]))));
    client.request(broker, 7, &fetch_old(group, Some((topic.clone(), &[0]))));
    client.request(broker, 7, &fetch_old(group, None));
    client.request(broker, 0, &delete(group, topic, &[0]));
}

fn committed_in_every_version(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 3]], &[]);
    let (group, broker) = group(client, "group");
    for version in 2..=9 {
        let partitions = vec![partition(0, i64::from(version)), partition(1, 7)];
        let mut request = commit(&group, client.topic("orders"), partitions);
        if version >= 6 {
            request.topics[0].partitions[0].committed_leader_epoch = 0;
        }
        client.request(broker, version, &request);
        client.request_sorted(broker, 9, &fetch(&group, None), in_order);
    }
}

fn invalid_commits(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    let topic = client.topic("orders");
    let partitions = vec![partition(0, 1), partition(1, 1), partition(-1, 1)];
    client.request(broker, 9, &commit(&group, topic.clone(), partitions));
    client.request(broker, 9, &commit(&group, client.topic("nowhere"), vec![partition(0, 1)]));
    for length in [4096, 4097] {
        let long = partition(0, 1).with_committed_metadata(Some(text(&"m".repeat(length))));
        client.request(broker, 9, &commit(&group, topic.clone(), vec![long]));
    }
    for partition in [partition(0, -1), partition(0, -5), partition(0, 1).with_committed_metadata(None)] {
        client.request(broker, 9, &commit(&group, topic.clone(), vec![partition]));
        client.request(broker, 9, &fetch(&group, None));
    }
    let unknown_member = commit(&group, topic.clone(), vec![partition(0, 1)]).with_member_id(text("nobody"));
    client.request(broker, 9, &unknown_member);
    client.request(broker, 9, &unknown_member.clone().with_generation_id_or_member_epoch(1));
    client.request(broker, 8, &unknown_member.clone().with_generation_id_or_member_epoch(1));
    client.request(broker, 9, &unknown_member.with_member_id(text("")).with_group_instance_id(Some(text("one"))));
    client.request(broker, 9, &commit(&group, topic, vec![partition(0, 1)]).with_topics(vec![]));
    let (nowhere, broker) = super::groups::group(client, "nowhere");
    let topic = client.topic("orders");
    client.request(
        broker,
        9,
        &commit(&nowhere, topic.clone(), vec![partition(0, 1)]).with_generation_id_or_member_epoch(3),
    );
    client.request(broker, 8, &commit(&nowhere, topic, vec![partition(0, 1)]).with_generation_id_or_member_epoch(3));
}

fn committed_by_members(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    let only = join_alone(client, broker, &group, &[]);
    let topic = client.topic("orders");
    let request = commit(&group, topic.clone(), vec![partition(0, 5)]).with_member_id(only.id.clone());
    for generation in [only.generation, only.generation + 1, only.generation - 1, -1] {
        client.request(broker, 9, &request.clone().with_generation_id_or_member_epoch(generation));
    }
    client.request(broker, 9, &request.clone().with_generation_id_or_member_epoch(1).with_member_id(text("nobody")));
    let instance = request.clone().with_generation_id_or_member_epoch(1).with_group_instance_id(Some(text("one")));
    client.request(broker, 9, &instance);
    // A commit without a member id, while the group has members.
    client.request(broker, 9, &commit(&group, topic, vec![partition(0, 6)]));
    client.request(broker, 9, &fetch(&group, None));
}

fn fetched_in_every_version(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 3]], &[]);
    let (group, broker) = group(client, "group");
    let request = commit(&group, client.topic("orders"), vec![partition(0, 5)]);
    client.request(broker, 9, &request);
    let topic = client.topic("orders");
    for version in 1..=9 {
        for topics in [Some((topic.clone(), &[0, 1][..])), None] {
            if version == 1 && topics.is_none() {
                continue;
            }
            let request = if version < 8 { fetch_old(&group, topics) } else { fetch(&group, topics) };
            let request = request.with_require_stable(version >= 7);
            client.request_sorted(broker, version, &request, in_order);
        }
    }
}

fn fetch_of_unknown_offsets(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    let known = client.topic("orders");
    let unknown = client.topic("nowhere");
    for version in [5, 9] {
        for topics in [Some((known.clone(), &[0, 7, -1][..])), Some((unknown.clone(), &[0][..])), None] {
            let request = if version < 8 { fetch_old(&group, topics) } else { fetch(&group, topics) };
            client.request_sorted(broker, version, &request, in_order);
        }
    }
    let mut request = fetch(&group, Some((known.clone(), &[0])));
    request.groups[0].member_id = Some(text("nobody"));
    request.groups[0].member_epoch = 0;
    client.request(broker, 9, &request);
    client.request(broker, 9, &OffsetFetchRequest::default());
    // The same fetch on a group with a member: with the member's epoch, with a wrong epoch, and from an unknown member.
    let only = join_alone(client, broker, &group, &[]);
    for (member, epoch) in [(&*only.id, 1), (&*only.id, 9), ("nobody", 1)] {
        request.groups[0].member_id = Some(text(member));
        request.groups[0].member_epoch = epoch;
        client.request(broker, 9, &request);
    }
}

fn several_groups(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let topic = client.topic("orders");
    let (first, broker) = group(client, "group");
    client.unrecorded(broker, 9, &commit(&first, topic.clone(), vec![partition(0, 3)]));
    let mut request = fetch(&first, None);
    for other in ["a", "b"] {
        let other = GroupId(text(&client.name(other)));
        request.groups.extend(fetch(&other, Some((topic.clone(), &[0]))).groups);
    }
    // Whether this broker also coordinates the other groups differs between clusters.
    client.request_sorted(broker, 9, &request, |response| {
        in_order(response);
        response.groups.retain(|result| result.group_id == first);
    });
    request.groups.truncate(1);
    request.groups.push(request.groups[0].clone());
    client.request_sorted(broker, 9, &request, in_order);
}

fn deleted(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[1, 2]], &[]);
    client.create("bills", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    let orders = client.topic("orders");
    client.request(broker, 0, &delete(&group, orders.clone(), &[0]));
    client.unrecorded(broker, 9, &commit(&group, orders.clone(), vec![partition(0, 3), partition(1, 4)]));
    client.unrecorded(broker, 9, &commit(&group, client.topic("bills"), vec![partition(0, 3)]));
    client.request(broker, 0, &delete(&group, orders.clone(), &[0, 7]));
    client.request(broker, 0, &delete(&group, client.topic("nowhere"), &[0]));
    client.request_sorted(broker, 9, &fetch(&group, None), in_order);
    join_alone(client, broker, &group, std::slice::from_ref(&orders.0));
    client.request(broker, 0, &delete(&group, orders, &[1]));
    client.request(broker, 0, &delete(&group, client.topic("bills"), &[0]));
    client.request_sorted(broker, 9, &fetch(&group, None), in_order);
}
