//! An in-memory cluster for the tests of the admin APIs.

use std::collections::BTreeMap;

use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest, CreateTopicsResponse, ResponseKind, TopicName};

use crate::api::admin::create::create_topics;
use crate::api::machine::{Context, Machine};
use crate::protocol::text;
use crate::storage::config::{Settings, embedded};
use crate::storage::metadata::Broker;

pub(super) struct World {
    pub(super) machine: Machine,
}

impl World {
    /// Creates three brokers in three racks.
    pub(super) fn new() -> Self {
        Self::with_racks(&["az-1", "az-2", "az-3"])
    }

    pub(super) fn with_racks(racks: &[&str]) -> Self {
        let settings = Settings { configs: embedded::configs(3, BTreeMap::new()), ..Settings::default() };
        let mut machine = Machine::in_memory(settings, 0, 0);
        for (id, rack) in (1..).zip(racks) {
            let endpoints = BTreeMap::from([("PLAINTEXT".to_owned(), ("127.0.0.1".to_owned(), 9092))]);
            let broker = Broker { id, rack: Some((*rack).to_owned()), endpoints, alive: true };
            machine.metadata.brokers.insert(id, broker);
        }
        Self { machine }
    }

    /// Returns the context of a request to broker 1.
    pub(super) fn cx(version: i16) -> Context {
        Context::anonymous("test", version)
    }

    /// Creates one topic, and returns the error code and message.
    pub(super) fn create(&mut self, topic: CreatableTopic) -> (i16, String) {
        let response = self.create_all(vec![topic]);
        let result = &response.topics[0];
        (result.error_code, result.error_message.as_deref().unwrap_or_default().to_owned())
    }

    pub(super) fn create_all(&mut self, topics: Vec<CreatableTopic>) -> CreateTopicsResponse {
        let request = CreateTopicsRequest::default().with_topics(topics);
        match create_topics(&mut self.machine, &Self::cx(7), request).unwrap_reply() {
            ResponseKind::CreateTopics(response) => response,
            other => panic!("{other:?}"),
        }
    }
}

pub(super) fn topic(name: &str, partitions: i32, factor: i16) -> CreatableTopic {
    CreatableTopic::default()
        .with_name(TopicName(text(name)))
        .with_num_partitions(partitions)
        .with_replication_factor(factor)
}

pub(super) fn with_config(key: &str, value: &str) -> CreatableTopic {
    let config = CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value)));
    topic("configured", 1, 1).with_configs(vec![config])
}

/// Builds a topic with a manual assignment, given as pairs of a partition index and its replicas.
pub(super) fn assigned(partitions: &[(i32, &[i32])]) -> CreatableTopic {
    let one = |(index, replicas): &(i32, &[i32])| {
        let brokers = replicas.iter().copied().map(BrokerId).collect();
        CreatableReplicaAssignment::default().with_partition_index(*index).with_broker_ids(brokers)
    };
    topic("assigned", -1, -1).with_assignments(partitions.iter().map(one).collect())
}
