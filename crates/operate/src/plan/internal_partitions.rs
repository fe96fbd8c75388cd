//! Keeps the internal topics of a sub-topology co-partitioned.
//!
//! A sub-topology that reads only internal topics keeps its partition count when the source topics grow. A new internal
//! topic must therefore get the count of the sub-topology's existing topics, whatever the manifest declares.

use std::borrow::Cow;

use provision::internal::{Desired, Observed};
use provision::plan::Problem;
use topology::internal::ir::{FlowTopic, Service, Topology};

/// Adjusts the partition counts of new internal topics in `desired`. Also returns a problem for each sub-topology whose
/// existing topics are not co-partitioned.
pub(super) fn aligned<'d>(
    topology: &Topology,
    desired: &'d Desired,
    observed: &Observed,
) -> (Cow<'d, Desired>, Vec<Problem>) {
    let (mut aligned, mut problems) = (Cow::Borrowed(desired), Vec::new());
    let count =
        |topic: &FlowTopic| Some(observed.topics.get(topic.name.as_str())?.partitions).filter(|count| *count > 0);
    for (service, processor) in topology.processors() {
        let mut topics = topology.flow_topics(service);
        topics.retain(|topic| topic.keeps_partitions && desired.topics.contains_key(&topic.name));
        for part in processor.parts() {
            let own = || topics.iter().filter(|topic| part.has(topic.role, processor));
            let existing = || own().filter_map(|topic| Some((topic, count(topic)?)));
            let Some(narrowest) = existing().min_by_key(|(_, count)| *count) else { continue };
            let inputs = existing().filter(|(topic, _)| !topic.role.is_changelog());
            if let Some(widest) = inputs.max_by_key(|(_, count)| *count).filter(|(_, count)| *count > narrowest.1) {
                problems.push(mismatch(service, widest, narrowest));
            }
            for topic in own().filter(|topic| count(topic).is_none() && topic.partitions.get() != narrowest.1) {
                if let Some(new) = aligned.to_mut().topics.get_mut(&topic.name) {
                    new.partitions = narrowest.1;
                }
            }
        }
    }
    (aligned, problems)
}

fn mismatch(service: &Service, (wide, more): (&FlowTopic, u32), (narrow, fewer): (&FlowTopic, u32)) -> Problem {
    let name = &service.name;
    Problem {
        about: format!("topic/{}", narrow.name),
        what: format!("topic `{}` of `{name}` has {more} partitions, but `{}` has {fewer}", wide.name, narrow.name),
        why: "The same tasks use both topics, so the records of a key and its state would be in different tasks."
            .into(),
        help: format!(
            "revert the edit; or stop `{name}`, and run `topology processors reset {name}`, which recreates its internal topics and \
             reprocesses its sources"
        ),
        details: Vec::new(),
    }
}
