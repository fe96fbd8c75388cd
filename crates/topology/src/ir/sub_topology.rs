//! Splits a flow into sub-topologies: groups of stages with no topic between them.
//!
//! A stage that groups or joins by key needs all records of a key in one partition. If the flow has changed the key
//! upstream, the records pass through a repartition topic, where one sub-topology ends and another begins. Each
//! sub-topology has one task per partition, and its state is written to changelog topics, from which it is restored.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use indexmap::IndexMap;

use super::failure::DEFAULT_MAX_MESSAGE_BYTES;
use super::{
    Gives, InternalKind, Medium, Operation, Payload, Processor, Reading, Replicas, SchemaId, Service, ServiceKind,
    Side, Stage, StageId, Topic, TopicId, Topology,
};
use crate::name::TopicName;

/// A sub-topology: stages with no topic between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// Its input topics. A topic that updates a table comes before the topics whose records are looked up in that
    /// table.
    pub inputs: Vec<Input>,
    /// Its stages, each after its inputs.
    pub stages: Vec<StageId>,
}

/// An input topic of a sub-topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// A declared topic, and the source stages that read it, in the order in which they receive a record.
    Topic(TopicId, Vec<StageId>),
    /// An internal topic of the flow.
    Own(FlowRole),
}

/// An internal topic of a processor.
#[derive(Clone, Debug)]
pub struct FlowTopic {
    /// Its name, which consists of the group, the stage and the role, such as `<group>-<stage>-changelog`.
    pub name: TopicName,
    /// Its role.
    pub role: FlowRole,
    /// The key type; bytes in a changelog.
    pub key: Payload,
    /// The value type. It is `bytes` in changelog and subscription topics, and for table rows that carry no schema id.
    pub value: Payload,
    /// The partition count of its sub-topology: the highest count among the topics that the sub-topology reads.
    pub partitions: NonZeroU32,
    /// Whether an existing topic keeps its partition count when `partitions` changes. It does if its sub-topology reads
    /// no declared topic, so that the state of each key can stay in its partition.
    pub keeps_partitions: bool,
    /// The highest replication factor of the processor's topics.
    pub replication_factor: Replicas,
    /// Kafka's topic configuration.
    pub config: IndexMap<String, String>,
}

/// What a [`FlowTopic`] is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlowRole {
    /// The changelog of a stage's state store.
    Changelog(StageId),
    /// The repartition topic for the output of a stage.
    Repartition(StageId),
    /// The changelog of a foreign-key index, which is partitioned like the referenced table.
    References(StageId),
    /// The subscription topic of a foreign-key join.
    Questions(StageId),
    /// The response topic of a foreign-key join.
    Answers(StageId),
}

impl FlowRole {
    /// The stage that the topic belongs to, and the last word of the topic's name.
    fn parts(self) -> (StageId, &'static str) {
        match self {
            Self::Changelog(stage) => (stage, "changelog"),
            Self::Repartition(stage) => (stage, "repartition"),
            Self::References(stage) => (stage, "references-changelog"),
            Self::Questions(stage) => (stage, "questions"),
            Self::Answers(stage) => (stage, "answers"),
        }
    }

    /// The stage that the topic belongs to.
    pub fn stage(self) -> StageId {
        self.parts().0
    }

    /// Whether the topic stores state, rather than records in transit.
    pub fn is_changelog(self) -> bool {
        matches!(self, Self::Changelog(_) | Self::References(_))
    }

    /// The suffix that follows the group in the topic name.
    fn suffix(self, processor: &Processor) -> String {
        let (stage, what) = self.parts();
        format!("-{}-{what}", processor.stage(stage).origin())
    }
}

impl Processor {
    /// For each stage, whether its records have been rekeyed and are not yet repartitioned.
    pub(crate) fn with_new_keys(&self) -> Vec<bool> {
        let mut has: Vec<bool> = Vec::with_capacity(self.flow.len());
        for stage in &self.flow {
            has.push(match stage.operation {
                Operation::KeyBy { .. } | Operation::Repartition => true,
                Operation::Source { .. } | Operation::Table { .. } | Operation::Global { .. } => false,
                _ if stage.operation.needs_keys() => false,
                _ => stage.inputs.iter().any(|input| has[input.value.0]),
            });
        }
        has
    }

    /// The stages whose output is repartitioned, each with the downstream stages that need it partitioned by key.
    pub fn repartitions(&self) -> BTreeMap<StageId, Vec<StageId>> {
        let has_new_keys = self.with_new_keys();
        let mut readers: BTreeMap<StageId, Vec<StageId>> = BTreeMap::new();
        for (index, stage) in self.flow.iter().enumerate().filter(|(_, stage)| stage.operation.needs_keys()) {
            for input in stage.inputs.iter().filter(|input| has_new_keys[input.value.0]) {
                readers.entry(input.value).or_default().push(StageId(index));
            }
        }
        readers
    }

    /// The topics that it reads as global tables.
    pub fn globals(&self) -> BTreeSet<TopicId> {
        let topic = |stage: &Stage| match &stage.operation {
            Operation::Global { topic } => Some(topic.value),
            _ => None,
        };
        self.flow.iter().filter_map(topic).collect()
    }

    /// Whether it has global tables, and stores them on disk.
    pub fn has_globals_on_disk(&self) -> bool {
        self.state.as_ref().is_some_and(|state| state.value == Medium::Disk) && !self.globals().is_empty()
    }

    /// Whether any stage is stateful.
    pub fn has_state(&self) -> bool {
        self.flow.iter().any(|stage| stage.operation.has_state())
    }

    /// The names of its internal topics. Some may exceed the length limit of topic names.
    pub(crate) fn flow_topic_names(&self) -> Vec<String> {
        let roles = self.roles(&self.repartitions());
        roles.into_iter().map(|role| self.reading.flow_topic_name(role, self)).collect()
    }

    /// The roles of its internal topics, in stage order.
    fn roles(&self, repartitions: &BTreeMap<StageId, Vec<StageId>>) -> Vec<FlowRole> {
        let mut roles = Vec::new();
        for (index, stage) in self.flow.iter().enumerate() {
            let id = StageId(index);
            roles.extend(stage.operation.has_state().then_some(FlowRole::Changelog(id)));
            if stage.operation.refers() {
                roles.extend([FlowRole::References(id), FlowRole::Questions(id), FlowRole::Answers(id)]);
            }
            roles.extend(repartitions.contains_key(&id).then_some(FlowRole::Repartition(id)));
        }
        roles
    }

    /// The sub-topologies of the flow, in the order of their first stages.
    pub fn parts(&self) -> Vec<Part> {
        let mut parts = Groups::new(self.flow.len());
        let mut sources: BTreeMap<TopicId, usize> = BTreeMap::new();
        let repartitions = self.repartitions();
        // A global table belongs to no sub-topology, because joins look it up in memory.
        let is_global = |stage: &Stage| matches!(stage.operation, Operation::Global { .. });
        for (index, stage) in self.flow.iter().enumerate().filter(|(_, stage)| !is_global(stage)) {
            if let Some(topic) = stage.operation.source() {
                parts.join(index, *sources.entry(topic.value).or_insert(index));
            }
            // A foreign-key join reaches its second input through subscription and response topics.
            let inputs = if stage.operation.refers() { &stage.inputs[..1] } else { &stage.inputs };
            for input in inputs.iter().filter(|input| !is_global(self.stage(input.value))) {
                let repartition = repartitions.get(&input.value).filter(|readers| readers.contains(&StageId(index)));
                parts.join(index, repartition.map_or(input.value.0, |readers| readers[0].0));
            }
        }
        let mut found: IndexMap<usize, Part> = IndexMap::new();
        for (index, stage) in self.flow.iter().enumerate().filter(|(_, stage)| !is_global(stage)) {
            let part = found.entry(parts.of(index)).or_insert_with(|| Part { inputs: Vec::new(), stages: Vec::new() });
            part.stages.push(StageId(index));
            if let Some(topic) = stage.operation.source() {
                part.read(topic.value, StageId(index));
            }
        }
        for (stage, readers) in repartitions {
            if let Some(part) = found.get_mut(&parts.of(readers[0].0)) {
                part.inputs.push(Input::Own(FlowRole::Repartition(stage)));
            }
        }
        for (index, stage) in self.flow.iter().enumerate().filter(|(_, stage)| stage.operation.refers()) {
            let referenced = stage.inputs.get(1).map_or(index, |input| input.value.0);
            for (at, role) in
                [(referenced, FlowRole::Questions(StageId(index))), (index, FlowRole::Answers(StageId(index)))]
            {
                if let Some(part) = found.get_mut(&parts.of(at)) {
                    part.inputs.push(Input::Own(role));
                }
            }
        }
        self.scheduled(found.into_values().collect())
    }

    /// Sorts the sub-topologies, their stages and their inputs by the [`Schedule`](super::Schedule).
    fn scheduled(&self, mut parts: Vec<Part>) -> Vec<Part> {
        let schedule = self.schedule();
        for part in &mut parts {
            part.stages.sort_by_key(|stage| schedule.rank(*stage));
            for input in &mut part.inputs {
                if let Input::Topic(_, sources) = input {
                    schedule.sort(sources, |source| *source);
                }
            }
            schedule.sort(&mut part.inputs, |input| match input {
                Input::Topic(_, sources) => sources[0],
                Input::Own(role) => role.stage(),
            });
        }
        parts.sort_by_key(|part| schedule.rank(part.stages[0]));
        parts
    }
}

impl Part {
    fn read(&mut self, topic: TopicId, stage: StageId) {
        for input in &mut self.inputs {
            if let Input::Topic(known, stages) = input
                && *known == topic
            {
                return stages.push(stage);
            }
        }
        self.inputs.push(Input::Topic(topic, vec![stage]));
    }

    /// Whether any of its stages is stateful.
    pub fn has_state(&self, processor: &Processor) -> bool {
        self.stages.iter().any(|stage| processor.stage(*stage).operation.has_state())
    }

    /// Whether its results depend on event time, or on the order of several inputs. If so, each task needs all records
    /// of its keys.
    pub fn depends_on_order(&self, processor: &Processor) -> bool {
        let has_clock = |stage: &StageId| match &processor.stage(*stage).operation {
            Operation::Table { history, .. } => history.is_some(),
            Operation::Aggregate(aggregate) => aggregate.window.is_some(),
            Operation::Enrich(..) => false,
            operation => operation.has_state(),
        };
        self.inputs.len() > 1 || self.stages.iter().any(|id| has_clock(id) || processor.stage(*id).ttl.is_some())
    }

    /// Whether this sub-topology reads the internal topic, or stores its state there.
    pub fn has(&self, role: FlowRole, processor: &Processor) -> bool {
        match role {
            FlowRole::Changelog(stage) => self.stages.contains(&stage),
            FlowRole::References(stage) => {
                processor.stage(stage).inputs.get(1).is_some_and(|referenced| self.stages.contains(&referenced.value))
            }
            _ => self.inputs.contains(&Input::Own(role)),
        }
    }
}

/// A union-find structure over stages.
struct Groups(Vec<usize>);

impl Groups {
    fn new(count: usize) -> Self {
        Self((0..count).collect())
    }

    fn of(&self, mut index: usize) -> usize {
        while self.0[index] != index {
            index = self.0[index];
        }
        index
    }

    fn join(&mut self, one: usize, other: usize) {
        let (one, other) = (self.of(one), self.of(other));
        self.0[one.max(other)] = one.min(other);
    }
}

impl FlowTopic {
    /// The schemas of one side, each with the name of its subject. Plain JSON keys have none.
    pub fn subjects(&self, topology: &Topology, side: Side) -> Vec<(SchemaId, String)> {
        if side == Side::Key && topology.is_plain_key(self.key) {
            return Vec::new();
        }
        let payload = if side == Side::Key { self.key } else { self.value };
        let schemas = topology.schemas_of(payload);
        let is_only = schemas.len() == 1;
        let subject = |schema| {
            let what = if is_only { side.as_str().to_owned() } else { topology.record_name(schema)? };
            Some((schema, format!("{}-{what}", self.name)))
        };
        schemas.into_iter().filter_map(subject).collect()
    }
}

impl Topology {
    /// The internal topics of a processor.
    pub fn flow_topics(&self, service: &Service) -> Vec<FlowTopic> {
        let ServiceKind::Processor(processor) = &service.kind else { return Vec::new() };
        let declared: Vec<&Topic> = service.reads().chain(service.writes()).map(|topic| &self[topic.value]).collect();
        let replication_factor = self.inherited_replicas(service.reads().chain(service.writes()));
        let (parts, gives) = (processor.parts(), processor.gives());
        let right = |join| processor.inputs(processor.stage(join)).nth(1);
        let rows = |stage: &Stage| if self.frames_rows(processor) { stage.value } else { Payload::Bytes };
        let partition_counts = self.partition_counts(&parts);
        let retention = self.internal_retention(service, InternalKind::Repartition).map_or("-1", |it| &it.value);
        let mut topics = Vec::new();
        for role in processor.roles(&processor.repartitions()) {
            // A topic whose name would be too long is omitted; `lint` reports it.
            let Ok(name) = processor.reading.flow_topic_name(role, processor).parse() else { continue };
            let Some(part) = parts.iter().position(|part| part.has(role, processor)) else { continue };
            let (key, value) = match role {
                FlowRole::Repartition(id) if gives[id.0] != Gives::Records => {
                    (processor.stage(id).key, rows(processor.stage(id)))
                }
                FlowRole::Repartition(id) => (processor.stage(id).key, processor.stage(id).value),
                FlowRole::Answers(id) => (processor.stage(id).key, right(id).map_or(Payload::Bytes, rows)),
                FlowRole::Questions(id) => (right(id).map_or(Payload::Bytes, |right| right.key), Payload::Bytes),
                FlowRole::Changelog(_) | FlowRole::References(_) => (Payload::Bytes, Payload::Bytes),
            };
            topics.push(FlowTopic {
                name,
                role,
                key,
                value,
                partitions: partition_counts[part],
                keeps_partitions: parts[part].inputs.iter().all(|input| matches!(input, Input::Own(_))),
                replication_factor,
                config: config(role, retention, &declared),
            });
        }
        topics
    }
}

impl Topology {
    /// The maximum number of instances that can be active. Only one instance reads a partition, and a set of
    /// co-partitioned partitions counts as one.
    pub fn most_instances(&self, service: &Service) -> u32 {
        if service.is_broadcast() {
            return u32::MAX;
        }
        if let Some(processor) = service.processor().filter(|processor| processor.has_state()) {
            return self.partition_counts(&processor.parts()).into_iter().map(NonZeroU32::get).sum();
        }
        let topics: BTreeSet<TopicId> = service.reads_as_group().map(|topic| topic.value).collect();
        let counts = topics.into_iter().map(|topic| self[topic].known_partitions().map_or(u32::MAX, NonZeroU32::get));
        counts.fold(0, u32::saturating_add)
    }

    /// The partition count of each sub-topology. It is the highest count of the declared inputs. A sub-topology that
    /// reads only internal topics inherits the count of the sub-topologies that write them.
    fn partition_counts(&self, parts: &[Part]) -> Vec<NonZeroU32> {
        let declared = |part: &Part| {
            let topics = part.inputs.iter().filter_map(|input| match input {
                Input::Topic(topic, _) => Some(self[*topic].partitions.value),
                Input::Own(_) => None,
            });
            topics.max()
        };
        let declared: Vec<Option<NonZeroU32>> = parts.iter().map(declared).collect();
        let mut owners = BTreeMap::new();
        for (index, part) in parts.iter().enumerate() {
            owners.extend(part.stages.iter().map(|stage| (*stage, index)));
        }
        let inherited = |part: &Part, partition_counts: &[Option<NonZeroU32>]| {
            let partition_counts = part.inputs.iter().filter_map(|input| match input {
                Input::Own(FlowRole::Repartition(stage)) => partition_counts[*owners.get(stage)?],
                _ => None,
            });
            partition_counts.max()
        };
        // Sub-topologies can form cycles. The counts never decrease between iterations, so the loop terminates.
        let (mut partition_counts, mut has_changed) = (declared.clone(), true);
        while std::mem::take(&mut has_changed) {
            for (index, part) in parts.iter().enumerate() {
                let count = declared[index].or_else(|| inherited(part, &partition_counts));
                has_changed |= std::mem::replace(&mut partition_counts[index], count) != count;
            }
        }
        partition_counts.into_iter().map(|width| width.unwrap_or(NonZeroU32::MIN)).collect()
    }
}

impl Reading {
    /// The name of an internal topic of a processor with this group. It may exceed the length limit of topic names.
    fn flow_topic_name(&self, role: FlowRole, processor: &Processor) -> String {
        format!("{}{}", self.group, role.suffix(processor))
    }
}

fn config(role: FlowRole, retention_ms: &str, declared: &[&Topic]) -> IndexMap<String, String> {
    let number =
        |name: &str| declared.iter().filter_map(|topic| topic.config.get(name)?.value.parse::<u64>().ok()).max();
    let mut config: IndexMap<String, String> = IndexMap::new();
    // The processor purges the repartition records that it has read, so retention is unlimited by default in order to
    // protect unread records.
    let (name, value) =
        if role.is_changelog() { ("cleanup.policy", "compact") } else { ("retention.ms", retention_ms) };
    config.insert(name.to_owned(), value.to_owned());
    // A record's timestamp is its event time, which may be in the future. Override any cluster defaults that would
    // replace or reject it.
    config.insert("message.timestamp.type".to_owned(), "CreateTime".to_owned());
    config.insert("message.timestamp.after.max.ms".to_owned(), i64::MAX.to_string());
    // Inherit `max.message.bytes` only if it is above Kafka's default, because the state of a key can be larger than
    // any of its records.
    let settings = [
        ("max.message.bytes", number("max.message.bytes").filter(|limit| *limit > DEFAULT_MAX_MESSAGE_BYTES)),
        ("min.insync.replicas", number("min.insync.replicas")),
    ];
    config.extend(settings.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.to_string()))));
    config
}
