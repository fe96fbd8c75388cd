//! Combines the metrics of a service's instances into figures for the service and for each of its stages.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use serde::Serialize;
use topology::internal::ir::{Service, StageId, Topology};

use super::{Counter, Counts, Exposition, Instance, Period};
use crate::units::float;

/// The figures of a service. A rate is per second, and `None` if no instance has one.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Summary {
    /// Whether some instance is missing from the figures, which are then lower bounds.
    pub(crate) is_partial: bool,
    /// Records completed from the declared input topics; `None` for a producer.
    pub(crate) input_rate: Option<f64>,
    /// Records written to the declared output topics; `None` if there are no such topics.
    pub(crate) output_rate: Option<f64>,
    /// Failed attempts, or the produce errors of a producer.
    pub(crate) error_rate: Option<f64>,
    pub(crate) latency_p50_seconds: Option<f64>,
    pub(crate) latency_p99_seconds: Option<f64>,
    /// The stages of a processor, in the order of its flow.
    pub(crate) stages: Vec<StageSummary>,
    /// The rate of every counter.
    #[serde(skip)]
    pub(crate) rates: Counts,
    /// The total of every counter since each instance started.
    #[serde(skip)]
    pub(crate) totals: Counts,
}

/// The figures of a stage. Each is `None` if it does not apply to the stage, or is unknown.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct StageSummary {
    pub(crate) stage: String,
    pub(crate) operation: &'static str,
    pub(crate) rate: Option<f64>,
    /// The lowest watermark of any partition, in seconds since 1970.
    pub(crate) watermark_seconds: Option<f64>,
    pub(crate) watermark_delay_seconds: Option<f64>,
    pub(crate) late_rate: Option<f64>,
    /// The number of late records since each instance started.
    pub(crate) late_records: Option<f64>,
    pub(crate) keys: Option<f64>,
}

impl StageSummary {
    pub(crate) fn watermark_ms(&self) -> Option<u64> {
        std::time::Duration::try_from_secs_f64(self.watermark_seconds?).ok()?.as_millis().try_into().ok()
    }
}

impl Summary {
    pub(crate) fn of(topology: &Topology, service: &Service, instances: &[Instance], period: Period) -> Self {
        let measured: Vec<Counts> = instances.iter().filter_map(|instance| instance.rates(period)).collect();
        let (mut rates, mut totals) = (Counts::default(), Counts::default());
        for one in &measured {
            rates.add(one, 1.0);
        }
        for metrics in instances.iter().filter_map(Instance::metrics) {
            totals.add(&metrics.counts, 1.0);
        }
        let has_rates = !measured.is_empty();
        let (reads, writes) = topics(topology, service);
        let rate = |counter, topics: &[&str]| {
            (has_rates && !topics.is_empty()).then(|| rates.sum(counter, |topic| topics.contains(&topic)))
        };
        let errors = if service.reading().is_some() { Counter::Failed } else { Counter::ProduceErrors };
        let changelogs = changelogs(topology, service);
        let flow = service.processor().into_iter().flat_map(|processor| processor.flow.iter().enumerate());
        let stages = flow.map(|(index, stage)| {
            let name = stage.name.as_str();
            let of = |counts: &Counts, counter| counts.has(counter, name).then(|| counts.sum(counter, |it| it == name));
            let watermark = watermark(instances, name);
            StageSummary {
                stage: name.to_owned(),
                operation: stage.operation.word(),
                rate: of(&rates, Counter::StageRecords),
                watermark_seconds: watermark.map(|(_, watermark)| watermark),
                watermark_delay_seconds: watermark.map(|(now, watermark)| (now - watermark).max(0.0)),
                late_rate: of(&rates, Counter::Late),
                late_records: of(&totals, Counter::Late),
                keys: keys(instances, |changelog| changelogs.get(changelog) == Some(&StageId(index))),
            }
        });
        Self {
            is_partial: measured.len() < instances.len(),
            input_rate: rate(Counter::Consumed, &reads),
            output_rate: rate(Counter::Produced, &writes),
            error_rate: has_rates.then(|| rates.sum(errors, |_| true)),
            latency_p50_seconds: rates.latency(0.5),
            latency_p99_seconds: rates.latency(0.99),
            stages: stages.collect(),
            rates,
            totals,
        }
    }
}

/// The names of the declared topics that a service reads, and of those that it writes.
pub(crate) fn topics<'t>(topology: &'t Topology, service: &Service) -> (Vec<&'t str>, Vec<&'t str>) {
    let distinct = |mut names: Vec<&'t str>| {
        names.sort_unstable();
        names.dedup();
        names
    };
    let reads = service.reads().map(|id| topology[id.value].name.as_str());
    let writes = service.writes().map(|id| topology[id.value].name.as_str());
    (distinct(reads.collect()), distinct(writes.collect()))
}

/// The stage of each changelog topic of a processor.
fn changelogs(topology: &Topology, service: &Service) -> BTreeMap<String, StageId> {
    let topics = topology.flow_topics(service).into_iter().filter(|topic| topic.role.is_changelog());
    topics.map(|topic| (topic.name.to_string(), topic.role.stage())).collect_map()
}

/// Returns the scrape time and the value of a stage's lowest watermark, both in seconds since 1970.
fn watermark(instances: &[Instance], stage: &str) -> Option<(f64, f64)> {
    let lowest = |instance: &Instance| {
        let Exposition { watermarks, .. } = instance.metrics()?;
        let own = watermarks.iter().filter(|((name, _), _)| name == stage).map(|(_, watermark)| *watermark);
        Some((float(instance.responded_at()?) / 1000.0, own.reduce(f64::min)?))
    };
    instances.iter().filter_map(lowest).min_by(|one, other| one.1.total_cmp(&other.1))
}

/// The keys in the selected changelogs. A partition counts once, even if two instances hold it during a rebalance.
fn keys(instances: &[Instance], is_selected: impl Fn(&str) -> bool) -> Option<f64> {
    let all = instances.iter().filter_map(Instance::metrics).flat_map(|metrics| &metrics.keys);
    let partitions: BTreeMap<_, _> = all.filter(|((changelog, _), _)| is_selected(changelog)).collect_map();
    partitions.into_values().copied().reduce(|sum, keys| sum + keys)
}
