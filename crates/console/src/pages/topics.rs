//! The list of the topics of the cluster and the manifest. Internal topics come last.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::Layout;
use provision::observed::ObservedTopic;
use topology::internal::ir::Topology;
use topology::name::TopicName;

use super::config;
use super::size::Size;
use crate::clock::now;
use crate::internal::system::Comparison;
use crate::poller::PolledState;
use crate::ui::{self, Page, Section, Table, Tone, View, units};
use crate::{record_counts, scrape};

/// The services and connectors that write and read a topic.
#[derive(Debug, Default)]
pub(super) struct Users<'a> {
    pub(super) writers: Vec<&'a str>,
    pub(super) readers: Vec<&'a str>,
}

/// How a topic relates to the manifest. The topic list is sorted in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    Missing,
    Declared,
    External,
    /// An external topic that the console's principal may not describe.
    Hidden,
    Undeclared,
    /// A changelog, repartition, retry or dead-letter topic.
    Service,
    /// A topic of Kafka, the registry or `topology` itself.
    Internal,
}

impl Origin {
    /// Classifies a topic. `declared` returns whether the manifest declares it, rather than deriving it for a service.
    pub(super) fn of(comparison: &Comparison, name: &str, declared: impl FnOnce(&str) -> bool) -> Self {
        let Comparison { desired, observed, .. } = comparison;
        let is_desired = name.parse().is_ok_and(|name: TopicName| desired.topics.contains_key(&name));
        let is_external = desired.external.has_topic(name);
        match observed.topics.get(name) {
            None if observed.hidden_external_topics.contains(name) => Self::Hidden,
            None if is_desired || is_external => Self::Missing,
            Some(_) if is_external => Self::External,
            Some(_) if is_desired && declared(name) => Self::Declared,
            Some(_) if is_desired => Self::Service,
            Some(topic) if topic.internal || provision::plan::is_internal(name) => Self::Internal,
            _ => Self::Undeclared,
        }
    }

    pub(super) fn badge(self) -> Markup {
        match self {
            Self::Missing => ui::badge(Tone::Bad, "Missing from the cluster"),
            Self::Declared => ui::badge(Tone::Good, "Declared"),
            Self::External => ui::badge(Tone::Info, "External"),
            Self::Hidden => ui::badge(Tone::Warning, "External, not visible to this principal"),
            Self::Undeclared => ui::badge(Tone::Neutral, "Not in the manifest"),
            Self::Service => ui::badge(Tone::Neutral, "Service topic"),
            Self::Internal => ui::badge(Tone::Neutral, "Internal"),
        }
    }
}

struct Row<'a> {
    name: &'a str,
    origin: Origin,
    topic: Option<&'a ObservedTopic>,
}

pub(crate) fn topics(
    view: &View,
    topology: Option<&Topology>,
    polled: &PolledState,
    layout: Option<&Layout>,
) -> Html<String> {
    let content = match &polled.comparison {
        Err(why) => ui::unavailable("Topics", why),
        Ok(comparison) => html! {
            @if !comparison.plan.steps.is_empty() {
                @let changes = units::plural(comparison.plan.steps.len(), "change");
                (ui::notice(Tone::Warning, html! { "The cluster differs from the manifest by " a href="/drift" { (changes) } "." }))
            }
            div .card { (table(view, topology, polled, layout, rows(topology, comparison))) }
            @if let Some(age) = record_counts::oldest_age(polled) {
                p .muted { "Record counts and rates were read up to " (age) " ago." }
            }
        },
    };
    Page::new(view, Section::Topics, "Topics").live().render(content)
}

fn rows<'a>(topology: Option<&Topology>, comparison: &'a Comparison) -> Vec<Row<'a>> {
    let Comparison { desired, observed, .. } = comparison;
    let declared: BTreeSet<&str> = topology
        .iter()
        .flat_map(|topology| topology.topics().map(|(_, topic)| topic))
        .map(|topic| topic.name.as_str())
        .collect();
    let desired = desired.topics.keys().chain(desired.external.topics.keys()).map(TopicName::as_str);
    let absent = desired.filter(|name| !observed.topics.contains_key(*name)).map(|name| (name, None));
    let all = observed.topics.iter().map(|(name, topic)| (name.as_str(), Some(topic))).chain(absent);
    let row = |(name, topic)| Row { name, topic, origin: Origin::of(comparison, name, |name| declared.contains(name)) };
    let mut rows: Vec<Row<'_>> = all.map(row).collect();
    rows.sort_by_key(|row| row.origin);
    rows
}

fn table(
    view: &View,
    topology: Option<&Topology>,
    polled: &PolledState,
    layout: Option<&Layout>,
    rows: Vec<Row<'_>>,
) -> Markup {
    let (users, now_ms) = (topology.map_or_default(users), now());
    let services = |row: &Row<'_>, side: for<'u> fn(&'u Users<'u>) -> &'u [&'u str]| {
        ui::user_links(topology, users.get(row.name).map_or_default(side))
    };
    let mut table = Table::<Row<'_>>::new("Topics", "topic")
        .searchable(|row| row.name)
        .text("Topic", |row| ui::topic_link(row.name))
        .sorted_by(|row| row.name)
        .value("Partitions", |row| Some(row.topic?.partitions), units::count)
        .value("Replicas", |row| Some(row.topic?.replication_factor), units::count)
        .value("Records", |row| record_counts::of_topic(polled, row.name), units::measured)
        .value("Records in", move |row| polled.throughput.rate(row.name, now_ms), |rate| rate.to_string())
        .value("Size", |row| Size::of_topic(layout?, row.name), |size| size.to_string());
    // The poll reads configurations only for the manifest's topics, so retention is unknown without a manifest.
    if topology.is_some() {
        table = table
            .text(
                "Retention",
                |row| html! { (row.topic.and_then(config::retention).as_deref().unwrap_or(units::UNKNOWN)) },
            )
            .text("Producers", |row| services(row, |users| &users.writers))
            .text("Consumers", |row| services(row, |users| &users.readers))
            .text("Manifest", |row| row.origin.badge())
            .sorted_by(|row| row.origin);
    }
    table.render(view, rows)
}

pub(super) fn users(topology: &Topology) -> BTreeMap<&str, Users<'_>> {
    let mut users: BTreeMap<&str, Users<'_>> = BTreeMap::new();
    for service in &topology.services {
        let (reads, writes) = scrape::topics(topology, service);
        for topic in reads {
            users.entry(topic).or_default().readers.push(service.name.as_str());
        }
        for topic in writes {
            users.entry(topic).or_default().writers.push(service.name.as_str());
        }
    }
    for connector in topology.existing_connectors() {
        for topic in connector.reads() {
            users.entry(topology[topic.value].name.as_str()).or_default().readers.push(connector.name.as_str());
        }
        for topic in connector.writes() {
            users.entry(topology[topic.value].name.as_str()).or_default().writers.push(connector.name.as_str());
        }
    }
    users
}
