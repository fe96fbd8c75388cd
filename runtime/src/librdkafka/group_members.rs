//! Lists the members of a consumer group. The Rust client's `fetch_group_list` sees only the classic protocol.

use std::ffi::{CStr, CString, c_char};
use std::ptr;
use std::time::Duration;

use rdkafka::bindings;
use rdkafka::client::{Client, ClientContext};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};

use super::write::milliseconds;

/// Lists the members, sorted and formatted as `billing-0 on 127.0.0.1`. A group that does not exist has none. Blocks.
pub(crate) fn group_members<C: ClientContext>(
    client: &Client<C>,
    group: &str,
    timeout: Duration,
) -> KafkaResult<Vec<String>> {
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
            outcome = members(event);
            bindings::rd_kafka_event_destroy(event);
        }
        bindings::rd_kafka_queue_destroy(queue);
        outcome.map_err(KafkaError::GroupListFetch)
    }
}

/// # Safety
///
/// `event` must be alive.
unsafe fn members(event: *mut bindings::rd_kafka_event_t) -> Result<Vec<String>, RDKafkaErrorCode> {
    // SAFETY: all data read here belongs to the event. Its strings are C strings or null.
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
            RDKafkaErrorCode::GroupIdNotFound => return Ok(Vec::new()),
            code => return Err(code),
        }
        let text = |text: *const c_char| if text.is_null() { c"" } else { CStr::from_ptr(text) }.to_string_lossy();
        let describe = |index| {
            let member = bindings::rd_kafka_ConsumerGroupDescription_member(group, index);
            let client_id = text(bindings::rd_kafka_MemberDescription_client_id(member));
            let host = text(bindings::rd_kafka_MemberDescription_host(member));
            format!("{client_id} on {}", host.trim_start_matches('/'))
        };
        let count = bindings::rd_kafka_ConsumerGroupDescription_member_count(group);
        let mut members: Vec<String> = (0..count).map(describe).collect();
        members.sort_unstable();
        Ok(members)
    }
}
