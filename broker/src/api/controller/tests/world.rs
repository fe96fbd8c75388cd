//! An in-memory cluster with three brokers, one topic `t`, and a manual clock.

use std::net::{IpAddr, Ipv4Addr};

use kafka_protocol::error::{ParseResponseErrorCode, ResponseError};
use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, ElectLeadersRequest, ListPartitionReassignmentsRequest,
    MetadataRequest, RequestKind, ResponseKind, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::api::fault::{Action, Fault, inject};
use crate::api::machine::dispatch::Request;
use crate::api::machine::{ConnectionId, Machine, RequestId};
use crate::error::FaultError;
use crate::protocol::Timestamp;
use crate::storage::config::Settings;
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{ConfigResource, Partition, TopicPartition};

/// The time that a new replica needs to catch up.
pub(super) const COPY_MS: Timestamp = 300;

const BEGIN: Timestamp = 1_000_000;

/// A partition index with its replicas, adding replicas and removing replicas.
pub(super) type Reassignment = (i32, Vec<i32>, Vec<i32>, Vec<i32>);

#[derive(Debug)]
pub(super) struct World {
    pub(super) machine: Machine,
    topic: Uuid,
    wall: Timestamp,
}

impl World {
    /// Creates the topic with the given replicas for each partition.
    pub(super) fn new(partitions: &[&[i32]]) -> Self {
        let settings = Settings { copy_time: COPY_MS, ..Settings::default() };
        let mut machine = Machine::in_memory(settings, 3, BEGIN);
        let topic = Uuid::from_u128(1);
        let partitions = partitions.iter().map(|replicas| replicas.to_vec()).collect();
        let created = Change::TopicCreated { id: topic, name: "t".to_owned(), partitions };
        machine.commit(vec![created]).expect("in-memory writes succeed");
        machine.recover();
        machine.tick(BEGIN);
        Self { machine, topic, wall: BEGIN }
    }

    pub(super) fn add_partition(&mut self, replicas: &[i32]) {
        let first = i32::try_from(self.partitions().len()).expect("the number fits");
        let added = Change::PartitionsAdded { id: self.topic, first, partitions: vec![replicas.to_vec()] };
        self.machine.commit(vec![added]).expect("in-memory writes succeed");
    }

    pub(super) fn partition(&self, partition: i32) -> Partition {
        let key = TopicPartition { topic: self.topic, partition };
        self.machine.metadata.partition(key).expect("the partition exists").clone()
    }

    pub(super) fn partitions(&self) -> Vec<Partition> {
        self.machine.metadata.topic("t").expect("the topic exists").partitions.clone()
    }

    pub(super) fn now(&self) -> Timestamp {
        self.machine.now()
    }

    pub(super) fn wall(&self) -> Timestamp {
        self.wall
    }

    pub(super) fn deadline(&self) -> Timestamp {
        self.machine.deadline().expect("the controller always has a deadline")
    }

    pub(super) fn inject(&mut self, fault: Fault) {
        inject::inject(&mut self.machine, fault).expect("the fault is valid");
    }

    pub(super) fn lift(&mut self, fault: &Fault) {
        inject::lift(&mut self.machine, fault).expect("the fault is active");
    }

    pub(super) fn perform(&mut self, action: Action) -> Result<(), FaultError> {
        inject::perform(&mut self.machine, action)
    }

    /// Advances the clock, and runs every tick that the state machine requests in that period.
    pub(super) fn pass(&mut self, millis: Timestamp) {
        let end = self.wall + millis;
        while let Some(at) = self.machine.deadline().filter(|at| *at < end) {
            self.wall = self.wall.max(at);
            self.machine.tick(self.wall);
        }
        self.wall = end;
        self.machine.tick(end);
    }

    pub(super) fn configure(&mut self, key: &str, value: &str) {
        self.change_config(ConfigResource::topic("t"), key, value);
    }

    /// Sets a cluster-wide broker config.
    pub(super) fn set(&mut self, key: &str, value: &str) {
        self.change_config(ConfigResource { kind: ConfigResource::BROKER, name: String::new() }, key, value);
    }

    fn change_config(&mut self, resource: ConfigResource, key: &str, value: &str) {
        let change = Change::ConfigChanged { resource, key: key.to_owned(), value: Some(value.to_owned()) };
        self.machine.commit(vec![change]).expect("in-memory writes succeed");
    }

    fn call(&mut self, broker: i32, version: i16, body: impl Into<RequestKind>) -> ResponseKind {
        let peer = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let mut connection = self.machine.connected(ConnectionId(1), broker, "PLAINTEXT", peer);
        let request = Request { id: RequestId(1), version, client_id: "test".to_owned(), body: body.into() };
        self.machine.handle(self.wall, &mut connection, request).unwrap_reply()
    }

    /// Returns the leader of partition 0 in a broker's `Metadata` response.
    pub(super) fn leader_reported_by(&mut self, broker: i32) -> i32 {
        let request = MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(true);
        let ResponseKind::Metadata(response) = self.call(broker, 12, request) else { panic!("wrong response type") };
        response.topics[0].partitions[0].leader_id.0
    }

    pub(super) fn elect(&mut self, election: i8, partition: i32) -> Option<ResponseError> {
        let requested = TopicPartitions::default().with_topic(name()).with_partitions(vec![partition]);
        self.elections(election, Some(vec![requested]))[0].1
    }

    pub(super) fn elect_all(&mut self, election: i8) -> Vec<(i32, Option<ResponseError>)> {
        self.elections(election, None)
    }

    fn elections(
        &mut self,
        election: i8,
        requested: Option<Vec<TopicPartitions>>,
    ) -> Vec<(i32, Option<ResponseError>)> {
        let request = ElectLeadersRequest::default().with_election_type(election).with_topic_partitions(requested);
        let ResponseKind::ElectLeaders(response) = self.call(1, 2, request) else { panic!("wrong response type") };
        let results = response.replica_election_results.iter().flat_map(|topic| &topic.partition_result);
        results.map(|result| (result.partition_id, result.error_code.err())).collect()
    }

    pub(super) fn reassign(&mut self, partition: i32, replicas: Option<&[i32]>) -> Option<ResponseError> {
        self.alter(partition, replicas, true)
    }

    pub(super) fn resize(&mut self, partition: i32, replicas: &[i32], allowed: bool) -> Option<ResponseError> {
        self.alter(partition, Some(replicas), allowed)
    }

    fn alter(&mut self, partition: i32, replicas: Option<&[i32]>, may_resize: bool) -> Option<ResponseError> {
        let replicas = replicas.map(|replicas| replicas.iter().copied().map(BrokerId).collect());
        let requested = ReassignablePartition::default().with_partition_index(partition).with_replicas(replicas);
        let topic = ReassignableTopic::default().with_name(name()).with_partitions(vec![requested]);
        let request = AlterPartitionReassignmentsRequest::default()
            .with_topics(vec![topic])
            .with_allow_replication_factor_change(may_resize);
        let result = self.call(1, 1, request);
        let ResponseKind::AlterPartitionReassignments(response) = result else { panic!("wrong response type") };
        response.responses[0].partitions[0].error_code.err()
    }

    pub(super) fn reassignments(&mut self) -> Vec<Reassignment> {
        let reply = self.call(1, 0, ListPartitionReassignmentsRequest::default().with_topics(None));
        let ResponseKind::ListPartitionReassignments(response) = reply else { panic!("wrong response type") };
        let ids = |brokers: &[BrokerId]| brokers.iter().map(|broker| broker.0).collect::<Vec<_>>();
        let all = response.topics.iter().flat_map(|topic| &topic.partitions);
        all.map(|result| {
            let (adding, removing) = (ids(&result.adding_replicas), ids(&result.removing_replicas));
            (result.partition_index, ids(&result.replicas), adding, removing)
        })
        .collect()
    }
}

fn name() -> TopicName {
    TopicName(StrBytes::from_static_str("t"))
}
