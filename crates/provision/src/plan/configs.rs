//! Compares the overrides of a topic's settings.

use std::collections::BTreeMap;

use topology::name::TopicName;

use super::findings::{Findings, Step};
use super::replicas::{MIN_ISR, MinIsrStep};
use super::{AlterConfig, Change, Override};
use crate::desired::DesiredTopic;
use crate::observed::ObservedTopic;
use crate::setting::same_value;

/// Overrides that are left alone although the manifest does not declare them: the throttles that a partition
/// reassignment sets while it runs.
pub const KEPT_CONFIG: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

pub(super) fn compare(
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
    findings.steps.push(Step {
        id: format!("topic/{name}/config"),
        reason: if drifted {
            "the topic has settings that are not in the manifest".into()
        } else {
            "the declared settings differ from the topic's".into()
        },
        irreversible: false,
        risks: Vec::new(),
        differences: Vec::new(),
        change: Change::AlterConfig(AlterConfig { topic: name.clone(), config }),
    });
}

/// The overrides that differ, ignoring their spelling. Empty if the topic's configs cannot be read.
pub(crate) fn overrides(desired: &DesiredTopic, observed: &ObservedTopic) -> BTreeMap<String, Override> {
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
    set.chain(reset).map(with_default).collect()
}
