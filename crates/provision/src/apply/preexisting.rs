//! Finds resources that a plan adds and that another client has created since it was made.
//!
//! Their steps succeed, because the cluster has what the manifest declares. But the manifest must not own them, or it would
//! delete them later.

use std::collections::BTreeSet;

use crate::claims::Claimed;
use crate::cluster::Cluster;
use crate::observed::{ObservedAccess, Reply};
use crate::plan::Plan;
use crate::registry::Client;

/// A resource that cannot be read counts as absent, and the step that creates it reports the error. Users are checked
/// in `recheck`.
pub(super) async fn find(cluster: &Cluster, registry: Option<&Client>, plan: &Plan) -> BTreeSet<Claimed> {
    let adding = plan.steps.iter().filter(|step| step.change.adds());
    let added: BTreeSet<Claimed> = adding.map(|step| step.change.resource()).collect();
    if added.is_empty() || plan.claims.is_empty() {
        return BTreeSet::new();
    }
    let mut existing: BTreeSet<Claimed> = cluster.overview().topics.into_keys().map(Claimed::Topic).collect();
    if added.iter().any(|claimed| matches!(claimed, Claimed::Right(_)))
        && let Ok(ObservedAccess::Told(acls)) = cluster.access().await
    {
        existing.extend(acls.into_iter().map(Claimed::Right));
    }
    if added.iter().any(|claimed| matches!(claimed, Claimed::Quota(_)))
        && let Ok(Reply::Told(quotas)) = cluster.quotas().await
    {
        existing.extend(quotas.into_iter().map(|quota| Claimed::Quota(quota.clients)));
    }
    if let Some(registry) = registry.filter(|_| added.iter().any(|claimed| matches!(claimed, Claimed::Subject(_)))) {
        existing.extend(registry.existing().await.unwrap_or_default().into_iter().map(Claimed::Subject));
    }
    &added & &existing
}
