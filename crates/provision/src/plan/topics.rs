//! Compares topics, and plans the creation of missing ones and the changes to existing ones.

use topology::name::TopicName;

use super::findings::{Findings, Notice, Problem, Step};
use super::placement::Placer;
use super::{Change, CreateTopic, configs, partitions, replicas};
use crate::desired::{Desired, DesiredReader, DesiredTopic};
use crate::observed::Observed;

pub(super) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    let mut placer = Placer::new(&observed.placement);
    for (name, wanted) in desired.topics.iter().filter(|(name, _)| !observed.hidden_topics.contains(name.as_str())) {
        findings.count_unchanged(|findings| match observed.topics.get(name.as_str()) {
            None => create(name, wanted, (desired, observed), findings),
            Some(seen) => {
                let aggregate = desired.aggregates.get(name).map(String::as_str);
                partitions::compare((name, aggregate), wanted, seen, findings);
                let min_isr_step = replicas::compare((name, wanted), observed, &mut placer, findings);
                configs::compare(name, wanted, (seen, min_isr_step), findings);
            }
        });
    }
    let declared = desired.topics.keys().map(TopicName::as_str);
    let withheld = declared.filter(|name| observed.topics.get(*name).is_some_and(|topic| topic.withheld));
    let withheld: Vec<String> = withheld.map(str::to_owned).collect();
    findings.notices.extend((!withheld.is_empty()).then_some(Notice::SettingsNotCompared { topics: withheld }));
    let topics: Vec<String> = observed
        .topics
        .iter()
        .filter(|(name, topic)| !topic.internal && !is_internal(name) && desired.topic(name).is_none())
        .filter(|(name, _)| !desired.external.has_topic(name))
        .map(|(name, _)| name.clone())
        .collect();
    if !topics.is_empty() {
        findings.notices.push(Notice::TopicsNotInManifest { topics });
    }
}

/// Whether this is the name of an internal topic of Kafka or a schema registry.
pub fn is_internal(name: &str) -> bool {
    name.starts_with("__") || name == "_schemas"
}

fn create(
    name: &TopicName,
    wanted: &DesiredTopic,
    (desired, observed): (&Desired, &Observed),
    findings: &mut Findings,
) {
    if wanted.replication_factor > observed.brokers {
        findings.problems.push(too_many_replicas(name, wanted.replication_factor, observed.brokers));
        return;
    }
    findings.steps.push(Step {
        id: format!("topic/{name}/create"),
        reason: "the topic does not exist".into(),
        irreversible: false,
        risks: empty_state_risk(name, desired, observed).into_iter().collect(),
        differences: Vec::new(),
        change: Change::CreateTopic(CreateTopic {
            topic: name.clone(),
            partitions: wanted.partitions,
            replication_factor: wanted.replication_factor,
            config: wanted.config.clone(),
        }),
    });
}

/// The risk that a stage starts with empty state although its input was already consumed, because the stage is new or
/// its changelog was deleted.
fn empty_state_risk(changelog: &TopicName, desired: &Desired, observed: &Observed) -> Option<String> {
    let reader = desired.readers.iter().find(|reader| reader.changelogs.contains(changelog))?;
    observed.groups.iter().find(|group| group.name == reader.group && !group.topics.is_empty())?;
    let service = &reader.service;
    let until_then = if reader.sums_of_rows.contains(changelog) {
        " Until then, the processor refuses to start, or stops at the first update of an existing row."
    } else {
        ""
    };
    let is_aggregate = desired.aggregates.values().any(|aggregate| aggregate == service);
    let command = if is_aggregate { "aggregates rebuild" } else { "processors reset" };
    let renamed = removed_stage(reader, desired, observed)
        .map(|stage| format!(" If the stage was renamed from `{stage}`, add `was: {stage}`."));
    Some(format!(
        "This stage starts with empty state, without the records that processor `{service}` has already consumed. \
         `topology {command} {service}` reprocesses them.{until_then}{}",
        renamed.unwrap_or_default()
    ))
}

/// A stage that a processor has not any more, and of which the cluster still has what it kept.
fn removed_stage<'o>(reader: &DesiredReader, desired: &Desired, observed: &'o Observed) -> Option<&'o str> {
    let mut undeclared = observed.topics.keys().filter(|name| desired.topic(name).is_none());
    undeclared.find_map(|name| name.strip_prefix(&reader.group)?.strip_prefix('-')?.strip_suffix("-changelog"))
}

fn too_many_replicas(name: &TopicName, replicas: u32, brokers: u32) -> Problem {
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` has replication factor {replicas} but the number of live brokers is {brokers}"),
        why: "Kafka refuses to create a topic whose replication factor exceeds the number of live brokers.".into(),
        help: format!("lower `replication_factor` to {brokers}, or start more brokers"),
        details: Vec::new(),
    }
}
