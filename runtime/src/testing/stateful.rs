//! The state of a stream processor in a test: changelogs in memory, global tables, and the events of an aggregate.

pub(super) mod given;

use std::collections::BTreeMap;

use super::topics::Topics;
use super::{Harness, Outcome, TestState};
use crate::client::producer::Producer;
use crate::engine::RawRecord;
use crate::engine::reply::RefusedCommand;
use crate::processor::Processor;
use crate::processor::stateful::offline::{OfflineConfig, OfflineProcessor, OfflineState};
use crate::record::owned::OwnedRecord;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::watermark::ends::Snapshot;

struct StreamState {
    shared: OfflineState,
    /// The source records of the global tables.
    global_rows: Vec<(&'static str, OwnedRecord)>,
}

impl Harness {
    pub(super) fn of_processor(processor: Processor, ids: &BTreeMap<String, u32>) -> Self {
        let OfflineProcessor { application, state } = processor.into_offline(Producer::in_memory, OfflineConfig::TEST);
        Self::new(application, Some(Box::new(StreamState { shared: state, global_rows: Vec::new() })), ids)
    }
}

impl TestState for StreamState {
    fn side_inputs(&self) -> Vec<&TopicSchemas> {
        self.shared.side_inputs().collect()
    }

    fn feed(&mut self, topic: &'static str, records: Vec<OwnedRecord>, skip_reasons: &mut Vec<String>) -> Outcome {
        let OfflineState { memory_changelogs, globals, past, .. } = &self.shared;
        if let Some(table) = globals.get(topic) {
            // A record that cannot be decoded leaves the table unchanged.
            let put = |record: OwnedRecord| {
                if let Err(failure) = table.put(&RawRecord::from_owned(&record)) {
                    skip_reasons.push(failure.to_string());
                    return Outcome::Skipped;
                }
                self.global_rows.push((topic, record));
                Outcome::Done
            };
            return records.into_iter().map(put).fold(Outcome::Done, |_, last| last);
        }
        let Some(past) = past else { return Outcome::Done };
        let applied =
            records.iter().try_for_each(|record| past.apply_in(memory_changelogs, &RawRecord::from_owned(record)));
        applied.map_or_else(|failure| Outcome::Stopped(failure.to_string()), |()| Outcome::Done)
    }

    fn publish_ends(&self, topics: &Topics, inputs: &mut dyn Iterator<Item = &'static str>) {
        self.shared.ends.publish(Snapshot::fixed(inputs.map(|topic| (topic, topics.end_offsets(topic))).collect()));
    }

    fn changelogs(&self) -> &[&'static str] {
        &self.shared.changelogs
    }

    fn store(&self, changelog: &'static str, record: OwnedRecord) {
        let change = (record.value, record.timestamp.unwrap_or_default());
        self.shared.memory_changelogs.put(changelog, record.partition, record.key.unwrap_or_default(), change);
    }

    fn export(&self) -> [Vec<(&'static str, OwnedRecord)>; 2] {
        [self.shared.memory_changelogs.all(), self.global_rows.clone()]
    }

    fn take_refused(&self) -> Vec<RefusedCommand> {
        self.shared.calls.take_refused()
    }
}

#[cfg(test)]
impl Harness {
    /// A harness that compares event times with the wall clock, as a service does.
    pub(crate) fn with_wall_clock(processor: Processor) -> Self {
        let config = OfflineConfig { horizon: crate::record::time::EventTimeLimit::ONE_DAY, ..OfflineConfig::TEST };
        let OfflineProcessor { application, state } = processor.into_offline(Producer::in_memory, config);
        Self::new(application, Some(Box::new(StreamState { shared: state, global_rows: Vec::new() })), &BTreeMap::new())
    }

    fn shared(&self) -> &OfflineState {
        let state: &dyn std::any::Any = self.state.as_deref().expect("it is a processor");
        &state.downcast_ref::<StreamState>().expect("there is no other state").shared
    }

    pub(crate) fn changelogs(&self) -> &crate::streams::state::changelog::MemoryChangelogs {
        &self.shared().memory_changelogs
    }

    /// The metrics of the tasks, as `/metrics` shows them.
    pub(crate) fn metrics(&self) -> String {
        self.shared().metrics.text()
    }

    /// Starts from the state of another version of the service.
    pub(crate) fn remember(&mut self, other: &Self) {
        for (topic, change) in other.changelogs().all() {
            self.take(topic, change);
        }
    }
}
