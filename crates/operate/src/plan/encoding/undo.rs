//! Adds the risk of moved keys to the plan of an undo.

use std::collections::{BTreeMap, BTreeSet};

use provision::log::LogClient;
use provision::plan::Change;
use provision::runs::Run;
use provision::{Connection, Plan};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Side, Topic, Topology};

use super::keys_move;
use super::recent::{self, Depth, PayloadOutline};

/// Adds a risk to each step of an undo that deletes the version which the keys of a topic have.
pub async fn add_key_risks_of_undo(topology: &Topology, run: &Run, connection: &Connection, plan: &mut Plan) {
    let reverted = reverted_keys(topology, run, plan);
    let topics: BTreeSet<String> = reverted.iter().map(|(topic, ..)| topic.name.to_string()).collect();
    let recent = recent::read(&LogClient::new(connection), Vec::from_iter(topics), Depth::FULL).await;
    for (topic, step, restored) in reverted {
        let Some(records) = recent.get(topic.name.as_str()) else { continue };
        let newest = records.iter().rev().find_map(|record| record.payload(Side::Key));
        if newest.map(PayloadOutline::schema_id) != Some(restored) {
            plan.steps[step].risks.push(keys_move(topic, "they lose the schema id of the deleted version"));
        }
    }
}

/// Each remaining topic whose key version a step deletes, with the step's index and the schema id before the run.
fn reverted_keys<'t>(topology: &'t Topology, run: &Run, plan: &Plan) -> Vec<(&'t Topic, usize, Option<u32>)> {
    let mut deletions = BTreeMap::new();
    let mut deleted_topics: BTreeSet<&str> = BTreeSet::new();
    for (index, step) in plan.steps.iter().enumerate() {
        match &step.change {
            Change::DeleteVersion(change) => drop(deletions.insert(change.subject.as_str(), index)),
            Change::DeleteSubject(change) => drop(deletions.insert(change.subject.as_str(), index)),
            Change::DeleteTopic(change) => drop(deleted_topics.insert(&change.topic)),
            _ => {}
        }
    }
    let earlier = run.steps.iter().rev().filter_map(|step| match &step.change {
        Change::RegisterSchema(change) => Some((change.subject.as_str(), change.before.as_ref()?.id)),
        _ => None,
    });
    let earlier: BTreeMap<&str, u32> = earlier.collect_map();
    let mut reverted = Vec::new();
    for topic in topology.managed_topics().filter(|topic| !deleted_topics.contains(topic.name.as_str())) {
        if topic.is_unframed(Side::Key) {
            continue;
        }
        // The manifest may already be reverted to a key without a schema.
        let mut subjects = BTreeSet::from([format!("{}-key", topic.name)]);
        let schemas = topology.schemas_of(topic.key.value).into_iter();
        subjects.extend(schemas.filter_map(|schema| topology.subject_name(topic, Side::Key, schema)));
        for subject in subjects {
            let restored = earlier.get(subject.as_str()).copied();
            reverted.extend(deletions.get(subject.as_str()).map(|step| (topic, *step, restored)));
        }
    }
    reverted
}
