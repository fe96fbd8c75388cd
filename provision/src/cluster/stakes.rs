//! Counts the records that steps can delete, for all steps in a few requests.

use std::collections::BTreeMap;

use krafka::admin::{ListOffsetsOptions, OffsetSpec, TopicPartition};

use super::{Cluster, Place};
use crate::plan::{Change, Measurement, Scope, Step};

impl Cluster {
    /// Measures each step's scope with ages taken at the given time, by step id. A step is absent if a partition does not answer.
    pub(crate) async fn measure(&self, questions: Vec<(&Step, Scope, i64)>) -> BTreeMap<String, Measurement> {
        let topics = self.overview().topics;
        let asked: Vec<_> = questions
            .into_iter()
            .filter_map(|(step, scope, at)| {
                let (name, topic) = topics.get_key_value(source(step)?)?;
                let places: Vec<Place> = (0..topic.partitions).map(|number| (name.clone(), number.cast_signed())).collect();
                let cutoff = if let Scope::OlderThan(age) = scope { Some(at.saturating_sub(age).max(0)) } else { None };
                Some((step, topic, places, cutoff, at))
            })
            .collect();
        let places = || asked.iter().flat_map(|(_, _, places, ..)| places);
        let begins = self.listed(places().map(|place| (place, OffsetSpec::Earliest)).collect()).await;
        let ends = self.listed(places().map(|place| (place, OffsetSpec::Latest)).collect()).await;
        let by_time = asked.iter().flat_map(|(_, _, places, cutoff, _)| {
            places.iter().filter_map(|place| Some((place, OffsetSpec::Timestamp((*cutoff)?))))
        });
        let retained = self.listed(by_time.collect()).await;
        let measured = asked.iter().filter_map(|(step, topic, places, cutoff, at)| {
            let mut measurement = Measurement { at: *at, records: 0, written: 0, topic_id: topic.id.clone() };
            for place in places {
                let (begin, end) = (*begins.get(place)?, *ends.get(place)?);
                // Kafka answers -1 where every record is older than the timestamp.
                let first_retained = if cutoff.is_some() { *retained.get(place)? } else { -1 };
                let until = if first_retained < 0 { end } else { first_retained };
                measurement.records += u64::try_from(until - begin).unwrap_or_default();
                measurement.written += end.unsigned_abs();
            }
            Some((step.id.clone(), measurement))
        });
        measured.collect()
    }

    async fn listed(&self, specs: BTreeMap<&Place, OffsetSpec>) -> BTreeMap<Place, i64> {
        if specs.is_empty() {
            return BTreeMap::new();
        }
        let specs: Vec<_> =
            specs.into_iter().map(|((topic, number), spec)| (TopicPartition::new(topic.clone(), *number), spec)).collect();
        let answers = self.admin.list_offsets(specs, ListOffsetsOptions::default()).await.unwrap_or_default();
        answers.into_iter().filter_map(|(place, answer)| Some(((place.topic, place.partition), answer.ok()?.offset))).collect()
    }
}

/// The topic that has the records at stake.
fn source(step: &Step) -> Option<&str> {
    match &step.change {
        Change::AlterConfig(change) => Some(change.topic.as_str()),
        Change::CopyRecords(change) => Some(change.from.as_str()),
        Change::DeleteTopic(change) => Some(&change.topic),
        _ => None,
    }
}
