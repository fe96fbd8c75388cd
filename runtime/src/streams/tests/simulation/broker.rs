//! The parts of a cluster that exactly-once depends on: transactional logs, their coordinator, and groups with their
//! offsets. No two groups read the same topic.

use std::collections::{BTreeMap, BTreeSet};

use crate::record::owned::OwnedRecord;

pub(super) type TopicPartition = (&'static str, i32);

#[derive(Debug, Default)]
pub(super) struct Broker {
    /// Changes each record before it is appended.
    pub(super) damage: Option<fn(OwnedRecord) -> OwnedRecord>,
    /// The metadata that is stored with the next offsets of each partition.
    pub(super) offset_metadata: BTreeMap<TopicPartition, String>,
    logs: BTreeMap<TopicPartition, Log>,
    states: Vec<TxnState>,
    /// The transactions without markers, each with the partitions that it has written.
    unmarked: BTreeMap<usize, BTreeSet<TopicPartition>>,
    /// The producers by transactional id.
    producers: BTreeMap<String, Producer>,
    groups: BTreeMap<&'static str, Group>,
    positions: BTreeMap<TopicPartition, Position>,
    /// The offsets in open transactions, each with the number of its transaction.
    pending: Vec<(usize, TopicPartition, Position)>,
    /// How many times offsets have been added to a transaction.
    sequence: usize,
    /// The requests that are in transit, each with the transactional id and the epoch of its sender.
    late: Vec<(String, u32, LateRequest)>,
}

#[derive(Debug, Default)]
struct Group {
    generation: i32,
    members: BTreeSet<String>,
}

/// A request that arrives after its transaction has ended.
#[derive(Debug)]
pub(super) enum LateRequest {
    End { is_commit: bool },
    Offsets { member: (String, i32), positions: Vec<(TopicPartition, i64)> },
}

/// A committed offset. The offset that was sent last wins, in whatever order transactions end.
#[derive(Debug)]
struct Position {
    sequence: usize,
    end: i64,
    metadata: String,
}

#[derive(Debug, Default)]
struct Log {
    entries: Vec<Entry>,
    /// The last stable offset.
    stable: usize,
}

#[derive(Debug)]
struct Entry {
    /// `None` for a transaction marker.
    record: Option<OwnedRecord>,
    /// The number of its transaction, if it has one.
    transaction: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TxnState {
    Open,
    /// The commit is acknowledged to the client, but the markers are not written yet.
    Ending,
    Committed,
    Aborted,
}

#[derive(Debug, Default)]
struct Producer {
    epoch: u32,
    open: Option<usize>,
    /// The last transaction that it committed.
    last: Option<usize>,
}

/// The producer was replaced by a later one, or its transaction timed out.
#[derive(Debug)]
pub(super) struct Fenced;

/// The offsets are from a member that is not in the current generation.
#[derive(Debug)]
pub(super) struct NoMember;

impl Entry {
    fn state(&self, states: &[TxnState]) -> TxnState {
        self.transaction.map_or(TxnState::Committed, |number| states[number])
    }
}

impl Log {
    fn compact(&mut self, states: &[TxnState]) {
        let mut known = BTreeSet::new();
        for entry in self.entries[..self.stable].iter_mut().rev() {
            let is_committed = entry.state(states) == TxnState::Committed;
            entry.record.take_if(|record| !is_committed || !known.insert(record.key.clone()));
        }
    }

    fn push(&mut self, entry: Entry, states: &[TxnState]) {
        self.entries.push(entry);
        let is_stable = |entry: &&Entry| matches!(entry.state(states), TxnState::Committed | TxnState::Aborted);
        self.stable += self.entries[self.stable..].iter().take_while(is_stable).count();
    }
}

impl Broker {
    /// Ends the open transaction of this transactional id, and starts the next epoch.
    pub(super) fn init(&mut self, id: &str) -> u32 {
        self.expire(id);
        self.producers.entry(id.to_owned()).or_default().epoch
    }

    /// Times out the open transaction of a producer, and bumps its epoch.
    pub(super) fn expire(&mut self, id: &str) {
        let producer = self.producers.entry(id.to_owned()).or_default();
        producer.epoch += 1;
        if let Some(open) = producer.open.take() {
            self.end(open, TxnState::Aborted);
        }
    }

    /// The open transaction of a client. If there is none, completes the previous transaction and begins a new one.
    fn transaction(&mut self, id: &str, epoch: u32) -> Result<usize, Fenced> {
        let producer = self.producers.get_mut(id).filter(|producer| producer.epoch == epoch).ok_or(Fenced)?;
        if let Some(open) = producer.open {
            return Ok(open);
        }
        producer.open = Some(self.states.len());
        producer.last.take().into_iter().for_each(|last| self.end(last, TxnState::Committed));
        Ok(self.begin())
    }

    /// Begins a transaction. Returns its number.
    pub(super) fn begin(&mut self) -> usize {
        self.unmarked.insert(self.states.len(), BTreeSet::new());
        self.states.push(TxnState::Open);
        self.states.len() - 1
    }

    /// Commits an open transaction. Its markers are written later.
    pub(super) fn commit(&mut self, transaction: usize) {
        self.states[transaction] = TxnState::Ending;
    }

    pub(super) fn abort(&mut self, transaction: usize) {
        self.end(transaction, TxnState::Aborted);
    }

    /// Writes the markers of one committed transaction that has none yet, if there is one.
    pub(super) fn write_markers(&mut self, chosen: usize) {
        let committed_numbers: Vec<usize> =
            self.unmarked.keys().copied().filter(|number| self.states[*number] == TxnState::Ending).collect();
        if let Some(number) = committed_numbers.get(chosen % committed_numbers.len().max(1)) {
            self.end(*number, TxnState::Committed);
        }
    }

    pub(super) fn write_all_markers(&mut self) {
        (0..self.unmarked.len()).for_each(|_| self.write_markers(0));
    }

    /// Ends all transactions, for when no producer is left to continue them.
    pub(super) fn end_all(&mut self) {
        for number in 0..self.states.len() {
            self.end(
                number,
                if self.states[number] == TxnState::Ending { TxnState::Committed } else { TxnState::Aborted },
            );
        }
    }

    /// Appends a record. Returns the offset after it.
    pub(super) fn write(
        &mut self,
        id: &str,
        epoch: u32,
        topic: &'static str,
        record: OwnedRecord,
    ) -> Result<i64, Fenced> {
        let (transaction, tp) = (Some(self.transaction(id, epoch)?), (topic, record.partition));
        self.append(topic, record, transaction);
        Ok(self.end_of(tp))
    }

    pub(super) fn append(&mut self, topic: &'static str, record: OwnedRecord, transaction: Option<usize>) {
        let tp = (topic, record.partition);
        if let Some(written) = transaction.and_then(|number| self.unmarked.get_mut(&number)) {
            written.insert(tp);
        }
        let record = self.damage.unwrap_or(std::convert::identity)(record);
        let record = Some(OwnedRecord { offset: self.end_of(tp), ..record });
        self.logs.entry(tp).or_default().push(Entry { record, transaction }, &self.states);
    }

    /// Adds offsets to a transaction. The outer error is the producer's, the inner one the group's.
    pub(super) fn add_positions(
        &mut self,
        (id, epoch): (&str, u32),
        (member, generation): &(String, i32),
        positions: &[(TopicPartition, i64)],
    ) -> Result<Result<(), NoMember>, Fenced> {
        let transaction = self.transaction(id, epoch)?;
        if self.generation(member) != Some(*generation) {
            return Ok(Err(NoMember));
        }
        self.sequence += 1;
        let sequence = self.sequence;
        for (tp, end) in positions {
            let metadata = self.offset_metadata.get(tp).cloned().unwrap_or_default();
            self.pending.push((transaction, *tp, Position { sequence, end: *end, metadata }));
        }
        Ok(Ok(()))
    }

    /// Ends the transaction of a client.
    pub(super) fn finish(&mut self, id: &str, epoch: u32, is_commit: bool) -> Result<(), Fenced> {
        let transaction = self.transaction(id, epoch)?;
        let producer = self.producers.entry(id.to_owned()).or_default();
        producer.open = None;
        if is_commit {
            producer.last = Some(transaction);
            self.commit(transaction);
        } else {
            self.abort(transaction);
        }
        Ok(())
    }

    /// Holds a request in transit, to be delivered late.
    pub(super) fn delay(&mut self, (id, epoch): (&str, u32), request: LateRequest) {
        self.late.push((id.to_owned(), epoch, request));
    }

    /// Whether a request of this transactional id is in transit.
    pub(super) fn has_late(&self, id: &str) -> bool {
        self.late.iter().any(|(of, ..)| of == id)
    }

    /// Delivers the oldest delayed request of this transactional id to the open transaction, unless the request is
    /// fenced. Returns whether it ended the transaction.
    pub(super) fn deliver_late(&mut self, id: &str) -> bool {
        let Some(index) = self.late.iter().position(|(of, ..)| of == id) else { return false };
        let (_, epoch, request) = self.late.remove(index);
        match request {
            _ if self.producers[id].open.is_none() => false,
            LateRequest::End { is_commit } => self.finish(id, epoch, is_commit).is_ok(),
            LateRequest::Offsets { member, positions } => {
                self.add_positions((id, epoch), &member, &positions).ok();
                false
            }
        }
    }

    fn end(&mut self, transaction: usize, state: TxnState) {
        let Some(written) = self.unmarked.remove(&transaction) else { return };
        self.states[transaction] = state;
        for (_, tp, position) in self.pending.extract_if(.., |(of, ..)| *of == transaction) {
            let known = self.positions.get(&tp).is_some_and(|known| known.sequence > position.sequence);
            if state == TxnState::Committed && !known {
                self.positions.insert(tp, position);
            }
        }
        for tp in written {
            self.logs.entry(tp).or_default().push(Entry { record: None, transaction: None }, &self.states);
        }
    }

    /// Compacts one partition of a changelog.
    pub(super) fn compact(&mut self, chosen: usize) {
        let changelogs = self.logs.keys().filter(|(topic, _)| topic.ends_with("-changelog"));
        let changelogs: Vec<TopicPartition> = changelogs.copied().collect();
        let tp = changelogs.get(chosen % changelogs.len().max(1));
        if let Some(log) = tp.and_then(|tp| self.logs.get_mut(tp)) {
            log.compact(&self.states);
        }
    }

    /// Compacts the chosen topics, and removes their tombstones.
    pub(super) fn clean(&mut self, is_chosen: impl Fn(&'static str) -> bool) {
        for (_, log) in self.logs.iter_mut().filter(|((topic, _), _)| is_chosen(topic)) {
            log.compact(&self.states);
            for entry in &mut log.entries[..log.stable] {
                entry.record.take_if(|record| record.value.is_none());
            }
        }
    }

    /// Deletes the records before the committed offset, and returns them.
    pub(super) fn delete_processed(&mut self, tp: TopicPartition) -> Vec<OwnedRecord> {
        let end = self.last_commit(tp).map_or(0, |(offset, _)| offset);
        let deleted = self.committed(tp, 0, end).cloned().collect();
        self.logs.entry(tp).or_default().entries.iter_mut().take(end as usize).for_each(|entry| entry.record = None);
        deleted
    }

    /// The number of committed records in all topics.
    pub(super) fn committed_count(&self) -> usize {
        self.logs.keys().map(|tp| self.committed(*tp, 0, i64::MAX).count()).sum()
    }

    /// The committed offset and its metadata, whether or not a transaction may still change them.
    pub(super) fn last_commit(&self, tp: TopicPartition) -> Option<(i64, &str)> {
        self.positions.get(&tp).map(|position| (position.end, position.metadata.as_str()))
    }

    /// Starts a new generation of a group with these members.
    pub(super) fn regroup(&mut self, group: &'static str, members: impl IntoIterator<Item = String>) {
        let group = self.groups.entry(group).or_default();
        group.generation += 1;
        group.members = members.into_iter().collect();
    }

    pub(super) fn generation(&self, member: &str) -> Option<i32> {
        self.groups.values().find(|group| group.members.contains(member)).map(|group| group.generation)
    }

    /// The committed offset. The outer option is `None` while a transaction may still change it.
    pub(super) fn position(&self, tp: TopicPartition) -> Option<Option<i64>> {
        let is_pending = self.pending.iter().any(|(_, of, _)| *of == tp);
        (!is_pending).then(|| self.positions.get(&tp).map(|position| position.end))
    }

    /// The log end offset of a partition.
    pub(super) fn end_of(&self, tp: TopicPartition) -> i64 {
        i64::try_from(self.logs.get(&tp).map_or(0, |log| log.entries.len())).unwrap_or(i64::MAX)
    }

    /// The last stable offset of a partition.
    pub(super) fn stable_end_of(&self, tp: TopicPartition) -> i64 {
        i64::try_from(self.logs.get(&tp).map_or(0, |log| log.stable)).unwrap_or(i64::MAX)
    }

    /// The committed records between two offsets.
    pub(super) fn committed(&self, tp: TopicPartition, from: i64, to: i64) -> impl Iterator<Item = &OwnedRecord> {
        let [from, to] = [from, to].map(|offset| usize::try_from(offset).unwrap_or(0));
        let entries = self.logs.get(&tp).and_then(|log| log.entries.get(from..to.min(log.stable)));
        let committed =
            entries.unwrap_or_default().iter().filter(|entry| entry.state(&self.states) == TxnState::Committed);
        committed.filter_map(|entry| entry.record.as_ref())
    }
}
