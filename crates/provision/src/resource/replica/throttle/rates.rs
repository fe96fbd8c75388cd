//! Reads and sets the replication throttle rates of brokers.

use std::collections::{BTreeMap, BTreeSet};

use krafka::admin::{ConfigEntry, ConfigOp, ConfigResource, DescribeConfigsOptions, IncrementalAlterConfigsOptions};

use super::records::Rates;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::{ItemResponse, failed};
use crate::model::error::Error;

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// The `ConfigSource` of a per-broker dynamic config in a DescribeConfigs response.
const DYNAMIC_BROKER_CONFIG: i8 = 2;

impl Cluster {
    /// The throttle rates of the live brokers among `brokers`; only a broker itself can describe and alter its configs.
    /// A broker that hides the value of a rate is omitted too, because that rate could not be restored.
    pub(crate) async fn rates(&self, brokers: &BTreeSet<i32>) -> Result<BTreeMap<i32, Rates>, Error> {
        let live = krafka::__private::kafka_metadata(&self.kafka).brokers();
        let live: Vec<i32> = live.iter().map(krafka::BrokerInfo::id).filter(|id| brokers.contains(id)).collect();
        if live.is_empty() {
            return Ok(BTreeMap::new());
        }
        let fail = |error| failed("return the throttle rates of its brokers", error);
        let resources: Vec<_> = live.iter().map(|id| ConfigResource::broker(*id)).collect();
        let mut responses =
            self.admin.describe_configs(resources, DescribeConfigsOptions::default()).await.map_err(fail)?;
        let mut rates = BTreeMap::new();
        for id in live {
            let Some(entries) = responses.remove(&ConfigResource::broker(id)).transpose().map_err(fail)? else {
                continue;
            };
            let is_set = |entry: &ConfigEntry, key| entry.name == key && entry.config_source == DYNAMIC_BROKER_CONFIG;
            let set = RATES.map(|key| entries.iter().find(|entry| is_set(entry, key)));
            if set.iter().flatten().all(|entry| entry.value.is_some()) {
                rates.insert(id, Rates(set.map(|entry| entry?.value.clone())));
            }
        }
        Ok(rates)
    }

    /// Sets the throttle rates of brokers. A rate of `None` is deleted.
    pub(super) async fn set_rates(&self, brokers: &BTreeMap<i32, Rates>) -> ItemResponse {
        if brokers.is_empty() {
            return ItemResponse::Done;
        }
        let operation = |(key, rate): (&&str, &Option<String>)| {
            rate.as_ref().map_or_else(|| ConfigOp::delete(*key), |rate| ConfigOp::set(*key, rate))
        };
        let changes: Vec<(ConfigResource, Vec<ConfigOp>)> = brokers
            .iter()
            .map(|(id, rates)| (ConfigResource::broker(*id), RATES.iter().zip(&rates.0).map(operation).collect()))
            .collect();
        let response = self.admin.incremental_alter_configs(changes, IncrementalAlterConfigsOptions::default()).await;
        ItemResponse::of(response.and_then(|responses| responses.into_values().collect()))
    }
}
