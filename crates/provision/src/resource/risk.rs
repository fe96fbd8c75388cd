//! The input from which each kind of resource assesses the risks of its changes.
//!
//! A risk follows from a change and the state of the cluster, never from the command that planned it. The assessment
//! therefore runs twice: when a plan is made, and on fresh observations immediately before a step runs.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::change::Change;
use super::state::Observed;
use super::step::Step;
use super::topic::model::TopicUse;

/// Assesses the risks of changes against the state of a cluster and the topic configs that the plan leads to.
pub(crate) struct Assessor<'a> {
    pub(crate) observed: &'a Observed,
    pub(crate) uses: &'a BTreeMap<String, TopicUse>,
    /// The step that creates each topic or changes its settings.
    configured: BTreeMap<&'a str, &'a Change>,
}

impl<'a> Assessor<'a> {
    /// `steps` are all steps of the plan, done or not.
    pub(crate) fn new(steps: &'a [Step], observed: &'a Observed, uses: &'a BTreeMap<String, TopicUse>) -> Self {
        let configured = steps.iter().filter_map(|step| match &step.change {
            Change::CreateTopic(change) => Some((change.topic.as_str(), &step.change)),
            Change::AlterConfig(change) => Some((change.topic.as_str(), &step.change)),
            _ => None,
        });
        Self { observed, uses, configured: configured.collect_map() }
    }

    /// The overrides of a topic once the plan is applied.
    pub(super) fn config_after(&self, topic: &str) -> BTreeMap<String, String> {
        let (seen, planned) = (self.observed.topics.get(topic), self.configured.get(topic));
        let mut config = match (seen, planned) {
            (None, Some(Change::CreateTopic(change))) => change.config.clone(),
            (seen, _) => seen.map_or_default(|seen| seen.config.clone()),
        };
        if let Some(Change::AlterConfig(change)) = planned {
            config.retain(|key, _| !change.config.contains_key(key));
            config.extend(change.config.iter().filter_map(|(key, value)| Some((key.clone(), value.after.clone()?))));
        }
        config
    }
}
