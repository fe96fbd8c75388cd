//! Applies the policies of an environment to the other environments that share a topic with it through `prefixed:
//! false`.
//!
//! A shared topic exists only once on the cluster, so the values and ACLs that one environment applies affect all the
//! environments that share the topic. So does an ACL of one environment for any other resource without a prefix.

use std::collections::BTreeSet;

use super::{Violation, all_violations};
use crate::internal::ir::{Constraint, Declaration, Environment, Policy, Required, TopicId, Topology};
use crate::lint::environments::{share_cluster, suffix};
use crate::lint::shared_access::unconfined;

/// The violations on shared topics, for a policy that applies only to environments other than the current ones.
pub(super) fn violations(topology: &Topology, policy: &Policy) -> Vec<Violation> {
    // `protected` is not required here: if one environment protects the topic, no environment can delete it.
    let constraints = policy.topics.iter().flat_map(|rules| &rules.constraints);
    let protections = constraints.filter(|it| matches!(it.value, Constraint::Requires(Required::Protected)));
    let protections: BTreeSet<_> = protections.map(|constraint| constraint.location).collect();
    let mut found = Vec::new();
    for (_, own) in topology.current_environments() {
        for other in policy.environments.iter().flatten().map(|index| &topology.environments[*index]) {
            let shared = shared_topics(topology, own, other);
            let acls: BTreeSet<_> = unconfined(topology, own, other).into_iter().map(|acl| acl.place).collect();
            if shared.is_empty() && acls.is_empty() {
                continue;
            }
            // Use the same message as the check of `other`, so that a value in both environments gives one finding.
            let mut all = all_violations(topology, policy, &suffix(&[format!("`{}`", other.name)]));
            all.retain(|violation| !protections.contains(&violation.rule));
            for mut violation in all {
                let noun = if violation.exempt_as.iter().any(|one| shared.contains(one)) {
                    "topic"
                } else if violation.finding.labels.first().is_some_and(|label| acls.contains(&label.location)) {
                    "resource"
                } else {
                    continue;
                };
                let (finding, name) = (&mut violation.finding, &own.name);
                finding.note =
                    Some(format!("{} Environment `{name}` uses the same {noun} on the cluster.", policy.reason));
                if let Some(label) = finding.labels.first_mut() {
                    label.text = format!("environment `{name}` applies this to the shared {noun}");
                }
                found.push(violation);
            }
        }
    }
    found
}

/// The managed topics that have no prefix in either environment. Two environments without any prefix are assumed to
/// share nothing, because their equal `bootstrap_servers` may be a variable with different values.
fn shared_topics(topology: &Topology, own: &Environment, other: &Environment) -> BTreeSet<Declaration> {
    let namespaces = [&own.overrides.namespace, &other.overrides.namespace];
    if !share_cluster(own, other) || namespaces.iter().all(|namespace| namespace.prefix.is_none()) {
        return BTreeSet::new();
    }
    let is_shared = |id: TopicId| {
        namespaces.iter().all(|namespace| {
            !namespace.absent_topics.contains_key(&id)
                && (namespace.prefix.is_none() || namespace.prefixed.get(&id) == Some(&false))
        })
    };
    let topics = topology.topics().filter(|(id, topic)| topic.external.is_none() && is_shared(*id));
    topics.map(|(id, _)| Declaration::Topic(id)).collect()
}
