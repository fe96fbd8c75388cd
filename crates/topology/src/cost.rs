//! Estimates the monthly cost of a system for each provider.
//!
//! A topology and its `traffic` give a [`Load`]. A load and [`Prices`] give an [`Estimate`] for each [`Provider`].
//! Every line of an estimate is a quantity times a price with a date and a source. An unpublished price is not guessed:
//! its line and the total have no upper bound.
//!
//! In reading order:
//! * [`load`]: throughput and storage; [`change`]: what-if variations of a load.
//! * [`price`]: the prices of providers.
//! * [`bill`]: quantities times prices.
//! * [`brokers`]: cluster sizing.
//! * [`provider`]: the billing model of each provider; `services`: the cost of running the services.
//!
//! This module takes no measurements, and ignores discounts, taxes and support plans.

pub mod bill;
pub mod brokers;
pub mod change;
pub mod load;
pub mod price;
pub mod provider;
mod services;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use bill::{Amount, Line, Part};
pub use brokers::{Bottleneck, Brokers, Limit};
pub use change::Change;
pub use load::{Load, TopicLoad};
pub use price::Prices;
pub use provider::Provider;

use bill::{Bill, Quantity, Share};

/// The hours of a month, as providers count them.
const HOURS: Quantity = (730.0, "hours");

/// The monthly cost of a system at one provider.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// The provider.
    pub provider: Provider,
    /// The region whose prices were used.
    pub region: String,
    /// A short description of the cluster, such as `6 × m7g.large`.
    pub runs_on: String,
    /// The brokers, if their number depends on the load.
    pub brokers: Option<Brokers>,
    /// The bill.
    pub lines: Vec<Line>,
    /// Caveats about the provider or the estimate.
    pub remarks: Vec<&'static str>,
}

/// Estimates the cost of a load at a provider; `None` if the provider has no prices in the region. Without `region`,
/// the region of the provider's published prices is used.
pub fn estimate(provider: Provider, load: &Load, prices: &Prices, region: Option<&str>) -> Option<Estimate> {
    let region = region.unwrap_or(provider.default_region());
    if !provider.is_in(region, prices) {
        return None;
    }
    let mut bill = Bill::new(prices, region);
    let shape = provider.charge(load, &mut bill);
    Some(Estimate {
        provider,
        region: region.to_owned(),
        runs_on: shape.runs_on,
        brokers: shape.brokers,
        lines: bill.lines,
        remarks: shape.remarks,
    })
}

impl Estimate {
    /// The total cost.
    pub fn total(&self) -> Amount {
        self.lines.iter().map(Line::amount).sum()
    }

    /// The cost of one category.
    pub fn part(&self, part: Part) -> Amount {
        self.lines.iter().filter(|line| line.part == part).map(Line::amount).sum()
    }

    /// The cost of `other` minus the cost of this estimate, in dollars, for two estimates of one provider; `None` if
    /// they differ in a quantity that has no price.
    pub fn difference(&self, other: &Self) -> Option<f64> {
        let without_price = |estimate: &Self| {
            let lines = estimate.lines.iter().filter(|line| line.price.is_none());
            lines.map(Line::quantity).sum::<f64>()
        };
        let is_priced = (without_price(self) - without_price(other)).abs() < 0.01;
        is_priced.then(|| other.total().least - self.total().least)
    }

    /// The cost of each topic of the load, as far as prices are known. The cost of running services is not attributed
    /// to topics.
    pub fn by_topic(&self, load: &Load) -> Vec<f64> {
        let mut costs = vec![0.0; load.topics.len()];
        for line in self.lines.iter().filter(|line| line.share != Share::Services) {
            let all: f64 = load.topics.iter().map(|topic| line.share.of(topic)).sum();
            if all <= 0.0 {
                continue;
            }
            for (cost, topic) in costs.iter_mut().zip(&load.topics) {
                *cost += line.amount().least * line.share.of(topic) / all;
            }
        }
        costs
    }

    /// The cost of each owner's topics, as far as prices are known. Topics without an owner are under the key `None`.
    pub fn by_owner<'a>(&self, load: &'a Load) -> BTreeMap<Option<&'a str>, f64> {
        let mut owners = BTreeMap::new();
        let costs = load.topics.iter().zip(self.by_topic(load));
        for (topic, cost) in costs.filter(|(topic, cost)| !topic.is_internal || *cost > 0.0) {
            *owners.entry(topic.owner.as_deref()).or_default() += cost;
        }
        owners
    }

    /// The publication date of the oldest price in the estimate.
    pub fn oldest_price(&self) -> Option<&str> {
        self.lines.iter().filter_map(|line| line.price.as_ref()).map(|price| price.date.as_str()).min()
    }
}
