//! Finds topics whose last records follow another partitioner than the manifest's.
//!
//! No configuration on the cluster shows a partitioner. The risk ends when the last records follow both, or the
//! declared one.

use std::collections::BTreeSet;

use provision::internal::Observed;
use topology::import::internal::KeyPlacement;
use topology::internal::ir::{Partitioner, Payload, Service, Topic, Topology};

use super::recent::RecentRecords;
use crate::operations::context::key_placement::add_placement;

/// The topics with keys that declare a partitioner, or that a generated service writes with the default.
pub(super) fn decided_topics(topology: &Topology) -> Vec<&Topic> {
    let generated = topology.services.iter().filter(|service| service.has_generated_code());
    let written: BTreeSet<_> = generated.flat_map(Service::writes).map(|topic| topic.value).collect();
    let decided = topology.topics().filter(|(id, topic)| topic.partitioner.is_some() || written.contains(id));
    decided.map(|(_, topic)| topic).filter(|topic| topic.key.value != Payload::Nothing).collect()
}

/// Whether all these keys of a topic follow the other partitioner, and not all follow its own.
pub(super) fn is_doubtful(topic: &Topic, observed: &Observed, recent: &RecentRecords) -> bool {
    other_partitioner(topic, &placement(topic, observed, recent)).is_some()
}

pub(super) fn risk(topic: &Topic, observed: &Observed, recent: &RecentRecords) -> Option<String> {
    let placement = placement(topic, observed, recent);
    // A service may choose its partitions itself, so a few keys say nothing against a default.
    let found =
        other_partitioner(topic, &placement).filter(|_| topic.partitioner.is_some() || placement.is_conclusive())?;
    Some(format!(
        "Keys of topic `{}` move to other partitions: its last records follow the partitioner `{found}`, but the \
         manifest has `{}`. Ordering, compaction and tombstones then treat them as new keys. To avoid that, set \
         `partitioner: {found}` on the topic, unless it is the producer of those records that is wrong.",
        topic.name,
        topic.partitioner().as_str(),
        found = found.as_str(),
    ))
}

fn other_partitioner(topic: &Topic, placement: &KeyPlacement) -> Option<Partitioner> {
    placement.only_partitioner().filter(|found| *found != topic.partitioner())
}

fn placement(topic: &Topic, observed: &Observed, recent: &RecentRecords) -> KeyPlacement {
    let (name, mut placement) = (topic.name.as_str(), KeyPlacement::default());
    let count = observed.topics.get(name).and_then(|found| i32::try_from(found.partitions).ok()).unwrap_or(1);
    for record in recent.get(name).into_iter().flatten() {
        add_placement(&record.key_bytes, record.partition, count, &mut placement);
    }
    placement
}
