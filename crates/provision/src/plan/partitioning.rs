//! Keeps keys with their state when a key schema gets a new id, and warns where that is impossible.
//!
//! The id of an internal topic's key schema is pinned once, by the plan that first changes it. Until then the runtime partitions by
//! the current id, so state that was placed before pins existed stays reachable. See [`Partitioning`].

use std::collections::BTreeSet;

use schema::Format;

use super::findings::{Findings, Notice, Step};
use super::{Change, Contract, RegisterSchema};
use crate::desired::{Desired, Partitioning, Subject};
use crate::observed::Observed;

/// Adds the pins and notices that changed key schemas need. Runs after the subjects have been compared.
pub(super) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    let Some(registry) = &observed.registry else { return };
    let outgoing = |subject: &Subject| {
        registry.subjects.get(subject).filter(|_| !desired.external.subjects.contains_key(subject))?.outgoing()
    };
    for (pin, subjects) in &desired.partitioning.pins {
        let is_pinned = registry.subjects.get(pin).is_some_and(|seen| seen.latest.is_some());
        if let Some(current) = subjects.iter().find_map(outgoing).filter(|_| !is_pinned) {
            insert_pin(pin, current.id, subjects, &mut findings.steps);
        }
    }
    for ((service, topic), source) in &desired.partitioning.sources {
        let has_state = source.changelogs.iter().any(|changelog| observed.topics.contains_key(changelog.as_str()));
        if has_state && source.subjects.iter().any(|subject| outgoing(subject).is_some()) {
            let is_aggregate = desired.aggregates.values().any(|aggregate| aggregate == service);
            findings.notices.push(Notice::KeysMove {
                service: service.clone(),
                topic: topic.to_string(),
                is_aggregate,
            });
        }
    }
}

/// Registers the pin before the new versions: once they are registered, no later plan knows which id partitioned the
/// state.
fn insert_pin(pin: &Subject, id: u32, subjects: &BTreeSet<Subject>, steps: &mut Vec<Step>) {
    let mut first = steps.len();
    for (index, step) in steps.iter_mut().enumerate() {
        if let Change::RegisterSchema(change) = &mut step.change
            && subjects.contains(&change.subject)
        {
            change.pinned_by = Some(pin.clone());
            first = first.min(index);
        }
    }
    let contract =
        Contract { format: Format::Avro, references: Vec::new(), metadata: None, rules: None, normalize: None };
    let schema = Partitioning::pin_schema(id);
    let change = RegisterSchema { subject: pin.clone(), before: None, schema, contract, pinned_by: None };
    let step = Step {
        id: format!("subject/{pin}/schema"),
        reason: format!("keys of internal topics stay in the partitions that they have with schema id {id}"),
        irreversible: true,
        risks: vec![format!(
            "It pins schema id {id}, by which state is partitioned. Deleting it later moves keys away from their state."
        )],
        differences: Vec::new(),
        change: Change::RegisterSchema(change),
    };
    steps.insert(first, step);
}
