//! Handles `OffsetDelete`, and deletes the offsets of deleted topics.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use kafka_protocol::messages::{OffsetDeleteRequest, OffsetDeleteResponse};

use super::{NamedPartition, commit};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::group::records::{Entry, offset as record};
use crate::api::group::{Kind, access, store};
use crate::api::machine::{Context, Machine, Outcome};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::Operation;

/// Handles `OffsetDelete`, which deletes offsets only for topics that the group is not subscribed to.
pub(crate) fn offset_delete(machine: &mut Machine, cx: &Context, request: &OffsetDeleteRequest) -> Outcome {
    let group = request.group_id.to_string();
    let key = match access::group(machine, cx, &group, Operation::Delete).and_then(|key| {
        check(machine, &group)?;
        Ok(key)
    }) {
        Ok(key) => key,
        Err(error) => return OffsetDeleteResponse::default().with_error_code(error.code()).into(),
    };
    let (mut to_delete, mut topics) = (Vec::new(), Vec::new());
    for topic in &request.topics {
        let mut partitions = Vec::new();
        for partition in &topic.partitions {
            let index = partition.partition_index;
            let result = commit::readable(machine, cx, &topic.name, index).and_then(|_| {
                let read = machine.groups.kind(&group).is_some_and(|kind| kind.is_subscribed(&topic.name));
                if read { Err(ResponseError::GroupSubscribedToTopic) } else { Ok(()) }
            });
            if result.is_ok() {
                to_delete.push((topic.name.to_string(), index));
            }
            let error = result.err().map_or(0, |error| error.code());
            partitions
                .push(OffsetDeleteResponsePartition::default().with_partition_index(index).with_error_code(error));
        }
        topics.push(OffsetDeleteResponseTopic::default().with_name(topic.name.clone()).with_partitions(partitions));
    }
    for topic in &mut topics {
        topic.partitions.sort_by_key(|partition| !commit::is_prevalidation_error(partition.error_code));
    }
    topics.sort_by_key(|topic| !topic.partitions.iter().any(|one| commit::is_prevalidation_error(one.error_code)));
    match delete_offsets(machine, key, &group, to_delete) {
        Ok(()) => OffsetDeleteResponse::default().with_topics(topics).into(),
        Err(error) => OffsetDeleteResponse::default().with_error_code(error.code()).into(),
    }
}

fn check(machine: &Machine, group: &str) -> Result<(), ResponseError> {
    match machine.groups.kind(group).ok_or(ResponseError::GroupIdNotFound)? {
        Kind::Classic(current)
            if !current.members.is_empty() && current.protocol_type.as_deref() != Some("consumer") =>
        {
            Err(ResponseError::NonEmptyGroup)
        }
        Kind::Classic(_) | Kind::Consumer(_) => Ok(()),
    }
}

/// Writes tombstones for offsets, and removes them from memory.
pub(crate) fn delete_offsets(
    machine: &mut Machine,
    key: TopicPartition,
    group: &str,
    partitions: Vec<NamedPartition>,
) -> Result<(), ResponseError> {
    let current = machine.groups.offsets(group);
    let partitions: Vec<NamedPartition> = partitions
        .into_iter()
        .filter(|named_partition| current.is_some_and(|o| o.contains_key(named_partition)))
        .collect();
    let tombstone =
        |(topic, partition): &NamedPartition| Entry { key: record::key(group, topic, *partition), value: None };
    let entries: Vec<Entry> = partitions.iter().map(tombstone).collect();
    store::append(machine, key, &entries)?;
    if let Some(current) = machine.groups.all.get_mut(group) {
        for named_partition in &partitions {
            current.offsets.remove(named_partition);
        }
    }
    Ok(())
}

/// Deletes all committed and pending offsets of a deleted topic.
pub(crate) fn topic_deleted(machine: &mut Machine, name: &str) {
    for group in machine.groups.all.keys().cloned().collect::<Vec<_>>() {
        let partitions: Vec<NamedPartition> = machine
            .groups
            .offsets(&group)
            .into_iter()
            .flat_map(|offsets| offsets.keys())
            .filter(|(topic, _)| topic == name)
            .cloned()
            .collect();
        let Some(key) = known_partition(machine, CoordinatorKind::Group, &group) else { continue };
        if let Err(error) = delete_offsets(machine, key, &group, partitions) {
            tracing::warn!(group, topic = name, %error, "cannot delete the committed offsets of a deleted topic");
        }
    }
    for pending in machine.groups.pending.values_mut() {
        pending.retain(|(_, (topic, _)), _| topic != name);
    }
}
