//! The stages of a processor: as a table and in charts.

use maud::{Html as Markup, html};

use super::{Snapshot, Tab};
use crate::scrape::StageSummary;
use crate::series::{Key, Metric};
use crate::ui::chart::{Chart, Unit};
use crate::ui::{self, Table, Tile, View, units};

/// The tile of the stage whose watermark is furthest behind, if any stage has a watermark.
pub(super) fn watermark_tile(snapshot: &Snapshot<'_>) -> Option<Tile> {
    let stages = &snapshot.summary.stages;
    let delay = stages.iter().filter_map(|stage| stage.watermark_delay_seconds).reduce(f64::max)?;
    let late = stages.iter().filter_map(|stage| stage.late_records).reduce(|sum, late| sum + late);
    let late = snapshot.figure(late, units::number).map(|late| format!("{late} late since start"));
    Some(
        Tile::optional("Watermark delay", snapshot.figure(Some(delay), units::seconds))
            .detail(late.unwrap_or_default()),
    )
}

/// One chart for each stage metric that has data, with one line per stage.
pub(super) fn charts(snapshot: &Snapshot<'_>) -> Vec<Chart<'static>> {
    let kinds = [
        ("Watermark delay by stage", Unit::Seconds, Metric::WatermarkDelay),
        ("State size by stage, keys", Unit::Count, Metric::StateKeys),
        ("Records into each stage, records/s", Unit::PerSecond, Metric::StageRate),
        ("Late records by stage, records/s", Unit::PerSecond, Metric::LateRate),
    ];
    let chart = |(title, unit, metric)| {
        let mut stages: Vec<&StageSummary> = snapshot.summary.stages.iter().collect();
        // A chart has room for few lines, and the stateful stages matter most.
        stages.sort_by_key(|stage| stage.keys.is_none());
        let lines = stages.iter().map(|stage| (&stage.stage, Key::stage(metric, snapshot.name(), &stage.stage)));
        let lines: Vec<_> = lines.filter(|(_, key)| snapshot.polled.series.contains(key)).collect();
        let chart = (!lines.is_empty()).then(|| Chart::new(title, unit))?;
        Some(lines.into_iter().fold(chart, |chart, (stage, key)| chart.series(stage, key)))
    };
    kinds.into_iter().filter_map(chart).collect()
}

/// The table of stages; empty unless the service is a processor.
pub(super) fn stages(view: &View, snapshot: &Snapshot<'_>) -> Markup {
    let cell = |value, format| html! { (snapshot.figure(value, format).as_deref().unwrap_or(units::UNKNOWN)) };
    let state = Tab::State.href(snapshot.name());
    let table = Table::<&StageSummary>::new("Stages", "stage")
        .text("Stage", |stage| {
            html! {
                @if stage.keys.is_some() { a href={ (state) "&stage=" (ui::encode(&stage.stage)) } { (stage.stage) } }
                @else { (stage.stage) }
            }
        })
        .text("Operation", |stage| html! { (stage.operation) })
        .number("Records in", |stage| cell(stage.rate, units::rate))
        .sorted_by(|stage| stage.rate)
        .value("Watermark (UTC)", |stage| stage.watermark_ms(), units::timestamp)
        .number("Delay", |stage| cell(stage.watermark_delay_seconds, units::seconds))
        .text("Held back by", |stage| html! { (holder(snapshot, stage).unwrap_or(units::UNKNOWN)) })
        .number("Late records", |stage| cell(stage.late_records, units::number))
        .number("State keys", |stage| cell(stage.keys, units::number))
        .sorted_by(|stage| stage.keys);
    html! { @if !snapshot.summary.stages.is_empty() { (ui::card("Stages", table.render(view, &snapshot.summary.stages))) } }
}

/// The input partition that holds back a stage's lowest watermark. A missing watermark counts as the lowest.
fn holder<'a>(snapshot: &Snapshot<'a>, stage: &StageSummary) -> Option<&'a str> {
    let holders = snapshot.reachable().flat_map(|(_, metrics)| {
        let own = metrics.held_by.iter().filter(|((name, _), _)| *name == stage.stage);
        own.map(|(place, holder)| (metrics.watermarks.get(place).copied().unwrap_or(f64::MIN), holder.as_str()))
    });
    holders.min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, holder)| holder)
}
