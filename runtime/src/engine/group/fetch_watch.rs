//! Detects partitions whose fetches keep failing.
//!
//! The client retries such errors without reporting them, and learns the end of a partition only from a successful
//! fetch. So the end offsets are requested separately: a partition is stalled if, one interval later, the client has
//! not seen the end offset that the leader reported.
//!
//! The stall of a recreated topic may never end: the client retains the leader epoch of the deleted partition, and
//! ignores metadata with a lower one. Only a new client can fetch that partition, so the service stops.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::member::{Client, REQUEST_TIMEOUT};
use super::recreated::TopicIdentity;
use crate::service::ServiceError;
use crate::service::readiness::Stall;

const INTERVAL: Duration = Duration::from_secs(10);

/// The end offsets of the last check.
pub(super) struct FetchWatch {
    checked: Instant,
    ends: BTreeMap<(String, i32), i64>,
    /// The topics that `ends` belong to, by name.
    topics: HashMap<&'static str, TopicIdentity>,
    stall: Option<Stall>,
}

impl FetchWatch {
    pub(super) fn new() -> Self {
        Self { checked: Instant::now(), ends: BTreeMap::new(), topics: HashMap::new(), stall: None }
    }

    /// Makes the service unready while a partition is stalled. Blocks for one request in each interval.
    pub(super) fn check(&mut self, client: &Client) {
        let member = client.context();
        let stalled = member.assignment().iter().find_map(|(topic, partition, owned)| {
            self.topics.get(topic).filter(|identity| !identity.is_outdated())?;
            let end = *self.ends.get(&(topic.to_owned(), partition))?;
            let is_stalled = !owned.is_full && owned.partition_state.is_idle() && owned.end.max(0) < end;
            is_stalled.then(|| (topic, partition, owned.partition_state.next().unwrap_or(0)))
        });
        self.stall.take_if(|_| stalled.is_none());
        if self.checked.elapsed() < INTERVAL {
            return;
        }
        if let Some((topic, partition, next)) = stalled {
            let reason = format!("{topic}[{partition}] has new records, but its fetches have failed for {INTERVAL:?}");
            if next == 0 && member.histories.get(topic).is_some_and(|history| history.is_recreated()) {
                return member.shutdown.fail(ServiceError::Record {
                    record: format!("{reason}: the topic was recreated, and the client may have its old leader epoch"),
                    help: "restart the service, which then reads the new topic".to_owned(),
                });
            }
            self.stall.replace(member.readiness.stall(reason));
        }
        let mut partitions = TopicPartitionList::new();
        for (topic, partition, _) in member.assignment().iter() {
            partitions.add_partition_offset(topic, partition, Offset::End).expect("`End` is an offset");
        }
        self.ends.clear();
        self.topics = member.current_identities();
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
