//! Simulates the consumers of one group. Each uses one of the protocols as a real client does, and tracks the
//! partitions that it reads.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, HeartbeatRequest, JoinGroupRequest,
    JoinGroupResponse, LeaveGroupRequest, RequestKind, ResponseKind, SyncGroupRequest, TopicName,
};
use uuid::Uuid;

use super::{World, group, text};
use crate::api::group::subscription::{Assignment, Subscription};
use crate::api::machine::{Effect, Outcome, RequestId};
use crate::protocol::primitives::Writer;
use crate::storage::metadata::change::Change;

/// The topic that all consumers subscribe to.
const ORDERS: Uuid = Uuid::from_u128(8);
pub(super) const PARTITIONS: i32 = 6;

/// The protocol of a client. An eager client revokes all partitions before it rejoins; a cooperative client revokes
/// them only when they are reassigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientProtocol {
    Eager,
    Cooperative,
    Consumer,
}

impl ClientProtocol {
    fn name(self) -> &'static str {
        if self == Self::Cooperative { "cooperative-sticky" } else { "range" }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Stage {
    Joining,
    /// Holds the assignments to send, if the client is the leader.
    Syncing(Vec<(String, Bytes)>),
    Member,
}

#[derive(Clone, Debug)]
pub(super) struct Client {
    pub(super) protocol: ClientProtocol,
    pub(super) instance: Option<String>,
    id: String,
    epoch: i32,
    /// The partitions that the client currently reads.
    pub(super) owned: BTreeSet<i32>,
    stage: Stage,
    parked: Option<RequestId>,
}

/// A cluster and the consumers of its group `g`.
pub(super) struct Simulation {
    pub(super) world: World,
    pub(super) clients: Vec<Client>,
    entered: usize,
}

impl Simulation {
    pub(super) fn new(configs: &[(&str, &str)]) -> Self {
        let mut world = World::with(configs);
        let partitions = vec![vec![1]; usize::try_from(PARTITIONS).expect("the number fits")];
        let created = Change::TopicCreated { id: ORDERS, name: "orders".to_owned(), partitions };
        world.machine.commit(vec![created]).expect("in-memory writes succeed");
        Self { world, clients: Vec::new(), entered: 0 }
    }

    pub(super) fn enter(&mut self, protocol: ClientProtocol, instance: Option<&str>) {
        self.entered += 1;
        let id = if protocol == ClientProtocol::Consumer { format!("member-{}", self.entered) } else { String::new() };
        let instance = instance.map(ToOwned::to_owned);
        let (owned, stage) = (BTreeSet::new(), Stage::Joining);
        self.clients.push(Client { protocol, instance, id, epoch: 0, owned, stage, parked: None });
    }

    pub(super) fn enter_all(&mut self, protocols: &[ClientProtocol]) {
        for protocol in protocols {
            self.enter(*protocol, None);
        }
    }

    /// Closes a client. A static classic member sends no request, and a static member of the consumer protocol leaves
    /// temporarily.
    pub(super) fn leave(&mut self, index: usize) {
        let client = self.clients.remove(index);
        let request: RequestKind = match (client.protocol, &client.instance) {
            (ClientProtocol::Consumer, instance) => {
                alive(&client, if instance.is_some() { -2 } else { -1 }).with_topic_partitions(None).into()
            }
            (_, Some(_)) => return,
            (_, None) => {
                let member = MemberIdentity::default().with_member_id(text(&client.id));
                LeaveGroupRequest::default().with_group_id(group("g")).with_members(vec![member]).into()
            }
        };
        self.world.call("g", if client.protocol == ClientProtocol::Consumer { 1 } else { 5 }, request);
        self.receive();
    }

    /// Lets a client send its next request.
    pub(super) fn act(&mut self, index: usize) {
        let client = &mut self.clients[index];
        if client.parked.is_some() {
            return;
        }
        let (version, request) = client.next();
        let broker = self.world.coordinator("g");
        match self.world.outcome(broker, version, request) {
            Outcome::Reply(response) => self.clients[index].receive(*response),
            Outcome::Parked => self.clients[index].parked = Some(RequestId(self.world.request_ids)),
            other => panic!("expected a response: {other:?}"),
        }
        self.receive();
    }

    /// Delivers the responses to parked requests.
    fn receive(&mut self) {
        for effect in self.world.machine.take_effects() {
            let Effect::Reply(request_id, response) = effect else { continue };
            if let Some(client) = self.clients.iter_mut().find(|client| client.parked == Some(request_id)) {
                client.parked = None;
                client.receive(*response);
            }
        }
    }

    /// Advances the clock, and lets every client act once.
    pub(super) fn pass(&mut self, milliseconds: i64) {
        self.world.pass(milliseconds);
        self.receive();
        for index in 0..self.clients.len() {
            self.act(index);
        }
    }

    /// Simulates a crash of the cluster, which drops all connections and their parked requests.
    pub(super) fn restart(&mut self) {
        self.world.restart();
        for client in &mut self.clients {
            if client.parked.take().is_some() {
                client.stage = Stage::Joining;
            }
        }
    }

    /// Returns the partitions that more than one client reads.
    pub(super) fn shared(&self) -> Vec<i32> {
        let mut owners: BTreeMap<i32, usize> = BTreeMap::new();
        self.clients.iter().flat_map(|client| &client.owned).for_each(|key| *owners.entry(*key).or_default() += 1);
        owners.into_iter().filter(|(_, count)| *count > 1).map(|(key, _)| key).collect()
    }

    /// Whether all partitions are assigned, all clients are stable members, and their loads differ by at most one.
    fn is_settled(&self) -> bool {
        let sizes: Vec<usize> = self.clients.iter().map(|client| client.owned.len()).collect();
        let (max, min) = (sizes.iter().max().copied().unwrap_or(0), sizes.iter().min().copied().unwrap_or(0));
        sizes.iter().sum::<usize>() == usize::try_from(PARTITIONS).unwrap_or(0)
            && max - min <= 1
            && self.clients.iter().all(|client| client.stage == Stage::Member)
    }

    /// Advances the clock until the group is stable, which takes at most the longest session timeout plus a rebalance.
    pub(super) fn settle(&mut self) {
        for _ in 0..200 {
            self.pass(500);
            assert_eq!(self.shared(), Vec::<i32>::new(), "{:?}", self.clients);
            if self.is_settled() {
                return;
            }
        }
        panic!("the partitions are not fully assigned: {:?}\n{:?}", self.clients, self.world.machine.groups.kind("g"));
    }
}

fn alive(client: &Client, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    let owned: Vec<i32> = client.owned.iter().copied().collect();
    let topic = kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions::default()
        .with_topic_id(ORDERS)
        .with_partitions(owned);
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group("g"))
        .with_member_id(text(&client.id))
        .with_instance_id(client.instance.as_deref().map(text))
        .with_member_epoch(epoch)
        .with_rebalance_timeout_ms(-1)
        .with_subscribed_topic_names(None)
        .with_topic_partitions(Some(vec![topic]))
}

impl Client {
    fn next(&mut self) -> (i16, RequestKind) {
        if self.protocol == ClientProtocol::Consumer {
            let joins = self.epoch == 0;
            let request = alive(self, self.epoch);
            let request = if joins {
                request
                    .with_rebalance_timeout_ms(10_000)
                    .with_subscribed_topic_names(Some(vec![TopicName(text("orders"))]))
                    .with_topic_partitions(Some(vec![]))
            } else {
                request
            };
            return (1, request.into());
        }
        let (id, instance) = (text(&self.id), self.instance.as_deref().map(text));
        match &self.stage {
            Stage::Joining => {
                if self.protocol == ClientProtocol::Eager {
                    self.owned.clear();
                }
                let protocol = JoinGroupRequestProtocol::default()
                    .with_name(text(self.protocol.name()))
                    .with_metadata(self.subscription());
                let request = JoinGroupRequest::default()
                    .with_group_id(group("g"))
                    .with_member_id(id)
                    .with_group_instance_id(instance)
                    .with_session_timeout_ms(10_000)
                    .with_rebalance_timeout_ms(10_000)
                    .with_protocol_type(text("consumer"))
                    .with_protocols(vec![protocol]);
                (9, request.into())
            }
            Stage::Syncing(assignments) => {
                let assignment = |(id, assignment): &(String, Bytes)| {
                    SyncGroupRequestAssignment::default().with_member_id(text(id)).with_assignment(assignment.clone())
                };
                let request = SyncGroupRequest::default()
                    .with_group_id(group("g"))
                    .with_member_id(id)
                    .with_group_instance_id(instance)
                    .with_generation_id(self.epoch)
                    .with_protocol_type(Some(text("consumer")))
                    .with_protocol_name(Some(text(self.protocol.name())))
                    .with_assignments(assignments.iter().map(assignment).collect());
                (5, request.into())
            }
            Stage::Member => {
                let request = HeartbeatRequest::default()
                    .with_group_id(group("g"))
                    .with_member_id(id)
                    .with_group_instance_id(instance)
                    .with_generation_id(self.epoch);
                (4, request.into())
            }
        }
    }

    /// Encodes a version 1 subscription: the topics, no user data, and the owned partitions.
    fn subscription(&self) -> Bytes {
        let out =
            Writer::versioned(1).count(1).string("orders").i32(-1).count(1).string("orders").count(self.owned.len());
        self.owned.iter().fold(out, |out, partition| out.i32(*partition)).0.into()
    }

    fn receive(&mut self, response: ResponseKind) {
        match response {
            ResponseKind::ConsumerGroupHeartbeat(response) => self.on_heartbeat(response),
            ResponseKind::JoinGroup(response) => self.on_join(&response),
            ResponseKind::SyncGroup(response) if response.error_code == 0 => {
                let assigned = Assignment::read(&response.assignment).unwrap_or_default();
                let owned = assigned.partitions.into_iter().map(|(_, partition)| partition).collect();
                let gives_up = self.protocol == ClientProtocol::Cooperative && !self.owned.is_subset(&owned);
                (self.owned, self.stage) = (owned, if gives_up { Stage::Joining } else { Stage::Member });
            }
            ResponseKind::SyncGroup(response) => self.on_error(response.error_code),
            ResponseKind::Heartbeat(response) if response.error_code != 0 => self.on_error(response.error_code),
            _ => {}
        }
    }

    fn on_join(&mut self, response: &JoinGroupResponse) {
        match response.error_code {
            0 => {
                self.id = response.member_id.to_string();
                self.epoch = response.generation_id;
                let leads = response.leader == response.member_id && !response.skip_assignment;
                let members = if leads { response.members.as_slice() } else { &[] };
                let declared = members.iter().map(|member| {
                    let declared = Subscription::read(&member.metadata)
                        .and_then(|read| read.details)
                        .expect("the subscription is complete");
                    (member.member_id.to_string(), declared.owned.into_iter().map(|(_, partition)| partition).collect())
                });
                self.stage = Stage::Syncing(round_robin(&declared.collect()));
            }
            code if code == ResponseError::MemberIdRequired.code() => self.id = response.member_id.to_string(),
            code => self.on_error(code),
        }
    }

    /// Prepares to rejoin. After `REBALANCE_IN_PROGRESS` the client retains its partitions until then; any other error
    /// means that it has lost them.
    fn on_error(&mut self, code: i16) {
        self.stage = Stage::Joining;
        if code != ResponseError::RebalanceInProgress.code() {
            self.owned.clear();
        }
        if code == ResponseError::UnknownMemberId.code() {
            self.id = String::new();
        }
    }

    fn on_heartbeat(&mut self, response: ConsumerGroupHeartbeatResponse) {
        if response.error_code != 0 {
            (self.epoch, self.stage) = (0, Stage::Joining);
            return self.owned.clear();
        }
        (self.epoch, self.stage) = (response.member_epoch, Stage::Member);
        if let Some(assignment) = response.assignment {
            self.owned = assignment.topic_partitions.into_iter().flat_map(|topic| topic.partitions).collect();
        }
    }
}

/// Computes the leader's assignment: round-robin, but without the partitions that another member still owns.
fn round_robin(members: &BTreeMap<String, BTreeSet<i32>>) -> Vec<(String, Bytes)> {
    let ids: Vec<&String> = members.keys().collect();
    let share = |(index, id): (usize, &&String)| {
        let is_its = |partition: &i32| usize::try_from(*partition).is_ok_and(|turn| turn % ids.len() == index);
        let is_free =
            |partition: &i32| !members.iter().any(|(other, owned)| *other != **id && owned.contains(partition));
        let partitions = (0..PARTITIONS).filter(is_its).filter(is_free).map(|index| ("orders".to_owned(), index));
        let assignment = Assignment { partitions: partitions.collect(), user_data: Vec::new() };
        ((**id).clone(), assignment.write(&[0, 1]))
    };
    ids.iter().enumerate().map(share).collect()
}
