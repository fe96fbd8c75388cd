//! Finds the topics that the records of a key can reach, and the services that change the key on the way.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde::Serialize;
use topology::internal::ir::{FailureRole, Join, Operation, Service, TopicId, Topology};

/// A topic to search for a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct LineageTopic {
    pub(crate) topic: String,
    pub(crate) role: TopicRole,
    /// Whether compaction removes earlier records of a key.
    pub(crate) is_compacted: bool,
    /// The places upstream of this topic where a record's key can change.
    pub(crate) key_changes: BTreeSet<KeyChange>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TopicRole {
    Topic,
    Retry,
    DeadLetters,
}

/// A place where the key of a record can change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct KeyChange {
    pub(crate) service: String,
    /// The processor stage; `None` for a consumer that also produces, since its code can choose any key.
    pub(crate) stage: Option<String>,
}

/// The reachable topics, each with the key changes on the paths to it.
type Reached = BTreeMap<TopicId, BTreeSet<KeyChange>>;

/// The maximum number of undeclared topics in one search.
const MAX_UNDECLARED: usize = 200;

/// The topics to search. Unless the manifest declares `start`, it is a list of names and of prefixes that end in `*`,
/// which select among the `existing` topics. An empty list selects all except the internal ones.
pub(crate) fn topics(
    topology: Option<&Topology>,
    start: &str,
    existing: &Result<Vec<&str>, &String>,
) -> Result<Vec<LineageTopic>, String> {
    if let Some(declared) = topology.map(|topology| lineage(topology, start)).filter(|topics| !topics.is_empty()) {
        return Ok(declared);
    }
    let patterns: Vec<&str> = start.split([',', ' ']).filter(|pattern| !pattern.is_empty()).collect();
    let mut names: Vec<&str> = Vec::new();
    for pattern in if patterns.is_empty() { vec!["*"] } else { patterns } {
        let Some(prefix) = pattern.strip_suffix('*') else {
            names.push(pattern);
            continue;
        };
        let existing = existing.as_ref().map_err(|why| format!("the topics cannot be listed, so name them: {why}"))?;
        let is_selected = |name: &&str| name.starts_with(prefix) && (!prefix.is_empty() || !name.starts_with('_'));
        let count = names.len();
        names.extend(existing.iter().copied().filter(is_selected));
        if names.len() == count {
            return Err(format!("no topic of the cluster matches `{pattern}`"));
        }
    }
    let mut seen = BTreeSet::new();
    names.retain(|name| seen.insert(*name));
    if names.len() > MAX_UNDECLARED {
        let count = names.len();
        return Err(format!(
            "a search covers at most {MAX_UNDECLARED} topics, not {count}; name some, as in `orders, payments-*`"
        ));
    }
    let undeclared = |name: &str| LineageTopic {
        topic: name.to_owned(),
        role: TopicRole::Topic,
        is_compacted: false,
        key_changes: BTreeSet::new(),
    };
    Ok(names.into_iter().map(undeclared).collect())
}

/// The topic `start` and its downstream topics, or all declared topics if `start` is empty. Upstream topics come first.
fn lineage(topology: &Topology, start: &str) -> Vec<LineageTopic> {
    let starts = topology.topics().filter(|(_, topic)| start.is_empty() || topic.name.as_str() == start);
    let mut reached: Reached = starts.map(|(id, _)| (id, BTreeSet::new())).collect_map();
    // A lineage can have cycles, so this repeats until nothing is added.
    loop {
        let before = reached.clone();
        for (topic, changes) in topology.services.iter().flat_map(|service| outputs(service, &before)) {
            reached.entry(topic).or_default().extend(changes);
        }
        if reached == before {
            break;
        }
    }
    let declared = upstream_first(topology, &reached, start).into_iter().map(|id| LineageTopic {
        topic: topology[id].name.to_string(),
        role: TopicRole::Topic,
        is_compacted: topology[id].tombstones,
        key_changes: reached[&id].clone(),
    });
    declared.chain(topology.services.iter().flat_map(|service| failure_topics(topology, service, &reached))).collect()
}

/// The topics to which a service writes records that derive from the reached topics.
fn outputs(service: &Service, reached: &Reached) -> Vec<(TopicId, BTreeSet<KeyChange>)> {
    let change = |stage: Option<String>| KeyChange { service: service.name.to_string(), stage };
    let Some(processor) = service.processor() else {
        let Some(mut changes) = union(service.reads().map(|topic| reached.get(&topic.value))) else {
            return Vec::new();
        };
        changes.insert(change(None));
        return service.writes().map(|topic| (topic.value, changes.clone())).collect();
    };
    let (mut stages, mut outputs) = (Vec::<Option<BTreeSet<KeyChange>>>::new(), Vec::new());
    for stage in &processor.flow {
        let source = stage.operation.source().map(|topic| reached.get(&topic.value));
        let mut changes = union(stage.inputs.iter().map(|input| stages[input.value.0].as_ref()).chain(source));
        let changes_key = match &stage.operation {
            Operation::KeyBy { .. } => true,
            // The result of a foreign-key join has the key of the first input.
            Operation::Join(Join { on: Some(_), .. }) => {
                stage.inputs.get(1).is_some_and(|other| stages[other.value.0].is_some())
            }
            _ => false,
        };
        if let Some(changes) = &mut changes {
            changes.extend(changes_key.then(|| change(Some(stage.name.to_string()))));
            outputs.extend(stage.operation.sinks().iter().map(|topic| (topic.value, changes.clone())));
        }
        stages.push(changes);
    }
    outputs
}

/// The union of the key changes of all reached inputs; `None` if no input is reached.
fn union<'a>(inputs: impl Iterator<Item = Option<&'a BTreeSet<KeyChange>>>) -> Option<BTreeSet<KeyChange>> {
    inputs.flatten().cloned().reduce(|one, other| &one | &other)
}

/// The retry and dead-letter topics of a service that reads a reached topic.
fn failure_topics(topology: &Topology, service: &Service, reached: &Reached) -> Vec<LineageTopic> {
    let Some(mut key_changes) = union(service.reads().map(|topic| reached.get(&topic.value))) else {
        return Vec::new();
    };
    // A record that fails after a repartition has its new key.
    key_changes.extend(
        outputs(service, reached).into_iter().flat_map(|(_, changes)| changes).filter(|change| change.stage.is_some()),
    );
    let topics = topology.failure_names(service).into_iter().map(|(name, role)| LineageTopic {
        topic: name.to_string(),
        role: if role == FailureRole::DeadLetters { TopicRole::DeadLetters } else { TopicRole::Retry },
        is_compacted: false,
        key_changes: key_changes.clone(),
    });
    topics.collect()
}

/// Sorts the reached topics topologically, beginning at `start`. Topics in a cycle keep their manifest order.
fn upstream_first(topology: &Topology, reached: &Reached, start: &str) -> Vec<TopicId> {
    let mut inputs: BTreeMap<TopicId, BTreeSet<TopicId>> =
        reached.keys().map(|id| (*id, BTreeSet::new())).collect_map();
    for service in &topology.services {
        for written in service.writes().filter(|written| topology[written.value].name.as_str() != start) {
            inputs.entry(written.value).and_modify(|inputs| inputs.extend(service.reads().map(|read| read.value)));
        }
    }
    let mut order = Vec::new();
    while let Some(first) = inputs.keys().next().copied() {
        let ready = inputs.iter().find(|(_, upstream)| upstream.iter().all(|id| !inputs.contains_key(id)));
        let next = ready.map_or(first, |(id, _)| *id);
        inputs.remove(&next);
        order.push(next);
    }
    order
}
