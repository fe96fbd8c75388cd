//! Checks that under any sequence of events, no partition ever has two owners, and each partition eventually has one.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::{Heartbeat, LEAVE, MemberState, STATIC_LEAVE, State, World};
use crate::api::group::assign::Partitions;
use crate::api::group::records::consumer as record;
use crate::storage::metadata::change::Change;

/// A simulated consumer, which reads the partitions that it believes it owns.
#[derive(Clone, Debug)]
struct Client {
    id: String,
    instance: Option<String>,
    /// 0 until the consumer has joined.
    epoch: i32,
    owned: Partitions,
    /// Whether the consumer must report its owned partitions in the next heartbeat.
    must_report: bool,
    /// Whether the last response was lost. Like a real client, the consumer then sends a full heartbeat.
    response_lost: bool,
}

#[derive(Clone, Debug)]
enum Event {
    Enter,
    EnterStatic(u8),
    HeartbeatResult(u8),
    /// The coordinator processes a heartbeat, but its response is lost.
    LoseResponse(u8),
    Crash(u8),
    Leave(u8),
    AddPartitions(u8),
    Pass(u16),
    /// The coordinator fails over, and reloads the group from its records.
    Move,
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        3 => Just(Event::Enter),
        1 => (0..2_u8).prop_map(Event::EnterStatic),
        14 => any::<u8>().prop_map(Event::HeartbeatResult),
        1 => any::<u8>().prop_map(Event::LoseResponse),
        1 => any::<u8>().prop_map(Event::Crash),
        1 => any::<u8>().prop_map(Event::Leave),
        1 => (1..3_u8).prop_map(Event::AddPartitions),
        3 => (1..9000_u16).prop_map(Event::Pass),
        1 => Just(Event::Move),
    ];
    prop::collection::vec(event, 1..120)
}

struct Simulation {
    world: World,
    clients: Vec<Client>,
    entered: usize,
    partitions: usize,
}

impl Simulation {
    fn new(partitions: usize, interval: i64) -> Self {
        let mut world = World::new(partitions);
        world.interval = interval;
        Self { world, clients: Vec::new(), entered: 0, partitions }
    }

    fn enter(&mut self, instance: Option<String>) {
        self.entered += 1;
        let id = format!("member-{}", self.entered);
        self.clients.push(Client {
            id,
            instance,
            epoch: 0,
            owned: Partitions::new(),
            must_report: true,
            response_lost: false,
        });
    }

    fn heartbeat(client: &Client) -> Heartbeat {
        let instance = client.instance.clone();
        if client.epoch == 0 {
            return Heartbeat { instance, ..World::joining(&client.id) };
        }
        if client.response_lost {
            let (epoch, owned) = (client.epoch, Some(client.owned.clone()));
            return Heartbeat { epoch, instance, owned, ..World::joining(&client.id) };
        }
        let owned = client.must_report.then(|| client.owned.clone());
        Heartbeat { instance, ..World::alive(&client.id, client.epoch, owned) }
    }

    fn beat(&mut self, index: usize) {
        let beat = Self::heartbeat(&self.clients[index]);
        let response = self.world.beat(&beat);
        let client = &mut self.clients[index];
        match response {
            Ok(response) => {
                client.epoch = response.epoch;
                (client.must_report, client.response_lost) = (false, false);
                if let Some(assignment) = response.assignment {
                    client.must_report = assignment != client.owned;
                    client.owned = assignment;
                }
            }
            Err(_) => *client = Client { epoch: 0, owned: Partitions::new(), must_report: true, ..client.clone() },
        }
    }

    fn apply(&mut self, event: &Event) {
        let count = self.clients.len();
        let index = |raw: u8| usize::from(raw) % count.max(1);
        match event {
            Event::Enter => self.enter(None),
            Event::EnterStatic(instance) => {
                let instance = format!("instance-{instance}");
                if self.clients.iter().all(|client| client.instance.as_ref() != Some(&instance)) {
                    self.enter(Some(instance));
                }
            }
            Event::Pass(time) => self.pass(i64::from(*time)),
            Event::AddPartitions(count) => self.add_partitions(usize::from(*count)),
            Event::Move => self.coordinator_moves(),
            _ if count == 0 => {}
            Event::HeartbeatResult(raw) => self.beat(index(*raw)),
            Event::LoseResponse(raw) => {
                let beat = Self::heartbeat(&self.clients[index(*raw)]);
                let _lost = self.world.beat(&beat);
                self.clients[index(*raw)].response_lost = true;
            }
            Event::Crash(raw) => {
                self.clients.remove(index(*raw));
            }
            Event::Leave(raw) => {
                let client = self.clients.remove(index(*raw));
                let epoch = if client.instance.is_some() { STATIC_LEAVE } else { LEAVE };
                let beat = Heartbeat { epoch, ..Self::heartbeat(&client) };
                let _unknown = self.world.leave(&beat);
            }
        }
    }

    fn add_partitions(&mut self, count: usize) {
        let first = i32::try_from(self.partitions).expect("the number fits");
        let (id, partitions) = (uuid::Uuid::from_u128(1), vec![vec![1]; count]);
        self.world.metadata.apply(&Change::PartitionsAdded { id, first, partitions });
        self.partitions += count;
    }

    fn coordinator_moves(&mut self) {
        self.world.replayed.timers.clear();
        self.world.group = self.world.replayed.clone();
        self.world.step(super::ConsumerGroup::resume);
    }

    /// Advances the clock. Like a real client, a consumer whose session has expired stops reading.
    fn pass(&mut self, milliseconds: i64) {
        self.world.pass(milliseconds);
        for client in &mut self.clients {
            if !self.world.group.members.contains_key(&client.id) {
                (client.epoch, client.owned, client.must_report) = (0, Partitions::new(), true);
            }
        }
    }

    /// Returns the partitions that more than one client reads.
    fn shared(&self) -> Vec<crate::storage::metadata::TopicPartition> {
        let mut owners: BTreeMap<_, usize> = BTreeMap::new();
        for key in self.clients.iter().flat_map(|client| &client.owned) {
            *owners.entry(*key).or_default() += 1;
        }
        owners.into_iter().filter(|(_, count)| *count > 1).map(|(key, _)| key).collect()
    }

    fn settle(&mut self) {
        for _ in 0..60 {
            for index in 0..self.clients.len() {
                self.beat(index);
            }
            self.pass(5000);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn no_partition_ever_has_two_owners_and_each_eventually_has_one(
        events in events(),
        partitions in 1..8_usize,
        interval in prop_oneof![Just(0_i64), Just(1000)],
    ) {
        let mut simulation = Simulation::new(partitions, interval);
        for event in &events {
            simulation.apply(event);
            prop_assert_eq!(simulation.shared(), vec![], "after {:?}", event);
        }
        simulation.settle();
        let group = &simulation.world.group;
        prop_assert_eq!(group.members.len(), simulation.clients.len());
        if !simulation.clients.is_empty() {
            prop_assert_eq!(group.state(), State::Stable);
            prop_assert!(group.members.values().all(|member| member.state == MemberState::Stable));
            let sizes: Vec<usize> = simulation.clients.iter().map(|client| client.owned.len()).collect();
            prop_assert_eq!(sizes.iter().sum::<usize>(), simulation.partitions, "{:?}", simulation.clients);
            prop_assert_eq!(simulation.shared(), vec![]);
            prop_assert!(sizes.iter().max().unwrap_or(&0) - sizes.iter().min().unwrap_or(&0) <= 1);
        }
        let encoded = record::changes("g", &simulation.world.replayed, group);
        prop_assert!(encoded.is_empty(), "the records restore the group: {encoded:?}");
    }
}
