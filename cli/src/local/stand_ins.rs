//! Plans stand-ins for external topics on a cluster that `up` runs itself, where no other team would create them.
//!
//! Only missing topics and subjects are created, and the manifest does not own them.

use provision::{Connection, Desired, Parallelism};
use topology::Topology;
use topology::ir::Topic;

use crate::execution::{self, PlannedRun};
use crate::failure::Failure;
use crate::terminal::Terminal;

pub(crate) async fn create(topology: &Topology, connection: &Connection, terminal: Terminal) -> Result<(), Failure> {
    let external = Desired::of(topology).external;
    if external.topics.is_empty() {
        return Ok(());
    }
    let mut owned = topology.clone();
    owned.topics.iter_mut().for_each(|topic| topic.external = None);
    let Desired { mut topics, mut subjects, .. } = Desired::of(&owned);
    topics.retain(|name, _| external.topics.contains_key(name));
    subjects.retain(|subject, _| external.subjects.contains_key(subject));
    let mut desired = Desired { topics, subjects, ..Desired::default() };

    let observed = provision::observe(connection, &desired).await?;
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
    let plan = provision::plan(&desired, &observed);
    if plan.steps.is_empty() {
        return Ok(());
    }
    terminal.step("Creating", "local stand-ins for the external topics");
    let work = PlannedRun { plan: &plan, connection, run: None };
    execution::outcome(&execution::execute(&work, Parallelism::default(), terminal).await?, terminal).map(drop)
}
