//! Brokers, and whether work and data are shared out among them.

use std::collections::BTreeSet;

use maud::{Markup, html};
use provision::observed::{Broker, BrokerLiveness, Folder, Partition};
use provision::render::{ids, size};
use provision::{ClusterLiveness, Layout};

use super::leaders::leaders;
use super::{Place, Renewal, page, span, topic_link, unknown};

/// More partitions that lack something are not listed.
const MOST: usize = 100;

/// With fewer partitions for each broker, a share says nothing.
const ENOUGH: usize = 10;

/// So many percent away from an equal share are worth a look.
const SKEWED: i64 = 10;

pub(crate) fn brokers(place: &Place, pulse: &ClusterLiveness, layout: &Result<Layout, String>) -> Markup {
    let content = html! {
        (silent(pulse))
        @match layout {
            Err(why) => (unknown(why)),
            Ok(layout) => { (list(layout)) (lacking(layout)) (leaders(place, layout)) },
        }
    };
    page(place, "/brokers", "Brokers", Renewal::Live, &content)
}

/// Those that do not answer at this moment: the cluster itself takes longer to notice.
fn silent(pulse: &ClusterLiveness) -> Markup {
    html! {
        @for BrokerLiveness { id, address, problem, silent_ms } in &pulse.brokers {
            @if let Some(why) = problem {
                p .bad { "Broker " (id) " at " (address) " has not responded for " (span(*silent_ms)) ": " (why) }
            }
        }
    }
}

fn list(layout: &Layout) -> Markup {
    let present: BTreeSet<i32> = layout.brokers.iter().map(|broker| broker.id).collect();
    let absent: BTreeSet<i32> = layout
        .partitions()
        .flat_map(|partition| &partition.replicas)
        .copied()
        .filter(|id| !present.contains(id))
        .collect();
    html! {
        div .wide tabindex="0" role="region" aria-label="Brokers" {
            table {
                thead {
                    tr {
                        th { "Broker" } th { "Address" } th { "Rack" } th { "Kafka" } th { "Leaders" } th { "Replicas" } th { "Out of sync" }
                        th { "Log directories" }
                    }
                }
                tbody {
                    @for broker in &layout.brokers { (row(layout, broker)) }
                    @for id in absent {
                        tr {
                            th scope="row" { (id) }
                            td colspan="7" { span .bad { "not responding" } ", with replicas of " (replicas(layout, id)) " partitions" }
                        }
                    }
                }
            }
        }
        p { "“Leaders” and “Replicas” count partitions; a percentage shows significant skew from an even share. “Out \
             of sync” counts the broker's replicas that are not in the ISR." }
    }
}

fn row(layout: &Layout, broker: &Broker) -> Markup {
    let leads = layout.partitions().filter(|partition| partition.leader == Some(broker.id)).count();
    let all = layout.partitions().map(|partition| partition.replicas.len()).sum();
    let is_behind =
        |partition: &&Partition| partition.replicas.contains(&broker.id) && !partition.in_sync.contains(&broker.id);
    let behind = layout.partitions().filter(is_behind).count();
    let count = layout.brokers.len();
    let is_controller = layout.controllers.as_ref().is_some_and(|controllers| controllers.leader == broker.id);
    html! {
        tr {
            th scope="row" { (broker.id) @if is_controller { " " small { "controller" } } }
            td { (broker.host) ":" (broker.port) }
            td { (broker.rack.as_deref().unwrap_or_default()) }
            td { (broker.release.as_deref().unwrap_or_default()) }
            td .number { (share(leads, layout.partitions().count(), count)) }
            td .number { (share(replicas(layout, broker.id), all, count)) }
            td .number { span .bad[behind > 0] { (behind) } }
            td {
                @for folder in &broker.folders { div { (self::folder(folder)) } }
                @if let Some(why) = &broker.problem { span .bad { "unknown: " (why) } }
            }
        }
    }
}

fn replicas(layout: &Layout, broker: i32) -> usize {
    layout.partitions().filter(|partition| partition.replicas.contains(&broker)).count()
}

/// A number, and how far it is from an equal share.
fn share(number: usize, all: usize, brokers: usize) -> String {
    if brokers < 2 || all < brokers * ENOUGH {
        return number.to_string();
    }
    let percent = i64::try_from(number * brokers * 100 / all).unwrap_or(i64::MAX) - 100;
    if percent.abs() < SKEWED { number.to_string() } else { format!("{number} ({percent:+} %)") }
}

fn folder(Folder { path, bytes, disk_bytes, free_bytes }: &Folder) -> Markup {
    html! {
        (path) ": " (size(*bytes))
        @if let Some((disk, free)) = disk_bytes.zip(*free_bytes) { ", " (size(free)) " of " (size(disk)) " free" }
    }
}

/// Partitions that nobody leads, or that a replica is behind of.
fn lacking(layout: &Layout) -> Markup {
    let all = layout.topics.iter().flat_map(|(topic, partitions)| partitions.iter().map(move |found| (topic, found)));
    let lacking =
        all.filter(|(_, partition)| partition.leader.is_none() || partition.in_sync.len() < partition.replicas.len());
    let lacking: Vec<_> = lacking.collect();
    html! {
        h2 { "Offline and under-replicated partitions" }
        @if lacking.is_empty() { p { "None." } } @else {
            p { (lacking.len()) @if lacking.len() > MOST { "; showing the first " (MOST) } }
            div .wide tabindex="0" role="region" aria-label="Partitions" {
                table {
                    thead { tr { th { "Topic" } th { "Partition" } th { "Leader" } th { "Replicas" } th { "ISR" } } }
                    tbody {
                        @for (topic, partition) in lacking.into_iter().take(MOST) {
                            tr {
                                th scope="row" { (topic_link(topic)) }
                                td .number { (partition.number) }
                                td { @match partition.leader { Some(leader) => (leader), None => span .bad { "none" } } }
                                td { (ids(&partition.replicas)) }
                                td { (ids(&partition.in_sync)) }
                            }
                        }
                    }
                }
            }
        }
    }
}
