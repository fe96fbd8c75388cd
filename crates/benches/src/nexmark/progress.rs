//! Decides from offsets when a service has committed all results of a query.
//!
//! Until the sources are consumed, a poll is a single request, so that it adds little to the broker's CPU time.

use std::process::Child;
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaResult;
use rdkafka::{Offset, TopicPartitionList};
use topology_bench::node::Node;

use crate::Query;
use crate::events::PARTITIONS;
use crate::results::Ends;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the offsets must be unchanged until a lag of two counts as the markers of two transactions.
const IDLE_TIME: Duration = Duration::from_secs(3);
/// How long the offsets may be unchanged until the run fails.
const STALL_TIMEOUT: Duration = Duration::from_mins(1);

/// The topics and the consumer group of a query.
pub(crate) struct Progress {
    pub(crate) query: Query,
    /// Its repartition topics and changelogs.
    internal: Vec<String>,
    /// A client whose end offsets are the high watermarks.
    uncommitted: BaseConsumer,
    /// A client whose end offsets are the last stable offsets.
    committed: BaseConsumer,
}

impl Progress {
    pub(crate) fn of(node: &Node, query: Query) -> Self {
        let group = format!("nexmark-{}", query.name);
        let [uncommitted, committed]: [BaseConsumer; 2] = ["read_uncommitted", "read_committed"].map(|level| {
            node.client()
                .set("group.id", &group)
                .set("isolation.level", level)
                .create()
                .expect("a client can be created")
        });
        let metadata = uncommitted.fetch_metadata(None, REQUEST_TIMEOUT).expect("the broker responds");
        let topics = metadata.topics().iter().map(|topic| topic.name().to_owned());
        let internal = topics.filter(|name| name.starts_with(&format!("{group}-"))).collect();
        Self { query, internal, uncommitted, committed }
    }

    /// The output topic, followed by the internal topics.
    pub(crate) fn written_topics(&self) -> Vec<&str> {
        [self.query.name].into_iter().chain(self.internal.iter().map(String::as_str)).collect()
    }

    /// The number of offsets in a topic: its Kafka records and transaction markers.
    pub(crate) fn offset_count(&self, topic: &str) -> i64 {
        ends(&self.uncommitted, &[topic]).iter().sum()
    }

    /// Waits until the service has consumed its sources and repartition topics, and has no open transaction. Returns the
    /// end offsets of its output at that time.
    pub(crate) fn wait(&self, service: &mut Child) -> Result<Ends, String> {
        let repartitions: Vec<&str> =
            self.internal.iter().map(String::as_str).filter(|name| name.ends_with("-repartition")).collect();
        let written = [&repartitions[..], &[self.query.name]].concat();
        let source_ends = ends(&self.uncommitted, self.query.inputs);
        let (mut previous, mut changed) = (Vec::new(), Instant::now());
        while service.try_wait().is_ok_and(|status| status.is_none()) {
            thread::sleep(POLL_INTERVAL);
            let positions = self.positions(&[self.query.inputs, &repartitions].concat());
            if positions.starts_with(&source_ends) {
                // The marker of a transaction can arrive after its offsets are visible. So the last offset of a partition
                // is a marker, and not a record, only if no transaction is open there.
                let (consumed, mut stable) = (&positions[source_ends.len()..], ends(&self.committed, &written));
                let markers = if positions == previous && changed.elapsed() > IDLE_TIME { 2 } else { 1 };
                let is_consumed = consumed.iter().zip(&stable).all(|(position, end)| end - position <= markers);
                if is_consumed && stable == ends(&self.uncommitted, &written) {
                    return Ok(stable.split_off(consumed.len()));
                }
            }
            if positions != previous {
                (previous, changed) = (positions, Instant::now());
            } else if changed.elapsed() > STALL_TIMEOUT {
                let ends = ends(&self.uncommitted, &repartitions);
                return Err(format!("its offsets stay at {positions:?}, before {source_ends:?} and {ends:?}"));
            }
        }
        Err("it has exited".to_owned())
    }

    /// The committed offset of each partition.
    fn positions(&self, topics: &[&str]) -> Vec<i64> {
        offsets(topics, |partitions| self.uncommitted.committed_offsets(partitions, REQUEST_TIMEOUT))
    }
}

fn ends(client: &BaseConsumer, topics: &[&str]) -> Vec<i64> {
    offsets(topics, |mut partitions| {
        partitions.set_all_offsets(Offset::End)?;
        client.offsets_for_times(partitions, REQUEST_TIMEOUT)
    })
}

/// Requests an offset for each partition of these topics, and returns them in that order. A missing offset is 0.
fn offsets(topics: &[&str], request: impl FnOnce(TopicPartitionList) -> KafkaResult<TopicPartitionList>) -> Vec<i64> {
    let mut partitions = TopicPartitionList::new();
    for topic in topics {
        partitions.add_partition_range(topic, 0, PARTITIONS - 1);
    }
    let response = request(partitions).expect("the broker responds");
    let offset = |topic: &str, partition| match response.find_partition(topic, partition).map(|found| found.offset()) {
        Some(Offset::Offset(offset)) => offset,
        _ => 0,
    };
    topics.iter().flat_map(|topic| (0..PARTITIONS).map(move |partition| offset(topic, partition))).collect()
}
