//! Plans stand-ins for external topics and subjects. On a cluster that `up` runs, no other team would create them.
//!
//! Only missing topics and subjects are created, and the manifest does not own them.

use provision::internal::Desired;
use provision::{Connection, Plan};
use topology::internal::ir::{Topic, Topology};

use crate::failure::Failure;

/// The plan that creates the missing stand-ins; `None` if there are none.
pub async fn plan(topology: &Topology, connection: &Connection) -> Result<Option<Plan>, Failure> {
    let external = Desired::of(topology).external;
    if external.topics.is_empty() && external.subjects.is_empty() {
        return Ok(None);
    }
    let mut owned = topology.clone();
    owned.topics.iter_mut().for_each(|topic| topic.external = None);
    let mut topics = Desired::of(&owned).topics;
    topics.retain(|name, _| external.topics.contains_key(name));
    let mut desired = Desired { topics, ..Desired::subject_stand_ins(topology) };

    let observed = provision::internal::observe(connection, &desired).await?;
    desired.topics.retain(|name, _| !observed.topics.contains_key(name.as_str()));
    let registered = observed.registry.iter().flat_map(|registry| &registry.subjects);
    for (subject, _) in registered.filter(|(_, seen)| seen.latest.is_some()) {
        desired.subjects.remove(subject);
    }
    for topic in desired.topics.values_mut() {
        topic.replication_factor = topic.replication_factor.min(observed.brokers);
        topic.config.retain(|key, _| Topic::CLIENT_CONFIG.contains(&key.as_str()));
        // An aggregate requires unlimited retention for its event topic.
        topic.config.insert("retention.ms".to_owned(), "-1".to_owned());
    }
    Ok(Some(provision::internal::plan(&desired, &observed)).filter(|plan| !plan.steps.is_empty()))
}
