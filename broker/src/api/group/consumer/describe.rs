//! Handles `ConsumerGroupDescribe`.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use kafka_protocol::messages::{ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::by_topic;
use super::group::{ConsumerGroup, Member};
use crate::api::group::admin::{OPERATIONS_OMITTED, invalid_first};
use crate::api::group::assign::{Assignor, Partitions};
use crate::api::group::{Kind, access};
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::security::authorizer::authorized_operations;
use crate::protocol::text;
use crate::storage::metadata::acl::{Operation, ResourceType};

pub(crate) fn describe(machine: &mut Machine, cx: &Context, request: &ConsumerGroupDescribeRequest) -> Outcome {
    let machine = &*machine;
    let groups = invalid_first(&request.group_ids).map(|id| {
        let group = DescribedGroup::default().with_group_id(id.clone()).with_authorized_operations(OPERATIONS_OMITTED);
        let missing = |message: String| {
            group
                .clone()
                .with_error_code(ResponseError::GroupIdNotFound.code())
                .with_error_message(Some(message.into()))
        };
        match access::group(machine, cx, id, Operation::Describe) {
            Err(error) => group.with_error_code(error.code()),
            Ok(_) => match machine.groups.kind(id) {
                None => missing(format!("Group {} not found.", id.as_str())),
                Some(Kind::Classic(_)) => missing(format!("Group {} is not a consumer group.", id.as_str())),
                Some(Kind::Consumer(current)) => {
                    let group = if request.include_authorized_operations {
                        let operations = authorized_operations(machine, cx, ResourceType::Group, id);
                        group.with_authorized_operations(operations)
                    } else {
                        group
                    };
                    described(machine, cx, group, current)
                }
            },
        }
    });
    ConsumerGroupDescribeResponse::default().with_groups(groups.collect()).into()
}

fn described(machine: &Machine, cx: &Context, group: DescribedGroup, current: &ConsumerGroup) -> DescribedGroup {
    let mut topics = current.members.values().flat_map(Member::subscribed_topics);
    if !topics.all(|topic| cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, topic)) {
        let message = "The group has described topic(s) that the client is not authorized to describe.";
        return group
            .with_error_code(ResponseError::TopicAuthorizationFailed.code())
            .with_error_message(Some(StrBytes::from_static_str(message)));
    }
    let allowed: Vec<Assignor> = machine
        .config()
        .broker_str("group.consumer.assignors")
        .split(',')
        .filter_map(|name| Assignor::named(name.trim()))
        .collect();
    let members = current.members.values().map(|member| described_member(machine, current, member)).collect();
    group
        .with_group_state(StrBytes::from_static_str(current.state().name()))
        .with_group_epoch(current.epoch)
        .with_assignment_epoch(current.assignment_epoch)
        .with_assignor_name(StrBytes::from_static_str(current.assignor(&allowed).name()))
        .with_members(members)
}

fn described_member(machine: &Machine, group: &ConsumerGroup, member: &Member) -> DescribedMember {
    let none = Partitions::new();
    let target = group.target.get(&member.id).unwrap_or(&none);
    // A member owns the partitions that it must revoke until it confirms the revocation.
    let owned = member.assigned.union(&member.revoking).copied().collect();
    DescribedMember::default()
        .with_member_id(text(&member.id))
        .with_instance_id(member.instance.as_deref().map(text))
        .with_rack_id(member.rack.as_deref().map(text))
        .with_member_epoch(member.epoch)
        .with_client_id(text(&member.client_id))
        .with_client_host(text(&member.client_host))
        .with_subscribed_topic_names(member.topics.iter().map(|name| TopicName(text(name))).collect())
        .with_subscribed_topic_regex(Some(text(member.regex.as_deref().unwrap_or_default())))
        .with_assignment(assignment(machine, &owned))
        .with_target_assignment(assignment(machine, target))
        .with_member_type(i8::from(member.classic.is_none()))
}

fn assignment(machine: &Machine, partitions: &Partitions) -> Assignment {
    let topics = by_topic(partitions).into_iter().filter_map(|(id, partitions)| {
        let name = TopicName(text(&machine.metadata.topic_by_id(id)?.name));
        Some(TopicPartitions::default().with_topic_id(id).with_topic_name(name).with_partitions(partitions))
    });
    Assignment::default().with_topic_partitions(topics.collect())
}
