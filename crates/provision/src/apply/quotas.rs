//! Sets and removes quotas.

use super::batch::batches;
use super::journal::Journal;
use crate::cluster::Cluster;
use crate::plan::{SetQuota, Step};

/// Sets and removes quotas in batches.
pub(super) async fn carry_out<'a>(cluster: &Cluster, steps: Vec<(&'a Step, &'a SetQuota)>, journal: &mut Journal<'a>) {
    for batch in batches(steps, |(_, change)| change.limits.len()) {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let changes: Vec<&SetQuota> = batch.iter().map(|(_, change)| *change).collect();
        for ((step, _), response) in batch.iter().zip(cluster.set_quotas(&changes).await) {
            journal.respond(step, response);
        }
    }
}
