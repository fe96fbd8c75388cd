//! One consumer group: how far it is on each partition, and who is in it.

use maud::{Markup, html};
use provision::GroupStatus;
use topology::Topology;

use super::groups::owner;
use super::{Place, Renewal, action_link, chart, page, services, span, topic_link, unknown};
use crate::watch::Seen;

/// More partitions are not shown; those where most waits come first.
const MOST: usize = 200;

/// Why nothing is known of a group.
pub(crate) const NOBODY: &str = "consumer group not found";

pub(crate) fn group(place: &Place, topology: Option<&Topology>, seen: &Seen, name: &str) -> Markup {
    let content = match (&seen.now.groups, seen.status(name)) {
        (Err(why), _) => unknown(why),
        (_, None) => unknown(NOBODY),
        (_, Some(status)) => html! {
            (summary(place, topology, seen, status))
            (partitions(status))
            (members(status))
        },
    };
    page(place, "/groups", name, Renewal::Live, &content)
}

fn summary(place: &Place, topology: Option<&Topology>, seen: &Seen, status: &GroupStatus) -> Markup {
    let history = seen.history(&status.group);
    let owner = owner(topology, &status.group);
    html! {
        dl {
            @if owner != status.group { dt { "Service" } dd { (owner) } }
            dt { "Status" }
            dd { (services::verdict(seen, &status.group)) @if let Some(problem) = &status.problem { ": " (problem) } }
            dt { "Group state" } dd { (status.state) (action_link(place, "Reset offsets", owner, &[])) }
            @if let Some(lag) = status.lag { dt { "Lag" } dd { (lag) } }
            @if let Some(age) = history.age() {
                dt { "Time lag" } dd { @if age.is_at_least { "over " } (span(age.milliseconds)) }
            }
            dt { "Last 10 minutes" } dd { (chart::recent(history)) }
            dt { "Last 24 hours" } dd { (chart::day(history)) }
        }
    }
}

fn partitions(status: &GroupStatus) -> Markup {
    let mut partitions: Vec<_> = status.partitions.iter().collect();
    partitions.sort_by_key(|partition| std::cmp::Reverse(partition.lag));
    html! {
        h2 { "Partitions" }
        @if partitions.len() > MOST { p { "Of " (partitions.len()) ", showing the " (MOST) " with the highest lag." } }
        div .wide tabindex="0" role="region" aria-label="Partitions" {
            table {
                thead { tr { th { "Topic" } th { "Partition" } th { "Committed offset" } th { "End offset" } th { "Lag" } } }
                tbody {
                    @for partition in partitions.into_iter().take(MOST) {
                        tr {
                            th scope="row" { (topic_link(&partition.topic)) }
                            td .number { (partition.partition) }
                            td .number { @match partition.committed { Some(offset) => (offset), None => "none" } }
                            td .number { @match partition.end { Some(end) => (end), None => span .bad { "unknown" } } }
                            td .number { @if let Some(lag) = partition.lag { (lag) } }
                        }
                    }
                }
            }
        }
    }
}

fn members(status: &GroupStatus) -> Markup {
    html! {
        h2 { "Members" }
        @if status.consumers.is_empty() { p { "None." } } @else {
            ul { @for member in &status.consumers { li { (member.client_id) " from " (member.host) } } }
        }
    }
}
