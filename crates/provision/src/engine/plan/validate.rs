//! Asks the brokers whether they would accept the topic changes of a plan, so that a rejection blocks the plan instead of
//! leaving it half applied.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::Plan;
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::topics::{ConfigChanges, TopicToCreate};
use crate::client::cluster::validation::Validation;
use crate::client::connection::Connection;
use crate::engine::order;
use crate::model::error::Error;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::topic::apply::TopicChange;
use crate::resource::topic::model::{AddPartitions, AlterConfig};

/// Has the brokers validate the topics that `plan` creates, and the partitions and configuration that it changes. Other servers
/// validate their own resources. Nothing changes on the cluster.
///
/// Each rejection is added to the plan as a problem. Changes that the brokers do not check, as for a read-only principal, are
/// listed in a notice.
///
/// # Errors
///
/// If the plan has such changes and the cluster cannot be reached.
pub async fn validate(connection: &Connection, plan: &mut Plan) -> Result<(), Error> {
    let count = plan.steps.len();
    let problems = order::validate(connection, plan).await?;
    plan.problems.extend(problems);
    if plan.steps.len() < count {
        plan.claims.retain(|claim| plan.steps.iter().any(|step| step.id == claim.step));
    }
    // The brokers would validate these topics against the replicas that they have before the plan runs.
    let reassigned = plan.steps.iter().filter(|step| matches!(step.change, Change::Replicas(_)));
    let reassigned: BTreeSet<Claimed> = reassigned.map(|step| step.change.resource()).collect();
    let (mut created, mut grown, mut altered) = (Vec::new(), Vec::new(), Vec::new());
    for step in plan.steps.iter().filter(|step| !reassigned.contains(&step.change.resource())) {
        match &step.change {
            Change::CreateTopic(change) => created.push(change),
            Change::AddPartitions(change) => grown.push(change),
            Change::AlterConfig(change) => altered.push(change),
            _ => {}
        }
    }
    if created.is_empty() && grown.is_empty() && altered.is_empty() {
        return Ok(());
    }
    let cluster = Cluster::connect(connection).await?;
    let mut results = Results::default();
    for batch in batches(created, |change| change.records()) {
        let topics: Vec<TopicToCreate<'_>> = batch.iter().map(|change| TopicToCreate::planned(change)).collect();
        results.add("create", &batch, cluster.validate_topics(&topics).await);
    }
    for batch in batches(grown, |change| change.records()) {
        let totals: Vec<_> = batch.iter().map(|change| total(change)).collect();
        results.add("add partitions to", &batch, cluster.validate_partitions(&totals).await);
    }
    for batch in batches(altered, |change| change.records()) {
        let configs: Vec<_> = batch.iter().map(|change| configs(change)).collect();
        results.add("change the configuration of", &batch, cluster.validate_configs(&configs).await);
    }
    plan.problems.extend(results.problems);
    let unchecked = results.unchecked.into_iter();
    plan.notices.extend(unchecked.map(|(why, topics)| Notice::NotValidated { topics: Vec::from_iter(topics), why }));
    Ok(())
}

#[derive(Default)]
struct Results {
    problems: Vec<Problem>,
    /// Topics by the reason why they were not checked.
    unchecked: BTreeMap<String, BTreeSet<String>>,
}

impl Results {
    fn add(&mut self, action: &str, changes: &[&impl TopicChange], validations: Vec<Validation>) {
        for (topic, validation) in changes.iter().map(|change| change.topic()).zip(validations) {
            match validation {
                Validation::Accepted => {}
                Validation::Unchecked(why) => drop(self.unchecked.entry(why).or_default().insert(topic.to_string())),
                Validation::Rejected { why, help } => self.problems.push(Problem {
                    about: format!("topic/{topic}"),
                    what: format!("the brokers refuse to {action} topic `{topic}`"),
                    why,
                    help,
                    details: Vec::new(),
                }),
            }
        }
    }
}

fn total(change: &AddPartitions) -> (&str, u32) {
    (change.topic.as_str(), change.after)
}

fn configs(change: &AlterConfig) -> (&str, ConfigChanges<'_>) {
    (
        change.topic.as_str(),
        change.config.iter().map(|(key, value)| (key.as_str(), value.after.as_deref())).collect_map(),
    )
}
