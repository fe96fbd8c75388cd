//! What a system costs a month, by provider.
//!
//! A topology and its `traffic` come to a [`Load`]; a load and [`Prices`] come to an [`Estimate`] for each [`Provider`]. Every
//! line of it is a quantity times a price that has a date and a source, so an estimate explains itself. What nobody publishes
//! is not guessed: the line has no upper bound then, and neither has the sum.
//!
//! In reading order:
//! * [`load`]: what the system has to carry; [`change`]: the same with one thing changed.
//! * [`price`]: what providers ask.
//! * [`bill`]: quantities times prices.
//! * [`brokers`]: how many brokers a load needs, and why.
//! * [`provider`]: what each asks money for; `services`: what services run on.
//!
//! It does not know what was measured, nor discounts, taxes and support plans.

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

/// What a system costs a month at one provider.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// The provider.
    pub provider: Provider,
    /// The region whose prices were taken.
    pub region: String,
    /// What it runs on, in a few words such as `6 × m7g.large`.
    pub runs_on: String,
    /// The brokers, where their number is a matter of the load.
    pub brokers: Option<Brokers>,
    /// The bill.
    pub lines: Vec<Line>,
    /// What whoever chooses should know.
    pub remarks: Vec<&'static str>,
}

/// The estimate of a load at a provider; none where there are no prices of it in the region. Without a region it is that of
/// the published prices.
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
    /// All of it.
    pub fn total(&self) -> Amount {
        self.lines.iter().map(Line::amount).sum()
    }

    /// What one part of it comes to.
    pub fn part(&self, part: Part) -> Amount {
        self.lines.iter().filter(|line| line.part == part).map(Line::amount).sum()
    }

    /// How many dollars more another estimate of the same provider comes to; none where what differs has no price.
    pub fn difference(&self, other: &Self) -> Option<f64> {
        let without_price = |estimate: &Self| {
            let lines = estimate.lines.iter().filter(|line| line.price.is_none());
            lines.map(Line::quantity).sum::<f64>()
        };
        let is_priced = (without_price(self) - without_price(other)).abs() < 0.01;
        is_priced.then(|| other.total().least - self.total().least)
    }

    /// What each topic of the load comes to, as far as prices are known. What services run on belongs to none.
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

    /// What the topics of each owner come to, as far as prices are known; `None` stands for those of nobody.
    pub fn by_owner<'a>(&self, load: &'a Load) -> BTreeMap<Option<&'a str>, f64> {
        let mut owners = BTreeMap::new();
        let costs = load.topics.iter().zip(self.by_topic(load));
        for (topic, cost) in costs.filter(|(topic, cost)| !topic.is_internal || *cost > 0.0) {
            *owners.entry(topic.owner.as_deref()).or_default() += cost;
        }
        owners
    }

    /// When the oldest of its prices was published.
    pub fn oldest_price(&self) -> Option<&str> {
        self.lines.iter().filter_map(|line| line.price.as_ref()).map(|price| price.date.as_str()).min()
    }
}
