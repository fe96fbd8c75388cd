//! The brokers page: the balance of leaders and replicas, and the offline and under-replicated partitions.

use std::collections::BTreeMap;

use axum::response::Html;
use maud::{Markup, html};
use provision::observed::{Broker, BrokerLiveness, Controllers, Folder, Partition};
use provision::render::ids;
use provision::{ClusterLiveness, Layout};

use super::size::Size;
use super::{partitions, reassignments};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

/// Skew is shown only if there are at least this many partitions per broker; with fewer, it is meaningless.
const MIN_PARTITIONS_FOR_SKEW: usize = 10;

/// The smallest deviation from an even distribution that is shown.
const SKEW_PERCENT: i64 = 10;

/// A broker from the cluster metadata, or one that appears only in replica lists.
#[derive(Default)]
struct Row<'a> {
    id: i32,
    broker: Option<&'a Broker>,
    leaders: usize,
    replicas: usize,
    out_of_sync: usize,
}

pub(crate) fn brokers(view: &View, liveness: &ClusterLiveness, layout: &Result<Layout, String>) -> Html<String> {
    Page::new(view, Section::Brokers, "Brokers").live().render(html! {
        // The liveness check detects a failed broker sooner than the cluster metadata does.
        @for BrokerLiveness { id, address, problem, silent_ms } in &liveness.brokers {
            @if let Some(why) = problem {
                @let silence = units::duration(silent_ms / 1000 * 1000);
                (ui::notice(Tone::Bad, format!("Broker {id} at {address} has not responded for {silence}: {why}")))
            }
        }
        @match layout {
            Err(why) => (ui::unavailable("Brokers", why)),
            Ok(layout) => {
                @let rows = rows(layout);
                (summary(liveness, layout, &rows))
                div .card { (table(view, liveness, layout, rows)) }
                (degraded(view, layout))
                (reassignments::reassignments(view, layout))
            },
        }
    })
}

fn rows(layout: &Layout) -> Vec<Row<'_>> {
    let live =
        layout.brokers.iter().map(|broker| (broker.id, Row { id: broker.id, broker: Some(broker), ..Row::default() }));
    let mut rows: BTreeMap<i32, Row<'_>> = live.collect();
    for partition in layout.partitions() {
        for &id in &partition.replicas {
            let row = rows.entry(id).or_insert_with(|| Row { id, ..Row::default() });
            row.replicas += 1;
            row.leaders += usize::from(partition.leader == Some(id));
            row.out_of_sync += usize::from(!partition.in_sync.contains(&id));
        }
    }
    rows.into_values().collect()
}

fn is_up(liveness: &ClusterLiveness, row: &Row<'_>) -> bool {
    row.broker.is_some() && !liveness.brokers.iter().any(|broker| broker.id == row.id && broker.problem.is_some())
}

fn summary(liveness: &ClusterLiveness, layout: &Layout, rows: &[Row<'_>]) -> Markup {
    let up = rows.iter().filter(|row| is_up(liveness, row)).count();
    let counter = |label, tone, test: fn(&&Partition) -> bool| {
        let count = layout.partitions().filter(test).count();
        Tile::new(label, units::count(count)).tone(if count > 0 { tone } else { Tone::Neutral })
    };
    ui::tiles([
        Tile::new("Brokers", format!("{up} / {}", rows.len())).tone(if up < rows.len() {
            Tone::Bad
        } else {
            Tone::Neutral
        }),
        counter("Partitions", Tone::Neutral, |_| true),
        counter("Under-replicated", Tone::Warning, |partition| partition.in_sync.len() < partition.replicas.len()),
        counter("Offline", Tone::Bad, |partition| partition.leader.is_none()),
        Tile::new("Size", Size::of(layout, layout.partitions()).to_string()),
    ])
}

fn table(view: &View, liveness: &ClusterLiveness, layout: &Layout, rows: Vec<Row<'_>>) -> Markup {
    let (partitions, replicas) = (layout.partitions().count(), rows.iter().map(|row| row.replicas).sum());
    let is_controller = |id| layout.controllers.as_ref().is_some_and(|Controllers { leader, .. }| *leader == id);
    let text = |text: Option<&String>| html! { (text.map_or(units::UNKNOWN, String::as_str)) };
    Table::<Row<'_>>::new("Brokers", "broker")
        .text(
            "Broker",
            |row| html! { (row.id) @if is_controller(row.id) { " " (ui::badge(Tone::Info, "Controller")) } },
        )
        .sorted_by(|row| row.id)
        .text("Status", |row| {
            if is_up(liveness, row) { ui::badge(Tone::Good, "Up") } else { ui::badge(Tone::Bad, "Not responding") }
        })
        .text("Address", |row| text(row.broker.map(|broker| format!("{}:{}", broker.host, broker.port)).as_ref()))
        .text("Rack", |row| text(row.broker.and_then(|broker| broker.rack.as_ref())))
        .text("Version", |row| text(row.broker.and_then(|broker| broker.release.as_ref())))
        .number("Leaders", |row| share(row.leaders, partitions, layout.brokers.len()))
        .sorted_by(|row| row.leaders)
        .number("Replicas", |row| share(row.replicas, replicas, layout.brokers.len()))
        .sorted_by(|row| row.replicas)
        .value("Out of ISR", |row| Some(row.out_of_sync), units::count)
        .text("Log directories", |row| html! { @if let Some(broker) = row.broker { (log_directories(broker)) } })
        .render(view, rows)
}

/// Renders a broker's count, with its deviation from an even distribution if that is significant.
fn share(count: usize, total: usize, brokers: usize) -> Markup {
    let is_meaningful = brokers > 1 && total >= brokers * MIN_PARTITIONS_FOR_SKEW;
    let percent = is_meaningful.then(|| i64::try_from(count * brokers * 100 / total).unwrap_or(i64::MAX) - 100);
    html! {
        (units::count(count))
        @if let Some(percent) = percent.filter(|percent| percent.abs() >= SKEW_PERCENT) {
            " " small .warning title="Deviation from an even share" { (format!("({percent:+} %)")) }
        }
    }
}

fn log_directories(broker: &Broker) -> Markup {
    html! {
        @for Folder { path, bytes, disk_bytes, free_bytes } in &broker.folders {
            div {
                (units::bytes(*bytes))
                @if let Some((disk, free)) = disk_bytes.zip(*free_bytes) {
                    ", " (units::bytes(free)) " of " (units::bytes(disk)) " free"
                }
                " " small .mono { (path) }
            }
        }
        @if let Some(why) = &broker.problem { span .bad { "unknown: " (why) } }
    }
}

/// The offline and under-replicated partitions; empty if there are none.
fn degraded(view: &View, layout: &Layout) -> Markup {
    let all = layout.topics.iter().flat_map(|(topic, partitions)| partitions.iter().map(move |found| (topic, found)));
    let mut rows: Vec<(&String, &Partition)> =
        all.filter(|(_, found)| found.leader.is_none() || found.in_sync.len() < found.replicas.len()).collect();
    if rows.is_empty() {
        return html! {};
    }
    rows.sort_by_key(|(_, partition)| partition.leader.is_some());
    let table = Table::<(&String, &Partition)>::new("Offline and under-replicated partitions", "partition")
        .prefix("partition-")
        .searchable(|(topic, _)| *topic)
        .text("Topic", |(topic, _)| ui::topic_link(topic))
        .number("Partition", |(_, partition)| html! { (partition.number) })
        .text("Status", |(_, partition)| partitions::status(partition))
        .value("Leader", |(_, partition)| partition.leader, |leader| leader.to_string())
        .text("Replicas", |(_, partition)| html! { (ids(&partition.replicas)) })
        .text("ISR", |(_, partition)| html! { (ids(&partition.in_sync)) });
    ui::card("Offline and under-replicated partitions", table.render(view, rows))
}
