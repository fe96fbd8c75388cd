//! Checks the access that differs between environments on one cluster.
//!
//! A prefix separates only topics, groups and transactional ids. A user, a quota, or an ACL for a resource without the
//! prefix exists once on the cluster, whichever environment declares it.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::environments::share_cluster;
use super::namespaces::OVERLAP;
use crate::diagnostic::Diagnostic;
use crate::internal::access::{self, Acl, DeclaredAcl, Operation, Resource, Right};
use crate::internal::ir::{Cluster, Environment, Topology};
use crate::source::Location;

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (index, own) in topology.environments.iter().enumerate() {
        for other in topology.environments[..index].iter().filter(|other| may_conflict(topology, own, other)) {
            clients(topology, own, other, findings);
            shared_topics(topology, own, other, findings);
            shared_topics(topology, other, own, findings);
        }
    }
}

/// Whether two environments are on one cluster, and may differ in access. Without a prefix, equal addresses that have
/// a variable are taken to be different clusters.
fn may_conflict(topology: &Topology, one: &Environment, other: &Environment) -> bool {
    let Cluster::External(cluster) = &one.cluster else { return false };
    let is_literal = cluster.bootstrap_servers.value.iter().all(|address| !address.contains("${"));
    let has_prefix = [one, other].iter().any(|environment| environment.overrides.namespace.prefix.is_some());
    topology.has_access_by_environment() && share_cluster(one, other) && (is_literal || has_prefix)
}

/// The grants and ACLs of `own` that `other` does not declare, and that the prefixes do not keep out of it.
pub(super) fn unconfined(topology: &Topology, own: &Environment, other: &Environment) -> Vec<DeclaredAcl> {
    if !may_conflict(topology, own, other) {
        return Vec::new();
    }
    let [ours, theirs] = [own, other].map(|it| topology.with_environment(Some(it.name.as_str())));
    let common: BTreeSet<Acl> = access::declared(&theirs).into_iter().map(|declared| declared.acl).collect();
    let written: BTreeSet<Location> = &places(&ours) - &places(&theirs);
    // An environment without a prefix owns the plain names. `namespaces` reports its patterns that match prefixed ones.
    let is_confined = |right: &Right| {
        matches!(right.resource, Resource::Topic | Resource::Group | Resource::TransactionalId)
            && ours.prefix() != theirs.prefix()
            && right.name.starts_with(ours.prefix())
    };
    let mut acls = access::declared(&ours);
    acls.retain(|it| written.contains(&it.place) && !common.contains(&it.acl) && !is_confined(&it.acl.right));
    acls
}

/// The location of each resource in the grants and ACLs.
fn places(topology: &Topology) -> BTreeSet<Location> {
    let grants = access::needs(topology).into_iter().filter(access::Need::is_grant).map(|need| need.place);
    grants.chain(access::listed(topology).map(|listed| listed.place)).collect()
}

fn shared_topics(topology: &Topology, own: &Environment, other: &Environment, findings: &mut Vec<Diagnostic>) {
    let acls: BTreeMap<_, _> = unconfined(topology, own, other).into_iter().map(|it| (it.place, it.acl)).collect_map();
    if acls.is_empty() {
        return;
    }
    let theirs = topology.with_environment(Some(other.name.as_str()));
    let topics: Vec<Right> = theirs.managed_topics().map(|topic| Right::topic(Operation::Read, &topic.name)).collect();
    for (place, acl) in acls {
        let all = Right { operation: Operation::All, ..acl.right };
        let Some(Right { name, .. }) = topics.iter().find(|topic| all.allows(topic)) else { continue };
        findings.push(
            OVERLAP
                .finding(format!(
                    "an ACL of environment `{}` also applies to topic `{name}` of `{}`",
                    own.name, other.name
                ))
                .label(place, "both environments use this topic on one cluster")
                .help("give the topic a different prefix in each environment, or declare the access for both"),
        );
    }
}

/// Reports the users and quotas that both environments have, with different values.
fn clients(topology: &Topology, own: &Environment, other: &Environment, findings: &mut Vec<Diagnostic>) {
    let Some((ours, theirs)) = topology.access_in(own).zip(topology.access_in(other)) else { return };
    let mut report = |what: String, declared: Location| {
        let mut sections = [own, other].into_iter().filter_map(|it| it.overrides.access.as_ref());
        let overridden = sections.find_map(|access| access.overrides.get(&declared));
        findings.push(
            OVERLAP
                .finding(format!(
                    "environments `{}` and `{}` share a cluster, but differ in {what}",
                    other.name, own.name
                ))
                .label(overridden.map_or(declared, |entry| entry.location), "the cluster stores this only once")
                .help("use the same values in both, or give each environment its own user or client id"),
        );
    };
    let users: BTreeMap<_, _> = theirs.users.iter().map(|user| (&user.name.value, user)).collect_map();
    for user in &ours.users {
        let values = (&user.password, &user.credentials, user.revision);
        if users.get(&user.name.value).is_some_and(|it| (&it.password, &it.credentials, it.revision) != values) {
            report(format!("user `{}`", user.name), user.name.location);
        }
    }
    let quotas: BTreeMap<_, _> = theirs.quotas.iter().map(|it| (&it.value.clients, &it.value.limits)).collect_map();
    for quota in &ours.quotas {
        if quotas.get(&quota.value.clients).is_some_and(|limits| **limits != quota.value.limits) {
            report(format!("the quota of {}", quota.value.clients), quota.location);
        }
    }
}
