//! Sets and removes the replication throttles of reassignments, without touching throttles that other tools have set.
//!
//! A throttle is recorded before it is set, and its record is deleted last, so the next plan finds the throttles of a
//! killed run.

mod records;
mod rates;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schema::internal::CollectMap as _;

use self::records::{BrokerThrottle, Rates, Throttles, TopicThrottle, throttled_replicas};
use super::apply::all_done;
use super::model::{Reassign, ReassignedPartition};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::ItemResponse;
use crate::client::cluster::topics::ConfigChanges;
use crate::client::poll::Polling;
use crate::model::config::KEPT_CONFIG;
use crate::model::error::{Error, Reason};
use crate::resource::topic::model::ObservedTopic;

/// How long brokers may take to report a changed throttle.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The throttles of one run.
pub(crate) struct Throttler<'c> {
    cluster: &'c Cluster,
    /// The throttles that this run has set. No others are known if the principal cannot access the ownership topic.
    own: Throttles,
}

impl<'c> Throttler<'c> {
    pub(crate) fn new(cluster: &'c Cluster) -> Self {
        Self { cluster, own: Throttles::default() }
    }

    /// Throttles the reassignments that have a rate.
    pub(crate) async fn set(&mut self, changes: &[&Reassign]) -> Result<(), ItemResponse> {
        let changes: Vec<&Reassign> = changes.iter().copied().filter(|change| change.throttle.is_some()).collect();
        let Some(rate) = changes.iter().find_map(|change| change.throttle) else { return Ok(()) };
        let names: Vec<&str> = changes.iter().map(|change| change.topic.as_str()).collect();
        // An interrupted run may have throttled other replicas of these topics.
        self.lift(&names).await?;
        let (topics, recorded) = (self.topics(&names).await?, self.recorded().await?);
        let (mut new, mut lists) = (Throttles::default(), BTreeMap::new());
        for change in changes {
            let mut list = topics.get(&change.topic).map_or_default(|topic| throttled_replicas(&topic.config));
            let mut added = replicas_to_throttle(change);
            for (added, list) in added.iter_mut().zip(&mut list) {
                added.retain(|replica| !list.contains("*") && !list.contains(replica));
                list.extend(added.iter().cloned());
            }
            new.topics.insert(change.topic.clone(), TopicThrottle { added, brokers: change.throttled_brokers() });
            lists.insert(change.topic.as_str(), list);
        }
        let brokers = new.topics.values().flat_map(|topic| &topic.brokers).copied().collect();
        for (broker, current) in self.rates(&brokers).await? {
            new.brokers.insert(broker, BrokerThrottle { rate, previous: recorded.original(broker, &current) });
        }
        unless_forbidden(self.cluster.write_throttles(new.entries()).await)?;
        let rates = new.brokers.keys().map(|broker| (*broker, Rates([Some(rate.to_string()), Some(rate.to_string())])));
        let rates = rates.collect_map();
        self.own = new;
        self.set_lists(&lists).await?;
        self.set_rates(&rates).await
    }

    /// Removes this program's throttles from these topics, and restores the broker rates that no other topic needs.
    pub(super) async fn lift(&mut self, names: &[&str]) -> Result<(), ItemResponse> {
        if names.is_empty() {
            return Ok(());
        }
        let mut topics = self.topics(names).await?;
        let is_throttled = |topic: &ObservedTopic| KEPT_CONFIG.iter().any(|key| topic.config.contains_key(*key));
        if self.own.topics.is_empty() && !topics.values().any(is_throttled) {
            return Ok(());
        }
        let mut recorded = self.recorded().await?;
        let (lifted, others): (BTreeMap<_, _>, BTreeMap<_, _>) =
            std::mem::take(&mut recorded.topics).into_iter().partition(|(name, _)| names.contains(&name.as_str()));
        if lifted.is_empty() {
            return Ok(());
        }
        topics.extend(self.topics(&others.keys().map(String::as_str).collect::<Vec<_>>()).await?);
        for (name, other) in &others {
            if self.own.topics.contains_key(name)
                || topics.get(name).is_some_and(|topic| other.is_in_force(&topic.config))
            {
                recorded.brokers.retain(|broker, _| !other.brokers.contains(broker));
            }
        }
        // Topic configs are removed even if a rate cannot be restored. That broker's record then stays for a later run.
        let restored = self.restore_rates(&recorded, names).await;
        let lists = lifted.iter().filter_map(|(name, own)| {
            let list = throttled_replicas(&topics.get(name)?.config);
            Some((name.as_str(), [0, 1].map(|side| &list[side] - &own.added[side])))
        });
        self.set_lists(&lists.collect_map()).await?;
        recorded.brokers.retain(|broker, _| restored.as_ref().is_ok_and(|restored| restored.contains(broker)));
        let done = Throttles { topics: lifted, brokers: recorded.brokers };
        self.own.topics.retain(|name, _| !done.topics.contains_key(name));
        self.own.brokers.retain(|broker, _| !done.brokers.contains_key(broker));
        let tombstones = done.entries().into_iter().map(|(key, _)| (key, None)).collect();
        unless_forbidden(self.cluster.write_throttles(tombstones).await)?;
        restored.map(drop)
    }

    /// Restores the rates of the recorded brokers that are live, and returns these brokers.
    async fn restore_rates(&self, recorded: &Throttles, lifted: &[&str]) -> Result<BTreeSet<i32>, ItemResponse> {
        let current = self.rates(&recorded.brokers.keys().copied().collect()).await?;
        let in_use = self.throttled_by_others(lifted).await?;
        let original = current.iter().map(|(broker, rates)| (*broker, recorded.original(*broker, rates)));
        // Another tool may have set the same rate meanwhile. Its running reassignment must not lose the throttle.
        let changed = original.filter(|(broker, original)| {
            *original != current[broker] && !(original.is_unset() && in_use.contains(broker))
        });
        self.set_rates(&changed.collect_map()).await?;
        Ok(current.into_keys().collect())
    }

    /// The brokers on which running reassignments of other topics are throttled.
    async fn throttled_by_others(&self, lifted: &[&str]) -> Result<BTreeSet<i32>, ItemResponse> {
        let running = self.cluster.reassignments().await.map_err(|error| ItemResponse::from_error(&error))?;
        let names: BTreeSet<&str> = running.keys().map(|id| id.topic.as_str()).collect();
        let names: Vec<&str> = names.into_iter().filter(|name| !lifted.contains(name)).collect();
        let topics = self.topics(&names).await?;
        let is_throttled =
            |topic: &ObservedTopic| throttled_replicas(&topic.config).iter().any(|list| !list.is_empty());
        let throttled = running.iter().filter(|(id, _)| topics.get(&id.topic).is_some_and(is_throttled));
        Ok(throttled.flat_map(|(_, reassignment)| reassignment.replicas.iter().copied()).collect())
    }

    async fn recorded(&self) -> Result<Throttles, ItemResponse> {
        let mut recorded = unless_forbidden(self.cluster.throttles().await)?;
        recorded.topics.extend(self.own.topics.clone());
        // Another run may have set a newer rate.
        for (broker, own) in &self.own.brokers {
            recorded.brokers.entry(*broker).or_insert_with(|| own.clone());
        }
        Ok(recorded)
    }

    async fn topics(&self, names: &[&str]) -> Result<BTreeMap<String, ObservedTopic>, ItemResponse> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        self.cluster.refresh_topics(names).await.map_err(|error| ItemResponse::from_error(&error))
    }

    async fn rates(&self, brokers: &BTreeSet<i32>) -> Result<BTreeMap<i32, Rates>, ItemResponse> {
        self.cluster.rates(brokers).await.map_err(|error| ItemResponse::from_error(&error))
    }

    /// Sets rates, and waits until brokers report them: a stale value would be mistaken for an operator's.
    async fn set_rates(&self, rates: &BTreeMap<i32, Rates>) -> Result<(), ItemResponse> {
        all_done(vec![self.cluster.set_rates(rates).await])?;
        let brokers = rates.keys().copied().collect();
        let mut polling = Polling::every(POLL_INTERVAL).timeout(PROPAGATION_TIMEOUT);
        let is_known = |seen: BTreeMap<i32, Rates>| seen.iter().all(|(broker, seen)| rates[broker] == *seen);
        while !is_known(self.rates(&brokers).await?) && polling.wait().await {}
        Ok(())
    }

    /// Sets the lists of throttled replicas, and waits until brokers report them, as [`Self::set_rates`] does.
    async fn set_lists(&self, lists: &BTreeMap<&str, [BTreeSet<String>; 2]>) -> Result<(), ItemResponse> {
        let joined = |list: &BTreeSet<String>| (!list.is_empty()).then(|| Vec::from_iter(list.clone()).join(","));
        let values: Vec<_> = lists.iter().map(|(topic, lists)| (*topic, lists.each_ref().map(joined))).collect();
        let changes: Vec<(&str, ConfigChanges<'_>)> = values
            .iter()
            .map(|(topic, values)| {
                (*topic, KEPT_CONFIG.into_iter().zip(values.iter().map(Option::as_deref)).collect_map())
            })
            .collect();
        let Some((topic, last)) = changes.last() else { return Ok(()) };
        all_done(self.cluster.alter_configs(&changes).await)?;
        self.cluster.wait_until_altered(topic, last, PROPAGATION_TIMEOUT).await;
        Ok(())
    }
}

/// The leader list and the follower list of throttled replicas, with entries of the form `partition:broker`.
fn replicas_to_throttle(change: &Reassign) -> [BTreeSet<String>; 2] {
    let named = |partition: &ReassignedPartition, broker: i32| format!("{}:{broker}", partition.partition);
    let copying = || change.partitions.iter().filter(|partition| partition.copies().next().is_some());
    let sending = copying().flat_map(|partition| partition.before.iter().map(move |broker| named(partition, *broker)));
    let receiving = copying().flat_map(|partition| partition.copies().map(move |broker| named(partition, broker)));
    [sending.collect(), receiving.collect()]
}

/// Ignores authorization errors. A principal without access to the ownership topic can still throttle; only recovery
/// after a kill is lost.
fn unless_forbidden<T: Default>(result: Result<T, Error>) -> Result<T, ItemResponse> {
    match result {
        Err(Error::Cluster { reason: Reason::Authorization(_), .. }) => Ok(T::default()),
        result => result.map_err(|error| ItemResponse::from_error(&error)),
    }
}
