//! The list of consumer groups, and the status and time lag that other pages show for a group.

use std::collections::BTreeSet;

use axum::response::Html;
use maud::{Markup, html};
use provision::GroupStatus;
use topology::Topology;
use topology::ir::Service;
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
        Ok(groups) if groups.is_empty() => {
            ui::empty("There are no consumer groups.", "A group appears when a consumer joins it or commits an offset.")
        }
        Ok(groups) => html! { div .card { (table(view, topology, polled, groups)) } },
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
        .sorted_by(|group| polled.verdict(&group.group).as_str())
        .text("State", |group| html! { (group.state) })
        .value("Members", |group| Some(group.members), units::count)
        .value("Lag", |group| group.lag, units::count)
        .number("Time lag", |group| html! { (time_lag(polled, &group.group)) })
        .sorted_by(|group| polled.history(&group.group).age())
        .text("Last 10 minutes", |group| sparkline::recent(polled.history(&group.group)))
        .text("Topics", |group| topics(group));
    if view.site.allows_writes {
        table = table.text("Actions", |group| reset_link(view, topology, &group.group));
    }
    table.render(view, rows)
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
    match polled.verdict(group) {
        Verdict::KeepsUp => ui::badge(Tone::Good, "Healthy"),
        Verdict::FallsBehind => ui::badge(Tone::Warning, "Falling behind"),
        Verdict::Rewound => ui::badge(Tone::Warning, "Rewound"),
        Verdict::Stalled => ui::badge(Tone::Bad, "Stalled"),
        Verdict::Stopped => ui::badge(Tone::Bad, "Stopped"),
        Verdict::Unknown => ui::badge(Tone::Neutral, "Unknown"),
    }
}

/// The age of a group's oldest unconsumed record.
pub(super) fn time_lag(polled: &PolledState, group: &str) -> String {
    match polled.history(group).age() {
        _ if polled.verdict(group) == Verdict::Unknown => units::UNKNOWN.to_owned(),
        None => units::duration(0),
        Some(age) => {
            let whole_seconds = units::duration(age.milliseconds / 1000 * 1000);
            if age.is_lower_bound { format!("over {whole_seconds}") } else { whole_seconds }
        }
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
