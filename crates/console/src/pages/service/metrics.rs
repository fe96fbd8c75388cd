//! The metrics of one instance of a service: a row for each counter and gauge, and one for each histogram.

use std::collections::BTreeMap;

use maud::{Html as Markup, html};
use schema::internal::CollectMap as _;

use super::Snapshot;
use crate::pages::services::no_addresses;
use crate::prometheus::SampleLine;
use crate::scrape::{Counts, Period};
use crate::ui::{self, Table, View, units};

/// Seconds beyond this number are a point in time, and not a duration: it is about 30 years.
const MIN_UNIX_TIME: f64 = 1e9;

struct Row<'a> {
    sample: SampleLine<'a>,
    /// The name of the metric, without the suffix of a histogram's series.
    name: &'a str,
    help: &'a str,
    /// The sum of a histogram's observations. The value of `sample` is their number.
    sum: Option<f64>,
}

pub(super) fn metrics(view: &View, snapshot: &Snapshot<'_>) -> Markup {
    let instances = snapshot.instances;
    let Some(selected) = instances.iter().find(|it| it.name == view.get("instance")).or(instances.first()) else {
        let is_supervised = !snapshot.processes.is_empty();
        let absent = || ui::empty("There are no metrics.", "No running instance exports them.");
        return if is_supervised { absent() } else { no_addresses(snapshot.name()) };
    };
    let others = html! {
        @if instances.len() > 1 {
            nav .segments aria-label="Instance" {
                @for instance in instances {
                    a href=(view.with(&[("instance", &instance.name)]))
                        aria-current=[(instance.name == selected.name).then_some("true")] { (instance.name) }
                }
            }
        }
    };
    let body = match &selected.report {
        Err(why) => ui::unavailable("Metrics", why),
        Ok(report) => html! {
            (table(view, rows(&report.metrics), selected.rates(Period::LastMinute).as_ref()))
            p .muted {
                "Read from " code { (selected.address) "/metrics" }
                @if let Some(at_ms) = selected.responded_at() { " at " (units::clock(at_ms)) " UTC" }
                ". Totals and means are since the instance started, and rates are over the last minute."
            }
        },
    };
    ui::card_with(html! { "Metrics of " (selected.name) }, others, body)
}

fn table(view: &View, rows: Vec<Row<'_>>, rates: Option<&Counts>) -> Markup {
    let rate = |row: &Row<'_>| rates?.of(&row.sample);
    Table::<Row<'_>>::new("Metrics", "metric")
        .searchable(|row| format!("{} {} {}", row.name, row.help, labels(row)))
        .text("Metric", |row| html! { div { (row.help) } small .mono { (row.name) } })
        .sorted_by(|row| row.name)
        .text("Labels", |row| html! { (labels(row)) })
        .number("Value", |row| html! { (value(row)) })
        .sorted_by(|row| row.sample.value)
        .number("Rate", |row| html! { (rate(row).map_or_default(units::rate)) })
        .sorted_by(rate)
        .render(view, rows)
}

fn rows(text: &str) -> Vec<Row<'_>> {
    let comments = |prefix: &str| -> BTreeMap<&str, &str> {
        text.lines().filter_map(|line| line.strip_prefix(prefix)?.split_once(' ')).collect_map()
    };
    let (helps, types) = (comments("# HELP "), comments("# TYPE "));
    let samples = || text.lines().filter_map(SampleLine::parse).filter(|sample| sample.value.is_finite());
    let histogram = |sample: &SampleLine<'_>, suffix: &str| {
        let (name, kind) = types.get_key_value(sample.name.strip_suffix(suffix)?)?;
        (*kind == "histogram").then_some(*name)
    };
    let sums: BTreeMap<_, _> =
        samples().filter_map(|sample| Some(((histogram(&sample, "_sum")?, sample.labels), sample.value))).collect_map();
    let is_shown = |sample: &SampleLine<'_>| histogram(sample, "_sum").or(histogram(sample, "_bucket")).is_none();
    let rows = samples().filter(is_shown).map(|sample| {
        let name = histogram(&sample, "_count").unwrap_or(sample.name);
        // OpenMetrics describes a counter under its name without `_total`.
        let help = helps.get(name).or_else(|| helps.get(name.strip_suffix("_total")?)).copied().unwrap_or_default();
        Row { name, help: help.trim_end_matches('.'), sum: sums.get(&(name, sample.labels)).copied(), sample }
    });
    rows.collect()
}

fn labels(row: &Row<'_>) -> String {
    row.sample.labels.replace("\",", ", ").replace("=\"", ": ").trim_end_matches('"').to_owned()
}

fn value(row: &Row<'_>) -> String {
    let quantity = |value: f64| match row.name.trim_end_matches("_total").rsplit('_').next() {
        Some("seconds") if value >= MIN_UNIX_TIME => std::time::Duration::try_from_secs_f64(value)
            .map_or_else(|_| units::number(value), |time| units::timestamp(time.as_secs().saturating_mul(1000))),
        Some("seconds") if value >= 0.0 => units::seconds(value),
        Some("bytes") => units::approximate_bytes(value),
        _ => units::number(value),
    };
    match (row.sum, row.sample.value) {
        (Some(sum), count) if count > 0.0 => format!("mean {} of {}", quantity(sum / count), units::number(count)),
        (Some(_), _) => units::UNKNOWN.to_owned(),
        (None, value) => quantity(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_histogram_is_one_row_and_values_have_units() {
        let text = "# HELP done Completed records.\n# TYPE done counter\ndone_total{topic=\"a\",partition=\"1\"} 1200\n\
                    # TYPE took_seconds histogram\ntook_seconds_bucket{le=\"1\"} 4\ntook_seconds_sum 0.2\ntook_seconds_count 4\n";
        let shown: Vec<String> = rows(text).iter().map(|row| [row.help, &labels(row), &value(row)].join("|")).collect();
        assert_eq!(shown, ["Completed records|topic: a, partition: 1|1,200", "||mean 50 ms of 4"]);
    }
}
