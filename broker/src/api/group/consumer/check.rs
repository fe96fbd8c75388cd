//! Validates the heartbeats, offset commits and offset fetches of a consumer group.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::ConsumerGroupHeartbeatRequest;
use regex_lite::Regex;

use super::group::{ConsumerGroup, Member, STATIC_LEAVE};
use super::heartbeat::Heartbeat;
use crate::api::group::consumer::fresh_member_id;
use crate::api::group::offsets::commit::Committer;
use crate::api::group::{Kind, access};
use crate::api::machine::{Context, Machine};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{Operation, ResourceType};
use crate::storage::metadata::{Metadata, TopicPartition};

/// Validates a heartbeat without looking at the group. The order of the checks and the messages are Kafka's.
pub(super) fn heartbeat(
    machine: &Machine,
    cx: &Context,
    request: ConsumerGroupHeartbeatRequest,
) -> Result<Heartbeat, ApiError> {
    access::allowed(machine, cx, &request.group_id, Operation::Read).map_err(super::without_message)?;
    for topic in request.subscribed_topic_names.iter().flatten() {
        if !cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, topic) {
            return Err(super::without_message(ResponseError::TopicAuthorizationFailed));
        }
    }
    shape(cx, &request)?;
    assignor(machine, &request)?;
    let topics =
        |names: Vec<kafka_protocol::messages::TopicName>| names.iter().map(|name| name.as_str().to_owned()).collect();
    let mut member = request.member_id.to_string();
    if member.is_empty() {
        member = fresh_member_id();
    }
    Ok(Heartbeat {
        group: request.group_id.to_string(),
        member,
        epoch: request.member_epoch,
        instance: request.instance_id.map(|id| id.to_string()),
        rack: request.rack_id.map(|id| id.to_string()),
        client_id: cx.client_id.clone(),
        client_host: access::host(cx),
        rebalance_timeout: Some(i64::from(request.rebalance_timeout_ms)).filter(|timeout| *timeout >= 0),
        topics: request.subscribed_topic_names.map(topics),
        regex: request.subscribed_topic_regex.map(|regex| regex.to_string()),
        matched: BTreeSet::new(),
        assignor: request.server_assignor.map(|name| name.to_string()),
        owned: request.topic_partitions.map(|topics| {
            let keys = topics.into_iter().flat_map(|topic| {
                let id = topic.topic_id;
                topic.partitions.into_iter().map(move |partition| TopicPartition { topic: id, partition })
            });
            keys.collect()
        }),
        classic: None,
    })
}

fn shape(cx: &Context, request: &ConsumerGroupHeartbeatRequest) -> Result<(), ApiError> {
    let wrong = |message: &str| Err(ApiError::new(ResponseError::InvalidRequest, message));
    let is_empty = |text: &Option<kafka_protocol::protocol::StrBytes>| text.as_ref().is_some_and(|id| id.is_empty());
    let joins = request.member_epoch == 0;
    if request.group_id.trim().is_empty() {
        wrong("GroupId can't be empty.")
    } else if request.member_id.trim().is_empty() && (cx.version >= 1 || !joins) {
        wrong("MemberId can't be empty.")
    } else if is_empty(&request.instance_id) {
        wrong("InstanceId can't be empty.")
    } else if is_empty(&request.rack_id) {
        wrong("RackId can't be empty.")
    } else if joins && request.rebalance_timeout_ms == -1 {
        wrong("RebalanceTimeoutMs must be provided in first request.")
    } else if joins && request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()) {
        wrong("TopicPartitions must be empty when (re-)joining.")
    } else if joins && request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none() {
        wrong("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
    } else if request.member_epoch == STATIC_LEAVE && request.instance_id.is_none() {
        wrong("InstanceId can't be null.")
    } else if request.member_epoch < STATIC_LEAVE {
        wrong("MemberEpoch is invalid.")
    } else {
        Ok(())
    }
}

fn assignor(machine: &Machine, request: &ConsumerGroupHeartbeatRequest) -> Result<(), ApiError> {
    let Some(assignor) = &request.server_assignor else { return Ok(()) };
    let allowed: Vec<&str> =
        machine.config().broker_str("group.consumer.assignors").split(',').map(str::trim).collect();
    if allowed.contains(&assignor.as_str()) {
        return Ok(());
    }
    let message =
        format!("ServerAssignor {} is not supported. Supported assignors: {}.", assignor.as_str(), allowed.join(", "));
    Err(ApiError::new(ResponseError::UnsupportedAssignor, message))
}

/// Resolves the member's regex to the topics that its principal may describe. As with RE2J's `matches`, the regex must
/// match the whole name.
///
/// # Errors
///
/// Fails if the regex is invalid.
pub(super) fn subscription(machine: &Machine, cx: &Context, beat: Heartbeat) -> Result<Heartbeat, ApiError> {
    let current = match machine.groups.kind(&beat.group) {
        Some(Kind::Consumer(group)) => group.members.get(&beat.member).and_then(|member| member.regex.as_deref()),
        _ => None,
    };
    let Some(text) = beat.regex.as_deref().or(current).filter(|text| !text.is_empty()) else { return Ok(beat) };
    let regex = compile(text).map_err(|error| {
        let error = error.to_string();
        let why = re2j_message(&error);
        let message = format!("SubscribedTopicRegex `{text}` is not a valid regular expression: {why}.");
        ApiError::new(ResponseError::InvalidRegularExpression, message)
    })?;
    let seen = machine.metadata.topics().map(|topic| &topic.name).filter(|name| {
        regex.is_match(name) && cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, name)
    });
    let matched = seen.cloned().collect();
    Ok(Heartbeat { matched, ..beat })
}

/// Translates common regex errors to the messages of RE2J, which Kafka uses.
fn re2j_message(error: &str) -> &str {
    let message = [
        ("character class has no", "missing closing ]"),
        ("class begins with", "missing closing ]"),
        ("unclosed character class", "missing closing ]"),
        ("open group", "missing closing )"),
        ("closing ')' without", "unexpected )"),
        ("repetition operator must", "missing argument to repetition operator"),
        ("before it finished", "trailing backslash at end of expression"),
        ("range", "invalid character class range"),
        ("escape", "invalid escape sequence"),
        ("look-around", "invalid or unsupported Perl syntax"),
    ];
    message.iter().find(|(ours, _)| error.contains(ours)).map_or(error, |(_, theirs)| theirs)
}

fn compile(text: &str) -> Result<Regex, regex_lite::Error> {
    // Compile the regex alone first, because the wrapping group would make `a)(b` valid.
    Regex::new(text)?;
    Regex::new(&format!("^(?:{text})$"))
}

impl ConsumerGroup {
    /// Resolves the members' regular expressions against the current topics.
    pub(super) fn resolve_regexes(&mut self, metadata: &Metadata) {
        for member in self.members.values_mut() {
            let Some(Ok(regex)) = member.regex.as_deref().map(compile) else { continue };
            let names = metadata.topics().map(|topic| &topic.name);
            member.matched = names.filter(|name| regex.is_match(name)).cloned().collect();
        }
    }

    /// Checks that a client may commit offsets now.
    ///
    /// # Errors
    ///
    /// `UNKNOWN_MEMBER_ID`, or `STALE_MEMBER_EPOCH` if the epoch is not the member's current epoch.
    pub(crate) fn check_commit(&self, committer: Committer<'_>) -> Result<(), ResponseError> {
        let Committer { member, instance, generation, transactional, version } = committer;
        let anonymous = generation < 0 && member.is_empty() && instance.is_none();
        if (generation < 0 && self.members.is_empty()) || (transactional && anonymous) {
            return Ok(());
        }
        let current = self.members.get(member).ok_or(ResponseError::UnknownMemberId)?;
        if !transactional && current.classic.is_none() && version < 9 {
            return Err(ResponseError::UnsupportedVersion);
        }
        match check_epoch(current, generation) {
            Err(_) if transactional => Err(ResponseError::IllegalGeneration),
            checked => checked,
        }
    }

    /// Checks that a client may fetch offsets. A request without a member id and epoch is always allowed.
    ///
    /// # Errors
    ///
    /// The same as for [`check_commit`](Self::check_commit).
    pub(crate) fn check_fetch(&self, member: Option<&str>, epoch: i32) -> Result<(), ResponseError> {
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let current = self.members.get(member.unwrap_or_default()).ok_or(ResponseError::UnknownMemberId)?;
        check_epoch(current, epoch)
    }
}

/// Checks a member's epoch. For a classic member, the epoch is its generation.
fn check_epoch(member: &Member, epoch: i32) -> Result<(), ResponseError> {
    match &member.classic {
        _ if member.epoch == epoch => Ok(()),
        Some(_) => Err(ResponseError::IllegalGeneration),
        None => Err(ResponseError::StaleMemberEpoch),
    }
}
