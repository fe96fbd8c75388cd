//! Estimates how a plan changes the monthly cost.

use std::collections::BTreeSet;

use provision::internal::Observed;
use topology::cost::{self, Amount, Load, Prices, Provider};
use topology::internal::ir::{Replicas, Topology};
use topology::name::TopicName;
use topology::source::Spanned;

use crate::humanize::grouped;

/// The cost line of a plan; `None` if no topic declares `traffic`. The provider is that of the manifest's budget, or
/// the cheapest whose prices are all known.
pub(super) fn line(topology: &Topology, observed: &Observed) -> Option<String> {
    let wanted = with_actual_replicas(topology.cost_load(), topology, observed);
    if wanted.is_idle() {
        return None;
    }
    let prices = Prices::published();
    let estimate = |provider, load| cost::estimate(provider, load, &prices, None);
    let after = if let Some(budget) = &topology.budget {
        estimate(budget.provider.value, &wanted)?
    } else {
        let all = Provider::ALL.into_iter().filter_map(|provider| estimate(provider, &wanted));
        let known = all.filter(|estimate| estimate.total().most.is_some());
        known.min_by(|one, other| one.total().least.total_cmp(&other.total().least))?
    };
    let now = with_actual_replicas(current_load(topology, observed), topology, observed);
    let before = estimate(after.provider, &now).filter(|_| !now.is_idle());
    let change = match before.and_then(|before| before.difference(&after)) {
        None => String::new(),
        Some(more) if more >= 0.5 => format!(", ${} more than now", grouped(more)),
        Some(less) if less <= -0.5 => format!(", ${} less than now", grouped(-less)),
        Some(_) => ", the same as now".to_owned(),
    };
    let (total, provider) = (total(after.total()), after.provider.as_str());
    let which = if topology.budget.is_some() { "" } else { ", the cheapest provider" };
    Some(format!("Cost: {total} a month at {provider}{which}{change}. `topology cost` shows details.\n"))
}

/// Formats a total without implying more precision than its prices have.
fn total(amount: Amount) -> String {
    let least = grouped(amount.least);
    match amount.most.map(grouped) {
        None => format!("at least ${least}"),
        Some(most) if most == least => format!("about ${least}"),
        Some(most) => format!("${least} to {most}"),
    }
}

/// Replaces the estimate of the cluster's default replication factor for the topics that exist.
fn with_actual_replicas(mut load: Load, topology: &Topology, observed: &Observed) -> Load {
    let estimated = topology.topics_with_default_replicas();
    let estimated: BTreeSet<&str> = estimated.iter().map(TopicName::as_str).collect();
    for topic in load.topics.iter_mut().filter(|topic| estimated.contains(topic.name.as_str())) {
        topic.replicas = observed.topics.get(&topic.name).map_or(topic.replicas, |found| found.replication_factor);
    }
    load
}

/// The declared traffic with the topic configs that the cluster has now.
fn current_load(topology: &Topology, observed: &Observed) -> Load {
    let mut topology = topology.clone();
    for topic in &mut topology.topics {
        let Some(found) = observed.topics.get(topic.name.as_str()) else { continue };
        topic.partitions.value = found.partitions.try_into().unwrap_or(topic.partitions.value);
        topic.replication_factor.value =
            found.replication_factor.try_into().map_or(topic.replication_factor.value, Replicas::Count);
        let location = topic.declared;
        topic.config =
            found.config.iter().map(|(key, value)| (key.clone(), Spanned { value: value.clone(), location })).collect();
        topic.tombstones = topic.config.get("cleanup.policy").is_some_and(|policy| policy.value.contains("compact"));
    }
    let mut load = topology.cost_load();
    load.topics.retain(|topic| observed.topics.contains_key(&topic.name));
    load
}
