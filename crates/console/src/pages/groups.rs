//! The list of consumer groups, and the status that other pages show for a group.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::GroupStatus;
use topology::internal::ir::{Service, Topology};
use topology::name::GroupId;

use super::sparkline;
use crate::history::Verdict;
use crate::poller::PolledState;
use crate::ui::{self, Page, Section, Table, Tone, View, units};

/// The maximum number of topics listed in a row.
const MAX_TOPICS: usize = 3;

pub(crate) fn groups(view: &View, topology: Option<&Topology>, polled: &PolledState) -> Html<String> {
    let content = match &polled.sample.groups {
        Err(why) => ui::unavailable("Consumer groups", why),
        Ok(groups) if groups.is_empty() && polled.report.listing_problem.is_none() => {
            ui::empty("There are no consumer groups.", "A group appears when a consumer joins it or commits an offset.")
        }
        Ok(groups) => html! {
            @if let Some(why) = &polled.report.listing_problem { (ui::unavailable("Some consumer groups", why)) }
            div .card { (table(view, topology, polled, groups)) }
        },
    };
    Page::new(view, Section::Groups, "Consumer groups").live().render(content)
}

/// The groups, with those that need attention first.
fn table(view: &View, topology: Option<&Topology>, polled: &PolledState, groups: &[GroupStatus]) -> Markup {
    let mut rows: Vec<&GroupStatus> = groups.iter().collect();
    rows.sort_by_cached_key(|group| !polled.verdict(&group.group).needs_attention() || polled.is_muted(group));
    let mut table = Table::<&GroupStatus>::new("Consumer groups", "group")
        .searchable(|group| group.group.as_str())
        .text("Group", |group| ui::group_link(&group.group))
        .sorted_by(|group| group.group.as_str())
        .text(
            "Status",
            |group| html! { (status(polled, &group.group)) " " (super::muting::badge(polled, group)) @if let Some(why) = &group.problem { " " (why) } },
        )
        .sorted_by(|group| Reverse(polled.verdict(&group.group)))
        .value("Lag", |group| polled.lag(&group.group), units::measured)
        .value("Time lag", |group| polled.time_lag(&group.group), units::time_lag)
        .value("Members", |group| members(group), units::count)
        .text("State", |group| html! { (group.state) })
        .text("Last 10 minutes", |group| sparkline::recent(polled.history(&group.group), polled.lag(&group.group).unwrap_or_default().accuracy))
        .text("Topics", |group| topics(group));
    if view.site.allows_writes {
        table = table.text("Actions", |group| reset_link(view, topology, &group.group));
    }
    table.render(view, rows)
}

/// The number of members; `None` if the coordinator did not describe the group.
pub(crate) fn members(group: &GroupStatus) -> Option<usize> {
    (group.state != "Unknown").then_some(group.members)
}

fn topics(group: &GroupStatus) -> Markup {
    let topics: BTreeSet<&str> = group.partitions.iter().map(|partition| partition.topic.as_str()).collect();
    html! {
        (ui::topic_links(topics.iter().copied().take(MAX_TOPICS)))
        @if topics.len() > MAX_TOPICS { span .muted { " and " (topics.len() - MAX_TOPICS) " more" } }
    }
}

/// The badge that says whether a group keeps up.
pub(super) fn status(polled: &PolledState, group: &str) -> Markup {
    badge(polled.verdict(group))
}

pub(super) fn badge(verdict: Verdict) -> Markup {
    let (tone, text) = appearance(verdict);
    ui::badge(tone, text)
}

/// The tone and the title of a status.
pub(super) fn appearance(verdict: Verdict) -> (Tone, &'static str) {
    match verdict {
        Verdict::KeepsUp => (Tone::Good, "Healthy"),
        Verdict::FallsBehind => (Tone::Warning, "Falling behind"),
        Verdict::Blocked => (Tone::Warning, "Blocked"),
        Verdict::Uncommitted => (Tone::Warning, "Not committing"),
        Verdict::Rewound => (Tone::Warning, "Rewound"),
        Verdict::Stalled => (Tone::Bad, "Stalled"),
        Verdict::Stopped => (Tone::Bad, "Stopped"),
        Verdict::OutOfRange => (Tone::Bad, "Out of range"),
        Verdict::DataLost => (Tone::Bad, "Losing records"),
        _ => (Tone::Neutral, "Unknown"),
    }
}

pub(super) fn owner<'a>(topology: Option<&'a Topology>, group: &str) -> Option<&'a Service> {
    topology?.services.iter().find(|service| service.group().map(GroupId::as_str) == Some(group))
}

/// The button that resets a group's offsets. If the group belongs to a service, the action targets the service, so that
/// the service can be restarted.
pub(super) fn reset_link(view: &View, topology: Option<&Topology>, group: &str) -> Markup {
    // Without a group prefix, a service name can also be a group id. Use the service name only if it is unambiguous.
    let is_unambiguous = |name: &&str| topology.is_some_and(|topology| topology.own_group_for(name).is_none());
    let service = owner(topology, group).map(|service| service.name.as_str()).filter(is_unambiguous);
    ui::action_link(view, "Reset offsets", "move", service.unwrap_or(group))
}
