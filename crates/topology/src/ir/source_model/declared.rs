//! Relates the model of a source to the topics that a manifest declares.

use std::collections::BTreeSet;

use super::{SourceModel, SourceTopic, SourceTopicRole};
use crate::internal::ir::{Connector, ConnectorKind, Namespace, TopicId, Topology};

impl Topology {
    /// The model of a connector, with the names that its topics have in the selected environment.
    pub fn source_model(&self, connector: &Connector) -> SourceModel {
        let mut model = SourceModel::new(&connector.class.value, |key| connector.setting(key));
        let shared = connector.writes().map(|topic| &self[topic.value]).filter(|topic| !topic.is_prefixed);
        let shared: BTreeSet<&str> = shared.map(|topic| topic.name.as_str()).collect();
        for topic in &mut model.topics {
            if !topic.role.has_own_client() && !shared.contains(topic.name.as_str()) {
                topic.name.insert_str(0, self.prefix());
            }
        }
        model
    }

    /// The helper topics among the `writes` of a source.
    pub(crate) fn source_helpers(&self, connector: &Connector) -> Vec<(TopicId, SourceTopicRole)> {
        if connector.kind == ConnectorKind::Sink {
            return Vec::new();
        }
        let model = self.source_model(connector);
        model
            .helpers()
            .filter_map(|helper| Some((self.declared_source_topic(connector, helper)?, helper.role)))
            .collect()
    }

    /// The entry of `writes` for a topic of a source's model.
    pub(crate) fn declared_source_topic(&self, source: &Connector, implied: &SourceTopic) -> Option<TopicId> {
        // A name that no transformation reaches can be written with or without the prefix.
        let is_written = |id: TopicId| {
            implied.is_named(self.as_declared()[id].name.as_str()) || implied.name == self.name_in_environment(id)
        };
        let mut topics = source.writes().map(|topic| topic.value);
        topics.find(|id| {
            if implied.role.has_own_client() { is_written(*id) } else { implied.is_named(self[*id].name.as_str()) }
        })
    }

    /// The name of a topic in the selected environment, also if this topology has the declared names.
    pub(crate) fn name_in_environment(&self, id: TopicId) -> String {
        let topic = &self.as_declared()[id];
        let namespace = self.namespace().filter(|it| it.prefixed.get(&id).copied().unwrap_or(topic.external.is_none()));
        format!("{}{}", namespace.map_or("", Namespace::prefix), topic.name)
    }

    /// The topics of a connector without its helper topics, unless it has no others.
    pub(crate) fn data_topics(&self, connector: &Connector) -> Vec<TopicId> {
        let helpers = self.source_helpers(connector);
        let topics = connector.topics.iter().map(|topic| topic.value);
        let data: Vec<TopicId> = topics.clone().filter(|id| helpers.iter().all(|(helper, _)| helper != id)).collect();
        if data.is_empty() { topics.collect() } else { data }
    }

    /// The helper topics of all sources.
    pub(crate) fn all_source_helpers(&self) -> BTreeSet<TopicId> {
        self.connectors.iter().flat_map(|connector| self.source_helpers(connector)).map(|(id, _)| id).collect()
    }
}
