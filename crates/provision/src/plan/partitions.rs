//! Compares the partitions of a topic.

use std::cmp::Ordering;

use topology::name::TopicName;

use super::findings::{Findings, Problem, Step};
use super::{AddPartitions, Change};
use crate::desired::DesiredTopic;
use crate::observed::ObservedTopic;

/// Compares the partition count of a topic. `aggregate` names the aggregate whose commands or events the topic holds.
pub(super) fn compare(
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
        id: format!("topic/{name}/partitions"),
        reason: format!("{after} partitions are declared and the topic has {before}"),
        irreversible: true,
        risks: Vec::new(),
        differences: Vec::new(),
        change: Change::AddPartitions(AddPartitions { topic: name.clone(), before, after }),
    }
}
