//! The throughput, storage and partitions of the topics of a system.
//!
//! The figures come from each topic's `traffic` and configs, and the consumers from the services and sinks. Internal topics are
//! estimated from the records that flow into them.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;

use crate::internal::ir::{Connector, Processor, Service, Topic, TopicId, Topology, Traffic};

/// The input of an estimate.
#[derive(Clone, Debug, Default)]
pub struct Load {
    /// The declared topics in manifest order, followed by the internal topics.
    pub topics: Vec<TopicLoad>,
    /// The total number of service instances.
    pub instances: u32,
    /// Whether any service serves interactive queries or accepts commands over HTTP.
    pub answers: bool,
    /// Whether consumers fetch from brokers in other zones.
    pub reads_across_zones: bool,
    /// Internet egress, in GB per month.
    pub internet: f64,
}

/// The load of one topic.
#[derive(Clone, Debug)]
pub struct TopicLoad {
    /// Its name.
    pub name: String,
    /// The owning producer or team; for an internal topic, its service.
    pub owner: Option<String>,
    /// Whether it is an internal topic of a service.
    pub is_internal: bool,
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas.
    pub replicas: u32,
    /// The average write throughput, compressed and before replication, in MiB/s.
    pub written: f64,
    /// The ratio of peak to average throughput.
    pub peak: f64,
    /// The number of consumer groups.
    pub groups: u32,
    /// Its retention.
    pub kept: Kept,
    /// The values that were neither declared nor measured; see [`Self::assumptions`].
    unknown: BTreeSet<Assumption>,
}

/// How much data a topic retains.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kept {
    /// A retention in hours, with an optional size limit in GiB.
    Hours(f64, Option<f64>),
    /// An assumed retention in hours, because none is set.
    Assumed(f64),
    /// A fixed size in GiB: the last record of each key.
    Whole(f64),
}

/// An assumption about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assumption {
    /// No traffic is declared, so none is assumed.
    Idle,
    /// No record size is declared, so [`Traffic::SIZE`] is assumed.
    Size,
    /// Records are retained forever, so one year of records is assumed.
    Year,
    /// The number of keys of a compacted topic is not declared, so one week of records is assumed.
    Keys,
    /// The topic is missing or could not be measured completely, so the declared traffic is used.
    Unmeasured,
}

impl Assumption {
    /// Its name in JSON output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Size => "record-size",
            Self::Year => "kept-for-a-year",
            Self::Keys => "kept-for-a-week",
            Self::Unmeasured => "not-measured",
        }
    }
}

const MIB: f64 = 1_048_576.0;
/// The default ratio of peak to average throughput.
const PEAK: f64 = 2.0;
const HOURS_PER_WEEK: f64 = 168.0;
const HOURS_PER_YEAR: f64 = 8760.0;

/// The overhead in bytes of a record (lengths and deltas) and of a batch (its header), in record format 2.
const RECORD_OVERHEAD: f64 = 10.0;
const BATCH_OVERHEAD: f64 = 61.0;
/// The `linger.ms` of the runtime's producers, in seconds, and the maximum number of records in one of their batches.
const LINGER: f64 = 0.005;
const MAX_BATCH_RECORDS: f64 = 10_000.0;

impl Topology {
    /// The load that its declared traffic causes.
    pub fn cost_load(&self) -> Load {
        Load::declared(self)
    }
}

impl Load {
    pub(crate) fn declared(topology: &Topology) -> Self {
        let readers = readers(topology);
        let groups = |id: TopicId| readers.get(&id).copied().unwrap_or(0);
        let all = topology.topics.iter().enumerate();
        let mut topics: Vec<_> = all.map(|(index, topic)| declared(topic, groups(TopicId(index)))).collect();
        for service in &topology.services {
            let own = internal(topology, service, &topics);
            topics.extend(own);
        }
        let answers = |service: &Service| service.processor().is_some_and(Processor::has_state);
        // External topics are paid for by their owners, so they are removed now that the traffic of internal topics has
        // been derived from them. So are the topics that this environment does not have.
        let mut is_free = topology.topics.iter().map(|topic| topic.external.is_some() || !topic.exists);
        topics.retain(|_| !is_free.next().unwrap_or(false));
        Self {
            topics,
            instances: topology.deployed_services().map(|service| service.instances.get()).sum(),
            answers: topology.services.iter().any(answers),
            reads_across_zones: false,
            internet: 0.0,
        }
    }

    /// Replaces the declared traffic with measured write throughput, in bytes per second for each topic.
    pub fn measured(mut self, written: &BTreeMap<String, f64>) -> Self {
        for topic in &mut self.topics {
            let Some(bytes) = written.get(&topic.name) else {
                topic.unknown.insert(Assumption::Unmeasured);
                continue;
            };
            topic.written = bytes / MIB;
            topic.unknown.remove(&Assumption::Size);
            if topic.unknown.remove(&Assumption::Idle) {
                topic.peak = PEAK;
            }
        }
        self
    }

    /// Whether no topic has traffic.
    pub fn is_idle(&self) -> bool {
        self.topics.iter().all(|topic| topic.written <= 0.0)
    }

    /// The average write throughput, in MiB/s.
    pub fn written(&self) -> f64 {
        self.sum(|topic| topic.written)
    }

    /// The average read throughput, in MiB/s.
    pub fn read(&self) -> f64 {
        self.sum(TopicLoad::read)
    }

    /// The peak write throughput, in MiB/s.
    pub fn written_at_peak(&self) -> f64 {
        self.sum(|topic| topic.written * topic.peak)
    }

    /// The peak read throughput, in MiB/s.
    pub fn read_at_peak(&self) -> f64 {
        self.sum(|topic| topic.read() * topic.peak)
    }

    /// The stored size of one replica, in GiB.
    pub fn stored(&self) -> f64 {
        self.sum(TopicLoad::stored)
    }

    /// The stored size of all replicas, in GiB.
    pub fn replicated(&self) -> f64 {
        self.sum(|topic| topic.stored() * f64::from(topic.replicas))
    }

    /// The replication throughput from leaders to followers, in MiB/s.
    pub fn copied(&self) -> f64 {
        self.sum(|topic| topic.written * f64::from(topic.replicas.saturating_sub(1)))
    }

    /// The partitions of all topics, each counted once.
    pub fn partitions(&self) -> f64 {
        self.sum(|topic| f64::from(topic.partitions))
    }

    /// The number of partition replicas on the brokers, including those of Kafka's offset and transaction topics.
    pub fn replicas(&self) -> f64 {
        const KAFKA_INTERNAL_REPLICAS: f64 = 2.0 * 50.0 * 3.0;
        self.sum(TopicLoad::all_replicas) + KAFKA_INTERNAL_REPLICAS
    }

    fn sum(&self, of: impl Fn(&TopicLoad) -> f64) -> f64 {
        self.topics.iter().map(of).sum()
    }
}

impl TopicLoad {
    /// The assumptions about this topic. Assumptions about retention are omitted if the topic has no traffic.
    pub fn assumptions(&self) -> impl Iterator<Item = Assumption> {
        let is_of_records = |assumption: &Assumption| matches!(assumption, Assumption::Year | Assumption::Keys);
        self.unknown.iter().copied().filter(move |assumption| self.written > 0.0 || !is_of_records(assumption))
    }

    /// The average read throughput, in MiB/s.
    pub fn read(&self) -> f64 {
        self.written * f64::from(self.groups)
    }

    /// The stored size of one replica, in GiB.
    pub fn stored(&self) -> f64 {
        match self.kept {
            Kept::Hours(hours, most) => {
                let written = gib(self.written, hours);
                most.map_or(written, |most| written.min(most))
            }
            Kept::Assumed(hours) => gib(self.written, hours),
            Kept::Whole(size) => size,
        }
    }

    /// Its number of partition replicas.
    pub fn all_replicas(&self) -> f64 {
        f64::from(self.partitions) * f64::from(self.replicas)
    }
}

/// The GiB that accumulate at a rate over some hours.
pub(super) fn gib(mib_per_second: f64, hours: f64) -> f64 {
    mib_per_second * 3600.0 * hours / 1024.0
}

/// The number of consumer groups that read each topic. Each instance that reads all partitions counts as a group.
fn readers(topology: &Topology) -> BTreeMap<TopicId, u32> {
    let mut readers: BTreeMap<TopicId, u32> = BTreeMap::new();
    for service in &topology.services {
        let shared: BTreeSet<TopicId> = service.reads_as_group().map(|topic| topic.value).collect();
        let instances = topology.host(service).unwrap_or(service).instances.get();
        let topics: BTreeSet<TopicId> = service.reads().map(|topic| topic.value).collect();
        for topic in topics {
            let times = if shared.contains(&topic) { 1 } else { instances };
            let count = readers.entry(topic).or_default();
            *count = count.saturating_add(times);
        }
    }
    for topic in topology.existing_connectors().flat_map(Connector::reads) {
        let count = readers.entry(topic.value).or_default();
        *count = count.saturating_add(1);
    }
    readers
}

fn declared(topic: &Topic, groups: u32) -> TopicLoad {
    let partitions = topic.partitions.value.get();
    let record = topic.traffic.as_ref().map_or(0.0, |traffic| wire_bytes(traffic, partitions));
    let rate = topic.traffic.as_ref().map_or(0.0, |traffic| traffic.rate);
    let (kept, assumption) = kept(topic, record);
    let idle = topic.traffic.is_none().then_some(Assumption::Idle);
    let size = topic.traffic.as_ref().filter(|traffic| traffic.size.is_none()).map(|_| Assumption::Size);
    TopicLoad {
        name: topic.name.to_string(),
        owner: topic.owner.as_ref().map(|owner| owner.value.clone()),
        is_internal: false,
        partitions,
        replicas: topic.replication_factor.value.estimate().get(),
        written: rate * record / MIB,
        peak: topic.traffic.as_ref().map_or(1.0, |traffic| traffic.peak),
        groups: groups.saturating_add(topic.traffic.as_ref().map_or(0, |traffic| traffic.readers)),
        kept,
        unknown: [idle, size, assumption].into_iter().flatten().collect(),
    }
}

/// The size of a record on the network and on disk, in bytes, including its share of the batch header.
fn wire_bytes(traffic: &Traffic, partitions: u32) -> f64 {
    let batch = (traffic.rate * LINGER / f64::from(partitions)).clamp(1.0, MAX_BATCH_RECORDS);
    (f64::from(traffic.size.unwrap_or(Traffic::SIZE)) + RECORD_OVERHEAD) / traffic.compression + BATCH_OVERHEAD / batch
}

/// How much data a topic retains, and the assumption that this needed, if any. `record` is the size of one record in
/// bytes.
fn kept(topic: &Topic, record: f64) -> (Kept, Option<Assumption>) {
    let config = |name: &str| topic.config.get(name).and_then(|value| value.value.parse::<i64>().ok());
    let policy = topic.config.get("cleanup.policy").map_or("delete", |policy| policy.value.as_str());
    let is_deleted = policy.split(',').any(|word| word.trim() == "delete");
    let keys = topic.traffic.as_ref().and_then(|traffic| traffic.keys).filter(|_| topic.tombstones);
    if let Some(keys) = keys {
        // Compaction begins when half of a log is outdated (`min.cleanable.dirty.ratio`), so the log can reach twice
        // its compacted size.
        let size = 2.0 * f64::from(keys) * record / MIB / 1024.0;
        return (if is_deleted { Kept::Hours(hours(topic).0, Some(size)) } else { Kept::Whole(size) }, None);
    }
    if !is_deleted {
        return (Kept::Assumed(HOURS_PER_WEEK), Some(Assumption::Keys));
    }
    let most = config("retention.bytes").and_then(|bytes| u64::try_from(bytes).ok());
    let most = most.map(|bytes| as_gib(bytes) * f64::from(topic.partitions.value.get()));
    match hours(topic) {
        (hours, true) if most.is_none() => (Kept::Assumed(hours), Some(Assumption::Year)),
        (hours, _) => (Kept::Hours(hours, most), None),
    }
}

/// The retention of a topic in hours, and whether it is unlimited. An unlimited retention counts as one year.
fn hours(topic: &Topic) -> (f64, bool) {
    let Some(retention) = topic.config.get("retention.ms").and_then(|value| value.value.parse::<i64>().ok()) else {
        return (HOURS_PER_WEEK, false);
    };
    match u64::try_from(retention) {
        Ok(milliseconds) => (std::time::Duration::from_millis(milliseconds).as_secs_f64() / 3600.0, false),
        Err(_) => (HOURS_PER_YEAR, true),
    }
}

#[expect(clippy::cast_precision_loss, reason = "an estimate does not need the last bytes of a petabyte")]
fn as_gib(bytes: u64) -> f64 {
    bytes as f64 / MIB / 1024.0
}

/// The retention of an internal topic; `None` if it is unlimited.
fn retention_hours(config: &IndexMap<String, String>) -> Option<f64> {
    let milliseconds = config.get("retention.ms")?.parse().ok()?;
    Some(std::time::Duration::from_millis(milliseconds).as_secs_f64() / 3600.0)
}

/// The internal topics of a service. Changelog and repartition topics are assumed to have the traffic of their source
/// topics. Retry and dead-letter topics are assumed to have no traffic, so only their partitions count unless the
/// traffic is measured.
fn internal(topology: &Topology, service: &Service, topics: &[TopicLoad]) -> Vec<TopicLoad> {
    let base = |name: String, partitions: u32, replicas: u32| TopicLoad {
        name,
        owner: Some(service.name.to_string()),
        is_internal: true,
        partitions,
        replicas,
        written: 0.0,
        peak: 1.0,
        groups: 0,
        kept: Kept::Hours(HOURS_PER_WEEK, None),
        unknown: BTreeSet::new(),
    };
    let mut own = Vec::new();
    for topic in topology.flow_topics(service) {
        let sources = service.processor().map_or_default(|processor| processor.sources(topic.role.stage()));
        let sources: Vec<&TopicLoad> = sources.iter().map(|id| &topics[id.index()]).collect();
        let written: f64 = sources.iter().map(|source| source.written).sum();
        let at_peak: f64 = sources.iter().map(|source| source.written * source.peak).sum();
        own.push(TopicLoad {
            written,
            peak: if written > 0.0 { at_peak / written } else { 1.0 },
            groups: u32::from(!topic.role.is_changelog()),
            kept: if topic.role.is_changelog() {
                // Compaction skips the active segment, which rolls after a week or at 1 GiB.
                Kept::Hours(HOURS_PER_WEEK, Some(f64::from(topic.partitions.get())))
            } else {
                // Consumed repartition records are purged, which can take an hour.
                Kept::Hours(retention_hours(&topic.config).map_or(1.0, |hours| hours.min(1.0)), None)
            },
            ..base(topic.name.to_string(), topic.partitions.get(), topic.replication_factor.estimate().get())
        });
    }
    own.extend(topology.failure_topics(service).into_iter().map(|topic| TopicLoad {
        kept: retention_hours(&topic.config).map_or(Kept::Assumed(HOURS_PER_YEAR), |hours| Kept::Hours(hours, None)),
        ..base(topic.name.to_string(), topic.partitions.get(), topic.replication_factor.estimate().get())
    }));
    own
}
