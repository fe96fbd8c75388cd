//! How far consumer groups are, and were.

use std::collections::BTreeMap;

use maud::{Markup, html};
use provision::GroupStatus;
use topology::Topology;
use topology::name::GroupId;

use super::part::Part;
use super::{Place, Renewal, action_link, chart, group_link, page, services, span, topic_link, unknown};
use crate::watch::Seen;

pub(crate) fn groups(place: &Place, topology: Option<&Topology>, seen: &Seen, part: &Part) -> Markup {
    let content = match &seen.now.groups {
        Err(why) => unknown(why),
        Ok(groups) if groups.is_empty() => html! { p { "There are no consumer groups." } },
        Ok(groups) => html! {
            @let found = found(groups, seen, part);
            (part.form())
            (part.ways(found.len(), "group"))
            div .wide tabindex="0" role="region" aria-label="Consumer groups" {
                table {
                    thead {
                        tr {
                            th { "Group" } th { "Members" } th { "Lag" } th { "Time lag" } th { "Status" }
                            th { "Last 10 minutes" } th { "Last 24 hours" } th { "Lag by topic" }
                        }
                    }
                    tbody { @for status in &found[part.rows(found.len())] { (row(place, topology, seen, status)) } }
                }
            }
            p {
                "“Lag” counts the offsets that are not committed yet; “Time lag” is how long the oldest of them has \
                 waited. "
                "A group is stalled when a partition has lag and its committed offset does not advance for 30 \
                 seconds."
            }
        },
    };
    page(place, "/groups", "Consumer groups", Renewal::Live, &content)
}

/// Those that somebody searches for, first the ones that somebody should look at.
fn found<'a>(groups: &'a [GroupStatus], seen: &Seen, part: &Part) -> Vec<&'a GroupStatus> {
    let mut found: Vec<&GroupStatus> = groups.iter().filter(|status| part.has(&status.group)).collect();
    found.sort_by_key(|status| !seen.verdict(&status.group).needs_attention());
    found
}

fn row(place: &Place, topology: Option<&Topology>, seen: &Seen, status: &GroupStatus) -> Markup {
    let history = seen.history(&status.group);
    let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
    for partition in &status.partitions {
        *topics.entry(&partition.topic).or_default() += partition.lag.unwrap_or_default();
    }
    html! {
        tr {
            th scope="row" { (group_link(&status.group)) " " small { (status.state) } (action_link(place, "Reset offsets", owner(topology, &status.group), &[])) }
            td .number { (status.members) }
            td .number { @if let Some(lag) = status.lag { (lag) } }
            td .number {
                @if let Some(age) = history.age() { @if age.is_at_least { "over " } (span(age.milliseconds)) }
            }
            td {
                (services::verdict(seen, &status.group))
                @if let Some(problem) = &status.problem { ": " (problem) }
            }
            td { (chart::recent(history)) }
            td { (chart::day(history)) }
            td { @for (topic, lag) in topics { div { (topic_link(topic)) " " (lag) } } }
        }
    }
}

/// The service that a group belongs to, or else the group: commands know more of services.
pub(super) fn owner<'a>(topology: Option<&'a Topology>, group: &'a str) -> &'a str {
    let mut services = topology.into_iter().flat_map(|topology| &topology.services);
    let owner = services.find(|service| service.group().map(GroupId::as_str) == Some(group));
    owner.map_or(group, |service| service.name.as_str())
}
