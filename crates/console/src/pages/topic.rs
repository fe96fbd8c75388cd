//! The header and tabs of a topic's page, and its Overview tab.

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::GroupStatus;
use provision::observed::ObservedTopic;
use topology::internal::ir::{Side, Topology};

use super::size::Size;
use super::topics::{self, Origin};
use super::{config, groups};
use crate::clock::now;
use crate::poller::PolledState;
use crate::record_counts;
use crate::series::{Key, Metric};
use crate::ui::chart::{Chart, Unit};
use crate::ui::{self, Page, Section, Table, Tile, View, units};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Messages,
    Overview,
    Partitions,
    Configuration,
}

impl Tab {
    /// The tab's title, and its path relative to the topic's URL.
    fn entry(self) -> (&'static str, &'static str) {
        match self {
            Self::Messages => ("Messages", ""),
            Self::Overview => ("Overview", "/overview"),
            Self::Partitions => ("Partitions", "/partitions"),
            Self::Configuration => ("Configuration", "/config"),
        }
    }
}

/// The page of a topic, ready for the content of one tab.
pub(crate) fn page<'a>(
    view: &'a View,
    topology: Option<&Topology>,
    polled: &PolledState,
    name: &str,
    tab: Tab,
) -> Page<'a> {
    let declared = topology.and_then(|topology| topology.topics.iter().find(|topic| topic.name.as_str() == name));
    let tabs = [Tab::Messages, Tab::Overview, Tab::Partitions, Tab::Configuration].map(Tab::entry);
    let tabs = tabs.map(|(title, below)| (title, ui::path("/topics", name) + below));
    let access = ("Access", format!("/acls?topic={}", ui::encode(name)));
    let page = Page::new(view, Section::Topics, name)
        .description(declared.and_then(|topic| topic.doc.as_deref()).unwrap_or_default())
        .tabs(tabs.into_iter().chain([access]), tab.entry().0);
    match polled.comparison.as_ref().ok().filter(|_| topology.is_some()) {
        Some(comparison) => page.badge(Origin::of(comparison, name, |_| declared.is_some()).badge()),
        None => page,
    }
}

/// The page for a topic that the cluster does not have. It shows the topic once that exists.
pub(crate) fn not_found(view: &View, polled: &PolledState, name: &str) -> Html<String> {
    let mut declared = polled.comparison.iter().flat_map(|comparison| comparison.desired.topics.keys());
    let hint = html! {
        @if declared.any(|topic| topic.as_str() == name) {
            "The manifest declares it, so " code { "topology apply" } " creates it, unless it exists and is hidden from this principal."
        } @else {
            "It may have been deleted, or be hidden from this principal. " a href="/topics" { "List all topics" } "."
        }
    };
    Page::new(view, Section::Topics, name).live().render(ui::empty("The cluster has no such topic.", hint))
}

pub(crate) fn overview(
    view: &View,
    topology: Option<&Topology>,
    polled: &PolledState,
    name: &str,
    described: &Result<ObservedTopic, String>,
) -> Markup {
    let topic = described.as_ref().ok();
    let users = topology.map_or_default(topics::users).remove(name).unwrap_or_default();
    let chart = |title, unit, metric| {
        let chart = Chart::new(title, unit).series(name, Key::new(metric, name)).events_of(&users.writers);
        chart.when_empty("The console has seen no new records in this time range.").render(view, polled)
    };
    html! {
        @if let Err(why) = described { (ui::unavailable("The topic's configuration", why)) }
        (ui::tiles([
            Tile::optional("Records", record_counts::of_topic(polled, name).map(units::measured)).detail(record_counts::age_note(polled, name).unwrap_or_default()),
            Tile::optional("Records in", polled.throughput.rate(name, now()).map(|rate| rate.to_string())),
            Tile::optional("Size", polled.layout().and_then(|layout| Size::of_topic(layout, name)).map(|size| size.to_string())).detail("with all replicas"),
            Tile::optional("Partitions", topic.map(|topic| units::count(topic.partitions))),
            Tile::optional("Replication factor", topic.map(|topic| units::count(topic.replication_factor))),
            Tile::optional("Retention", topic.and_then(config::retention)),
        ]))
        div .columns {
            (chart("Throughput, records", Unit::PerSecond, Metric::RecordsIn))
            (chart("Throughput, bytes (estimated from the log size)", Unit::BytesPerSecond, Metric::BytesIn))
        }
        (ui::card("Consumer groups", consumer_groups(view, polled, name)))
        @let subjects = topology.map_or_default(|topology| subjects(topology, name));
        @if !(users.writers.is_empty() && users.readers.is_empty() && subjects.is_empty()) {
            (ui::card("In the manifest", html! {
                dl .facts {
                    @for (label, services) in [("Producers", &users.writers), ("Consumers", &users.readers)] {
                        @if !services.is_empty() { dt { (label) } dd { (ui::user_links(topology, services)) } }
                    }
                    @for subject in &subjects { dt { "Schema" } dd { a href=(ui::path("/schemas", subject)) { (subject) } } }
                }
            }))
        }
    }
}

fn subjects(topology: &Topology, name: &str) -> Vec<String> {
    let Some(topic) = topology.topics.iter().find(|topic| topic.name.as_str() == name) else { return Vec::new() };
    let of = |side| {
        topology
            .named(topic, side)
            .into_iter()
            .filter_map(move |(schema, _)| topology.subject_name(topic, side, schema))
    };
    let mut subjects: Vec<String> = [Side::Key, Side::Value].into_iter().flat_map(of).collect();
    subjects.dedup();
    subjects
}

fn consumer_groups(view: &View, polled: &PolledState, topic: &str) -> Markup {
    let all = match &polled.sample.groups {
        Ok(all) => all,
        Err(why) => return ui::unavailable("Consumer groups", why),
    };
    Table::<&GroupStatus>::new("Consumer groups", "consumer group")
        .text("Group", |group| ui::group_link(&group.group))
        .sorted_by(|group| group.group.as_str())
        .text("Status", |group| groups::status(polled, &group.group))
        .value("Members", |group| groups::members(group), units::count)
        .value("Lag on this topic", |group| polled.lag_on(&group.group, topic), units::measured)
        .render(view, all.iter().filter(|group| group.partitions.iter().any(|partition| partition.topic == topic)))
}
