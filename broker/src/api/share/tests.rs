//! Tests share groups with requests to an in-memory state machine, in simulated time.

use std::net::{IpAddr, Ipv4Addr};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use kafka_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{
    GroupId, RequestKind, ResponseKind, ShareAcknowledgeRequest, ShareFetchRequest, ShareFetchResponse,
    ShareGroupHeartbeatRequest, TopicName,
};
use uuid::Uuid;

use crate::api::controller::coordinator::{CoordinatorKind, partition_of};
use crate::api::machine::dispatch::Request;
use crate::api::machine::{ConnectionId, Machine, RequestId};
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::protocol::{Timestamp, text};
use crate::storage::config::Settings;
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{ConfigResource, TopicPartition};

const TOPIC: Uuid = Uuid::from_u128(7);

/// A cluster with one broker, one partition with three records, and a group `g` that starts at the earliest offset.
struct World {
    machine: Machine,
    now: Timestamp,
    request_ids: u64,
}

fn group() -> GroupId {
    GroupId(text("g"))
}

impl World {
    fn new() -> Self {
        let (now, settings) = (1_000_000, Settings::default());
        let mut machine = Machine::in_memory(settings, 1, now);
        machine.metadata.features.insert("share.version".to_owned(), 1);
        let earliest = Change::ConfigChanged {
            resource: ConfigResource { kind: ConfigResource::GROUP, name: "g".to_owned() },
            key: "share.auto.offset.reset".to_owned(),
            value: Some("earliest".to_owned()),
        };
        let created = Change::TopicCreated { id: TOPIC, name: "t".to_owned(), partitions: vec![vec![1]] };
        machine.commit(vec![created, earliest]).expect("in-memory writes succeed");
        partition_of(&mut machine, CoordinatorKind::Group, "any").expect("in-memory writes succeed");
        let mut batch = BatchBuilder::default();
        for _ in 0..3 {
            batch.push(&NewRecord { timestamp: now, value: Some(&[7; 1000]), ..NewRecord::default() });
        }
        let log = machine.logs.get_mut(TopicPartition { topic: TOPIC, partition: 0 }).expect("the topic exists");
        log.append(&batch.finish(), 0).expect("in-memory writes succeed");
        machine.recover();
        Self { machine, now, request_ids: 0 }
    }

    fn call(&mut self, connection: u64, body: RequestKind) -> ResponseKind {
        self.request_ids += 1;
        let (id, here) = (ConnectionId(connection), IpAddr::V4(Ipv4Addr::LOCALHOST));
        let mut connection = self.machine.connected(id, 1, "PLAINTEXT", here);
        let request = Request { id: RequestId(self.request_ids), version: 1, client_id: "client".to_owned(), body };
        self.machine.handle(self.now, &mut connection, request).unwrap_reply()
    }

    /// Sends a heartbeat that joins (epoch 0) or leaves (epoch −1) the group, on its own connection to the coordinator.
    fn beat(&mut self, member: &str, epoch: i32) {
        let request = ShareGroupHeartbeatRequest::default()
            .with_group_id(group())
            .with_member_id(text(member))
            .with_member_epoch(epoch)
            .with_subscribed_topic_names((epoch == 0).then(|| vec![TopicName(text("t"))]));
        let ResponseKind::ShareGroupHeartbeat(response) = self.call(9, request.into()) else {
            panic!("wrong response type")
        };
        assert_eq!(response.error_code, 0);
    }

    /// Fetches in a new share session on the given connection.
    fn fetch(&mut self, connection: u64, member: &str) -> ShareFetchResponse {
        let topic = FetchTopic::default().with_topic_id(TOPIC).with_partitions(vec![FetchPartition::default()]);
        let request = ShareFetchRequest::default()
            .with_group_id(Some(group()))
            .with_member_id(Some(text(member)))
            .with_max_bytes(1 << 20)
            .with_max_records(100)
            .with_topics(vec![topic]);
        let ResponseKind::ShareFetch(response) = self.call(connection, request.into()) else {
            panic!("wrong response type")
        };
        assert_eq!(response.error_code, 0);
        response
    }

    /// Fetches, and returns the first offset, last offset and delivery count of each acquired range.
    fn take(&mut self, connection: u64, member: &str) -> Vec<(i64, i64, i16)> {
        let response = self.fetch(connection, member);
        let acquired =
            response.responses.iter().flat_map(|topic| &topic.partitions).flat_map(|one| &one.acquired_records);
        acquired.map(|range| (range.first_offset, range.last_offset, range.delivery_count)).collect()
    }

    /// Accepts one record in the final request of a session, and returns the error code.
    fn accept(&mut self, connection: u64, member: &str, offset: i64) -> i16 {
        let batch = AcknowledgementBatch::default()
            .with_first_offset(offset)
            .with_last_offset(offset)
            .with_acknowledge_types(vec![1]);
        let partition = AcknowledgePartition::default().with_acknowledgement_batches(vec![batch]);
        let topic = AcknowledgeTopic::default().with_topic_id(TOPIC).with_partitions(vec![partition]);
        let request = ShareAcknowledgeRequest::default()
            .with_group_id(Some(group()))
            .with_member_id(Some(text(member)))
            .with_share_session_epoch(-1)
            .with_topics(vec![topic]);
        match self.call(connection, request.into()) {
            ResponseKind::ShareAcknowledge(response) if response.error_code != 0 => response.error_code,
            ResponseKind::ShareAcknowledge(response) => response.responses[0].partitions[0].error_code,
            other => panic!("wrong response type: {other:?}"),
        }
    }
}

#[test]
fn final_acknowledgements_apply_in_any_order_of_leave_and_session_close() {
    for leaves_first in [true, false] {
        let mut world = World::new();
        world.beat("a", 0);
        assert_eq!(world.take(1, "a"), [(0, 2, 1)]);
        if leaves_first {
            world.beat("a", -1);
        }
        assert_eq!(world.accept(1, "a", 0), 0);
        if !leaves_first {
            world.beat("a", -1);
        }
        world.beat("b", 0);
        assert_eq!(world.take(2, "b"), [(1, 2, 2)], "the other records are redelivered once");
        assert_eq!(world.take(3, "c"), []);
        assert_eq!(world.accept(1, "a", 1), ResponseError::ShareSessionNotFound.code());
    }
}

#[test]
fn records_of_a_departed_member_are_released_on_disconnect_or_lock_timeout() {
    for disconnects in [true, false] {
        let mut world = World::new();
        world.beat("a", 0);
        assert_eq!(world.take(1, "a"), [(0, 2, 1)]);
        world.beat("a", -1);
        assert_eq!(world.take(2, "b"), [], "the member can still acknowledge its records");
        if disconnects {
            world.machine.disconnected(ConnectionId(1));
        } else {
            world.now += 30_000;
            world.machine.tick(world.now);
        }
        assert_eq!(world.take(2, "b"), [(0, 2, 2)]);
        world.machine.disconnected(ConnectionId(1));
        assert_eq!(world.take(3, "c"), [], "another member has acquired the records");
    }
}

#[test]
fn throttled_share_fetch_acquires_no_records() {
    for entity in [vec!["client-id"], vec!["user"], vec!["client-id", "user"]] {
        let mut world = World::new();
        let name = |kind: &&str| if *kind == "user" { "ANONYMOUS" } else { "client" }.to_owned();
        let entity = entity.iter().map(|kind| ((*kind).to_owned(), Some(name(kind)))).collect();
        let quota = Change::QuotaChanged { entity, key: "consumer_byte_rate".to_owned(), value: Some(100.0) };
        world.machine.commit(vec![quota.clone()]).expect("in-memory writes succeed");
        world.beat("a", 0);
        let response = world.fetch(1, "a");
        assert!(response.throttle_time_ms > 15_000, "{response:?}");
        assert_eq!(response.responses, []);
        let Change::QuotaChanged { entity, key, .. } = quota else { return };
        world
            .machine
            .commit(vec![Change::QuotaChanged { entity, key, value: None }])
            .expect("in-memory writes succeed");
        assert_eq!(world.take(2, "b"), [(0, 2, 1)]);
    }
}
