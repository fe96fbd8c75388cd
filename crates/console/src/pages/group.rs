//! One consumer group: its lag over time, its offsets and its members.

use std::cmp::Reverse;

use axum::response::Html;
use maud::{Markup, html};
use provision::GroupStatus;
use provision::observed::{GroupMember, PartitionLag};
use topology::Topology;

use super::groups;
use crate::poller::PolledState;
use crate::series::{Key, Metric};
use crate::ui::chart::{self, Chart, Unit};
use crate::ui::{self, Page, Section, Table, Tile, View, units};

/// The error for a group that the cluster does not have.
pub(crate) const NOT_FOUND: &str = "consumer group not found";

pub(crate) fn group(view: &View, topology: Option<&Topology>, polled: &PolledState, name: &str) -> Html<String> {
    let page = Page::new(view, Section::Groups, name).live();
    let status = match (&polled.sample.groups, polled.status(name)) {
        (Err(why), _) => return page.render(ui::unavailable("Consumer groups", why)),
        (_, None) => {
            return page.render(ui::empty("Consumer group not found.", "It may have been deleted, or have expired."));
        }
        (_, Some(status)) => status,
    };
    let service = groups::owner(topology, name).map(|service| service.name.as_str());
    let subjects = [name, service.unwrap_or(name)];
    let chart = |title, unit, metric| Chart::new(title, unit).series(name, Key::new(metric, name)).events_of(&subjects);
    page.badge(groups::status(polled, name))
        .badge(super::muting::badge(polled, status))
        .description(
            html! { @if let Some(service) = service { "The group of the service " (ui::service_link(service)) "." } },
        )
        .actions(html! { (super::muting::toggle(view, polled, status)) (groups::reset_link(view, topology, name)) })
        .with_charts()
        .render(html! {
            @if let Some(why) = &status.problem { (ui::unavailable("Lag", why)) }
            (ui::tiles([
                Tile::optional("Lag", status.lag.map(units::count)),
                Tile::new("Time lag", groups::time_lag(polled, name)),
                Tile::new("Members", units::count(status.members)),
                Tile::new("Partitions", units::count(status.partitions.len())),
                Tile::new("State", &status.state),
            ]))
            div .columns {
                (chart("Lag, records", Unit::Count, Metric::Lag).render(view, polled))
                (chart("Time lag", Unit::Seconds, Metric::TimeLag).render(view, polled))
            }
            (chart::event_list(view, polled, Some(&subjects)))
            (ui::card("Offsets", offsets(view, status)))
            (ui::card("Members", members(view, status)))
        })
}

/// The partitions, with the highest lag first.
fn offsets(view: &View, status: &GroupStatus) -> Markup {
    let mut rows: Vec<&PartitionLag> = status.partitions.iter().collect();
    rows.sort_by_key(|partition| Reverse(partition.lag));
    Table::<&PartitionLag>::new("Offsets", "partition")
        .text("Topic", |row| ui::topic_link(&row.topic))
        .sorted_by(|row| (row.topic.as_str(), row.partition))
        .value("Partition", |row| Some(row.partition), |partition| partition.to_string())
        .value("Committed offset", |row| row.committed, units::count)
        .value("End offset", |row| row.end, units::count)
        .value("Lag", |row| row.lag, units::count)
        .render(view, rows)
}

fn members(view: &View, status: &GroupStatus) -> Markup {
    Table::<&GroupMember>::new("Members", "member")
        .prefix("member-")
        .text("Client id", |member| html! { (member.client_id) })
        .text("Host", |member| html! { (member.host) })
        .render(view, &status.consumers)
}
