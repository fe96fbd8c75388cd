//! Compares topics: plans the creation of missing ones, and the partitions and configs of existing ones.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use codec::flow_record::CHANGELOG_SUFFIX;
use schema::internal::CollectMap as _;
use topology::name::TopicName;

use super::model::{
    AddPartitions, AlterConfig, CreateTopic, DesiredReader, DesiredTopic, ObservedTopic, TopicUse, is_internal,
};
use crate::model::config::{KEPT_CONFIG, MIN_ISR, Override, same_value};
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::replica;
use crate::resource::replica::diff::MinIsrStep;
use crate::resource::replica::placement::Placer;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};

const NEW_STORE: &str = "New store: from now (starts empty).";

pub(crate) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    let mut placer = Placer::new(&observed.placement);
    for (name, wanted) in desired.topics.iter().filter(|(name, _)| !observed.hidden_topics.contains(name.as_str())) {
        findings.count_unchanged(|findings| match observed.topics.get(name.as_str()) {
            None => create(name, wanted, (desired, observed), findings),
            Some(seen) => {
                let aggregate = desired.aggregates.get(name).map(String::as_str);
                compare_partitions((name, aggregate), wanted, seen, findings);
                let min_isr_step = replica::diff::compare((name, wanted), observed, &mut placer, findings);
                compare_configs(name, wanted, (seen, min_isr_step), findings);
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
        risks: empty_state_risk(name, desired, observed).into_iter().collect(),
        ..Step::new(
            format!("topic/{name}/create"),
            "the topic does not exist",
            Change::CreateTopic(CreateTopic {
                topic: name.clone(),
                partitions: wanted.partitions,
                replication_factor: wanted.replication_factor,
                config: wanted.config.clone(),
            }),
        )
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
    let command = if is_aggregate {
        format!("aggregates rebuild {service}")
    } else {
        format!("migrate {service} --backfill STAGE")
    };
    let renamed = removed_stage(reader, desired, observed)
        .map(|stage| format!(" If the stage was renamed from `{stage}`, add `was: {stage}`."));
    Some(format!(
        "{NEW_STORE} The stage starts with empty state, without the records that processor `{service}` has already consumed. \
         `topology {command}` reprocesses them.{until_then}{}",
        renamed.unwrap_or_default()
    ))
}

/// Whether a risk of a step says that a stage starts with empty state.
pub fn is_empty_state_risk(risk: &str) -> bool {
    risk.starts_with(NEW_STORE)
}

/// The name of a stage that the processor no longer has, and whose changelog still exists.
fn removed_stage<'o>(reader: &DesiredReader, desired: &Desired, observed: &'o Observed) -> Option<&'o str> {
    let mut undeclared = observed.topics.keys().filter(|name| desired.topic(name).is_none());
    undeclared.find_map(|name| name.strip_prefix(&reader.group)?.strip_prefix('-')?.strip_suffix(CHANGELOG_SUFFIX))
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

/// Compares the partition count of a topic. `aggregate` names the aggregate whose commands or events the topic holds.
fn compare_partitions(
    (name, aggregate): (&TopicName, Option<&str>),
    desired: &DesiredTopic,
    observed: &ObservedTopic,
    findings: &mut Findings,
) {
    let (before, after) = (observed.partitions, desired.partitions);
    match after.cmp(&before) {
        _ if desired.keeps_partitions => {}
        Ordering::Less => findings.problems.push(fewer_partitions(name, before, after)),
        Ordering::Equal => {}
        Ordering::Greater => match aggregate {
            Some(aggregate) => findings.problems.push(moved_aggregates(name, aggregate, before, after)),
            None => findings.steps.push(add_partitions(name, before, after)),
        },
    }
}

fn fewer_partitions(name: &TopicName, actual: u32, declared: u32) -> Problem {
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` has more partitions ({actual}) than the manifest declares ({declared})"),
        why: "Kafka cannot reduce the partition count of a topic.".into(),
        help: format!(
            "declare `partitions: {actual}`, or declare a new topic and move its producers and consumers there"
        ),
        details: Vec::new(),
    }
}

fn moved_aggregates(name: &TopicName, aggregate: &str, actual: u32, declared: u32) -> Problem {
    Problem {
        about: format!("topic/{name}"),
        what: format!(
            "topic `{name}` of aggregate `{aggregate}` has {actual} partitions but the manifest declares {declared}"
        ),
        why: "Keys would move to partitions that do not have their events, so those aggregates would restart from \
             empty state."
            .into(),
        help: format!("declare `partitions: {actual}`, or declare a new aggregate with new topics"),
        details: Vec::new(),
    }
}

fn add_partitions(name: &TopicName, before: u32, after: u32) -> Step {
    Step {
        irreversible: true,
        ..Step::new(
            format!("topic/{name}/partitions"),
            format!("{after} partitions are declared and the topic has {before}"),
            Change::AddPartitions(AddPartitions { topic: name.clone(), before, after }),
        )
    }
}

fn compare_configs(
    name: &TopicName,
    desired: &DesiredTopic,
    (observed, in_sync): (&ObservedTopic, MinIsrStep),
    findings: &mut Findings,
) {
    let mut config = overrides(desired, observed);
    config.retain(|key, _| in_sync == MinIsrStep::Config || key != MIN_ISR);
    if config.is_empty() {
        return;
    }
    let drifted = config.values().any(|value| value.after.is_none());
    findings.steps.push(Step::new(
        format!("topic/{name}/config"),
        if drifted {
            "the topic has settings that are not in the manifest"
        } else {
            "the declared settings differ from the topic's"
        },
        Change::AlterConfig(AlterConfig { topic: name.clone(), config }),
    ));
}

/// The overrides that differ, ignoring their spelling. Empty if the topic's configs cannot be read.
pub(super) fn overrides(desired: &DesiredTopic, observed: &ObservedTopic) -> BTreeMap<String, Override> {
    if observed.withheld {
        return BTreeMap::new();
    }
    let set = desired.config.iter().filter_map(|(key, after)| {
        let before = observed.config.get(key);
        let same = before.is_some_and(|before| same_value(key, before, after)) || observed.implies(key, after);
        (!same).then(|| (key, before.cloned(), Some(after.clone())))
    });
    let reset = observed
        .config
        .iter()
        .filter(|(key, _)| !desired.config.contains_key(*key) && !KEPT_CONFIG.contains(&key.as_str()))
        .map(|(key, before)| (key, Some(before.clone()), None));
    let with_default = |(key, before, after): (&String, Option<String>, Option<String>)| {
        let default = (before.is_none() || after.is_none()).then(|| observed.defaults.get(key).cloned()).flatten();
        (key.clone(), Override { before, after, default })
    };
    set.chain(reset).map(with_default).collect_map()
}

/// The problem to report for a topic with active consumers. `action` is a participle, such as `deleted`.
pub(crate) fn has_active_consumers(name: &str, action: &str, seen: &TopicUse) -> Problem {
    let readers = seen.reading();
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` cannot be {action}: it still has active consumers"),
        why: "Its consumers would fail or wait indefinitely.".into(),
        help: "stop these consumers or move them to another topic, and plan again".into(),
        details: readers.map(|reader| format!("group `{}`, consumers: {}", reader.group, reader.members)).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlimited_timestamp_bound_is_a_change_only_where_brokers_have_the_setting() {
        let key = "message.timestamp.after.max.ms";
        let config = BTreeMap::from([(key.to_owned(), i64::MAX.to_string())]);
        let desired = DesiredTopic { partitions: 1, keeps_partitions: false, replication_factor: 1, config };
        let changes = |known: &str| {
            let defaults = BTreeMap::from([(known.to_owned(), "3600000".to_owned())]).into();
            overrides(&desired, &ObservedTopic { defaults, ..ObservedTopic::default() }).len()
        };
        assert_eq!((changes("segment.ms"), changes(key)), (0, 1));
    }
}
