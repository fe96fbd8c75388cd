//! Lists client quotas. IP quotas cannot be declared in a manifest, and are ignored.

use std::collections::BTreeMap;

use krafka::admin::{ClientQuotaEntity, ClientQuotaFilter, DescribeClientQuotasOptions};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Clients, Limit, Limits, Quota, Trait, Usage};

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::withheld;
use crate::model::error::Error;
use crate::model::reply::Reply;

/// Kafka's names of the entity types.
pub(super) const ENTITY_TYPES: [(Trait, &str); 2] = [(Trait::User, "user"), (Trait::ClientId, "client-id")];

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
            let limits: Limits = Usage::ALL.into_iter().filter_map(limit).collect_map();
            Some((clients(&entity)?, limits)).filter(|(_, limits)| !limits.is_empty())
        });
        let sorted: BTreeMap<Clients, Limits> = quotas.collect_map();
        Ok(Reply::Told(sorted.into_iter().map(|(clients, limits)| Quota { clients, limits }).collect()))
    }
}

/// `None` if the entity has another type, such as an IP address.
fn clients(entity: &ClientQuotaEntity) -> Option<Clients> {
    let known = |type_name: &str| ENTITY_TYPES.iter().find(|(_, known)| *known == type_name).map(|(kind, _)| *kind);
    let parts = entity.0.iter().map(|(type_name, name)| Some((known(type_name)?, name.clone())));
    parts.collect::<Option<BTreeMap<_, _>>>().map(Clients)
}
