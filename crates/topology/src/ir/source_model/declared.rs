//! Relates the model of a source to the topics that a manifest declares.

use std::collections::BTreeSet;

use super::{SourceModel, SourceTopicRole};
use crate::ir::{Connector, ConnectorKind, TopicId, Topology};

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
        let role = |id: TopicId| Some((id, model.topics.iter().find(|it| it.is_named(self[id].name.as_str()))?.role));
        connector.topics.iter().filter_map(|topic| role(topic.value)).filter(|(_, role)| role.is_helper()).collect()
    }

    /// The topics of a connector without its helper topics.
    pub(crate) fn data_topics(&self, connector: &Connector) -> Vec<TopicId> {
        let helpers = self.source_helpers(connector);
        let topics = connector.topics.iter().map(|topic| topic.value);
        topics.filter(|id| helpers.iter().all(|(helper, _)| helper != id)).collect()
    }

    /// The helper topics of all sources.
    pub(crate) fn all_source_helpers(&self) -> BTreeSet<TopicId> {
        self.connectors.iter().flat_map(|connector| self.source_helpers(connector)).map(|(id, _)| id).collect()
    }
}
