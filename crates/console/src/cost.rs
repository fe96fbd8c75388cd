//! Estimates the cost of a manifest with other traffic or retention.
//!
//! A [`Scenario`] edits a copy of the manifest, so its figures are those that `topology cost` prints after the same edit.
//! This module is pure.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use topology::cost::{self, Estimate, Load, Part, Prices, Provider};
use topology::internal::ir::Topology;
use topology::source::Spanned;

/// The cost categories with their titles, in display order.
pub(crate) const PARTS: [(Part, &str); 4] = [
    (Part::Compute, "Compute"),
    (Part::Storage, "Storage"),
    (Part::LoadBalancer, "Load balancer"),
    (Part::Network, "Network"),
];

const MS_PER_DAY: f64 = 86_400_000.0;

/// The form of the cost page, as the user typed it. An empty field leaves the manifest as it is.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ScenarioForm {
    pub(crate) traffic: String,
    pub(crate) retention: String,
    pub(crate) internet: String,
    pub(crate) region: String,
}

/// The changes to the manifest whose cost is estimated.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Scenario {
    /// The multiplier for each topic's `traffic.rate`.
    pub(crate) traffic: Option<f64>,
    /// The retention of every declared topic that deletes records.
    pub(crate) retention_days: Option<f64>,
    /// Internet egress per month.
    pub(crate) internet_gb: Option<f64>,
    /// The pricing region. Default: the region for which each provider publishes its prices.
    pub(crate) region: Option<String>,
}

/// The estimates of a scenario.
#[derive(Clone, Debug)]
pub(crate) struct CostReport {
    pub(crate) scenario: Scenario,
    pub(crate) load: Load,
    /// One estimate for each provider that has prices in the region.
    pub(crate) estimates: Vec<Estimate>,
    /// The estimates of the same providers for the unchanged manifest, if the scenario changes the load.
    pub(crate) baseline: Option<Vec<Estimate>>,
}

impl ScenarioForm {
    /// Validates the fields. The error names the first invalid field.
    pub(crate) fn parse(&self, prices: &Prices) -> Result<Scenario, String> {
        let region = Some(self.region.trim()).filter(|region| !region.is_empty());
        if let Some(region) = region.filter(|region| prices.regions().all(|known| known != *region)) {
            return Err(format!("there are no prices for region `{region}`"));
        }
        Ok(Scenario {
            traffic: number("traffic", &self.traffic, 0.001..=1e6)?,
            retention_days: number("retention", &self.retention, 0.001..=36_500.0)?,
            internet_gb: number("internet", &self.internet, 0.0..=1e9)?,
            region: region.map(str::to_owned),
        })
    }
}

fn number(field: &str, text: &str, range: RangeInclusive<f64>) -> Result<Option<f64>, String> {
    match text.trim().parse() {
        Ok(number) if range.contains(&number) => Ok(Some(number)),
        _ if text.trim().is_empty() => Ok(None),
        _ => Err(format!("{field} must be a number from {} to {}, not `{text}`", range.start(), range.end())),
    }
}

impl Scenario {
    /// Estimates every provider; `None` if no topic has traffic.
    pub(crate) fn estimate(self, topology: &Topology, prices: &Prices) -> Option<CostReport> {
        let declared = Some(topology.cost_load()).filter(|load| !load.is_idle())?;
        let estimates = |load: &Load| -> Vec<Estimate> {
            let estimate = |provider| cost::estimate(provider, load, prices, self.region.as_deref());
            Provider::ALL.into_iter().filter_map(estimate).collect()
        };
        let (load, baseline) = if self.traffic.or(self.retention_days).or(self.internet_gb).is_some() {
            (self.load(topology.clone()), Some(estimates(&declared)))
        } else {
            (declared, None)
        };
        Some(CostReport { estimates: estimates(&load), baseline, load, scenario: self })
    }

    fn load(&self, mut topology: Topology) -> Load {
        for topic in &mut topology.topics {
            if let Some((traffic, factor)) = topic.traffic.as_mut().zip(self.traffic) {
                traffic.rate *= factor;
            }
            // The estimate ignores the retention of a topic that is only compacted.
            if let Some(days) = self.retention_days {
                let value = format!("{:.0}", days * MS_PER_DAY);
                topic.config.insert("retention.ms".to_owned(), Spanned { value, location: topic.declared });
            }
        }
        Load { internet: self.internet_gb.unwrap_or_default(), ..topology.cost_load() }
    }
}
