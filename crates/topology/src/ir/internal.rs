//! The internal topics of a service as one list, and their configurable retention.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use indexmap::IndexMap;

use super::{FailureRole, Replicas, Service, TopicId, Topology};
use crate::name::TopicName;
use crate::source::Spanned;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InternalKind {
    DeadLetter,
    Retry,
    /// A repartition topic, or the subscription or response topic of a foreign-key join.
    Repartition,
    Changelog,
}

/// The `retention.ms` that one layer sets for each kind of internal topic. The retention of changelogs cannot be set.
pub(crate) type InternalRetention = BTreeMap<InternalKind, Spanned<String>>;

/// A retry, dead-letter, repartition or changelog topic.
#[derive(Debug)]
pub(crate) struct InternalTopic {
    pub(crate) name: TopicName,
    pub(crate) kind: InternalKind,
    pub(crate) partitions: NonZeroU32,
    pub(crate) replication_factor: Replicas,
    pub(crate) config: IndexMap<String, String>,
    /// The declared topics whose records reach it.
    pub(crate) sources: BTreeSet<TopicId>,
}

impl InternalKind {
    /// Its word in the manifest.
    pub(crate) const fn key(self) -> &'static str {
        match self {
            Self::DeadLetter => "dead_letter",
            Self::Retry => "retry",
            Self::Repartition => "repartition",
            Self::Changelog => "changelog",
        }
    }

    /// The noun for a topic of this kind, in messages.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::DeadLetter => "dead-letter topic",
            Self::Retry => "retry topic",
            Self::Repartition => "repartition topic",
            Self::Changelog => "changelog topic",
        }
    }
}

impl FailureRole {
    pub(crate) fn kind(self) -> InternalKind {
        if self == Self::DeadLetters { InternalKind::DeadLetter } else { InternalKind::Retry }
    }
}

impl Topology {
    /// All internal topics of a service.
    pub(crate) fn internal_topics(&self, service: &Service) -> Vec<InternalTopic> {
        let failures = self.failure_topics(service).into_iter().map(|topic| InternalTopic {
            name: topic.name,
            kind: topic.role.kind(),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            config: topic.config,
            sources: service.reads_as_group().map(|source| source.value).collect(),
        });
        let flows = self.flow_topics(service).into_iter().map(|topic| InternalTopic {
            name: topic.name,
            kind: if topic.role.is_changelog() { InternalKind::Changelog } else { InternalKind::Repartition },
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            config: topic.config,
            sources: service.processor().map_or_default(|flow| flow.sources(topic.role.stage())),
        });
        failures.chain(flows).collect()
    }

    /// The `retention.ms` that the manifest sets for a kind of internal topic of a service, in the selected environment.
    pub(crate) fn internal_retention<'t>(
        &'t self,
        service: &'t Service,
        kind: InternalKind,
    ) -> Option<&'t Spanned<String>> {
        let of_environment = || self.selected_overrides()?.internal_retention.get(&kind);
        service.internal_retention.get(&kind).or_else(of_environment).or(self.layers.internal_retention.get(&kind))
    }
}
