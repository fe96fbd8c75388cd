//! Builds the current claims from the records of their topic while they are read.
//!
//! Most of the topic's bytes are the steps of finished runs, which a plan does not need. They are dropped as soon as the end
//! of their run is read.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use krafka::consumer::ConsumerRecord;

use crate::claims::{Claim, ClaimLog, ClaimRecord, Claimed, Claims, ExternalUse};
use crate::cluster::memory::now;
use crate::runs::lease::RecordPosition;
use crate::runs::stored::{Key, RunLog, StoredRecord};

/// The latest value of each key that has been read.
#[derive(Default)]
pub(super) struct ClaimTable {
    claims: BTreeMap<Claimed, Claim>,
    damaged: BTreeSet<Claimed>,
    /// The keys of records that a newer release has written.
    later: BTreeSet<Vec<u8>>,
    external: BTreeMap<Vec<u8>, ExternalUse>,
    runs: BTreeMap<Key, StoredRecord>,
}

impl ClaimTable {
    pub(super) fn add(&mut self, record: &ConsumerRecord) {
        let Some(key) = record.key.as_deref() else { return };
        if let Ok(run_key) = serde_json::from_slice(key) {
            return self.add_run(run_key, key, record);
        }
        self.later.remove(key);
        self.external.remove(key);
        match record.value.as_deref().map(|value| (ClaimRecord::read(key, value), value)) {
            Some((ClaimRecord::Claim(claimed, claim), _)) => {
                self.damaged.remove(&claimed);
                self.claims.insert(claimed, claim);
            }
            Some((ClaimRecord::Damaged(claimed), _)) => {
                self.claims.remove(&claimed);
                self.damaged.insert(claimed);
            }
            Some((ClaimRecord::NewerFormat, _)) => drop(self.later.insert(key.to_vec())),
            Some((ClaimRecord::Other, value)) => {
                self.external.extend(ExternalUse::read(key, value).map(|used| (key.to_vec(), used)));
            }
            None => {
                if let Ok(claimed) = serde_json::from_slice(key) {
                    self.claims.remove(&claimed);
                    self.damaged.remove(&claimed);
                }
            }
        }
    }

    /// The ownership records, with the unfinished runs of a manifest.
    pub(super) fn into_claims(self, manifest: &str) -> Claims {
        let run_log = RunLog::new(self.runs.into_values(), now());
        let runs =
            Claims { unfinished: run_log.unfinished(manifest), last_run: run_log.last().cloned(), ..Claims::default() };
        if !self.later.is_empty() {
            return Claims { log: ClaimLog::Later, ..runs };
        }
        let external = self.external.into_values().collect();
        Claims { log: ClaimLog::Told(self.claims), damaged: self.damaged, external, ..runs }
    }

    fn add_run(&mut self, key: Key, written: &[u8], record: &ConsumerRecord) {
        let Some(value) = &record.value else { return drop(self.runs.remove(&key)) };
        if let Key::RunEnd(ended) = &key {
            // The first entry stays, because its offset orders the runs.
            self.runs.retain(|key, _| !matches!(key, Key::Run(run, 1..) if run == ended));
        }
        let position = RecordPosition { offset: record.offset, time: record.timestamp };
        self.runs.insert(
            key,
            StoredRecord { key: Bytes::copy_from_slice(written), value: Bytes::copy_from_slice(value), position },
        );
    }
}
