//! Prevents a replay from splitting the state of a key between two partitions.
//!
//! After partitions are added to a source topic, its older records may not be in the partition that their key maps to.

use std::collections::HashMap;

use crate::admin::driver::error;
use crate::admin::writer::{StateRecord, StateWriter};
use crate::engine::RawRecord;
use crate::record::error::SendError;
use crate::schema::topic::Partitioner;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::streams::checkpoint::placement::{self, Placement, StateTopics};

/// The placement of source records and of state, as observed during a replay.
pub(super) struct Placements {
    sub_topologies: Vec<StateTopics>,
    counts: HashMap<String, i32>,
    partitioners: HashMap<&'static str, Partitioner>,
    /// The recorded placements, by changelog and partition.
    recorded: HashMap<(&'static str, i32), Placement>,
    /// For each source topic, the partition and offset of a record that its partitioner would place elsewhere.
    misplaced: HashMap<&'static str, (i32, i64)>,
}

impl Placements {
    pub(super) fn new(sub_topologies: Vec<StateTopics>, inputs: &[TopicSchemas], counts: HashMap<String, i32>) -> Self {
        let partitioners = inputs.iter().map(|input| (input.topic, input.partitioner)).collect();
        Self { sub_topologies, counts, partitioners, recorded: HashMap::new(), misplaced: HashMap::new() }
    }

    pub(super) fn observe_source(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        let partitioner = self.partitioners.get(topic).copied().unwrap_or(Partitioner::Murmur2);
        if raw.key.is_some_and(|key| partitioner.partition_of(key, self.count(topic)) != raw.partition) {
            self.misplaced.entry(topic).or_insert((raw.partition, raw.offset));
        }
    }

    pub(super) fn observe_stored(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        let value = raw.value.filter(|_| raw.key == Some(placement::KEY));
        self.recorded.extend(value.and_then(|value| Some(((topic, raw.partition), Placement::read(value)?))));
    }

    /// Fails if a source topic has records that were written before partitions were added. Topics whose partition count
    /// has not grown are not checked, because they may use a custom partitioner.
    pub(super) fn check(&self) -> Result<(), ServiceError> {
        let grown = self.placed().filter(|(_, placement, count)| placement.has_grown(*count));
        let mut inputs = grown.flat_map(|(topics, ..)| &topics.inputs);
        let Some((topic, (partition, offset))) = inputs.find_map(|input| self.misplaced.get_key_value(input)) else {
            return Ok(());
        };
        Err(error(
            format!(
                "`{topic}` has records from before it got more partitions, such as offset {offset} of partition {partition}: a \
                 replay would split the state of their keys"
            ),
            "add a stage `key_by: key` between that source and the stateful stages, and run `topology apply`; nothing was changed",
        ))
    }

    /// Whether a recorded partition count differs from the current one. The service would then wait for the state of
    /// the added partitions.
    pub(super) fn are_outdated(&self) -> bool {
        self.placed().any(|(_, placement, count)| placement.count != count)
    }

    /// Records in the changelogs that the rebuilt state is partitioned by the current partition counts.
    pub(super) fn write(&self, writer: &StateWriter) -> Result<(), SendError> {
        for (topics, placement, count) in self.placed().filter(|(_, placement, count)| placement.count != *count) {
            let value = placement.moved_to(count).to_bytes();
            for (topic, _) in topics.changelogs.iter().copied() {
                let record =
                    StateRecord { topic, partition: None, key: placement::KEY, value: Some(&value), timestamp: None };
                (0..count)
                    .try_for_each(|partition| writer.write(StateRecord { partition: Some(partition), ..record }))?;
            }
        }
        Ok(())
    }

    /// For each sub-topology with a recorded placement: its topics, its placement with the fewest partitions, and the
    /// current partition count of its inputs.
    fn placed(&self) -> impl Iterator<Item = (&StateTopics, Placement, i32)> {
        self.sub_topologies.iter().filter_map(|topics| {
            let changelogs = topics.changelog_names();
            let recorded = self.recorded.iter().filter(|((changelog, _), _)| changelogs.contains(changelog));
            let count = topics.inputs.iter().map(|input| self.count(input)).max()?;
            Some((topics, recorded.map(|(_, placement)| *placement).min()?, count))
        })
    }

    fn count(&self, topic: &str) -> i32 {
        self.counts.get(topic).copied().unwrap_or(1)
    }
}
