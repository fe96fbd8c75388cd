//! The topics that a service reads in a test: their uncommitted records, and their offsets.

use std::collections::{BTreeMap, VecDeque};

use crate::record::owned::OwnedRecord;

#[derive(Debug, Default)]
pub(super) struct Topics {
    /// The declared partition counts; 1 for other topics.
    pub(super) counts: BTreeMap<String, i32>,
    /// The next offset of each topic. All partitions of a topic share one offset sequence.
    pub(super) ends: BTreeMap<&'static str, i64>,
    pub(super) committed: BTreeMap<(&'static str, i32), i64>,
    uncommitted: BTreeMap<(&'static str, i32), VecDeque<OwnedRecord>>,
}

impl Topics {
    pub(super) fn append(&mut self, topic: &'static str, record: OwnedRecord) {
        let end = self.ends.entry(topic).or_default();
        self.uncommitted
            .entry((topic, record.partition))
            .or_default()
            .push_back(OwnedRecord { offset: *end, ..record });
        *end += 1;
    }

    pub(super) fn uncommitted(&self, topic: &'static str, partition: i32) -> impl Iterator<Item = &OwnedRecord> {
        self.uncommitted.get(&(topic, partition)).into_iter().flatten()
    }

    pub(super) fn commit(&mut self, topic: &'static str, partition: i32, next: i64) {
        self.committed.insert((topic, partition), next);
        self.uncommitted.entry((topic, partition)).or_default().retain(|record| record.offset >= next);
    }

    pub(super) fn discard(&mut self, topic: &'static str, partition: i32) {
        self.uncommitted.remove(&(topic, partition));
    }

    /// The highest committed offset of a topic.
    pub(super) fn committed(&self, topic: &'static str) -> i64 {
        self.committed.range((topic, 0)..=(topic, i32::MAX)).map(|(_, next)| *next).max().unwrap_or_default()
    }

    pub(super) fn partitions(&self, topic: &'static str) -> i32 {
        let all = (topic, 0)..=(topic, i32::MAX);
        let committed = self.committed.range(all.clone()).next_back().map(|((_, last), _)| last + 1);
        let uncommitted = self.uncommitted.range(all).next_back().map(|((_, last), _)| last + 1);
        committed.max(uncommitted).max(self.counts.get(topic).copied()).unwrap_or(1)
    }

    pub(super) fn end_offsets(&self, topic: &'static str) -> Vec<Option<i64>> {
        let end = |partition: i32| {
            let last = self.uncommitted(topic, partition).last().map(|record| record.offset + 1);
            last.or(self.committed.get(&(topic, partition)).copied()).or(Some(0))
        };
        (0..self.partitions(topic)).map(end).collect()
    }
}
