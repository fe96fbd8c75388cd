//! The properties that classic groups and consumer groups have in common.

use super::Kind;
use super::classic::group::ClassicGroup;
use super::subscription::Subscription;

impl Kind {
    /// Returns the group's type as `ListGroups` reports it.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Classic(_) => "classic",
            Self::Consumer(_) => "consumer",
        }
    }

    pub(crate) fn state(&self) -> &'static str {
        match self {
            Self::Classic(group) => group.state.name(),
            Self::Consumer(group) => group.state().name(),
        }
    }

    pub(crate) fn protocol_type(&self) -> &str {
        match self {
            Self::Classic(group) => group.protocol_type.as_deref().unwrap_or_default(),
            Self::Consumer(_) => "consumer",
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Self::Classic(group) => group.state == super::classic::group::State::Empty,
            Self::Consumer(group) => group.members.is_empty(),
        }
    }

    /// Whether any member may be subscribed to this topic.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        match self {
            Self::Classic(group) => classic_is_subscribed(group, topic),
            Self::Consumer(group) => group.is_subscribed(topic),
        }
    }
}

/// A member whose subscription cannot be parsed counts as subscribed to every topic.
fn classic_is_subscribed(group: &ClassicGroup, topic: &str) -> bool {
    if group.members.is_empty() || group.protocol_type.as_deref() != Some("consumer") {
        return false;
    }
    let Some(protocol) = group.protocol.as_deref() else { return true };
    group.members.values().any(|member| {
        Subscription::read(&member.metadata(Some(protocol))).is_none_or(|read| read.topics.contains(topic))
    })
}
