//! Sets and removes quotas.

use krafka::admin::{AlterClientQuotasOptions, ClientQuotaAlteration, ClientQuotaEntity};
use krafka::error::KrafkaError;
use topology::internal::ir::{Clients, Limit, Trait, Usage};

use super::model::{LimitChange, SetQuota};
use super::observe::ENTITY_TYPES;
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::errors::{ItemResponse, cluster_response};
use crate::resource::journal::Journal;
use crate::resource::step::Step;

pub(crate) async fn apply<'a>(cluster: &Cluster, steps: Vec<(&'a Step, &'a SetQuota)>, journal: &mut Journal<'a>) {
    for batch in batches(steps, |(_, change)| change.limits.len()) {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let changes: Vec<&SetQuota> = batch.iter().map(|(_, change)| *change).collect();
        for ((step, _), response) in batch.iter().zip(cluster.set_quotas(&changes).await) {
            journal.respond(step, response);
        }
    }
}

impl Cluster {
    /// Changes quotas in one request, and returns a response for each.
    async fn set_quotas(&self, changes: &[&SetQuota]) -> Vec<ItemResponse> {
        let alterations = changes.iter().map(|change| {
            let limit =
                |(usage, limit): (&Usage, &LimitChange)| (usage.as_str().to_owned(), limit.after.map(Limit::get));
            ClientQuotaAlteration::new(entity(&change.clients), change.limits.iter().map(limit).collect())
        });
        let result = self.admin.alter_client_quotas(alterations.collect(), AlterClientQuotasOptions::default()).await;
        let outcome = |change: &SetQuota| match &result {
            Ok(items) => {
                let no_result = || Err(KrafkaError::timeout("a result for each quota"));
                items.get(&entity(&change.clients)).cloned().unwrap_or_else(no_result)
            }
            Err(error) => Err(error.clone()),
        };
        changes.iter().map(|change| cluster_response(outcome(change), "quotas")).collect()
    }
}

fn entity(clients: &Clients) -> ClientQuotaEntity {
    let type_name =
        |wanted: Trait| ENTITY_TYPES.iter().find(|(known, _)| *known == wanted).map_or("", |(_, type_name)| type_name);
    clients.0.iter().map(|(kind, name)| (type_name(*kind), name.clone())).collect()
}
