//! Reads and changes client quotas. IP quotas cannot be declared in a manifest, and are ignored.

use std::collections::BTreeMap;

use krafka::admin::{
    AlterClientQuotasOptions, ClientQuotaAlteration, ClientQuotaEntity, ClientQuotaFilter, DescribeClientQuotasOptions,
};
use krafka::error::KrafkaError;
use topology::ir::{Clients, Limit, Limits, Quota, Trait, Usage};

use super::clients::{response_of, withheld};
use super::{Cluster, ItemResponse};
use crate::error::Error;
use crate::observed::Reply;
use crate::plan::SetQuota;

/// Kafka's names of the entity types.
const ENTITY_TYPES: [(Trait, &str); 2] = [(Trait::User, "user"), (Trait::ClientId, "client-id")];

impl Cluster {
    /// Lists the quotas of all users and client ids.
    pub(crate) async fn quotas(&self) -> Result<Reply<Vec<Quota>>, Error> {
        let options = DescribeClientQuotasOptions::default();
        let response = match self.admin.describe_client_quotas(ClientQuotaFilter::all(), options).await {
            Ok(response) => response,
            Err(error) => return withheld(error, "return its client quotas"),
        };
        let quotas = response.into_iter().filter_map(|(entity, values)| {
            let limit = |usage: Usage| Some((usage, Limit::try_from(*values.get(usage.as_str())?).ok()?));
            let limits: Limits = Usage::ALL.into_iter().filter_map(limit).collect();
            Some((clients(&entity)?, limits)).filter(|(_, limits)| !limits.is_empty())
        });
        let sorted: BTreeMap<Clients, Limits> = quotas.collect();
        Ok(Reply::Told(sorted.into_iter().map(|(clients, limits)| Quota { clients, limits }).collect()))
    }

    /// Changes quotas in one request, and returns a response for each.
    pub(crate) async fn set_quotas(&self, changes: &[&SetQuota]) -> Vec<ItemResponse> {
        let alterations = changes.iter().map(|change| {
            let limit = |(usage, limit): (&Usage, &crate::plan::LimitChange)| {
                (usage.as_str().to_owned(), limit.after.map(Limit::get))
            };
            ClientQuotaAlteration::new(entity(&change.clients), change.limits.iter().map(limit).collect())
        });
        let result = self.admin.alter_client_quotas(alterations.collect(), AlterClientQuotasOptions::default()).await;
        let outcome = |change: &SetQuota| match &result {
            Ok(items) => {
                let silent = || Err(KrafkaError::timeout("a result for each quota"));
                items.get(&entity(&change.clients)).cloned().unwrap_or_else(silent)
            }
            Err(error) => Err(error.clone()),
        };
        changes.iter().map(|change| response_of(outcome(change), "quotas")).collect()
    }
}

fn entity(clients: &Clients) -> ClientQuotaEntity {
    let type_name =
        |wanted: Trait| ENTITY_TYPES.iter().find(|(known, _)| *known == wanted).map_or("", |(_, type_name)| type_name);
    clients.0.iter().map(|(kind, name)| (type_name(*kind), name.clone())).collect()
}

/// `None` if the entity has another type, such as an IP address.
fn clients(entity: &ClientQuotaEntity) -> Option<Clients> {
    let known = |type_name: &str| ENTITY_TYPES.iter().find(|(_, known)| *known == type_name).map(|(kind, _)| *kind);
    let parts = entity.0.iter().map(|(type_name, name)| Some((known(type_name)?, name.clone())));
    parts.collect::<Option<BTreeMap<_, _>>>().map(Clients)
}
