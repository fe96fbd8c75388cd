//! Checks that a group request is authorized and has reached the group's coordinator.

use kafka_protocol::error::ResponseError;

use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::machine::{Context, Machine};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{Operation, ResourceType};

/// Runs all checks for a group request, and returns the group's partition of `__consumer_offsets`.
///
/// # Errors
///
/// `GROUP_AUTHORIZATION_FAILED`, `INVALID_GROUP_ID` for an empty id, or `NOT_COORDINATOR`.
pub(crate) fn group(
    machine: &Machine,
    cx: &Context,
    id: &str,
    operation: Operation,
) -> Result<TopicPartition, ResponseError> {
    allowed(machine, cx, id, operation)?;
    if id.is_empty() {
        return Err(ResponseError::InvalidGroupId);
    }
    coordinated(machine, cx, id)
}

pub(crate) fn allowed(machine: &Machine, cx: &Context, id: &str, operation: Operation) -> Result<(), ResponseError> {
    let allowed = cx.is_authorized(machine, operation, ResourceType::Group, id);
    if allowed { Ok(()) } else { Err(ResponseError::GroupAuthorizationFailed) }
}

/// Checks that the receiving broker coordinates the group, and returns the group's partition of `__consumer_offsets`.
pub(crate) fn coordinated(machine: &Machine, cx: &Context, id: &str) -> Result<TopicPartition, ResponseError> {
    let key = known_partition(machine, CoordinatorKind::Group, id).ok_or(ResponseError::NotCoordinator)?;
    let leader = machine.metadata.partition(key).map(|partition| partition.leader);
    if leader == Some(cx.broker) { Ok(key) } else { Err(ResponseError::NotCoordinator) }
}

/// Formats the client's host as Kafka reports it for group members, such as `/127.0.0.1`.
pub(crate) fn host(cx: &Context) -> String {
    format!("/{}", cx.peer)
}
