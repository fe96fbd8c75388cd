//! Names the metrics of a service, and passes their current values to `prometheus-client` for `/metrics`.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeGaugeValue, EncodeLabelSet, GaugeValueEncoder};
use prometheus_client::encoding::{NoLabelSet, prometheus_text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;

use super::{BUCKET_BOUNDS_MICROS, Metrics, Series};
use crate::schema::prefix;
use crate::service::drops::DropReason;

impl Metrics {
    /// The response body of `/metrics`, in the Prometheus text format.
    pub(crate) fn text(self: &Arc<Self>) -> String {
        let (mut registry, mut text) = (Registry::default(), String::new());
        registry.register_collector(Box::new(Arc::clone(self)));
        // Writing to a String cannot fail.
        prometheus_text::encode(&mut text, &registry).ok();
        text
    }

    fn encode_topics(&self, out: &mut Families<'_>) -> fmt::Result {
        let (consumed, produced) = (("topic", &self.consumed), ("topic", &self.produced));
        let help = "Records processed, including skipped records.";
        out.counters("topology_records_consumed_total", help, consumed, |topic| &topic.consumed)?;
        let help = "Failed processing attempts, including poison records and failed output writes.";
        out.counters("topology_records_failed_total", help, consumed, |topic| &topic.failed)?;
        let help = "Processing attempts after the first.";
        out.counters("topology_records_retried_total", help, consumed, |topic| &topic.retried)?;
        let help = "Records skipped by `on_error: then: skip`.";
        out.counters("topology_records_skipped_total", help, consumed, |topic| &topic.skipped)?;
        let help = "Records of undeclared types, ignored by `unknown_types: ignore`.";
        out.counters("topology_records_ignored_total", help, consumed, |topic| &topic.ignored)?;
        let help = "Records sent to a retry topic.";
        out.counters("topology_records_postponed_total", help, consumed, |topic| &topic.postponed)?;
        let help = "Records written to the dead-letter queue (DLQ).";
        out.counters("topology_records_dead_total", help, consumed, |topic| &topic.dead)?;
        let help = "Offsets that were deleted before the service read them.";
        out.counters("topology_records_lost_total", help, consumed, |topic| &topic.lost)?;
        let help = "Records acknowledged by all in-sync replicas.";
        out.counters("topology_records_produced_total", help, produced, |topic| &topic.delivered)?;
        let help = "Produce errors: records that Kafka rejected or did not acknowledge.";
        out.counters("topology_records_unproduced_total", help, produced, |topic| &topic.failed)
    }

    fn encode_latency(&self, out: &mut Families<'_>) -> fmt::Result {
        let help = "Duration of one attempt to process a record.";
        let mut family = out.0.encode_descriptor("topology_handler_seconds", help, None, MetricType::Histogram)?;
        let seconds = |micros| Duration::from_micros(micros).as_secs_f64();
        self.consumed.all().into_iter().try_for_each(|(topic, series)| {
            let bounds = BUCKET_BOUNDS_MICROS.map(seconds).into_iter().chain([f64::INFINITY]);
            let buckets: Vec<_> = bounds.zip(series.handler.buckets.iter().map(|count| count.load(Relaxed))).collect();
            let (sum, count) = (series.handler.sum_micros.load(Relaxed), buckets.iter().map(|(_, count)| count).sum());
            family.encode_family(&[("topic", topic)])?.encode_histogram::<NoLabelSet>(
                seconds(sum),
                count,
                &buckets,
                None,
            )
        })
    }

    fn encode_lag(&self, out: &mut Families<'_>) -> fmt::Result {
        let lags = self.lag.all();
        let lags = lags.iter().map(|(key, lag)| (partition_labels("topic", *key), lag));
        let records = lags.clone().map(|(labels, lag)| (labels, lag.records.load(Relaxed)));
        let help = "Records in an assigned partition that are not yet processed; an estimate in a repartition topic.";
        out.gauges("topology_consumer_lag", help, records)?;
        let help = "Age of the last record consumed from a partition; 0 without lag.";
        let ages = lags.map(|(labels, lag)| (labels, Seconds(lag.millis.load(Relaxed) as f64 / 1000.0)));
        out.gauges("topology_consumer_lag_seconds", help, ages)
    }

    fn encode_drops(&self, out: &mut Families<'_>) -> fmt::Result {
        let drops = self.drops.all();
        let late = drops.iter().filter(|((_, reason), _)| *reason == DropReason::Late);
        let late = late.map(|((stage, _), count)| ([("stage", *stage)], count.load(Relaxed)));
        out.counter_family(
            "topology_records_late_total",
            "Records that a window or a stream join dropped as late.",
            late,
        )?;
        let drops = drops.iter().map(|((stage, reason), count)| (*stage, reason.label(), count.load(Relaxed)));
        let skipped =
            self.consumed.all().into_iter().map(|(topic, series)| (topic, "skipped", series.skipped.load(Relaxed)));
        let all = drops.chain(skipped.filter(|(.., count)| *count > 0));
        let all = all.map(|(stage, reason, count)| ([("stage", stage), ("reason", reason)], count));
        let help = "Records and rows that a stage dropped, or whose result may be incomplete.";
        out.counter_family("topology_records_dropped_total", help, all)
    }

    fn encode_streams(&self, out: &mut Families<'_>) -> fmt::Result {
        let help = "Records received by a stage of the flow, counted once per attempt.";
        out.counters("topology_stage_records_total", help, ("stage", &self.stages), |count| count)?;
        out.counter("topology_commands_refused_total", "Commands rejected by an aggregate.", &self.refused)?;
        let help = "Failed attempts to delete processed records from a partition of a repartition topic.";
        out.counter("topology_purges_failed_total", help, &self.purges_failed)?;
        self.encode_drops(out)?;
        let help = "Records whose event time was ahead of the wall clock by more than `max_clock_skew`.";
        out.counters("topology_records_ahead_total", help, ("topic", &self.ahead), |count| count)?;
        let rows = self.watermarks.rows();
        let rows = rows.iter().map(|row| (partition_labels("stage", (row.stage, row.partition)), row));
        let times = rows.clone().filter_map(|(labels, row)| Some((labels, Seconds(row.watermark? as f64 / 1000.0))));
        out.gauges("topology_watermark_seconds", "The watermark of a stage in a partition, as Unix time.", times)?;
        let holders = rows.filter_map(|(labels, row)| {
            Some(((labels, ([("topic", row.holder?.topic)], [("topic_partition", row.holder?.partition)])), 1))
        });
        let help = "1 for the input partition that holds back the watermark of a stage.";
        out.gauges("topology_watermark_held_by", help, holders)?;
        let keys = self.keys.all().into_iter();
        let keys = keys.map(|(key, keys)| (partition_labels("changelog", key), keys.load(Relaxed)));
        out.gauges("topology_state_keys", "Keys in one partition of a state store.", keys)
    }
}

impl Collector for Metrics {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let out = &mut Families(encoder);
        if let Some((info, readiness)) = self.service.get() {
            // Kubernetes service discovery often sets the label `service` itself.
            let labels = [("topology", prefix::name(info.topology)), ("name", info.name)];
            let is_ready = i64::from(readiness.report().reasons.is_empty());
            out.gauges("topology_service_ready", "1 if this instance is ready.", [(labels, is_ready)])?;
        }
        self.encode_topics(out)?;
        self.encode_latency(out)?;
        self.encode_lag(out)?;
        self.encode_streams(out)?;
        #[cfg(feature = "outbox")]
        {
            let since = u64::try_from(self.outbox.load(Relaxed)).ok().filter(|since| *since > 0);
            let age = since.and_then(|since| (std::time::UNIX_EPOCH + Duration::from_millis(since)).elapsed().ok());
            let age = [([("", ""); 0], Seconds(age.unwrap_or_default().as_secs_f64()))];
            out.gauges("topology_outbox_seconds", "Age of the first record waiting in the outbox.", age)?;
        }
        out.counter("topology_rebalances_total", "Partition assignments and revocations.", &self.rebalances)?;
        out.counter("topology_commits_failed_total", "Offset commits that failed.", &self.commits_failed)
    }
}

/// Encodes metric families. The encoder appends `_total` to counters, so the suffix is removed from their names here.
struct Families<'a>(DescriptorEncoder<'a>);

impl Families<'_> {
    fn counter(&mut self, name: &str, help: &str, count: &AtomicU64) -> fmt::Result {
        let mut family = self.0.encode_descriptor(name.trim_end_matches("_total"), help, None, MetricType::Counter)?;
        family.encode_counter::<NoLabelSet, _, u64>(&count.load(Relaxed), None)
    }

    fn counters<T: Default>(
        &mut self,
        name: &str,
        help: &str,
        (label, series): (&str, &Series<&'static str, T>),
        count: fn(&T) -> &AtomicU64,
    ) -> fmt::Result {
        let samples = series.all().into_iter().map(|(value, series)| ([(label, value)], count(&series).load(Relaxed)));
        self.counter_family(name, help, samples)
    }

    fn counter_family(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (impl EncodeLabelSet, u64)>,
    ) -> fmt::Result {
        let mut family = self.0.encode_descriptor(name.trim_end_matches("_total"), help, None, MetricType::Counter)?;
        samples.into_iter().try_for_each(|(labels, count)| {
            family.encode_family(&labels)?.encode_counter::<NoLabelSet, _, u64>(&count, None)
        })
    }

    fn gauges(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (impl EncodeLabelSet, impl EncodeGaugeValue)>,
    ) -> fmt::Result {
        let mut family = self.0.encode_descriptor(name, help, None, MetricType::Gauge)?;
        samples.into_iter().try_for_each(|(labels, value)| family.encode_family(&labels)?.encode_gauge(&value))
    }
}

fn partition_labels(label: &'static str, (name, partition): (&'static str, i32)) -> impl EncodeLabelSet {
    ([(label, name)], [("partition", partition)])
}

/// A gauge value that is written as `0` instead of `0.0` when it is whole, for scripts that match lines.
struct Seconds(f64);

impl EncodeGaugeValue for Seconds {
    fn encode(&self, encoder: &mut GaugeValueEncoder<'_>) -> fmt::Result {
        if self.0.fract() == 0.0 { (self.0 as i64).encode(encoder) } else { self.0.encode(encoder) }
    }
}
