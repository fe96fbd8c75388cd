//! Counts requests and their latency, and encodes the response of `/metrics`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, NoLabelSet, prometheus_text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

use super::reply::Reply;

/// The upper bounds of the latency buckets, in seconds.
const LATENCY_BUCKETS: [f64; 13] = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0];

/// The labels of a series: the route pattern and the method.
type SeriesKey = (&'static str, &'static str);

/// The counts and latencies of completed requests, and the number of requests in flight.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    completed: Mutex<BTreeMap<SeriesKey, Series>>,
    in_flight: AtomicU64,
}

/// Counts a request as in flight until it is dropped, which also covers cancelled requests.
#[derive(Debug)]
pub(crate) struct InFlightGuard<'a>(&'a AtomicU64);

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Debug)]
struct Series {
    statuses: BTreeMap<u16, u64>,
    latency: Histogram,
}

impl Requests {
    pub(crate) fn begin(&self) -> InFlightGuard<'_> {
        self.in_flight.fetch_add(1, Ordering::Relaxed);
        InFlightGuard(&self.in_flight)
    }

    pub(crate) fn record(&self, route: &'static str, method: &'static str, status: u16, latency: Duration) {
        let mut requests = self.completed.lock().unwrap_or_else(PoisonError::into_inner);
        let empty = || Series { statuses: BTreeMap::new(), latency: Histogram::new(LATENCY_BUCKETS) };
        let series = requests.entry((route, method)).or_insert_with(empty);
        *series.statuses.entry(status).or_default() += 1;
        series.latency.observe(latency.as_secs_f64());
    }
}

impl Collector for Requests {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let requests = self.completed.lock().unwrap_or_else(PoisonError::into_inner);
        let help = "Completed requests, by route, method and status.";
        let mut family = encoder.encode_descriptor("requests", help, None, MetricType::Counter)?;
        for (&(route, method), series) in &*requests {
            for (&status, count) in &series.statuses {
                let labels = ([("route", route), ("method", method)], [("status", status)]);
                family.encode_family(&labels)?.encode_counter::<NoLabelSet, _, u64>(count, None)?;
            }
        }
        let help = "Request latency, from the request headers to the response.";
        let mut family = encoder.encode_descriptor("request_seconds", help, None, MetricType::Histogram)?;
        for (&(route, method), series) in &*requests {
            series.latency.encode(family.encode_family(&[("route", route), ("method", method)])?)?;
        }
        let mut family =
            encoder.encode_descriptor("requests_under_way", "Requests in flight.", None, MetricType::Gauge)?;
        family.encode_gauge(&self.in_flight.load(Ordering::Relaxed))
    }
}

/// The response of `/metrics`, in the Prometheus text format.
pub(super) fn reply(metrics: &Registry) -> Reply {
    Reply::other(prometheus_text::CONTENT_TYPE, text(metrics))
}

fn text(metrics: &Registry) -> String {
    let mut text = String::new();
    prometheus_text::encode(&mut text, metrics).expect("writing to a String cannot fail");
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_by_route_method_and_status() {
        let requests = Requests::default();
        for (status, millis) in [(200, 1), (200, 3), (404, 20_000)] {
            requests.record("/subjects", "GET", status, Duration::from_millis(millis));
        }
        let mut metrics = Registry::default();
        metrics.register_collector(Box::new(requests));
        let text = text(&metrics);
        let labels = "route=\"/subjects\",method=\"GET\"";
        for expected in [
            format!("requests_total{{{labels},status=\"200\"}} 2"),
            format!("requests_total{{{labels},status=\"404\"}} 1"),
            format!("request_seconds_bucket{{{labels},le=\"0.001\"}} 1"),
            format!("request_seconds_bucket{{{labels},le=\"0.005\"}} 2"),
            format!("request_seconds_bucket{{{labels},le=\"10\"}} 2"),
            format!("request_seconds_bucket{{{labels},le=\"+Inf\"}} 3"),
            format!("request_seconds_count{{{labels}}} 3"),
        ] {
            assert!(text.contains(&expected), "{expected} is missing in\n{text}");
        }
    }
}
