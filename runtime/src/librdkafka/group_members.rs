//! Describes a consumer group. The Rust client's `fetch_group_list` sees only the classic protocol.

use std::collections::BTreeMap;
use std::ffi::{CStr, CString, c_char};
use std::ptr;
use std::time::Duration;

use rdkafka::bindings;
use rdkafka::client::{Client, ClientContext};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};

use super::write::milliseconds;

#[derive(Debug, Default)]
pub(crate) struct GroupDescription {
    /// Sorted, and formatted as `billing-0 on 127.0.0.1`. A group that does not exist has none.
    pub(crate) members: Vec<String>,
    pub(crate) is_stable: bool,
    /// Whether the coordinator assigns the partitions (KIP-848). The group may still have classic members.
    pub(crate) has_consumer_protocol: bool,
    /// The partitions of each member, by its id. A classic group reports them only while it is stable.
    pub(crate) assignments: BTreeMap<String, Vec<(String, i32)>>,
}

/// The [`members`](GroupDescription::members) of a group. Blocks.
pub(crate) fn group_members<C: ClientContext>(
    client: &Client<C>,
    group: &str,
    timeout: Duration,
) -> KafkaResult<Vec<String>> {
    describe_group(client, group, timeout).map(|description| description.members)
}

/// Asks the group's coordinator. Blocks.
///
/// After an error, drop the client within its `socket.timeout.ms`. librdkafka aborts the process if it reaches the
/// coordinator for a request that has timed out, as it would after an outage.
pub(crate) fn describe_group<C: ClientContext>(
    client: &Client<C>,
    group: &str,
    timeout: Duration,
) -> KafkaResult<GroupDescription> {
    let group = CString::new(group)?;
    // SAFETY: the client is alive, the request copies the name, and null selects the default options. The queue and the
    // event are each destroyed once, after their last use.
    unsafe {
        let queue = bindings::rd_kafka_queue_new(client.native_ptr());
        let mut groups = [group.as_ptr()];
        bindings::rd_kafka_DescribeConsumerGroups(client.native_ptr(), groups.as_mut_ptr(), 1, ptr::null(), queue);
        let event = bindings::rd_kafka_queue_poll(queue, milliseconds(timeout));
        let mut outcome = Err(RDKafkaErrorCode::OperationTimedOut);
        if !event.is_null() {
            outcome = description(event);
            bindings::rd_kafka_event_destroy(event);
        }
        bindings::rd_kafka_queue_destroy(queue);
        outcome.map_err(KafkaError::GroupListFetch)
    }
}

/// # Safety
///
/// `event` must be alive.
unsafe fn description(event: *mut bindings::rd_kafka_event_t) -> Result<GroupDescription, RDKafkaErrorCode> {
    // SAFETY: all data read here belongs to the event. Its strings are C strings or null, and each list has `cnt`
    // elements.
    unsafe {
        let code = RDKafkaErrorCode::from(bindings::rd_kafka_event_error(event));
        let result = bindings::rd_kafka_event_DescribeConsumerGroups_result(event);
        if code != RDKafkaErrorCode::NoError || result.is_null() {
            return Err(code);
        }
        let mut count = 0;
        let groups = bindings::rd_kafka_DescribeConsumerGroups_result_groups(result, &raw mut count);
        let group = if count == 1 { *groups } else { return Err(RDKafkaErrorCode::BadMessage) };
        match bindings::rd_kafka_error_code(bindings::rd_kafka_ConsumerGroupDescription_error(group)).into() {
            RDKafkaErrorCode::NoError => {}
            RDKafkaErrorCode::GroupIdNotFound => return Ok(GroupDescription::default()),
            code => return Err(code),
        }
        let text = |text: *const c_char| if text.is_null() { c"" } else { CStr::from_ptr(text) }.to_string_lossy();
        let is_stable = bindings::rd_kafka_ConsumerGroupDescription_state(group)
            == bindings::rd_kafka_consumer_group_state_t::RD_KAFKA_CONSUMER_GROUP_STATE_STABLE;
        let has_consumer_protocol = bindings::rd_kafka_ConsumerGroupDescription_type(group)
            == bindings::rd_kafka_consumer_group_type_t::RD_KAFKA_CONSUMER_GROUP_TYPE_CONSUMER;
        let (mut members, mut assignments) = (Vec::new(), BTreeMap::<String, Vec<_>>::new());
        for index in 0..bindings::rd_kafka_ConsumerGroupDescription_member_count(group) {
            let member = bindings::rd_kafka_ConsumerGroupDescription_member(group, index);
            let client_id = text(bindings::rd_kafka_MemberDescription_client_id(member));
            let host = text(bindings::rd_kafka_MemberDescription_host(member));
            members.push(format!("{client_id} on {}", host.trim_start_matches('/')));
            let id = text(bindings::rd_kafka_MemberDescription_consumer_id(member));
            let owned = assignments.entry(id.into_owned()).or_default();
            let assignment = bindings::rd_kafka_MemberDescription_assignment(member);
            let Some(list) = bindings::rd_kafka_MemberAssignment_partitions(assignment).as_ref() else { continue };
            let elements = (0..usize::try_from(list.cnt).unwrap_or_default()).map(|index| &*list.elems.add(index));
            owned.extend(elements.map(|element| (text(element.topic).into_owned(), element.partition)));
        }
        members.sort_unstable();
        Ok(GroupDescription { members, is_stable, has_consumer_protocol, assignments })
    }
}
