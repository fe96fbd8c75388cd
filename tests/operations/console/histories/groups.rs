//! Generates the consumer groups of a seed: their topics, their members and their committed offsets.

use std::collections::BTreeMap;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{ClientConfig, Offset};
use topology_tests::poll;

use super::oracle::{Log, Logs, PartitionId, REQUEST_TIMEOUT, offsets_in, partition_list};
use super::records::{TopicKind, Writer};

/// Where a group commits in a partition.
#[derive(Clone, Copy, Debug)]
enum Position {
    /// After the last record, as a consumer does. Markers and aborted records may follow.
    CaughtUp,
    End,
    LastRecord,
    /// At any offset of the log: inside a batch, on a marker, on an aborted record or in a gap.
    Anywhere,
    BelowStart,
    BeyondEnd,
    Nowhere,
}

/// The groups of each seed: a name, whether the group has members, a topic that it must read, and the positions from
/// which each partition gets one. The first partition of that topic gets the first position.
const GROUPS: [(&str, bool, TopicKind, &[Position]); 12] = {
    use Position::{Anywhere, BelowStart, BeyondEnd, CaughtUp, End, LastRecord, Nowhere};
    use TopicKind::{Blocked, Compacted, Expiring, Transactional, Truncated};
    [
        ("caught-up", true, Transactional, &[CaughtUp, End]),
        ("finished", false, Transactional, &[CaughtUp, End]),
        ("blocked", true, Blocked, &[CaughtUp]),
        ("stalled", true, Transactional, &[LastRecord, Anywhere, CaughtUp]),
        ("stalled-in-gaps", true, Compacted, &[Anywhere]),
        ("one-behind", false, Compacted, &[LastRecord, CaughtUp]),
        ("stopped", false, Blocked, &[Anywhere, Anywhere, Nowhere]),
        ("never-commits", true, Compacted, &[Nowhere]),
        ("skips-a-partition", true, Expiring, &[Nowhere, CaughtUp]),
        ("expired", false, Expiring, &[BelowStart, Anywhere]),
        ("truncated", true, Truncated, &[BelowStart, Anywhere, BeyondEnd]),
        ("ahead", false, Transactional, &[BeyondEnd, CaughtUp]),
    ]
};

impl Position {
    fn offset(self, log: &Log, rng: &mut Rng) -> Option<i64> {
        let last = log.records.last().map(|record| record.offset);
        // Each call takes one number, so that the rest of a seed does not depend on when the brokers cleaned the log.
        let mut rng = rng.fork();
        Some(match self {
            Self::CaughtUp => last.map_or(log.start, |last| last + 1),
            Self::End => log.end,
            Self::LastRecord => last.unwrap_or(log.start),
            Self::Anywhere => rng.i64(log.start..=log.stable.max(log.start)),
            Self::BelowStart => rng.i64(0..log.start.max(1)),
            Self::BeyondEnd => log.end + rng.i64(1..=3).pow(6),
            Self::Nowhere => return None,
        })
    }
}

/// A group whose members receive records, but commit only when the test says so.
pub(super) struct Group {
    pub(super) name: String,
    pub(super) partitions: Vec<PartitionId>,
    /// Whether the manifest has a service for it, which starts at the earliest offset.
    pub(super) is_declared: bool,
    /// The members, by client id.
    members: BTreeMap<String, BaseConsumer>,
    /// A client that reads and commits offsets without joining.
    outsider: BaseConsumer,
}

/// What the clients of a group know about it.
#[derive(Clone, Debug)]
pub(super) struct GroupState {
    pub(super) name: String,
    pub(super) partitions: Vec<PartitionId>,
    pub(super) is_declared: bool,
    pub(super) members: usize,
    pub(super) committed: BTreeMap<PartitionId, i64>,
    /// The client id of the member that has each partition.
    pub(super) owners: BTreeMap<PartitionId, String>,
}

/// Creates the groups of a seed. Each reads one or two topics.
pub(super) fn create(config: &ClientConfig, seed: u64, writer: &Writer, logs: &Logs) -> Vec<Group> {
    let mut rng = Rng::with_seed(!seed);
    let group = |(name, has_members, kind, positions): (&str, bool, TopicKind, &[Position])| {
        let other = &writer.topics[rng.usize(..writer.topics.len())];
        let is_read = other.kind != kind && other.kind != TopicKind::Blocked && rng.bool();
        let topics = [Some(writer.topic(kind)), is_read.then_some(other)];
        let partitions = topics.into_iter().flatten().flat_map(super::records::Topic::partition_ids).collect();
        let mut group = Group::new(config, format!("s{seed}-{name}"), partitions);
        group.is_declared = rng.bool();
        let offsets = group.partitions.iter().enumerate().filter_map(|(index, id)| {
            let position = positions[if index == 0 { 0 } else { rng.usize(..positions.len()) }];
            Some((id.clone(), position.offset(&logs[id], &mut rng)?))
        });
        group.commit(&offsets.collect());
        if has_members {
            let protocol = if rng.bool() { "classic" } else { "consumer" };
            (0..rng.u8(1..=2)).for_each(|number| group.join(config, protocol, number));
        }
        group
    };
    GROUPS.into_iter().map(group).collect()
}

impl Group {
    /// A group without members, which is not in the manifest.
    pub(super) fn new(config: &ClientConfig, name: String, partitions: Vec<PartitionId>) -> Self {
        let outsider = client(config, &name).create().expect("a valid client config");
        Self { name, partitions, is_declared: false, members: BTreeMap::new(), outsider }
    }

    pub(super) fn topics(&self) -> Vec<&str> {
        let mut topics: Vec<&str> = self.partitions.iter().map(|(topic, _)| topic.as_str()).collect();
        topics.dedup();
        topics
    }

    /// Does one of three things: nothing, consume some records, or leave. Offsets never move back.
    pub(super) fn change(&mut self, logs: &Logs, rng: &mut Rng) {
        match rng.u8(..3) {
            0 => {}
            1 => self.members.clear(),
            _ => {
                let mut offsets = poll::until("the group is stable", 60, || self.state()).committed;
                for (id, offset) in &mut offsets {
                    let position = if rng.bool() { Position::CaughtUp } else { Position::Anywhere };
                    *offset = position.offset(&logs[id], rng).map_or(*offset, |later| later.max(*offset));
                }
                self.commit(&offsets);
            }
        }
    }

    /// Fails during a rebalance.
    pub(super) fn state(&self) -> Result<GroupState, String> {
        let mut owners = BTreeMap::new();
        for (client_id, member) in &self.members {
            while member.poll(Duration::ZERO).is_some() {}
            for element in member.assignment().map_err(|error| error.to_string())?.elements() {
                owners.insert((element.topic().to_owned(), element.partition()), client_id.clone());
            }
        }
        if !self.members.is_empty() && owners.len() < self.partitions.len() {
            return Err(format!("{} is rebalancing", self.name));
        }
        let wanted = partition_list(self.partitions.iter().map(|id| (id, Offset::Invalid)));
        let committed = self.outsider.committed_offsets(wanted, REQUEST_TIMEOUT).and_then(|list| offsets_in(&list));
        Ok(GroupState {
            name: self.name.clone(),
            partitions: self.partitions.clone(),
            is_declared: self.is_declared,
            members: self.members.len(),
            committed: committed.map_err(|error| format!("{}: {error}", self.name))?,
            owners,
        })
    }

    fn join(&mut self, config: &ClientConfig, protocol: &str, number: u8) {
        let (mut config, client_id) = (client(config, &self.name), format!("member-{number}"));
        config.set("group.protocol", protocol).set("client.id", &client_id).set("auto.offset.reset", "earliest");
        let member: BaseConsumer = config.set("fetch.wait.max.ms", "2000").create().expect("a valid client config");
        member.subscribe(&self.topics()).expect("a client can subscribe");
        self.members.insert(client_id, member);
    }

    fn commit(&self, offsets: &BTreeMap<PartitionId, i64>) {
        if offsets.is_empty() {
            return;
        }
        let list = partition_list(offsets.iter().map(|(id, &offset)| (id, Offset::Offset(offset))));
        let client = self.members.values().next().unwrap_or(&self.outsider);
        poll::until("the group commits", 60, || {
            client.commit(&list, CommitMode::Sync).map_err(|error| error.to_string())
        });
    }
}

pub(super) fn client(config: &ClientConfig, group: &str) -> ClientConfig {
    config.clone().set("group.id", group).set("enable.auto.commit", "false").clone()
}
