//! Reads and sets the replication throttle rates of brokers, and stores which throttles are this program's.

use std::collections::{BTreeMap, BTreeSet};

use krafka::admin::{ConfigEntry, ConfigOp, ConfigResource, DescribeConfigsOptions, IncrementalAlterConfigsOptions};

use super::{Cluster, ItemResponse, LogEntry, failed};
use crate::error::Error;
use crate::observed::Observed;
use crate::plan::listed_brokers;
use crate::throttles::{Rates, Throttles};

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// The `ConfigSource` of a per-broker dynamic config in a DescribeConfigs response.
const DYNAMIC_BROKER_CONFIG: i8 = 2;

impl Cluster {
    /// The throttles that this program has set.
    pub(crate) async fn throttles(&self) -> Result<Throttles, Error> {
        if !self.has_ownership_log() {
            return Ok(Throttles::default());
        }
        let reader = self.log_reader().await.map_err(|error| failed("return the record of its throttles", error))?;
        let throttles = Throttles::read(reader.table().iter().map(|(key, entry)| (&key[..], &entry.value[..])));
        reader.close().await;
        Ok(throttles)
    }

    /// The observed topics that have a throttle of this program; empty if the throttle records cannot be read.
    pub(crate) async fn throttled_topics(&self, observed: &Observed) -> BTreeSet<String> {
        if observed.topics.values().all(|topic| listed_brokers(&topic.config).is_empty()) {
            return BTreeSet::new();
        }
        let mut own = self.throttles().await.unwrap_or_default().topics;
        own.retain(|name, own| observed.topics.get(name).is_some_and(|topic| own.is_in_force(&topic.config)));
        own.into_keys().collect()
    }

    /// Writes or deletes records of throttles.
    pub(crate) async fn write_throttles(&self, entries: Vec<LogEntry>) -> Result<(), Error> {
        self.ensure_ownership_log().await?;
        let written = async {
            let writer = self.log_writer(self.timeouts.call).await?;
            writer.write(entries).await?;
            writer.close().await
        };
        written.await.map_err(|error| failed("record its throttles", error))
    }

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
    pub(crate) async fn set_rates(&self, brokers: &BTreeMap<i32, Rates>) -> ItemResponse {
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
