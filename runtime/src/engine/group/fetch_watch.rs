//! Detects partitions whose fetches keep failing.
//!
//! The client retries such errors without reporting them, and learns the end of a partition only from a successful
//! fetch. So the end offsets are requested separately: a partition is stalled if, one interval later, the client has
//! not seen the end offset that the leader reported.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::member::{Client, REQUEST_TIMEOUT};
use crate::service::readiness::Stall;

const INTERVAL: Duration = Duration::from_secs(10);

/// The end offsets of the last check.
pub(super) struct FetchWatch {
    checked: Instant,
    ends: BTreeMap<(String, i32), i64>,
    stall: Option<Stall>,
}

impl FetchWatch {
    pub(super) fn new() -> Self {
        Self { checked: Instant::now(), ends: BTreeMap::new(), stall: None }
    }

    /// Makes the service unready while a partition is stalled. Blocks for one request in each interval.
    pub(super) fn check(&mut self, client: &Client) {
        let member = client.context();
        let stalled = member.assignment().iter().find_map(|(topic, partition, owned)| {
            let end = *self.ends.get(&(topic.to_owned(), partition))?;
            (!owned.is_full && owned.partition_state.is_idle() && owned.end.max(0) < end).then_some((topic, partition))
        });
        self.stall.take_if(|_| stalled.is_none());
        if self.checked.elapsed() < INTERVAL {
            return;
        }
        if let Some((topic, partition)) = stalled {
            let reason = format!("{topic}[{partition}] has new records, but its fetches have failed for {INTERVAL:?}");
            self.stall.replace(member.readiness.stall(reason));
        }
        let mut partitions = TopicPartitionList::new();
        for (topic, partition, _) in member.assignment().iter() {
            partitions.add_partition_offset(topic, partition, Offset::End).expect("`End` is an offset");
        }
        self.ends.clear();
        if partitions.count() > 0
            && let Ok(found) = client.offsets_for_times(partitions, REQUEST_TIMEOUT)
        {
            for element in found.elements() {
                if let Offset::Offset(end) = element.offset() {
                    self.ends.insert((element.topic().to_owned(), element.partition()), end);
                }
            }
        }
        self.checked = Instant::now();
    }
}
