//! Assesses steps again immediately before they run, and stops those whose risks exceed the reviewed plan.
//!
//! A review can take an hour, and the lease excludes only other runs of this program. `acl::apply` does the same for
//! ACLs.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::now;
use crate::engine::order;
use crate::engine::plan::Plan;
use crate::model::error::Error;
use crate::model::risk::Scope;
use crate::model::run::Outcome;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::journal::Journal;
use crate::resource::replica::model::ReplicaChange;
use crate::resource::risk::Assessor;
use crate::resource::state::Observed;
use crate::resource::step::Step;
use crate::resource::topic::model::{TopicUse, active_reader};

const HELP: &str = "plan again and review the current risks";

/// Returns the steps that may run, and fails the others.
pub(crate) async fn admit<'a, C>(
    cluster: &Cluster,
    plan: &Plan,
    mut steps: Vec<(&'a Step, C)>,
    journal: &mut Journal<'a>,
) -> Vec<(&'a Step, C)> {
    let checked: Vec<&Step> = steps.iter().map(|(step, _)| *step).filter(|step| has_risks(step)).collect();
    if checked.is_empty() {
        return steps;
    }
    let excess = Box::pin(excess(cluster, &checked, plan)).await;
    steps.retain(|(step, _)| {
        let (why, help) = match &excess {
            Ok(excess) => match (excess.get(step.id.as_str()), &step.change) {
                (None, _) => return true,
                (Some(why), Change::DeleteTopic(_)) => (
                    format!("the topic was not deleted, because it has changed since the plan: {why}"),
                    HELP.to_owned(),
                ),
                (Some(why), _) => {
                    (format!("the risk is greater than the reviewed plan showed: {why}"), HELP.to_owned())
                }
            },
            Err(_) if !has_risks(step) => return true,
            Err(error) => (error.to_string(), error.help()),
        };
        journal.finish(step, Outcome::Failed { why, help });
        false
    });
    steps
}

fn has_risks(step: &Step) -> bool {
    !matches!(step.change, Change::Replicas(ReplicaChange::LiftThrottle(_) | ReplicaChange::ElectLeaders(_)))
}

/// The reason why a step must not run, by step id.
async fn excess<'a>(cluster: &Cluster, steps: &[&'a Step], plan: &Plan) -> Result<BTreeMap<&'a str, String>, Error> {
    let (observed, uses) = observe(cluster, steps, plan).await?;
    let requests = steps.iter().filter_map(|step| {
        let stake = plan.stake(step)?;
        Some((*step, stake.scope, stake.measured.as_ref()?.at))
    });
    let by_age = requests.clone().filter(|(_, scope, _)| matches!(scope, Scope::OlderThan(_)));
    let aged = cluster.measure(by_age.map(|(step, scope, _)| (step, scope, now())).collect()).await;
    let measured = cluster.measure(requests.collect()).await;
    let assessor = Assessor::new(&plan.steps, &observed, &uses);
    let claims: BTreeMap<_, _> = plan.claims.iter().map(|claim| (&claim.claimed, claim.before.as_ref())).collect_map();
    let excess = |step: &Step| {
        let mut records = 0;
        if let Change::DeleteTopic(change) = &step.change {
            // A topic that no longer exists counts as deleted.
            let (topic, seen) = (observed.topics.get(&change.topic)?, uses.get(&change.topic)?);
            let claim = claims.get(&Claimed::Topic(change.topic.clone())).copied().flatten();
            if claim.is_some_and(|claim| !claim.is_about(topic)) {
                return Some("the topic was recreated".to_owned());
            }
            if let Some(reader) = active_reader(seen) {
                return Some(reader);
            }
            records = seen.records;
        }
        plan.unreviewed(step, &assessor.stake(step)?, records).or_else(|| {
            let reviewed =
                plan.stake(step).filter(|stake| stake.measured.is_some() && !plan.deletes_heartbeats(step))?;
            let Some(measured) = measured.get(&step.id) else { return Some("its offsets cannot be read".to_owned()) };
            reviewed.growth(measured).or_else(|| reviewed.ageing(aged.get(&step.id)?))
        })
    };
    Ok(steps.iter().filter_map(|step| Some((step.id.as_str(), excess(step)?))).collect_map())
}

/// Reads the cluster state that the risks of these steps depend on.
async fn observe(
    cluster: &Cluster,
    steps: &[&Step],
    plan: &Plan,
) -> Result<(Observed, BTreeMap<String, TopicUse>), Error> {
    let (mut topics, mut moved, mut deleted, mut renames) = (BTreeSet::new(), BTreeSet::new(), Vec::new(), Vec::new());
    let mut observed = Observed::default();
    for step in steps {
        match &step.change {
            Change::AlterConfig(change) => drop(topics.insert(change.topic.as_str())),
            Change::Replicas(change) => drop(moved.insert(change.topic())),
            Change::CopyRecords(change) => renames.push((change.from.as_str(), change.topic.as_str())),
            Change::DeleteTopic(change) => {
                deleted.push(change.topic.as_str());
                let new = plan.stake(step).and_then(|stake| stake.renamed_to.as_deref());
                renames.extend(new.map(|new| (change.topic.as_str(), new)));
            }
            _ => {}
        }
    }
    topics.extend(moved.iter().chain(&deleted).copied().chain(renames.iter().flat_map(|(old, new)| [*old, *new])));
    if !topics.is_empty() {
        observed.topics = cluster.refresh_topics(&Vec::from_iter(topics)).await?;
    }
    if !moved.is_empty() {
        observed.placement = cluster.assignments(|name, _| moved.contains(name)).await;
    }
    for (old, new) in renames {
        if observed.topics.contains_key(old) {
            observed.renames.insert(new.to_owned(), cluster.rename(old, new).await?);
        }
    }
    order::observe_before(cluster, steps, &mut observed).await?;
    let deleted = deleted.into_iter().filter_map(|name| Some((name.to_owned(), observed.topics.get(name)?.partitions)));
    let deleted: BTreeMap<String, u32> = deleted.collect_map();
    let uses = if deleted.is_empty() { BTreeMap::new() } else { cluster.topic_usage(&deleted).await? };
    Ok((observed, uses))
}
