//! The brokers page: the balance of leaders and replicas, and the offline and under-replicated partitions.

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::Layout;
use provision::observed::{Broker, BrokerLiveness, Controllers, Folder, Partition};
use provision::render::ids;

use super::size::Size;
use super::{partitions, reassignments};
use crate::attention;
use crate::poller::{PolledState, Replication};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

/// Skew is shown only if there are at least this many partitions per broker; with fewer, it is meaningless.
const MIN_PARTITIONS_FOR_SKEW: usize = 10;

/// The smallest deviation from an even distribution that is shown.
const SKEW_PERCENT: i64 = 10;

/// A broker that is live or has replicas.
pub(super) struct Row<'a> {
    pub(super) liveness: &'a BrokerLiveness,
    /// `None` if the cluster metadata does not list the broker.
    pub(super) broker: Option<&'a Broker>,
    pub(super) leaders: usize,
    pub(super) replicas: usize,
    pub(super) out_of_sync: usize,
}

impl Row<'_> {
    pub(super) fn status(&self) -> Markup {
        if self.liveness.problem.is_none() { ui::badge(Tone::Good, "Up") } else { ui::badge(Tone::Bad, "Down") }
    }
}

pub(crate) fn brokers(view: &View, polled: &PolledState) -> Html<String> {
    Page::new(view, Section::Brokers, "Brokers").live().render(html! {
        @for broker in &polled.liveness.brokers { (failure(broker)) }
        @match &*polled.layout {
            Err(why) => (ui::unavailable("Replicas", why)),
            Ok(layout) => {
                (summary(polled, layout))
                div .card { (table(view, layout, rows(polled))) }
                (degraded(view, layout))
                (reassignments::reassignments(view, layout))
            },
        }
    })
}

/// The notice for a broker that is down; empty for one that is up.
pub(super) fn failure(broker: &BrokerLiveness) -> Markup {
    html! {
        @if let Some(reason) = attention::of_broker(broker) {
            (ui::notice(Tone::Bad, html! { strong { (reason.summary) } " " (reason.evidence) }))
        }
    }
}

/// The brokers, ordered by id.
pub(super) fn rows(polled: &PolledState) -> Vec<Row<'_>> {
    let listed = |id| polled.layout()?.brokers.iter().find(|broker| broker.id == id);
    let brokers = polled.liveness.brokers.iter();
    let mut rows: Vec<Row<'_>> = brokers
        .map(|liveness| Row { liveness, broker: listed(liveness.id), leaders: 0, replicas: 0, out_of_sync: 0 })
        .collect();
    for partition in polled.layout().into_iter().flat_map(Layout::partitions) {
        for id in &partition.replicas {
            let Ok(index) = rows.binary_search_by_key(id, |row| row.liveness.id) else { continue };
            rows[index].replicas += 1;
            rows[index].leaders += usize::from(partition.leader == Some(*id));
            rows[index].out_of_sync += usize::from(!partition.in_sync.contains(id));
        }
    }
    rows
}

/// The tile with the number of brokers that are up, out of those that should be.
pub(super) fn count_tile(polled: &PolledState) -> Tile {
    let counts = polled.broker_counts();
    let tile = Tile::optional("Brokers", counts.map(|(up, all)| format!("{up} / {all}")));
    tile.tone(if counts.is_some_and(|(up, all)| up < all) { Tone::Bad } else { Tone::Neutral })
}

fn summary(polled: &PolledState, layout: &Layout) -> Markup {
    let Replication { offline, under_replicated } = Replication::of(layout.partitions());
    let counter = |label, tone, count: usize| {
        Tile::new(label, units::count(count)).tone(if count > 0 { tone } else { Tone::Neutral })
    };
    ui::tiles([
        count_tile(polled),
        counter("Partitions", Tone::Neutral, layout.partitions().count()),
        counter("Under-replicated", Tone::Warning, under_replicated),
        counter("Offline", Tone::Bad, offline),
        Tile::new("Size", Size::of(layout, layout.partitions()).to_string()),
    ])
}

fn table(view: &View, layout: &Layout, rows: Vec<Row<'_>>) -> Markup {
    let (leaders, replicas) = (rows.iter().map(|row| row.leaders).sum(), rows.iter().map(|row| row.replicas).sum());
    let brokers = rows.len();
    let is_controller = |id| layout.controllers.as_ref().is_some_and(|Controllers { leader, .. }| *leader == id);
    let text = |text: Option<&String>| html! { (text.map_or(units::UNKNOWN, String::as_str)) };
    Table::<Row<'_>>::new("Brokers", "broker")
        .text("Broker", |row| {
            html! {
                a href={ "/brokers/" (row.liveness.id) } { "Broker " (row.liveness.id) }
                @if is_controller(row.liveness.id) { " " (ui::badge(Tone::Info, "Controller")) }
            }
        })
        .sorted_by(|row| row.liveness.id)
        .text("Status", Row::status)
        .text("Address", |row| text(Some(&row.liveness.address).filter(|address| !address.is_empty())))
        .text("Rack", |row| text(row.broker.and_then(|broker| broker.rack.as_ref())))
        .text("Version", |row| text(row.broker.and_then(|broker| broker.release.as_ref())))
        .number("Leaders", |row| share(row.leaders, leaders, brokers))
        .sorted_by(|row| row.leaders)
        .number("Replicas", |row| share(row.replicas, replicas, brokers))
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

pub(super) fn log_directories(broker: &Broker) -> Markup {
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
        all.filter(|(_, found)| found.leader.is_none() || found.is_under_replicated()).collect();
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
