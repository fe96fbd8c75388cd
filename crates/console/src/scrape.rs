//! The metrics of service instances, and their history for the charts.
//!
//! An instance that does not respond is never counted as zero. Pages show the sum of the others as a lower bound, and
//! the history has a gap. This module sends no requests; it receives the results of `System::scrape`.
//!
//! * `exposition`: parses `/metrics`.
//! * `instance`: the rates of one instance.
//! * `summary`: the figures of a service and its stages.

mod exposition;
mod instance;
mod summary;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use monitoring::InstanceScrape;
use schema::internal::CollectMap as _;
use topology::internal::ir::Topology;

pub(crate) use self::exposition::{Counter, Counts, Exposition};
pub(crate) use self::instance::{Instance, Period};
pub(crate) use self::summary::{StageSummary, Summary, topics};
use crate::events::{Event, EventKind, Events};
use crate::series::{Key, Metric, Store};

/// The instances of every service, as of the last scrape.
#[derive(Debug, Default)]
pub(crate) struct Instances(BTreeMap<String, Vec<Instance>>);

impl Instances {
    /// The instances of a service, sorted by name.
    pub(crate) fn of(&self, service: &str) -> &[Instance] {
        self.0.get(service).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Applies one round of scrapes, and drops the instances that are not in it.
    pub(crate) fn update(&mut self, mut scrapes: Vec<InstanceScrape>, events: &mut Events) {
        let previous = std::mem::take(&mut self.0).into_iter();
        let mut known: BTreeMap<(String, String), Instance> = previous
            .flat_map(|(service, all)| all.into_iter().map(move |one| ((service.clone(), one.name.clone()), one)))
            .collect_map();
        scrapes.sort_by(|one, other| one.instance.cmp(&other.instance));
        for scrape in scrapes {
            let (key, at_ms) = ((scrape.service.clone(), scrape.instance.clone()), scrape.at_ms);
            let mut instance = known.remove(&key).unwrap_or_else(|| Instance::new(key.1.clone()));
            let (service, name) = key;
            // Restarts under `topology up` are skipped here: its process state gives their exact time.
            if instance.update(scrape) && instance.started_at.is_none() {
                let text = format!("{service} restarted at {name}");
                events.add(Event { at_ms, kind: EventKind::Restart, subject: service.clone(), text });
            }
            self.0.entry(service).or_default().push(instance);
        }
    }

    /// Adds the figures of the last scrape to the history.
    pub(crate) fn record(&self, topology: &Topology, series: &mut Store, at_ms: u64) {
        for service in &topology.services {
            let name = service.name.as_str();
            let summary = Summary::of(topology, service, self.of(name), Period::LastScrape);
            let mut samples = vec![
                (Key::new(Metric::InputRate, name), summary.input_rate),
                (Key::new(Metric::OutputRate, name), summary.output_rate),
                (Key::new(Metric::ErrorRate, name), summary.error_rate),
                (Key::new(Metric::LatencyP50, name), summary.latency_p50_seconds),
                (Key::new(Metric::LatencyP99, name), summary.latency_p99_seconds),
            ];
            for stage in &summary.stages {
                let values = [
                    (Metric::StageRate, stage.rate),
                    (Metric::WatermarkDelay, stage.watermark_delay_seconds),
                    (Metric::LateRate, stage.late_rate),
                    (Metric::StateKeys, stage.keys),
                ];
                samples.extend(values.map(|(metric, value)| (Key::stage(metric, name, &stage.stage), value)));
            }
            for (key, value) in samples {
                match value.filter(|_| !summary.is_partial) {
                    Some(value) => series.record(key, at_ms, value),
                    None => series.interrupt(&key),
                }
            }
        }
    }
}
