//! Every topic of the cluster and of the manifest.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use provision::Layout;
use provision::render::size;
use topology::Topology;
use topology::name::TopicName;

use super::part::Part;
use super::{Place, Renewal, page, topic_link, topics_of, unknown};
use crate::system::Comparison;
use crate::watch::Seen;

/// More lines of what differs are not shown.
const MOST_LINES: usize = 200;

/// Which services write and read a topic.
#[derive(Debug, Default)]
pub(super) struct Users<'a> {
    pub(super) writers: Vec<&'a str>,
    pub(super) readers: Vec<&'a str>,
}

pub(crate) fn topics(
    place: &Place,
    topology: Option<&Topology>,
    seen: &Seen,
    layout: Option<&Layout>,
    part: &Part,
) -> Markup {
    let content = match &seen.comparison {
        Err(why) => unknown(why),
        Ok(comparison) => html! {
            @if let Some(why) = &comparison.registry_problem { p .bad { "Schemas are not compared: " (why) } }
            @if let Some(why) = &comparison.manifest_problem { p .bad { "Showing the previous version of the manifest: " (why) } }
            @if !comparison.plan.is_empty() {
                h2 { "Differences from the manifest" }
                (differences(&comparison.plan.to_text(false)))
            }
            (part.form())
            (list(topology, comparison, layout, part))
        },
    };
    page(place, "/topics", "Topics", Renewal::Live, &content)
}

/// The first lines of a plan.
fn differences(plan: &str) -> Markup {
    let end = plan.match_indices('\n').nth(MOST_LINES).map(|(end, _)| end);
    html! {
        pre tabindex="0" { (&plan[..end.unwrap_or(plan.len())]) }
        @if end.is_some() { p { "The list is truncated: " code { "topology plan" } " shows all differences." } }
    }
}

fn list(topology: Option<&Topology>, comparison: &Comparison, layout: Option<&Layout>, part: &Part) -> Markup {
    let Comparison { desired, observed, .. } = comparison;
    let declared = desired.topics.keys().chain(desired.external.topics.keys()).map(TopicName::as_str);
    let names: BTreeSet<&str> = observed.topics.keys().map(String::as_str).chain(declared).collect();
    let found: Vec<&str> = names.into_iter().filter(|name| part.has(name)).collect();
    let users = topology.map(users).unwrap_or_default();
    let nobody = Users::default();
    html! {
        (part.ways(found.len(), "topic"))
        div .wide tabindex="0" role="region" aria-label="Topics" {
            table {
                thead {
                    tr {
                        th { "Topic" } th { "Partitions" } th { "Replicas" } th { "Size" } th { "Producers" } th { "Consumers" }
                        th { "Manifest" }
                    }
                }
                tbody {
                    @for name in found[part.rows(found.len())].iter().copied() {
                        @let users = users.get(name).unwrap_or(&nobody);
                        @let topic = observed.topics.get(name);
                        tr {
                            th scope="row" { (topic_link(name)) }
                            td .number { @if let Some(topic) = topic { (topic.partitions) } }
                            td .number { @if let Some(topic) = topic { (topic.replication_factor) } }
                            td .number { @if let Some(bytes) = layout.and_then(|layout| bytes(layout, name)) { (size(bytes)) } }
                            td { (users.writers.join(", ")) }
                            td { (users.readers.join(", ")) }
                            td { (standing(comparison, name)) }
                        }
                    }
                }
            }
        }
    }
}

/// The bytes of a topic with all its replicas.
fn bytes(layout: &Layout, topic: &str) -> Option<u64> {
    Some(layout.topics.get(topic)?.iter().map(|partition| partition.bytes).sum())
}

/// What the manifest says of a topic.
pub(super) fn standing(comparison: &Comparison, name: &str) -> Markup {
    let is_declared = name.parse().is_ok_and(|name: TopicName| comparison.desired.topics.contains_key(&name));
    let is_external = comparison.desired.external.has_topic(name);
    match comparison.observed.topics.get(name) {
        Some(_) if is_external => html! { "external" },
        None if comparison.observed.hidden_external_topics.contains(name) => {
            html! { "external; not visible to this principal" }
        }
        None if is_external => html! { span .bad { "external, but missing from the cluster" } },
        Some(_) if is_declared => html! { "declared" },
        Some(topic) if topic.internal || provision::plan::is_internal(name) => {
            html! { "internal to Kafka or the registry" }
        }
        Some(_) => html! { "not in the manifest" },
        None if is_declared => html! { span .bad { "declared, but missing from the cluster" } },
        None => html! { "not in the manifest; not on the cluster at the last comparison" },
    }
}

pub(super) fn users(topology: &Topology) -> BTreeMap<&str, Users<'_>> {
    let mut users: BTreeMap<&str, Users<'_>> = BTreeMap::new();
    for service in &topology.services {
        let (reads, writes) = topics_of(topology, service);
        for topic in reads {
            users.entry(topic).or_default().readers.push(service.name.as_str());
        }
        for topic in writes {
            users.entry(topic).or_default().writers.push(service.name.as_str());
        }
    }
    users
}
