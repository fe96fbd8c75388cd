//! Compares the stored state of every aggregate with the state that its events produce.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use topology_codec::Cursor;
use topology_codec::admin::{AggregateDiff, HistoryOutput, VersionedState};

use super::{FailedEvent, History, ReplayedAggregates};
use crate::engine::RawRecord;
use crate::service::ServiceError;
use crate::streams::state::store::RESERVED_PREFIX;

/// The maximum number of comparison rounds. Running instances cause transient differences.
const MAX_ROUNDS: usize = 3;

/// The replayed and the stored changelog value of an aggregate.
#[derive(Debug, PartialEq, Eq)]
struct Mismatch {
    replayed: Option<Vec<u8>>,
    stored: Option<Vec<u8>>,
    failed: Option<FailedEvent>,
}

impl History {
    /// Sends each aggregate that differs, then the totals.
    pub(super) async fn verify(&self) -> Result<(), ServiceError> {
        let (mut round, mut previous) = (0, HashMap::new());
        loop {
            round += 1;
            let replayed = self.replay_all(self.open(&self.event_partitions()?)?).await?;
            let (events, aggregates) = (replayed.events, replayed.states.len() as u64);
            // Read the changelog after the events, so that it includes every state committed with them.
            let mut current = mismatches(replayed, self.stored_states().await?);
            // A difference caused by a running instance changes from round to round.
            let is_stable = |key: &Vec<u8>, mismatch: &Mismatch| previous.get(key) == Some(mismatch);
            if round == MAX_ROUNDS || current.iter().all(|(key, mismatch)| is_stable(key, mismatch)) {
                current.retain(|key, mismatch| is_stable(key, mismatch));
                for (key, mismatch) in &current {
                    self.driver.send(&HistoryOutput::Difference(self.describe(key, mismatch)))?;
                }
                let differ = Some(current.len() as u64);
                return self.driver.send(&HistoryOutput::Totals { events, aggregates, differ });
            }
            previous = current;
        }
    }

    /// Reads the stored state of each aggregate, converted to the schema of this build.
    async fn stored_states(&self) -> Result<HashMap<Vec<u8>, Vec<u8>>, ServiceError> {
        let mut stored = HashMap::new();
        let store = |raw: &RawRecord<'_>| {
            let key = raw.key.unwrap_or_default();
            match raw.value.filter(|_| !key.starts_with(RESERVED_PREFIX)) {
                Some(value) => stored.insert(key.to_vec(), (raw.partition, value.to_vec())),
                None => stored.remove(key),
            };
        };
        let mut schemas = self.read_changelog(store).await?;
        let converted = stored.into_iter().map(|(key, (partition, value))| {
            let value = schemas.convert((self.changelog, partition), &key, value);
            (key, value)
        });
        Ok(converted.collect())
    }

    fn describe(&self, key: &[u8], mismatch: &Mismatch) -> AggregateDiff {
        let decode = |value: &Option<Vec<u8>>| {
            let state: Value = serde_json::from_str(&self.state_json(key, value.as_deref())).unwrap_or_default();
            VersionedState { version: value.as_deref().filter(|_| !state.is_null()).and_then(version), state }
        };
        let [replayed, stored] = [&mismatch.replayed, &mismatch.stored].map(decode);
        let problem = if mismatch.stored.is_some() && stored.state.is_null() {
            Some("the stored state does not match this version of `state`; run `aggregates rebuild`".to_owned())
        } else {
            mismatch.problem()
        };
        let key = serde_json::from_str(&self.event_log.begin().key_json(key)).unwrap_or_default();
        AggregateDiff { stored, key, problem, replayed }
    }
}

impl Mismatch {
    /// Describes the mismatch if the event log causes it: an event cannot be replayed, or events are missing.
    fn problem(&self) -> Option<String> {
        if let Some(event) = &self.failed {
            return Some(event.to_string());
        }
        let [replayed, stored] =
            [&self.replayed, &self.stored].map(|state| state.as_deref().and_then(version).unwrap_or_default());
        (stored > replayed).then(|| format!("the stored state reflects {stored} events, but the topic has {replayed}"))
    }
}

fn mismatches(
    ReplayedAggregates { mut states, mut failed, .. }: ReplayedAggregates,
    mut stored: HashMap<Vec<u8>, Vec<u8>>,
) -> HashMap<Vec<u8>, Mismatch> {
    let keys: HashSet<Vec<u8>> = states.keys().chain(stored.keys()).chain(failed.keys()).cloned().collect();
    let all = keys.into_iter().map(|key| {
        let replayed = states.remove(&key).map(|(value, _)| value);
        let mismatch = Mismatch { replayed, stored: stored.remove(&key), failed: failed.remove(&key) };
        (key, mismatch)
    });
    all.filter(|(_, mismatch)| mismatch.failed.is_some() || mismatch.replayed != mismatch.stored).collect()
}

/// Reads the version (event count) that follows the state fingerprint in an aggregate's changelog value.
fn version(value: &[u8]) -> Option<u64> {
    Cursor::new(value.get(4..)?).long().ok().map(i64::cast_unsigned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_that_is_ahead_of_the_event_topic_is_reported() {
        // A state fingerprint, and then a version in Avro's encoding.
        let after = |events: u8| vec![0, 0, 0, 1, events * 2];
        let states = HashMap::from([(b"ada".to_vec(), (after(2), 0)), (b"bob".to_vec(), (after(1), 0))]);
        let replayed = ReplayedAggregates { states, events: 3, failed: HashMap::new() };
        let stored = HashMap::from([(b"ada".to_vec(), after(5)), (b"bob".to_vec(), after(1))]);
        let problems: Vec<_> = mismatches(replayed, stored).values().map(Mismatch::problem).collect();
        assert_eq!(problems, [Some("the stored state reflects 5 events, but the topic has 2".to_owned())]);
    }
}
