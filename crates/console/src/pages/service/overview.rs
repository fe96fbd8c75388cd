//! The first tab of a service: its diagnosis, its headline figures and its charts.

use maud::{Html as Markup, html};

use super::diagnosis::diagnosis;
use super::diagram::diagram;
use super::{Log, Snapshot, Tab, flow};
use crate::pages::services::no_addresses;
use crate::scrape::{Counter, topics};
use crate::series::{Key, Metric};
use crate::ui::chart::{Chart, Unit, event_list};
use crate::ui::{self, Tile, Tone, View, units};

pub(super) fn overview(view: &View, snapshot: &Snapshot<'_>, logs: &[Log]) -> Markup {
    let subjects = snapshot.subjects();
    let charts = charts(snapshot).into_iter().chain(flow::charts(snapshot));
    html! {
        (diagnosis(snapshot, logs))
        (coverage(snapshot))
        (ui::tiles(tiles(snapshot)))
        (diagram(snapshot))
        div .columns { @for chart in charts { (chart.events_of(&subjects).render(view, snapshot.polled)) } }
        (flow::stages(view, snapshot))
        (event_list(view, snapshot.polled, Some(&subjects)))
    }
}

/// A notice that explains which figures are missing.
fn coverage(snapshot: &Snapshot<'_>) -> Markup {
    let (all, missing) = (snapshot.instances.len(), snapshot.instances.len() - snapshot.reachable().count());
    html! {
        @if let (Some(_), Err(why)) = (snapshot.service.group(), &snapshot.polled.sample.groups) {
            (ui::unavailable("Consumer lag", why))
        }
        @if all == 0 && !snapshot.service.has_generated_code() {
            (ui::notice(Tone::Info, "This service does not run generated code, so only Kafka's figures are shown."))
        } @else if all == 0 && snapshot.processes.is_empty() {
            (no_addresses(snapshot.name()))
        } @else if missing > 0 && missing < all {
            (ui::notice(Tone::Warning, html! {
                strong { "The metrics of " (missing) " of " (all) " instances are missing. " }
                "Figures with ≥ cover only the others, and charts of metrics have a gap."
            }))
        }
    }
}

fn tiles(snapshot: &Snapshot<'_>) -> Vec<Tile> {
    let (summary, name) = (&snapshot.summary, snapshot.name());
    let warning = |is_due: bool| if is_due { Tone::Warning } else { Tone::Neutral };
    let rate = |label, value| Tile::optional(label, snapshot.figure(value, units::rate));
    let total = |counter| {
        snapshot.reachable().next().and(snapshot.figure(Some(summary.totals.sum(counter, |_| true)), units::number))
    };
    let since_start =
        |counter, what: &str| total(counter).map_or_default(|count| format!("{count} {what} since start"));
    let ready = Tile::optional("Instances ready", snapshot.readiness())
        .tone(warning(snapshot.ready_count().is_some_and(|(ready, all)| ready < all)))
        .link(Tab::Instances.href(name));
    let errors = rate("Errors", summary.error_rate).tone(warning(summary.error_rate.is_some_and(|rate| rate > 0.0)));
    if snapshot.service.reading().is_none() {
        let output = rate("Output", summary.output_rate).detail("in the last minute");
        return vec![ready, output, errors.detail(since_start(Counter::ProduceErrors, "failed"))];
    }
    let lag = if let Some(group) = snapshot.service.group() {
        Tile::optional("Lag", snapshot.lag().map(units::measured))
            .detail(snapshot.time_lag().map_or_default(|time| format!("time lag {time}")))
            .tone(warning(snapshot.verdict().needs_attention()))
            .link(ui::path("/groups", group.as_str()))
    } else {
        let lags = snapshot.reachable().filter_map(|(_, metrics)| metrics.lag.values().copied().reduce(|a, b| a + b));
        Tile::optional("Lag", snapshot.figure(lags.reduce(f64::max), units::number)).detail("of the slowest instance")
    };
    let output = snapshot.figure(summary.output_rate, units::rate).map(|rate| format!("output {rate}"));
    let median = summary.latency_p50_seconds.map(|median| format!("median {}", units::latency(median)));
    let mut tiles = vec![
        ready.detail(snapshot.group.map_or_default(|group| units::plural(group.members, "group member"))),
        rate("Input", summary.input_rate).detail(output.unwrap_or_else(|| "in the last minute".to_owned())),
        lag,
        errors.detail(since_start(Counter::Failed, "failed")),
        Tile::optional("Latency p99", summary.latency_p99_seconds.map(units::latency))
            .detail(median.unwrap_or_default()),
    ];
    if snapshot.service.is_aggregate() {
        let rejected = summary.error_rate.map(|_| summary.rates.sum(Counter::RejectedCommands, |_| true));
        tiles.push(rate("Rejected commands", rejected).detail(since_start(Counter::RejectedCommands, "rejected")));
    }
    tiles.extend(flow::watermark_tile(snapshot));
    tiles
}

fn charts(snapshot: &Snapshot<'_>) -> Vec<Chart<'static>> {
    let key = |metric| Key::new(metric, snapshot.name());
    let mut throughput = Chart::new("Throughput, records/s", Unit::PerSecond)
        .series("consumed", key(Metric::InputRate))
        .series("produced", key(Metric::OutputRate));
    for topic in topics(snapshot.topology, snapshot.service).0 {
        throughput = throughput.series(format!("written to {topic}"), Key::new(Metric::RecordsIn, topic));
    }
    let errors = Chart::new("Error rate", Unit::PerSecond).series("failed attempts", key(Metric::ErrorRate));
    if snapshot.service.reading().is_none() {
        return vec![throughput, errors];
    }
    let group = snapshot.service.group().map(topology::name::GroupId::as_str);
    let lag = group.map(|group| Chart::new("Lag", Unit::Count).series(group, Key::new(Metric::Lag, group)));
    let latency = Chart::new("Handler latency", Unit::Seconds)
        .series("p50", key(Metric::LatencyP50))
        .series("p99", key(Metric::LatencyP99));
    [throughput].into_iter().chain(lag).chain([errors, latency]).collect()
}
