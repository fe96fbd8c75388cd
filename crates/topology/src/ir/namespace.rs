//! Determines which declarations exist in an environment, and their names on its cluster.
//!
//! This is the only place where a declared name becomes a name on the cluster. [`Topology::select`] applies the
//! namespace, so plans, ACLs, exports and operations need no prefix handling of their own. Internal topics,
//! transactional ids and most subjects get the prefix too, because their names are derived from those of topics and
//! groups. Generated code contains the declared names, and the runtime prefixes them by the same rule, using
//! [`Topology::prefix_variables`].

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{ConnectorId, Granted, Service, ServiceId, ServiceKind, Topic, TopicId, Topology};
use crate::kafka::acl::{Acl, Pattern, Resource, Right};
use crate::name::{NamePrefix, TopicName};
use crate::source::{Location, Spanned};

/// The prefix of an environment, and the declarations that do not exist in it.
#[derive(Clone, Debug, Default)]
pub struct Namespace {
    /// The prefix of its topics, groups, subjects and transactional ids.
    pub prefix: Option<Spanned<NamePrefix>>,
    /// The value of `prefixed` for each topic whose override sets it.
    pub(crate) prefixed: BTreeMap<TopicId, bool>,
    /// The topics that do not exist in the environment, each with the location of its `environments` key.
    pub(crate) absent_topics: BTreeMap<TopicId, Location>,
    /// The services that do not exist in the environment, each with the location of its `environments` key.
    pub(crate) absent_services: BTreeMap<ServiceId, Location>,
    /// The connectors that do not exist in the environment, each with the location of its `environments` key.
    pub(crate) absent_connectors: BTreeMap<ConnectorId, Location>,
}

impl Namespace {
    /// The environment variable that holds the prefix.
    ///
    /// The name starts with `TOPOLOGY_KAFKA_` on purpose. A runtime that predates prefixes takes it for an unknown
    /// librdkafka property and refuses to start. That runtime would ignore a variable with any other name, and use the
    /// topics of another environment.
    pub const PREFIX_VARIABLE: &str = "TOPOLOGY_KAFKA_PREFIX";
    /// The environment variable that lists the topics without the prefix, separated by commas.
    pub const UNPREFIXED_VARIABLE: &str = "TOPOLOGY_UNPREFIXED_TOPICS";

    pub(crate) fn is_empty(&self) -> bool {
        self.prefix.is_none() && !self.is_partial()
    }

    /// Whether the environment lacks a topic, a service or a connector of the manifest.
    pub fn is_partial(&self) -> bool {
        !self.absent_topics.is_empty() || !self.absent_services.is_empty() || !self.absent_connectors.is_empty()
    }

    /// The prefix; empty if there is none.
    pub fn prefix(&self) -> &str {
        self.prefix.as_ref().map_or("", |prefix| prefix.value.as_str())
    }
}

impl Topology {
    /// This topology with the names that the manifest declares, and with the services of all environments.
    pub fn as_declared(&self) -> &Self {
        self.as_declared.as_deref().unwrap_or(self)
    }

    /// The prefix that has been applied to the names in this topology; empty if there is none.
    pub fn prefix(&self) -> &str {
        self.namespace().filter(|_| self.as_declared.is_some()).map_or("", Namespace::prefix)
    }

    /// The topology's name with the prefix. Ownership of resources is recorded under this name, so environments with
    /// different prefixes are as separate as two manifests.
    pub fn prefixed_name(&self) -> String {
        format!("{}{}", self.prefix(), self.name.value)
    }

    /// The environment variables from which a generated service derives its names on the cluster. Empty without a
    /// prefix.
    pub fn prefix_variables(&self) -> Vec<(&'static str, String)> {
        if self.prefix().is_empty() {
            return Vec::new();
        }
        let topics = self.existing_topics().filter(|topic| !topic.is_prefixed);
        let names: Vec<String> = topics.flat_map(names_of).map(ToString::to_string).collect();
        let unprefixed = (!names.is_empty()).then(|| (Namespace::UNPREFIXED_VARIABLE, names.join(",")));
        [(Namespace::PREFIX_VARIABLE, self.prefix().to_owned())].into_iter().chain(unprefixed).collect()
    }

    /// Resolves a topic name that a user has typed. A declared or internal topic gets its prefix, because the bare name
    /// may belong to another environment. Any other name is unchanged.
    pub fn topic_on_cluster(&self, name: &str) -> String {
        self.known_topic(name).unwrap_or_else(|| name.to_owned())
    }

    /// Like [`Topology::topic_on_cluster`], for a consumer group.
    pub fn group_on_cluster(&self, id: &str) -> String {
        self.known_group(id).unwrap_or_else(|| id.to_owned())
    }

    /// If `name` is a known topic with another environment's prefix or with no prefix, that topic's name in the
    /// selected environment.
    pub fn own_topic_for(&self, name: &str) -> Option<String> {
        self.own_name_for(name, Self::known_topic)
    }

    /// Like [`Topology::own_topic_for`], for a consumer group.
    pub fn own_group_for(&self, id: &str) -> Option<String> {
        self.own_name_for(id, Self::known_group)
    }

    fn own_name_for(&self, name: &str, known: fn(&Self, &str) -> Option<String>) -> Option<String> {
        let prefixes = self.environments.iter().map(|environment| environment.overrides.namespace.prefix()).chain([""]);
        let own: Vec<String> = prefixes.filter_map(|prefix| known(self, name.strip_prefix(prefix)?)).collect();
        own.first().filter(|_| own.iter().all(|one| one != name)).cloned()
    }

    /// The name on the cluster of a declared, renamed or internal topic.
    fn known_topic(&self, name: &str) -> Option<String> {
        let declared = self.as_declared();
        let mut names = declared.topics.iter().flat_map(names_of).zip(self.topics.iter().flat_map(names_of));
        if let Some((_, own)) = names.find(|(known, _)| known.as_str() == name) {
            return Some(own.to_string());
        }
        let is_internal = |service| Self::internal_topic_names(service).iter().any(|own| own == name);
        declared.services.iter().any(is_internal).then(|| format!("{}{name}", self.prefix()))
    }

    /// The name on the cluster of the consumer group of a service or a sink, or of the group of a producer's outbox.
    fn known_group(&self, id: &str) -> Option<String> {
        let declared = self.as_declared();
        let has_it = |service: &Service| match service.group() {
            Some(group) => group.as_str() == id,
            None => !service.is_broadcast() && declared.outbox_name(service) == id,
        };
        let mut sinks = declared.connectors.iter().zip(&self.connectors);
        let sink = sinks.find(|(known, _)| known.consumer_group().is_some_and(|group| group.as_str() == id));
        let of_sink = || Some(sink?.1.consumer_group()?.to_string());
        declared.services.iter().any(has_it).then(|| format!("{}{id}", self.prefix())).or_else(of_sink)
    }

    /// The names of a service's retry, dead-letter and internal topics. Some may exceed the length limit of topic
    /// names.
    pub(crate) fn internal_topic_names(service: &Service) -> Vec<String> {
        let Some(reading) = service.reading() else { return Vec::new() };
        let failures = reading.failure_suffixes().map(|suffix| format!("{}{suffix}", reading.group));
        failures.chain(service.processor().into_iter().flat_map(super::Processor::flow_topic_names)).collect()
    }

    /// The prefix of a topic's subjects.
    pub(super) fn prefix_of(&self, topic: &Topic) -> &str {
        if topic.is_prefixed { self.prefix() } else { "" }
    }

    /// Whether a service of [`Topology::as_declared`] exists in the selected environment.
    pub(crate) fn has_service(&self, id: ServiceId) -> bool {
        self.namespace().is_none_or(|namespace| !namespace.absent_services.contains_key(&id))
    }

    /// The namespace of the selected environment; `None` if it changes nothing.
    pub(super) fn namespace(&self) -> Option<&Namespace> {
        Some(&self.environments[self.selected?].overrides.namespace).filter(|namespace| !namespace.is_empty())
    }

    /// Removes the declarations that the selected environment lacks, and adds its prefix.
    pub(super) fn apply_namespace(&mut self) {
        let Some(namespace) = self.namespace().cloned() else { return };
        self.as_declared = Some(Arc::new(self.clone()));
        let mut ids = (0..).map(ServiceId);
        self.services.retain(|_| ids.next().is_some_and(|id| !namespace.absent_services.contains_key(&id)));
        for grant in self.access.iter_mut().flat_map(|access| &mut access.grants) {
            for topics in [&mut grant.read, &mut grant.write] {
                topics.retain(|topic| !matches!(topic.value, Granted::One(id) if !self.topics[id.0].exists));
            }
        }
        let Some(Spanned { value: prefix, .. }) = &namespace.prefix else { return };
        for (index, topic) in self.topics.iter_mut().enumerate() {
            topic.is_prefixed = namespace.prefixed.get(&TopicId(index)).copied().unwrap_or(topic.external.is_none());
            if topic.is_prefixed {
                topic.name = prefix.topic(&topic.name);
                topic.was.iter_mut().for_each(|was| was.value = prefix.topic(&was.value));
            }
        }
        for service in &mut self.services {
            let reading = match &mut service.kind {
                ServiceKind::Producer(_) => continue,
                ServiceKind::Processor(processor) => &mut processor.reading,
                ServiceKind::Consumer(consumer) => &mut consumer.reading,
            };
            reading.group = prefix.group(&reading.group);
        }
        for connector in &mut self.connectors {
            connector.name = prefix.connector(&connector.name);
            connector.group.iter_mut().for_each(|group| group.value = prefix.group(&group.value));
        }
        self.configure_connectors();
        self.prefix_access(prefix);
        let denials = self.lost_denials();
        if let Some(access) = &mut self.access {
            access.acls.extend(denials);
        }
    }

    /// The denials that prefixing would lose. If a denial matches a declared topic before prefixing but not after, the
    /// result has a literal denial for that topic.
    fn lost_denials(&self) -> Vec<Spanned<Acl>> {
        let declared = self.as_declared();
        let (Some(written), Some(access)) = (&declared.access, &self.access) else { return Vec::new() };
        let topics = declared.topics.iter().zip(&self.topics).filter(|(_, topic)| topic.exists);
        let names: Vec<_> = topics.flat_map(|(before, after)| names_of(before).zip(names_of(after))).collect();
        let mut lost: Vec<Spanned<Acl>> = Vec::new();
        for (before, after) in written.acls.iter().zip(&access.acls).filter(|(acl, _)| acl.value.is_denial) {
            let on = |name: &TopicName| Right::topic(after.value.right.operation, name);
            for &(name, own) in &names {
                if before.value.right.denies(&on(name)) && !after.value.right.denies(&on(own)) {
                    let acl = Acl { right: on(own), ..after.value.clone() };
                    if access.acls.iter().chain(&lost).all(|known| known.value != acl) {
                        lost.push(Spanned::new(acl, after.location));
                    }
                }
            }
        }
        lost
    }

    /// Adds the prefix to the resource names of grants and ACLs, except for the names of unprefixed topics.
    fn prefix_access(&mut self, prefix: &NamePrefix) {
        let Some(access) = &mut self.access else { return };
        for grant in &mut access.grants {
            for topic in grant.read.iter_mut().chain(&mut grant.write) {
                if let Granted::Beginning(start) = &mut topic.value {
                    start.insert_str(0, prefix.as_str());
                }
            }
            match grant.group.as_mut().map(|group| &mut group.value) {
                Some(Granted::One(id)) => *id = prefix.group(id),
                Some(Granted::Beginning(start)) => start.insert_str(0, prefix.as_str()),
                None => {}
            }
        }
        for Right { resource, name, pattern, .. } in access.acls.iter_mut().map(|acl| &mut acl.value.right) {
            let is_literal = *pattern == Pattern::Literal;
            let is_unprefixed = |topic: &Topic| !topic.is_prefixed && topic.name.as_str() == name;
            match resource {
                Resource::Cluster | Resource::DelegationToken | Resource::User => {}
                // The topics of Kafka, of a registry and of the ownership records are shared by the whole cluster.
                Resource::Topic if name.starts_with("__") || name == "_schemas" => {}
                Resource::Topic if is_literal && self.topics.iter().any(is_unprefixed) => {}
                _ if is_literal && name == "*" => (*name, *pattern) = (prefix.to_string(), Pattern::Prefixed),
                _ => name.insert_str(0, prefix.as_str()),
            }
        }
    }
}

/// The name of a topic, followed by its previous name (`was`), if any.
fn names_of(topic: &Topic) -> impl Iterator<Item = &TopicName> {
    [&topic.name].into_iter().chain(topic.was.as_ref().map(|was| &was.value))
}

#[cfg(test)]
mod tests {
    use crate::internal::access;
    use crate::testing::load_section;

    #[test]
    fn a_prefix_does_not_narrow_a_denial_of_declared_topics() {
        let text = "environments: { dev: { cluster: {}, prefix: dev., topics: { hr.pay: { prefixed: false } } } }
topics: { hr.pay: { value: string }, hr.jobs: { value: string }, rates: { value: string, external: true } }
access:
  acls:
    - { principal: 'User:a', deny: read, topic: ['hr.*', hr.pay] }
    - { principal: 'User:b', deny: read, topic: '*' }
    - { principal: 'User:c', allow: read, topic: 'hr.*' }
";
        let mut topology = load_section(text).topology.unwrap();
        topology.select(Some("dev"));
        let acls: Vec<String> = access::listed(&topology).map(|listed| listed.acl.to_string()).collect();
        let expected = [
            "User:a may not read topic dev.hr.*",
            "User:a may not read topic hr.pay",
            "User:b may not read topic dev.*",
            "User:c may read topic dev.hr.*",
            "User:b may not read topic hr.pay",
            "User:b may not read topic rates",
        ];
        assert_eq!(acls, expected);
    }
}
