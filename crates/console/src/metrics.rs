//! Exposes the console's view of the cluster as Prometheus metrics.
//!
//! Metrics that kminion also exports have kminion's names. `prometheus-client` encodes them as `OpenMetrics` text, which
//! scrapers of the older Prometheus format read too.

mod groups;
mod connectors;

use std::fmt::{self, Display};
use std::sync::Arc;

use launch::state::{Phase, ProcessRecord};
use monitoring::Sample;
use monitoring::connectors::ConnectorSummary;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeGaugeValue, NoLabelSet, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use provision::lag::LagReport;
use provision::observed::{Broker, BrokerLiveness, Folder, Partition};
use provision::{ClusterLiveness, Layout};

use crate::freshness::{Measurement, Source};
use crate::internal::system::Comparison;
use crate::poller::{PolledState, Replication, SharedLayout};

/// Selects the low or high watermark of a partition.
type WaterMark = fn(&Partition) -> Option<i64>;

const WATER_MARKS: [(&str, &str, WaterMark); 2] = [
    ("low", "Log start offset of the partition.", |partition| partition.first),
    ("high", "High watermark (end offset) of the partition.", |partition| partition.end),
];

type Labels = Vec<(&'static str, String)>;

/// The data of one scrape. An unknown value is omitted, and sets `kminion_exporter_up` to 0.
#[derive(Debug)]
pub(crate) struct Metrics {
    layout: SharedLayout,
    sample: Arc<Sample>,
    comparison: Option<Arc<Comparison>>,
    liveness: ClusterLiveness,
    measurements: Vec<Measurement>,
    report: Arc<LagReport>,
    /// Whether Kafka Connect responds; `None` if the manifest has no connectors.
    is_connect_up: Option<bool>,
    connectors: Arc<[ConnectorSummary]>,
}

impl Metrics {
    pub(crate) fn of(polled: &PolledState) -> Self {
        let (sample, comparison) = (Arc::clone(&polled.sample), polled.comparison.clone().ok());
        let sources = [Source::Liveness, Source::Comparison, Source::Layout, Source::Groups];
        let sources = sources.into_iter().chain(polled.has_connectors().then_some(Source::Connectors));
        let (layout, measurements) =
            (Arc::clone(&polled.layout), sources.map(|source| polled.freshness.of(source)).collect());
        Self {
            layout,
            measurements,
            sample,
            comparison,
            liveness: polled.liveness.clone(),
            report: Arc::clone(&polled.report),
            is_connect_up: polled.has_connectors().then_some(polled.connectors.is_ok()),
            connectors: polled.connectors.clone().unwrap_or_default(),
        }
    }

    /// Encodes the metrics and passes them to `send` in chunks of a few kilobytes. Stops if `send` returns an error.
    pub(crate) fn write(self, send: impl FnMut(&str) -> fmt::Result) -> fmt::Result {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self));
        text::encode(&mut Chunks(send), &registry)
    }

    fn is_complete(&self) -> bool {
        let is_told = |layout: &Layout| {
            layout.brokers.iter().all(|broker| broker.problem.is_none())
                && layout.partitions().all(|partition| partition.first.is_some() && partition.end.is_some())
        };
        self.measurements.iter().all(|measurement| measurement.is_current())
            && self.layout.as_ref().as_ref().is_ok_and(is_told)
            && self.sample.groups.as_ref().is_ok_and(|groups| groups.iter().all(|group| group.problem.is_none()))
            && self.comparison.as_ref().is_some_and(|comparison| comparison.registry_problem.is_none())
    }
}

impl Collector for Metrics {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut families = Families(encoder);
        let version = labels(&[("version", &env!("CARGO_PKG_VERSION"))]);
        families.gauge(
            "kminion_exporter_up",
            "1 if the cluster, its consumer groups and the registry were all read completely and recently.",
            [(version, u32::from(self.is_complete()))],
        )?;
        freshness(&mut families, &self.measurements)?;
        let responds =
            |broker: &BrokerLiveness| (labels(&[("broker_id", &broker.id)]), u32::from(broker.problem.is_none()));
        families.gauge(
            "topology_broker_up",
            "1 if the broker responds. Every broker that has replicas is listed.",
            self.liveness.brokers.iter().map(responds),
        )?;
        if let Ok(layout) = &*self.layout {
            brokers(&mut families, layout)?;
            topics(&mut families, layout, self.comparison.as_deref(), &self.report)?;
        }
        if let Ok(groups) = &self.sample.groups {
            groups::encode(&mut families, groups, &self.report)?;
        }
        if let Some(comparison) = &self.comparison {
            compared(&mut families, comparison)?;
        }
        connectors::encode(&mut families, self.is_connect_up, &self.connectors)?;
        processes(&mut families, &self.sample)
    }
}

fn freshness(families: &mut Families<'_>, measurements: &[Measurement]) -> fmt::Result {
    let by_source = |measurement: &Measurement| labels(&[("source", &measurement.source.as_str())]);
    let ages = measurements.iter().filter_map(|found| Some((by_source(found), found.age_ms? / 1000)));
    families.gauge(
        "topology_poll_age_seconds",
        "Time since the start of the last completed poll, in seconds.",
        ages,
    )?;
    let stale = measurements.iter().map(|found| (by_source(found), u32::from(!found.is_current())));
    families.gauge("topology_poll_stale", "1 if the data of the poll is stale, or missing because it failed.", stale)
}

fn compared(families: &mut Families<'_>, comparison: &Comparison) -> fmt::Result {
    let steps = [(Labels::new(), comparison.plan.steps.len())];
    families.gauge("topology_manifest_differences", "Number of changes that `topology apply` would make.", steps)?;
    let responds = comparison.observed.registry.is_some();
    let is_configured = responds || comparison.registry_problem.is_some();
    let registry = is_configured.then(|| (Labels::new(), u32::from(responds)));
    families.gauge("topology_registry_up", "1 if the schema registry responds.", registry)
}

fn brokers(families: &mut Families<'_>, layout: &Layout) -> fmt::Result {
    let controller = layout.brokers.iter().find(|broker| broker.is_controller);
    let cluster = labels(&[
        ("broker_count", &layout.brokers.len()),
        ("cluster_id", &layout.cluster_id),
        ("cluster_version", &layout.brokers.iter().find_map(|broker| broker.release.as_deref()).unwrap_or_default()),
        ("controller_id", &controller.map_or(-1, |broker| broker.id)),
    ]);
    families.gauge("kminion_kafka_cluster_info", "Cluster metadata, as labels.", [(cluster, 1)])?;
    let place = |Broker { id, host, port, rack, .. }: &Broker| {
        let rack = rack.as_deref().unwrap_or_default();
        labels(&[("address", host), ("broker_id", id), ("port", port), ("rack_id", &rack)])
    };
    let known = layout
        .brokers
        .iter()
        .map(|broker| ([place(broker), labels(&[("is_controller", &broker.is_controller)])].concat(), 1));
    families.gauge("kminion_kafka_broker_info", "Metadata of a live broker, as labels.", known)?;
    let answering = layout.brokers.iter().filter(|broker| broker.problem.is_none());
    let sizes = answering.map(|broker| (place(broker), broker.folders.iter().map(|folder| folder.bytes).sum::<u64>()));
    families.gauge(
        "kminion_kafka_broker_log_dir_size_total_bytes",
        "Size of all partitions on the broker, in bytes.",
        sizes,
    )?;
    let folders = layout.brokers.iter().flat_map(|broker| broker.folders.iter().map(move |folder| (broker.id, folder)));
    let free = folders.filter_map(|(broker, Folder { path, free_bytes, .. })| {
        Some((labels(&[("broker_id", &broker), ("path", path)]), (*free_bytes)?))
    });
    families.gauge("topology_broker_free_bytes", "Free disk space of the log directory, in bytes.", free)
}

fn topics(
    families: &mut Families<'_>,
    layout: &Layout,
    comparison: Option<&Comparison>,
    report: &LagReport,
) -> fmt::Result {
    let observed = comparison.map(|comparison| &comparison.observed.topics);
    let declared_policy = |name: &str| {
        let topic = observed.and_then(|topics| topics.get(name))?;
        topic.config.get("cleanup.policy").or_else(|| topic.defaults.get("cleanup.policy")).map(String::as_str)
    };
    let policy = |name: &str| declared_policy(name).or_else(|| report.topics.get(name)?.cleanup_policy.as_deref());
    let by_topic = |name: &str| labels(&[("topic_name", &name)]);
    let known = layout.topics.iter().map(|(name, partitions)| {
        let replicas = partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or_default();
        let labels = labels(&[
            ("cleanup_policy", &policy(name).unwrap_or_default()),
            ("partition_count", &partitions.len()),
            ("replication_factor", &replicas),
            ("topic_name", name),
        ]);
        (labels, 1)
    });
    families.gauge("kminion_kafka_topic_info", "Topic metadata, as labels.", known)?;
    let sizes = layout
        .topics
        .iter()
        .map(|(name, partitions)| (by_topic(name), partitions.iter().map(|partition| partition.bytes).sum::<u64>()));
    let help = "Size of the topic including all replicas, in bytes.";
    families.gauge("kminion_kafka_topic_log_dir_size_total_bytes", help, sizes)?;
    water_marks(families, layout)?;
    let Replication { offline, under_replicated } = Replication::of(layout.partitions());
    let leaderless = [(Labels::new(), offline)];
    families.gauge("topology_partitions_leaderless", "Number of offline partitions (without a leader).", leaderless)?;
    let lacking = [(Labels::new(), under_replicated)];
    families.gauge(
        "topology_partitions_under_replicated",
        "Number of partitions with a replica outside the ISR.",
        lacking,
    )
}

fn water_marks(families: &mut Families<'_>, layout: &Layout) -> fmt::Result {
    for (mark, help, offset) in WATER_MARKS {
        let each =
            layout.topics.iter().flat_map(|(name, partitions)| partitions.iter().map(move |found| (name, found)));
        let each = each.filter_map(|(name, partition)| {
            Some((labels(&[("partition_id", &partition.number), ("topic_name", name)]), offset(partition)?))
        });
        families.gauge(&format!("kminion_kafka_topic_partition_{mark}_water_mark"), help, each)?;
        let sums = layout.topics.iter().filter_map(|(name, partitions)| {
            Some((labels(&[("topic_name", name)]), partitions.iter().map(offset).sum::<Option<i64>>()?))
        });
        let help = "Sum of this watermark over the partitions of the topic.";
        families.gauge(&format!("kminion_kafka_topic_{mark}_water_mark_sum"), help, sums)?;
    }
    Ok(())
}

fn processes(families: &mut Families<'_>, sample: &Sample) -> fmt::Result {
    let by_name = |name: &str| labels(&[("process", &name)]);
    let records = || {
        let processes = sample.processes.iter().flat_map(|status| &status.processes);
        processes.map(|process| &process.record)
    };
    let is_well = |record: &ProcessRecord| record.phase == Phase::Ready || record.has_finished();
    let ready = records().map(|record| (by_name(&record.name), u32::from(is_well(record))));
    families.gauge("topology_process_ready", "Whether a process of `topology up` is ready, or has finished.", ready)?;
    let restarts = records().map(|record| (by_name(&record.name), record.restarts.into()));
    families.counter("topology_process_restarts", "Number of automatic restarts after the process exited.", restarts)
}

/// Encodes metric families from their samples.
struct Families<'a>(DescriptorEncoder<'a>);

impl Families<'_> {
    fn gauge(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels, impl EncodeGaugeValue)>,
    ) -> fmt::Result {
        let mut family = self.0.encode_descriptor(name, help, None, MetricType::Gauge)?;
        samples.into_iter().try_for_each(|(labels, value)| family.encode_family(&labels)?.encode_gauge(&value))
    }

    fn counter(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (Labels, u64)>) -> fmt::Result {
        let mut family = self.0.encode_descriptor(name, help, None, MetricType::Counter)?;
        samples.into_iter().try_for_each(|(labels, value)| {
            family.encode_family(&labels)?.encode_counter::<NoLabelSet, _, u64>(&value, None)
        })
    }
}

/// Passes on each chunk that the encoder flushes.
struct Chunks<F>(F);

impl<F: FnMut(&str) -> fmt::Result> fmt::Write for Chunks<F> {
    fn write_str(&mut self, chunk: &str) -> fmt::Result {
        (self.0)(chunk)
    }
}

fn labels(labels: &[(&'static str, &dyn Display)]) -> Labels {
    labels.iter().map(|(name, value)| (*name, value.to_string())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Example;

    impl Collector for Example {
        fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
            let mut families = Families(encoder);
            families.gauge("up", "Up.", [(Labels::new(), 1)])?;
            families.counter("restarts", "Restarts.", [(labels(&[("name", &"a\"} 1\n\\"), ("id", &0)]), 2)])
        }
    }

    #[test]
    fn label_values_are_escaped_and_counters_end_in_total() {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(Example));
        let mut encoded = String::new();
        text::encode(&mut encoded, &registry).unwrap();
        let expected = r#"# HELP up Up.
# TYPE up gauge
up 1
# HELP restarts Restarts.
# TYPE restarts counter
restarts_total{name="a\"} 1\n\\",id="0"} 2
# EOF
"#;
        assert_eq!(encoded, expected);
    }
}
