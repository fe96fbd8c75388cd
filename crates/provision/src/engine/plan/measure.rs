//! Adds measurements to a plan: how many records its steps can delete, and which throttles they replace.
//!
//! `plan` is pure and sees no offsets. `apply` checks these figures again before each step.

use std::collections::BTreeSet;

use super::Plan;
use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::now;
use crate::client::connection::Connection;
use crate::model::error::Error;
use crate::model::risk::{Measurement, Scope};
use crate::resource::change::Change;
use crate::resource::replica::model::ReplicaChange;
use crate::resource::step::Step;
use crate::text::ids;

/// Counts the records that the steps of a plan can delete. Connects only if there is something to count.
///
/// # Errors
///
/// If the cluster cannot be reached. A topic whose offsets cannot be read stays unmeasured, and keeps its risks.
pub async fn measure(connection: &Connection, plan: &mut Plan) -> Result<(), Error> {
    let Plan { steps, stakes, .. } = plan;
    let mut stakes: Vec<_> = stakes.iter_mut().flatten().filter(|stake| stake.scope != Scope::Unmeasured).collect();
    if stakes.is_empty() {
        return Ok(());
    }
    let cluster = Cluster::connect(connection).await?;
    let at = now();
    let position = |id: &str| steps.iter().position(|step| step.id == id);
    let indexes: Vec<Option<usize>> = stakes.iter().map(|stake| position(&stake.step)).collect();
    let requests = stakes.iter().zip(&indexes).filter_map(|(stake, index)| Some((&steps[(*index)?], stake.scope, at)));
    let mut measured = cluster.measure(requests.collect()).await;
    for (stake, index) in stakes.iter_mut().zip(indexes) {
        stake.measured = measured.remove(&stake.step);
        if let Some((index, measurement)) = index.zip(stake.measured.as_ref()) {
            steps[index].risks.extend(extent(stake.scope, measurement));
        }
    }
    Ok(())
}

/// Adds a risk to each throttled reassignment that temporarily replaces a rate which this program did not set.
///
/// # Errors
///
/// If the cluster cannot be reached.
pub async fn note_replaced_throttles(connection: &Connection, plan: &mut Plan) -> Result<(), Error> {
    if plan.throttle().is_none() {
        return Ok(());
    }
    let cluster = Cluster::connect(connection).await?;
    let own = cluster.throttles().await.unwrap_or_default();
    let brokers: BTreeSet<i32> = plan.steps.iter().flat_map(throttled_brokers).collect();
    // A principal that cannot read the rates cannot set them either, and `apply` reports that.
    let rates = cluster.rates(&brokers).await.unwrap_or_default();
    let is_foreign = |broker: &i32| rates.get(broker).is_some_and(|rates| !own.original(*broker, rates).is_unset());
    for step in &mut plan.steps {
        let replaced: Vec<i32> = throttled_brokers(step).into_iter().filter(is_foreign).collect();
        if !replaced.is_empty() {
            step.risks.push(format!(
                "These brokers already have a replication throttle: {}. The new rate replaces it for all their \
                 topics, and the old rate is restored when the reassignment completes.",
                ids(&replaced)
            ));
        }
    }
    Ok(())
}

fn throttled_brokers(step: &Step) -> BTreeSet<i32> {
    match &step.change {
        Change::Replicas(ReplicaChange::Reassign(change)) => change.throttled_brokers(),
        _ => BTreeSet::new(),
    }
}

/// The measurement as a sentence for the risks of a step. A deletion already states its count.
fn extent(scope: Scope, measurement: &Measurement) -> Option<String> {
    let count = match measurement.records {
        0 => return None,
        1 => "1 record".to_owned(),
        count => format!("about {count} records"),
    };
    match scope {
        Scope::OlderThan(_) => Some(format!("Beyond the new retention now: {count}.")),
        Scope::Any => Some(format!("This applies to {count} now.")),
        Scope::Topic | Scope::Unmeasured => None,
    }
}
