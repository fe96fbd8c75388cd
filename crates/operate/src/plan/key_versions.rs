//! Checks that each `key_version` exists, matches its schema file, and leaves joined topics co-partitioned.
//!
//! A topic whose schema file is exactly the pinned version costs no request.

use std::collections::BTreeMap;

use provision::internal::Observed;
use provision::plan::Problem;
use provision::registry::Client;
use provision::{Connection, Error, Plan};
use topology::internal::ir::{Input, Service, Topic, Topology};
use topology::name::TopicName;

use super::read::blocking;
use crate::operations::context::key_subject::KeySubject;

/// The schema id of each topic whose keys are pinned to another version than that of their schema file.
pub(super) type PinnedIds = BTreeMap<TopicName, u32>;

/// Adds the problems to the plan.
pub(super) fn check(
    topology: &Topology,
    observed: &Observed,
    connection: &Connection,
    plan: &mut Plan,
) -> Result<PinnedIds, Error> {
    let mut ids = PinnedIds::new();
    let Some((endpoint, registry)) = connection.registry.as_ref().zip(observed.registry.as_ref()) else {
        return Ok(ids);
    };
    let client = Client::of(endpoint, connection)?;
    let known = plan.problems.len();
    for topic in topology.existing_topics() {
        let Some(wanted) = topic.key_version() else { continue };
        let Some(subject) = KeySubject::of(&client, topology, topic) else { continue };
        let Some(seen) = registry.subjects.get(subject.name.as_str()) else { continue };
        let Some(latest) = &seen.latest else { continue };
        if seen.declared_version.is_some_and(|declared| declared == wanted || latest.version == 1) {
            continue;
        }
        let found = blocking(|| subject.pinned(wanted, seen.declared_version));
        match found.map_err(|refusal| client.error(&format!("describe subject `{}`", subject.name), refusal))? {
            Ok(found) if seen.declared_version == Some(found.version) => {}
            Ok(found) => ids.extend([(topic.name.clone(), found.id)]),
            Err(problem) => plan.problems.push(problem),
        }
    }
    if !ids.is_empty() && plan.problems.len() == known {
        let groups = co_partitioned(topology).into_iter();
        plan.problems.extend(groups.filter_map(|(service, topics)| different_ids(service, &topics, &ids)));
    }
    Ok(ids)
}

/// The declared topics in which a service expects a key in the same partition.
fn co_partitioned(topology: &Topology) -> Vec<(&Service, Vec<&Topic>)> {
    let mut groups = Vec::new();
    for (service, processor) in topology.processors() {
        for part in processor.parts().into_iter().filter(|part| part.has_state(processor)) {
            let inputs = part.inputs.iter().filter_map(|input| match input {
                Input::Topic(topic, _) => Some(*topic),
                Input::Own(_) => None,
            });
            let events = service.writes().take(usize::from(service.is_aggregate())).map(|topic| topic.value);
            groups.push((service, inputs.chain(events).map(|id| &topology[id]).collect()));
        }
    }
    groups
}

fn different_ids(service: &Service, topics: &[&Topic], ids: &PinnedIds) -> Option<Problem> {
    let (pinned, other) = topics.iter().find_map(|pinned| {
        let id = ids.get(&pinned.name)?;
        let other =
            topics.iter().find(|other| other.key.value == pinned.key.value && ids.get(&other.name) != Some(id))?;
        Some((&pinned.name, &other.name))
    })?;
    Some(Problem {
        about: format!("topic/{other}/key"),
        what: format!(
            "topics `{pinned}` and `{other}` are not co-partitioned, because their keys get different schema ids"
        ),
        why: format!(
            "Service `{}` needs each key in the same partition of both, and the id is part of the key.",
            service.name
        ),
        help: format!(
            "give `{other}` the `key_version` that has the same schema, or copy the pinned version of `{pinned}` into the \
             schema file"
        ),
        details: Vec::new(),
    })
}
