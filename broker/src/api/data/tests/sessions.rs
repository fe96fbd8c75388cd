//! Tests that incremental fetches give a client the same information as full fetches.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError as E;
use kafka_protocol::messages::FetchResponse;
use kafka_protocol::messages::fetch_request::ForgottenTopic;
use kafka_protocol::messages::fetch_response::PartitionData;
use proptest::collection::vec;
use proptest::prelude::{Strategy, any, prop_oneof};
use proptest::{prop_assert_eq, proptest};

use super::world::{TOPIC, World, batch, fetch_request, from, key, name};

/// A consumer with a fetch session, which tracks the position, high watermark and log start offset of its partitions.
#[derive(Debug, Default)]
struct Client {
    session: i32,
    epoch: i32,
    positions: BTreeMap<i32, i64>,
    /// The positions that were last sent to the broker.
    sent: BTreeMap<i32, i64>,
    known: BTreeMap<i32, (i64, i64)>,
    forgotten: Vec<i32>,
}

impl Client {
    fn fetch(&mut self, world: &mut World) -> FetchResponse {
        let changed = |(partition, offset): (&i32, &i64)| {
            (self.sent.get(partition) != Some(offset)).then(|| from(*partition, *offset))
        };
        let mut request = fetch_request(self.positions.iter().filter_map(changed).collect());
        request.session_id = self.session;
        request.session_epoch = self.epoch;
        if !self.forgotten.is_empty() {
            self.known.retain(|partition, _| !self.forgotten.contains(partition));
            let removed = ForgottenTopic::default().with_topic(name()).with_topic_id(TOPIC);
            request.forgotten_topics_data = vec![removed.with_partitions(std::mem::take(&mut self.forgotten))];
        }
        self.sent.clone_from(&self.positions);
        let response = world.fetched(1, 12, request);
        self.session = response.session_id;
        self.epoch = if self.session == 0 { 0 } else { self.epoch + 1 };
        response
    }

    fn take(&mut self, data: &PartitionData) {
        self.known.insert(data.partition_index, (data.high_watermark, data.log_start_offset));
        let records = data.records.clone().unwrap_or_default();
        if let Ok(header) = crate::protocol::records::Header::parse(&records) {
            self.positions.insert(data.partition_index, header.next_offset());
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Append(i32),
    Trim(i32),
    Add(i32),
    Remove(i32),
    Fetch,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let partition = || 0..3;
    let step = prop_oneof![
        3 => partition().prop_map(Step::Append),
        1 => partition().prop_map(Step::Trim),
        2 => partition().prop_map(Step::Add),
        1 => partition().prop_map(Step::Remove),
        5 => any::<()>().prop_map(|()| Step::Fetch),
    ];
    vec(step, 1..60)
}

/// Checks that after an incremental fetch, the client knows everything that a full fetch reports.
fn agrees(world: &mut World, client: &mut Client) -> Result<(), proptest::test_runner::TestCaseError> {
    let requested: BTreeMap<i32, i64> = client.positions.clone();
    let full = fetch_request(requested.iter().map(|(partition, offset)| from(*partition, *offset)).collect());
    let full = world.fetched(1, 12, full);
    let response = client.fetch(world);
    prop_assert_eq!(response.error_code, 0);
    let sent: Vec<&PartitionData> = response.responses.iter().flat_map(|topic| &topic.partitions).collect();
    let records = |data: &[&PartitionData], partition: i32| {
        let found = data.iter().find(|data| data.partition_index == partition);
        found.and_then(|data| data.records.clone()).unwrap_or_default()
    };
    let full: Vec<&PartitionData> = full.responses.iter().flat_map(|topic| &topic.partitions).collect();
    for partition in requested.keys() {
        prop_assert_eq!(records(&sent, *partition), records(&full, *partition));
    }
    for data in &sent {
        client.take(data);
    }
    for data in full {
        let known = client.known.get(&data.partition_index).copied();
        prop_assert_eq!(known, Some((data.high_watermark, data.log_start_offset)));
    }
    Ok(())
}

proptest! {
    #[test]
    fn incremental_fetches_match_full_fetches(steps in steps()) {
        let mut world = World::new();
        let mut client = Client::default();
        for step in steps {
            let now = world.now;
            match step {
                Step::Append(partition) => {
                    world.machine.logs.get_mut(key(partition)).expect("the partition exists").append(&batch(now, &["a"]), 0).expect("in-memory writes succeed");
                }
                Step::Trim(partition) => {
                    // Delete only records that the client has read, so that it never needs an offset reset.
                    let to = client.positions.get(&partition).copied().unwrap_or(0);
                    world.machine.logs.get_mut(key(partition)).expect("the partition exists").delete_before(to).expect("in-memory writes succeed");
                }
                Step::Add(partition) => {
                    let start = world.machine.logs.get(key(partition)).expect("the partition exists").start_offset();
                    client.positions.entry(partition).or_insert(start);
                    client.forgotten.retain(|removed| *removed != partition);
                }
                Step::Remove(partition) => {
                    if client.positions.remove(&partition).is_some() && client.sent.remove(&partition).is_some() {
                        client.forgotten.push(partition);
                    }
                }
                Step::Fetch => agrees(&mut world, &mut client)?,
            }
        }
    }
}

#[test]
fn session_closes_when_its_last_partition_is_removed() {
    let mut world = World::new();
    let mut client = Client { positions: BTreeMap::from([(0, 0)]), ..Client::default() };
    client.fetch(&mut world);
    let id = client.session;
    assert_ne!(id, 0);
    (client.positions, client.forgotten) = (BTreeMap::new(), vec![0]);
    let last = client.fetch(&mut world);
    assert_eq!((last.error_code, last.session_id), (0, 0));
    let removed = world.fetched(1, 12, fetch_request(Vec::new()).with_session_id(id).with_session_epoch(3));
    assert_eq!(removed.error_code, E::FetchSessionIdNotFound.code());
}

#[test]
fn session_checks_the_epoch_and_the_use_of_topic_ids() {
    let mut world = World::new();
    let mut client = Client { positions: BTreeMap::from([(0, 0)]), ..Client::default() };
    client.fetch(&mut world);
    let request_for = |epoch| fetch_request(Vec::new()).with_session_id(client.session).with_session_epoch(epoch);
    assert_eq!(world.fetched(1, 12, request_for(5)).error_code, E::InvalidFetchSessionEpoch.code());
    assert_eq!(world.fetched(1, 13, request_for(1)).error_code, E::FetchSessionTopicIdError.code());
    assert_eq!(
        world.fetched(2, 12, request_for(1)).error_code,
        E::FetchSessionIdNotFound.code(),
        "sessions are per broker"
    );
    assert_eq!(world.fetched(1, 12, request_for(1)).error_code, 0);
}

#[test]
fn session_cache_is_bounded_and_evicts_idle_sessions() {
    let mut world = World::with(&[("max.incremental.fetch.session.cache.slots", "2")], &[]);
    let begin = |world: &mut World| {
        let mut client = Client { positions: BTreeMap::from([(0, 0)]), ..Client::default() };
        client.fetch(world);
        client.session
    };
    assert_ne!(begin(&mut world), 0);
    assert_ne!(begin(&mut world), 0);
    assert_eq!(begin(&mut world), 0, "the session cache is full");
    world.pass(120_001);
    assert_ne!(begin(&mut world), 0);
}
